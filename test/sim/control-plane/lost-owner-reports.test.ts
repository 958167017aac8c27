/** What commands say when the owner of a replicated volume is up, but its copy is gone or is about to be removed. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, RestoreCluster } from './restore-cluster.ts';

/** The backup has the row `a`, the standby on node 2 also has `b`, and node 1 has lost the volume. */
async function deletedOnOwner(t: TestContext, volumes = ['data']): Promise<[ReplicatedCluster, RestoreCluster]> {
  const data = await ReplicatedCluster.create(t, { volumes });
  const cluster = new RestoreCluster(t, data, new FakeRepository());
  await cluster.backUp();
  data.write(1, 'b');
  await data.wait(35);
  await data.power(1, 'off');
  data.agent(1).disk.states.delete('data');
  await data.power(1, 'on');
  return [data, cluster];
}

test('a restore to another node reports no stale copy and offers no undo if the owner had none', async (t) => {
  const [, cluster] = await deletedOnOwner(t);
  const { code, err } = await cluster.tsctl('data --to node3');
  assert.deepEqual([code, cluster.seenBy('db', 'data')], [0, ['node3: a']], err);
  assert.doesNotMatch(err, /stale|--undo/);
});

test('a restore to another node offers no undo if the owner had only a part of the data', async (t) => {
  const [, cluster] = await deletedOnOwner(t, ['data', 'other']);
  const { out, err } = await cluster.tsctl('data --with-related --to node3');
  assert.match(err, /node1 has no copy of volume data, so this restore cannot be undone/);
  assert.match(err, /node1 keeps its copy of volume other, which is now stale/);
  assert.doesNotMatch(err, /--undo/);
  assert.match(
    (await cluster.tsctl(`--undo ${out.trim()}`)).err,
    /node1 no longer has the previous data of volume data/,
  );
});
