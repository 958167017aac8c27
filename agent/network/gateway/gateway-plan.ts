import { mainTable } from '../../host/index.ts';
import type { VirtualService } from '../balancer/balancer-plan.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import { parseSubnets, subnetHas } from '../ip.ts';
import { firstTable, hostState, overlayMtu, type Cluster, type HostModel } from '../namespaces/host-plan.ts';
import { emptyNamespace, type NamespaceState } from '../namespaces/plan.ts';
import {
  byGatewayPriority,
  endpointsOf,
  gatewayOf,
  isRouted,
  type EndpointRecord,
  type NetworkRecord,
} from '../records.ts';
import { translationsOf, uplinkDevice, uplinkMacOf, uplinkPortOf, type Translation } from './addresses.ts';

/** PURE. The two ends of a gateway's uplink, with their addresses and routes. */

/** The kernel turns IPv6 off on an interface with a smaller MTU. */
export const ipv6MtuMin = 1280;

export type UplinkState = Readonly<Record<'overlay' | 'host', NamespaceState>>;

/** What the overlay's namespace and the host's need for some translations. Without any, there is no uplink. */
export function uplinkState(
  network: NetworkRecord,
  cluster: Cluster,
  translations: readonly Translation[],
): UplinkState {
  if (translations.length === 0) return { overlay: emptyNamespace, host: emptyNamespace };
  const link = {
    kind: 'port',
    mtu: overlayMtu(network, cluster),
    up: true,
    master: '',
    mac: uplinkMacOf(network),
  } as const;
  const usable = translations.filter(({ family }) => family === 'ipv4' || link.mtu >= ipv6MtuMin);
  const [hosts, containers] = [usable.filter(({ isHost }) => isHost), usable.filter(({ isHost }) => !isHost)];
  const single = ({ family, outer }: Translation): string => `${outer}/${family === 'ipv4' ? 32 : 128}`;
  const inMain = { table: mainTable, metric: firstTable };
  const device = uplinkPortOf(network);
  return {
    overlay: {
      ...emptyNamespace,
      links: [{ ...link, name: uplinkDevice }],
      routes: hosts.map(({ family, outer }) => {
        return {
          ...inMain,
          device: uplinkDevice,
          destination: family === 'ipv4' ? '0.0.0.0/0' : '::/0',
          gateway: outer,
        };
      }),
    },
    host: {
      ...emptyNamespace,
      links: [{ ...link, name: device }],
      // Repeat the gateway bridge's addresses, because masquerading takes the address of the outgoing interface.
      addresses: hosts.map((one) => ({ device, address: single(one) })),
      routes: containers.flatMap((one) => {
        const route = { device, destination: single(one), gateway: '' };
        // For the second route, see `bridgeRoutes`.
        return [{ ...route, ...inMain }, ...(one.family === 'ipv6' ? [{ ...route, table: firstTable }] : [])];
      }),
    },
  };
}

/** The uplink that this host's containers on a network need. */
export function uplinkOf(network: NetworkRecord, { cluster, sandboxes }: HostModel): UplinkState {
  return uplinkState(network, cluster, [...translationsOf(endpointsOf(network.id, sandboxes)).values()]);
}

/** The desired state of the host's namespace, including its ends of the uplinks. */
export function hostStateWithUplinks(model: HostModel): NamespaceState {
  const uplinks = model.networks.filter(isRouted).map((network) => uplinkOf(network, model).host);
  const own = hostState(model);
  return {
    ...own,
    links: [own, ...uplinks].flatMap(({ links }) => links),
    addresses: [own, ...uplinks].flatMap(({ addresses }) => addresses),
    routes: [own, ...uplinks].flatMap(({ routes }) => routes),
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
