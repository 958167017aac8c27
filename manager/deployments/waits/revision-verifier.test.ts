import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../proto/base/index.ts';
import { createMemoryStore } from '../../store/index.ts';
import { RevisionVerifier } from './revision-verifier.ts';
import type { StackWriter } from '../writer.ts';

test('the verifier reads only the revisions whose domains were down, and sets no timer without them', async (t) => {
  const [store, clock] = [createMemoryStore(), new VirtualClock()];
  const isCurrent = t.mock.fn<StackWriter['isCurrent']>(() => false);
  const verifier = new RevisionVerifier({ store, clock, writer: { isCurrent } as unknown as StackWriter });
  const list = t.mock.method(Object.getPrototypeOf(store.view()), 'list');
  const add = async (revision: number, hasRouteDown: boolean): Promise<number | undefined> => {
    const summary = { revision, status: 'unverified', hasRouteDown };
    await store.update((tx) => void tx.create('REVISION', { id: `s/${revision}`, stack: 's', summary }));
    return verifier.work();
  };
  assert.deepEqual([await add(1, false), await add(2, false)], [undefined, undefined]);
  await add(3, true);
  assert.deepEqual(
    isCurrent.mock.calls.map((call) => call.arguments[1].id),
    ['s/3'],
  );
  assert.equal(list.mock.callCount(), 0);
});
