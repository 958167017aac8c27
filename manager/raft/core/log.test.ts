import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../../proto/testing/fast-check.ts';
import { entriesSize } from './entry-size.ts';
import { MemoryStorage } from './memory-storage.ts';
import { RaftLog } from './log.ts';
import type { Entry } from './types.ts';

function entry(index: number, term: number, bytes = 0): Entry {
  return { index, term, type: 'normal', data: new Uint8Array(bytes) };
}

/** Terms that never fall, for the entries 1, 2, 3 …. */
const ascendingTerms = fc
  .array(fc.nat(2), { minLength: 1, maxLength: 30 })
  .map((steps) => steps.map((_, at) => 1 + steps.slice(0, at + 1).reduce((sum, step) => sum + step, 0)));

/** A log of which a first part was compacted away, a second is on disk, and the rest is unstable. */
function buildLog(terms: readonly number[], compacted: number, stable: number): RaftLog {
  const entries = terms.map((term, at) => entry(at + 1, term, at % 5));
  const storage = new MemoryStorage();
  storage.append(entries.slice(0, stable));
  storage.compact(Math.min(compacted, stable));
  const log = new RaftLog(storage, Infinity);
  log.unstable.append(entries.slice(stable));
  return log;
}

const logs = fc.tuple(ascendingTerms, fc.nat(30), fc.nat(30)).map(([terms, first, second]) => {
  const stable = Math.min(Math.max(first, second), terms.length);
  const compacted = Math.min(first, second, stable);
  return { terms, compacted, log: buildLog(terms, compacted, stable) };
});

describe('RaftLog', () => {
  it('knows the term of every entry that was not compacted, and of the last that was', async () => {
    await fc.assert(
      fc.property(logs, ({ terms, compacted, log }) => {
        assert.equal(log.firstIndex, compacted + 1);
        assert.equal(log.lastIndex, terms.length);
        for (let index = 0; index <= terms.length + 2; index += 1) {
          const known = index >= compacted && index <= terms.length;
          assert.equal(log.term(index), known ? (terms[index - 1] ?? 0) : undefined);
        }
      }),
    );
  });

  it('slices across disk and memory as if they were one, within the byte limit but never empty', async () => {
    await fc.assert(
      fc.property(logs, fc.nat(30), fc.nat(30), fc.nat(100), ({ terms, compacted, log }, from, length, bytesMax) => {
        const low = compacted + 1 + (from % terms.length);
        const high = Math.min(low + length, terms.length + 1);
        const all = log.slice(low, high, Infinity) ?? [];
        assert.deepEqual(
          all.map(({ index, term }) => [index, term]),
          terms.map((term, at) => [at + 1, term]).slice(low - 1, Math.max(high - 1, low - 1)),
        );
        const some = log.slice(low, high, bytesMax) ?? [];
        let fitting = Math.min(1, all.length);
        while (fitting < all.length && entriesSize(all.slice(0, fitting + 1)) <= bytesMax) fitting += 1;
        assert.deepEqual(some, all.slice(0, fitting));
      }),
    );
  });

  it('finds the last place with a term that is not too high, like a walk backwards', async () => {
    await fc.assert(
      fc.property(logs, fc.nat(35), fc.nat(70), ({ log }, start, term) => {
        let index = Math.min(start, log.lastIndex);
        while (index > 0 && (log.term(index) ?? 0) > term) index -= 1;
        assert.deepEqual(log.lastWithTermUpTo(start, term), { index, term: log.term(index) ?? 0 });
      }),
    );
  });

  it('ignores the news that entries are on disk which have been replaced since', () => {
    const log = new RaftLog(new MemoryStorage(), Infinity);
    log.unstable.append([entry(1, 1), entry(2, 1)]);
    log.unstable.markTaken();
    log.unstable.append([entry(2, 2), entry(3, 2)]);
    log.unstable.markStable(2, 1);
    assert.equal(log.unstable.offset, 1);
    assert.deepEqual(log.unstable.untakenEntries(), [entry(2, 2), entry(3, 2)]);
    log.unstable.markStable(3, 2);
    assert.equal(log.unstable.offset, 4);
  });

  it('gives out committed entries once, and pauses at the byte limit until some are applied', () => {
    const storage = new MemoryStorage();
    storage.append([entry(1, 1, 10), entry(2, 1, 10), entry(3, 1, 10)]);
    const log = new RaftLog(storage, 20);
    log.commitTo(3);
    const first = log.appliable(false);
    assert.deepEqual(
      first.map(({ index }) => index),
      [1],
    );
    log.markApplying(first, false);
    assert.equal(log.hasAppliable(false), false);
    log.markApplied(1, first);
    assert.deepEqual(
      log.appliable(false).map(({ index }) => index),
      [2],
    );
  });
});
