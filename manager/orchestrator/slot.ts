import { compareTaskStates, isFinal, isWanted, optionsOf, type Node, type Task } from '../../proto/model/index.ts';
import { writableMountsOf } from '../../proto/model/data/data-mounts.ts';
import { mayHang } from '../../proto/model/health/conditions.ts';
import { hasSharedHooks, skipsHooks } from '../../proto/model/services/pre-start.ts';
import { isFailingCheck } from '../../proto/model/services/task-status.ts';
import { isShuttingDown } from '../../proto/model/cluster/shutdown.ts';

/**
 * All tasks of one replica, or of one node for a global service, grouped by their current condition. Each list has the newest task first.
 */
export interface Slot {
  /** Replica number; 0 for global services. */
  readonly number: number;
  /** The slot's node ID for a global service, and empty for a replicated service. */
  readonly nodeId: string;
  readonly tasks: readonly Task[];
  /**
   * The tasks that have not ended and are meant to run. There can be more than one while a new task starts before its predecessor stops.
   */
  readonly runners: readonly Task[];
  /** The tasks that were told to stop but have not stopped yet, except the stranded ones, for which nothing waits. */
  readonly stopping: readonly Task[];
  /** The unfinished tasks on a node that is down or removed. Their actual state is unknown. */
  readonly lost: readonly Task[];
  /** The tasks in a final state, which will never run again. */
  readonly ended: readonly Task[];
}

export type FindNode = (id: string) => Node | undefined;

/** The task runs and its health check, if any, has passed. */
export function isGood(task: Task): boolean {
  return task.status.state === 'RUNNING' && task.status.healthy;
}

/**
 * Whether a task is running and its health check, if any, has either passed or failed. An unhealthy task counts, because a service may have
 * no task whose check ever passes.
 */
export function isUp(task: Task): boolean {
  return isGood(task) || isFailingCheck(task);
}

/** Whether a task has been assigned to a node, so that an agent may know of it. */
export function isAssigned(task: Task): boolean {
  return compareTaskStates(task.status.state, 'ASSIGNED') >= 0;
}

/** Whether a task must leave its node now, because the node is drained, is evacuating the task before a shutdown, or cannot start it. */
export function isDrained(task: Task, findNode: FindNode): boolean {
  if (task.nodeId === '') return false;
  return (
    findNode(task.nodeId)?.spec.availability === 'DRAIN' || isEvacuated(task, findNode) || isStranded(task, findNode)
  );
}

/**
 * Whether a task's start may hang on a sick node, and another node can take over without waiting for the task's end. The start may still go
 * on later, so that excludes a task that must run alone: one with data or a migration, a member of a group, or one whose outage policy says so.
 */
function isStranded(task: Task, findNode: FindNode): boolean {
  return (
    compareTaskStates(task.status.state, 'RUNNING') < 0 &&
    task.slot !== 0 &&
    mayHang(findNode(task.nodeId)) &&
    writableMountsOf(task).length === 0 &&
    optionsOf(task).outagePolicy === 'OUTAGE_REPLACE' &&
    optionsOf(task).memberOf === undefined &&
    (!hasSharedHooks(task) || skipsHooks(task))
  );
}

/** The task's host is shutting down, and the task is marked to move before that. */
export function isEvacuated(task: Task, findNode: FindNode): boolean {
  return task.leaving && isShuttingDown(findNode(task.nodeId));
}

function isLost(task: Task, findNode: FindNode): boolean {
  return task.nodeId !== '' && (findNode(task.nodeId)?.status.state ?? 'DOWN') === 'DOWN';
}

/** Orders tasks from newest to oldest. Of tasks created in the same millisecond, the task in the earlier state counts as newer. */
function newestFirst(a: Task, b: Task): number {
  return (
    b.createdAtMs - a.createdAtMs ||
    compareTaskStates(a.status.state, b.status.state) ||
    compareTaskStates(a.desiredState, b.desiredState) ||
    (a.id < b.id ? -1 : 1)
  );
}

export function describeSlot(tasks: readonly Task[], findNode: FindNode): Slot {
  const sorted = tasks.toSorted(newestFirst);
  const alive = sorted.filter((task) => !isFinal(task.status.state));
  const present = alive.filter((task) => !isLost(task, findNode));
  const number = sorted[0]?.slot ?? 0;
  return {
    number,
    nodeId: number === 0 ? (sorted[0]?.nodeId ?? '') : '',
    tasks: sorted,
    runners: present.filter(isWanted),
    stopping: present.filter((task) => !isWanted(task) && !isStranded(task, findNode)),
    lost: alive.filter((task) => isLost(task, findNode)),
    ended: sorted.filter((task) => isFinal(task.status.state)),
  };
}

export function emptySlot(number: number, nodeId: string): Slot {
  return { number, nodeId, tasks: [], runners: [], stopping: [], lost: [], ended: [] };
}

/** Groups a service's tasks into slots by replica number, or by node for a global service. The slots are sorted by replica number. */
export function groupSlots(tasks: readonly Task[], findNode: FindNode): Slot[] {
  const groups = Map.groupBy(tasks, (task) => (task.slot === 0 ? task.nodeId : task.slot));
  return [...groups.values()].map((group) => describeSlot(group, findNode)).toSorted((a, b) => a.number - b.number);
}
