/** Reads the lineage of data. For records from before format version 7, it is inferred from the revisions and restores that remain. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { Lineage } from '../../../proto/gen/tallship/v1/Lineage.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { isFromRepository } from '../../../proto/model/backups/restore.ts';
import type { View } from '../../store/index.ts';
import { successorOf } from '../inventory/node-inventory.ts';
import { firstRevisionOf, newLineage, nextLineage } from '../kept/lineage.ts';
import { copyOn } from '../volumes.ts';

function lineageOf(view: View, revision: Revision): Lineage {
  return revision.lineage ?? lineageAfter(view, revision.stack, revision.summary.revision - 1, revision);
}

/** The lineage of a revision with the services of `next`, which follows the revision with this number. */
export function lineageAfter(
  view: View,
  stack: string,
  number: number,
  next: Pick<Revision, 'services' | 'awaitedJobs'>,
): Lineage {
  const last = view.get('REVISION', `${stack}/${number}`);
  return last === undefined
    ? newLineage(number + 1)
    : nextLineage(view, { ...last, lineage: lineageOf(view, last) }, next);
}

/** The earliest revision whose data a checkpoint's item is. */
export function firstRevisionOfItem(
  view: View,
  stack: string,
  { revision: number }: Pick<Checkpoint, 'revision'>,
  { data, firstRevision }: Pick<CheckpointItem, 'data' | 'firstRevision'>,
): number {
  if (firstRevision !== undefined) return firstRevision;
  const revision = view.get('REVISION', `${stack}/${number}`);
  if (revision === undefined) return number;
  // Add the dependencies that have been declared since, which changes no spec and so records no revision.
  return firstRevisionOf(view, { ...revision, lineage: lineageAfter(view, stack, number, revision) }, data);
}

/** When the data that a node had at `atMs` was restored from a backup, or 0 if it was not. */
export function restoredAtMsOf(view: View, { source }: BackupSource, nodeId: string, atMs = Infinity): number {
  const { restoredAtMs = Infinity } = { ...copyOn(view.get('VOLUME', source) ?? { copies: [] }, nodeId) };
  if (restoredAtMs < atMs) return restoredAtMs;
  const last = view
    .list('RESTORE')
    .filter(({ status, startedAtMs }) => status.isSwitched && startedAtMs < atMs)
    .toSorted((a, b) => a.startedAtMs - b.startedAtMs)
    .flatMap(({ status, startedAtMs }) => status.items.map((item) => ({ ...item, startedAtMs })))
    .findLast(
      (item) =>
        item.data.source === source && (successorOf(view, item.nodeId, item.hostname)?.id ?? item.nodeId) === nodeId,
    );
  return last !== undefined && isFromRepository(last) ? last.startedAtMs : 0;
}
