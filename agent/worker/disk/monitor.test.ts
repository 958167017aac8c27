import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLog } from '../../../proto/base/index.ts';
import { VirtualClock } from '../../../proto/base/virtual-clock.ts';
import { DiskMonitor } from './monitor.ts';

test('a full pool is reported while it lasts, and does not keep tasks off the node', async (t) => {
  const pool = { isFull: true };
  let changes = 0;
  const monitor = new DiskMonitor({
    stateDirectory: '/dev/null',
    disk: { minFree: '0', collectImages: false, unusedImageHours: 1 },
    volumes: { pool },
    collector: { collect: () => assert.fail() },
    onChange: () => void (changes += 1),
    clock: new VirtualClock(),
    log: createLog({ component: 'test', level: 'silent' }),
  });
  t.after(() => monitor.stop());
  await monitor.start();
  assert.deepEqual(Object.keys(monitor.describe()), ['poolPressure']);
  pool.isFull = false;
  await monitor.start();
  assert.deepEqual([monitor.describe(), changes], [{}, 2]);
});
