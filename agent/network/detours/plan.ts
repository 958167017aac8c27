import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PathHealth } from '../../../proto/model/index.ts';
import { familyOf } from '../ip.ts';
import { encryptsAll, isEncrypted, peersById, transportOf, vxlanPortOf } from '../namespaces/host-plan.ts';
import type { Cluster } from '../namespaces/host-plan.ts';
import { emptyNamespace, type LinkState, type NamespaceState } from '../namespaces/plan.ts';
import type { NetworkRecord } from '../records.ts';
import { detourAddressOf, detourDevice, detourMacOf, detourVnis, findDetour } from './addressing.ts';
import type { Detour } from './addressing.ts';

/** PURE. Which detours to try, and the interfaces that carry them. README.md describes them. */

const prefixLengths = { ipv4: { subnet: 16, host: 32 }, ipv6: { subnet: 112, host: 128 } } as const;

/** Whether this node takes detours and forwards those of others. That needs a third node. */
export const hasDetours = ({ self, peers }: Cluster): boolean => self?.detours === true && peers.length > 1;

/** The address to which an overlay sends its VXLAN packets for a peer. */
export function overlayVtepOf(cluster: Cluster, encrypted: boolean): (peer: NodeAddress) => string {
  const { local, vtepOf } = transportOf(cluster, encrypted);
  return ({ nodeId, network }) =>
    findDetour(cluster.detours, { nodeId, encrypted }) === undefined
      ? vtepOf(network)
      : detourAddressOf(network, familyOf(local));
}

/** Which transports carry overlay traffic on this node: `false` stands for clear VXLAN, and `true` for WireGuard. */
export function transportsOf(cluster: Cluster, networks: Iterable<NetworkRecord>): boolean[] {
  if (encryptsAll(cluster)) return [true];
  return [...networks].some((network) => isEncrypted(network, cluster)) ? [false, true] : [false];
}

type Path = Pick<PathHealth, 'nodeId' | 'encrypted' | 'state'>;

/** The paths in a state, except those to nodes that are down. */
export function pathsIn(state: Path['state'], cluster: Cluster, paths: readonly Path[]): Path[] {
  return paths.filter((path) => {
    const peer = peersById(cluster.peers).get(path.nodeId);
    return path.state === state && peer !== undefined && peer.down !== true;
  });
}

/**
 * Chooses a detour for each dead link. One that works is kept, unless its first leg is lossy while another is not. Otherwise `pick` must
 * choose at random: each end chooses for its own direction, and a test passes only when both have chosen well.
 */
export function chooseDetours(
  cluster: Cluster,
  paths: readonly Path[],
  pick: (nodeIds: readonly string[]) => string | undefined,
): Detour[] {
  return pathsIn('down', cluster, paths).flatMap(({ nodeId, encrypted }) => {
    const same = paths.filter((path) => path.encrypted === encrypted);
    const up = pathsIn('up', cluster, same);
    const candidates = (up.length > 0 ? up : pathsIn('lossy', cluster, same)).map((path) => path.nodeId);
    const working = findDetour(cluster.detours, { nodeId, encrypted })?.viaId;
    const viaId = candidates.find((id) => id === working) ?? pick(candidates);
    return viaId === undefined ? [] : { nodeId, encrypted, viaId };
  });
}

function tunnelLink(cluster: Cluster, encrypted: boolean, name: string, vni: number): LinkState {
  const { local, mtu } = transportOf(cluster, encrypted);
  const vxlan = { vni, local, port: vxlanPortOf(cluster.self), proxy: false };
  return { name, kind: 'vxlan', mtu, up: true, master: '', mac: '', vxlan };
}

/**
 * This node's end of the clear or of the encrypted detours, in the namespace that has the overlays' VXLAN sockets. It receives even without
 * a detour of its own, because a peer whose agent has stopped goes on using one.
 */
export function endState(cluster: Cluster, encrypted: boolean, detours: readonly Detour[]): NamespaceState {
  const { self, peers } = cluster;
  if (self === undefined) return emptyNamespace;
  const ways = detours.flatMap(({ nodeId, viaId }) => {
    const [peer, via] = [nodeId, viaId].map((id) => peersById(peers).get(id)?.network);
    return peer === undefined || via === undefined ? [] : { peer, via };
  });
  const { local, vtepOf } = transportOf(cluster, encrypted);
  const [device, family] = [detourDevice, familyOf(local)];
  // Route the peers' subnet only while it is needed, because the host's own network may use it too.
  const scope = ways.length > 0 ? 'subnet' : 'host';
  const toTransit = { device, vni: detourVnis.toTransit };
  return {
    ...emptyNamespace,
    links: [{ ...tunnelLink(cluster, encrypted, device, detourVnis.toEnd), mac: detourMacOf(self.network) }],
    // The probes ask for the IPv4 address in any case.
    addresses: [...new Set(['ipv4', family] as const)].map((one) => ({
      device,
      address: `${detourAddressOf(self.network, one)}/${prefixLengths[one][scope]}`,
    })),
    neighbours: ways.map(({ peer }) => ({ device, address: detourAddressOf(peer, family), mac: detourMacOf(peer) })),
    tunnels: ways.map(({ peer, via }) => ({ ...toTransit, mac: detourMacOf(peer), vtep: vtepOf(via) })),
  };
}

/** The namespace in which this node forwards the detours of its peers. It has a bridge with one port for each transport in use. */
export function transitState(cluster: Cluster, networks: Iterable<NetworkRecord>): NamespaceState {
  if (cluster.self === undefined) return emptyNamespace;
  const parts = transportsOf(cluster, networks).map((encrypted) => {
    const device = encrypted ? 'encrypted' : 'clear';
    const { mtu, vtepOf } = transportOf(cluster, encrypted);
    const bridge: LinkState = { name: `br-${device}`, kind: 'bridge', mtu, up: true, master: '', mac: '' };
    const port = {
      ...tunnelLink(cluster, encrypted, device, detourVnis.toTransit),
      master: bridge.name,
      hairpin: true,
    };
    const tunnels = cluster.peers
      .filter(({ network }) => network.vtepAddress !== '')
      .map(({ network }) => ({ device, mac: detourMacOf(network), vtep: vtepOf(network), vni: detourVnis.toEnd }));
    return { links: [bridge, port], tunnels };
  });
  return {
    ...emptyNamespace,
    links: parts.flatMap(({ links }) => links),
    tunnels: parts.flatMap(({ tunnels }) => tunnels),
  };
}
