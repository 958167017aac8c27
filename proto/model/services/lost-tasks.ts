/** What a wait for a service makes of its tasks on nodes that are down. */
import { isGlobal, isJob, isUpToDate, type Node, type Service, type Task } from '../index.ts';
import { judgeStop } from './stop-rule.ts';
import { isActive } from './task-status.ts';

type FindNode = (id: string) => Node | undefined;

/**
 * The tasks by which a service's convergence is judged. A replica on a node that is down is evicted, but a global service's task stays
 * active there until the node returns. It is left out unless the service has no other.
 */
export function judgedTasks({ spec: { mode } }: Service, tasks: readonly Task[], findNode: FindNode): readonly Task[] {
  if (!isGlobal(mode) || isJob(mode)) return tasks;
  const present = tasks.filter((task) => !isActive(task) || findNode(task.nodeId)?.status.state !== 'DOWN');
  return present.some(isActive) ? present : tasks;
}

/** Names a node that may still run an earlier version, although `judgedTasks` leaves its task out. Empty if there is none. */
export function lostTaskWarning(service: Service, tasks: readonly Task[], findNode: FindNode): string {
  const judged = judgedTasks(service, tasks, findNode);
  if (judged.length === tasks.length) return '';
  const outdated = [...new Set(tasks).difference(new Set(judged))].filter((task) => !isUpToDate(task, service));
  return judgeStop(service.spec.name, outdated, findNode).warning;
}
