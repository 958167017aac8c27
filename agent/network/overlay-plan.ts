import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { endpointsOf, isEncrypted, transportOf, vxlanPortOf } from './host-plan.ts';
import type { Cluster, Transport } from './host-plan.ts';
import { emptyNamespace } from './plan.ts';
import type { NamespaceState } from './plan.ts';
import type { NetworkRecord, SandboxRecord } from './records.ts';

/**
 * PURE. What the namespace of one overlay network holds on this host: a bridge with the containers' ports and one tunnel device, which
 * knows every endpoint on other hosts and answers for them.
 */

export const overlayBridge = 'br0';
const tunnelDevice = 'vx0';

export function overlayMtu(network: NetworkRecord, cluster: Cluster): number {
  const encrypted = isEncrypted(network, cluster);
  const { mtu } = transportOf(cluster, encrypted);
  // An explicit MTU may predate encryption.
  return encrypted ? Math.min(mtu, network.mtu || mtu) : network.mtu || mtu;
}

export function overlayState(
  network: NetworkRecord,
  state: NetworkState | undefined,
  cluster: Cluster,
  sandboxes: readonly SandboxRecord[],
): NamespaceState {
  const { local, vtepOf } = transportOf(cluster, isEncrypted(network, cluster));
  const common = { mtu: overlayMtu(network, cluster), up: true, mac: '' };
  const ports = endpointsOf(network.id, sandboxes).map(
    ({ port }) => ({ ...common, name: port, kind: 'port', master: overlayBridge }) as const,
  );
  const vxlan = { vni: network.vni, local, port: vxlanPortOf(cluster.self), proxy: true };
  const tunnel = { ...common, name: tunnelDevice, kind: 'vxlan', master: overlayBridge, vxlan } as const;
  return {
    ...emptyNamespace,
    ...remoteEntries(state, cluster, vtepOf),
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
  vtepOf: Transport['vtepOf'],
): Pick<NamespaceState, 'neighbours' | 'tunnels'> {
  if (state === undefined || self === undefined) return { neighbours: [], tunnels: [] };
  const vteps = new Map(peers.map(({ nodeId, network }) => [nodeId, vtepOf(network)]));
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
