import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '../../proto/rpc/error.ts';
import { createMemoryStore } from '../store/index.ts';
import { withDirectoryNode } from './directory-error.ts';

test('an error about the directory names its node, and other errors keep the node that failed', async () => {
  const store = createMemoryStore();
  await store.update((tx) => void tx.create('NODE', { id: 'n3', description: { hostname: 'vm3' } }));
  const missing = 'there is no repository at /mnt/b';
  for (const [message, expected] of [
    [`vm1: ${missing}`, `vm3: ${missing}`],
    [`vm1: ${missing} on the node that serves it; check`, `vm3: ${missing}; check`],
    ['vm1: /mnt/b holds another repository than ours', 'vm3: /mnt/b holds another repository than ours'],
    ['vm1: restic is not installed', 'vm1: restic is not installed'],
  ] as const) {
    const error = withDirectoryNode(new AppError('notFound', message), store.view(), 'n3');
    assert.ok(error instanceof AppError);
    assert.deepEqual([error.code, error.message], ['notFound', expected]);
  }
});
