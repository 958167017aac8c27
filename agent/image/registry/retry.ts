import type { Clock } from '../../../proto/base/index.ts';
import { backoffMs, sleep } from '../../../proto/base/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { hasErrorCode } from '../../host/index.ts';

export interface RetryOptions {
  readonly attempts: number;
  readonly signal?: AbortSignal | undefined;
  readonly clock: Clock;
}

const backoff = { firstMs: 200, maxMs: 5000 };
/** A server that asks for a longer wait is not retried: the user is better served by the error. */
const retryAfterMsMax = 60_000;

export function isTransientStatus(status: number): boolean {
  return status >= 500 || status === 429 || status === 408;
}

/** A response that is worth retrying, with its `Retry-After` header. */
export class TransientError extends AppError {
  readonly retryAfter: string;

  constructor(message: string, retryAfter = '') {
    super('unavailable', message);
    this.retryAfter = retryAfter;
  }
}

/**
 * Waits after a failed attempt, counted from 1: by exponential backoff, or as long as `Retry-After` asks (RFC 9110, section 10.2.3).
 * Throws the error instead if it is final.
 */
export async function waitToRetry(
  error: unknown,
  attempt: number,
  { attempts, signal, clock }: RetryOptions,
): Promise<void> {
  signal?.throwIfAborted();
  const header = error instanceof TransientError ? error.retryAfter : '';
  const askedMs = (/^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - clock.now()) || 0;
  if (attempt < attempts && askedMs <= retryAfterMsMax && isTransient(error))
    return sleep(clock, Math.max(backoffMs(backoff, attempt - 1), askedMs), signal);
  if (askedMs <= 0) throw error;
  throw new AppError('unavailable', `${toAppError(error).message} (retry after ${Math.ceil(askedMs / 1000)} s)`);
}

/** Retries network and server failures. Other errors are final. */
export async function withRetry<T>(options: RetryOptions, work: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      // A connection timeout has already taken long enough.
      const isTimeout = error instanceof AppError && error.code === 'timeout';
      await waitToRetry(error, isTimeout ? options.attempts : attempt, options);
    }
  }
}

export function isTransient(error: unknown): boolean {
  if (error instanceof AppError) return error.code === 'unavailable' || error.code === 'timeout';
  // Local errors, such as a full disk, are not fixed by a retry.
  return !hasErrorCode(error, 'ENOSPC', 'EDQUOT', 'EROFS', 'ENOENT', 'EACCES', 'EIO', 'ABORT_ERR');
}
