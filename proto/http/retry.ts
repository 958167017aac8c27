/** Repeats a request to a server outside the cluster. Background work repeats itself through its reconciler instead. */
import { codesOf, isCertificateCode } from '../base/cause.ts';
import type { Clock } from '../base/index.ts';
import { backoffMs, sleep, systemClock } from '../base/index.ts';
import { AppError, toAppError } from '../rpc/error.ts';

export interface RetryOptions {
  readonly attempts: number;
  readonly signal?: AbortSignal | undefined;
  readonly clock: Clock;
  /** By default, network and server failures are retried. */
  readonly isRetryable?: (error: unknown) => boolean;
}

const backoff = { firstMs: 200, maxMs: 5000 };
/** The outage that a request survives, and the attempts that span it if each fails at once. */
const outageMs = 10_000;
export const outageAttempts = 7;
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
  { attempts, signal, clock, isRetryable = isTransient }: RetryOptions,
): Promise<void> {
  signal?.throwIfAborted();
  const header = error instanceof TransientError ? error.retryAfter : '';
  const askedMs = (/^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - clock.now()) || 0;
  if (attempt < attempts && askedMs <= retryAfterMsMax && isRetryable(error) && !isMisconfigured(error))
    return sleep(clock, Math.max(backoffMs(backoff, attempt - 1), askedMs), signal);
  if (askedMs <= 0) throw error;
  throw new AppError('unavailable', `${toAppError(error).message} (retry after ${Math.ceil(askedMs / 1000)} s)`);
}

interface OutageOptions extends Partial<RetryOptions> {
  /** The caller can do without the server, and so does not wait for the end of an outage. */
  readonly isOptional?: boolean | undefined;
}

/** Retries network and server failures `attempts` times, and for the length of a short outage. Other errors are final. */
export async function withRetry<T>(options: OutageOptions, work: () => Promise<T>): Promise<T> {
  const { attempts = 1, clock = systemClock, isOptional = false } = options;
  let failedAtMs: number | undefined;
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      failedAtMs ??= clock.now();
      const isShort = !isOptional && clock.now() - failedAtMs < outageMs;
      // A connection timeout has already taken long enough.
      const usual = error instanceof AppError && error.code === 'timeout' ? 1 : attempts;
      await waitToRetry(error, attempt, { ...options, attempts: isShort ? outageAttempts : usual, clock });
    }
  }
}

/** Whether the output of a program such as git, ssh or restic tells of a network failure that may pass. */
export function tellsOfOutage(output: string): boolean {
  return /connection (refused|reset|timed out)|(failed to|couldn't) connect|no route to host|network is unreachable|(i\/o|handshake) timeout|temporary failure|server misbehaving|could not resolve host:|early EOF|returned error: 50[234]|bad gateway|service unavailable/i.test(
    output,
  );
}

/** The name does not exist, or the server's certificate is rejected. */
function isMisconfigured(error: unknown): boolean {
  return codesOf(error).some(
    (code) => ['ENOTFOUND', 'ERR_INVALID_URL', 'ERR_INVALID_PROTOCOL'].includes(code) || isCertificateCode(code),
  );
}

export function isTransient(error: unknown): boolean {
  if (error instanceof AppError) return error.code === 'unavailable' || error.code === 'timeout';
  // Local errors, such as a full disk, are not fixed by a retry.
  return !['ENOSPC', 'EDQUOT', 'EROFS', 'ENOENT', 'EACCES', 'EIO', 'ABORT_ERR'].includes(codesOf(error)[0] ?? '');
}
