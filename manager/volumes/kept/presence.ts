/** Finds kept copies on the nodes. A record says what a copy is, and the nodes' inventories say whether it exists. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { describeSource, isBindSource, type Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { stateOn, successorOf } from '../inventory/node-inventory.ts';
import { leftBehindOn } from '../inventory/slot-holders.ts';
import { isStaleOn } from '../volumes.ts';
import { recordsOf, type Kept } from './table.ts';

export function describeCopy({ data }: { readonly data: BackupSource }): string {
  const { slot = 1 } = { ...data.anonymous };
  return describeSource(data.source, data.anonymous) + (slot > 1 ? ` (replica ${slot})` : '');
}

export function listsCheckpoint(node: Node | undefined, name: string): boolean {
  return node?.description.storage?.checkpoints.includes(name) === true;
}

/** The node from which a copy would be restored. A checkpoint has the same name on each node that it has been sent to. */
export function holderOf(view: View, { form, location, of, nodeId, hostname }: Kept): string {
  const ownerId = of.slot === 0 ? (view.get('VOLUME', of.source)?.ownerNodeId ?? '') : '';
  if (form === 'KEPT_CHECKPOINT' && listsCheckpoint(view.get('NODE', ownerId), location)) return ownerId;
  return successorOf(view, nodeId, hostname)?.id ?? nodeId;
}

/** Why a copy cannot be restored now. */
export function explainLoss(view: View, copy: Kept): string | undefined {
  const { form, location, of: data } = copy;
  const node = view.get('NODE', holderOf(view, copy));
  if (node === undefined) return `the node that had ${describeCopy({ data })} has left the cluster`;
  const { hostname } = node.description;
  if (node.status.state !== 'READY') return `${hostname} is down`;
  if (form === 'KEPT_CHECKPOINT' && !listsCheckpoint(node, location))
    return `${hostname} has deleted it, as it does when it needs the space`;
  if (leftBehindOn(view, node, data.source))
    return `it is on ${hostname}, and the task has moved to another node without ${describeCopy({ data })}`;
  const volume = view.get('VOLUME', data.source);
  const hasMoved = data.slot === 0 && ![node.id, '', undefined].includes(volume?.ownerNodeId);
  const absence = form === 'KEPT_CHECKPOINT' ? undefined : explainAbsence(view, node, location);
  if (absence !== undefined || !(hasMoved || isStaleOn(volume, node.id))) return absence;
  const advice = hasMoved
    ? `first move the data back with ${command('volume', 'move', data.source, hostname)}`
    : `${command('volume', 'ls', '--cluster')} shows its copies`;
  return `it is on ${hostname}, from where ${describeCopy({ data })} has moved; ${advice}`;
}

/**
 * Warns of the checkpoints that stay on a node if a volume or directory leaves it. Those include the data that a rollback has set aside for
 * its undo. Only a snapshot follows its volume.
 */
export function strandingWarning(view: View, nodeId: string, source: string): string | undefined {
  const copies = recordsOf(view, source)
    .filter(({ form, isReplicated, revision }) => form !== 'KEPT_UNMOUNTED' && !isReplicated && revision !== undefined)
    .filter((copy) => holderOf(view, copy) === nodeId && explainLoss(view, copy) === undefined);
  const [first] = copies;
  if (first === undefined) return undefined;
  const revisions = new Set(
    copies.map(({ revision, operation }) => `revision ${revision} of stack ${operation.stack}`),
  );
  const hostname = view.get('NODE', nodeId)?.description.hostname;
  return `${describeCopy({ data: first.of })} leaves its checkpoint on ${hostname}, so no rollback can restore its data of ${[...revisions].join(' or ')} while it is on another node`;
}

/** Says so if a node no longer has a volume or directory that was set aside or left there. */
export function explainAbsence(view: View, node: Node, source: string): string | undefined {
  if (parseEmptyKept(source) !== undefined) return undefined;
  // A node lists a directory that it has set aside even after that is deleted, but not one on a network file system. It reports any other
  // missing one when the restore begins.
  const state = stateOn(view, node, source) ?? (isBindSource(source) ? 'STORAGE_USED' : 'STORAGE_ABSENT');
  return ['STORAGE_ABSENT', 'STORAGE_REMOVED', 'STORAGE_UNMOUNTED'].includes(state)
    ? `${source} is no longer on ${node.description.hostname}`
    : undefined;
}
