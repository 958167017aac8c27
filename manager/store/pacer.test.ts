import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createPacer } from './pacer.ts';
import { Store } from './store.ts';

it('bulk writes leave turns of the event loop between their entries, and small writes do not wait', async () => {
  let turn = 0;
  let counter = setImmediate(function count() {
    turn += 1;
    counter = setImmediate(count);
  });
  const turns: number[] = [];
  const propose = async (data: Uint8Array): Promise<void> => {
    turns.push(turn);
    store.apply([{ data }]);
  };
  const store: Store = new Store({ proposer: { propose }, pace: createPacer(() => 0) });
  await Promise.all(
    [1000, 200, 3].map((length) => store.updateMany(Array.from({ length }), (tx) => tx.create('TASK', {}))),
  );
  clearImmediate(counter);
  assert.deepEqual(turns, [0, 16, 32, 48]);
  assert.equal(store.view().count('TASK'), 1203);
});
