import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock, type Clock } from '../../proto/base/index.ts';
import { ManagerWatchdog, silenceMsMax } from './manager-watchdog.ts';

test('a manager is frozen after a minute of silence, which a pause of the whole host does not count toward', async () => {
  const timers = new VirtualClock(0);
  let pauseMs = 3_600_000;
  const clock: Clock = {
    now: () => timers.now(),
    after(delayMs, callback) {
      const lateMs = delayMs + pauseMs;
      pauseMs = 0;
      return timers.after(lateMs, callback);
    },
  };
  let isFrozen = false;
  new ManagerWatchdog(clock, () => (isFrozen = true)).heard();
  await timers.advance(3_600_000 + silenceMsMax - 1);
  assert.equal(isFrozen, false);
  await timers.advance(1);
  assert.equal(isFrozen, true);
});
