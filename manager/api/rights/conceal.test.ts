import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { createMemoryStore, type View } from '../../store/index.ts';
import { concealText } from './conceal.ts';

const scope = { stacks: ['shop'], domains: [], grants: [] };

/** `shop_web`, `blog_db`, and the admin's `redis` and `port`. */
async function createView(): Promise<View> {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { formatVersion: 6 });
    for (const name of ['shop_web', 'blog_db', 'redis', 'port']) {
      const [stack = '', rest] = name.split('_');
      tx.create('SERVICE', { id: name, spec: { name, labels: rest === undefined ? {} : { [stackLabel]: stack } } });
    }
  });
  return store.view();
}

test("a service that a message declares is concealed wherever it stands, unless it is the reader's", async () => {
  const view = await createView();
  const mentions = ['redis', 'gone', 'shop_web', 'shop_gone'];
  for (const [text, shown] of [
    ['it needs redis, whose replica redis.1 is frozen', 'it needs (hidden), whose replica (hidden) is frozen'],
    ['shop_web cannot reach shop_gone or gone on port 80', 'shop_web cannot reach shop_gone or (hidden) on port 80'],
    ['it needs red…', 'it needs (hidden)…'],
  ] as const)
    assert.equal(concealText(view, scope, text, { mentions }), shown);
});
