import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { openLeaderStamp } from './open-monitor.ts';

test('a host has rebooted if its boot ID has changed since its manager last had a leader', async (t) => {
  const stateDirectory = await mkdtemp(join(tmpdir(), 'ts-stamp-'));
  t.after(() => rm(stateDirectory, { recursive: true }));
  const start = async (bootId: string | undefined, leaderAtMs?: number): Promise<unknown[]> => {
    const stamp = await openLeaderStamp({ stateDirectory, mode: 'restart', bootId });
    if (leaderAtMs !== undefined) await stamp.write(leaderAtMs);
    return [stamp.initialMs, stamp.hasRebooted];
  };
  assert.deepEqual(await start(undefined, 1000), [undefined, false]);
  assert.deepEqual(await start('first', 2000), [1000, false]);
  assert.deepEqual(await start('first', 3000), [2000, false]);
  assert.deepEqual(await start('second'), [3000, true]);
  assert.deepEqual(await start('second', 4000), [3000, true]);
  assert.deepEqual(await start('second'), [4000, false]);
  assert.deepEqual(await start(undefined), [4000, false]);
});
