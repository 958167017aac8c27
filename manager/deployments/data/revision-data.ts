/** Finds the data that belongs to a revision among the checkpoints of its stack. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import type { View } from '../../store/index.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { isRefillable } from '../../volumes/inventory/unchanged.ts';
import {
  checkpointsSince,
  copyOfItem,
  describeCopy,
  explainLoss,
  holderOf,
  type Kept,
} from '../../volumes/kept/index.ts';
import { presentNodeIdOf } from '../../volumes/legacy/kept-checkpoints.ts';
import { firstRevisionOfItem } from '../../volumes/legacy/lineage.ts';
import { currentCopies } from '../../volumes/volumes.ts';
import { hasOtherImage } from './affected.ts';
import { copyEndings } from './checkpoints.ts';
import { localCopiesOf } from './local-copies.ts';

/** What a checkpoint says about a volume or directory on a node. */
interface Entry {
  readonly record: Checkpoint;
  readonly item: CheckpointItem;
  readonly data: BackupSource;
  readonly nodeId: string;
  /** The copy that a rollback can restore. */
  readonly copy?: Kept;
  /** Why there is no such copy. */
  readonly obstacle: string;
  /**
   * Set if there is a copy, or was one, that the rollback cannot restore:
   * - `later`: another image has run on the data since the revision.
   * - `deleted`: it has expired, been pushed out, or been deleted by a user.
   * - `lost`: its node has evicted it, or it is out of reach.
   */
  readonly flaw?: 'later' | 'deleted' | 'lost';
  /** Whether the data had only a deploy's files then, and has only such files now, so that a rollback needs no copy. */
  readonly isNeedless: boolean;
}

/** A copy that a rollback can restore, on the node `nodeId`. */
export interface Saved extends Entry {
  readonly copy: Kept;
}

/** Data that later releases may have changed, and that a rollback cannot restore. */
interface Gap {
  readonly data: BackupSource;
  readonly obstacle: string;
}

export interface RevisionData {
  /** The revision of the earliest checkpoint that has some of the data, or has had it. */
  readonly revision: number;
  readonly saved: readonly Saved[];
  readonly gaps: readonly Gap[];
}

/** The revision to which a rollback returns, and the only volumes and directories to restore if the user has named some. */
export interface RollbackTarget extends Revision {
  readonly onlySources?: readonly string[];
}

/** Why a rollback cannot restore data. */
interface Refusal {
  readonly obstacle: string;
  /** Whether a copy was kept, and is gone or out of reach. */
  readonly isLost?: boolean;
  /** The sources that are left of a checkpoint that has lost a copy. */
  readonly rest?: readonly string[];
  /** Whether the lost copy is on a node that is down. */
  readonly isDown?: boolean;
  /** Whether the checkpoint is not at fault, but the sources that the target names. */
  readonly isMisnamed?: boolean;
}

const noneKept = 'no deploy has kept one';
export const notNamed = '--only does not name it';

/**
 * Finds the data that a rollback to a revision would restore, or says why there is none. Each volume or directory comes from the first
 * checkpoint that has it, provided that its lineage includes the revision. If one of those copies is lost, none is restored, unless the
 * target names the ones to restore.
 */
export function dataOfRevision(view: View, target: RollbackTarget): RevisionData | Refusal {
  const { stack, summary, onlySources = [] } = target;
  const records = checkpointsSince(view, stack, summary.revision)
    .toReversed()
    .toSorted((a, b) => a.revision - b.revision);
  const entries = records.flatMap((record) =>
    record.items.flatMap((item) => entryOf(view, target, record, item) ?? []),
  );
  // Drop a needless entry only here, so that no later checkpoint's copy takes its place.
  const all = [...Map.groupBy(entries, ({ data, nodeId }) => `${data.source} ${data.slot ?? nodeId}`).values()]
    .flatMap(([first]) => first ?? [])
    .filter(({ copy, flaw, isNeedless }) => !isNeedless || copy !== undefined || flaw === 'later');
  const [earliest] = all;
  if (earliest === undefined) {
    const wasKept = records.some(
      ({ revision, items }) =>
        revision === summary.revision && items.some(({ data }) => isMountedIn(view, target, data)),
    );
    return { obstacle: wasKept ? 'its data has been used since' : noneKept };
  }
  const { revision } = earliest.record;
  const own = all.filter(({ record }) => record.revision === revision);
  if (own.some(({ flaw }) => flaw === 'later')) return { obstacle: noneKept };
  if (own.every(({ copy, flaw }) => copy === undefined && flaw === undefined)) return { obstacle: earliest.obstacle };
  const rest = [...new Set(all.flatMap(({ data, copy }) => (copy === undefined ? [] : data.source)))];
  const isDown = (one: Entry | undefined): boolean =>
    one?.flaw === 'lost' && view.get('NODE', one.nodeId)?.status.state === 'DOWN';
  if (rest.length === 0) {
    const lost = own.find(({ flaw }) => flaw === 'lost');
    return { obstacle: (lost ?? earliest).obstacle, isLost: lost !== undefined, isDown: isDown(lost) };
  }
  const lacking = all.find(({ flaw }) => flaw === 'lost' || flaw === 'deleted');
  if (lacking !== undefined && onlySources.length === 0)
    return {
      obstacle: `it lacks ${describeCopy(lacking)}: ${lacking.obstacle}`,
      isLost: true,
      rest,
      isDown: isDown(lacking),
    };
  const unknown = onlySources.find((source) => !rest.includes(source));
  if (unknown !== undefined)
    return { obstacle: `--only names ${unknown}, but there are only copies of ${rest.join(', ')}`, isMisnamed: true };
  const isSaved = (one: Entry): boolean =>
    one.copy !== undefined && (onlySources.length === 0 || onlySources.includes(one.data.source));
  const changed = target.services.flatMap((spec) => {
    const service = view.byName('SERVICE', spec.name);
    return service !== undefined && hasOtherImage(service.spec, spec) ? service : [];
  });
  const unrecorded = localCopiesOf(view, changed).filter(
    ({ data }) => isMountedIn(view, target, data) && !all.some((one) => isWithin(data.source, one.data.source)),
  );
  return {
    revision,
    saved: all.filter((one): one is Saved => isSaved(one)),
    gaps: [
      ...all.flatMap((one) =>
        one.isNeedless || isSaved(one) ? [] : { data: one.data, obstacle: one.obstacle || notNamed },
      ),
      ...unrecorded.flatMap(({ data }) => (isRefilled(view, target, data) ? [] : { data, obstacle: noneKept })),
    ],
  };
}

/** What an item is to a rollback. Undefined if `target` does not mount its data, or if that is in use again. */
function entryOf(view: View, target: Revision, record: Checkpoint, item: CheckpointItem): Entry | undefined {
  const { stack, summary } = target;
  const { data } = item;
  const copy = copyOfItem(view, stack, record, item);
  if (!isMountedIn(view, target, data) || (copy === undefined && item.obstacle === '')) return undefined;
  const isFilled = isRefilled(view, target, data);
  const nodeId = copy ? holderOf(view, copy) : presentNodeIdOf(view, item);
  const common = { record, item, data, nodeId, isNeedless: isFilled && item.wasUnchanged === true };
  const loss = copy && explainLoss(view, copy);
  // No rollback depends on a copy of data that it fills again anyway.
  const isKept = copy !== undefined && !(isFilled && loss !== undefined);
  if (record.revision > summary.revision && firstRevisionOfItem(view, stack, record, item) > summary.revision)
    return { ...common, obstacle: noneKept, ...(isKept && { flaw: 'later' }) };
  if (loss !== undefined) return { ...common, obstacle: loss, ...(isKept && { flaw: 'lost' }) };
  const isDeleted = !isFilled && Object.values(copyEndings).includes(item.obstacle);
  return { ...common, obstacle: item.obstacle, ...(copy && { copy }), ...(isDeleted && { flaw: 'deleted' }) };
}

/**
 * Whether a rollback restores a copy of data that was set aside, or that another rollback has unmounted, and keeps the original. A release
 * that has failed may damage its data again.
 */
export function needsCopy({ summary }: Revision, { form, location, operation }: Kept): boolean {
  if (form === 'KEPT_CHECKPOINT' || isVerified(summary)) return false;
  return form === 'KEPT_SET_ASIDE' ? parseEmptyKept(location) === undefined : operation.cause === 'CAUSE_ROLLBACK';
}

/** The rollback that restores as much of a revision's data as is left. */
export function withWhatIsLeft(view: View, revision: RollbackTarget): RollbackTarget {
  const data = dataOfRevision(view, revision);
  return 'obstacle' in data && data.rest !== undefined ? { ...revision, onlySources: data.rest } : revision;
}

/** Why a checkpoint that was kept for a revision cannot be restored. */
export function lossOf(view: View, revision: Revision): string | undefined {
  const data = dataOfRevision(view, revision);
  return 'obstacle' in data && data.isLost === true ? data.obstacle : undefined;
}

export function hasCheckpoint(view: View, revision: Revision): boolean {
  return 'saved' in dataOfRevision(view, revision);
}

/**
 * Whether the data has only a deploy's files, into which any rollback merges those of its revision. No rollback does that in the project
 * directory itself, on the node from which `target` was deployed.
 */
export function isRefilled(view: View, target: Revision, { source }: BackupSource): boolean {
  const copies = currentCopies(view.get('VOLUME', source) ?? { copies: [] });
  const isProjectOn = (nodeId: string): boolean =>
    target.services.some(({ task }) =>
      task.container.mounts.some(({ project }) => project?.dataRoot === source && project.nodeId === nodeId),
    );
  return copies.length > 0 && copies.every(({ nodeId }) => isRefillable(source, nodeId, view) && !isProjectOn(nodeId));
}

export function isMountedIn(view: View, { services }: Revision, data: BackupSource): boolean {
  return services.some((spec) => mounts(view, spec, data));
}
