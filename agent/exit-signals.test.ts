import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../proto/base/virtual-clock.ts';
import { deferExitSignals } from './exit-signals.ts';

test('a signal during the start reaches the handler, or ends a process that does not start', async (t) => {
  const clock = new VirtualClock();
  const [kill, handler] = [t.mock.method(process, 'kill', () => true), t.mock.fn()];
  const listeners = new Map<string, () => void>();
  t.mock.method(process, 'once', (signal: string, listener: () => void) => listeners.set(signal, listener));

  const onExitSignal = deferExitSignals(clock, 1000);
  listeners.get('SIGTERM')?.();
  await clock.advance(999);
  onExitSignal(handler);
  await clock.advance(1000);
  assert.deepEqual([handler.mock.callCount(), kill.mock.callCount()], [1, 0]);

  deferExitSignals(clock, 1000);
  listeners.get('SIGINT')?.();
  await clock.advance(1000);
  assert.deepEqual(kill.mock.calls[0]?.arguments, [process.pid, 'SIGINT']);
});
