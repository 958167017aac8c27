import assert from 'node:assert/strict';
import { mkdtempDisposable, readlink, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { openImageStore } from './store.ts';

test('a store whose driver cannot be read is refused and left unchanged', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'ts-driver-'));
  const marker = join(root.path, 'driver');
  await symlink('driver', marker);
  await assert.rejects(openImageStore({ clock: systemClock, root: root.path, driver: 'vfs' }), { code: 'ELOOP' });
  assert.equal(await readlink(marker), 'driver');
});
