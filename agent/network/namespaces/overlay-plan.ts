import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { innerSubnets, translationsOf, uplinkDevice } from '../gateway/addresses.ts';
import { uplinkState } from '../gateway/gateway-plan.ts';
import { familyOf } from '../ip.ts';
import { gatewayAddresses, isEncrypted, peersById, transportOf, vxlanPortOf } from './host-plan.ts';
import type { Cluster, HostModel } from './host-plan.ts';
import type { NetworkIndex } from '../network-index.ts';
import { emptyNamespace, type NamespaceState } from './plan.ts';
import { endpointsOf, isRouted, type NetworkRecord } from '../records.ts';

/** PURE. An overlay's namespace: a bridge with the containers' ports, and a VXLAN interface that answers ARP for remote endpoints. */

export const overlayBridge = 'br0';
/**
 * The MAC address of an overlay's bridge, which is the same on all hosts. It is the gateway's, and network policy rules send denied frames
 * to it.
 */
export const overlayBridgeMac = '02:74:73:00:00:01';
export const tunnelDevice = 'vx0';

export function overlayMtu(network: NetworkRecord, cluster: Cluster): number {
  const encrypted = isEncrypted(network, cluster);
  const { mtu } = transportOf(cluster, encrypted);
  // Cap an explicit MTU on an encrypted network, because it may have been set before encryption was turned on.
  return encrypted ? Math.min(mtu, network.mtu || mtu) : network.mtu || mtu;
}

export function overlayState(
  network: NetworkRecord,
  { cluster, sandboxes, uplinkMtu, hasIpv6 }: HostModel,
): NamespaceState {
  const state = cluster.states.get(network.id);
  const endpoints = endpointsOf(network.id, sandboxes);
  const translations = translationsOf(endpoints);
  const { addresses, routes } = uplinkState(translations.values());
  const { local } = transportOf(cluster, isEncrypted(network, cluster));
  const common = { mtu: overlayMtu(network, cluster), up: true, mac: '' };
  const ports = endpoints.map(({ port }) => ({ ...common, name: port, kind: 'port', master: overlayBridge }) as const);
  const vxlan = { vni: network.vni, local, port: vxlanPortOf(cluster.self), proxy: true };
  const tunnel = { ...common, name: tunnelDevice, kind: 'vxlan', master: overlayBridge, vxlan } as const;
  const uplink = { ...common, name: uplinkDevice, kind: 'port', master: '', mtu: uplinkMtu } as const;
  const gateways = isRouted(network)
    ? innerSubnets(network).filter(({ cidr }) => hasIpv6 || familyOf(cidr) === 'ipv4')
    : [];
  return {
    ...remoteEntries(network, state, cluster, [...(state?.endpoints.values() ?? [])]),
    addresses: [...gatewayAddresses(overlayBridge, gateways), ...addresses],
    routes,
    links: [
      { ...common, name: overlayBridge, kind: 'bridge', master: '', mac: overlayBridgeMac },
      ...(local === '' ? [] : [tunnel]),
      ...(translations.size === 0 ? [] : [uplink]),
      ...ports,
    ],
  };
}

/** The FDB and neighbour entries for those of the given endpoints that are on other nodes. */
export function remoteEntries(
  network: NetworkRecord,
  state: NetworkIndex | undefined,
  cluster: Cluster,
  endpoints: readonly NetworkEndpoint[],
): NamespaceState {
  if (state === undefined || cluster.self === undefined) return emptyNamespace;
  const { vtepOf } = transportOf(cluster, isEncrypted(network, cluster));
  const device = tunnelDevice;
  const remote = endpoints.flatMap((endpoint) => {
    const node = peersById(cluster.peers).get(endpoint.nodeId);
    const vtep = node === undefined ? '' : vtepOf(node.network);
    return vtep === '' || endpoint.mac === '' ? [] : [{ endpoint, vtep }];
  });
  return {
    ...emptyNamespace,
    tunnels: remote.map(({ endpoint: { mac }, vtep }) => ({ device, mac, vtep })),
    neighbours: remote.flatMap(({ endpoint: { id, mac, ipv4, ipv6 } }) =>
      [ipv4, ipv6]
        .filter((address) => state.endpointAt(address)?.id === id)
        .map((address) => ({ device, address, mac })),
    ),
  };
}
