/**
 * Decides when the old task of a stop-first update must stop. The old task keeps running while its replacement pulls the image and creates
 * its container.
 */
import { taskFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { compareTaskStates, dataMountsOf, type Service, type Task } from '../../../proto/model/index.ts';
import type { Plan } from '../action.ts';
import type { IsDirty } from './dirty.ts';
import type { OutageFacts } from '../outages/outage-facts.ts';
import type { Room } from './room.ts';
import { isAssigned, isDrained, isGood, isUp, type FindNode, type Slot } from '../slot.ts';

/**
 * How long a replacement may stay unschedulable before the old task is stopped to make room. The scheduler may only be waiting for a node's
 * report, or for another service to free resources.
 */
const blockedMsMax = 5000;

export interface SuccessionContext {
  readonly service: Service;
  readonly findNode: FindNode;
  readonly isDirty: IsDirty;
  readonly outage: OutageFacts;
  readonly room: Room;
  readonly nowMs: number;
  readonly plan: Plan;
}

/**
 * Returns the progress of a task that is waiting to start. `needsAddress` and `needsNode` mean that the allocator or the scheduler,
 * respectively, has marked the task as blocked.
 */
export function preparationOf({ status }: Task): 'preparing' | 'prepared' | 'needsAddress' | 'needsNode' {
  if (status.state === 'TASK_READY') return 'prepared';
  if (status.blocked !== true) return 'preparing';
  return status.state === 'NEW' ? 'needsAddress' : 'needsNode';
}

/**
 * Returns the incumbent: the running task that an update replaces, and that keeps serving until its replacement is prepared. A task on a
 * drained node does not qualify; see `movingTaskOf`.
 */
export function incumbentOf(tasks: readonly Task[], { isDirty, findNode }: SuccessionContext): Task | undefined {
  const old = tasks.filter((task) => isUp(task) && isDirty(task) && !isDrained(task, findNode));
  return old.find(isGood) ?? old[0];
}

/** Whether the slot's old task must stop now, because its replacement is prepared or can be prepared only once the old task has stopped. */
export function mustGiveWay(incumbent: Task, successor: Task, context: SuccessionContext): boolean {
  const preparation = preparationOf(successor);
  if (preparation === 'preparing') return false;
  // A task with data may be leaving because it writes to the wrong copy.
  if (preparation === 'prepared' || (incumbent.leaving && context.outage.mayWriteData(incumbent))) return true;
  // The scheduler has already counted on the incumbent's room, except for generic resources and for a task that is leaving.
  const isCounted = successor.spec.reservations.generic.length === 0 && !incumbent.leaving;
  return isBlockedBy([incumbent], successor, context, isCounted ? [incumbent] : []);
}

/**
 * Whether a task without an address or a node would get them if the `old` tasks stopped. `counted` are the running tasks whose room the
 * scheduler gives to the task anyway.
 */
export function isBlockedBy(
  old: readonly Task[],
  task: Task,
  { room, plan, nowMs }: SuccessionContext,
  counted: readonly Task[] = [],
): boolean {
  const preparation = preparationOf(task);
  if (preparation === 'preparing' || preparation === 'prepared') return false;
  // Room that another service frees triggers no plan of this one.
  plan.wakeAt(nowMs + blockedMsMax);
  if (!room.fitsAfterExchange(task, [...old, ...counted])) return false;
  if (task.storage?.stopFirst === true) return true;
  if (preparation === 'needsAddress')
    return (
      old.some(({ endpointIds }) => endpointIds.length > 0) && room.getsAddressesWithout(task, [...old, ...counted])
    );
  const mayHelp = !room.fitsWithout(task, counted) || old.some((one) => blocksData(one, task));
  return mayHelp && plan.isDue(task.createdAtMs + blockedMsMax, nowMs);
}

/**
 * Whether a task's wait for its data cannot end while the old task runs. Either two servers exchange their data, or the old task's own copy
 * is unusable, and the user can decide about that copy only once nothing uses it.
 */
function blocksData(old: Task, { status }: Task): boolean {
  const fault = taskFaultOf(status);
  if (fault?.kind !== 'data-missing' && fault?.kind !== 'data-outdated' && fault?.kind !== 'data-stale')
    return fault?.kind === 'database-in-use';
  return dataMountsOf(old).some(({ source }) => source === fault.params.source);
}

/** The tasks that a drain stops although their start-first replacement does not run, because it has found no address or no node. */
export function drainedWithoutSuccessor(
  tasks: readonly Task[],
  successor: Task,
  { findNode, plan, nowMs }: SuccessionContext,
): Task[] {
  const drained = tasks.filter(({ nodeId }) => findNode(nodeId)?.spec.availability === 'DRAIN');
  const isStuck = drained.length > 0 && !isAssigned(successor) && successor.status.blocked === true;
  return isStuck && plan.isDue(successor.createdAtMs + blockedMsMax, nowMs) ? drained : [];
}

/** Whether a slot's new task has not started, and is no longer needed because an older task may stay, as after a node has got its label back. */
export function isNeedless(task: Task, { runners }: Slot, { isDirty, findNode }: SuccessionContext): boolean {
  const mayStay = (old: Task): boolean => isUp(old) && !isDirty(old) && !old.leaving && !isDrained(old, findNode);
  return compareTaskStates(task.status.state, 'STARTING') < 0 && runners.some(mayStay);
}

/**
 * Returns the slot without the new tasks that ended while the old task still ran. While an update is paused, the slot is planned from its
 * old task. Once that task is lost or gone, a new one that has run on another node counts, because it may have taken over and migrated the
 * data.
 */
export function withoutFailedSuccessors(slot: Slot, isDirty: IsDirty, outage: Pick<OutageFacts, 'mayWriteData'>): Slot {
  const old = slot.tasks.find(isDirty);
  if (old === undefined) return slot;
  const untilMs = slot.ended.includes(old) ? old.status.atMs : Infinity;
  const hasTakenOver = (task: Task): boolean =>
    !slot.runners.includes(old) &&
    task.nodeId !== old.nodeId &&
    task.status.state !== 'REJECTED' &&
    outage.mayWriteData(task);
  const failed = slot.tasks
    .slice(0, slot.tasks.indexOf(old))
    .filter((task) => slot.ended.includes(task) && task.status.atMs < untilMs && !hasTakenOver(task));
  const isKept = (task: Task): boolean => !failed.includes(task);
  return { ...slot, tasks: slot.tasks.filter(isKept), ended: slot.ended.filter(isKept) };
}
