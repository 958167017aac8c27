import { isAdoptable } from '../../../proto/model/cluster/outage.ts';
import { compareTaskStates, isWanted, type Node, type Task } from '../../../proto/model/index.ts';
import { isFailingCheck } from '../../../proto/model/services/task-status.ts';

/** Whether a task should get traffic: it is running and healthy, it is meant to keep running, and its node is not down. */
export function isServing(task: Task | undefined, node: Node | undefined): boolean {
  return (
    task?.status.state === 'RUNNING' &&
    task.status.healthy &&
    compareTaskStates(task.desiredState, 'RUNNING') <= 0 &&
    node?.status.state !== 'DOWN'
  );
}

/** Whether a task's process is running while its health check is failing or has not passed yet. */
export function isStarting(task: Task | undefined, node: Node | undefined): boolean {
  return (
    task !== undefined &&
    ((task.status.state === 'STARTING' && task.status.pid !== 0) || isFailingCheck(task)) &&
    compareTaskStates(task.desiredState, 'RUNNING') <= 0 &&
    node?.status.state !== 'DOWN'
  );
}

/** Whether a task has started, its node is down, and the task will be stopped even if the node returns. */
export function isWrittenOff(task: Task | undefined, node: Node | undefined): boolean {
  if (task?.status.state !== 'STARTING' && task?.status.state !== 'RUNNING') return false;
  return node?.status.state === 'DOWN' && !isWanted(task) && !isAdoptable(task);
}
