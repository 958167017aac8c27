/** Derives from the replication records which jobs must run on the nodes. */
import type { Promotion } from '../../../proto/gen/tallship/v1/Promotion.ts';
import { toAppError } from '../../../proto/rpc/index.ts';
import { holdsCopy, isUnderway } from '../../../proto/model/backups/restore.ts';
import { fencedOff } from '../../../proto/model/cluster/lease-end.ts';
import { holdsLease } from '../../../proto/model/cluster/outage.ts';
import { hasBadDisk, sicknessOf } from '../../../proto/model/health/conditions.ts';
import type { Task } from '../../../proto/model/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { untilStopped, type KeyedJob } from '../../store/jobs.ts';
import { isReady } from '../move/state.ts';
import { deliveriesOf, keyOf, shareCheckpoints } from './checkpoints.ts';
import { cleanUp } from './cleanup.ts';
import { activate, awaitInventory, inspectPool, update, type JobContext } from './context.ts';
import { convert, endConversion, finishConversion, needsConversion } from './convert.ts';
import { beginActivation, completePromotion, failPromotion } from './failover.ts';
import { hasNoWriter, mayRenew } from './fence.ts';
import {
  canSend,
  explainBusy,
  groupOf,
  ownerHangs,
  standbyNodesOf,
  stoppedAtMsOf,
  tasksOf,
  type Group,
} from './group.ts';
import { prefetch } from './prefetch.ts';
import { recruit } from './recruit.ts';
import { keepCurrent } from './schedule.ts';
import { shortageOf } from './standbys.ts';
import { activePromotion, edit, hasCleanupOn, standbyOn, withStandby } from './state.ts';
import { followDisk, type Transfers } from './sync.ts';

interface Job extends Omit<KeyedJob, 'run'> {
  readonly run: (context: JobContext) => ReturnType<KeyedJob['run']>;
}

const prefetchPeriodMs = 3_600_000;
const prefetchRetryMs = 60_000;

/** A node with a bad disk gets no clean-up and no copies, because it may report that it has no data where it only cannot read it. */
function hasUsableDisks(nodeId: string, view: View): boolean {
  return isReady(nodeId, view) && !hasBadDisk(view.get('NODE', nodeId));
}

/** Whether a failed restore may have left other data in the place of a node's copy, which the node has yet to put back. */
function awaitsRevert(source: string, nodeId: string, view: View): boolean {
  return view.list('RESTORE').some((restore) => !isUnderway(restore) && holdsCopy(restore, source, nodeId));
}

export function cleanupJobsOf(source: string, view: View): Job[] {
  const record = view.get('REPLICATION', source);
  if (record === undefined || view.get('VOLUME', source)?.isUnverified) return [];
  const firstOfEachNode = [...Map.groupBy(record.cleanups, ({ nodeId }) => nodeId).values()].flatMap(
    ([first]) => first ?? [],
  );
  return firstOfEachNode
    .filter(({ nodeId }) => hasUsableDisks(nodeId, view))
    .filter(({ nodeId }) => !awaitsRevert(source, nodeId, view))
    .map((cleanup) => ({
      key: `${cleanup.action} ${source} ${cleanup.nodeId} ${cleanup.keepAs}`,
      run: (context) => cleanUp(context, source, cleanup),
      // Make the number of cleanups an input of the job, because the same cleanup may be requested again before this job is cancelled.
      input: String(record.cleanups.length),
    }));
}

/** A job that fails an operation if the group's tasks do not stop in time, which lets the other tasks start again. */
function stopDeadlineOf(group: Group, operation: string, fail: (tx: Transaction, error: string) => void): Job {
  const remaining = (view: View): Task[] => tasksOf({ ...group, view });
  const run: Job['run'] = async (context) => {
    await untilStopped(remaining, context).catch((error: unknown) => {
      context.signal.throwIfAborted();
      return update(context, (tx) => fail(tx, toAppError(error).message));
    });
    return undefined;
  };
  return { key: `stop ${group.sources.join()} ${operation}`, run };
}

/** A job that has the owner kill a task which hangs on its pool. If the owner refuses, the task's lease expires as usual. */
function endLeaseOf({ id: taskId, nodeId }: Task): Job {
  const run: Job['run'] = async (context) => {
    try {
      await context.endLeaseSteps.run({ nodeId, step: { taskId } }, context.signal);
    } catch (error) {
      if (toAppError(error).code === 'failedPrecondition') return undefined;
      throw error;
    }
    await update(context, (tx) => {
      const task = tx.get('TASK', taskId);
      if (task !== undefined && holdsLease(task)) tx.patch('TASK', taskId, fencedOff(task, tx.nowMs));
    });
    return undefined;
  };
  return { key: `end lease ${taskId}`, run };
}

export function groupJobsOf(group: Group, nowMs: number, transfers: Transfers): Job[] {
  const { view, records, ownerId, problem } = group;
  const [source = ''] = group.sources;
  const name = `${records.map(({ id, lineage }) => `${id}@${lineage}`).join()} ${ownerId}`;
  const promotion = activePromotion(records[0]);
  if (promotion !== undefined) {
    const job: Job = { key: `promote ${name} ${promotion.id}`, run: (context) => promote(context, source, promotion) };
    if (hasNoWriter(group, promotion.isConfirmed)) return [job];
    // If the owner is lost, there is nothing to do but wait, because its tasks end when their leases expire.
    if (!isReady(ownerId, view)) return [];
    return [
      stopDeadlineOf(group, promotion.id, (tx, error) => failPromotion(tx, promotion, error)),
      ...(promotion.isAutomatic && ownerHangs(group) ? tasksOf(group).filter(holdsLease).map(endLeaseOf) : []),
    ];
  }
  if (records.some(({ convertingNodeId }) => convertingNodeId !== ''))
    return tasksOf(group).length > 0
      ? [stopDeadlineOf(group, 'convert', (tx, error) => group.sources.forEach((one) => endConversion(tx, one, error)))]
      : [{ key: `convert ${name}`, run: (context) => finishConversion(context, group) }];
  if (explainBusy(group) !== undefined) return [];
  // A failed import takes its volumes back, which it can do only while they are plain and have no standby copies.
  if (group.members.some(({ serviceId }) => view.get('SERVICE', serviceId)?.importing)) return [];
  const isClean = (nodeId: string): boolean => !records.some((record) => hasCleanupOn(record, nodeId));
  const nodeIds = standbyNodesOf(group).filter((nodeId) => hasUsableDisks(nodeId, view) && isClean(nodeId));
  const specs = group.members.map(({ serviceId }) => view.get('SERVICE', serviceId)?.specVersion).join();
  const canSync = canSend(group) && isClean(ownerId);
  const jobs = nodeIds.flatMap((nodeId): Job[] => [
    canSync
      ? {
          key: `sync ${name} ${nodeId}`,
          run: keepCurrent(source, nodeId, transfers),
          input: `${group.intervalMs} ${group.intervalMsMin} ${stoppedAtMsOf(group)}`,
        }
      : { key: `verify ${name} ${nodeId}`, run: (context) => verify(context, group, nodeId) },
    { key: `prefetch ${name} ${nodeId}`, run: (context) => keepImages(context, group, nodeId), input: specs },
    ...(canSync && !(problem === 'sick' && hasBadDisk(view.get('NODE', ownerId)))
      ? checkpointJobsOf(group, name, nodeId)
      : []),
  ]);
  if (problem === undefined && isClean(ownerId) && needsConversion(group)) {
    const input = records.map(({ conversionFailedAtMs }) => conversionFailedAtMs).join();
    jobs.push({ key: `prepare ${name}`, run: (context) => convert(context, source), input });
  }
  if (problem !== undefined || shortageOf(group, nowMs) === 0) return jobs;
  const nodes = view
    .list('NODE')
    .map((node) => [node.id, node.status.state, node.spec, sicknessOf(node), isClean(node.id)]);
  return [
    ...jobs,
    { key: `recruit ${name}`, run: (context) => recruit(context, source), input: JSON.stringify([specs, nodes]) },
  ];
}

/** The job stays while both nodes have all checkpoints, because it must see which ones a node deletes. */
function checkpointJobsOf(group: Group, name: string, nodeId: string): Job[] {
  const input = deliveriesOf(group, nodeId)
    .map((one) => `${keyOf(one)} ${one.isDone}`)
    .join();
  const run = shareCheckpoints(group.sources[0] ?? '', nodeId);
  return input === '' ? [] : [{ key: `checkpoints ${name} ${nodeId}`, run, input }];
}

async function keepImages(context: JobContext, { sources }: Group, nodeId: string): Promise<number> {
  const failure = await prefetch(context, groupOf(sources[0] ?? '', context.store.view()), nodeId).then(
    () => undefined,
    toAppError,
  );
  if (failure?.code === 'unavailable') throw failure;
  await update(context, (tx) => {
    for (const source of sources) {
      edit(tx, source, (record) => {
        const standby = standbyOn(record, nodeId);
        return standby === undefined ? record : withStandby(record, { ...standby, imageError: failure?.message ?? '' });
      });
    }
  });
  return failure === undefined ? prefetchPeriodMs : prefetchRetryMs;
}

/**
 * Checks that a standby node still has the snapshots that a promotion would use. While the owner is lost, no replication round checks them.
 */
async function verify(context: JobContext, { records, sources }: Group, nodeId: string): Promise<undefined> {
  const disk = await inspectPool(context, nodeId, sources);
  await update(context, (tx) => followDisk(tx, records, nodeId, disk));
  return undefined;
}

/** Activates the standby's copies and completes a promotion, once no task can write to the old copy. A new leader can repeat every step. */
async function promote(context: JobContext, source: string, promotion: Promotion): Promise<undefined> {
  const { store } = context;
  const { id, fromId, toId, sources } = promotion;
  try {
    // Managers that have returned to an older state may not know the task whose lease the target renews.
    if (!isReady(fromId, store.view()) && mayRenew(toId, store.view()))
      await context.revokeSteps.run({ nodeId: toId, step: { ownerId: fromId } }, context.signal);
    const disk = await inspectPool(context, toId, sources);
    await update(context, (tx) => beginActivation(tx, source, id, (one) => disk.of(one).generation));
    for (const name of sources) {
      const { generation = 0, snapshotId: snapshot = '' } = store.view().get('REPLICATION', name)?.promotion ?? {};
      await activate(
        context,
        toId,
        { volume: { name, generation }, snapshot },
        { operation: { id: promotion.id, cause: 'CAUSE_FAILOVER' }, startedAtMs: promotion.startedAtMs },
      );
    }
    await awaitInventory(context, promotion);
    await update(context, (tx) => completePromotion(tx, source, id));
  } catch (cause) {
    const { code, message } = toAppError(cause);
    if (code !== 'failedPrecondition' && code !== 'timeout') throw cause;
    await update(context, (tx) => failPromotion(tx, promotion, message));
  }
  return undefined;
}
