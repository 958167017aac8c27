import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deferExitSignals } from './exit-signals.ts';

test('a signal during the start reaches the handler, or ends a process that does not start', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const [kill, handler] = [t.mock.method(process, 'kill', () => true), t.mock.fn()];
  const listeners = new Map<string, () => void>();
  t.mock.method(process, 'once', (signal: string, listener: () => void) => listeners.set(signal, listener));

  const onExitSignal = deferExitSignals(1000);
  listeners.get('SIGTERM')?.();
  t.mock.timers.tick(999);
  onExitSignal(handler);
  t.mock.timers.tick(1000);
  assert.deepEqual([handler.mock.callCount(), kill.mock.callCount()], [1, 0]);

  deferExitSignals(1000);
  listeners.get('SIGINT')?.();
  t.mock.timers.tick(1000);
  assert.deepEqual(kill.mock.calls[0]?.arguments, [process.pid, 'SIGINT']);
});
