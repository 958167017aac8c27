import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterInput } from '../../proto/gen/tallship/v1/Cluster.ts';
import { createMemoryStore } from '../store/index.ts';
import { requireManagerVersion } from './manager-version.ts';

async function promote(cluster: ClusterInput, version: number): Promise<void> {
  const store = createMemoryStore();
  await store.update((tx) => tx.create('CLUSTER', cluster));
  await store.update((tx) => requireManagerVersion(tx, 'h2', version));
}

test('with autolock, only an upgraded node can become a manager', async () => {
  await promote({}, 1);
  await promote({ spec: { autolock: true } }, 2);
  await assert.rejects(promote({ spec: { autolock: true } }, 1), /unencrypted; upgrade it first/);
});

test('a node below the cluster version cannot become a manager', async () => {
  await promote({ formatVersion: 3 }, 3);
  for (const version of [1, 2])
    await assert.rejects(promote({ formatVersion: 3 }, version), /format version 3, but h2 .* upgrade it first/);
});
