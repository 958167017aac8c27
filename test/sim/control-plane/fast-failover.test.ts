import assert from 'node:assert/strict';
import { test } from 'node:test';
import { protectionOf, updateVolumeLabels } from '../../../manager/volumes/settings/index.ts';
import { featuresOfLabels } from '../../../proto/gate/feature-gate.ts';
import type { Task } from '../../../proto/model/index.ts';
import { leaseMsOf } from '../../../proto/model/cluster/outage.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

const fast = { 'tallship.copies': '2', 'tallship.failover': 'fast' };

function taskOf(cluster: ReplicatedCluster): Task {
  return cluster.sim.store.view().get('TASK', cluster.agent(1).running()[0]?.id ?? '') ?? assert.fail('no task runs');
}

function update({ sim }: ReplicatedCluster): Promise<unknown> {
  return sim.store.update((tx) => updateVolumeLabels(tx, { name: 'data', addLabels: fast, removeLabels: [] }));
}

test('a change to fast replaces the task that holds a long lease, and a change back only lengthens the lease', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const slow = taskOf(cluster);
  await update(cluster);
  assert.match(protectionOf('data', cluster.sim.store.view(), 0)?.preparation?.message ?? '', /^restarting/);
  await cluster.wait(10);
  const quick = taskOf(cluster);
  assert.notEqual(quick.id, slow.id);
  await cluster.label({ ...fast, ...auto });
  assert.equal(taskOf(cluster).id, quick.id);
  assert.deepEqual([slow, quick, taskOf(cluster)].map(leaseMsOf), [30_000, 6000, 30_000]);
});

test('an owner that fails just after a change to fast keeps its long lease', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  cluster.agent(1).cut(true);
  await update(cluster);
  await cluster.wait(27);
  assert.deepEqual([cluster.nodesOf('db'), cluster.record().promotion], [[1], undefined]);
  await cluster.wait(12);
  assert.deepEqual(cluster.nodesOf('db'), [2]);
});

test('a fast failover takes under 13 s, and loses under 2 s', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: fast });
  await cluster.wait(10);
  cluster.write(1, 'b');
  await cluster.wait(1.5);
  cluster.agent(1).powerOff();
  await cluster.wait(13);
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
});

test('a busy volume costs one write to the store per copy, and an idle one as many as with the defaults', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: fast });
  const { store, replicas } = cluster.sim;
  const count = async (seconds: number, each: (second: number) => void): Promise<Record<string, number>> => {
    const counts: Record<string, number> = {};
    const { version } = store.view();
    replicas.beforeStep = ({ type }) => void (counts[type] = (counts[type] ?? 0) + 1);
    for (let second = 0; second < seconds; second += 1) {
      each(second);
      await cluster.wait(1);
    }
    return { ...counts, writes: store.view().version - version };
  };
  const busy = await count(20, (second) => cluster.write(1, `row${second}`));
  assert.ok(Number(busy['receive']) >= 18 && Number(busy['writes']) <= 20, JSON.stringify(busy));
  await cluster.wait(3);
  const { inspect: _, ...idle } = await count(20, () => undefined);
  assert.deepEqual(idle, { writes: 0 });
  const { writes, send } = await count(30, () => undefined);
  assert.deepEqual([writes, send, cluster.pool(2).snapshotsOf('data').length], [1, undefined, 1]);
});

test('an idle volume fails over within a short max-age', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { ...fast, 'tallship.failover.max-age': '20s' } });
  await cluster.wait(20);
  cluster.agent(1).powerOff();
  await cluster.wait(13);
  assert.deepEqual(cluster.nodesOf('db'), [2]);
});

test('older managers refuse fast, and an older owner keeps the long lease', async (t) => {
  assert.deepEqual(featuresOfLabels('volume', fast).at(-1), { name: 'tallship.failover=fast', version: 4 });
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const { store } = cluster.sim;
  const { id } = taskOf(cluster);
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 3 }));
  await assert.rejects(update(cluster), /tallship.failover=fast needs all managers to be upgraded/);
  await cluster.upgrade();
  await store.update((tx) => {
    const { description } = tx.get('NODE', 'node1') ?? assert.fail();
    const capabilities = description.capabilities.filter((name) => !/^format-[4-9]/.test(name));
    tx.patch('NODE', 'node1', { description: { ...description, capabilities } });
  });
  let warnings: string[] = [];
  await store.update((tx) => {
    warnings = updateVolumeLabels(tx, { name: 'data', addLabels: fast, removeLabels: [] });
  });
  assert.match(warnings.join(), /node1 needs an upgrade for tallship.failover=fast/);
  await cluster.wait(10);
  assert.deepEqual([taskOf(cluster).id, leaseMsOf(taskOf(cluster))], [id, 30_000]);
});
