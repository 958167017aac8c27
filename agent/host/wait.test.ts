import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep, VirtualClock } from '../../proto/base/index.ts';
import { pollUntil, settlesWithin } from './wait.ts';

test('settlesWithin tells a timeout from a result, and a negative timeout never expires', async () => {
  const clock = new VirtualClock(0);
  const results = Promise.all([200, 50, -1].map((timeoutMs) => settlesWithin(clock, sleep(clock, 100), timeoutMs)));
  await clock.advance(1000);
  assert.deepEqual(await results, [true, false, true]);
});

test('pollUntil checks at once, then periodically until the timeout', async () => {
  const clock = new VirtualClock(0);
  const poll = async (trueAtMs: number): Promise<[boolean, number]> => [
    await pollUntil(clock, { periodMs: 10, timeoutMs: 100 }, () => clock.now() >= trueAtMs),
    clock.now(),
  ];
  const results = Promise.all([0, 25, 500].map(poll));
  await clock.advance(1000);
  assert.deepEqual(await results, [
    [true, 0],
    [true, 30],
    [false, 110],
  ]);
});
