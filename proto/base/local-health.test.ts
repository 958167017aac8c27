import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Clock } from './clock.ts';
import { LocalHealth, SilenceTimers } from './local-health.ts';
import { VirtualClock } from './virtual-clock.ts';

/** The real time after which a timeout of 4 s ends. `lateMs` is given each timer's due time. */
async function endOfTimeout(lateMs: (dueMs: number) => number, dateRate = 1): Promise<number> {
  const real = new VirtualClock(0);
  const clock: Clock = {
    now: () => real.now() * dateRate,
    after: (delayMs, callback) => real.after(delayMs + lateMs(real.now() + delayMs), callback),
  };
  let endMs = Infinity;
  new SilenceTimers(clock).timeout(4000, () => (endMs = real.now()));
  await real.advance(200_000);
  return endMs;
}

it('a timeout is exact in a healthy process', async () => {
  assert.equal(await endOfTimeout(() => 0), 4000);
});

it('a process has at least a second to read its messages after a stall that covers most of a timeout', async () => {
  for (const resumedMs of [3500, 4000, 60_000]) {
    const endMs = await endOfTimeout((dueMs) => Math.max(0, resumedMs - dueMs));
    assert.ok(endMs >= resumedMs + 1000 && endMs < resumedMs + 5 * 4000, `${endMs} ms`);
  }
});

it('a timeout ends even if every timer is late', async () => {
  assert.ok((await endOfTimeout(() => 1000)) < 100_000);
});

it('a wrong date never shortens a timeout', async () => {
  for (const dateRate of [-1000, 0, 1000]) assert.ok((await endOfTimeout(() => 0, dateRate)) >= 4000);
});

it('the slowdown ignores short delays, counts overlapping ones once, has a bound, and ends', async () => {
  const clock = new VirtualClock();
  const health = new LocalHealth(clock);
  for (let count = 0; count < 20; count += 1) {
    await clock.advance(200);
    health.noteDelay(200);
  }
  assert.equal(health.slowdown, 1);
  for (let count = 0; count < 3; count += 1) health.noteDelay(1200);
  assert.equal(health.slowdown, 2);
  await clock.advance(60_000);
  health.noteDelay(60_000);
  assert.equal(health.slowdown, 5);
  await clock.advance(21_000);
  assert.equal(health.slowdown, 1);
});
