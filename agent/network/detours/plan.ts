import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PathHealth } from '../../../proto/model/index.ts';
import { familyOf } from '../ip.ts';
import { encryptsAll, isEncrypted, peersById, transportOf, vxlanPortOf } from '../namespaces/host-plan.ts';
import type { Cluster } from '../namespaces/host-plan.ts';
import { emptyNamespace, type LinkState, type NamespaceState } from '../namespaces/plan.ts';
import type { NetworkRecord } from '../records.ts';
import { detourAddressOf, detourDevice, detourMacOf, detourPrefixLengths, findDetour } from './addressing.ts';
import type { Detour } from './addressing.ts';

/** PURE. Which detours to try, and the interfaces that carry them. README.md describes them. */

/** The VNIs of the two legs of a detour. They lie just below that of the routing mesh. */
const vnis = { toTransit: 0xfffffd, toEnd: 0xfffffe } as const;

/** Whether this node takes detours and forwards those of others. That needs a third node. */
export const hasDetours = ({ self, peers }: Cluster): boolean => self?.detours === true && peers.length > 1;

/** The address to which an overlay sends its VXLAN packets for a peer. */
export function overlayVtepOf(cluster: Cluster, encrypted: boolean): (peer: NodeAddress) => string {
  const { local, vtepOf } = transportOf(cluster, encrypted);
  return ({ nodeId, network }) =>
    findDetour(cluster.detours, { nodeId, encrypted }) === undefined
      ? vtepOf(network)
      : detourAddressOf(network, local);
}

/**
 * Chooses a detour for each dead link to a node that is not down. One that works is kept. Otherwise `pick` must choose at random: each end
 * chooses for its own direction, and a test passes only when both have chosen well.
 */
export function chooseDetours(
  cluster: Cluster,
  paths: readonly Pick<PathHealth, 'nodeId' | 'encrypted' | 'state'>[],
  pick: (nodeIds: readonly string[]) => string | undefined,
): Detour[] {
  if (!hasDetours(cluster)) return [];
  const usable = paths.filter(({ nodeId }) => {
    const peer = peersById(cluster.peers).get(nodeId);
    return peer !== undefined && peer.down !== true;
  });
  const open = usable.filter(({ state }) => state === 'up' || state === 'lossy');
  return usable
    .filter(({ state }) => state === 'down')
    .flatMap(({ nodeId, encrypted }) => {
      const viaId =
        findDetour(cluster.detours, { nodeId, encrypted })?.viaId ??
        pick(open.filter((path) => path.encrypted === encrypted).map((path) => path.nodeId));
      return viaId === undefined ? [] : { nodeId, encrypted, viaId };
    });
}

function tunnelLink(cluster: Cluster, encrypted: boolean, name: string, vni: number): LinkState {
  const { local, mtu } = transportOf(cluster, encrypted);
  const vxlan = { vni, local, port: vxlanPortOf(cluster.self), proxy: false };
  return { name, kind: 'vxlan', mtu, up: true, master: '', mac: '', vxlan };
}

/** This node's end of the clear or of the encrypted detours, in the namespace that has the overlays' VXLAN sockets. */
export function endState(cluster: Cluster, encrypted: boolean, detours: readonly Detour[]): NamespaceState {
  const { self, peers } = cluster;
  const ways = detours.flatMap((detour) => {
    const [peer, via] = [detour.nodeId, detour.viaId].map((id) => peersById(peers).get(id)?.network);
    return detour.encrypted === encrypted && peer !== undefined && via !== undefined ? { peer, via } : [];
  });
  if (self === undefined || ways.length === 0 || (!encrypted && encryptsAll(cluster))) return emptyNamespace;
  const { local, vtepOf } = transportOf(cluster, encrypted);
  const device = detourDevice;
  return {
    ...emptyNamespace,
    links: [{ ...tunnelLink(cluster, encrypted, device, vnis.toEnd), mac: detourMacOf(self.network) }],
    addresses: [{ device, address: `${detourAddressOf(self.network, local)}/${detourPrefixLengths[familyOf(local)]}` }],
    neighbours: ways.map(({ peer }) => ({ device, address: detourAddressOf(peer, local), mac: detourMacOf(peer) })),
    tunnels: ways.map(({ peer, via }) => ({ device, mac: detourMacOf(peer), vtep: vtepOf(via), vni: vnis.toTransit })),
  };
}

/** The namespace in which this node forwards the detours of its peers. It has a bridge with one port for each transport in use. */
export function transitState(cluster: Cluster, networks: Iterable<NetworkRecord>): NamespaceState {
  if (cluster.self === undefined) return emptyNamespace;
  const hasEncrypted = encryptsAll(cluster) || [...networks].some((network) => isEncrypted(network, cluster));
  const parts = [...(encryptsAll(cluster) ? [] : [false]), ...(hasEncrypted ? [true] : [])].map((encrypted) => {
    const device = encrypted ? 'encrypted' : 'clear';
    const { mtu, vtepOf } = transportOf(cluster, encrypted);
    const bridge: LinkState = { name: `br-${device}`, kind: 'bridge', mtu, up: true, master: '', mac: '' };
    const port = { ...tunnelLink(cluster, encrypted, device, vnis.toTransit), master: bridge.name, hairpin: true };
    const tunnels = cluster.peers
      .filter(({ network }) => network.vtepAddress !== '')
      .map(({ network }) => ({ device, mac: detourMacOf(network), vtep: vtepOf(network), vni: vnis.toEnd }));
    return { links: [bridge, port], tunnels };
  });
  return {
    ...emptyNamespace,
    links: parts.flatMap(({ links }) => links),
    tunnels: parts.flatMap(({ tunnels }) => tunnels),
  };
}
