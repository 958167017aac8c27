import assert from 'node:assert/strict';
import { it } from 'node:test';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { release, sweepFaults } from './checkpoint-faults.ts';
import { Stack } from './stack.ts';

it('a cluster that is restored from a snapshot replaces no data for a deployment of that snapshot', async (t) => {
  const cluster = await CheckpointCluster.start(t);
  const stack = new Stack(cluster.sim);
  for (const image of ['app:1', 'app:2']) await stack.ended(await stack.submit(release(image)));
  cluster.write('one', 'r');
  const number = await stack.submit({ rollbackTo: 1, withData: true });
  await cluster.sim.store.update((tx) => tx.patch('CLUSTER', 'c', { epoch: 1 }));
  assert.match((await stack.ended(number)).rollback?.error?.message ?? '', /restored from a snapshot/);
  await cluster.sim.clock.advance(5000);
  assert.deepEqual([cluster.read('one'), cluster.images()], ['2 r', ['app:2']]);
});

sweepFaults(29);
