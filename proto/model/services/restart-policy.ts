/** Whether a restart policy lets a slot have another task. The orchestrator decides when. */
import type { RestartPolicy } from '../../gen/tallship/v1/RestartPolicy.ts';
import type { Task } from '../objects.ts';
import { hasFailedMigration } from './pre-start.ts';
import { isFinal, isWanted } from './task-state.ts';

/** The most restart attempts that a task records. A restart policy that allows more attempts than this never gives up. */
const attemptsMax = 1000;

/** Whether an ended task was told to stop, was orphaned or was stopped by its host's shutdown. None of those is a failure. */
export function wasInterrupted(task: Task): boolean {
  return !isWanted(task) || task.status.state === 'ORPHANED' || task.status.state === 'SHUTDOWN';
}

/**
 * Whether an ended task is replaced. The attempt window is counted back from the task's end, so a slot that has used up its attempts stays
 * stopped.
 */
export function mayRestart(task: Task, policy: RestartPolicy): boolean {
  if (wasInterrupted(task)) return true;
  if (hasFailedMigration(task)) return false;
  const hasSucceeded = task.status.state === 'COMPLETE' && (task.status.exitCode ?? 0) === 0;
  if (policy.condition === 'RESTART_NONE' || (policy.condition === 'RESTART_ON_FAILURE' && hasSucceeded)) return false;
  return attemptsUntil(task, policy).length <= policy.maxAttempts;
}

/**
 * Returns the end times of the slot's attempts that count against the restart policy, up to and including this task. Each task stores its
 * predecessors' times, so the old tasks and their containers need not be kept.
 */
export function attemptsUntil(task: Task, { maxAttempts, windowMs }: RestartPolicy): number[] {
  if (maxAttempts === 0) return [];
  const own =
    isFinal(task.status.state) && isWanted(task) && task.status.state !== 'SHUTDOWN' ? [task.status.atMs] : [];
  const sinceMs = windowMs === 0 ? 0 : task.status.atMs - windowMs;
  return [...task.attemptsAtMs, ...own].filter((atMs) => atMs >= sinceMs).slice(-attemptsMax);
}
