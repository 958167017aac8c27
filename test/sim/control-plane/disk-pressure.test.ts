import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DataCluster } from './data-cluster.ts';

test('disk pressure does not separate a task from its anonymous volumes', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store } = cluster.sim;
  await cluster.deploy('db', [''], { on: 3 });
  await cluster.deploy('db', [''], { replicas: 0 });
  const { description } = store.view().get('NODE', 'node3') ?? assert.fail();
  await store.update((tx) => tx.patch('NODE', 'node3', { description: { ...description, diskPressure: 'full' } }));
  await cluster.deploy('db', ['']);
  cluster.assertWaits('db', /anonymous volumes are on node3, which is under disk pressure; fix that, or drain/);
  await cluster.deploy('db', [''], { on: 3 });
  cluster.assertWaits('db', /under disk pressure; fix that$/);
  await store.update((tx) => tx.patch('NODE', 'node3', { description }));
  await cluster.settle();
  assert.deepEqual(cluster.nodesOf('db'), [3]);
});

test('disk pressure on every node stops no task', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store, clock } = cluster.sim;
  await cluster.deploy('web', [], { replicas: 3 });
  const running = (): string[] => cluster.sim.agents.flatMap((agent) => agent.running().map(({ id }) => id));
  const before = running();
  for (const { id, description } of store.view().list('NODE'))
    await store.update((tx) => tx.patch('NODE', id, { description: { ...description, diskPressure: 'full' } }));
  await clock.advance(600_000);
  assert.ok(
    store
      .view()
      .list('NODE')
      .every(({ description }) => description.diskPressure === 'full'),
  );
  assert.deepEqual([before.length, running()], [3, before]);
});
