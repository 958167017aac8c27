import type { TaskCounts } from '../../gen/tallship/v1/TaskCounts.ts';
import { isInCrashLoop } from './crash-loop.ts';
import type { Service, Task } from '../objects.ts';
import { isGlobal } from './service-mode.ts';
import { compareTaskStates, isFinal, isWanted } from './task-state.ts';
import { hasFailed, isActive, slotOf } from './task-status.ts';

/** How many tasks a service should run. Each node of a global service counts once, even during a replacement or after its task has failed. */
export function desiredCount({ spec }: Pick<Service, 'spec'>, tasks: readonly Task[]): number {
  if (!isGlobal(spec.mode)) return spec.replicas;
  return new Set(tasks.filter((task) => isActive(task) || (isWanted(task) && hasFailed(task))).map(slotOf)).size;
}

/** The names of the service's task counters, such as `running`, that this task adds to. */
export function countersOf(task: Task): string[] {
  const { desiredState, specVersion } = task;
  const { state } = task.status;
  if (state === 'COMPLETE') return [`completed ${specVersion}`];
  if (isFinal(state) || compareTaskStates(desiredState, 'RUNNING') > 0) return [];
  const counters = state === 'RUNNING' ? ['desired', 'running'] : ['desired'];
  return isInCrashLoop(task) ? [...counters, 'crashing'] : counters;
}

export function taskCountsOf({ specVersion }: Service, count: (counter: string) => number): TaskCounts {
  const counts = { running: count('running'), desired: count('desired'), completed: count(`completed ${specVersion}`) };
  const crashing = count('crashing');
  return crashing === 0 ? counts : { ...counts, crashing };
}
