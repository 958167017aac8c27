/** What a service's status, and a wait for it, make of its tasks on nodes that are down. */
import { isUpToDate, type Node, type Service, type Task } from '../index.ts';
import { judgeStop } from './stop-rule.ts';
import { isActive } from './task-status.ts';

type FindNode = (id: string) => Node | undefined;

/** Whether a task counts as active only because its node is down, and reports nothing new. */
export function isActiveOnDownNode(task: Task, findNode: FindNode): boolean {
  return isActive(task) && findNode(task.nodeId)?.status.state === 'DOWN';
}

/** The tasks that count. A replica on a node that is down is evicted, but a global service's task stays active there until the node returns. */
export function presentTasks(service: Service, tasks: readonly Task[], findNode: FindNode): readonly Task[] {
  return service.spec.mode === 'GLOBAL' ? tasks.filter((task) => !isActiveOnDownNode(task, findNode)) : tasks;
}

/** The tasks by which convergence is judged. A wait goes on for a node that is down if no other node runs or has completed the service. */
export function judgedTasks(service: Service, tasks: readonly Task[], findNode: FindNode): readonly Task[] {
  const present = presentTasks(service, tasks, findNode);
  const counts = (task: Task): boolean =>
    isActive(task) || (task.status.state === 'COMPLETE' && isUpToDate(task, service));
  return present.some(counts) ? present : tasks;
}

/** Names a node that is down, and may still run an earlier version of a global service. Empty if there is none. */
export function lostTaskWarning(service: Service, tasks: readonly Task[], findNode: FindNode): string {
  if (service.spec.mode !== 'GLOBAL') return '';
  const outdated = tasks.filter((task) => !isUpToDate(task, service));
  return judgeStop(service.spec.name, outdated, findNode).warning;
}
