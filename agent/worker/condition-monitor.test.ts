import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { createLog, sleep, VirtualClock } from '../../proto/base/index.ts';
import { ConditionMonitor, type HostTest } from './condition-monitor.ts';

function newDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'ts-conditions-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Starts a monitor of two tests, of which the first behaves as `run` does. `reports` has the errors after each change. */
function start(
  t: TestContext,
  run: (clock: VirtualClock) => ReturnType<HostTest['run']>,
  runDirectory = newDirectory(t),
) {
  const clock = new VirtualClock();
  const runs = { first: 0, second: 0 };
  const reports: string[][] = [];
  const conditionsFor: HostTest['conditionsFor'] = (error) => [{ kind: 'pool-unwritable', params: { error } }];
  const monitor: ConditionMonitor = new ConditionMonitor({
    hostTests: () => [
      { key: 'first', run: () => ((runs.first += 1), run(clock)), conditionsFor },
      { key: 'second', run: async () => void (runs.second += 1), conditionsFor },
    ],
    hasFailover: () => false,
    onChange: () => reports.push(monitor.conditions.flatMap(({ params }) => Object.values(params))),
    runDirectory,
    clock,
    log: createLog({ component: 'test', level: 'error' }),
  });
  t.after(() => monitor.stop());
  return { clock, runs, reports, monitor, checked: monitor.check() };
}

test('a test that hangs fails once, is not started again meanwhile, and delays no other', async (t) => {
  const thawed = Promise.withResolvers<undefined>();
  const { clock, runs, reports, checked } = start(t, () => thawed.promise);
  await clock.advance(2000);
  await checked;
  await clock.advance(600_000);
  assert.deepEqual([reports, runs.first], [[['no answer within 30s']], 1]);
  assert.ok(runs.second > 40);
  thawed.resolve(undefined);
  await clock.advance(10_000);
  assert.deepEqual(reports.slice(1), [['first', 'passed, but took 602s'], []]);
});

test('the next agent keeps a condition while its test hangs, and ends it with the first pass', async (t) => {
  const directory = newDirectory(t);
  const hang = (): Promise<never> => new Promise(() => undefined);
  const restart = async (run: HostTest['run'], runsMs = 0): Promise<number> => {
    const { clock, monitor, checked } = start(t, run, directory);
    const found = checked.then(() => monitor.conditions.length);
    await clock.advance(2000 + runsMs);
    await monitor.stop();
    return found;
  };
  assert.equal(await restart(hang, 30_000), 0);
  assert.equal(await restart(hang), 1);
  assert.equal(await restart(async () => undefined), 0);
  assert.equal(await restart(hang), 0);
});

test('a test that is in time and a single failure are no conditions', async (t) => {
  const errors = ['input/output error'];
  for (const run of [(clock: VirtualClock) => sleep(clock, 29_000).then(() => undefined), async () => errors.pop()]) {
    const { clock, reports } = start(t, run);
    await clock.advance(600_000);
    assert.deepEqual(reports, []);
  }
});

test('a test that cannot run is inconclusive, and takes back no failure', async (t) => {
  let error: string | undefined = undefined;
  const { clock, monitor } = start(t, async () => error ?? Promise.reject(new Error('cannot fork')));
  const kindsAfter = (next: string | undefined): Promise<string[]> => {
    error = next;
    return clock.advance(60_000).then(() => monitor.conditions.map(({ kind }) => kind));
  };
  assert.deepEqual(await kindsAfter(undefined), ['test-inconclusive']);
  assert.deepEqual(await kindsAfter('input/output error'), ['pool-unwritable']);
  assert.deepEqual(await kindsAfter(undefined), ['pool-unwritable']);
});

test('a test that always passes late is inconclusive from its first answer on, until it hangs', async (t) => {
  let durationMs = 90_000;
  const { clock, reports } = start(t, (own) => sleep(own, durationMs).then(() => undefined));
  await clock.advance(900_000);
  assert.deepEqual(reports, [['no answer within 30s'], ['first', 'passed, but took 90s']]);
  durationMs = 3_600_000;
  await clock.advance(240_000);
  assert.deepEqual(reports.slice(2), [['no answer within 120s']]);
});

test('a slow result is remembered for an hour after its condition has ended', async (t) => {
  const durationsMs = [31_000];
  const { clock, monitor } = start(t, (own) => sleep(own, durationsMs.pop() ?? 0).then(() => undefined));
  await clock.advance(3_600_000);
  assert.deepEqual([monitor.conditions.length, monitor.inconclusiveTests.length], [0, 1]);
  await clock.advance(60_000);
  assert.deepEqual(monitor.inconclusiveTests, []);
});

test('a disk that fails now and then, with varying errors, is reported once', async (t) => {
  let count = 0;
  const { clock, reports } = start(t, async () => (count++ % 4 < 2 ? `error ${count}` : undefined));
  await clock.advance(600_000);
  assert.deepEqual(reports, [['error 2', 'true']]);
});

test('an error replaces a missing answer, and only the error counts as a refusal', async (t) => {
  const { clock, monitor } = start(t, (own) => sleep(own, 40_000).then(() => 'input/output error'));
  await clock.advance(35_000);
  assert.deepEqual(monitor.conditions[0]?.params, { error: 'no answer within 30s' });
  for (const waitMs of [10_000, 30_000, 30_000]) {
    await clock.advance(waitMs);
    assert.deepEqual(monitor.conditions[0]?.params, { error: 'input/output error', isRefused: 'true' });
  }
});

test('a check has the verdict without waiting for the period', async (t) => {
  let error: string | undefined = undefined;
  const { clock, monitor } = start(t, async () => error);
  await clock.advance(1000);
  error = 'read-only file system';
  const found = monitor.check().then(() => monitor.conditions.length);
  await clock.advance(600);
  assert.equal(await found, 1);
});
