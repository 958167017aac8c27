import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Entry, Role } from './core/index.ts';
import { Proposals, type LogOfLeader } from './proposals.ts';

/** A log whose lead is given and taken by hand. */
class FakeLog implements LogOfLeader {
  role: Role = 'leader';
  term = 2;
  entries: Entry[] = [];
  /** Sizes of the batches that came. */
  readonly batches: number[] = [];

  get lastIndex(): number {
    return this.entries.length;
  }

  proposeBatch(batch: readonly Uint8Array[]): 'accepted' {
    this.batches.push(batch.length);
    for (const data of batch) this.append(data);
    return 'accepted';
  }

  append(data: Uint8Array): void {
    this.entries.push({ term: this.term, index: this.lastIndex + 1, type: 'normal', data });
  }
}

const bytes = (size = 1): Uint8Array => new Uint8Array(size).fill(1);

describe('proposals', () => {
  it('are appended in one batch and resolve with their positions', async () => {
    const log = new FakeLog();
    const proposals = new Proposals(log, () => undefined, 1000);
    const places = Promise.all([proposals.add(bytes()), proposals.add(bytes()), proposals.add(bytes())]);
    proposals.flush();
    assert.deepEqual(log.batches, [3]);
    proposals.noteApplied(log.entries);
    assert.deepEqual(
      await places,
      [1, 2, 3].map((index) => ({ index, term: 2 })),
    );
  });

  it('are batched only while others are in flight', async () => {
    const log = new FakeLog();
    const proposals = new Proposals(log, () => undefined, 1000);
    const all: Promise<unknown>[] = [];
    const write = (count: number): void => {
      for (let left = count; left > 0; left -= 1) all.push(proposals.add(bytes()));
      proposals.flush();
    };
    write(8);
    write(1);
    assert.deepEqual(log.batches, [8]);
    write(1);
    assert.deepEqual(log.batches, [8, 2]);
    write(1);
    assert.deepEqual(log.batches, [8, 2]);
    proposals.noteApplied(log.entries);
    proposals.flush();
    assert.deepEqual(log.batches, [8, 2, 1]);
    proposals.noteApplied(log.entries);
    await Promise.all(all);
  });

  it('wait at the in-flight limit', async () => {
    const log = new FakeLog();
    const proposals = new Proposals(log, () => undefined, 100);
    const all = [60, 60, 300].map((size) => proposals.add(bytes(size)));
    proposals.flush();
    proposals.flush();
    assert.deepEqual(log.batches, [1]);
    for (const entry of log.entries) {
      proposals.noteApplied([entry]);
      proposals.flush();
    }
    await Promise.all(all);
    assert.deepEqual(log.batches, [1, 1, 1]);
  });

  it('always settle when leadership is lost and regained', async () => {
    const log = new FakeLog();
    const proposals = new Proposals(log, () => undefined, 1000);
    const lost = Array.from({ length: 5 }, () => proposals.add(bytes()));
    proposals.flush();
    // Another leader replaced all from the second entry on; then this member leads again with a shorter log.
    log.entries = log.entries.slice(0, 1);
    log.term = 3;
    log.append(bytes());
    log.term = 4;
    log.append(new Uint8Array(0));
    const next = proposals.add(bytes());
    proposals.flush();
    proposals.noteApplied(log.entries);
    const outcomes = await Promise.allSettled([...lost, next]);
    assert.deepEqual(
      outcomes.map(({ status }) => status),
      ['fulfilled', 'rejected', 'rejected', 'rejected', 'rejected', 'fulfilled'],
    );
  });

  it('are rejected by a follower with the address of the leader', async () => {
    const log = new FakeLog();
    const leader = { raftId: 2, nodeId: 'n2', address: 'a:1' };
    const proposals = new Proposals(log, () => leader, 1000);
    const waits = assert.rejects(proposals.add(bytes()), { code: 'unavailable', leader: 'a:1' });
    log.role = 'follower';
    proposals.flush();
    await waits;
    await assert.rejects(proposals.add(bytes()), { leader: 'a:1' });
  });

  it('report an unknown outcome if the member stops after appending them', async () => {
    const log = new FakeLog();
    const proposals = new Proposals(log, () => undefined, 1);
    const [inLog, waiting] = [proposals.add(bytes()), proposals.add(bytes())];
    proposals.flush();
    proposals.rejectAll(new Error('it has ended'));
    await assert.rejects(inLog, /check whether it took effect/);
    await assert.rejects(waiting, /it has ended/);
  });
});
