import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forgetVolume } from '../../../manager/api/data/volumes.ts';
import { dataCopiesOf } from '../../../manager/backups/index.ts';
import { storageOf } from '../../../manager/store/index.ts';
import { describeAll } from '../../../manager/volumes/inventory/node-inventory.ts';
import type { DataCluster } from './data-cluster.ts';
import { dataOf } from '../../../manager/volumes/inventory/data-inventory.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { messagesOf, queue, queueOf, replicated, trashOn } from './anonymous-queue.ts';
import { shownData } from './shown-status.ts';

for (const state of ['down', 'removed']) {
  const lose = async (cluster: ReplicatedCluster): Promise<void> => {
    await cluster.power(1, 'off');
    await cluster.wait(15);
    if (state === 'removed') await cluster.sim.store.update((tx) => tx.remove('NODE', 'node1'));
    await cluster.wait(5);
  };

  test(`an anonymous volume holds no task back by itself on a node that is ${state}, and its standby copy is kept`, async (t) => {
    const cluster = await replicated(t);
    const { name } = queueOf(cluster);
    await lose(cluster);
    await forgetVolume(cluster.sim.store, { source: 'data', node: 'node1' });
    await cluster.wait(20);
    assert.equal(cluster.nodesOf('db').length, 1);
    assert.match(cluster.copies().join(), new RegExp(`${name}-diverged-node2`));
  });

  test(`it is promoted with the named volume of a node that is ${state}`, async (t) => {
    const cluster = await replicated(t);
    await lose(cluster);
    await cluster.promote({ isConfirmed: true });
    await cluster.wait(20);
    assert.deepEqual(messagesOf(cluster), [2, ['first', 'second']]);
  });

  test(`a volume on a node that is ${state} fails over for a service that has never used it`, async (t) => {
    const cluster = await replicated(t, auto, 4);
    await cluster.power(1, 'off');
    await cluster.remove('db');
    await lose(cluster);
    await cluster.wait(70);
    assert.equal(cluster.record().lastFailover, undefined);
    await cluster.deploy('renamed', ['data', queue]);
    await cluster.wait(10);
    assert.deepEqual([cluster.nodesOf('renamed'), cluster.rows(2)], [[2], ['a']]);
  });
}

test('the volumes of replicas that were scaled away before a promotion stay out of backups, and go with the service', async (t) => {
  const anonymous = (one: DataCluster): string[] =>
    dataOf(one.sim.store.view().byName('SERVICE', 'db') ?? assert.fail(), one.sim.store.view()).flatMap((entry) =>
      entry.anonymous ? entry.source : [],
    );
  const cluster = await ReplicatedCluster.create(t, {
    async prepare(one) {
      await one.deploy('db', ['data', queue], { replicas: 3, on: 1 });
      for (const name of anonymous(one)) one.agent(1).disk.rows.set(name, ['old']);
      await one.deploy('db', ['data', queue]);
    },
  });
  await cluster.wait(45);
  const names = anonymous(cluster);
  await cluster.power(1, 'off');
  const advice = shownData(cluster.sim.store).filter(({ problems }) => /volume forget/.test(problems.join()));
  assert.deepEqual(
    advice.map(({ source }) => source),
    ['data'],
  );
  assert.equal(describeAll(names, cluster.sim.store.view()), 'the anonymous volume at /queue of service db');
  await cluster.promote({ isConfirmed: true });
  await cluster.wait(20);
  await cluster.power(1, 'on');
  await cluster.wait(20);
  const copies = dataCopiesOf(cluster.sim.store.view()).filter(({ source }) => names.includes(source));
  assert.deepEqual(copies.map(({ skipped }) => skipped.replace(/;.*/, '')).toSorted(), [
    '',
    'its replica was scaled away',
    'its replica was scaled away',
  ]);
  await cluster.remove('db');
  await cluster.wait(10);
  assert.deepEqual(await trashOn(cluster, 2), ['db', 'db', 'db']);
  await cluster.deploy('db', ['data', queue], { replicas: 3, on: 2 });
  await cluster.wait(20);
  assert.deepEqual([cluster.nodesOf('db'), anonymous(cluster).filter((name) => names.includes(name))], [[2, 2, 2], []]);
  assert.ok(
    cluster.sim.store
      .view()
      .list('NODE')
      .every((node) => !storageOf(cluster.sim.store.view(), node).request.removedData),
  );
});
