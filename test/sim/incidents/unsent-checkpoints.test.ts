/** The checkpoints that do not reach a standby cost the cluster nothing. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { untilAborted } from '../../../proto/base/index.ts';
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

test('a standby of format version 5 is sent no checkpoint until it is upgraded', async (t) => {
  const cluster = await start(t);
  const standby = cluster.host(3);
  const { capabilities } = standby;
  standby.capabilities = capabilities.filter((name) => !/^format-([6-9]|\d\d)/.test(name));
  standby.restart(500);
  await cluster.wait(10_000);
  const reads = countReads(t, cluster);
  await release(cluster, 2);
  const rows = standby.machine.disk.readTree(`${standby.pool?.snapshotRoot}/shop_data`).map(([, text]) => text);
  assert.deepEqual([reads(), checkpointCounts(cluster), rows.includes('schema 2')], [0, [1, 0], true]);
  standby.capabilities = capabilities;
  standby.restart(500);
  await cluster.wait(30_000);
  assert.deepEqual(checkpointCounts(cluster), [1, 1]);
});

test('a clean shutdown waits 20 seconds for a checkpoint, and then hands the volume over without it', async (t) => {
  const cluster = await start(t);
  const { pool = assert.fail() } = cluster.host(2);
  const send = pool.send.bind(pool);
  // Unlike the ID of a round's snapshot, that of a checkpoint's has no dash.
  pool.send = (path, parent, streams) =>
    /\/\w+$/.test(path) ? untilAborted(new Promise(() => undefined), streams.signal) : send(path, parent, streams);
  await release(cluster, 2);
  const startMs = cluster.clock.now();
  await cluster.server(2).shutDown();
  const tookMs = cluster.clock.now() - startMs;
  assert.ok(tookMs >= 20_000 && tookMs < 25_000, `${tookMs} ms`);
  await cluster.wait(5000);
  const owner = cluster.host(3);
  assert.deepEqual(
    [owner.running().length, owner.disk.rows.get('shop_data'), checkpointCounts(cluster)],
    [1, ['schema 2'], [1, 0]],
  );
});
