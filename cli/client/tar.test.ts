import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { runTsctl } from '../testing/run-tsctl.ts';
import { packFiles } from './tar.ts';

test('an archive is complete although tar has exited before it is read', async () => {
  const archive = packFiles({ directory: import.meta.dirname, names: ['tar.ts'] });
  await sleep(500);
  assert.match(String(await buffer(archive)), /export function packFiles/);
});

for (const line of ['load -i missing.tar', 'load -i .', 'import missing.tar'])
  test(`${line} names the missing archive`, async () => {
    assert.match((await runTsctl(line)).err, /^tsctl: archive \S+ does not exist or is a directory\n$/);
  });
