import { compareTaskStates, type Node, type Task } from '../../proto/model/index.ts';

/** The task gets traffic: it runs, is healthy, is meant to keep running, and its node is not down. */
export function isServing(task: Task | undefined, node: Node | undefined): boolean {
  return (
    task?.status.state === 'RUNNING' &&
    task.status.healthy &&
    compareTaskStates(task.desiredState, 'RUNNING') <= 0 &&
    node?.status.state !== 'DOWN'
  );
}

/** The task's process runs, but its health check has not passed yet. */
export function isStarting(task: Task | undefined, node: Node | undefined): boolean {
  return (
    task?.status.state === 'STARTING' &&
    task.status.pid !== 0 &&
    compareTaskStates(task.desiredState, 'RUNNING') <= 0 &&
    node?.status.state !== 'DOWN'
  );
}
