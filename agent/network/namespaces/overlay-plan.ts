import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import { overlayVtepOf } from '../detours/plan.ts';
import { innerSubnets } from '../gateway/addresses.ts';
import { ipv6MtuMin, uplinkOf } from '../gateway/gateway-plan.ts';
import { familyOf } from '../ip.ts';
import { gatewayAddresses, isEncrypted, overlayMtu, peersById, transportOf, vxlanPortOf } from './host-plan.ts';
import type { Cluster, HostModel } from './host-plan.ts';
import { floodEntries, floodLinkOf, hasFloodDevice } from '../multicast/flood-plan.ts';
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

export function overlayState(network: NetworkRecord, model: HostModel): NamespaceState {
  const { cluster, sandboxes, hasIpv6 } = model;
  const state = cluster.states.get(network.id);
  const endpoints = endpointsOf(network.id, sandboxes);
  const uplink = uplinkOf(network, model).overlay;
  const { local } = transportOf(cluster, isEncrypted(network, cluster));
  const common = { mtu: overlayMtu(network, cluster), up: true, mac: '' };
  const ports = endpoints.map(({ port }) => ({ ...common, name: port, kind: 'port', master: overlayBridge }) as const);
  const vxlan = { vni: network.vni, local, port: vxlanPortOf(cluster.self), proxy: true };
  const tunnel = { ...common, name: tunnelDevice, kind: 'vxlan', master: overlayBridge, vxlan } as const;
  const isUsable = (cidr: string): boolean => familyOf(cidr) === 'ipv4' || (hasIpv6 && common.mtu >= ipv6MtuMin);
  const gateways = isRouted(network) ? innerSubnets(network).filter(({ cidr }) => isUsable(cidr)) : [];
  const tunnels = hasFloodDevice(network, cluster) ? [tunnel, floodLinkOf(tunnel)] : [tunnel];
  const everything = { endpoints: [...(state?.endpoints.values() ?? [])], nodes: cluster.peers };
  return {
    ...remoteEntries(network, state, cluster, everything),
    addresses: gatewayAddresses(overlayBridge, gateways),
    routes: uplink.routes,
    links: [
      { ...common, name: overlayBridge, kind: 'bridge', master: '', mac: overlayBridgeMac },
      ...(local === '' ? [] : tunnels),
      ...uplink.links,
      ...ports,
    ],
  };
}

interface Selection {
  readonly endpoints: readonly NetworkEndpoint[];
  readonly nodes: readonly NodeAddress[];
}

/** The FDB and neighbour entries for those of the selected endpoints that are on other nodes, and for multicast to the selected nodes. */
export function remoteEntries(
  network: NetworkRecord,
  state: NetworkIndex | undefined,
  cluster: Cluster,
  { endpoints, nodes }: Selection,
): NamespaceState {
  if (state === undefined || cluster.self === undefined) return emptyNamespace;
  const vtepOf = overlayVtepOf(cluster, isEncrypted(network, cluster));
  const device = tunnelDevice;
  const remote = endpoints.flatMap((endpoint) => {
    const node = peersById(cluster.peers).get(endpoint.nodeId);
    const vtep = node === undefined ? '' : vtepOf(node);
    return vtep === '' || endpoint.mac === '' ? [] : [{ endpoint, vtep }];
  });
  return {
    ...emptyNamespace,
    tunnels: [
      ...remote.map(({ endpoint: { mac }, vtep }) => ({ device, mac, vtep })),
      ...floodEntries(network, state, cluster, nodes),
    ],
    neighbours: remote.flatMap(({ endpoint: { id, mac, ipv4, ipv6 } }) =>
      [ipv4, ipv6, ...state.addedByEndpoint.get(id).map(({ address }) => address)]
        .filter((address) => state.holderOf(address)?.id === id)
        .map((address) => ({ device, address, mac })),
    ),
  };
}
