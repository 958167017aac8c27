import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { CacheDirectories } from './cache-directories.ts';

const root = mkdtempSync(join(tmpdir(), 'cache-directories-'));
after(() => rmSync(root, { recursive: true }));

test('uploads are measured again while a build runs, after it, and after a prune', async () => {
  let isBuilding = false;
  const directories = new CacheDirectories(root, () => isBuilding);
  const context = join(root, 'files/context');
  const upload = (name: string): void => writeFileSync(join(context, name), Buffer.alloc(1e6));
  const megabytes = async (): Promise<number[]> =>
    (await directories.measure()).map(({ bytes }) => Math.round(bytes / 1e6));
  mkdirSync(context, { recursive: true });
  upload('a');
  assert.deepEqual(await megabytes(), [1]);
  upload('b');
  assert.deepEqual(await megabytes(), [1]);

  isBuilding = true;
  directories.forgetUploads();
  assert.deepEqual(await megabytes(), [2]);
  upload('c');
  isBuilding = false;
  assert.deepEqual(await megabytes(), [3]);

  await directories.pruneUploads(3600_000, Date.now());
  assert.ok(existsSync(join(context, 'a')));
  await directories.pruneUploads(0, Date.now());
  assert.deepEqual(await megabytes(), [0]);
});
