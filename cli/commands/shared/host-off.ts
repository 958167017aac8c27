import { Option } from 'commander';
import { retry } from '../../../proto/base/retry.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { note, type Io } from '../../base/io.ts';

/**
 * How long to retry while other nodes still report a host as reachable. Their reports show a host that was switched off within two report
 * periods.
 */
const probeWait = { attemptsMax: 6, delayMs: 2000 };
const stoppedFlag = '--tasks-are-stopped';

export function tasksAreStoppedOption(): Option {
  return new Option(stoppedFlag, 'confirm that a node which is down runs no container on the data');
}

/** Repeats a change of a volume's owner for a while, if it is refused because other nodes still reach the previous owner's host. */
export async function untilHostIsOff<T>(io: Io, change: () => Promise<T>, flag = stoppedFlag): Promise<T> {
  const isRetryable = (error: unknown): boolean => toAppError(error).reason === 'hostReachable';
  const onRetry = (_error: unknown, attempt: number): void => {
    if (attempt === 1) note(io, 'waiting until no node reaches the host of the current copy');
  };
  try {
    return await retry({ ...probeWait, clock: io.clock, signal: io.signal, isRetryable, onRetry }, () => change());
  } catch (error) {
    if (!isRetryable(error)) throw error;
    throw new AppError(
      'hostReachable',
      `${toAppError(error).message}; switch it off, or stop its containers and add ${flag}`,
    );
  }
}
