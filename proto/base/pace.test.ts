import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Pace } from './pace.ts';

function timesOf(pace: Pace, { fromMs = 0, count = 10, gapMs = 0 }): (readonly [number, number])[] {
  return Array.from({ length: count }, (_, at) => fromMs + at * gapMs).map((nowMs) => [nowMs, pace.next(nowMs)]);
}

it('delays neither a short burst nor changes that come slowly', () => {
  const pace = new Pace();
  for (const changes of [{}, { fromMs: 1000, count: 100, gapMs: 50 }, { fromMs: 10_000 }])
    for (const [nowMs, dueMs] of timesOf(pace, changes)) assert.equal(dueMs, nowMs);
});

it('batches a stream of changes, and delays none by more than 50 ms, even if the date is set back', () => {
  const pace = new Pace();
  for (const fromMs of [1e6, 0]) {
    const times = timesOf(pace, { fromMs, count: 1000, gapMs: 1 });
    assert.ok(new Set(times.map(([, dueMs]) => dueMs)).size <= 32);
    assert.ok(times.every(([nowMs, dueMs]) => dueMs >= nowMs && dueMs <= nowMs + 50));
  }
});
