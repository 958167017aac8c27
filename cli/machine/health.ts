import type { Node, Task } from '../../proto/model/index.ts';
import { isServing } from '../../proto/model/task-status.ts';

export function nodeProblem({ description: { hostname }, status, spec, manager }: Node): string | undefined {
  if (status.state !== 'READY') return `${hostname} is not ready${status.message && ` (${status.message})`}`;
  const isVoting = manager?.voter === true && manager.reachability !== 'UNREACHABLE';
  return spec.role === 'MANAGER' && !isVoting ? `the manager on ${hostname} is not voting` : undefined;
}

/** Names a task that was serving and has neither continued, been replaced, completed nor been removed. */
export function taskProblem(before: readonly Task[], now: readonly Task[]): string | undefined {
  const slotOf = ({ serviceName, slot, nodeId }: Task): string => `${serviceName}.${slot || nodeId}`;
  const wanted = now.filter(({ desiredState }) => desiredState !== 'REMOVE');
  const slots = Map.groupBy(wanted, slotOf);
  for (const task of before.filter(isServing)) {
    const tasks = slots.get(slotOf(task)) ?? [];
    const latest = tasks.toSorted((a, b) => b.createdAtMs - a.createdAtMs)[0];
    if (latest === undefined || latest.status.state === 'COMPLETE' || tasks.some(isServing)) continue;
    const state = latest.status.state === 'RUNNING' ? 'not healthy' : latest.status.state.toLowerCase();
    return `task ${slotOf(task)} is ${state}; see \`tsctl service ps ${task.serviceName}\``;
  }
  return undefined;
}
