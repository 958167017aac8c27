/** A rollback with data works wherever a replicated volume has gone since the deploy. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { checkpointPrefix } from '../../../agent/volume/index.ts';
import { untilAborted } from '../../../proto/base/index.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { Installation } from './installation.ts';

const sources = ['shop_data', 'shop_files'];

/** A service with two replicated volumes. It starts on node2, and their standby is node3. node4 is paused. */
class Shop {
  readonly cluster: Installation;

  constructor(cluster: Installation) {
    this.cluster = cluster;
  }

  static async start(t: TestContext): Promise<Shop> {
    const shop = new Shop(await Installation.start(t, 4));
    for (const node of [1, 3, 4]) await shop.set(node, 'pause');
    await shop.release(1);
    await shop.set(3, 'active');
    await shop.cluster.wait(15_000);
    return shop;
  }

  async set(node: number, availability: string): Promise<void> {
    await this.cluster.tsctl(`node update --availability ${availability} node${node}`);
  }

  /** Deploys an image, which then migrates the data. */
  async release(number: number, node = 2): Promise<void> {
    const volume = { labels: { 'tallship.copies': '2', 'tallship.copies.interval': '5s' } };
    await this.cluster.deploy({
      services: { db: { image: `db:${number}`, volumes: ['data:/data', 'files:/files'] } },
      volumes: { data: volume, files: volume },
    });
    for (const source of sources) this.cluster.host(node).disk.rows.set(source, [`${source} schema ${number}`]);
  }

  checkpointsOn(node: number): string[] {
    const { driver } = this.cluster.host(node).disk;
    return driver.list(`${stateDirectory}/volumes`).filter((name) => name.startsWith(checkpointPrefix));
  }

  async expectRollback(revision: number, node: number): Promise<void> {
    const { cluster } = this;
    await cluster.eventually(async () => assert.equal(cluster.host(node).running().length, 1));
    await cluster.tsctl(`stack rollback --with-data --force shop ${revision}`);
    for (const source of sources)
      assert.deepEqual(cluster.host(node).disk.rows.get(source), [`${source} schema ${revision}`]);
  }
}

test('a clean reboot right after a deploy', async (t) => {
  const shop = await Shop.start(t);
  await shop.release(2);
  await shop.cluster.server(2).shutDown();
  await shop.expectRollback(1, 3);
});

test('a promotion after a power cut, with several checkpoints', async (t) => {
  const shop = await Shop.start(t);
  for (const number of [2, 3, 4]) await shop.release(number);
  await shop.cluster.wait(10_000);
  shop.cluster.host(2).powerOff();
  await shop.cluster.wait(60_000);
  await shop.cluster.tsctl('volume promote --force shop_data');
  await shop.expectRollback(3, 3);
  await shop.expectRollback(1, 3);
});

test('a move to a node that was no standby, and back', async (t) => {
  const shop = await Shop.start(t);
  for (const number of [2, 3]) await shop.release(number);
  await shop.set(4, 'active');
  await shop.cluster.tsctl('volume move shop_data node4');
  assert.equal(shop.checkpointsOn(4).length, 4);
  await shop.cluster.wait(15_000);
  assert.deepEqual([shop.checkpointsOn(2), shop.checkpointsOn(3)], [shop.checkpointsOn(4), []]);
  await shop.expectRollback(2, 4);
  await shop.cluster.tsctl('volume move shop_data node2');
  await shop.expectRollback(1, 2);
});

test('a standby that is recruited after a drain gets the checkpoints, and the drained node gives them up', async (t) => {
  const shop = await Shop.start(t);
  await shop.release(2);
  await shop.set(2, 'drain');
  await shop.cluster.wait(20_000);
  await shop.set(4, 'active');
  await shop.cluster.wait(20_000);
  assert.deepEqual(
    [2, 3, 4].map((node) => shop.checkpointsOn(node).length),
    [0, 2, 2],
  );
  await shop.cluster.tsctl('volume move shop_data node4');
  await shop.expectRollback(1, 4);
});

test('a standby that was down during the deploy', async (t) => {
  const shop = await Shop.start(t);
  shop.cluster.host(3).powerOff();
  await shop.release(2);
  await shop.cluster.wait(60_000);
  shop.cluster.host(3).powerOn();
  await shop.cluster.wait(20_000);
  assert.equal(shop.checkpointsOn(3).length, 2);
});

test('an owner that was promoted without a checkpoint gets it from the former owner', async (t) => {
  const shop = await Shop.start(t);
  shop.cluster.host(3).powerOff();
  await shop.release(2);
  shop.cluster.host(2).powerOff();
  shop.cluster.host(3).powerOn();
  await shop.cluster.wait(60_000);
  await shop.cluster.tsctl('volume promote --force shop_data');
  shop.cluster.host(2).powerOn();
  await shop.cluster.wait(30_000);
  await shop.expectRollback(1, 3);
});

for (const node of [2, 3]) {
  test(`node${node} is not sent a checkpoint again that it has just evicted`, async (t) => {
    const shop = await Shop.start(t);
    await shop.release(2);
    await shop.cluster.wait(10_000);
    shop.cluster.host(node).inAgent(async ({ volumes: { checkpoints } }) => {
      for (const name of checkpoints.list()) await checkpoints.remove(name);
    });
    await shop.cluster.wait(120_000);
    assert.deepEqual([shop.checkpointsOn(node).length, shop.checkpointsOn(5 - node).length], [0, 2]);
  });
}

/** Makes node2's streams of checkpoints hang or fail. Unlike the ID of a round's snapshot, theirs has no dash. Returns the repair. */
function breakStreams({ cluster }: Shop, fault: (signal: AbortSignal) => Promise<void>): () => void {
  const { pool = assert.fail() } = cluster.host(2);
  const send = pool.send.bind(pool);
  pool.send = (path, parent, streams) => (/\/\w+$/.test(path) ? fault(streams.signal) : send(path, parent, streams));
  return () => void (pool.send = send);
}

test('a transfer that hangs stops neither the rounds nor the hand-over of a reboot, and follows afterwards', async (t) => {
  const shop = await Shop.start(t);
  const repair = breakStreams(shop, (signal) => untilAborted(new Promise(() => undefined), signal));
  await shop.release(2);
  await shop.cluster.wait(10_000);
  const { pool, machine } = shop.cluster.host(3);
  const rows = machine.disk.readTree(`${pool?.snapshotRoot}/shop_data`).map(([, text]) => text);
  assert.ok(rows.includes('shop_data schema 2'));
  await shop.cluster.server(2).shutDown();
  repair();
  await shop.cluster.wait(5000);
  assert.deepEqual([shop.cluster.host(3).running().length, shop.checkpointsOn(3)], [1, []]);
  shop.cluster.host(2).powerOn();
  await shop.cluster.wait(20_000);
  await shop.expectRollback(1, 3);
});

test('a transfer that keeps failing is tried ever more rarely, and fails no move', async (t) => {
  const shop = await Shop.start(t);
  let attempts = 0;
  breakStreams(shop, () => Promise.reject(new Error(`attempt ${(attempts += 1)} fails`)));
  await shop.release(2);
  await shop.cluster.wait(120_000);
  assert.ok(attempts > 2 && attempts <= 14, String(attempts));
  await shop.cluster.tsctl('volume move shop_data node3');
  assert.equal(shop.checkpointsOn(2).length, 2);
});
