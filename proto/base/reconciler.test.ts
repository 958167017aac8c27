import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notifier, Reconciler, SerialQueue, sleep, VirtualClock } from './index.ts';

function setUp(reconcile: (clock: VirtualClock, signal: AbortSignal) => Promise<number | void>, options = {}) {
  const clock = new VirtualClock(0);
  const input = new Notifier();
  const runs: number[] = [];
  const errors: string[] = [];
  const reconciler = new Reconciler({
    clock,
    inputs: [input],
    backoff: { firstMs: 100, maxMs: 400 },
    onError: (error) => errors.push(String(error)),
    reconcile: (signal) => (runs.push(clock.now()), reconcile(clock, signal)),
    ...options,
  });
  return { clock, input, runs, errors, reconciler };
}

test('changes before a run and during it are coalesced', async () => {
  const { clock, input, runs, reconciler } = setUp((time) => sleep(time, 10));
  input.notify();
  input.notify();
  await clock.advance(5);
  input.notify();
  input.notify();
  const appliedAt = reconciler.applied().then(() => clock.now());
  await clock.advance(1000);
  assert.deepEqual(runs, [0, 10]);
  assert.equal(await appliedAt, 20);
});

test('a failure is retried with backoff, reported once, and given to waiters', async () => {
  const { clock, runs, errors, reconciler } = setUp(
    async (time) => {
      if (time.now() < 1000) throw new Error('no');
    },
    { periodMs: 5000 },
  );
  await assert.rejects(reconciler.run(), /no/);
  await clock.advance(7000);
  assert.deepEqual(runs, [0, 100, 300, 700, 1100, 6100]);
  assert.deepEqual(errors, ['Error: no']);
  await reconciler.applied();
});

for (const [strictBackoff, expected] of [
  [false, [0, 50]],
  [true, [0, 100]],
] as const) {
  test(`a change after a failure, with strictBackoff ${strictBackoff}`, async () => {
    const { clock, input, runs } = setUp(() => Promise.reject(new Error('no')), { strictBackoff });
    input.notify();
    await clock.advance(50);
    input.notify();
    await clock.advance(100);
    assert.deepEqual(runs, expected);
  });
}

test('stop aborts the run and ends timers and subscriptions', async () => {
  const { clock, input, runs, errors, reconciler } = setUp((time, signal) => sleep(time, 10, signal), { periodMs: 5 });
  input.notify();
  await clock.advance(5);
  await reconciler.stop();
  input.notify();
  await clock.advance(1000);
  assert.deepEqual({ runs, errors }, { runs: [0], errors: [] });
});

test('a serial queue keeps the order, also after a failure', async () => {
  const clock = new VirtualClock(0);
  const queue = new SerialQueue();
  const failed = assert.rejects(
    queue.run(() => sleep(clock, 10).then(() => Promise.reject(new Error('no')))),
    /no/,
  );
  const second = queue.run(() => clock.now());
  assert.equal(queue.size, 2);
  await clock.advance(100);
  await failed;
  assert.deepEqual([await second, queue.size], [10, 0]);
});
