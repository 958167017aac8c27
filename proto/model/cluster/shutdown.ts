import { writableMountsOf } from '../data/data-mounts.ts';
import { isBarred } from '../health/conditions.ts';
import type { Node, Service, Task } from '../objects.ts';
import { optionsOf } from '../services/service-options.ts';

/** How long the cluster waits for a host that was shut down before it starts services without that host's data. */
export const rebootMsMax = 5 * 60_000;

/** Whether the node's host has announced its shutdown, and its agent still runs. */
export function isShuttingDown(node: Node | undefined): boolean {
  return node?.status.state === 'READY' && node.status.shutdown !== undefined;
}

/** Whether the node's host is shutting down, or has been off for less than `rebootMsMax`. */
export function isExpectedBack(node: Node | undefined): boolean {
  return node?.status.shutdown !== undefined && node.status.shutdown.isOverdue !== true;
}

/** Whether the node's host is up, and has announced no shutdown. */
export function isStaying(node: Node | undefined): boolean {
  return node?.status.state === 'READY' && node.status.shutdown === undefined;
}

/** Whether the node's agent was told to exit while its host kept running, and no agent has connected since. */
export function isAgentStopped(node: Node | undefined): boolean {
  return node?.status.exitAnnouncedAtMs !== undefined;
}

/** Whether a node takes tasks at all. A broken pool or socket still bars the tasks that need it. */
export function acceptsTasks(node: Node | undefined): boolean {
  return isStaying(node) && node?.spec.availability === 'ACTIVE' && !isBarred(node);
}

/**
 * The tasks to stop next in a host shutdown: those on which no other task in `tasks` depends. Services in a dependency cycle stop together.
 */
export function nextToStop(tasks: readonly Task[], dependenciesOf: (task: Task) => readonly string[]): readonly Task[] {
  const needed = new Set(tasks.flatMap(dependenciesOf));
  const free = tasks.filter(({ serviceName }) => !needed.has(serviceName));
  return free.length > 0 ? free : tasks;
}

/** Whether the task may keep running while its replacement starts, as it would if its host were only unreachable. */
export function mayOverlap(task: Task, service: Service | undefined): boolean {
  if (service?.spec.mode !== 'REPLICATED' || task.canaryPercent !== undefined) return false;
  const { outagePolicy, disposable, memberOf } = optionsOf(service);
  if (memberOf !== undefined) return false;
  const mayShareData = writableMountsOf(task).length > 0 && !disposable;
  return outagePolicy === 'OUTAGE_REPLACE' && (!mayShareData || service.spec.update.order === 'START_FIRST');
}
