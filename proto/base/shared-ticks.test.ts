import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Reconciler, type Clock } from './index.ts';
import { VirtualClock } from './virtual-clock.ts';
import { withSharedTicks } from './shared-ticks.ts';

/** `wakeUps` has the time of every timer that fired. Each fires `lateMs` after it is due. */
function createClock(lateMs = 0): { base: VirtualClock; clock: Clock; wakeUps: number[] } {
  const base = new VirtualClock(0);
  const wakeUps: number[] = [];
  const after: Clock['after'] = (delayMs, callback) =>
    base.after(delayMs + lateMs, () => {
      wakeUps.push(base.now());
      callback();
    });
  const now = (): number => base.now();
  return { base, clock: withSharedTicks({ now, after }), wakeUps };
}

test('periodic reconcilers wake the process once a second, and keep their periods', async () => {
  const { base, clock, wakeUps } = createClock();
  const runs = new Map<number, number>();
  for (const periodMs of [1000, 2000, 5000, 30_000]) {
    const reconcile = (): void => void runs.set(periodMs, (runs.get(periodMs) ?? 0) + 1);
    new Reconciler({ clock, periodMs, reconcile, onError: assert.ifError }).markDirty();
    await base.advance(130);
  }
  await base.advance(60_000);
  assert.equal(wakeUps.length, 60);
  assert.deepEqual([...runs.values()], [61, 31, 13, 3]);
});

test('a poll that starts itself again is as late as the process', async () => {
  const { base, clock } = createClock(400);
  const times: number[] = [];
  const poll = (): void => {
    times.push(clock.now());
    clock.after(1000, poll, 'poll');
  };
  poll();
  await base.advance(5000);
  assert.deepEqual(times, [0, 1400, 2800, 4200]);
});

test('deadlines, retries and polls of a fraction of a second keep their exact time', async () => {
  const { base, clock, wakeUps } = createClock();
  await base.advance(400);
  clock.after(1000, () => undefined);
  clock.after(1500, () => undefined, 'poll');
  const backoff = { firstMs: 2000, maxMs: 2000 };
  new Reconciler({
    clock,
    periodMs: 2000,
    backoff,
    reconcile: () => assert.fail(),
    onError: () => undefined,
  }).markDirty();
  await base.advance(3000);
  assert.deepEqual(wakeUps, [1400, 1900, 2400]);
});

test('a cancelled poll does not run, and a tick without polls wakes nothing', async () => {
  const { base, clock, wakeUps } = createClock();
  const ran: string[] = [];
  clock.after(1000, () => cancelDuringTick(), 'poll');
  const cancelDuringTick = clock.after(1000, () => ran.push('cancelled'), 'poll');
  clock.after(1000, () => ran.push('kept'), 'poll');
  clock.after(2000, () => ran.push('alone'), 'poll')();
  await base.advance(3000);
  assert.deepEqual([ran, wakeUps], [['kept'], [1000]]);
});
