import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { createLog } from '../../proto/base/index.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { TaskStore } from './task-store.ts';

it('gives back the tasks whose files can be read', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'ts-tasks-'));
  t.after(() => rm(directory, { recursive: true }));
  const store = new TaskStore(directory, createLog({ component: 'test', level: 'silent' }));
  await store.save(decode('Task', encode('Task', { id: 't1' })));
  await writeFile(join(directory, 't2.task'), 'damaged by the disk');
  assert.deepEqual(
    (await store.load()).map(({ id }) => id),
    ['t1'],
  );
});
