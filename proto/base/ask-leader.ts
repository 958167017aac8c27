/** Reaches the leader without the session, for leases that are shorter than the session takes to notice a lost leader. */
import { sleep, type Clock } from './clock.ts';

export interface AskOptions<Manager, Response> {
  /** Is asked alone at first. */
  readonly likely: Manager | undefined;
  readonly managers: () => readonly Manager[];
  /** Fails on a manager that does not lead. */
  readonly ask: (manager: Manager, signal: AbortSignal) => Promise<Response>;
  /** The wait before the managers are asked again. */
  readonly retryMs: number;
  readonly uptimeMs: () => number;
  readonly clock: Clock;
}

export interface Answer<Manager, Response> {
  readonly leader: Manager;
  readonly response: Response;
  /** The uptime before the request that was answered. */
  readonly sentMs: number;
}

/** A manager that has yet to answer is asked again only after this, because it may be overloaded. */
const unansweredMs = 1500;

/**
 * A leader that has lost power answers nothing, so after a short wait every manager is asked, again and again. Only the first answer is
 * used: a later one could be older.
 */
export async function askLeader<Manager, Response>(
  { likely, managers, ask, retryMs, uptimeMs, clock }: AskOptions<Manager, Response>,
  stopped: AbortSignal,
): Promise<Answer<Manager, Response>> {
  const answered = new AbortController();
  const signal = AbortSignal.any([stopped, answered.signal]);
  let answer: Answer<Manager, Response> | undefined;
  const pendingSinceMs = new Map<Manager, number>();
  const askOne = async (manager: Manager): Promise<void> => {
    if (uptimeMs() - (pendingSinceMs.get(manager) ?? -Infinity) < unansweredMs) return;
    const sentMs = uptimeMs();
    pendingSinceMs.set(manager, sentMs);
    const response = await ask(manager, signal).finally(() => pendingSinceMs.delete(manager));
    if (signal.aborted) return;
    answer = { leader: manager, response, sentMs };
    answered.abort();
  };
  for (let targets = likely === undefined ? managers() : [likely]; ; targets = managers()) {
    for (const manager of targets) askOne(manager).catch(() => undefined);
    await sleep(clock, retryMs, signal).catch(() => undefined);
    stopped.throwIfAborted();
    if (answer !== undefined) return answer;
  }
}
