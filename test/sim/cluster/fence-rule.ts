import type { Task } from '../../../proto/model/index.ts';
import { isFenced, needsLease } from '../../../proto/model/cluster/outage.ts';
import { Violation } from '../violation.ts';

/** Takes the running tasks of every host, including hosts that are cut off or have no agent. */
export function findDoubleRun(tasksByHost: readonly (readonly Task[])[]): Violation | undefined {
  const fenced = tasksByHost.flatMap((tasks) => tasks.filter(needsLease));
  if (fenced.length < 2) return undefined;
  for (const [slot, tasks] of Map.groupBy(fenced, (task) => `${task.serviceName}.${task.slot}`)) {
    const hosts = tasks.map(({ nodeId }) => nodeId);
    // A volume's fence lets the tasks of a start-first update share one copy.
    if (tasks.some(isFenced) ? hosts.length > 1 : new Set(hosts).size > 1)
      return new Violation('no fenced service runs twice', `${slot} runs on ${hosts.join(' and ')}`);
  }
  return undefined;
}
