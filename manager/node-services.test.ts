import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import type { CallContext } from '../proto/rpc/index.ts';
import { nodeServices } from './node-services.ts';
import { createMemoryStore } from './store/index.ts';

test('a manager does not say what may be pruned to a node that has seen a later state', async () => {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c', epoch: 1 });
    tx.create('NODE', { id: 'a' });
  });
  const { ImageRetention: images = assert.fail(), VolumeRetention: volumes = assert.fail() } = nodeServices({
    store,
    raft: { linearizableRead: async () => undefined },
    bus: { appendLogs: () => assert.fail() },
  });
  const peer = { nodeId: 'a', role: 'worker', clusterId: 'c' } as const;
  const context: CallContext = { peer, signal: new AbortController().signal, metadata: new Metadata(), address: '' };
  const askAll = (version: number): Promise<unknown>[] => {
    const seen = { position: { epoch: 1, timelineId: '', version }, formerEpochs: [] };
    return [
      images.List({ allowStale: false, forStandbys: false, seen }, context),
      volumes.List({ volumes: [], seen }, context),
      volumes.Locate({ volumes: [], seen }, context),
    ];
  };
  const { version } = store.view();
  await Promise.all(askAll(version));
  await Promise.all(askAll(version + 1).map((answer) => assert.rejects(answer, { reason: 'historyBehind' })));
});
