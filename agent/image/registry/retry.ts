import { setTimeout as delay } from 'node:timers/promises';
import { AppError } from '../../../proto/rpc/error.ts';

export interface RetryOptions {
  readonly attempts: number;
  readonly signal?: AbortSignal | undefined;
  /** Called before each new attempt. */
  readonly onRetry?: (error: unknown, attempt: number) => void;
}

const firstDelayMs = 200;
const delayMsMax = 5_000;
/** A server that asks for a longer wait is not retried: the user is better served by the error. */
const retryAfterMsMax = 60_000;

export function isTransientStatus(status: number): boolean {
  return status >= 500 || status === 429 || status === 408;
}

/** A response that is worth retrying, with the delay of its `Retry-After` header (RFC 9110, section 10.2.3). */
export class TransientError extends AppError {
  readonly retryAfterMs: number;

  constructor(message: string, retryAfter = '') {
    const ms = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now();
    super('unavailable', ms > 0 ? `${message} (retry after ${Math.ceil(ms / 1000)} s)` : message);
    this.retryAfterMs = ms > 0 ? ms : 0;
  }
}

/** Exponential backoff after a failed attempt (counted from 1), or the server's `Retry-After` if that is longer. */
export function retryDelayMs(error: unknown, attempt: number): number {
  const backoffMs = Math.min(delayMsMax, firstDelayMs * 2 ** (attempt - 1));
  return Math.max(backoffMs, error instanceof TransientError ? error.retryAfterMs : 0);
}

/** Retries network and server failures. Other errors are final. */
export async function withRetry<T>(options: RetryOptions, work: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      options.signal?.throwIfAborted();
      // A connection timeout has already taken long enough.
      const isSilent = error instanceof AppError && error.code === 'timeout';
      if (attempt >= options.attempts || isSilent || !isTransient(error)) throw error;
      options.onRetry?.(error, attempt);
      await delay(retryDelayMs(error, attempt), undefined, { signal: options.signal });
    }
  }
}

export function isTransient(error: unknown): boolean {
  if (error instanceof TransientError) return error.retryAfterMs <= retryAfterMsMax;
  if (error instanceof AppError) return error.code === 'unavailable' || error.code === 'timeout';
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  // A full disk or a missing directory on this side does not heal by asking the registry again.
  return !['ENOSPC', 'EDQUOT', 'EROFS', 'ENOENT', 'EACCES', 'EIO', 'ABORT_ERR'].includes(code);
}
