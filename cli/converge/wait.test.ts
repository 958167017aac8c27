import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { sleep, systemClock } from '../../proto/base/clock.ts';
import type { Io } from '../base/io.ts';
import type { Control } from '../client/control.ts';
import { withDefaults } from '../client/defaults.ts';
import { waitForServices } from './wait.ts';

/** The leader's clock is unrelated to this machine's. */
const storedAtMs = 1_000_000;

/** The seconds for which a wait watches a service that was just written, and whose tasks have run for `agesMs`. */
async function watchedSeconds(
  t: TestContext,
  monitorMs: number,
  agesMs: readonly number[],
  timeoutMs = 600_000,
): Promise<number> {
  const spec = { name: 'web', replicas: agesMs.length, update: { monitorMs } };
  const service = withDefaults('Service', { id: 's', updatedAtMs: storedAtMs, spec });
  const tasks = agesMs.map((ageMs, index) => {
    const atMs = storedAtMs - ageMs;
    const status = { state: 'RUNNING', healthy: true, atMs, goodSinceMs: atMs } as const;
    return withDefaults('Task', { id: `t${index}`, serviceId: 's', slot: index + 1, desiredState: 'RUNNING', status });
  });
  async function* watch(_: unknown, { signal }: { signal: AbortSignal }): AsyncGenerator<object> {
    yield* [{ service }, ...tasks.map((task) => ({ task }))].map((object) => ({ action: 'CREATED', object }));
    yield { action: 'CAUGHT_UP' };
    await sleep(systemClock, Infinity, signal);
  }
  const timers = new Set<{ atMs: number; callback: () => void }>();
  let nowMs = 0;
  const now = t.mock.method(systemClock, 'now', () => nowMs);
  const after = t.mock.method(systemClock, 'after', (delayMs: number, callback: () => void) => {
    const timer = { atMs: nowMs + delayMs, callback };
    timers.add(timer);
    return () => void timers.delete(timer);
  });
  const io = { clock: systemClock, signal: t.signal, env: {}, stderr: {} } as unknown as Io;
  const options = { settleMs: 0, monitored: [service], timeoutMs, quiet: true };
  const waiting = waitForServices(io, { clock: systemClock, api: { watch } } as unknown as Control, [service], options);
  for (await nextTurn(); timers.size > 0; await nextTurn()) {
    const next = [...timers].reduce((first, timer) => (timer.atMs < first.atMs ? timer : first));
    timers.delete(next);
    nowMs = next.atMs;
    next.callback();
  }
  await waiting;
  after.mock.restore();
  now.mock.restore();
  return nowMs / 1000;
}

test('new tasks are watched until the youngest has outlasted the monitor period', async (t) => {
  assert.equal(await watchedSeconds(t, 30_000, [20_000, 10_000]), 20);
});

test('further replicas of a service that has outlasted the monitor period are not watched', async (t) => {
  assert.equal(await watchedSeconds(t, 30_000, [30_000, 0]), 0);
});

test('the timeout cuts a long monitor period short, and does not fail tasks that run', async (t) => {
  assert.equal(await watchedSeconds(t, 5000, [0], 1000), 5);
  assert.equal(await watchedSeconds(t, 3_600_000, [0], 10_000), 15);
});

test('a task that ended before the wait causes no warning about its exit', async (t) => {
  const spec = { name: 'db', replicas: 1, task: { restart: { condition: 'RESTART_ANY' } } } as const;
  const service = withDefaults('Service', { id: 's', spec });
  const common = { serviceId: 's', slot: 1, spec: service.spec.task };
  const ended = withDefaults('Task', { ...common, id: 'old', desiredState: 'SHUTDOWN', status: { state: 'COMPLETE' } });
  const status = { state: 'RUNNING', healthy: true } as const;
  const next = withDefaults('Task', { ...common, id: 'new', desiredState: 'RUNNING', status });
  async function* watch(_: unknown, { signal }: { signal: AbortSignal }): AsyncGenerator<object> {
    yield* [{ service }, { task: ended }].map((object) => ({ action: 'CREATED', object }));
    yield { action: 'CAUGHT_UP' };
    await sleep(systemClock, 50, signal);
    yield { action: 'CREATED', object: { task: next } };
    await sleep(systemClock, Infinity, signal);
  }
  const printed = async (endedTaskIds: readonly string[]): Promise<string> => {
    let text = '';
    const io = {
      clock: systemClock,
      signal: t.signal,
      env: {},
      stderr: { write: (chunk: string) => (text += chunk) },
    } as unknown as Io;
    const options = { settleMs: 0, timeoutMs: 600_000, quiet: true, endedTaskIds };
    await waitForServices(io, { clock: systemClock, api: { watch } } as unknown as Control, [service], options);
    return text;
  };
  assert.match(await printed([]), /db exited with code 0/);
  assert.equal(await printed(['old']), '');
});
