import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { failoverShortfallsOf } from '../../../manager/volumes/settings/index.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

const conf = '/srv/shop/conf';

/** The service `db` on node 1, with a replicated volume and a project directory that every node but node 2 has a checkout of. */
async function start(t: TestContext, digest = 'sha256:1'): Promise<ReplicatedCluster> {
  const project = { key: 'shop/conf', nodeId: 'node1', dataRoot: conf, digest };
  return ReplicatedCluster.create(t, {
    labels: auto,
    nodes: 4,
    async prepare(cluster) {
      for (const node of [1, 3, 4]) cluster.agent(node).disk.rows.set(conf, ['setting']);
      for (const agent of cluster.sim.agents) agent.unchanged.add(conf);
      await cluster.deploy('db', ['data', { source: conf, createHostPath: true, project }]);
    },
  });
}

async function noteWrite(cluster: ReplicatedCluster, node: number): Promise<void> {
  cluster.write(node, 'written', conf);
  cluster.agent(node).unchanged.delete(conf);
  cluster.agent(node).reportDisk();
  await cluster.settle();
}

async function cutPower(cluster: ReplicatedCluster, node: number): Promise<void> {
  await cluster.wait(60);
  await cluster.power(node, 'off');
  await cluster.wait(90);
}

const obstacles = (cluster: ReplicatedCluster): string[] =>
  failoverShortfallsOf('data', cluster.sim.store.view()).filter((text) => text.includes(conf));
const copies = (cluster: ReplicatedCluster): string[] => cluster.copies().filter((line) => line.startsWith(conf));

test('an unchanged directory is filled again after a failover, and after the next one back', async (t) => {
  const cluster = await start(t);
  assert.deepEqual(obstacles(cluster), []);
  await cutPower(cluster, 1);
  assert.deepEqual([cluster.nodesOf('db'), copies(cluster)], [[2], [`${conf} node1 stale`, `${conf} node2 active`]]);
  await cluster.power(1, 'on');
  for (const node of [3, 4]) await cluster.setAvailability(node, 'PAUSE');
  await cluster.wait(300);
  await cutPower(cluster, 2);
  assert.deepEqual([cluster.nodesOf('db'), copies(cluster)], [[1], [`${conf} node1 active`, `${conf} node2 stale`]]);
});

test('a write that the managers have not heard of stays on its node, where no later failover starts on it', async (t) => {
  const cluster = await start(t);
  cluster.write(1, 'unheard', conf);
  await cutPower(cluster, 1);
  cluster.agent(1).unchanged.delete(conf);
  await cluster.power(1, 'on');
  await cluster.wait(300);
  await cutPower(cluster, 2);
  assert.ok([3, 4].includes(cluster.nodesOf('db')[0] ?? 0));
  assert.deepEqual(cluster.rows(1, conf), ['setting', 'unheard']);
  const kept = cluster.sim.store.view().list('KEPT_COPY');
  const { form, operation } = kept.find((one) => one.location === conf && one.nodeId === 'node1') ?? assert.fail();
  assert.deepEqual(
    [form, operation.cause, copies(cluster)[0]],
    ['KEPT_STALE', 'CAUSE_FAILOVER', `${conf} node1 stale`],
  );
});

test('a directory that has been written prevents the failover, as does one of an agent that does not tell', async (t) => {
  const cluster = await start(t);
  await noteWrite(cluster, 1);
  assert.match(obstacles(cluster).join('\n'), /^service db .* which has changed since it was deployed$/);
  await cutPower(cluster, 1);
  assert.deepEqual(cluster.nodesOf('db'), []);
  await assert.rejects(cluster.promote({ isConfirmed: true }), { code: 'failedPrecondition' });
});

test('a directory whose files the deploy has not sent prevents the failover', async (t) => {
  const cluster = await start(t, '');
  assert.equal(obstacles(cluster).length, 1);
  await cutPower(cluster, 1);
  assert.deepEqual(cluster.nodesOf('db'), []);
});

test('a user can promote the volume after the node of an unchanged directory was removed', async (t) => {
  const cluster = await start(t);
  await cluster.label({ 'tallship.copies': '2' });
  await cutPower(cluster, 1);
  await cluster.sim.store.update((tx) => tx.remove('NODE', 'node1'));
  await cluster.settle();
  await cluster.promote({ isConfirmed: true });
  await cluster.wait(30);
  assert.deepEqual(cluster.nodesOf('db'), [2]);
});
