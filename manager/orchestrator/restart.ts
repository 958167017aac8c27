import type { RestartPolicy } from '../../proto/gen/tallship/v1/RestartPolicy.ts';
import { isFinal, isWanted, type Task } from '../../proto/model/index.ts';
import type { Slot } from './slot.ts';

const delayMsDefault = 5000;
/** Attempts that are recorded. A policy that allows more never gives up. */
const attemptsMax = 1000;

export function delayOf(policy: RestartPolicy): number {
  return policy.delayMs ?? delayMsDefault;
}

function failed(task: Task): boolean {
  return task.status.state !== 'COMPLETE' || (task.status.exitCode ?? 0) !== 0;
}

/**
 * When the slot of an ended task may run again; undefined when its policy gives it up. Attempts are counted back from the end of the
 * newest one, so that a slot once given up stays so.
 */
export function restartTime(slot: Slot, policy: RestartPolicy): number | undefined {
  const newest = slot.ended[0];
  if (newest === undefined) return 0;
  // A task that was told to stop has not failed.
  if (!isWanted(newest) || newest.status.state === 'ORPHANED') return 0;
  if (policy.condition === 'RESTART_NONE') return undefined;
  if (policy.condition === 'RESTART_ON_FAILURE' && !failed(newest)) return undefined;
  if (policy.maxAttempts > 0 && attemptsUntil(newest, policy).length > policy.maxAttempts) return undefined;
  return newest.status.atMs + delayOf(policy);
}

/**
 * The end times of the slot's attempts that count against the policy, up to this task's own. Each task carries those
 * of its predecessors, so that the slot's history need not keep them all, nor the hosts their containers.
 */
export function attemptsUntil(task: Task, { maxAttempts, windowMs }: RestartPolicy): number[] {
  if (maxAttempts === 0) return [];
  const own = isFinal(task.status.state) && isWanted(task) ? [task.status.atMs] : [];
  const sinceMs = windowMs === 0 ? 0 : task.status.atMs - windowMs;
  return [...task.attemptsAtMs, ...own].filter((atMs) => atMs >= sinceMs).slice(-attemptsMax);
}
