import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { createMemoryStore } from '../store/index.ts';
import { planContent } from './plan.ts';

test("a stack's backup names only that stack's services as the users of a missing image", async () => {
  const digest = `sha256:${'1'.repeat(64)}`;
  const task = { container: { image: 'app', imageContent: `app@${digest}` } };
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', {});
    tx.create('SERVICE', { id: 'a', spec: { name: 'shop_web', labels: { [stackLabel]: 'shop' }, task } });
    tx.create('SERVICE', { id: 'b', spec: { name: 'worker', task } });
  });
  const errorOf = (stack?: string): string => planContent(store.view(), [digest], [], stack)[0]?.error ?? '';
  assert.match(errorOf(), /files of shop_web, worker$/);
  assert.match(errorOf('shop'), /files of shop_web$/);
});
