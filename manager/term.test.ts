import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { createLog, type Running } from '../proto/base/index.ts';
import type { Leadership, RaftNode } from './raft/index.ts';
import { followTerms } from './term.ts';

const log = createLog({ component: 'test', level: 'silent' });

/** A Raft member whose leadership the test controls. */
class FakeRaft {
  #listener: (leadership: Leadership) => void = () => undefined;
  #leading = false;
  term = 1;

  readonly member = {
    status: () => ({ leading: this.#leading, term: this.term }) as ReturnType<RaftNode['status']>,
    onLeaderChange: (listener: (leadership: Leadership) => void) => {
      this.#listener = listener;
      return () => (this.#listener = () => undefined);
    },
  };

  lead(leading: boolean): void {
    this.#leading = leading;
    if (leading) this.term += 1;
    this.#listener({ term: this.term, leading, leader: undefined });
  }
}

describe('terms', () => {
  it('never overlap, however fast leadership changes', async () => {
    const raft = new FakeRaft();
    const seen: string[] = [];
    const release = Promise.withResolvers<void>();
    const start = (): Running[] => {
      const { term } = raft;
      seen.push(`start ${term}`);
      return [
        {
          stop: async () => {
            await release.promise;
            seen.push(`stop ${term}`);
          },
        },
      ];
    };
    const terms = followTerms({ raft: raft.member, start, log, onFailure: (error) => assert.fail(error) });
    raft.lead(true);
    // Lets the first term begin.
    await new Promise(setImmediate);
    raft.lead(false);
    raft.lead(true);
    raft.lead(false);
    raft.lead(true);
    release.resolve();
    await terms.stop();
    assert.deepEqual([seen[0], seen[1], seen.length % 2], ['start 2', 'stop 2', 0]);
    for (const [at, word] of seen.entries()) assert.match(word, at % 2 === 0 ? /^start/ : /^stop/);
    raft.lead(true);
    assert.equal(seen.length % 2, 0);
  });

  it('fail as a whole when a component does not start', async () => {
    const raft = new FakeRaft();
    const failure = Promise.withResolvers<Error>();
    const start = (): Running[] => {
      throw new Error('no port');
    };
    const terms = followTerms({ raft: raft.member, start, log, onFailure: failure.resolve });
    raft.lead(true);
    assert.equal((await failure.promise).message, 'no port');
    await terms.stop();
  });
});
