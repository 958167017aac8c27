/** Checks whether a revision's services would find their data after a rollback. */
import { describeSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { View } from '../../store/index.ts';
import { checkpointsOf, copyOfItem, describeCopy } from '../../volumes/kept/index.ts';
import { presentNodeIdOf } from '../../volumes/legacy/kept-checkpoints.ts';
import { changedMounts, type ChangedMount } from './changed-mounts.ts';
import { hasDataAnywhere } from './local-copies.ts';
import { rollbackAdviceFor } from './replaced.ts';
import { dataOfRevision, withWhatIsLeft, type RollbackTarget } from './revision-data.ts';

/** The error for a rollback that would mount the original of data that has been copied elsewhere since. */
export function copyConflictOf(view: View, target: RollbackTarget, withData: boolean): AppError | undefined {
  const { stack, summary } = target;
  const records = checkpointsOf(view, stack).filter(({ revision }) => revision >= summary.revision);
  const change = unrestoredChanges(view, target, withData).find(({ next }) =>
    records.some((record) => {
      const items = record.items.filter(({ data }) => data.source === next.source);
      // An original that stayed mounted elsewhere has no item.
      if (items.length === 0) return record.copiedSources.includes(next.source);
      return items.some((item) => copyOfItem(view, stack, record, item)?.form === 'KEPT_UNMOUNTED');
    }),
  );
  if (change === undefined) return undefined;
  const { service, copy, next } = change;
  const state = hasDataAnywhere(view, next.source) ? `lacks the later writes to ${describeCopy(copy)}` : 'is gone';
  const keep = `to keep the present data, deploy that version with the present mount`;
  const wayBack = withWhatIsLeft(view, { ...target, onlySources: [] });
  const giveUp = restoredSources(view, wayBack).includes(next.source)
    ? `; to return without those writes, ${rollbackAdviceFor(wayBack)}`
    : '';
  const data = dataOfRevision(view, target);
  const lack = withData && 'obstacle' in data ? `; the revision has no checkpoint: ${data.obstacle}` : '';
  return new AppError(
    'failedPrecondition',
    `revision ${summary.revision} gives service ${service} ${describeSource(next.source)}, which ${state}${lack}; ${keep}${giveUp}`,
  );
}

/** Whether some of a revision's data is no longer on the node on which its checkpoint was taken. */
export function hasMovedData(view: View, target: RollbackTarget): boolean {
  const found = dataOfRevision(view, target);
  return (
    'saved' in found &&
    found.saved.some(
      ({ record, data, nodeId }) =>
        !record.items.some((item) => item.data.source === data.source && presentNodeIdOf(view, item) === nodeId),
    )
  );
}

/** A warning for each mount at which a rollback replaces data that a service has written with other data, or with none. */
export function mountWarningsOf(view: View, target: RollbackTarget, withData: boolean): string[] {
  const warnings = unrestoredChanges(view, target, withData).map(({ service, target: path, copy, next }) => {
    const empty = hasDataAnywhere(view, next.source) ? '' : ', which has no data';
    return `service ${service} gets ${describeSource(next.source)} at ${path}${empty}; what it has written there stays in ${describeCopy(copy)} on ${copy.hostname}`;
  });
  return [...new Set(warnings)];
}

/** The mounts that the rollback changes, except those that get a checkpoint's data, for which the user has confirmed the loss of writes. */
function unrestoredChanges(view: View, target: RollbackTarget, withData: boolean): ChangedMount[] {
  const restored = withData ? restoredSources(view, target) : [];
  return changedMounts(view, target.services).filter(({ next }) => !restored.includes(next.source));
}

function restoredSources(view: View, target: RollbackTarget): string[] {
  const data = dataOfRevision(view, target);
  return 'saved' in data ? data.saved.map((one) => one.data.source) : [];
}
