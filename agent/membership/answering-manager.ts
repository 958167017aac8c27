import { type Clock } from '../../proto/base/index.ts';
import { retry } from '../../proto/base/retry.ts';
import { AppError, connect, type Credentials, type ErrorCode } from '../../proto/rpc/index.ts';

/** How long to wait for another manager to answer. It is longer than an election, during which a healthy cluster may not answer. */
const waitLimitMs = 4000;
const pauseMs = 200;

/** The error codes with which a working cluster says that this node, or the node that was asked, is no longer a manager. */
const demotionCodes: readonly ErrorCode[] = ['forbidden', 'failedPrecondition'];

/**
 * Throws if another manager still has a quorum, so that a recovery does not create a second cluster. If none answers, this manager has no
 * quorum either, or is the only one.
 */
export async function refuseSecondCluster(
  addresses: readonly string[],
  credentials: Credentials,
  clock: Clock,
): Promise<void> {
  const done = new AbortController();
  const cancelTimeout = clock.after(waitLimitMs, () => done.abort());
  const probes = addresses.map((address) => untilAnswered(address, credentials, clock, done.signal));
  const answering = await Promise.any(probes).catch(() => undefined);
  cancelTimeout();
  done.abort();
  if (answering === undefined) return;
  throw new AppError(
    'failedPrecondition',
    `the cluster does not need recovery: the manager at ${answering} is still serving it. To split this node off as a separate cluster, run ` +
      '`tsctl cluster recover --force`',
  );
}

/** Retries a read until the manager answers, which it does only with a quorum. Rejects when the signal aborts. */
async function untilAnswered(
  address: string,
  credentials: Credentials,
  clock: Clock,
  signal: AbortSignal,
): Promise<string> {
  const client = connect('Control', { address, credentials });
  const isRetryable = (error: unknown): boolean => !(error instanceof AppError && demotionCodes.includes(error.code));
  try {
    await retry({ clock, signal, attemptsMax: Infinity, delayMs: pauseMs, isRetryable }, () =>
      client.get({ kind: 'CLUSTER', reference: '' }, { signal }),
    );
    return address;
  } catch (error) {
    if (isRetryable(error)) throw error;
    return address;
  } finally {
    client.close();
  }
}

/** Whether the manager can follow no leader, because its history has diverged from that of the others. False if it does not answer. */
export async function hasDiverged(address: string, credentials: Credentials): Promise<boolean> {
  const client = connect('RaftTransport', { address, credentials });
  const history = await client.getHistory({}, { timeoutMs: waitLimitMs }).catch(() => undefined);
  client.close();
  return history?.hasDiverged === true;
}

/** Tries each manager until one responds, even with an error. */
export async function firstThatAnswers<T>(
  addresses: readonly string[],
  ask: (address: string) => Promise<T>,
): Promise<T> {
  let last = new AppError('invalid', 'no manager address was given');
  for (const address of addresses) {
    try {
      return await ask(address);
    } catch (error) {
      if (!(error instanceof AppError) || !['unavailable', 'timeout'].includes(error.code)) throw error;
      last = new AppError('unavailable', `manager ${address} is unreachable: ${error.message}`, error);
    }
  }
  throw last;
}
