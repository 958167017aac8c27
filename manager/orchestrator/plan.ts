import { pastTime } from '../../proto/base/index.ts';
import { isGlobal, isJob, type Node, type Service, type Task } from '../../proto/model/index.ts';
import { Plan } from './action.ts';
import { dirtyCheck, type IsDirty } from './dirty.ts';
import { planJob } from './job.ts';
import type { OutageFacts } from './outage-facts.ts';
import { planOutage } from './outage.ts';
import { attemptsUntil, delayOf, restartTime } from './restart.ts';
import { assessRollout, currentTask, type Rollout } from './rollout.ts';
import { groupSlots, isAssigned, isDrained, isGood, isDesired, type FindNode, type Slot } from './slot.ts';
import { settleTimes } from './times.ts';
import { globalSlots, replicatedSlots } from './desired-slots.ts';

/** Everything that decides about one service. */
export interface ServiceSnapshot {
  readonly service: Service;
  /** All its tasks, finished ones too. */
  readonly tasks: readonly Task[];
  readonly findNode: FindNode;
  /** All nodes; only read for global services. */
  readonly nodes: () => readonly Node[];
  /** Finished tasks kept per slot. */
  readonly historyMax: number;
  readonly outage: OutageFacts;
  /** See `claimedSlots`. */
  readonly claimed?: readonly number[] | undefined;
}

interface Basis {
  readonly service: Service;
  readonly findNode: FindNode;
  readonly nowMs: number;
  readonly plan: Plan;
  /** Slots that wait for a node or a lease; see `planOutage`. */
  readonly held: ReadonlySet<Slot>;
}

interface Context extends Basis {
  readonly isDirty: IsDirty;
  readonly rollout: Rollout;
  /** A task may leave for a better node: one after the other, while all others are well. */
  mayMove: boolean;
}

/**
 * What has to change so that a service is as its spec says. A plan that was carried out in full is followed by an empty one, until time
 * passes or something happens.
 */
export function planService(snapshot: ServiceSnapshot, nowMs: number): Plan {
  const { findNode } = snapshot;
  const [service, tasks] = settleTimes(snapshot.service, snapshot.tasks, nowMs);
  const plan = new Plan();
  const slots = groupSlots(tasks, findNode);
  if (service.removing) {
    for (const slot of slots) dismiss(slot, 'REMOVE', plan);
    // The allocator first puts the addresses into quarantine, which outlives the service.
    if (slots.length === 0 && service.virtualAddresses.length === 0) plan.add({ type: 'removeService' });
    return plan;
  }
  const hasNodes = isGlobal(service.spec.mode);
  const strays = slots.filter((slot) => (slot.number === 0) !== hasNodes);
  const own = slots.filter((slot) => (slot.number === 0) === hasNodes);
  const wanted = hasNodes
    ? globalSlots(service, own, snapshot.nodes(), findNode)
    : replicatedSlots(service, own, snapshot.claimed);
  for (const slot of strays) dismiss(slot, 'REMOVE', plan);
  for (const slot of wanted.surplus) {
    const mayReturn = hasNodes && findNode(slot.nodeId) !== undefined;
    dismiss(slot, mayReturn ? 'SHUTDOWN' : 'REMOVE', plan);
  }

  const common = { service, findNode, nowMs, plan, outage: snapshot.outage };
  const basis = { ...common, held: new Set(wanted.slots.filter((slot) => planOutage(slot, common))) };
  if (isJob(service.spec.mode)) planJob(wanted.slots, basis);
  else keepRunning(wanted.slots, basis);
  for (const slot of wanted.slots) forgetOld(slot, Math.max(snapshot.historyMax, 1), plan);
  return plan;
}

function keepRunning(slots: readonly Slot[], basis: Basis): void {
  const { service, findNode, nowMs, plan } = basis;
  const isDirty = dirtyCheck(service, findNode);
  const rollout = assessRollout(service, slots, isDirty, nowMs, plan);
  const context = { ...basis, isDirty, rollout, mayMove: slots.every(isCalm) };
  let { allowance } = rollout;
  for (const slot of updateOrder(slots)) if (keepSlot(slot, allowance > 0, context)) allowance -= 1;
}

/** Slots that serve nobody are updated first: that costs nothing. */
function updateOrder(slots: readonly Slot[]): readonly Slot[] {
  const [serving, idle] = [
    slots.filter((slot) => slot.runners.some(isGood)),
    slots.filter((slot) => !slot.runners.some(isGood)),
  ];
  return [...idle, ...serving];
}

/** One task that is well, and nothing else going on. */
function isCalm({ runners: [task, other], stopping }: Slot): boolean {
  return task !== undefined && isGood(task) && other === undefined && stopping.length === 0;
}

/** Takes a slot away with all its tasks. */
function dismiss(slot: Slot, desiredState: 'SHUTDOWN' | 'REMOVE', plan: Plan): void {
  for (const task of [...slot.runners, ...slot.stopping]) {
    if (isDesired(task) || (desiredState === 'REMOVE' && task.desiredState !== 'REMOVE'))
      plan.add({ type: 'stop', taskId: task.id, desiredState });
  }
  // An agent takes away what its manager does not name, so a task on a dead node can be forgotten at once.
  if (desiredState === 'REMOVE')
    for (const task of [...slot.lost, ...slot.ended]) plan.add({ type: 'forget', taskId: task.id });
}

/** Sees to it that the slot has the right task. Returns whether it used up one of the replacements that the update allows. */
function keepSlot(slot: Slot, mayUpdate: boolean, context: Context): boolean {
  const { plan, rollout, isDirty } = context;
  if (context.held.has(slot)) return false;
  const mayStay = slot.runners.find((task) => !isDirty(task) && !isDrained(task, context.findNode));
  const current = mayStay ?? currentTask(slot, isDirty);
  const others = slot.runners.filter((task) => task !== current);
  if (current === undefined) return fillSlot(slot, mayUpdate, context);
  const isOutdated = isDirty(current);
  const moves = current.leaving && context.mayMove;
  if (moves) context.mayMove = false;
  if (moves || isDrained(current, context.findNode) || (isOutdated && mayUpdate)) {
    return replace(slot, current, context) && isOutdated;
  }
  if (isGood(current) || !rollout.startFirst || current.storage?.stopFirst === true) stopAll(others, plan);
  release(slot, current, context);
  return false;
}

/** Returns false when the slot has to wait after a replacement that failed. */
function replace(slot: Slot, current: Task, context: Context): boolean {
  const { plan, rollout, nowMs, service } = context;
  const last = slot.ended[0];
  if (
    rollout.startFirst &&
    last !== undefined &&
    last.createdAtMs > current.createdAtMs &&
    (rollout.keepsOldSpec || !context.isDirty(last))
  ) {
    const againMs = restartTime(slot, service.spec.task.restart);
    if (againMs === undefined && isDrained(current, context.findNode)) stopAll(slot.runners, plan);
    if (againMs !== undefined && againMs > nowMs) plan.wakeAt(againMs);
    if (againMs === undefined || againMs > nowMs) return false;
  }
  if (rollout.startFirst) {
    // Whoever serves goes on serving; a replacement that never came to that is replaced itself.
    const serving = slot.runners.find(isGood);
    stopAll(
      slot.runners.filter((task) => task !== serving),
      plan,
    );
  } else {
    stopAll(slot.runners, plan);
  }
  const waits = !rollout.startFirst && slot.runners.some(isAssigned);
  start(slot, { waits, notBeforeMs: 0, basis: current }, context);
  return true;
}

function stopAll(tasks: readonly Task[], plan: Plan): void {
  for (const task of tasks) plan.add({ type: 'stop', taskId: task.id, desiredState: 'SHUTDOWN' });
}

/** A slot where nothing runs: new, ended, or lost with its node. */
function fillSlot(slot: Slot, mayUpdate: boolean, context: Context): boolean {
  const { service, isDirty, nowMs } = context;
  const newest = slot.tasks[0];
  const waits = slot.stopping.length > 0;
  if (newest === undefined || !slot.ended.includes(newest)) {
    start(slot, { waits, notBeforeMs: 0, basis: newest }, context);
    return false;
  }
  const againMs = restartTime(slot, service.spec.task.restart);
  const isOutdated = isDirty(newest);
  if (againMs === undefined) {
    // The old spec was given up; the new one gets its chance when its turn comes.
    if (isOutdated && mayUpdate) start(slot, { waits, notBeforeMs: 0, basis: newest }, context);
    return isOutdated && mayUpdate;
  }
  if (againMs > nowMs && newest.desiredState === 'TASK_READY') {
    // It failed while it only prepared, as for an image that does not exist: the next one would fail as fast, without end.
    context.plan.wakeAt(againMs);
    return false;
  }
  start(slot, { waits: waits || againMs > nowMs, notBeforeMs: againMs, basis: newest }, context);
  return false;
}

interface Start {
  /** It prepares, but starts only when it is released. */
  readonly waits: boolean;
  readonly notBeforeMs: number;
  /** The task that it follows in the slot. */
  readonly basis: Task | undefined;
}

function start(slot: Slot, { basis, ...how }: Start, { plan, isDirty, rollout, service }: Context): void {
  const isOutdated = basis !== undefined && isDirty(basis);
  // While an update is paused nobody knows whether the new spec is any good: what ran before runs again.
  const likeTaskId = isOutdated && rollout.keepsOldSpec ? basis.id : '';
  // Not always the basis: where new tasks start first, that may be one which serves on while its successors fail.
  const newest = slot.tasks[0];
  const isRepeated = newest !== undefined && isDirty(newest) === (likeTaskId !== '');
  const attemptsAtMs = isRepeated ? attemptsUntil(newest, service.spec.task.restart) : [];
  plan.add({ type: 'start', slot: slot.number, nodeId: slot.nodeId, ...how, likeTaskId, attemptsAtMs });
}

/** Lets a prepared task start when its predecessor has stopped and its delay is over. */
function release(slot: Slot, current: Task, { plan, nowMs, service }: Context): void {
  if (current.desiredState !== 'TASK_READY') return;
  const delayMs = delayOf(service.spec.task.restart);
  const notBeforeMs = pastTime(current.notBeforeMs - delayMs, nowMs) + delayMs;
  if (notBeforeMs > nowMs) plan.wakeAt(notBeforeMs);
  else if (slot.stopping.length === 0) plan.add({ type: 'release', taskId: current.id });
}

function forgetOld(slot: Slot, historyMax: number, plan: Plan): void {
  const removed = slot.ended.filter((task) => task.desiredState === 'REMOVE');
  const kept = slot.ended.filter((task) => task.desiredState !== 'REMOVE');
  for (const task of [...removed, ...kept.slice(historyMax)]) plan.add({ type: 'forget', taskId: task.id });
}
