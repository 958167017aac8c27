import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatCapabilities, formatVersion } from '../proto/model/cluster/format-version.ts';
import { raiseClusterVersion } from './cluster-version.ts';
import { clusterVersion, createMemoryStore } from './store/index.ts';

const capabilitiesOf = { unknown: [], v1: ['vxlan'], v2: ['format-2'], current: formatCapabilities };
type Nodes = Record<string, readonly ['MANAGER' | 'WORKER', keyof typeof capabilitiesOf]>;

async function storeWith(nodes: Nodes) {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c' });
    for (const [id, [role, version]] of Object.entries(nodes))
      tx.create('NODE', { id, spec: { role }, description: { capabilities: capabilitiesOf[version] } });
  });
  return store;
}

const a = ['MANAGER', 'current'] as const;
const cases: [string, Nodes, string[], number][] = [
  [
    'rises when all managers are upgraded, despite old workers',
    { a, b: a, c: ['WORKER', 'v1'] },
    ['a', 'b'],
    formatVersion,
  ],
  ['waits for a version 2 manager', { a, b: ['MANAGER', 'v2'] }, ['a', 'b'], 2],
  ['waits for a version 1 manager', { a, b: ['MANAGER', 'v1'] }, ['a', 'b'], 2],
  ['waits for a manager that has not joined or reported yet', { a, b: ['MANAGER', 'unknown'] }, ['a'], 2],
  ['waits for a demoted node to leave Raft', { a, b: ['WORKER', 'v2'] }, ['a', 'b'], 2],
  ['waits for a removed node to leave Raft', { a }, ['a', 'b'], 2],
];
for (const [name, nodes, members, expected] of cases) {
  test(`the cluster version ${name}`, async () => {
    const store = await storeWith(nodes);
    await raiseClusterVersion(store, members);
    assert.equal(clusterVersion(store.view()), expected);
  });
}

test('the cluster version is raised once, and never lowered', async () => {
  const store = await storeWith({ a, b: ['WORKER', 'v2'] });
  assert.equal(await raiseClusterVersion(store, ['a']), formatVersion);
  const { version } = store.view();
  assert.equal(await raiseClusterVersion(store, ['a']), undefined);
  assert.equal(await raiseClusterVersion(store, ['a', 'b']), undefined);
  assert.equal(store.view().version, version);
});
