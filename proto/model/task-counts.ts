import type { TaskCounts } from '../gen/tallship/v1/TaskCounts.ts';
import type { Service, Task } from './objects.ts';
import { compareTaskStates, isFinal } from './task-state.ts';

/** The counters of its service that a task adds to. */
export function countersOf({ desiredState, status: { state }, specVersion }: Task): string[] {
  if (state === 'COMPLETE') return [`completed ${specVersion}`];
  if (isFinal(state) || compareTaskStates(desiredState, 'RUNNING') > 0) return [];
  return state === 'RUNNING' ? ['desired', 'running'] : ['desired'];
}

export function taskCountsOf({ specVersion }: Service, count: (counter: string) => number): TaskCounts {
  return { running: count('running'), desired: count('desired'), completed: count(`completed ${specVersion}`) };
}
