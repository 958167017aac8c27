import { listSome } from '../../proto/base/text/list-some.ts';
import { formatCidr, type Network } from '../../proto/model/index.ts';
import { replacementAdvice } from '../../proto/model/network/replacement-advice.ts';
import type { View } from '../store/index.ts';
import { limitOf } from './address-pool.ts';
import { meshSubnet } from './mesh.ts';
import { subnetContext, unusedSubnet } from './subnets.ts';

/** The smallest subnet that is suggested. */
const prefixMax = 24;

/** Tells the user how to move to a network with room for twice the `needed` addresses. */
export function largerNetworkAdvice(view: View, network: Network, needed: number): string {
  const fixed = view
    .servicesUsing(network.id)
    .filter(({ spec }) => spec.task.networks.some((one) => one.network === network.id && one.ipv4 !== ''))
    .map(({ spec }) => `service ${spec.name}`);
  const move = moveAdvice(view, network, needed);
  return fixed.length === 0
    ? move
    : `${move}; the ipv4_address of ${listSome(fixed, 3)} must move to the new subnet too`;
}

function moveAdvice(view: View, network: Network, needed: number): string {
  const { driver } = network.spec;
  const cluster = view.cluster();
  const prefix = Math.min(prefixMax, 32 - Math.ceil(Math.log2(2 * needed + 3)));
  const context = cluster && subnetContext(view, { cluster, networks: view.list('NETWORK'), mesh: meshSubnet(view) });
  const unused = driver === 'overlay' && context ? unusedSubnet(prefix, context) : undefined;
  if (unused === undefined)
    return `move its services to a network with another name and a larger, unused ${limitOf(network.subnets)}`;
  return replacementAdvice(network.spec, formatCidr(unused), (name) => view.byName('NETWORK', name) !== undefined);
}
