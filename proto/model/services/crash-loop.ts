import type { Task } from '../objects.ts';
import { isFinal, isWanted } from './task-state.ts';
import { isFrozen } from './task-status.ts';

/**
 * The number of consecutive early failures at which a slot is in a crash loop. By then, a deploy has already judged the service as failed.
 */
export const crashLoopFailuresMin = 3;

/** How long a task must stay healthy to end its slot's series of crashes. */
export const stableRunMs = 30_000;

/** Whether the task is the current attempt of a slot that keeps failing. */
export function isInCrashLoop(task: Task): boolean {
  return (
    (task.crashes ?? 0) >= crashLoopFailuresMin && isWanted(task) && !isFinal(task.status.state) && !isFrozen(task)
  );
}

/**
 * `4 failures in a row; next start in 20s`, or undefined for a task that is not in a crash loop.
 * Messages avoid the word "crash", because tasks that never started count too, as after a failed pull.
 */
export function describeCrashLoop(task: Task, nowMs: number): string | undefined {
  if (!isInCrashLoop(task)) return undefined;
  const waitSeconds = task.desiredState === 'TASK_READY' ? Math.ceil((task.notBeforeMs - nowMs) / 1000) : 0;
  return `${task.crashes} failures in a row${waitSeconds > 0 ? `; next start in ${waitSeconds}s` : ''}`;
}
