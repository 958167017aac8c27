import type { Log, Running } from '../proto/base/index.ts';
import type { RaftNode } from './raft/index.ts';

export interface TermsOptions {
  readonly raft: Pick<RaftNode, 'onLeaderChange' | 'status'>;
  /** Starts what only the leader runs; the last one started is stopped first. */
  readonly start: () => readonly Running[];
  readonly log: Log;
  /** A leader without its components would do harm by leading: the process has to end. */
  readonly onFailure: (error: Error) => void;
}

/**
 * Starts the leader's components when this manager begins to lead and stops them when it ceases to. One term ends
 * before the next begins.
 */
export function followTerms({ raft, start, log, onFailure }: TermsOptions): Running {
  let components: readonly Running[] = [];
  let last: Promise<void> = Promise.resolve();
  let stopped = false;

  const end = async (): Promise<void> => {
    const running = components;
    components = [];
    const results = await Promise.allSettled(running.toReversed().map((component) => component.stop()));
    for (const result of results) {
      if (result.status === 'rejected') log.error({ err: result.reason }, 'a leader component did not stop cleanly');
    }
  };

  const begin = async (): Promise<void> => {
    await end();
    // The lead may have been lost while the term before was ending.
    const { leading, term } = raft.status();
    if (!leading || stopped) return;
    log.info(`became leader in term ${term}`);
    components = start();
  };

  const next = (step: () => Promise<void>): void => {
    last = last.then(step).catch((error: Error) => onFailure(error));
  };
  const unsubscribe = raft.onLeaderChange(({ leading }) => next(leading ? begin : end));
  if (raft.status().leading) next(begin);

  return {
    async stop() {
      stopped = true;
      unsubscribe();
      next(end);
      await last;
    },
  };
}
