import { setTimeout as sleep } from 'node:timers/promises';
import { AppError, toAppError, UntrustedError } from '../../proto/rpc/index.ts';

/** An election takes about a second; after this long something else is wrong. */
export const waitLimitMs = 30_000;
const firstPauseMs = 50;
const pauseMaxMs = 1000;

/** The manager went away, or ended our call because it is being stopped: another one, or the same one anew, will answer. */
export function isTransient(error: unknown, signal: AbortSignal): boolean {
  if (signal.aborted || error instanceof UntrustedError) return false;
  return error instanceof AppError && ['unavailable', 'cancelled'].includes(error.code);
}

/**
 * Calls again while no manager can answer, as during the election of a leader. Only for calls that may run twice.
 * `onWait` hears once that this takes longer.
 */
export async function withRetries<T>(
  call: (attempt: number) => Promise<T>,
  {
    signal,
    onWait,
    onRetry,
  }: { signal: AbortSignal; onWait?: (reason: string) => void; onRetry?: (error: unknown) => void },
): Promise<T> {
  const giveUpAt = Date.now() + waitLimitMs;
  for (let attempt = 0, pauseMs = firstPauseMs; ; attempt += 1, pauseMs = Math.min(2 * pauseMs, pauseMaxMs)) {
    try {
      return await call(attempt);
    } catch (error) {
      const isConflict = error instanceof AppError && error.code === 'conflict' && !signal.aborted;
      if (!(isTransient(error, signal) || isConflict) || Date.now() > giveUpAt) throw error;
      onRetry?.(error);
      if (attempt === 3) onWait?.(toAppError(error).message);
    }
    await sleep(pauseMs, undefined, { signal });
  }
}
