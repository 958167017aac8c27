/** Connects STEP_REPLACE_DATA with the restore that carries it out, and records the data that the restore has replaced. */
import { listSome } from '../../../proto/base/text/list-some.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { DataChange } from '../../../proto/gen/tallship/v1/DataChange.ts';
import type { RestoreItem } from '../../../proto/gen/tallship/v1/RestoreItem.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { exactImageOf, isSameMajor, returnsTo, upgradeFlagFor } from '../../../proto/model/data/database-upgrades.ts';
import { leftoverAdvice, leftoverIdOf, parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { commandOf, suggest, type Remedy } from '../../../proto/model/health/remedy.ts';
import { isBindSource, type Deployment } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { completedJobsOf } from '../../orchestrator/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { mounts } from '../../volumes/inventory/spec-mounts.ts';
import { checkpointsOf, copiesOfCheckpoint, describeCopy, operationIdOf } from '../../volumes/kept/index.ts';
import { addCheckpoint, updateCheckpoints, type NewItem } from './checkpoints.ts';
import { hostnameOf } from './local-copies.ts';
import { restoredWriterOf } from './restored-files.ts';
import { dataOfRevision, hasCheckpoint, needsCopy, withWhatIsLeft, type RollbackTarget } from './revision-data.ts';

/** The obstacle of data that came from a backup of another major version, and was upgraded before any revision ran on it. */
const foreignFiles = 'its files were those of another version';
/** The obstacle of data that is in use again, and so is not lost. */
const usedByRollback = 'a rollback has used it';
const namesMax = 4;

/** What the deployment's current step replaces, if it is STEP_REPLACE_DATA. */
export function dataChangeOf({ steps }: Deployment): DataChange | undefined {
  return steps[0]?.dataChange;
}

/**
 * Whether the deployment has replaced data and has no revision yet. It must record one however it ends, because later checkpoints would
 * otherwise share a revision number with the replaced data, and be restored together with it.
 */
export function needsOwnRevision({ hasReplacedData = false, recorded }: Deployment): boolean {
  return hasReplacedData && recorded === '';
}

export function rollbackWithData(stack: string, revision: number, onlySources: readonly string[] = []): string {
  return commandOf(suggestRollbackWithData(stack, revision, onlySources));
}

export function suggestRollbackWithData(stack: string, revision: number, onlySources: readonly string[]): Remedy {
  const only = onlySources.flatMap((source) => ['--only', source]);
  return suggest('stack rollback --with-data', stack, String(revision), ...only);
}

/** The end of a sentence that advises a rollback with data. */
export function rollbackAdviceFor({ stack, summary, onlySources = [] }: RollbackTarget): string {
  const caveat =
    onlySources.length === 0 ? '' : '; the other data has lost its copy, so it stays as it is and may not match';
  return `run \`${rollbackWithData(stack, summary.revision, onlySources)}\`${caveat}`;
}

/** The latest of some revisions whose rollback restores all data of the `wanted` services. One that has lost no copy is preferred. */
export function latestWithDataFor(
  view: View,
  revisions: readonly Revision[],
  wanted: readonly ServiceSpec[],
): RollbackTarget | undefined {
  const usable = revisions
    .map((one) => withWhatIsLeft(view, { ...one, onlySources: [] }))
    .filter((one) => wanted.every((spec) => hasDataFor(view, one, spec)));
  return usable.findLast(({ onlySources }) => onlySources?.length === 0) ?? usable.at(-1);
}

/** The databases that cannot run the image that they have in `target`, because their data belongs to another major version. */
function upgradedSince(view: View, { stack, services, summary }: Revision): string[] {
  return services.flatMap(({ name, task }) => {
    const service = view.byName('SERVICE', name);
    if (service === undefined) return [];
    const current = restoredWriterOf(view, service) ?? exactImageOf(service.spec);
    const isLeft = (image: string | undefined): boolean => returnsTo(image, { next: exactImageOf({ task }), current });
    const records = checkpointsOf(view, stack).filter(({ upgradedImages }) => Object.hasOwn(upgradedImages, name));
    // If the data's format has changed exactly once since the revision, its image has the old format, even if its tag names no version.
    const [only, other] = records.filter(({ revision, isForeign }) => revision >= summary.revision && !isForeign);
    const isOlder =
      only !== undefined &&
      other === undefined &&
      [only.upgradedImages[name] ?? '', exactImageOf({ task })].every((image) => !isSameMajor(image, current));
    return isOlder || records.some(({ upgradedImages }) => isLeft(upgradedImages[name])) ? name : [];
  });
}

/** Whether a revision runs the version of `wanted`, and a rollback to it would restore all data of that service. */
function hasDataFor(view: View, revision: RollbackTarget, wanted: ServiceSpec): boolean {
  const spec = revision.services.find(({ name }) => name === wanted.name);
  if (spec === undefined || !isSameMajor(exactImageOf(spec), exactImageOf(wanted))) return false;
  const data = dataOfRevision(view, revision);
  return (
    'saved' in data &&
    data.saved.some((one) => mounts(view, spec, one.data)) &&
    !data.gaps.some((gap) => mounts(view, spec, gap.data))
  );
}

/** Names the undo of the last rollback, if that has restored `target` with its data. A user who asks for `target` again may mean the undo. */
export function undoAdviceFor(view: View, { stack, summary }: Revision): string {
  const { revision = 0, restored } = { ...view.lookup('REVISION', 'stack', stack).at(-1)?.summary };
  const hasSetAside = checkpointsOf(view, stack).some(
    (one) =>
      one.revision === revision - 1 &&
      copiesOfCheckpoint(view, stack, one).some(({ form }) => form === 'KEPT_SET_ASIDE'),
  );
  const left = view.get('REVISION', `${stack}/${revision - 1}`);
  return restored === summary.revision && hasSetAside && left !== undefined && hasCheckpoint(view, left)
    ? `; the undo of the last rollback is \`${rollbackWithData(stack, revision - 1)}\`, which sets the later writes aside`
    : '';
}

/** The error for a rollback that would start a database on the files of another major version. */
export function versionConflictOf(view: View, target: RollbackTarget, withData: boolean): AppError | undefined {
  const names = upgradedSince(view, target);
  if (names.length === 0) return undefined;
  const upgraded = target.services.filter(({ name }) => names.includes(name));
  const unsaved = upgraded.find((spec) => !hasDataFor(view, target, spec));
  if (withData && unsaved === undefined) return undefined;
  const { revision } = target.summary;
  // After a rollback and its undo, the old version's data belongs to a later revision.
  const wayBack = latestWithDataFor(view, [...view.lookup('REVISION', 'stack', target.stack), target], upgraded);
  const data = dataOfRevision(view, target);
  const cause = 'obstacle' in data ? ` (${data.obstacle})` : '';
  const flags = upgraded.map((spec) => upgradeFlagFor(view.byName('SERVICE', spec.name)?.spec ?? spec, spec));
  const advice =
    wayBack === undefined
      ? `its old data is not available${cause}; to load the present data into that version, deploy its image with ${[...new Set(flags)].join(' ')}`
      : `to return with its data and set the later writes aside, ${rollbackAdviceFor(wayBack)}`;
  const reason = `revision ${revision} runs a version of ${unsaved?.name ?? names[0]} that cannot read the present data`;
  return new AppError('failedPrecondition', `${reason}; ${advice}`);
}

/**
 * Makes what a restore has replaced the checkpoint of the revision that the stack leaves, so that a rollback to that revision is the undo.
 * Returns the lines that tell the user where the data is.
 */
export function recordReplaced(tx: Transaction, deployment: Deployment, items: readonly RestoreItem[]): string[] {
  const { view } = tx;
  const { stack } = deployment.status;
  const { upgrades = [], left = [] } = { ...dataChangeOf(deployment) };
  const target = view.get('REVISION', `${stack}/${deployment.targetRevision}`);
  if (target !== undefined) markUsed(tx, { ...target, onlySources: deployment.onlySources }, items);
  const setAside = items
    .filter(({ kept }) => kept !== '')
    .map(({ data, nodeId, kept }) => ({ data, nodeId, copy: { form: 'KEPT_SET_ASIDE', location: kept } as const }));
  const unmounted = left.map(({ data, nodeId }) => ({
    data,
    nodeId,
    copy: { form: 'KEPT_UNMOUNTED', location: data.source } as const,
  }));
  const upgradedImages = Object.fromEntries([
    ...upgrades.map(({ from }) => [from.spec.name, exactImageOf(from.spec)] as const),
    ...(target === undefined ? [] : upgradedSince(view, target))
      .flatMap((name) => view.byName('SERVICE', name) ?? [])
      .map(({ spec }) => [spec.name, exactImageOf(spec)] as const),
  ]);
  const all = [...setAside, ...unmounted];
  const copiedSources = items.filter(({ origin }) => origin === 'ORIGIN_COPY').map(({ from }) => from);
  if (all.length + copiedSources.length === 0) return [];
  // If the new tag was first deployed without an upgrade, the old files belong to a revision before that one.
  const history = view.lookup('REVISION', 'stack', stack);
  const readsOldFiles = ({ services }: Revision): boolean =>
    services.every((spec) => isSameMajor(upgradedImages[spec.name] ?? exactImageOf(spec), exactImageOf(spec)));
  const last = history.at(-1)?.summary.revision ?? 0;
  const reader = history.findLast(readsOldFiles)?.summary.revision ?? last;
  // If that revision's own files have been replaced since, these came from a backup, and must not take their place.
  const isForeign =
    reader < last &&
    checkpointsOf(view, stack).some(
      (one) => one.revision >= reader && upgrades.some(({ from }) => Object.hasOwn(one.upgradedImages, from.spec.name)),
    );
  const revision = isForeign ? last : reader;
  addCheckpoint(tx, deployment, {
    revision,
    id: operationIdOf(deployment),
    takenAtMs: Math.floor(deployment.stepStartedAtMs),
    items: all.map((item) => ({ ...item, obstacle: isForeign ? foreignFiles : '' })),
    ...(isForeign && { isForeign }),
    upgradedImages,
    copiedSources,
    completedJobs: completedJobsOf(view, stack),
  });
  if (all.length === 0) return [];
  return [
    ...describeKept(view, operationIdOf(deployment), all),
    isForeign
      ? 'no rollback returns to that data, because no revision has run on it'
      : `to undo this and set the later writes aside, run: ${rollbackWithData(stack, revision)}`,
  ];
}

/** Says where an operation has kept the data, and how to download and delete it. */
function describeKept(
  view: View,
  operationId: string,
  items: readonly Required<Omit<NewItem, 'obstacle'>>[],
): string[] {
  const placeOf = (item: (typeof items)[number]): string => `${describeCopy(item)} on ${hostnameOf(view, item.nodeId)}`;
  const { empty = [], kept = [] } = Object.groupBy(items, ({ copy }) =>
    parseEmptyKept(copy.location) ? 'empty' : 'kept',
  );
  const ofEmpty = empty.map((item) => `${placeOf(item)} was empty, so no copy is kept`);
  const [first, second] = kept;
  if (first === undefined) return ofEmpty;
  const names = kept.map(({ copy }) => copy.location);
  if (second === undefined && first.copy.form === 'KEPT_UNMOUNTED')
    return [...ofEmpty, `${placeOf(first)} is no longer mounted, and is kept`];
  const [subject, name] =
    second === undefined
      ? [placeOf(first), isBindSource(first.copy.location) ? first.copy.location : `volume ${first.copy.location}`]
      : [listSome([...new Set(kept.map(describeCopy))], namesMax), `leftover ${leftoverIdOf(operationId)}`];
  return [...ofEmpty, `the previous data of ${subject} is kept as ${name}`, `  ${leftoverAdvice(operationId, names)}`];
}

/** Marks the data that a rollback has put back in use. Only the data that it has copied is still as the revision left it. */
function markUsed(tx: Transaction, target: RollbackTarget, restored: readonly RestoreItem[]): void {
  // A copy may have been lost since the rollback was planned.
  const data = dataOfRevision(tx.view, withWhatIsLeft(tx.view, target));
  // An empty original is never copied, but must stay usable together with those that are.
  const isCopy = restored.some(({ origin }) => origin === 'ORIGIN_KEPT_COPY');
  const used = ('saved' in data ? data.saved : []).filter(
    ({ copy }) =>
      copy.form !== 'KEPT_CHECKPOINT' && !needsCopy(target, copy) && (copy.form === 'KEPT_UNMOUNTED' || !isCopy),
  );
  // `used` lacks a whole checkpoint if a node has already reported that one of its set-aside copies is gone.
  const isMoved = ({ kept }: CheckpointItem): boolean =>
    !parseEmptyKept(kept) && restored.some(({ origin, from }) => origin === 'ORIGIN_KEPT' && from === kept);
  const isUsed = ({ id, items }: Checkpoint, item: CheckpointItem): boolean =>
    (parseEmptyKept(item.kept) ? items.some(isMoved) : isMoved(item)) ||
    used.some((one) => one.record.id === id && one.data.source === item.data.source);
  updateCheckpoints(tx, target.stack, (records) =>
    records.map((record) => ({
      ...record,
      items: record.items.map((item) =>
        isUsed(record, item) ? { ...item, kept: '', obstacle: usedByRollback } : item,
      ),
    })),
  );
}

/** Drops the services' earlier specs, so that no rollback of a single service starts one on data that does not belong to it. */
export function forgetEarlierSpecs(tx: Transaction, ids: readonly string[]): void {
  for (const { previousSpec: _, ...service } of ids.flatMap((id) => tx.get('SERVICE', id) ?? []))
    tx.update('SERVICE', service);
}

export function epochOf(view: View): number {
  return view.cluster()?.epoch ?? 0;
}

/**
 * Whether the cluster was restored from a snapshot since the deployment planned its steps on data. Those steps may have run since the
 * snapshot, and repeating them would discard every later write.
 */
export function predatesRestore(view: View, { steps }: Deployment): boolean {
  return steps.some(
    ({ action, epoch }) => (action === 'STEP_CHECKPOINT' || action === 'STEP_REPLACE_DATA') && epoch !== epochOf(view),
  );
}
