import { mainTable } from '../../host/index.ts';
import type { VirtualService } from '../balancer/balancer-plan.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import { parseSubnets, subnetHas } from '../ip.ts';
import { firstTable } from '../namespaces/host-plan.ts';
import type { NamespaceState } from '../namespaces/plan.ts';
import { byGatewayPriority, gatewayOf, type EndpointRecord, type NetworkRecord } from '../records.ts';
import { uplinkDevice, type Translation } from './addresses.ts';

/** PURE. The addresses and routes of an overlay network's gateway. */

/** The uplink has the containers' outer addresses, so that the kernel answers the host's ARP and neighbour discovery for them. */
export function uplinkState(translations: Iterable<Translation>): Pick<NamespaceState, 'addresses' | 'routes'> {
  const all = [...translations];
  const device = uplinkDevice;
  return {
    addresses: all
      .filter(({ isHost }) => !isHost)
      .map(({ family, outer }) => ({ device, address: `${outer}/${family === 'ipv4' ? 32 : 128}` })),
    routes: all
      .filter(({ isHost }) => isHost)
      .map(({ family, outer }) => {
        const destination = family === 'ipv4' ? '0.0.0.0/0' : '::/0';
        return { device, destination, gateway: outer, table: mainTable, metric: firstTable };
      }),
  };
}

/**
 * The virtual service that sends a container's connections for the gateway bridge's own address to its network's gateway address. The
 * gateway keeps no state, so the host's replies always come from the latter. There is none if the container has an interface in a subnet
 * with the bridge's address.
 */
export function hostAliasOf(
  endpoints: readonly EndpointRecord[],
  networks: ReadonlyMap<string, NetworkRecord>,
): readonly VirtualService[] | undefined {
  const first = byGatewayPriority(endpoints).find(({ endpoint }) => endpoint.gatewayIpv4 !== '');
  const [network, bridge] = [first, first?.outer].map((one) => one && networks.get(one.endpoint.networkId));
  if (network === undefined || bridge === undefined) return undefined;
  const alias = aliasBetween(network)(bridge);
  const connected = parseSubnets(endpoints.map(({ endpoint }) => endpoint.ipv4));
  return alias.some(({ address }) => connected.some((subnet) => subnetHas(subnet, address))) ? undefined : alias;
}

const aliasBetween = memoize((network: NetworkRecord) =>
  memoize((bridge: NetworkRecord): readonly VirtualService[] => [
    {
      key: 'host',
      family: 'ipv4',
      address: gatewayOf(bridge, 'ipv4'),
      backends: [gatewayOf(network, 'ipv4')],
      sources: [],
    },
  ]),
);
