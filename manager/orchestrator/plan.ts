import { stableRunMs } from '../../proto/model/services/crash-loop.ts';
import { pastTime } from '../../proto/base/index.ts';
import { isGlobal, isJob, isWanted, type Node, type Service, type Task } from '../../proto/model/index.ts';
import { hasFailed, isFailingCheck } from '../../proto/model/services/task-status.ts';
import type { IngressNodeState } from '../../proto/model/routes/ingress-nodes.ts';
import { isReplica, lastRunOf } from '../../proto/model/services/replica-identity.ts';
import { hasFailedMigration } from '../../proto/model/services/pre-start.ts';
import { attemptsUntil } from '../../proto/model/services/restart-policy.ts';
import { mayOverlap } from '../../proto/model/cluster/shutdown.ts';
import { Plan } from './action.ts';
import {
  isCanary,
  planCanary,
  promoteCanaries,
  startIn,
  withdrawCanaries,
  type CanaryContext,
} from './updates/canary.ts';
import type { CopiesOf } from './data-copies.ts';
import { dirtyCheck, type IsDirty } from './updates/dirty.ts';
import { planJob } from './jobs/job.ts';
import {
  cancelFailedRebalance,
  explainFailedMove,
  movingTaskOf,
  preparationRetryMs,
  wasLostWhileMoving,
} from './moves.ts';
import type { OutageFacts } from './outages/outage-facts.ts';
import { postponeDrains, type PostponedDrains } from './postponed-drains.ts';
import { planBaseline, regressionCheck, type RegressionContext } from './verdicts/regression.ts';
import { planOutage } from './outages/outage.ts';
import { restorableTask } from './outages/restorable-task.ts';
import { crashesUntil, delayOf, restartTime } from './restart.ts';
import { mayWithdraw } from './updates/retention.ts';
import { describeJobWait } from '../store/index.ts';
import { assessRollout, currentTask, type Rollout } from './updates/rollout.ts';
import {
  describeSlot,
  groupSlots,
  isAssigned,
  isDrained,
  isEvacuated,
  isGood,
  isUp,
  type FindNode,
  type Slot,
} from './slot.ts';
import {
  drainedWithoutSuccessor,
  incumbentOf,
  isNeedless,
  mustGiveWay,
  preparationOf,
  withoutFailedSuccessors,
  type SuccessionContext,
} from './updates/succession.ts';
import { keepMisplaced } from './updates/misplaced-slots.ts';
import type { Room } from './updates/room.ts';
import { updatedSlots, type UpdatedSlots } from './updates/spare-slots.ts';
import type { Turns } from './member-turns.ts';
import { hookAllowance, planSharedHooks } from './shared-hooks.ts';
import { settleTimes } from './settle-times.ts';
import { globalSlots, replicatedSlots } from './desired-slots.ts';

/** The input for planning one service. */
export interface ServiceSnapshot {
  readonly service: Service;
  /** All tasks of the service, including finished tasks. */
  readonly tasks: readonly Task[];
  readonly findNode: FindNode;
  /** Returns all nodes. It is called only for global services. */
  readonly nodes: () => readonly Node[];
  /** Finished tasks kept per slot. */
  readonly historyMax: number;
  readonly outage: OutageFacts;
  readonly room: Room;
  readonly copiesOf: CopiesOf;
  /** The slots that are tied to a copy of a volume, starting with the one that was tied first. See `claimedSlots`. */
  readonly claimed?: readonly number[] | undefined;
  /** True while a deployment of the service's stack is running. */
  readonly isDeploying?: boolean;
  /** See `retriesUntilMsOf`. */
  readonly retriesUntilMs?: number;
  readonly requests?: RegressionContext['requests'];
  readonly watch?: RegressionContext['watch'];
  /** Whether the cluster's format version can store `Service.baseline`. */
  readonly storesBaseline?: boolean;
  readonly proxies?: (() => readonly IngressNodeState[]) | undefined;
  /** Limits how many members of a group are stopped at once. It is set only if the service's tasks are members of a group. */
  readonly turns?: Turns | undefined;
  readonly jobs?: {
    /** Returns the running job that an update of the service must wait for; see `jobBlockingUpdate`. */
    readonly blocking: (isOld: IsDirty) => Task | undefined;
    /** Returns the running job that must end before these tasks are stopped; see `jobBlockingStop`. */
    readonly blockingStop: (tasks: readonly Task[]) => Task | undefined;
    /** Whether the cluster's format version can store the reason for the wait in `Task.waitsFor`. */
    readonly isExplained: boolean;
  };
}

/** How often an update or a drain that waits for a job is planned again. The job may belong to another service, whose changes trigger no plan. */
const jobPollMs = 1000;

interface PlanContext extends SuccessionContext {
  /** The slots that must wait for their node to return or for a lease to expire; see `planOutage`. */
  readonly held: ReadonlySet<Slot>;
  /** Why the task in a slot may not be stopped yet, by slot number. */
  readonly waits: Map<number, string>;
}

interface Context extends PlanContext {
  readonly rollout: Rollout;
  /** Whether a task may be moved to a better node in this plan. Tasks move one at a time, and only while all other replicas are stable. */
  mayMove: boolean;
}

/**
 * The actions that make a service match its spec. Once a plan is fully applied, the next one is empty until time passes or the state changes.
 */
export function planService(given: ServiceSnapshot, nowMs: number): Plan {
  const { waits, ...nodes } = postponeDrains(given);
  const snapshot = { ...given, ...nodes };
  const { findNode } = snapshot;
  const [service, tasks] = settleTimes(snapshot.service, snapshot.tasks, nowMs);
  const plan = new Plan();
  const slots = groupSlots(tasks, findNode);
  if (service.removing) {
    for (const slot of slots) removeSlot(slot, 'REMOVE', plan);
    // Delete the service only after the allocator has quarantined its virtual IPs, because the quarantine must outlive the service.
    if (slots.length === 0 && service.virtualAddresses.length === 0) plan.add({ type: 'removeService' });
    return plan;
  }
  if (mayWithdraw(service, tasks, findNode)) plan.add({ type: 'withdraw' });
  const isPerNode = isGlobal(service.spec.mode);
  const strays = slots.filter((slot) => (slot.number === 0) !== isPerNode);
  const own = slots.filter((slot) => (slot.number === 0) === isPerNode);
  const { outage, room } = snapshot;
  const common = { service, findNode, isDirty: dirtyCheck(service, findNode), nowMs, plan, outage, room };
  const wanted = chooseSlots(own, snapshot, common);
  const kept = [...wanted.slots, ...wanted.spare];
  for (const slot of strays) removeSlot(slot, 'REMOVE', plan);
  for (const slot of wanted.surplus) {
    const mayReturn = isPerNode && findNode(slot.nodeId) !== undefined;
    removeSlot(slot, mayReturn ? 'SHUTDOWN' : 'REMOVE', plan);
  }

  const held = new Set(kept.filter((slot) => planOutage(slot, common)));
  const context = { ...common, held, waits: new Map<number, string>() };
  if (waits.size > 0) plan.wakeAt(nowMs + jobPollMs);
  if (service.stopped) for (const slot of wanted.slots) stopAll(slot.runners, plan);
  else if (isJob(service.spec.mode)) runJob(wanted.slots, context, snapshot);
  else keepRunning(wanted, context, snapshot);
  if (!service.stopped) planSharedHooks(kept, own, service, snapshot.copiesOf, plan);
  for (const slot of kept) {
    endCrashSeries(slot, context);
    explainWait(slot, context, snapshot.jobs?.isExplained ? waits : undefined);
    forgetOld(slot, Math.max(snapshot.historyMax, 1), plan);
  }
  return plan;
}

function chooseSlots(
  slots: readonly Slot[],
  { claimed, nodes }: ServiceSnapshot,
  context: SuccessionContext,
): UpdatedSlots {
  const { service, findNode } = context;
  if (isGlobal(service.spec.mode)) {
    const desired = globalSlots(service, slots, nodes(), findNode);
    return { ...(isJob(service.spec.mode) ? desired : keepMisplaced(desired, context)), spare: [] };
  }
  if (isJob(service.spec.mode)) return { ...replicatedSlots(service, slots, claimed), spare: [] };
  return updatedSlots(slots, claimed, context);
}

/** Returns the running job that keeps the slots' outdated tasks from being replaced, and notes the reason for those slots. */
function awaitJob(
  slots: readonly Slot[],
  isOld: IsDirty,
  context: PlanContext,
  { jobs }: ServiceSnapshot,
): Task | undefined {
  const outdated = slots.filter(({ runners }) => runners.some(isOld));
  const job = outdated.length === 0 ? undefined : jobs?.blocking(isOld);
  if (job === undefined) return undefined;
  for (const { number } of jobs?.isExplained ? outdated : []) context.waits.set(number, describeJobWait(job));
  context.plan.wakeAt(context.nowMs + jobPollMs);
  return job;
}

function runJob(slots: readonly Slot[], context: PlanContext, snapshot: ServiceSnapshot): void {
  const { service, findNode } = context;
  const isOld = (task: Task): boolean => task.specVersion !== service.specVersion && !isDrained(task, findNode);
  if (service.waits || awaitJob(slots, isOld, context, snapshot) === undefined) planJob(slots, context);
  else
    for (const { runners } of slots)
      stopAll(
        runners.filter((task) => isDrained(task, findNode)),
        context.plan,
      );
}

function keepRunning({ slots, spare }: UpdatedSlots, base: PlanContext, snapshot: ServiceSnapshot): void {
  const { isDeploying, requests, watch, turns, proxies, storesBaseline } = snapshot;
  const { service, findNode, isDirty, nowMs, plan } = base;
  const comparison = { service, isDirty, proxies, requests, watch, isDeploying, nowMs, plan };
  if (storesBaseline && planBaseline([...slots, ...spare], comparison)) return;
  const regression = regressionCheck([...slots, ...spare], comparison);
  const canary = { ...base, requests, regression, spare };
  const isFree = (slot: Slot): boolean => !base.held.has(slot) && !withdrawCanaries(slot, canary);
  const free = updateOrder(slots).filter(isFree);
  keepPrevious(spare.filter(isFree), canary);
  if (planCanary(slots, canary)) return keepPrevious(free, canary);
  const rollout = assessRollout(service, slots, findNode, isDirty, nowMs, plan, regression, snapshot, (update) =>
    slots.some((slot) => {
      const old = restorableTask(slot, { ...base, service: { ...service, update } });
      return old !== undefined && !slot.runners.includes(old);
    }),
  );
  const context = { ...base, rollout, mayMove: slots.every(isStable) };
  const model = modelOfAddedSlots(slots, context);
  // Added slots also wait in the plan that fails the update. A group's members never do, because they may need each other to become healthy.
  const holdsAdded = rollout.incumbent !== undefined || (rollout.keepsOldSpec && service.update.state === 'UPDATING');
  let addedAllowance = holdsAdded && turns === undefined ? rollout.allowance : Infinity;
  const job = rollout.keepsOldSpec ? undefined : awaitJob(slots, isDirty, base, snapshot);
  let allowance = hookAllowance(slots, service, rollout);
  for (const slot of free) {
    promoteCanaries(slot, canary);
    if (rollout.keepsOldSpec && restoreOldTask(slot, context)) continue;
    if (model !== undefined && slot.tasks.length === 0) {
      plan.add({ ...startIn(slot), likeTaskId: model.id });
      continue;
    }
    if (addedAllowance !== Infinity && slot.tasks.every(({ desiredState }) => desiredState === 'REMOVE')) {
      if (addedAllowance <= 0) continue;
      addedAllowance -= 1;
      allowance -= 1;
    }
    const own = rollout.keepsOldSpec ? withoutFailedSuccessors(slot, isDirty, base.outage) : slot;
    const first = plan.actions.length;
    // Replace all unhealthy members of a group at once, regardless of update parallelism, because members may need a quorum to become
    // healthy.
    const isDown = turns !== undefined && !rollout.keepsOldSpec && !slot.runners.some(isGood);
    // Always plan the move of a group member. `turns.admit` delays the move if necessary, and reports the reason.
    if (turns !== undefined) context.mayMove = true;
    // A task that is not healthy is of no use to another service's job, so it is replaced without waiting.
    const isNeeded = job !== undefined && (job.serviceId === service.id || slot.runners.some(isGood));
    const isUnplaced = rollout.unplaced?.has(slot) === true;
    if (reconcileSlot(own, !isNeeded && (allowance > 0 || isDown || isUnplaced), context) && !isUnplaced) {
      allowance -= 1;
      addedAllowance -= 1;
    }
    const reason = turns?.admit(slot, plan, first, nowMs);
    if (reason !== undefined) base.waits.set(slot.number, reason);
  }
}

/**
 * The old task whose spec a new replica gets, because the new spec may be faulty: while an update is paused, and if the service is scaled
 * before its new release is accepted.
 */
function modelOfAddedSlots(slots: readonly Slot[], { service, rollout, isDirty }: Context): Task | undefined {
  if (service.update.state === 'UPDATE_PAUSED' && rollout.keepsOldSpec)
    return slots.flatMap(({ runners }) => runners).find((task) => isDirty(task) && isGood(task));
  return (service.scaledVersion ?? 0) > service.specVersion ? rollout.incumbent : undefined;
}

/** Keeps slots running the previous version: the spare slots, and during a canary all others too, including those that are new. */
function keepPrevious(slots: readonly Slot[], base: PlanContext & CanaryContext): void {
  const isOld = (task: Task): boolean => base.isDirty(task) && !isCanary(task);
  const context = { ...base, rollout: { allowance: 0, keepsOldSpec: true, startFirst: true }, mayMove: false };
  const model = slots.flatMap(({ runners }) => runners).find(isOld);
  for (const slot of slots) {
    const old = slot.tasks.filter(isOld);
    if (old.length > 0) reconcileSlot(describeSlot(old, base.findNode), false, context);
    else if (model !== undefined) base.plan.add({ ...startIn(slot), likeTaskId: model.id });
  }
}

/** Returns a slot to the old spec if its new task has failed and the update is paused. Returns true if the slot is being restored. */
function restoreOldTask(slot: Slot, context: Context): boolean {
  const old = restorableTask(slot, context);
  if (old === undefined) return false;
  stopAll(
    slot.runners.filter((task) => task !== old),
    context.plan,
  );
  const waits = slot.runners.length + slot.stopping.length > 0;
  if (!slot.runners.includes(old)) start(slot, { waits, notBeforeMs: 0, predecessor: old }, context);
  return true;
}

/**
 * Sorts slots for an update. Slots without a healthy task, or whose task has just crashed, come first, because updating them costs no
 * capacity.
 */
function updateOrder(slots: readonly Slot[]): readonly Slot[] {
  const serves = (task: Task): boolean => isGood(task) && task.crashes === undefined;
  const { serving = [], idle = [] } = Object.groupBy(slots, (slot) => (slot.runners.some(serves) ? 'serving' : 'idle'));
  return [...idle, ...serving];
}

/** Whether a slot has exactly one live task, and that task has finished starting. */
function isStable({ runners: [task, other], stopping }: Slot): boolean {
  return task !== undefined && isUp(task) && other === undefined && stopping.length === 0;
}

function removeSlot(slot: Slot, desiredState: 'SHUTDOWN' | 'REMOVE', plan: Plan): void {
  for (const task of [...slot.runners, ...slot.stopping]) {
    if (isWanted(task) || (desiredState === 'REMOVE' && task.desiredState !== 'REMOVE'))
      plan.add({ type: 'stop', taskId: task.id, desiredState });
  }
  // An agent removes tasks that are not assigned to it, so a task on a dead node can be deleted at once.
  if (desiredState === 'REMOVE')
    for (const task of [...slot.lost, ...slot.ended]) plan.add({ type: 'forget', taskId: task.id });
}

/** Plans the actions that give a slot the right task. Returns true if that used one of the replacements that the update allows. */
function reconcileSlot(slot: Slot, mayUpdate: boolean, context: Context): boolean {
  const { plan, rollout, isDirty } = context;
  const restarted = slot.runners.filter(({ restarts }) => restarts);
  stopAll(restarted, plan);
  if (restarted.length > 0 || cancelFailedRebalance(slot, context)) return false;
  // Use start-first order for a shutdown or an automatic rebalance, but only if the task is up to date. An outdated task follows its
  // update's order, because two versions may be unable to run side by side.
  const overlaps = (task: Task): boolean =>
    (isEvacuated(task, context.findNode) || task.rebalancedAtMs !== undefined) &&
    !isDirty(task) &&
    mayOverlap(task, context.service);
  if (!rollout.startFirst && slot.runners.some(overlaps))
    return reconcileSlot(slot, mayUpdate, { ...context, rollout: { ...rollout, startFirst: true } });
  const mayStay = slot.runners.find((task) => !isDirty(task) && !isDrained(task, context.findNode));
  const current = mayStay ?? currentTask(slot, isDirty);
  const others = slot.runners.filter((task) => task !== current);
  if (current === undefined) return fillSlot(slot, mayUpdate, context);
  if (isNeedless(current, slot, context)) {
    plan.add({ type: 'stop', taskId: current.id, desiredState: 'REMOVE' });
    return false;
  }
  const isOutdated = isDirty(current);
  const moves = current.leaving && context.mayMove;
  if (moves) context.mayMove = false;
  if (moves || isDrained(current, context.findNode) || (isOutdated && mayUpdate)) {
    return replace(slot, current, context) && isOutdated;
  }
  if (current.desiredState === 'TASK_READY') advanceWaiting(slot, current, context);
  else if (needsRoomFirst(current, others, context)) prepareInstead(slot, current, context);
  else if (isGood(current) || !rollout.startFirst || current.storage?.stopFirst === true) stopAll(others, plan);
  // The replacement is failing its health check and is not retried. Stop the slot's other tasks, except for a healthy task that may stay on
  // its node.
  else if (isFailingCheck(current))
    stopAll(
      others.filter((task) => !isGood(task) || task.leaving || isDrained(task, context.findNode)),
      plan,
    );
  else stopAll(drainedWithoutSuccessor(others, current, context), plan);
  return false;
}

/** Whether the slot's running task must stop first, because the scheduler cannot place its start-first replacement while it runs. */
function needsRoomFirst(current: Task, others: readonly Task[], context: Context): boolean {
  return current.storage?.stopFirst === true && !isAssigned(current) && incumbentOf(others, context) !== undefined;
}

/**
 * Replaces a task that has no node with one that is prepared but not started, so that it can be prepared before the slot's running task
 * stops.
 */
function prepareInstead(slot: Slot, current: Task, context: Context): void {
  stopAll([current], context.plan);
  start(slot, { waits: true, notBeforeMs: 0, predecessor: current }, context);
}

/** Stops the slot's other tasks once the waiting task is prepared, and starts the waiting task once they have ended. */
function advanceWaiting(slot: Slot, waiting: Task, context: Context): void {
  const { plan, rollout, isDirty } = context;
  const others = slot.runners.filter((task) => task !== waiting);
  const incumbent = incumbentOf(others, context);
  if (others.length === 0) release(slot, waiting, context);
  else if (incumbent === undefined) {
    // A moving task also stops if no node can take its replacement, because a drain must empty the node.
    if (preparationOf(waiting) !== 'preparing' || movingTaskOf(others, context) === undefined) stopAll(others, plan);
  }
  // If the update was paused or superseded while the old task still runs, remove the waiting task and keep the old task.
  else if (rollout.keepsOldSpec || isDirty(waiting))
    plan.add({ type: 'stop', taskId: waiting.id, desiredState: 'REMOVE' });
  else if (mustGiveWay(incumbent, waiting, context)) stopAll(others, plan);
}

/** Plans the replacement of a slot's current task. Returns false if the slot has to wait because an earlier replacement failed. */
function replace(slot: Slot, current: Task, context: Context): boolean {
  const { plan, rollout, nowMs, service } = context;
  const last = slot.ended[0];
  const moving = rollout.keepsOldSpec ? undefined : movingTaskOf(slot.runners, context);
  if (
    last !== undefined &&
    last.createdAtMs > current.createdAtMs &&
    (rollout.keepsOldSpec ? rollout.startFirst : last.specVersion === service.specVersion)
  ) {
    const isUnprepared = moving !== undefined && last.status.containerId === '';
    const restartMs =
      restartTime(slot, service.spec.task.restart, crashesOf(last, context)) ??
      (isUnprepared ? last.status.atMs + preparationRetryMs : undefined);
    if (restartMs === undefined && isDrained(current, context.findNode)) stopAll(slot.runners, plan);
    if (restartMs === undefined || !plan.isDue(restartMs, nowMs)) return false;
  }
  // Keep the healthy task serving for now, and stop the slot's other tasks, including any replacement that never became healthy.
  const incumbent = rollout.keepsOldSpec ? undefined : incumbentOf(slot.runners, context);
  const serving = rollout.startFirst ? (slot.runners.find(isGood) ?? slot.runners.find(isUp)) : (incumbent ?? moving);
  const outgoing = slot.runners.filter((task) => task !== serving);
  stopAll(outgoing, plan);
  const waits = !rollout.startFirst && slot.runners.some(isAssigned);
  start(slot, { waits, notBeforeMs: 0, predecessor: current }, context);
  return true;
}

function stopAll(tasks: readonly Task[], plan: Plan): void {
  for (const task of tasks) plan.add({ type: 'stop', taskId: task.id, desiredState: 'SHUTDOWN' });
}

/**
 * Starts a task in a slot where nothing runs, because the slot is new or its task has ended or was lost with its node. Returns true if that
 * counts as one of the update's replacements.
 */
function fillSlot(slot: Slot, mayUpdate: boolean, context: Context): boolean {
  const { service, isDirty, nowMs, rollout } = context;
  const newest = slot.tasks[0];
  const isOutdated = newest !== undefined && isDirty(newest);
  const waits = slot.stopping.length > 0;
  if (newest === undefined || !slot.ended.includes(newest)) {
    start(slot, { waits, notBeforeMs: 0, predecessor: newest }, context);
    return isOutdated;
  }
  const restartMs =
    restartTime(slot, service.spec.task.restart, crashesOf(newest, context)) ??
    (wasLostWhileMoving(slot) ? 0 : undefined);
  if (restartMs === undefined) {
    // The restart policy has given up on this slot, so only an update starts it again, when the slot's turn comes. A retried update may
    // also reuse the slot in which its earlier attempt failed. A failed migration's slot needs no turn, because its new task waits for the hooks.
    const isRetried = !isOutdated && hasFailed(newest) && newest.specVersion < service.specVersion;
    const starts = isRetried
      ? hasFailedMigration(newest) || (mayUpdate && rollout.isOnTrial === true)
      : mayUpdate && isOutdated;
    if (starts) start(slot, { waits, notBeforeMs: 0, predecessor: newest }, context);
    return starts;
  }
  // If the last task failed while preparing, such as on a missing image, wait for the restart delay before creating its replacement. A
  // replacement that prepared at once would fail in a tight loop.
  if (newest.desiredState === 'TASK_READY' && !context.plan.isDue(restartMs, nowMs)) return isOutdated;
  start(slot, { waits: waits || restartMs > nowMs, notBeforeMs: restartMs, predecessor: newest }, context);
  return isOutdated;
}

interface Start {
  /** If true, the new task is prepared but does not start until it is released. */
  readonly waits: boolean;
  readonly notBeforeMs: number;
  /** The task that the new task replaces in the slot. */
  readonly predecessor: Task | undefined;
}

function start(slot: Slot, { predecessor, ...how }: Start, context: Context): void {
  const { plan, isDirty, rollout, service } = context;
  const isOutdated = predecessor !== undefined && isDirty(predecessor);
  // While an update is paused, restart the task with its old spec, because the new spec may be faulty.
  const likeTaskId = isOutdated && rollout.keepsOldSpec ? predecessor.id : '';
  // Take the restart history from the slot's newest task. That is not always the predecessor, which under start-first may keep serving
  // while its replacements fail.
  const newest = slot.tasks[0];
  const isRepeated = newest !== undefined && isDirty(newest) === (likeTaskId !== '');
  const attemptsAtMs = isRepeated ? attemptsUntil(newest, service.spec.task.restart) : [];
  const crashes = isRepeated ? crashesOf(newest, context) : 0;
  plan.add({ type: 'start', slot: slot.number, nodeId: slot.nodeId, ...how, likeTaskId, attemptsAtMs, crashes });
}

/** Returns the crash count that determines a task's restart delay. Any new spec resets the count. */
function crashesOf(task: Task, context: Context): number {
  if (isOfLatestSpec(task, context)) return crashesUntil(task);
  return context.isDirty(task) ? 0 : Math.min(crashesUntil(task), 1);
}

/** Whether a task runs the latest spec for its slot. For a slot that a paused update has not reached, that is the old spec. */
function isOfLatestSpec(task: Task, { service, rollout, isDirty }: Context): boolean {
  return task.specVersion === service.specVersion || (rollout.keepsOldSpec && isDirty(task));
}

function explainWait(slot: Slot, context: PlanContext, drains?: PostponedDrains['waits']): void {
  const { plan, waits } = context;
  for (const task of slot.tasks) {
    const reason = isGood(task)
      ? (waits.get(slot.number) ?? drains?.get(task.nodeId) ?? (drains && explainFailedMove(task, slot, context)))
      : undefined;
    if (reason !== task.waitsFor) plan.add({ type: 'explainWait', taskId: task.id, reason });
  }
}

function endCrashSeries({ runners }: Slot, { plan, nowMs }: PlanContext): void {
  for (const task of runners) {
    if (task.crashes !== undefined && isGood(task) && plan.isDue(task.status.goodSinceMs + stableRunMs, nowMs))
      plan.add({ type: 'recover', taskId: task.id });
  }
}

/** Lets a prepared task start when its predecessor has stopped and its delay is over. */
function release(slot: Slot, current: Task, context: Context): void {
  const { plan, nowMs, service } = context;
  const { restart } = service.spec.task;
  const delayMs = delayOf(restart, current.crashes ?? 0);
  const endedAtMs = pastTime(current.notBeforeMs - delayMs, nowMs);
  const notBeforeMs = endedAtMs + (isOfLatestSpec(current, context) ? delayMs : delayOf(restart, 0));
  if (plan.isDue(notBeforeMs, nowMs) && slot.stopping.length === 0) plan.add({ type: 'release', taskId: current.id });
}

function forgetOld(slot: Slot, historyMax: number, plan: Plan): void {
  const removed = slot.ended.filter((task) => task.desiredState === 'REMOVE');
  const kept = slot.ended.filter((task) => task.desiredState !== 'REMOVE');
  // Keep the replica's last task that ran, even if it is beyond the history limit, because the next task takes its hostname and files from
  // it.
  const old = kept.slice(historyMax).filter((task) => !isReplica(task) || task !== lastRunOf(slot.tasks));
  for (const task of [...removed, ...old]) plan.add({ type: 'forget', taskId: task.id });
}
