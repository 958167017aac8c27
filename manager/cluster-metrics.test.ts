import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { ClusterMetrics } from './cluster-metrics.ts';
import type { RaftStatus } from './raft/index.ts';
import { createMemoryStore } from './store/index.ts';

test('the leader alone exports services, counts a failure once, and forgets removed services', async () => {
  const store = createMemoryStore({ now: () => 1 });
  let leading = false;
  const metrics = new ClusterMetrics(store, { status: () => ({ leading }) as RaftStatus });
  const counts = async (): Promise<string | undefined> => {
    await setImmediate();
    return (await metrics.text()).match(/(?<=mode="replicated"\} )\d+/g)?.join();
  };
  await store.update((tx) => {
    tx.create('SERVICE', { id: 's', spec: { name: 'web', replicas: 3 } });
    for (const state of ['RUNNING', 'STARTING', 'COMPLETE'] as const)
      tx.create('TASK', { id: state, serviceId: 's', desiredState: 'RUNNING', status: { state } });
  });
  assert.equal(await metrics.text(), '');
  leading = true;
  // Desired, running, completed and failed. A task that exits with 0 and will be restarted has not completed.
  assert.equal(await counts(), '3,1,0,0');
  const { status } = store.view().get('TASK', 'RUNNING') ?? assert.fail();
  await store.update((tx) => tx.patch('TASK', 'RUNNING', { status: { ...status, state: 'FAILED' } }));
  await store.update((tx) => tx.patch('TASK', 'RUNNING', { desiredState: 'SHUTDOWN' }));
  assert.equal(await counts(), '3,0,0,1');
  await store.update((tx) => tx.patch('SERVICE', 's', { removing: true }));
  assert.doesNotMatch(await metrics.text(), /^tallship/m);
});
