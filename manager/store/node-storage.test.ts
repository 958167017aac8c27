import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StorageEntry } from '../../proto/gen/tallship/v1/StorageEntry.ts';
import type { Node } from '../../proto/model/index.ts';
import { createMemoryStore, nodeForAgent, putInventory, putStorageRequest, storageOf, type Store } from './index.ts';

const db: StorageEntry = { source: 'db', state: 'STORAGE_USED' };
const request = { probePaths: ['/srv'], removedServiceIds: [] };

const nodeOf = (store: Store): Node => store.view().get('NODE', 'n') ?? assert.fail();

/** A cluster with an older manager, and a node that has reported one volume. */
async function mixedCluster(): Promise<Store> {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c' });
    tx.create('NODE', { id: 'n', description: { storage: { formerNodeIds: ['old'] } } });
  });
  await report(store, [db]);
  await store.update((tx) => putStorageRequest(tx, 'n', request));
  return store;
}

async function report(store: Store, entries: StorageEntry[]): Promise<void> {
  const node = nodeOf(store);
  const storage = { ...(node.description.storage ?? assert.fail()), entries };
  await store.update((tx) =>
    tx.patch('NODE', 'n', { description: putInventory(tx, node, { ...node.description, storage }) }),
  );
}

const raise = (store: Store): Promise<unknown> => store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 3 }));

test('reports and requests stay in the Node while an older manager reads them there', async () => {
  const store = await mixedCluster();
  assert.deepEqual([nodeOf(store).description.storage?.entries, nodeOf(store).storageRequest], [[db], request]);
  assert.equal(store.view().count('NODE_STORAGE'), 0);
});

test('a stored report survives the upgrade, and leaves the Node with the next one', async () => {
  const store = await mixedCluster();
  await raise(store);
  assert.deepEqual(storageOf(store.view(), nodeOf(store)).entries, [db]);
  await report(store, [db]);
  const { entries, formerNodeIds } = nodeOf(store).description.storage ?? assert.fail();
  assert.deepEqual([entries, formerNodeIds], [[], ['old']]);
  assert.deepEqual(storageOf(store.view(), nodeOf(store)).entries, [db]);
  assert.deepEqual(nodeForAgent(store.view(), 'n')?.storageRequest, request);
});

test('a new request keeps the report, and reaches the agent without a change of the Node', async () => {
  const store = await mixedCluster();
  await raise(store);
  const node = nodeOf(store);
  const withdrawn = { probePaths: [], removedServiceIds: [] };
  await store.update((tx) => putStorageRequest(tx, 'n', withdrawn));
  const sent = nodeForAgent(store.view(), 'n') ?? assert.fail();
  assert.equal(nodeOf(store), node);
  assert.deepEqual([sent.storageRequest, sent.version > node.version], [withdrawn, true]);
  assert.deepEqual(storageOf(store.view(), node).entries, [db]);
});
