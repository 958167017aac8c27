/** Finds the data that belongs to a revision among the checkpoints of its stack. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointSummary } from '../../../proto/gen/tallship/v1/CheckpointSummary.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isJob, mountsOf, optionsOf } from '../../../proto/model/index.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import { successorOf } from '../../volumes/inventory/node-inventory.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { isRefillable } from '../../volumes/inventory/unchanged.ts';
import { Users } from '../../volumes/inventory/users.ts';
import {
  checkpointsOf,
  checkpointsSince,
  copyOfItem,
  describeCopy,
  explainLoss,
  holderOf,
  type Kept,
} from '../../volumes/kept/index.ts';
import { presentNodeIdOf } from '../../volumes/legacy/kept-checkpoints.ts';
import { currentCopies } from '../../volumes/volumes.ts';
import { hasOtherImage, stopOrder, usersOf } from './affected.ts';
import { copyEndings } from './checkpoints.ts';
import { hostnameOf, localCopiesOf } from './local-copies.ts';

/** What a checkpoint says about a volume or directory on a node. */
interface Entry {
  readonly record: Checkpoint;
  readonly data: BackupSource;
  readonly nodeId: string;
  readonly copy: Kept | undefined;
  /** Why there is no copy. */
  readonly obstacle: string;
  /** Whether a copy was made, and has since expired, been pushed out or been deleted. */
  readonly isGone: boolean;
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
}

const noneKept = 'no deploy has kept one';
const notNamed = '--only does not name it';

/**
 * Finds the data that a rollback to a revision would restore, or says why there is none. Each volume or directory comes from the first
 * checkpoint that has it, provided that it was still as the revision had left it. If one of those copies is lost, none is restored, unless
 * the target names the ones to restore.
 */
export function dataOfRevision(view: View, target: RollbackTarget): RevisionData | Refusal {
  const { stack, summary, onlySources = [] } = target;
  const records = checkpointsSince(view, stack, summary.revision)
    .toReversed()
    .toSorted((a, b) => a.revision - b.revision);
  const entries = records.flatMap((record) => entriesOf(view, target, record));
  const first = Map.groupBy(entries, ({ data, nodeId }) => `${data.source} ${data.slot ?? nodeId}`);
  const all = [...first.values()].flatMap(([one]) => {
    // Drop a needless entry only here, so that no later checkpoint's copy takes its place.
    if (one === undefined || (one.isNeedless && one.copy === undefined)) return [];
    // A copy of data that a later image has changed shows that the checkpoint belongs to a later revision.
    if (wasTouched(view, target, one))
      return { ...one, obstacle: noneKept, isOfLaterRevision: one.obstacle === '', isLost: false, isGone: false };
    const loss = one.copy && explainLoss(view, one.copy);
    return { ...one, obstacle: one.obstacle || (loss ?? ''), isOfLaterRevision: false, isLost: loss !== undefined };
  });
  const own = all.filter(({ record }) => record.revision === all[0]?.record.revision);
  const later = own.find(({ isOfLaterRevision }) => isOfLaterRevision);
  if (later !== undefined || own.every(({ obstacle }) => obstacle !== '')) {
    const hasOwnRecord = records.some(
      ({ revision, items }) =>
        revision === summary.revision && items.some(({ data }) => isMountedIn(view, target, data)),
    );
    const cause = later ?? own.find(({ isLost }) => isLost) ?? own[0];
    return {
      obstacle: cause?.obstacle ?? (hasOwnRecord ? 'its data has been used since' : noneKept),
      isLost: cause?.isLost === true,
    };
  }
  const rest = [...new Set(all.flatMap(({ data, obstacle }) => (obstacle === '' ? data.source : [])))];
  const lost = all.find(({ isLost, isGone }) => isLost || isGone);
  if (lost !== undefined && onlySources.length === 0)
    return { obstacle: `it lacks ${describeCopy(lost)}: ${lost.obstacle}`, isLost: true, rest };
  const unknown = onlySources.find((source) => !rest.includes(source));
  if (unknown !== undefined)
    return { obstacle: `--only names ${unknown}, but there are only copies of ${rest.join(', ')}` };
  const chosen = all.map((one) =>
    one.obstacle === '' && onlySources.length > 0 && !onlySources.includes(one.data.source)
      ? { ...one, obstacle: notNamed }
      : one,
  );
  const changed = target.services.flatMap((spec) => {
    const service = view.byName('SERVICE', spec.name);
    return service !== undefined && hasOtherImage(service.spec, spec) ? service : [];
  });
  const unrecorded = localCopiesOf(view, changed).filter(
    ({ data }) => isMountedIn(view, target, data) && !all.some((one) => isWithin(data.source, one.data.source)),
  );
  return {
    saved: chosen.flatMap(({ copy, ...one }) => (copy && one.obstacle === '' ? { ...one, copy } : [])),
    gaps: [
      ...chosen.filter(({ obstacle, isNeedless }) => obstacle !== '' && !isNeedless),
      ...unrecorded.flatMap(({ data }) => (isRefilled(view, target, data) ? [] : { data, obstacle: noneKept })),
    ],
  };
}

/** What a checkpoint has of the data that `target` mounts. No rollback depends on a copy of data that it fills again anyway. */
function entriesOf(view: View, target: Revision, record: Checkpoint): Entry[] {
  return record.items.flatMap((item): Entry[] => {
    const { data, obstacle } = item;
    const copy = copyOfItem(view, target.stack, record, item);
    if (!isMountedIn(view, target, data) || (copy === undefined && obstacle === '')) return [];
    const isFilled = isRefilled(view, target, data);
    const isNeedless = isFilled && item.wasUnchanged === true;
    const isGone = Object.values(copyEndings).includes(obstacle) && !isFilled;
    const nodeId = copy ? holderOf(view, copy) : presentNodeIdOf(view, item);
    const loss = copy && isFilled ? explainLoss(view, copy) : undefined;
    return [{ record, data, nodeId, copy: loss ? undefined : copy, obstacle: loss ?? obstacle, isGone, isNeedless }];
  });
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
export function withWhatIsLeft(view: View, revision: Revision): RollbackTarget {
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
function isRefilled(view: View, target: Revision, { source }: BackupSource): boolean {
  const copies = currentCopies(view.get('VOLUME', source) ?? { copies: [] });
  const isProjectOn = (nodeId: string): boolean =>
    target.services.some(({ task }) =>
      task.container.mounts.some(({ project }) => project?.dataRoot === source && project.nodeId === nodeId),
    );
  return copies.length > 0 && copies.every(({ nodeId }) => isRefillable(source, nodeId, view) && !isProjectOn(nodeId));
}

function isMountedIn(view: View, { services }: Revision, data: BackupSource): boolean {
  return services.some((spec) => mounts(view, spec, data));
}

/**
 * Whether another image may have changed an item's data between `target` and the item's checkpoint. That is so if a service that mounts the
 * data, or uses one that does, got one, or if a job that shows no dependency did. It is also so if any job or service with data got one
 * without a checkpoint, which would have listed the data that it uses.
 */
function wasTouched(view: View, target: Revision, { record, data }: Entry): boolean {
  const { stack } = target;
  const uses = (spec: ServiceSpec): boolean =>
    reachedBy(spec, graphOf(view, stack)).some((other) => mounts(view, other.spec, data));
  for (let number = target.summary.revision; number < record.revision; number += 1) {
    const [before, after] = [number, number + 1].map((one) => view.get('REVISION', `${stack}/${one}`));
    if (before === undefined || after === undefined) return true;
    const hasRecord = checkpointsOf(view, stack).some(({ revision, items }) => revision === number && items.length > 0);
    const mayMigrate = (spec: ServiceSpec): boolean =>
      after.awaitedJobs.includes(spec.name) || (isJob(spec.mode) && optionsOf(spec).schedule === undefined)
        ? !hasRecord || reachedBy(spec, graphOf(view, stack)).length === 0
        : !hasRecord && mountsOf({ id: '', spec }, 1).length > 0;
    const isTouched = after.services
      .filter((spec) => before.services.every((old) => old.name !== spec.name || hasOtherImage(old, spec)))
      .some((spec) => mounts(view, spec, data) || uses(spec) || mayMigrate(spec));
    if (isTouched) return true;
  }
  return false;
}

/** What the user must know before a rollback: the data that it leaves as it is, and the other services whose writes it discards. */
export function warningsOf(view: View, target: Revision, { saved, gaps }: RevisionData): string[] {
  const { stack } = target;
  const users = Users.of(view);
  const foreign = saved.flatMap((one) => {
    const isUnmounted = one.copy.form === 'KEPT_UNMOUNTED';
    return (isUnmounted && !needsCopy(target, one.copy) ? [] : users.sharing(one.data.source))
      .filter(({ spec }) => stackOf(spec) !== stack)
      .map(
        ({ spec }) =>
          `service ${spec.name} also uses ${describeCopy(one)}, so it restarts${isUnmounted ? '' : ', and its writes are discarded too'}`,
      );
  });
  const left = gaps.map((gap) => {
    const fate = isRefilled(view, target, gap.data) ? "gets only the revision's own files" : 'stays as it is now';
    const reason = gap.obstacle === notNamed ? notNamed : `it has no checkpoint: ${gap.obstacle}`;
    return `${describeCopy(gap)} ${fate}, because ${reason}`;
  });
  const listed = [...saved, ...gaps].map(({ data }) => data.source);
  const isListed = (source: string): boolean => listed.some((one) => isWithin(source, one));
  // A slot that has moved has another anonymous volume under the same description.
  const described = new Set(gaps.map(describeCopy));
  const graph = graphOf(view, stack);
  // A service whose mount has changed uses the restored data only after the rollback.
  const returning = graph.services.filter(({ spec: { name } }) =>
    target.services.some((spec) => spec.name === name && saved.some(({ data }) => mounts(view, spec, data))),
  );
  const direct = [...usersOf(view, graph, isListed), ...returning];
  const servers = direct.flatMap(({ spec }) => reachedBy(spec, graph));
  const related = localCopiesOf(view, [...stopOrder(graph, direct).flat(), ...servers])
    .filter((copy) => !described.has(describeCopy(copy)))
    .filter(({ data }) => !isListed(data.source) && isMountedIn(view, target, data) && !isRefilled(view, target, data))
    .map(
      (copy) =>
        `${describeCopy(copy)} is not in the checkpoint, so it keeps its later writes and may not match the restored data`,
    );
  const replaced = saved
    .filter((one) => isFromBackup(view, target, one))
    .map(
      (one) =>
        `${describeCopy(one)} was restored from a backup after revision ${target.summary.revision} had ended, so it lacks the writes since that backup too`,
    );
  const copied = saved
    .filter(({ copy }) => needsCopy(target, copy))
    .map(
      ({ copy, data }) =>
        `revision ${target.summary.revision} is not known to work, and may change the data again; it gets a copy of ${copy.form === 'KEPT_UNMOUNTED' ? `${describeCopy({ data })}, whose original is set aside under another name` : `${copy.location}, which is kept`}`,
    );
  return [
    ...new Set([...left, ...related, ...replaced, ...copied, ...foreign, ...earlierFailureWarnings(view, target)]),
  ];
}

/** Names an older checkpoint if a failed release may have damaged the data before this revision's checkpoint was taken. */
export function earlierFailureWarnings(
  view: View,
  { stack, summary: { revision }, beforeFailures }: Revision,
): string[] {
  const earlier = view.get('REVISION', `${stack}/${beforeFailures}`);
  if (earlier === undefined || !hasCheckpoint(view, earlier)) return [];
  const rollback = command('stack', 'rollback', '--with-data', stack, String(beforeFailures));
  return [
    `revision ${revision} has the data that an earlier failed release left; for the data from before that release, run ${rollback}, which sets the later writes aside`,
  ];
}

/** Whether a backup has replaced an item's data since `target` ended, so that the data is older than its checkpoint says. */
function isFromBackup(view: View, { stack, summary }: Revision, item: Saved): boolean {
  const endedAtMs = view.get('REVISION', `${stack}/${summary.revision + 1}`)?.createdAtMs ?? Infinity;
  // A later restore changes data that was left where it is, but not a copy.
  const untilMs = item.copy.form === 'KEPT_UNMOUNTED' ? Infinity : item.record.takenAtMs;
  const last = view
    .list('RESTORE')
    .filter(({ status, startedAtMs }) => status.isSwitched && startedAtMs > endedAtMs && startedAtMs < untilMs)
    .toSorted((a, b) => a.startedAtMs - b.startedAtMs)
    .flatMap(({ status }) => status.items)
    .findLast(
      ({ data, nodeId, hostname }) =>
        data.source === item.data.source && (successorOf(view, nodeId, hostname)?.id ?? nodeId) === item.nodeId,
    );
  return last?.origin === 'ORIGIN_FILES' || last?.origin === 'ORIGIN_DUMP';
}

export function summaryOf(view: View, revision: Revision): CheckpointSummary | undefined {
  const data = dataOfRevision(view, revision);
  if (!('saved' in data)) return undefined;
  const expiries = data.saved.flatMap(({ copy }) => copy.expiresAtMs ?? []);
  return {
    takenAtMs: Math.min(...data.saved.map(({ copy }) => copy.keptAtMs)),
    ...(expiries.length > 0 && { expiresAtMs: Math.min(...expiries) }),
    parts: data.saved.map((one) => ({
      subject: describeCopy(one),
      hostname: hostnameOf(view, one.nodeId),
      takenAtMs: one.copy.keptAtMs,
    })),
    warnings: warningsOf(view, revision, data),
    ...(data.gaps.length > 0 && { isPartial: true }),
  };
}
