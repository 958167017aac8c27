/**
 * After a restore of the cluster, the record of a volume may be older than the disks. This file brings it up to date from the marks on the
 * nodes' disks, which say since when each copy is current.
 */
import type { CopyMark } from '../../../proto/gen/tallship/v1/CopyMark.ts';
import type { Copy, Node, Task, Volume } from '../../../proto/model/index.ts';
import { storageOf, type Transaction, type View } from '../../store/index.ts';
import { entryOn } from '../inventory/node-inventory.ts';
import { reportedMark, slotOfCopy } from './marks.ts';
import { noteClusterRestored } from '../replication/state.ts';
import { isLive, unfinishedTasks } from '../tasks.ts';
import {
  copyOn,
  currentCopies,
  newCopy,
  withCopy,
  withNoneSuperseded,
  withReplacedCopy,
  type Volumes,
} from '../volumes.ts';

interface Report {
  readonly node: Node;
  readonly mark: CopyMark;
}

/** Marks all volume records and storage reports as unverified after the cluster is restored from a snapshot. */
export function markRestored(tx: Transaction): void {
  const { view } = tx;
  for (const node of view.list('NODE'))
    tx.put('NODE_STORAGE', { ...storageOf(view, node), id: node.id, isOutdated: true });
  for (const { id } of view.list('VOLUME')) tx.patch('VOLUME', id, { isUnverified: true });
  // Drop the snapshot's moves. They ended long ago, and their cleanup could delete the copy that has been in use since.
  for (const { id } of view.list('VOLUME_MOVE')) tx.remove('VOLUME_MOVE', id);
  // Drop the snapshot's restores too, because they would replace the data a second time.
  for (const { id } of view.list('RESTORE')) tx.remove('RESTORE', id);
  noteClusterRestored(tx);
}

/** The nodes that have not reported since the cluster was restored, and so may hold a newer copy than any known one. */
export function silentNodesOf(volume: Volume, volumes: Volumes): Node[] {
  return volumes.silentNodes.filter(({ id }) => !isForgotten(copyOn(volume, id)));
}

/** Whether a user has given up the copy with `volume forget` since the cluster was restored. */
function isForgotten(copy: Copy | undefined): boolean {
  return copy?.state === 'COPY_STALE' && copy.sinceMs === undefined;
}

function reportsOf({ id }: Volume, { view, nodes, silentNodes }: Volumes): Report[] {
  return nodes.flatMap((node) => {
    const mark = entryOn(view, node, id)?.mark;
    return mark === undefined || silentNodes.includes(node) ? [] : [{ node, mark }];
  });
}

/**
 * Finds a copy that the record lists as current, although the marks on the nodes' disks show that it or its successor was given up or moved
 * to an unknown node.
 */
export function replacedCopyOf(volume: Volume, volumes: Volumes): Copy | undefined {
  const stale = reportsOf(volume, volumes).filter(({ mark }) => mark.isStale);
  return currentCopies(volume).find(({ nodeId, sinceMs = 0 }) =>
    stale.some(
      ({ node, mark }) =>
        mark.sinceMs >= sinceMs &&
        !isForgotten(copyOn(volume, node.id)) &&
        (node.id === nodeId || (mark.slot !== undefined && mark.slot === slotOfCopy(volume, nodeId))),
    ),
  );
}

/**
 * Whether the mark that a node keeps on disk for its copy shows a change that the record lacks, as after `cluster recover` on a manager
 * that lagged behind.
 */
function isBehind(volume: Volume, view: View): boolean {
  return currentCopies(volume).some(({ nodeId, sinceMs }) => {
    const mark = reportedMark(view, nodeId, volume.id);
    return mark !== undefined && sinceMs !== undefined && mark.sinceMs + Number(mark.isStale) > sinceMs;
  });
}

export function verify(stored: Volume, volumes: Volumes): Volume {
  const { view } = volumes;
  if (!stored.isUnverified && !isBehind(stored, view)) return stored;
  const { isUnverified: _, ...volume } = reportsOf(stored, volumes)
    .toSorted((a, b) => a.mark.sinceMs - b.mark.sinceMs)
    .reduce((current, report) => followReport(current, report, view), stored);
  const owner = view.get('NODE', volume.ownerNodeId);
  // Trust the owner's copy if it is in use, because a service that never stopped has been writing to it all along.
  const isInUse = owner?.status.state === 'READY' && entryOn(view, owner, volume.id)?.isInUse === true;
  const isKnown = (isInUse || silentNodesOf(volume, volumes).length === 0) && !replacedCopyOf(volume, volumes);
  return isKnown ? volume : { ...volume, isUnverified: true };
}

/** Applies to the record the move or adoption that made a node's copy current, according to the mark on that node's disk. */
function followReport(volume: Volume, { node, mark: { sinceMs, slot, isStale } }: Report, view: View): Volume {
  const recorded = copyOn(volume, node.id);
  if (isStale || isForgotten(recorded) || sinceMs <= (recorded?.sinceMs ?? 0)) return volume;
  const previous = currentCopies(volume).find(({ nodeId }) => slotOfCopy(volume, nodeId) === slot);
  if (slot === undefined || previous?.nodeId === node.id) {
    const isCurrent = recorded !== undefined && recorded.state !== 'COPY_STALE';
    return isCurrent ? withCopy(volume, { ...recorded, sinceMs }) : volume;
  }
  if (sinceMs <= (previous?.sinceMs ?? 0)) return volume;
  const released = previous === undefined ? volume : withReplacedCopy(volume, { sinceMs: 0, ...previous }, node.id);
  const copy: Copy = { ...newCopy(view, node, volume.id), state: 'COPY_PRESENT', isAdopted: true, sinceMs };
  const claims = released.claims.map((claim) =>
    claim.nodeId === '' && (slot === 0 || claim.slot === slot) ? { ...claim, nodeId: node.id } : claim,
  );
  const ownerNodeId = slot === 0 ? node.id : released.ownerNodeId;
  return { ...withCopy(withNoneSuperseded(released), copy), claims, ownerNodeId };
}

/**
 * The tasks from a restored cluster snapshot whose slot has just been tied to a newer copy on another node. Such a task may still be
 * running if its node was partitioned.
 */
export function supersededTasks(volumes: Volumes): Task[] {
  const { view } = volumes;
  return volumes.changes().flatMap((volume) => {
    const stored = view.get('VOLUME', volume.id);
    if (!stored?.isUnverified) return [];
    return stored.claims
      .filter(({ nodeId }) => copyOn(volume, nodeId)?.state === 'COPY_STALE')
      .flatMap(({ nodeId, service, slot }) =>
        unfinishedTasks(nodeId, view).filter(
          (task) => isLive(task) && task.serviceName === service && task.slot === slot,
        ),
      );
  });
}
