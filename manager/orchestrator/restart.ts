import type { RestartPolicy } from '../../proto/gen/tallship/v1/RestartPolicy.ts';
import { crashLoopFailuresMin, stableRunMs } from '../../proto/model/services/crash-loop.ts';
import { isFinal, isWanted, type Task } from '../../proto/model/index.ts';
import { mayRestart, wasInterrupted } from '../../proto/model/services/restart-policy.ts';
import { hasFailed } from '../../proto/model/services/task-status.ts';
import type { Slot } from './slot.ts';

const delayMsDefault = 5000;

/** The delay of a crash loop grows from at least `baseMsMin` up to `msMax`. */
const backoff = { baseMsMin: 100, msMax: 60_000 };

/** The longest time between two crashes of a crash loop, unless the configured delay is longer. */
export const crashPeriodMsMax = stableRunMs + backoff.msMax;

/**
 * Returns the delay before a restart, which doubles with each crash of a crash loop. A policy with `maxAttempts` always uses its configured
 * delay, because a longer delay would spread the attempts beyond its `window`.
 */
export function delayOf(policy: RestartPolicy, crashes: number): number {
  const delayMs = policy.delayMs ?? delayMsDefault;
  if (crashes < crashLoopFailuresMin || policy.maxAttempts > 0) return delayMs;
  const grownMs = Math.max(delayMs, backoff.baseMsMin) * 2 ** (crashes - crashLoopFailuresMin + 1);
  return Math.max(delayMs, Math.min(grownMs, backoff.msMax));
}

/**
 * How many of the slot's tasks in a row have failed early, up to and including this task. A task that was stopped or lost with its node has
 * not crashed.
 */
export function crashesUntil(task: Task): number {
  const { state, goodSinceMs, atMs } = task.status;
  if (!isFinal(state)) return task.crashes ?? 0;
  const wasStable = goodSinceMs !== 0 && atMs - goodSinceMs >= stableRunMs;
  return hasFailed(task) && isWanted(task) && !wasStable ? (task.crashes ?? 0) + 1 : 0;
}

/** Returns when a slot whose task has ended may start again, or undefined if the restart policy forbids a restart. */
export function restartTime(slot: Slot, policy: RestartPolicy, crashes: number): number | undefined {
  const newest = slot.ended[0];
  if (newest === undefined || wasInterrupted(newest)) return 0;
  return mayRestart(newest, policy) ? newest.status.atMs + delayOf(policy, crashes) : undefined;
}
