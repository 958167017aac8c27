import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { endpointsOf, localVtepOf, tunnelMtu, vxlanPortOf } from './host-plan.ts';
import type { Cluster } from './host-plan.ts';
import { emptyNamespace } from './plan.ts';
import type { NamespaceState } from './plan.ts';
import type { NetworkRecord, SandboxRecord } from './records.ts';

/**
 * PURE. What the namespace of one overlay network holds on this host: a bridge with the containers' ports and one tunnel device, which
 * knows every endpoint on other hosts and answers for them.
 */

export const overlayBridge = 'br0';
const tunnelDevice = 'vx0';

export function overlayMtu(network: NetworkRecord, { self, underlayMtu }: Cluster): number {
  return network.mtu === 0 ? tunnelMtu(underlayMtu, self?.network.vtepAddress ?? '') : network.mtu;
}

export function overlayState(
  network: NetworkRecord,
  state: NetworkState | undefined,
  cluster: Cluster,
  sandboxes: readonly SandboxRecord[],
): NamespaceState {
  const local = localVtepOf(cluster);
  const common = { mtu: overlayMtu(network, cluster), up: true, mac: '' };
  const ports = endpointsOf(network.id, sandboxes).map(
    ({ port }) => ({ ...common, name: port, kind: 'port', master: overlayBridge }) as const,
  );
  const vxlan = { vni: network.vni, local, port: vxlanPortOf(cluster.self), proxy: true };
  const tunnel = { ...common, name: tunnelDevice, kind: 'vxlan', master: overlayBridge, vxlan } as const;
  return {
    ...emptyNamespace,
    ...remoteEntries(state, cluster),
    links: [
      { ...common, name: overlayBridge, kind: 'bridge', master: '' },
      ...(local === '' ? [] : [tunnel]),
      ...ports,
    ],
  };
}

function remoteEntries(
  state: NetworkState | undefined,
  { self, peers }: Cluster,
): Pick<NamespaceState, 'neighbours' | 'tunnels'> {
  if (state === undefined || self === undefined) return { neighbours: [], tunnels: [] };
  const vteps = new Map(peers.map(({ nodeId, network }) => [nodeId, network.vtepAddress]));
  const device = tunnelDevice;
  const remote = state.endpoints.flatMap((endpoint) => {
    const vtep = vteps.get(endpoint.nodeId) ?? '';
    return vtep === '' || endpoint.mac === '' ? [] : [{ ...endpoint, vtep }];
  });
  return {
    tunnels: remote.map(({ mac, vtep }) => ({ device, mac, vtep })),
    neighbours: remote.flatMap(({ mac, ipv4, ipv6 }) =>
      [ipv4, ipv6].filter((address) => address !== '').map((address) => ({ device, address, mac })),
    ),
  };
}
