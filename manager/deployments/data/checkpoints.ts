/** Reads and writes the checkpoint records of a stack. */
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import type { Deployment } from '../../../proto/model/index.ts';
import { isAutomaticRollback } from '../../../proto/model/stacks/deployment.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import type { Transaction, View } from '../../store/index.ts';
import { isRefillable } from '../../volumes/inventory/unchanged.ts';
import {
  checkpointLifeMs,
  checkpointsIn,
  checkpointsOf,
  keep,
  locationOf,
  operationOfDeployment,
  type Kept,
} from '../../volumes/kept/index.ts';
import { firstRevisionOfItem, restoredAtMsOf } from '../../volumes/legacy/lineage.ts';
import { storeCheckpoints } from '../stored/checkpoints.ts';
import { lastRelease } from '../stored/stored-stack.ts';
import { hasOtherImage } from './affected.ts';
import { hostnameOf } from './local-copies.ts';

/** Data for a new checkpoint: a copy, or the reason why no rollback can use one. */
export interface NewItem {
  readonly data: BackupSource;
  readonly nodeId: string;
  readonly copy?: Pick<Kept, 'form' | 'location'>;
  readonly obstacle: string;
}

export type NewCheckpoint = Omit<Checkpoint, 'revision' | 'items'> & {
  readonly revision?: number;
  readonly items: readonly NewItem[];
};

/** How many checkpoints of a stack keep their copies, besides those of the last healthy revision and of its `beforeFailures`. */
const copiedMax = 3;
const recordsMax = 30;

export function hasCopies({ items }: Checkpoint): boolean {
  return items.some(({ name }) => name !== '');
}

/** The obstacles of items whose copy has been deleted. Releases have stored these texts. */
export const copyEndings = {
  expired: 'it has expired',
  deleted: 'a user has deleted it',
  pushedOut: 'newer checkpoints replaced it',
};

/** The record without its expiring copies, which their nodes are then asked to delete. */
export function withoutCopies(record: Checkpoint, obstacle: string): Checkpoint {
  return { ...record, items: record.items.map((item) => (item.name === '' ? item : { ...item, name: '', obstacle })) };
}

/** The volumes and directories whose data a rollback or a deploy has replaced since the stack was at `revision`. */
export function sourcesReplacedSince(view: View, stack: string, revision: number): string[] {
  return checkpointsOf(view, stack)
    .filter((record) => record.revision >= revision)
    .flatMap(({ items }) => items.flatMap(({ data, kept }) => (kept === '' ? [] : data.source)));
}

/** Returns `Revision.beforeFailures` for the stack's next revision, which has these specs. `restored` is 0 unless that is a rollback. */
export function revisionBeforeFailures(
  view: View,
  stack: string,
  specs: readonly ServiceSpec[],
  restored: number,
): number | undefined {
  const history = view.lookup('REVISION', 'stack', stack);
  const hasReplacedData = sourcesReplacedSince(view, stack, history.at(-1)?.summary.revision ?? Infinity).length > 0;
  // A rollback with data also restores any damage that its target had inherited.
  if (hasReplacedData) return view.get('REVISION', `${stack}/${restored}`)?.beforeFailures;
  const healthy = history.findLast(({ summary }) => isVerified(summary));
  // Prefer the inherited revision, because the healthy one's own checkpoint may already be damaged. A release that a rollback leaves has
  // failed its user, even if it was healthy.
  const candidates = [
    healthy?.beforeFailures,
    healthy === history.at(-1) ? undefined : healthy?.summary.revision,
    restored || undefined,
  ];
  const number = candidates.find((one) => hasCopiesFor(view, stack, one));
  // A new image that works has accepted the data as it is.
  const isNewRelease = view
    .get('REVISION', `${stack}/${number}`)
    ?.services.some((old) => specs.some((spec) => spec.name === old.name && hasOtherImage(old, spec)));
  return isNewRelease === true && restored === 0 ? undefined : number;
}

/** Whether the first checkpoint since `revision` still has copies. */
function hasCopiesFor(view: View, stack: string, revision = Infinity): boolean {
  const records = checkpointsOf(view, stack).filter((one) => one.revision >= revision && one.items.length > 0);
  const next = records.findLast((one) => one.revision === records[0]?.revision);
  return next !== undefined && hasCopies(next);
}

/** Adds a deployment's checkpoint, by default for the stack's last revision, and records its copies. */
export function addCheckpoint(tx: Transaction, deployment: Deployment, content: NewCheckpoint): void {
  const { stack } = deployment.status;
  const operation = operationOfDeployment(tx.view, deployment);
  const history = tx.view.lookup('REVISION', 'stack', stack);
  const last = history.at(-1)?.summary.revision ?? 0;
  const { revision = last, takenAtMs, copiedSources } = content;
  const items = content.items.map(({ data, nodeId, copy, obstacle }): CheckpointItem => {
    const copyId =
      copy &&
      keep(tx, {
        ...copy,
        nodeId,
        hostname: hostnameOf(tx.view, nodeId),
        of: data,
        operation,
        keptAtMs: takenAtMs,
        ...(obstacle === '' && { revision }),
        writesPassedOn: copiedSources.includes(data.source),
        ...(copy.form === 'KEPT_CHECKPOINT' && {
          expiresAtMs: takenAtMs + checkpointLifeMs,
          isReplicated: tx.view.get('REPLICATION', data.source) !== undefined,
        }),
      });
    const { name = '', kept = '' } = { ...(copy && locationOf(copy)) };
    const wasUnchanged = isRefillable(data.source, nodeId, tx.view);
    return {
      data,
      nodeId,
      name,
      kept,
      obstacle,
      firstRevision: firstRevisionOfItem(tx.view, stack, { revision }, { data }),
      restoredAtMs: restoredAtMsOf(tx.view, data, nodeId),
      ...(copyId !== undefined && { copyId }),
      ...(wasUnchanged && { wasUnchanged }),
    };
  });
  const added = { ...content, revision, items, operationId: operation.id };
  // A deploy that ended before it changed the stack has left older copies of the same revision. To restore some of each deploy would
  // discard the writes between the two. A record of data that was set aside, unmounted or copied to another mount always stays.
  const isReplaced = (one: Checkpoint): boolean =>
    one.revision === last &&
    ![undefined, operation.id].includes(one.operationId) &&
    one.items.every(({ name, obstacle }) => name + obstacle !== '') &&
    one.copiedSources.length === 0;
  const oldest = history[0]?.summary.revision ?? 0;
  updateCheckpoints(tx, stack, (records) =>
    withinLimits(tx.view, stack, [...records.filter((one) => one.revision >= oldest && !isReplaced(one)), added]),
  );
}

/**
 * The checkpoints that no later one may push out: those of the last healthy revision, and those from before the failed releases whose data
 * it has. A rollback takes each volume or directory from the first checkpoint that has it, and the later ones may have only damaged data.
 */
function waysBackOf(view: View, stack: string, all = checkpointsOf(view, stack)): Checkpoint[] {
  const healthy = view.lookup('REVISION', 'stack', stack).findLast(({ summary }) => isVerified(summary));
  return [healthy?.summary.revision, healthy?.beforeFailures].flatMap((target) => checkpointsFor(all, target));
}

/**
 * The copies that a stack needs until its last release has succeeded: that release's own, and those of the ways back. A rollback without
 * data leaves a failed release's changes in place, so the copies from before that release stay guarded until a new image works.
 */
export function guardedCopiesOf(view: View, stack: string): string[] {
  const release = lastRelease(view, stack);
  if (release === undefined) return [];
  const all = checkpointsOf(view, stack);
  const own = all.filter(({ operationId }) => operationId === operationOfDeployment(view, release).id);
  const guarded =
    release.status.state === 'DEPLOYMENT_SUCCEEDED' && !isAutomaticRollback(release)
      ? checkpointsFor(all, view.lookup('REVISION', 'stack', stack).at(-1)?.beforeFailures)
      : [...own, ...waysBackOf(view, stack)];
  return guarded.flatMap(({ items }) => items.flatMap(({ name }) => name || []));
}

/** The copies in the ways back to revisions before the last. Those of the last revision are of data that no release has changed since. */
export function earlierWaysBackOf(view: View, stack: string): string[] {
  const last = view.lookup('REVISION', 'stack', stack).at(-1)?.summary.revision;
  return waysBackOf(view, stack).flatMap(({ revision, items }) =>
    revision === last ? [] : items.flatMap(({ name }) => name || []),
  );
}

/**
 * The revisions before and after each checkpoint with copies or with data that was set aside, and those that a rollback with data reads on
 * the ways back to the last `healthy` one.
 */
export function revisionsOfCheckpoints(view: View, stack: string, healthy: Revision | undefined): number[] {
  const all = checkpointsOf(view, stack);
  const ways = [healthy?.summary.revision ?? [], healthy?.beforeFailures ?? []].flat().flatMap((target) => {
    const last = Math.max(target - 1, ...checkpointsFor(all, target).map((one) => one.revision));
    return Array.from({ length: last - target + 1 }, (_, at) => target + at);
  });
  const isSetAside = ({ kept, copyId = '' }: CheckpointItem): boolean =>
    kept !== '' && view.get('KEPT_COPY', copyId)?.revision !== undefined;
  const restorable = all.filter((one) => hasCopies(one) || one.items.some(isSetAside));
  return [...restorable.flatMap(({ revision }) => [revision, revision + 1]), ...ways];
}

/** For each volume or directory, the first checkpoint since `target` that has a copy of it. */
function checkpointsFor(all: readonly Checkpoint[], target = Infinity): Checkpoint[] {
  const copies = all
    .filter(({ revision }) => revision >= target)
    .flatMap((record) => record.items.flatMap(({ name, data }) => (name === '' ? [] : { record, data })));
  const firsts = [...Map.groupBy(copies, ({ data }) => data.source).values()].flatMap(
    (own) => own.findLast(({ record }) => record.revision === own[0]?.record.revision)?.record ?? [],
  );
  return [...new Set(firsts)];
}

/** Gives up the copies and the records that are no longer needed. */
function withinLimits(view: View, stack: string, all: readonly Checkpoint[]): Checkpoint[] {
  const copied = all.filter(hasCopies);
  // Count precautions apart, so that releases which may not use the data at all push out no other checkpoint.
  const newest = [...Map.groupBy(copied, (one) => one.isPrecaution).values()].flatMap((some) => some.slice(-copiedMax));
  const kept = [...newest, ...waysBackOf(view, stack, all)];
  return all
    .filter((one, at) => kept.includes(one) || at >= all.length - recordsMax)
    .map((one) => (kept.includes(one) ? one : withoutCopies(one, copyEndings.pushedOut)));
}

/**
 * Changes a stack's checkpoints. A copy that they no longer list belongs to no revision. If only a rollback could have used that copy, its
 * record is removed, and the leader then has it deleted.
 */
export function updateCheckpoints(
  tx: Transaction,
  stack: string,
  change: (records: readonly Checkpoint[]) => Checkpoint[],
): void {
  const idsIn = (records: readonly Checkpoint[]): string[] =>
    records.flatMap(({ items }) => items.flatMap(({ copyId, obstacle }) => (obstacle === '' ? (copyId ?? []) : [])));
  const before = checkpointsIn(tx, stack);
  const checkpoints = change(before);
  const listed = new Set(idsIn(checkpoints));
  const unlisted = idsIn(before).flatMap((id) => (listed.has(id) ? [] : (tx.get('KEPT_COPY', id) ?? [])));
  for (const { revision: _, ...copy } of unlisted) {
    if (copy.form === 'KEPT_CHECKPOINT' || parseEmptyKept(copy.location)) tx.remove('KEPT_COPY', copy.id);
    else tx.update('KEPT_COPY', copy);
  }
  storeCheckpoints(tx, stack, checkpoints);
}
