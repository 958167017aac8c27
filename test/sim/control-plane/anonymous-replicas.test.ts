/** What warnings and lists say about the anonymous volumes of a service that is scaled. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import { DataPreview, leftBehind } from '../../../manager/volumes/index.ts';
import { move, queue } from './anonymous-queue.ts';
import { runOn } from './cli-cluster.ts';
import { DataCluster, specOf } from './data-cluster.ts';

test('scaling says that replicas do not share an anonymous volume, unless it is disposable', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', [queue]);
  const scale = async (replicas: number, labels = {}): Promise<string> => {
    const { id, spec } = cluster.sim.store.view().byName('SERVICE', 'db') ?? assert.fail();
    const { warnings } = new DataPreview(cluster.sim.store.view(), [{ ...spec, replicas, labels }]).plan();
    await cluster.sim.update(id, () => ({ ...spec, replicas, labels }));
    await cluster.settle();
    return warnings.join('\n');
  };
  assert.match(await scale(3), /keeps data in an anonymous volume at \/queue, and each new replica gets an empty one/);
  assert.equal(await scale(3), '');
  assert.match(await scale(2), /each removed replica leaves its own behind/);
  const named = specOf('db', [{ ...queue, source: 'queue' }]);
  assert.match(leftBehind(cluster.sim.store.view(), [named], {}).warnings.join('\n'), /of the former replica \d is on/);
  assert.match(await scale(3), /gets an empty one, or one that an earlier replica has left/);
  assert.equal(await scale(0), '');
  assert.equal(await scale(5, { 'tallship.disposable': '/queue' }), '');
});

test('after a move, the list names the replica of each anonymous volume, and calls none of them unassigned', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', ['data', queue]);
  const { task } = specOf('db', ['data', queue], { on: 1 });
  const { id, spec } = cluster.sim.store.view().byName('SERVICE', 'db') ?? assert.fail();
  for (const replicas of [2, 1]) {
    await cluster.sim.update(id, () => (replicas === 1 ? spec : { ...spec, task, replicas }));
    await cluster.settle();
    for (const { mounts } of cluster.agent(1).containers.list())
      for (const { name } of mounts) cluster.agent(1).disk.rows.set(name, ['row']);
  }
  await move(cluster, 'data', 2);
  const anonymous = () => listVolumeCopies(cluster.sim.store.view()).filter(({ source }) => source !== 'data');
  assert.deepEqual(
    anonymous()
      .flatMap(({ replica }) => replica ?? [])
      .toSorted(),
    ['db.1', 'db.2'],
  );
  const { out } = await runOn(cluster.sim, 'volume ls --cluster');
  assert.match(out, /node2 +unpinned +db\.\d \(at \/queue\)/);
  assert.doesNotMatch(out, /unassigned/);
  const stale = anonymous().filter(({ status }) => status === 'stale');
  assert.equal(stale.length, 2);
  for (const { source, leftover } of stale) {
    assert.deepEqual([leftover?.origin, leftover?.warnings], ['replaced by the copy on node2', []]);
    cluster.agent(1).inAgent(({ volumes }) => volumes.remove(source));
  }
  await cluster.sim.clock.advance(20_000);
  assert.deepEqual(anonymous(), []);
});
