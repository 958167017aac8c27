/** The checkpoints that do not reach a standby cost the cluster nothing. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Installation } from './installation.ts';

const replicated = { labels: { 'tallship.copies': '2', 'tallship.copies.interval': '5s' } };

async function release(cluster: Installation, number: number, data: object = replicated): Promise<void> {
  await cluster.deploy({ services: { db: { image: `db:${number}`, volumes: ['data:/data'] } }, volumes: { data } });
  cluster.host(2).disk.rows.set('shop_data', [`schema ${number}`]);
  await cluster.wait(15_000);
}

/** Starts a service with a volume on node2. Only node3 can become its standby. */
async function start(t: TestContext, data: object = replicated): Promise<Installation> {
  const cluster = await Installation.start(t, 3);
  for (const node of [1, 3]) await cluster.tsctl(`node update --availability pause node${node}`);
  await release(cluster, 1, data);
  await cluster.tsctl('node update --availability active node3');
  await cluster.wait(15_000);
  return cluster;
}

function checkpointCounts(cluster: Installation): (number | undefined)[] {
  return [2, 3].map((node) => cluster.view().get('NODE', `node${node}`)?.description.storage?.checkpoints.length);
}

/** Returns how often node2 has opened a checkpoint since this call, as it does to send one. */
function countReads(t: TestContext, cluster: Installation): () => number {
  let count = (): number => assert.fail();
  cluster.host(2).inAgent(({ volumes }) => {
    const { mock } = t.mock.method(volumes.checkpoints, 'read');
    count = () => mock.callCount();
  });
  return () => count();
}

test('a checkpoint from before the volume was replicated stays on its node, and is never offered', async (t) => {
  const cluster = await start(t, {});
  const reads = countReads(t, cluster);
  await release(cluster, 2);
  await cluster.wait(60_000);
  assert.deepEqual([reads(), checkpointCounts(cluster)], [0, [1, 0]]);
  await release(cluster, 3);
  assert.deepEqual([reads(), checkpointCounts(cluster)], [1, [2, 1]]);
  await cluster.tsctl('stack rollback --with-data --force shop 1');
  assert.deepEqual(cluster.host(2).disk.rows.get('shop_data'), ['schema 1']);
});
