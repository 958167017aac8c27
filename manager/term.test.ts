import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { createLog, VirtualClock, type Running } from '../proto/base/index.ts';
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

  follow(): void {
    this.#leading = false;
    this.#listener({ term: this.term, leading: false, leader: { raftId: 2, nodeId: 'other', address: '' } });
  }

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

  it('follow an outage after a boot or a long time without a leader, but not after an election', async () => {
    const [raft, clock, seen] = [new FakeRaft(), new VirtualClock(), [] as boolean[]];
    const start = (followsOutage: boolean): Running[] => (seen.push(followsOutage), []);
    const terms = followTerms({ raft: raft.member, start, clock, log, onFailure: (error) => assert.fail(error) });
    for (const leaderlessMs of [undefined, 3000, 8000, 0]) {
      if (leaderlessMs !== undefined) {
        raft.lead(false);
        raft.follow();
        await clock.advance(60_000);
        raft.lead(false);
        await clock.advance(leaderlessMs);
      }
      raft.lead(true);
      await new Promise(setImmediate);
    }
    await terms.stop();
    assert.deepEqual(seen, [true, false, true, false]);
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
