import assert from 'node:assert/strict';
import { it } from 'node:test';
import { AppError, NotLeaderError } from '../../proto/rpc/index.ts';
import { ReconnectPolicy } from './reconnect-policy.ts';

const broken = new AppError('unavailable', 'connection lost');
const timeout = new AppError('cancelled', 'the leader is silent');
const redirect = new NotLeaderError('not the leader', 'new');

function attemptsAfter(spreadMs: number, errors: readonly Error[]): string[] {
  const policy = new ReconnectPolicy(() => 0.5);
  policy.connected();
  policy.spreadMs = spreadMs;
  return errors
    .map((error) => policy.next({ address: 'old', error, lastedMs: 0 }))
    .map(({ address = 'any', delayMs }) => `${address} ${delayMs}`);
}

it('a small cluster backs off briefly and follows a redirect at once', () => {
  assert.deepEqual(attemptsAfter(0, [broken, broken, redirect]), ['any 50', 'any 100', 'new 0']);
});

it('a large cluster redials its leader once, and then spreads out', () => {
  assert.deepEqual(attemptsAfter(10_000, [broken, broken, broken, redirect]), [
    'old 50',
    'any 5100',
    'any 1200',
    'new 0',
  ]);
  assert.deepEqual(attemptsAfter(10_000, [redirect]), ['new 5000']);
  assert.deepEqual(attemptsAfter(10_000, [timeout, timeout]), ['any 5050', 'any 5100']);
});

it('only a large cluster waits longer for the welcome after each timeout', () => {
  const waitsOf = (spreadMs: number): number[] => {
    const policy = new ReconnectPolicy(() => 0.5);
    policy.connected();
    policy.spreadMs = spreadMs;
    return [timeout, timeout, redirect, timeout].map((error) => {
      policy.next({ address: 'old', error, lastedMs: 0 });
      return policy.welcomeTimeoutMs;
    });
  };
  assert.deepEqual(waitsOf(0), [5000, 5000, 5000, 5000]);
  assert.deepEqual(waitsOf(2000), [5000, 10_000, 10_000, 15_000]);
});
