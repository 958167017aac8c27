import type { NetworkState } from '../../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import { ingressState, peersById, type Cluster } from './host-plan.ts';
import type { NetworkIndex } from '../network-index.ts';
import { remoteEntries, tunnelDevice } from './overlay-plan.ts';
import { planNamespace, type NamespaceState, type Step } from './plan.ts';
import type { NetworkRecord } from '../records.ts';

/**
 * PURE. Plans the kernel steps for an incremental change, by running the full planners on only the affected items before and after the
 * change.
 */

/** A change in which other nodes have joined, left or changed. The local node is the same in `before` and `after`. */
export interface PeerChange {
  readonly before: Cluster;
  readonly after: Cluster;
  readonly nodeIds: readonly string[];
}

export const selectPeers = ({ peers }: Cluster, nodeIds: readonly string[]): NodeAddress[] =>
  nodeIds.flatMap((id) => peersById(peers).get(id) ?? []);

/** Plans a namespace whose entries for a peer depend on no other peer. */
export function planPeerChange(
  stateOf: (cluster: Cluster) => NamespaceState,
  { before, after, nodeIds }: PeerChange,
): Step[] {
  const entries = (cluster: Cluster): NamespaceState => stateOf({ ...cluster, peers: selectPeers(cluster, nodeIds) });
  return planNamespace(entries(after), entries(before));
}

export const planHostPeers = (change: PeerChange): Step[] => planPeerChange(ingressState, change);

export function planOverlayPeers(network: NetworkRecord, { before, after, nodeIds }: PeerChange): Step[] {
  const index = after.states.get(network.id);
  const endpoints = nodeIds.flatMap((id) => index?.byNode.get(id) ?? []);
  const selection = { endpoints, nodes: [before, after].flatMap((cluster) => selectPeers(cluster, nodeIds)) };
  return planNamespace(
    remoteEntries(network, index, after, selection),
    remoteEntries(network, index, before, selection),
  );
}

/** Applies an incremental state to the index, and returns the steps for the overlay's namespace. */
export function applyIncrement(
  network: NetworkRecord,
  index: NetworkIndex,
  cluster: Cluster,
  change: NetworkState,
): Step[] {
  const ids = index.affectedBy(change);
  const nodeIds = new Set([...index.select(ids), ...change.endpoints].map(({ nodeId }) => nodeId));
  const nodes = selectPeers(cluster, [...nodeIds]);
  const entries = (): NamespaceState => remoteEntries(network, index, cluster, { endpoints: index.select(ids), nodes });
  const before = entries();
  index.apply(change);
  return planNamespace(entries(), before);
}

/** Plans the neighbour entries for some addresses, whatever the overlay's namespace has for them now. */
export function planNeighbours(
  network: NetworkRecord,
  index: NetworkIndex,
  cluster: Cluster,
  addresses: readonly string[],
): Step[] {
  return addresses.map((address): Step => {
    const endpoints = [index.holderOf(address) ?? []].flat();
    const { neighbours } = remoteEntries(network, index, cluster, { endpoints, nodes: [] });
    const neighbour = neighbours.find((one) => one.address === address);
    return neighbour === undefined
      ? { do: 'remove neighbour', neighbour: { device: tunnelDevice, address, mac: '' } }
      : { do: 'set neighbour', neighbour };
  });
}
