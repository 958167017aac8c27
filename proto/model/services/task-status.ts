import { taskFaultOf } from '../health/recorded-faults.ts';
import type { Task } from '../objects.ts';
import { compareTaskStates, isFinal } from './task-state.ts';

/** Whether the task has not ended, and the orchestrator still wants it to run. */
export function isActive({ desiredState, status }: Task): boolean {
  return compareTaskStates(desiredState, 'RUNNING') <= 0 && !isFinal(status.state);
}

/**
 * Whether the task has been assigned to a node and has not ended. Its node ID does not tell, because a global service's task names its node
 * before the scheduler has accepted it.
 */
export function isOnNode({ status }: Task): boolean {
  return compareTaskStates(status.state, 'ASSIGNED') >= 0 && !isFinal(status.state);
}

export function isServing({ desiredState, status }: Task): boolean {
  return desiredState === 'RUNNING' && status.state === 'RUNNING' && status.healthy;
}

/**
 * Whether the task is running and fails its health check. Only a Compose service leaves such a task running: if its check has never passed,
 * or if it would not be replaced.
 */
export function isFailingCheck({ status }: Task): boolean {
  return status.state === 'RUNNING' && status.checkFailure !== undefined;
}

/** Whether the task's container is paused, as it is during `tsctl commit`, or held. Such a task also counts as failing its check. */
export function isFrozen({ status }: Task): boolean {
  const kind = taskFaultOf(status)?.kind;
  return !isFinal(status.state) && (kind === 'paused' || kind === 'held');
}

/** Whether the task's container was stopped, and the task waits for a command to start it. */
export function isHeld({ status }: Task): boolean {
  return !isFinal(status.state) && taskFaultOf(status)?.kind === 'held';
}

/** When a task began to fail its check. A pause does not change the state, so the task's last change stands for its start. */
export function failingSinceMs(task: Task): number {
  return isFrozen(task) ? task.updatedAtMs : task.status.atMs;
}

export function hasFailed({ status }: Task): boolean {
  return status.state === 'FAILED' || status.state === 'REJECTED';
}

/** Whether the task waits for an address, or for a node that the scheduler could not find. Older managers do not report the latter. */
export function isUnplaced({ status }: Task): boolean {
  return status.state === 'NEW' || (status.state === 'PENDING' && status.blocked !== false);
}

/**
 * The key of a task's slot. It is the slot number for a replica, which may move between nodes, and the node ID for a global service's task.
 */
export function slotOf({ slot, nodeId }: Task): string | number {
  return slot || nodeId;
}
