import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import type { CallContext } from '../../../proto/rpc/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import { createMemoryStore } from '../../store/index.ts';
import { asHolder } from '../../testing/guarded.ts';
import { noLogs } from '../../testing/no-logs.ts';
import { createControl } from '../index.ts';

const unused = (): never => assert.fail('reading an object needs no tunnels or metrics');

test("the autoscaler's status names no service of another stack", async (t) => {
  const store = createMemoryStore();
  const autoscale = { message: 'cannot scale up: service blog_db already writes to it' };
  await store.update((tx) => {
    tx.create('CLUSTER', {});
    tx.create('SERVICE', { spec: { name: 'blog_db', labels: { [stackLabel]: 'blog' } } });
    tx.create('SERVICE', { spec: { name: 'shop_web', labels: { [stackLabel]: 'shop' } }, autoscale });
  });
  const status = { members: [], leading: true } as unknown as RaftStatus;
  const raft = { status: () => status, linearizableRead: async () => undefined };
  const Control = createControl({ store, raft, openTunnel: unused, readLogs: noLogs, readMetrics: unused });
  const scope = { stacks: ['shop'], domains: [], grants: [] };
  const { Control: control } = await asHolder({ Control }, store, { name: 'ci', role: 'deployer', scope });
  const { service } = await control.Get({ kind: 'SERVICE', reference: 'shop_web' }, {
    signal: t.signal,
  } as CallContext);
  assert.equal(service?.autoscale?.message, 'cannot scale up: service (hidden) already writes to it');
});
