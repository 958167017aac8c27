import type { Clock } from '../../proto/base/clock.ts';
import { AppError } from '../../proto/rpc/error.ts';

/** Returns the result of `work`, or throws `timeout` after `limitMs`. It does not cancel `work`. `what` names the work in the error. */
export async function withDeadline<T>(clock: Clock, limitMs: number, what: string, work: Promise<T>): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>();
  const expire = (): void => reject(new AppError('timeout', `${what} did not finish within ${limitMs / 1000}s`));
  const cancel = clock.after(limitMs, expire, 'deadline');
  try {
    return await Promise.race([work, promise]);
  } finally {
    cancel();
  }
}
