import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import { createLog, VirtualClock } from '../../../proto/base/index.ts';
import type { CallContext } from '../../../proto/rpc/index.ts';
import { FloatingLeases } from '../../floating/index.ts';
import { createMemoryStore } from '../../store/index.ts';
import { floatingServices } from './floating-ips.ts';

test('a leader renews no floating IP for a node that has seen a later state', async (t) => {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c', epoch: 1 });
    tx.create('NODE', { id: 'a' });
  });
  const log = createLog({ component: 'test', level: 'silent' });
  const leases = new FloatingLeases({ store, clock: new VirtualClock(), log, confirmTerm: async () => true });
  t.after(() => leases.stop());
  const service = floatingServices({ store, floating: () => leases }).FloatingLeases;
  const peer = { nodeId: 'a', role: 'worker', clusterId: 'c' } as const;
  const context: CallContext = { peer, signal: new AbortController().signal, metadata: new Metadata(), address: '' };
  const renew = (version: number): Promise<unknown> => {
    const seen = { position: { epoch: 1, timelineId: '', version }, formerEpochs: [] };
    return service.Renew({ reports: [], stopping: false, seen }, context);
  };
  await renew(store.view().version);
  await assert.rejects(renew(store.view().version + 1), { reason: 'historyBehind' });
});
