/**
 * Says which node has a slot's current anonymous volumes. Each node on which the slot has run keeps a set, and
 * `../placement/left-volumes.ts` records all but the current set as left behind.
 */
import type { KeptCopy } from '../../../proto/gen/tallship/v1/KeptCopy.ts';
import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import type { Node, Task } from '../../../proto/model/index.ts';
import { storageOf, type View } from '../../store/index.ts';
import { recordOn } from '../kept/table.ts';
import { isStaleOn } from '../volumes.ts';
import { currentNodes, holdsSlot } from './node-inventory.ts';

export type Slot = Pick<Task, 'serviceId' | 'slot'>;

/** The anonymous volumes that a node keeps for a slot. */
export function volumesOfSlot(view: View, node: Node, { serviceId, slot }: Slot): StorageEntry[] {
  return storageOf(view, node).entries.filter(
    ({ slotMount }) => slotMount?.slot === slot && slotMount.serviceId === serviceId,
  );
}

/** The record of a volume that its slot has left on the node. A volume that ties the slot to the node, as a database does, is not left. */
export function leftBehindOn(view: View, node: Node, source: string): KeptCopy | undefined {
  const record = recordOn(view, node, source);
  return record?.form === 'KEPT_LEFT_BEHIND' && view.get('VOLUME', source)?.ownerNodeId !== node.id
    ? record
    : undefined;
}

/**
 * Those of `nodes` that have the slot's newest anonymous volumes: the ones that it has not left, or else the ones that it left last. There
 * are several if the cluster has no records.
 */
export function newestHoldersOf(view: View, slot: Slot, nodes: readonly Node[]): Node[] {
  // A node keeps reporting a stale copy as the slot's until it has noted on its disk that the copy is stale.
  const isBehind = (node: Node): boolean =>
    volumesOfSlot(view, node, slot).some(({ source }) => isStaleOn(view.get('VOLUME', source), node.id));
  const leftAtMs = (node: Node): number =>
    Math.min(
      ...volumesOfSlot(view, node, slot).map((one) => leftBehindOn(view, node, one.source)?.keptAtMs ?? Infinity),
    );
  const holders = nodes.filter((node) => holdsSlot(view, node, slot) && !isBehind(node));
  if (holders.length <= 1) return holders;
  const newestMs = Math.max(...holders.map(leftAtMs));
  return holders.filter((node) => leftAtMs(node) === newestMs);
}

/** Whether the slot has left its anonymous volumes on the node, and another node has newer ones. */
export function hasNewerElsewhere(view: View, slot: Slot, nodeId: string): boolean {
  const node = view.get('NODE', nodeId);
  if (node === undefined || !volumesOfSlot(view, node, slot).some(({ source }) => leftBehindOn(view, node, source)))
    return false;
  return newestHoldersOf(view, slot, currentNodes(view)).every(({ id }) => id !== nodeId);
}
