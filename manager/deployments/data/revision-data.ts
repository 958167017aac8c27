/** Finds the data that belongs to a revision among the checkpoints of its stack. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { BackupSource } from '../../../proto/gen/tallship/v1/BackupSource.ts';
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { CheckpointSummary } from '../../../proto/gen/tallship/v1/CheckpointSummary.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { isJob, mountsOf, optionsOf, type Service } from '../../../proto/model/index.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { hasLeftPath, mountsAnonymous } from '../../volumes/inventory/anonymous.ts';
import { successorOf } from '../../volumes/inventory/node-inventory.ts';
import { Users } from '../../volumes/inventory/users.ts';
import { graphOf, hasOtherImage, reachedBy, stopOrder, usersOf } from './affected.ts';
import { checkpointLifeMs, checkpointsOf, explainLoss, onPresentNode } from './checkpoints.ts';
import { describeCopy, hostnameOf, localCopiesOf } from './local-copies.ts';

/** An item with the record that lists it. */
export interface Saved {
  readonly record: Checkpoint;
  readonly item: CheckpointItem;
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

const noneKept = 'no deploy has kept one';

/**
 * Finds the data that a rollback to a revision would restore, or says why there is none. Each volume or directory comes from the first
 * checkpoint that has it, provided that it was still as the revision had left it.
 */
export function dataOfRevision(view: View, target: Revision): RevisionData | { readonly obstacle: string } {
  const records = checkpointsOf(view, target.stack)
    .filter((one) => one.revision >= target.summary.revision && !isAbandoned(view, target.stack, one))
    .map((one) => ({ ...one, items: one.items.map((item) => onPresentNode(view, item)) }))
    .toReversed()
    .toSorted((a, b) => a.revision - b.revision);
  const first = new Map<string, Saved>();
  for (const record of records)
    for (const item of record.items) {
      const key = `${item.data.source} ${item.data.slot ?? item.nodeId}`;
      if (!first.has(key) && isMountedIn(view, target, item.data) && !isReused(view, target.stack, record, item))
        first.set(key, { record, item });
    }
  // The copies of one record may have been written together, so the loss of one makes the others useless. Copies that the target
  // does not mount are not needed.
  const lossOf = ({ items }: Checkpoint): string | undefined =>
    items
      .map((item) =>
        item.obstacle === '' && isMountedIn(view, target, item.data) ? explainLoss(view, item) : undefined,
      )
      .find(Boolean);
  const all = [...first.values()].map((one) => {
    const obstacle = wasTouched(view, target, one) ? noneKept : one.item.obstacle || lossOf(one.record);
    return { ...one, obstacle };
  });
  const own = all.filter(({ record }) => record.revision === all[0]?.record.revision);
  const hasOwnRecord = records.some(
    ({ revision, items }) =>
      revision === target.summary.revision && items.some(({ data }) => isMountedIn(view, target, data)),
  );
  const loss = own.find(({ item, obstacle }) => item.obstacle === '' && obstacle !== undefined);
  if (loss !== undefined || own.every(({ obstacle }) => obstacle !== undefined))
    return { obstacle: (loss ?? own[0])?.obstacle ?? (hasOwnRecord ? 'its data has been used since' : noneKept) };
  const changed = target.services.flatMap((spec) => {
    const service = view.byName('SERVICE', spec.name);
    return service !== undefined && hasOtherImage(service.spec, spec) ? service : [];
  });
  const unrecorded = localCopiesOf(view, changed).filter(
    ({ data }) => isMountedIn(view, target, data) && !all.some(({ item }) => isWithin(data.source, item.data.source)),
  );
  return {
    saved: all.filter(({ obstacle }) => obstacle === undefined),
    gaps: [
      ...all.flatMap(({ item, obstacle }) => (obstacle === undefined ? [] : { data: item.data, obstacle })),
      ...unrecorded.map(({ data }) => ({ data, obstacle: noneKept })),
    ],
  };
}

/**
 * Whether a checkpoint predates the deploy that created the next revision, and that deploy has a record of its own.
 * Restoring both would discard the writes between the two deploys.
 */
function isAbandoned(view: View, stack: string, record: Checkpoint): boolean {
  const endedAtMs = Math.floor(view.get('REVISION', `${stack}/${record.revision + 1}`)?.summary.createdAtMs ?? 0);
  return (
    record.takenAtMs < endedAtMs &&
    checkpointsOf(view, stack).some(({ revision, takenAtMs }) => revision === record.revision && takenAtMs >= endedAtMs)
  );
}

/**
 * Whether a rollback restores a copy of data that was set aside, or that another rollback has unmounted, and keeps the original. A release
 * that has failed may damage its data again.
 */
export function needsCopy(view: View, { stack, summary }: Revision, { record, item }: Saved): boolean {
  if (item.name !== '' || isVerified(summary)) return false;
  if (item.kept !== '') return parseEmptyKept(item.kept) === undefined;
  return view.get('REVISION', `${stack}/${record.revision + 1}`)?.summary.action === 'rollback';
}

export function hasCheckpoint(view: View, revision: Revision): boolean {
  return 'saved' in dataOfRevision(view, revision);
}

/** The revision whose rollback with data would mount a source again that a copy or an upgrade has left unused. */
export function revisionThatLeft(view: View, stack: string, source: string): number | undefined {
  return view.lookup('REVISION', 'stack', stack).findLast((revision) => {
    const data = dataOfRevision(view, revision);
    return (
      'saved' in data && data.saved.some(({ item }) => item.data.source === source && item.name + item.kept === '')
    );
  })?.summary.revision;
}

export function mounts(view: View, spec: ServiceSpec, { source, anonymous }: BackupSource): boolean {
  if (anonymous !== undefined)
    return (
      spec.name === anonymous.service &&
      mountsAnonymous(spec.task, anonymous.target) &&
      !hasLeftPath(spec, anonymous.target)
    );
  const user = { id: view.byName('SERVICE', spec.name)?.id ?? '', spec };
  return slotThatMounts(user, source) !== undefined;
}

/** A slot whose task mounts the source. A name that comes from a template contains the number of its slot. */
export function slotThatMounts(service: Pick<Service, 'id' | 'spec'>, source: string): number | undefined {
  const slots = [1, 0, ...(source.match(/\d+/g) ?? []).map(Number)];
  return slots.find((slot) => mountsOf(service, slot).some((one) => isWithin(one.source, source)));
}

function isMountedIn(view: View, { services }: Revision, data: BackupSource): boolean {
  return services.some((spec) => mounts(view, spec, data));
}

/** Whether the item's data was left where it is when a service got other data in its place. */
function isLeft({ name, kept, obstacle }: CheckpointItem): boolean {
  return name + kept + obstacle === '';
}

/** Whether the item's data was left where it is, and has not been mounted since. */
export function isLeftUnused(view: View, stack: string, record: Checkpoint, item: CheckpointItem): boolean {
  return isLeft(item) && !isReused(view, stack, record, item);
}

/** Whether data that was left where it is has been mounted again since. */
function isReused(view: View, stack: string, record: Checkpoint, item: CheckpointItem): boolean {
  if (!isLeft(item)) return false;
  const later = view.lookup('REVISION', 'stack', stack).filter(({ summary }) => summary.revision > record.revision);
  const specs = [
    ...later.flatMap(({ services }) => services),
    ...view.lookup('SERVICE', 'stack', stack).map(({ spec }) => spec),
  ];
  return specs.some((spec) => mounts(view, spec, item.data));
}

/**
 * Whether another image may have changed an item's data between `target` and the item's checkpoint. That is so if a service that mounts the
 * data got one. It is also so if any job or service with data got one without a checkpoint, which would have listed the data that it uses.
 */
function wasTouched(view: View, target: Revision, { record, item }: Saved): boolean {
  const { stack } = target;
  for (let number = target.summary.revision; number < record.revision; number += 1) {
    const [before, after] = [number, number + 1].map((one) => view.get('REVISION', `${stack}/${one}`));
    if (before === undefined || after === undefined) return true;
    const hasRecord = checkpointsOf(view, stack).some(({ revision, items }) => revision === number && items.length > 0);
    const mayMigrate = (spec: ServiceSpec): boolean =>
      after.awaitedJobs.includes(spec.name) ||
      (isJob(spec.mode) && optionsOf(spec).schedule === undefined) ||
      mountsOf({ id: '', spec }, 1).length > 0;
    const isTouched = after.services
      .filter((spec) => before.services.every((old) => old.name !== spec.name || hasOtherImage(old, spec)))
      .some((spec) => mounts(view, spec, item.data) || (!hasRecord && mayMigrate(spec)));
    if (isTouched) return true;
  }
  return false;
}

/** What the user must know before a rollback: the data that it leaves as it is, and the other services whose writes it discards. */
export function warningsOf(view: View, target: Revision, { saved, gaps }: RevisionData): string[] {
  const { stack } = target;
  const users = Users.of(view);
  const foreign = saved.flatMap(({ record, item }) =>
    (isLeft(item) && !needsCopy(view, target, { record, item }) ? [] : users.sharing(item.data.source))
      .filter(({ spec }) => stackOf(spec) !== stack)
      .map(
        ({ spec }) =>
          `service ${spec.name} also uses ${describeCopy(item)}, so it restarts${isLeft(item) ? '' : ', and its writes are discarded too'}`,
      ),
  );
  const left = gaps.map(
    (gap) => `${describeCopy(gap)} stays as it is now, because it has no checkpoint: ${gap.obstacle}`,
  );
  const listed = [...saved.map(({ item }) => item), ...gaps].map(({ data }) => data.source);
  const isListed = (source: string): boolean => listed.some((one) => isWithin(source, one));
  const graph = graphOf(view, stack);
  // A service whose mount has changed uses the restored data only after the rollback.
  const returning = graph.services.filter(({ spec: { name } }) =>
    target.services.some((spec) => spec.name === name && saved.some(({ item }) => mounts(view, spec, item.data))),
  );
  const direct = [...usersOf(view, graph, isListed), ...returning];
  const servers = direct.flatMap(({ spec }) => reachedBy(spec, graph));
  const related = localCopiesOf(view, [...stopOrder(graph, direct).flat(), ...servers])
    .filter(({ data }) => !isListed(data.source) && isMountedIn(view, target, data))
    .map(
      (copy) =>
        `${describeCopy(copy)} is not in the checkpoint, so it keeps its later writes and may not match the restored data`,
    );
  const replaced = saved
    .filter((one) => isFromBackup(view, target, one))
    .map(
      ({ item }) =>
        `${describeCopy(item)} was restored from a backup after revision ${target.summary.revision} had ended, so it lacks the writes since that backup too`,
    );
  const copied = saved
    .filter((one) => needsCopy(view, target, one))
    .map(
      ({ item }) =>
        `revision ${target.summary.revision} is not known to work, and may change the data again; it gets a copy of ${item.kept === '' ? `${describeCopy(item)}, whose original is set aside under another name` : `${item.kept}, which is kept`}`,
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
function isFromBackup(view: View, { stack, summary }: Revision, { record, item }: Saved): boolean {
  const endedAtMs = view.get('REVISION', `${stack}/${summary.revision + 1}`)?.createdAtMs ?? Infinity;
  // A later restore changes data that was left where it is, but not a copy.
  const untilMs = item.name + item.kept === '' ? Infinity : record.takenAtMs;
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
  const earliest = (some: readonly Saved[]): number => Math.min(...some.map(({ record }) => record.takenAtMs));
  const expiring = data.saved.filter(({ item }) => item.name !== '');
  return {
    takenAtMs: earliest(data.saved),
    ...(expiring.length > 0 && { expiresAtMs: earliest(expiring) + checkpointLifeMs }),
    parts: data.saved.map(({ record, item }) => ({
      subject: describeCopy(item),
      hostname: hostnameOf(view, item.nodeId),
      takenAtMs: record.takenAtMs,
    })),
    warnings: warningsOf(view, revision, data),
  };
}
