import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createLog, VirtualClock } from '../../proto/base/index.ts';
import type { HistoryPosition } from '../../proto/gen/tallship/v1/HistoryPosition.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { requireSeen, Store } from '../store/index.ts';
import { aheadMsMax, LeaderHistory, timelinesMax } from './leader-history.ts';

/** A manager's store and its current term. */
class Leader {
  readonly clock = new VirtualClock();
  readonly store: Store = new Store({
    proposer: {
      propose: async (data) => (this.isDiskFull ? assert.fail('the disk is full') : this.store.apply([{ data }])),
    },
  });
  isDiskFull = false;
  hasQuorum = true;
  #history: LeaderHistory | undefined;

  static async start(t: TestContext, version = formatVersion): Promise<Leader> {
    const leader = new Leader();
    t.after(() => leader.history.stop());
    await leader.store.update((tx) => {
      tx.create('CLUSTER', { id: 'c', epoch: 1, formatVersion: version });
    });
    await leader.elect();
    return leader;
  }

  get history(): LeaderHistory {
    return this.#history ?? assert.fail();
  }

  async elect(epoch = 1): Promise<void> {
    await this.#history?.stop();
    this.#history = new LeaderHistory({
      store: this.store,
      epoch,
      confirmTerm: async () => this.hasQuorum,
      clock: this.clock,
      log: createLog({ component: 'test', level: 'silent' }),
    });
    await setImmediate();
  }

  /** Makes changes, and returns the position that a node then sees. */
  async write(count = 3): Promise<HistoryPosition> {
    for (let done = 0; done < count; done += 1) await this.store.update((tx) => tx.create('NODE', {}));
    return this.history.position();
  }

  /** Returns the function that puts the store back to its present state. */
  snapshot(): () => Promise<void> {
    const chunks = this.store.capture();
    return () => this.store.restore(chunks);
  }

  isBehind(position: HistoryPosition, { nodeId = 'w', formerEpochs = [0] } = {}): Promise<boolean> {
    const hello = decode('Hello', encode('Hello', { seen: { position, formerEpochs } }));
    return this.history.isBehind(nodeId, hello);
  }
}

/** Returns a leader that has booted from an older disk, and what a node has seen since that disk's time. */
async function restored(t: TestContext, version?: number): Promise<{ leader: Leader; seen: HistoryPosition }> {
  const leader = await Leader.start(t, version);
  const restore = leader.snapshot();
  const seen = await leader.write();
  await restore();
  await leader.elect();
  return { leader, seen };
}

test('every later leader accepts every position, during and after an upgrade', async (t) => {
  const leader = await Leader.start(t, 6);
  const positions = [await leader.write()];
  const step = async (change: () => Promise<unknown>): Promise<void> => {
    await change();
    positions.push(leader.history.position(), await leader.write());
    for (const position of positions) {
      assert.equal(await leader.isBehind(position), false);
      requireSeen(leader.store.view(), { position, formerEpochs: [] });
    }
  };
  await step(() => leader.elect());
  assert.deepEqual(leader.store.view().cluster()?.timelines, []);
  await step(() => leader.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion })).then(() => setImmediate()));
  assert.equal(leader.store.view().cluster()?.timelines.length, 1);
  // This leader cannot store its timeline before the next election.
  await step(async () => {
    leader.isDiskFull = true;
    await leader.elect();
    leader.isDiskFull = false;
  });
  await step(async () => {
    for (let count = 0; count < timelinesMax + 1; count += 1) await leader.elect();
  });
  assert.equal(leader.store.view().cluster()?.timelines.length, timelinesMax);
});

test('a restored leader stays behind, however much it writes and however often it is elected', async (t) => {
  const { leader, seen } = await restored(t);
  for (let count = 0; count < 3; count += 1) {
    assert.equal(await leader.isBehind(seen), true);
    assert.throws(() => requireSeen(leader.store.view(), { position: seen, formerEpochs: [] }), {
      reason: 'historyBehind',
    });
    await leader.write(10);
    await leader.elect();
  }
});

test('a restored leader is behind a node that has seen a term which it has lost', async (t) => {
  const leader = await Leader.start(t);
  const before = await leader.write();
  const restore = leader.snapshot();
  await leader.elect();
  const seen = await leader.write();
  await restore();
  await leader.elect();
  await leader.write(10);
  assert.deepEqual([await leader.isBehind(before), await leader.isBehind(seen)], [false, true]);
});

test('during an upgrade on trial, a restored leader stays behind for its term', async (t) => {
  const { leader, seen } = await restored(t, 6);
  await leader.write(10);
  assert.equal(await leader.isBehind(seen), true);
});

test('a leader that is restored with its memory stays behind once a node has shown it', async (t) => {
  const leader = await Leader.start(t);
  const restore = leader.snapshot();
  const seen = await leader.write();
  await restore();
  assert.equal(await leader.isBehind(seen), true);
  await leader.write(10);
  assert.equal(await leader.isBehind(seen), true);
});

test('a recovery is accepted, even with a lower epoch, and the epoch that it has ended is not', async (t) => {
  const { leader, seen } = await restored(t);
  await leader.elect(7);
  assert.equal(await leader.isBehind({ ...seen, epoch: 9 }), false);
  assert.equal(await leader.isBehind({ ...seen, epoch: 9 }, { formerEpochs: [7] }), true);
});

test('a restored leader names the nodes that are ahead for as long as they try to connect', async (t) => {
  const { leader, seen } = await restored(t);
  for (const nodeId of ['b', 'a']) await leader.isBehind(seen, { nodeId });
  assert.deepEqual(leader.history.nodesAhead(), ['a', 'b']);
  await leader.clock.advance(aheadMsMax);
  assert.deepEqual(leader.history.nodesAhead(), []);
});

test('a leader that has only missed its loss of leadership concludes nothing', async (t) => {
  const { leader, seen } = await restored(t);
  leader.hasQuorum = false;
  await assert.rejects(leader.isBehind(seen), /no longer the leader/);
  assert.deepEqual(leader.history.nodesAhead(), []);
});
