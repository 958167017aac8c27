import type { NetworkSpec } from '../../../proto/gen/tallship/v1/NetworkSpec.ts';
import { containersOn } from '../../../proto/model/network/attachable.ts';
import { parseEncryptedOption } from '../../../proto/model/network/encryption.ts';
import { getsSingleInterface } from '../../../proto/model/network/layout.ts';
import {
  containsAddress,
  isEqual,
  isFinal,
  parseAddress,
  parseCidr,
  problemsOfLabels,
  problemsOfNetwork,
  subnetsOverlap,
  type Network,
  type Task,
} from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { fullNetworkAdvice } from '../../allocator/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { requireSupported } from '../cluster/feature-gate.ts';
import { wireguardPortConflicts } from './data-path-port.ts';
import { refuseUsed } from '../objects/refuse-used.ts';
import { refuse, type ObjectChange } from '../objects/object-change.ts';

/** The networks that are created with the cluster, as in Docker. There is no `ingress`, because published ports need no network. */
export const builtInNetworks = ['bridge', 'host', 'none'];

export function createNetwork(tx: Transaction, { object }: ObjectChange<'NETWORK'>): Network {
  const spec = { ...object.spec, driver: object.spec.driver === '' ? 'overlay' : object.spec.driver };
  refuse(problemsOfNetwork(spec));
  refuse(problemsWithOthers(tx.view, spec));
  const encrypted = parseEncryptedOption(spec.driverOptions) === true;
  if (encrypted) refuse(wireguardPortConflicts(tx.view));
  const singleInterface = getsSingleInterface(spec, tx.view.cluster()?.spec);
  if (singleInterface) requireSupported(tx.view, 'Network', { singleInterface });
  return tx.create('NETWORK', { spec, ...(encrypted && { encrypted }), ...(singleInterface && { singleInterface }) });
}

/**
 * Reports the subnets of a new overlay network that overlap another overlay subnet or contain a node's address. Either would break routing.
 */
function problemsWithOthers(view: View, spec: NetworkSpec): string[] {
  if (spec.driver !== 'overlay') return [];
  const others = view.list('NETWORK').filter((network) => network.spec.driver === 'overlay');
  return spec.subnets.flatMap(({ cidr: text }) => {
    const cidr = parseCidr(text);
    const taken = others.flatMap(({ spec: other, subnets }) =>
      [...other.subnets, ...subnets]
        .filter((subnet) => subnetsOverlap(subnet.cidr, text))
        .map((subnet) => ({ other, subnet })),
    )[0];
    const own = view
      .list('NODE')
      .flatMap(({ status, description: { hostname, addresses } }) =>
        [status.address, ...addresses].map((address) => ({ hostname, address })),
      )
      .find((one) => {
        const address = parseAddress(one.address);
        return cidr !== undefined && address !== undefined && containsAddress(cidr, address);
      });
    return [
      ...(taken === undefined
        ? []
        : [`subnet ${text} overlaps ${taken.subnet.cidr} of network ${taken.other.name}; choose another one`]),
      ...(own === undefined
        ? []
        : [`subnet ${text} contains the address ${own.address} of node ${own.hostname}; choose another one`]),
    ];
  });
}

/** Only labels and `attachable` can change, because any other change would disrupt running containers. */
export function updateNetwork(tx: Transaction, network: Network, { object }: ObjectChange<'NETWORK'>): void {
  const { labels, attachable } = object.spec;
  refuse(problemsOfLabels(labels));
  const spec = { ...network.spec, labels, attachable };
  if (!isEqual(object.spec, spec)) {
    const advice = isEqual(object.spec.subnets, spec.subnets)
      ? 'create a new one and move the services to it'
      : fullNetworkAdvice(tx.view, network);
    refuse([`network ${network.spec.name} is immutable except for its labels and attachable; ${advice}`]);
  }
  if (!isEqual(spec, network.spec)) tx.patch('NETWORK', network.id, { spec });
}

/**
 * Removes a network. While tasks of removed services still use it, the network is only marked as `removing`, and network-sweeper.ts deletes
 * it later.
 */
export function removeNetwork(tx: Transaction, network: Network): void {
  const { name, driver } = network.spec;
  if (builtInNetworks.includes(name) && name === driver) {
    throw new AppError('failedPrecondition', `network ${name} is predefined and cannot be removed`);
  }
  refuseUsed(tx, 'NETWORK', network);
  const containers = containersOn(tx.view.endpointsOfNetwork(network.id), tx.view.list('NODE'));
  if (containers.length > 0)
    throw new AppError(
      'failedPrecondition',
      `network ${name} has active endpoints: disconnect ${containers.join(', ')} first`,
    );
  if (isIdle(tx.view, network.id)) tx.remove('NETWORK', network.id);
  else tx.patch('NETWORK', network.id, { removing: true });
}

/** Whether all endpoints of the network are released and no unfinished task uses it. */
export function isIdle(view: View, networkId: string): boolean {
  const isUsing = (task: Task): boolean =>
    !isFinal(task.status.state) && task.spec.networks.some((change) => change.network === networkId);
  return view.endpointsOfNetwork(networkId).every((endpoint) => endpoint.released) && !view.list('TASK').some(isUsing);
}
