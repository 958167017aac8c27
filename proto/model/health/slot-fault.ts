/** Pure functions that explain why the slots of a service are not serving. */
import { describeCrashLoop } from '../services/crash-loop.ts';
import type { Node, Task } from '../objects.ts';
import { compareTaskStates } from '../services/task-state.ts';
import { hasFailed, isActive, isFrozen, isHeld, isServing, isUnplaced, slotOf } from '../services/task-status.ts';
import { taskFaultOf } from './recorded-faults.ts';
import { suggestOn, type Remedy } from './remedy.ts';

export interface SlotFault {
  /**
   * The kind of fault. `unready` means that the task waits on its node, is paused or held, fails its health check or does not listen on its
   * domain's port.
   */
  readonly kind: 'node-down' | 'unplaced' | 'unready' | 'failed';
  readonly cause: string;
  /** `cause` without the advice on restoring or giving up a node or its data, if it has such advice. */
  readonly fact?: string;
  /** The task that `cause` describes. */
  readonly task: Task;
  /** True if an `unready` task listens on some ports, but not on its domain's port. */
  readonly isPortWrong?: boolean;
  /** The command that resumes an `unready` task whose container is paused or held. */
  readonly resume?: Remedy;
}

interface Context {
  readonly nodeOf: (id: string) => Node | undefined;
  readonly nowMs: number;
  /** Whether the tasks are those of a job, which complete whatever their restart condition is. */
  readonly isJob?: boolean;
}

/**
 * The faults of the slots that are not serving, starting with the slot that has the newest task. A slot that is merely starting, or has
 * completed, has no fault.
 */
export function slotFaults(tasks: readonly Task[], context: Context): SlotFault[] {
  const serving = new Set(tasks.filter(isServing).map(slotOf));
  const others = tasks.filter((task) => task.desiredState !== 'REMOVE' && !serving.has(slotOf(task)));
  const slots = Map.groupBy(
    others.sort((a, b) => b.createdAtMs - a.createdAtMs),
    slotOf,
  );
  return [...slots.values()].flatMap((own) => faultOf(own, context) ?? []);
}

/** Whether a task is unplaced only until its predecessor has stopped, which is part of a normal update. */
export function awaitsPredecessor({ kind, task }: SlotFault): boolean {
  return kind === 'unplaced' && task.storage?.stopFirst === true;
}

function faultOf([task, previous]: readonly Task[], context: Context): SlotFault | undefined {
  if (task === undefined) return undefined;
  const present = presentFault(task, context);
  const failed = isActive(task) ? previous : task;
  if (failed === undefined || !hasFailed(failed) || (!isActive(task) && task.desiredState === 'SHUTDOWN')) {
    // A wait on the node, as for a lease, is part of a normal start. It counts only if it has a fault, or prolongs a failure.
    const isPreparing = present?.kind === 'unready' && compareTaskStates(task.status.state, 'STARTING') < 0;
    return isPreparing && taskFaultOf(task.status) === undefined ? undefined : present;
  }
  const cause = [reasonOf(failed), describeCrashLoop(task, context.nowMs)].filter(Boolean).join('; ');
  return present ?? { kind: 'failed', cause, task: failed };
}

/**
 * What keeps a task from serving now. Every command names this rather than the failures of the slot's earlier tasks. Without `nodeOf`,
 * nodes count as up, and are named by their IDs.
 */
export function presentFault(task: Task, { nodeOf, isJob }: Partial<Context> = {}): SlotFault | undefined {
  const { state, error, blocked, fact } = task.status;
  const waiting = { task, ...(fact !== undefined && { fact }) };
  const node = nodeOf?.(task.nodeId);
  // Skip global tasks (slot 0) here, because a global service has no slot on a node that is down.
  if (node?.status.state === 'DOWN' && task.slot !== 0 && state !== 'COMPLETE')
    return { kind: 'node-down', cause: error || `node ${node.description.hostname} is down`, ...waiting };
  if (isActive(task) && isUnplaced(task) && blocked === true)
    return { kind: 'unplaced', cause: reasonOf(task), ...waiting };
  // An agent reports a task as not healthy, without an error, as soon as its process ends. The exit code follows later, and until then a
  // task that may complete has no fault.
  const isExiting = state === 'RUNNING' && error === '' && task.status.goodSinceMs !== 0;
  const mayComplete = isExiting && (isJob === true || task.spec.restart.condition !== 'RESTART_ANY');
  if (!isActive(task) || isServing(task) || mayComplete || (state !== 'RUNNING' && error === '')) return undefined;
  const host = node?.description.hostname ?? task.nodeId;
  return {
    kind: 'unready',
    cause: error || (isExiting ? 'its container is stopping' : 'its health check fails'),
    task,
    isPortWrong: taskFaultOf(task.status)?.kind === 'port-wrong',
    ...(isFrozen(task) && {
      resume: suggestOn(host, isHeld(task) ? 'start' : 'unpause', task.status.containerId.slice(0, 12)),
    }),
  };
}

function reasonOf({ status }: Task): string {
  return status.error || status.message;
}
