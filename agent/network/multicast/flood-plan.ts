import { memoize } from '../../../proto/base/memoize.ts';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import { isProxyEndpoint } from '../../../proto/model/routes/ingress-nodes.ts';
import { floodMac } from '../../host/index.ts';
import { overlayVtepOf } from '../detours/plan.ts';
import { isEncrypted, type Cluster } from '../namespaces/host-plan.ts';
import type { LinkState, TunnelState, VxlanState } from '../namespaces/plan.ts';
import type { NetworkIndex } from '../network-index.ts';
import type { NetworkRecord } from '../records.ts';

/** PURE. The VXLAN interface that copies an overlay's multicast and broadcast frames to other hosts, and its FDB entries. */

export const floodDevice = 'vx1';
/** Added to a network's VNI. The managers allocate only VNIs below it. */
const floodVniOffset = 0x80_0000;

export const carriesMulticast = ({ singleInterface }: NetworkRecord): boolean => singleInterface === true;

export const hasFloodDevice = (network: NetworkRecord, { cannotFlood }: Cluster): boolean =>
  carriesMulticast(network) && cannotFlood !== true;

/** Derives the interface from the one for unicast, so that both use the same transport. */
export function floodLinkOf(tunnel: LinkState & { readonly vxlan: VxlanState }): LinkState {
  const vxlan = { ...tunnel.vxlan, vni: tunnel.vxlan.vni + floodVniOffset, proxy: false };
  return { ...tunnel, name: floodDevice, vxlan, floods: true };
}

const advertisedAddressOf = ({ network }: NodeAddress): string => network.vtepAddress;
const peersByAddress = memoize((peers: Cluster['peers']) => Map.groupBy(peers, advertisedAddressOf));

/**
 * The FDB entries for the hosts of these nodes that have a container of the network. A host is identified by its address, because one that
 * has joined again is two nodes until the old one is removed.
 */
export function floodEntries(
  network: NetworkRecord,
  index: NetworkIndex,
  cluster: Cluster,
  nodes: readonly NodeAddress[],
): TunnelState[] {
  if (!hasFloodDevice(network, cluster)) return [];
  const vtepOf = overlayVtepOf(cluster, isEncrypted(network, cluster));
  const vteps = [...new Set(nodes.map(advertisedAddressOf))]
    .filter((address) => address !== cluster.self?.network.vtepAddress)
    .flatMap((address) => peersByAddress(cluster.peers).get(address) ?? [])
    .filter(({ nodeId }) => index.byNode.get(nodeId).some((endpoint) => !isProxyEndpoint(endpoint)))
    .flatMap((node) => vtepOf(node) || []);
  return [...new Set(vteps)].map((vtep) => ({ device: floodDevice, mac: floodMac, vtep }));
}
