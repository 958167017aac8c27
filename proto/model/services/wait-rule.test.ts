import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultTimeoutMs, judgeWait, stuckMs, type Awaited, type Stable, type Wait } from './wait-rule.ts';

const starting: Awaited = { state: 'working', problem: 'web is starting' };

/** Judges one wait at each of the times, and returns the verdicts, each with the time that it names. */
function verdicts(timeoutMs: number, ...moments: readonly (readonly [number, Partial<Wait<Awaited>>])[]): string[] {
  const base = { open: [], crashes: [], timeoutMs, deadlineMs: timeoutMs, settleMs: 2000 };
  let stable: Stable | undefined;
  return moments.map(([nowMs, fields]) => {
    const wait = { ...base, unchangedSinceMs: () => Infinity, monitoredUntilMs: () => 0, ...fields };
    const verdict = judgeWait(wait, stable, nowMs);
    stable = verdict.stable;
    return verdict.type === 'waiting' ? `until ${verdict.untilMs}` : verdict.type;
  });
}

test('tasks settle anew after a setback', () => {
  assert.deepEqual(verdicts(60_000, [0, {}], [1000, { open: [starting] }], [1500, {}], [3500, {}]), [
    'until 2000',
    'until 60000',
    'until 3500',
    'converged',
  ]);
});

test('the timeout cuts a monitor period short, but fails a crash that has not been outlived', () => {
  const monitored = { monitoredUntilMs: () => 3_600_000 };
  assert.deepEqual(verdicts(10_000, [0, monitored], [15_000, monitored]), ['until 15000', 'converged']);
  const crashed = { crashes: [{ ...starting, untilMs: 20_000 }] };
  assert.deepEqual(verdicts(10_000, [0, crashed], [15_000, crashed]), ['until 15000', 'crashing']);
});

test('only a wait for nothing but places is stuck before its timeout', () => {
  const open = [{ ...starting, isUnplaced: true }];
  assert.equal(verdicts(60_000, [0, { open }], [stuckMs, { open }])[1], 'stuck');
  const mixed = { open: [...open, starting] };
  assert.deepEqual(verdicts(60_000, [0, mixed], [60_000, mixed]), ['until 60000', 'late']);
});

test('a hold stops any timeout and a canary only the default one, which then start anew', () => {
  const [held, canary] = [{ open: [{ ...starting, isHeld: true }] }, { open: [{ ...starting, isPreparing: true }] }];
  const plain = { open: [starting] };
  assert.deepEqual(verdicts(1000, [5000, held], [9000, plain], [10_000, plain]), ['until 6000', 'until 10000', 'late']);
  assert.deepEqual(verdicts(1000, [1000, canary]), ['late']);
  assert.equal(verdicts(defaultTimeoutMs, [0, canary], [700_000, plain])[1], `until ${700_000 + defaultTimeoutMs}`);
});
