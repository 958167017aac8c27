import type { Reconciler } from '../../../proto/base/index.ts';
import { sourceAddressFor } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { ipv6MtuMin } from '../gateway/gateway-plan.ts';
import { canonical } from '../ip.ts';
import type { NetworkModel } from '../model.ts';
import { tunnelHeaderBytes } from '../namespaces/host-plan.ts';
import { readAddresses, readLinks } from '../namespaces/kernel.ts';
import { reconcileDelayMs, startReconciler, whenChanged } from '../start-reconciler.ts';
import { withoutPrefixLength } from '../records.ts';
import { readUplinks, uplinkChanges } from './uplinks.ts';

const jumboMtu = 9216;

/** Keeps the model's view of the host's own addresses, routes and MTU current. */
export function watchUnderlay(context: BaseContext): Reconciler {
  const { model, clock } = context;
  return startReconciler(context, "failed to read the host's network configuration", {
    inputs: [
      uplinkChanges(clock, (name) => model.ownsLink(name)),
      model.changes.cluster,
      whenChanged([model.changes.peers, model.changes.cluster], () => peerMtus(model)),
    ],
    reconcile: () => readUnderlay(context),
    periodMs: reconcileDelayMs.audit,
  });
}

/** The distinct MTUs that the other nodes have reported. */
function peerMtus(model: NetworkModel): number[] {
  const mtus = new Set(model.cluster().peers.flatMap(({ dataPathMtu }) => dataPathMtu ?? []));
  return [...mtus].toSorted((one, other) => one - other);
}

/**
 * The underlay MTU of a cluster whose nodes' interfaces have these MTUs. It is the smallest, because a bridge silently drops a frame that
 * is too large for its port. But no node takes IPv6 away from the others: a node that is too small for it fragments its tunnels' packets.
 */
function sharedMtu(mtus: readonly number[], vtep: string): number {
  return Math.max(Math.min(...mtus), Math.min(Math.max(...mtus), ipv6MtuMin + tunnelHeaderBytes(vtep)));
}

/**
 * Reads the host's uplinks into the model. It also finds this host among the nodes, and the local address and interface that carry its
 * VXLAN traffic.
 */
async function readUnderlay({ model, hostNetlink }: BaseContext): Promise<void> {
  const uplinks = await readUplinks(hostNetlink, (name) => model.ownsLink(name));
  const links = await readLinks(hostNetlink);
  const addresses = await readAddresses(hostNetlink);
  const indexOf = (wanted: string): number | undefined =>
    addresses.find(({ address }) => withoutPrefixLength(address) === wanted)?.index;
  const self = model.cluster().self ?? model.nodes.find(({ network }) => indexOf(network.vtepAddress) !== undefined);
  if (self === undefined || self.network.vtepAddress === '') return model.setUnderlay({ uplinks });
  await model.setNodeId(self.nodeId);
  const advertised = canonical(self.network.vtepAddress);
  // Use the kernel's own source address behind 1:1 NAT, where the advertised address is on no interface and the kernel refuses to send from
  // it.
  const source = indexOf(advertised) === undefined ? await sourceAddressFor(hostNetlink, advertised) : undefined;
  const localVtep = source ?? advertised;
  const link = links.find(({ index }) => index === indexOf(localVtep));
  const dataPathMtu = link === undefined ? model.uplinks.dataPathMtu : Math.min(link.mtu, jumboMtu);
  if (dataPathMtu === undefined) return model.setUnderlay({ uplinks, localVtep });
  const underlayMtu = sharedMtu([dataPathMtu, ...peerMtus(model)], advertised);
  model.setUnderlay({ uplinks: { ...uplinks, dataPathMtu }, localVtep, underlayMtu });
}
