import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import type { CallContext, Implementation } from '../proto/rpc/index.ts';
import type { RaftStatus } from './raft/index.ts';
import { admitManagers } from './services.ts';
import { createMemoryStore } from './store/index.ts';

const status = {
  raftId: 1,
  clusterId: 'c',
  epoch: 1,
  term: 2,
  role: 'leader',
  leading: false,
  leader: { raftId: 1, nodeId: 'm1', address: 'a:1' },
  committed: 0,
  applied: 0,
  lastIndex: 0,
  snapshotIndex: 0,
  diskFull: false,
  refusal: undefined,
  members: [],
} satisfies RaftStatus;

it('a demoted manager does not become one again by asking a leader that does not know the roles yet', async () => {
  const store = createMemoryStore();
  const never = (): never => assert.fail('nothing else was to be asked');
  const service: Implementation<'RaftTransport'> = {
    Stream: never,
    SendSnapshot: never,
    GetHistory: never,
    Join: async () => ({ raftId: 2, epoch: 1, members: [] }),
  };
  let leading = false;
  const join = admitManagers(store, { service, status: () => ({ ...status, leading }) });
  const context: CallContext = {
    peer: { nodeId: 'm2', role: 'manager', clusterId: 'c' },
    signal: new AbortController().signal,
    metadata: new Metadata(),
    address: '10.0.0.2:1',
  };
  const ask = async (): Promise<unknown> => join({ address: 'b:1' }, context);
  await assert.rejects(ask(), { code: 'unavailable', leader: 'a:1' });
  await store.update((tx) => tx.create('NODE', { id: 'm2', spec: { role: 'WORKER' } }));
  leading = true;
  await assert.rejects(ask(), { code: 'forbidden' });
  await store.update((tx) => tx.patch('NODE', 'm2', { spec: { role: 'MANAGER', availability: 'ACTIVE', labels: {} } }));
  assert.deepEqual(await ask(), { raftId: 2, epoch: 1, members: [] });
});
