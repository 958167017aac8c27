import { setTimeout as sleep } from 'node:timers/promises';
import { AppError, connect, type Credentials, type ErrorCode } from '../../proto/rpc/index.ts';

/** Longer than an election takes: until then a healthy cluster may answer nothing. */
const waitLimitMs = 4000;
const pauseMs = 200;

/** A manager refuses so when a majority has told it that this node, or itself, is no manager any more: the cluster goes on. */
const disowning: readonly ErrorCode[] = ['forbidden', 'failedPrecondition'];

/** The first of these managers to show that a majority still stands behind a leader; undefined when none does in time. */
export async function findAnsweringManager(
  addresses: readonly string[],
  credentials: Credentials,
): Promise<string | undefined> {
  const found = new AbortController();
  const signal = AbortSignal.any([found.signal, AbortSignal.timeout(waitLimitMs)]);
  try {
    return await Promise.any(addresses.map((address) => untilAnswered(address, credentials, signal)));
  } catch {
    return undefined;
  } finally {
    found.abort();
  }
}

/** Managers answer questions only with the consent of a majority. Rejects when the signal aborts. */
async function untilAnswered(address: string, credentials: Credentials, signal: AbortSignal): Promise<string> {
  const client = connect('Control', { address, credentials });
  try {
    for (;;) {
      try {
        await client.get({ kind: 'CLUSTER', reference: '' }, { signal });
        return address;
      } catch (error) {
        if (error instanceof AppError && disowning.includes(error.code)) return address;
      }
      await sleep(pauseMs, undefined, { signal });
    }
  } finally {
    client.close();
  }
}

/** Asks one manager after the other; an answer that refuses counts, silence does not. */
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
