import assert from 'node:assert/strict';
import { test } from 'node:test';
import { departureOf } from '../../../manager/api/cluster/departure.ts';
import { adoptVolume, forgetVolume } from '../../../manager/api/data/volumes.ts';
import { stateDirectory } from './disk.ts';
import { probeReport, ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, RestoreCluster } from './restore-cluster.ts';
import { shownData } from './shown-status.ts';

test('a restore gives a replicated volume a higher generation, and its standby the restored data', async (t) => {
  const data = await ReplicatedCluster.create(t);
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  const generation = (): number => data.sim.store.view().get('VOLUME', 'data')?.generation ?? 0;
  const before = generation();
  await cluster.backUp();
  data.write(1, 'b');
  await data.wait(35);
  assert.deepEqual(data.pool(2).snapshotsOf('data'), [['a', 'b']]);
  // The restored volume is outside the pool.
  cluster.onStep = ({ type }) =>
    type === 'swap' && data.agent(1).machine.disk.moveTree(`${stateDirectory}/volumes/data/basis`);
  // The command polls in real time, so the conversion waits until it has been seen.
  const seen = Promise.withResolvers<void>();
  data.sim.replicas.beforeStep = ({ type }) => type === 'convert' && seen.promise;
  const { code, err } = await cluster.tsctl('data', {
    onOutput(text) {
      if (text.includes('preparing volume')) seen.resolve();
    },
  });
  assert.match(err, /preparing volume data for copies again/);
  assert.deepEqual([code, data.record().pooledNodeId, data.nodesOf('db')], [0, 'node1', [1]]);
  await data.settle();
  assert.deepEqual([generation(), data.pool(2).snapshotsOf('data')], [before + 1, [['a']]]);
});

test('a restore for a lost owner warns of a newer standby copy, and keeps it as a volume', async (t) => {
  const data = await ReplicatedCluster.create(t);
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  data.write(1, 'b');
  await data.wait(35);
  await data.power(1, 'off');
  const { warnings } = await cluster.restore({ source: 'data', node: 'node3' });
  assert.match(warnings.join(), /a standby copy of volume data is newer than the backup/);
  const kept = /^data-diverged-node2-\S+/m.exec(data.copies().join('\n'))?.[0] ?? 'none';
  assert.deepEqual([cluster.seenBy('db', 'data'), data.rows(2, kept)], [['node3: a'], ['a', 'b']]);
});

test('a restore onto an owner whose volume was deleted keeps the standby copy as a volume', async (t) => {
  const data = await ReplicatedCluster.create(t);
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  data.write(1, 'b');
  await data.wait(35);
  await data.power(1, 'off');
  data.agent(1).disk.states.delete('data');
  await data.power(1, 'on');
  await cluster.restore({ source: 'data', node: 'node1' });
  await data.wait(60);
  const kept = data.record().kept.map(({ hostname, name }) => [hostname, data.rows(2, name)]);
  assert.deepEqual([data.rows(1), kept], [['a'], [['node2', ['a', 'b']]]]);
  const copies = [2, 3].flatMap((node) => data.pool(node).snapshotsOf('data'));
  assert.deepEqual(copies, [['a']]);
});

test('an owner that recovers while a restore downloads is no longer lost, and nothing is kept for it', async (t) => {
  const data = await ReplicatedCluster.create(t);
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  cluster.stepMs = 100_000;
  const { id } = await cluster.begin({ source: 'data' });
  data.agent(1).faults.break('pool', 'Read-only file system');
  await data.wait(45);
  assert.notEqual(data.record().ownerLostAtMs, undefined);
  data.agent(1).faults.repair();
  await data.wait(45);
  assert.deepEqual([cluster.requests.get(id).isSwitched, data.record().ownerLostAtMs], [false, undefined]);
  cluster.stepMs = 100;
  await data.wait(90);
  assert.deepEqual([cluster.requests.get(id).isSwitched, data.record().kept], [true, []]);
});

test('a refused promotion names the restore, after which the lost node has the later writes', async (t) => {
  const data = await ReplicatedCluster.create(t);
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await data.deploy('db', ['data', 'other']);
  data.write(1, 'x', 'other');
  data.agent(1).reportDisk();
  await cluster.backUp();
  await data.power(1, 'off');
  await assert.rejects(data.promote(), /has a backup, so see `tsctl volume ls --cluster`/);
  assert.match(String(shownData(data.sim.store).map(({ problems }) => problems)), /`tsctl backup restore other`/);
  await cluster.restore({ source: 'other' });
  const view = data.sim.store.view();
  assert.deepEqual(departureOf(view, view.get('NODE', 'node1') ?? assert.fail()).divergedSources.toSorted(), [
    'data',
    'other',
  ]);
});

test('a former owner that becomes the owner again before its cleanup later deletes its snapshots', async (t) => {
  const data = await ReplicatedCluster.create(t, { nodes: 4 });
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  await data.power(1, 'off');
  await data.promote({ isConfirmed: true });
  await data.wait(35);
  // Neither the cleanup nor a round can inspect node 1 until it has lost the volume again.
  const replaced = Promise.withResolvers<void>();
  data.sim.replicas.beforeStep = (_, { nodeId }) => nodeId === 'node1' && replaced.promise;
  await data.power(1, 'on');
  for (const node of ['node1', 'node4']) assert.equal((await cluster.restore({ source: 'data', node })).error, '');
  replaced.resolve();
  await data.wait(60);
  assert.deepEqual([data.standbys().includes('node1'), data.pool(1).snapshotsOf('data')], [false, []]);
});

test('a standby that was the owner only between two restores deletes its snapshots', async (t) => {
  const data = await ReplicatedCluster.create(t, { nodes: 4 });
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  assert.deepEqual(data.pool(2).snapshotsOf('data'), [['a']]);
  // No round can inspect node 2 while it is the owner.
  const replaced = Promise.withResolvers<void>();
  data.sim.replicas.beforeStep = (_, { nodeId }) => nodeId === 'node2' && replaced.promise;
  for (const node of ['node2', 'node4']) assert.equal((await cluster.restore({ source: 'data', node })).error, '');
  replaced.resolve();
  await data.wait(60);
  assert.ok(!data.standbys().includes('node2'));
  assert.deepEqual(data.pool(2).snapshotsOf('data'), []);
});

test('a restore starts no second writer while a node reaches the host of the first', async (t) => {
  const cluster = await RestoreCluster.start(t);
  await cluster.data.deploy('db', ['data']);
  cluster.data.agent(1).disk.rows.set('data', ['a']);
  await cluster.backUp();
  await cluster.data.power(1, 'off');
  cluster.reports = [probeReport('node2', 'node1', 'up')];
  await assert.rejects(cluster.begin({ source: 'data' }), /node1 is not off/);
  const { code, err } = await cluster.tsctl('data --tasks-are-stopped --to node2');
  assert.equal(code, 0, err);
  await cluster.data.settle();
  assert.deepEqual(cluster.data.nodesOf('db'), [2]);
});

test('forget and adopt are refused while a restore holds the volume', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { store } = cluster.data.sim;
  await cluster.data.deploy('db', ['data'], { replicas: 0 });
  await cluster.data.setDisk(1, 'data', 'STORAGE_USED');
  await cluster.backUp();
  await cluster.begin({ source: 'data' });
  for (const change of [forgetVolume, adoptVolume])
    await assert.rejects(change(store, { source: 'data', node: 'node1' }), /is being restored; follow it with/);
});

test('a restore is refused while the conversion is replacing the volume', async (t) => {
  const data = await ReplicatedCluster.create(t, {
    prepare({ sim }) {
      sim.replicas.beforeStep = (step) => step.type === 'convert' && step.isFinal && new Promise(() => undefined);
    },
  });
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  await assert.rejects(cluster.begin({ source: 'data' }), /volume data is being prepared for replication/);
});

test("a namesake that no service uses is restored, but neither joins nor displaces the service's copy", async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('db', ['data']);
  data.agent(1).disk.rows.set('data', ['a']);
  await data.setDisk(2, 'data', 'STORAGE_USED');
  data.agent(2).disk.rows.set('data', ['stray']);
  await cluster.backUp();
  data.agent(2).disk.rows.set('data', ['later']);
  await assert.rejects(cluster.begin({ source: 'data', node: 'node2' }), /node2 has another copy than the copy/);
  assert.equal((await cluster.restore({ source: 'data' })).error, '');
  const copies = data.sim.store.view().get('VOLUME', 'data')?.copies;
  assert.deepEqual(
    [cluster.seenBy('db', 'data'), data.agent(2).disk.rows.get('data'), copies?.map(({ nodeId }) => nodeId)],
    [['node1: a'], ['stray'], ['node1']],
  );
});
