import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { forgetVolume, moveVolume } from '../../../manager/api/volumes.ts';
import type { DataCluster } from './data-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, RestoreCluster } from './restore-cluster.ts';

const queue = { source: '', target: '/queue' };
const inStack = { labels: { 'com.docker.stack.namespace': 'shop' } };

/** The node of the service's running container, and the volume that it has at /queue. */
function queueOf(cluster: DataCluster): { node: number; name: string } {
  const [node = 0] = cluster.nodesOf('db');
  const container = cluster
    .agent(node)
    .containers.list()
    .find(({ status }) => status === 'running');
  return { node, name: container?.mounts.find(({ destination }) => destination === '/queue')?.name ?? assert.fail() };
}

function messagesOf(cluster: DataCluster): [number, readonly string[] | undefined] {
  const { node, name } = queueOf(cluster);
  return [node, cluster.agent(node).disk.rows.get(name)];
}

function enqueue(cluster: DataCluster, ...rows: string[]): void {
  const { node, name } = queueOf(cluster);
  cluster.agent(node).disk.rows.set(name, rows);
}

async function replicated(t: TestContext, labels = {}): Promise<ReplicatedCluster> {
  const cluster = await ReplicatedCluster.create(t, {
    labels,
    prepare: (one) => one.deploy('db', ['data', queue]).then(() => enqueue(one, 'first')),
  });
  await cluster.wait(10);
  enqueue(cluster, 'first', 'second');
  await cluster.wait(35);
  return cluster;
}

test('an anonymous volume fails over with the replicated volume of its slot', async (t) => {
  const cluster = await replicated(t, auto);
  await cluster.power(1, 'off');
  await cluster.wait(60);
  assert.deepEqual([messagesOf(cluster), cluster.rows(2)], [[2, ['first', 'second']], ['a']]);
  enqueue(cluster, 'third');
  await cluster.power(1, 'on');
  await cluster.wait(60);
  await cluster.power(2, 'off');
  await cluster.wait(60);
  assert.deepEqual(messagesOf(cluster)[1], ['third']);
});

test('it moves as a snapshot, there and back', async (t) => {
  const cluster = await replicated(t);
  for (const node of [2, 1]) {
    enqueue(cluster, `for ${node}`);
    const request = { id: `m${node}`, source: 'data', node: `node${node}`, from: '', force: false, cancel: false };
    await moveVolume(cluster.sim.store, request);
    await cluster.wait(20);
    assert.deepEqual(messagesOf(cluster), [node, [`for ${node}`]]);
    assert.equal(cluster.sim.store.view().get('VOLUME_MOVE', request.id)?.replicated.length, 2);
  }
});

test('it holds no task back by itself, and its standby copy is kept', async (t) => {
  const cluster = await replicated(t);
  const { name } = queueOf(cluster);
  await cluster.power(1, 'off');
  await cluster.wait(15);
  await forgetVolume(cluster.sim.store, { source: 'data', node: 'node1' });
  await cluster.wait(20);
  assert.equal(cluster.nodesOf('db').length, 1);
  assert.match(cluster.copies().join(), new RegExp(`${name}-diverged-node2`));
});

test('it loses its record with the label, and with its service', async (t) => {
  const cluster = await replicated(t);
  const records = (): number[] =>
    (['VOLUME', 'REPLICATION'] as const).map((kind) => cluster.sim.store.view().count(kind));
  assert.deepEqual(records(), [2, 2]);
  await cluster.label({});
  await cluster.wait(10);
  assert.deepEqual(
    [records(), cluster.copies(), messagesOf(cluster)],
    [[1, 0], ['data node1 active'], [1, ['first', 'second']]],
  );
  await cluster.label({ 'tallship.copies': '2' });
  await cluster.remove('db');
  await cluster.deploy('db', ['data', queue]);
  await cluster.wait(20);
  assert.deepEqual(
    [records(), messagesOf(cluster)],
    [
      [2, 2],
      [1, undefined],
    ],
  );
});

test('a disposable anonymous volume is neither replicated nor backed up', async (t) => {
  const labels = { 'tallship.disposable': '/queue' };
  const cluster = await ReplicatedCluster.create(t, {
    prepare: (one) => one.deploy('db', ['data', queue], { labels }),
  });
  assert.equal(cluster.sim.store.view().count('REPLICATION'), 1);
  const { items } = await new RestoreCluster(t, cluster, new FakeRepository()).backUp();
  assert.equal(items.find(({ name }) => name === queueOf(cluster).name)?.skipped, 'it is disposable');
});

for (const event of ['nothing', 'removal', 'a new service', 'a lost node'])
  test(`a backup has an anonymous volume without a database, and restores it after ${event}`, async (t) => {
    const cluster = await RestoreCluster.start(t);
    const { data } = cluster;
    await data.deploy('db', [queue], inStack);
    enqueue(data, 'saved');
    await cluster.backUp();
    enqueue(data, 'later');
    if (event === 'removal' || event === 'a new service') await data.remove('db');
    if (event === 'a new service') await data.deploy('db', [queue], inStack);
    if (event === 'a lost node') await data.power(queueOf(data).node, 'off');
    await data.settle();
    const { phase, error } = await cluster.restore({ stack: 'shop' });
    await data.settle();
    assert.deepEqual([phase, error, messagesOf(data)[1]], ['RESTORE_DONE', '', ['saved']]);
    // As before the restore, it only prefers its node.
    await data.setAvailability(queueOf(data).node, 'DRAIN');
    assert.equal(data.nodesOf('db').length, 1);
  });
