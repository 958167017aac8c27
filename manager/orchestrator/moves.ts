/** Decides how long a task keeps running while a drain or a rebalance moves its slot to another node. */
import { isFinal, joinedServicesOf, type Task } from '../../proto/model/index.ts';
import { hasFailed, isFailingCheck } from '../../proto/model/services/task-status.ts';
import { isDrained, isUp, type Slot } from './slot.ts';
import type { SuccessionContext } from './updates/succession.ts';

/** How long a move waits to prepare another replacement if the restart policy allows no further attempt. */
export const preparationRetryMs = 60_000;
/** How long the replacement in an automatic rebalance may take to become healthy. */
const rebalanceMsMax = 15 * 60_000;

/**
 * The task that keeps running until its replacement on another node is prepared. A task that is tied to its node's data or to another
 * container does not qualify, because its replacement cannot be prepared elsewhere.
 */
export function movingTaskOf(
  tasks: readonly Task[],
  { isDirty, outage, findNode }: SuccessionContext,
): Task | undefined {
  return tasks.find(
    (task) =>
      isUp(task) &&
      !isDirty(task) &&
      outage.pinOf(task) === undefined &&
      // A task with data may be leaving because it writes to the wrong copy.
      (isDrained(task, findNode) || !task.leaving || !outage.mayWriteData(task)) &&
      joinedServicesOf(task.spec.container).length === 0,
  );
}

/** Whether a slot's task was lost with its node while its replacements could not be prepared. Their failures must not end the slot. */
export function wasLostWhileMoving({ tasks, lost, ended: [last] }: Slot): boolean {
  const ran = tasks.find(({ status }) => status.containerId !== '');
  return (
    ran !== undefined &&
    lost.includes(ran) &&
    last?.desiredState === 'TASK_READY' &&
    last.specVersion === ran.specVersion
  );
}

/** Why a task that should move still runs, if that is because its last replacement has failed. */
export function explainFailedMove(
  task: Task,
  { ended: [last] }: Slot,
  { findNode }: SuccessionContext,
): string | undefined {
  if (last === undefined || last.createdAtMs <= task.createdAtMs || !hasFailed(last)) return undefined;
  if (!task.leaving && !isDrained(task, findNode)) return undefined;
  return `waiting for a replacement, because the last one failed: ${last.status.error || last.status.message}`;
}

/** Cancels a slot's automatic rebalance if the replacement does not become healthy, or the spec has changed. Returns whether it did. */
export function cancelFailedRebalance(slot: Slot, { findNode, isDirty, plan, nowMs }: SuccessionContext): boolean {
  const task = slot.runners.find(({ rebalancedAtMs }) => rebalancedAtMs !== undefined);
  if (task?.rebalancedAtMs === undefined || isDrained(task, findNode)) return false;
  const { rebalancedAtMs } = task;
  const replacements = slot.tasks.filter((other) => other !== task && other.createdAtMs >= rebalancedAtMs);
  const isStuck = (other: Task): boolean =>
    !slot.runners.includes(other) || other.status.blocked === true || isFailingCheck(other);
  if (!isDirty(task) && !replacements.some(isStuck) && !plan.isDue(rebalancedAtMs + rebalanceMsMax, nowMs))
    return false;
  // Leave no replacement in the slot, where its failure would count against the restart policy.
  for (const { id, status } of replacements)
    plan.add(
      isFinal(status.state) ? { type: 'forget', taskId: id } : { type: 'stop', taskId: id, desiredState: 'REMOVE' },
    );
  plan.add({ type: 'stay', taskId: task.id });
  return true;
}
