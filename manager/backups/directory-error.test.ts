import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '../../proto/rpc/error.ts';
import { createMemoryStore } from '../store/index.ts';
import { withDirectoryNode } from './directory-error.ts';

test('a missing repository names the node of its directory, and other errors are unchanged', async () => {
  const store = createMemoryStore();
  await store.update((tx) => void tx.create('NODE', { id: 'n3', description: { hostname: 'vm3' } }));
  const error = withDirectoryNode(new AppError('notFound', 'vm1: there is no repository at /b'), store.view(), 'n3');
  assert.ok(error instanceof AppError);
  assert.equal(error.code, 'notFound');
  assert.equal(error.message, 'vm1: there is no repository at /b (the backup directory is on vm3)');
  const relayed = new AppError('failedPrecondition', 'vm1: there is no repository at /b');
  assert.match(String(withDirectoryNode(relayed, store.view(), 'n3', true)), /\(the backup directory is on vm3\)$/);
  assert.equal(withDirectoryNode(relayed, store.view(), 'n3'), relayed);
  const other = new AppError('unavailable', 'vm1: restic timed out');
  assert.equal(withDirectoryNode(other, store.view(), 'n3'), other);
});
