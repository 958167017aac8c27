import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { cancelRestore } from '../../../manager/backups/restore/transitions.ts';
import { CheckpointSteps } from '../../../agent/backup/checkpoint.ts';
import type { Space } from '../../../proto/base/free-space.ts';
import { SimulatedPool } from '../agent/pool.ts';
import { CheckpointCluster } from './checkpoint-cluster.ts';
import { stateDirectory } from './disk.ts';
import { Stack } from './stack.ts';

const gibibyte = 2 ** 30;

function app(image: string, mode = 'auto'): object {
  return { app: { image, volumes: ['data:/data'], deploy: { labels: { 'tallship.checkpoint': mode } } } };
}

/** Starts an app with 2 GiB in 1000 files, on a disk of 100 blocks of 1 GiB. The test can change `space`. */
async function start(t: TestContext, space: Partial<Space>): Promise<CheckpointCluster> {
  const shop = await CheckpointCluster.start(t);
  await shop.deploy(app('app:1'));
  shop.write('shop_data', 'a');
  const { driver } = shop.host.disk;
  const disk = { device: 1, bsize: gibibyte, blocks: 100, bavail: 90, files: 1e6, ffree: 9e5 };
  t.mock.method(driver, 'spaceOf', () => ({ ...disk, ...space }));
  t.mock.method(driver, 'measure', async () => ({
    bytes: 2 * gibibyte,
    inodes: 1000,
    isEmpty: false,
    isSpecial: false,
  }));
  return shop;
}

/**
 * Starts an app on a disk of 25 GB, of which `freeGB` are free. Each further copy of its data takes 3.9 GB, whether it is a checkpoint, is
 * staged or is set aside.
 */
async function startSized(t: TestContext, freeGB: number): Promise<CheckpointCluster> {
  const shop = await start(t, {});
  const { driver } = shop.host.disk;
  const copies = (): number =>
    shop.host.machine.disk.list(stateDirectory).filter((path) => path.endsWith('/rows')).length;
  const disk = { device: 1, bsize: 1e6, blocks: 25_000, files: 1e6, ffree: 9e5 };
  t.mock.method(driver, 'spaceOf', () => ({ ...disk, bavail: freeGB * 1000 - 3900 * (copies() - 1) }));
  t.mock.method(driver, 'measure', async () => ({ bytes: 3.9e9, inodes: 1000, isEmpty: false, isSpecial: false }));
  return shop;
}

/** Checks that the obstacle stops a deploy that requires a checkpoint, and that any other deploy names it and goes on. */
async function expectObstacle(shop: CheckpointCluster, obstacle: string): Promise<void> {
  const message = new RegExp(`no checkpoint of volume shop_data: .*${obstacle}`);
  assert.match(await shop.deploy(app('app:2', 'always'), '', 1), message);
  assert.deepEqual([shop.images(), shop.read('shop_data'), shop.copies()], [['app:1'], '1 a', []]);
  assert.match(await shop.deploy(app('app:2')), message);
  assert.deepEqual([shop.images(), shop.read('shop_data'), shop.copies()], [['app:2'], '2 a', []]);
}

describe('a checkpoint', () => {
  it('leaves twice the minimum of free space', async (t) => {
    const shop = await start(t, { bavail: 5 });
    await expectObstacle(shop, 'too little space: 2048.0 MiB needed, 5120.0 MiB free, 4096.0 MiB must stay free');
  });

  it('leaves twice the minimum of free inodes', async (t) => {
    const shop = await start(t, { ffree: 100_999 });
    await expectObstacle(shop, '1000 inodes needed, 100999 inodes free, 100000 inodes must stay free');
  });

  it('is not taken if the disk could not hold its restore too', async (t) => {
    const shop = await startSized(t, 9);
    await expectObstacle(shop, 'too little space to restore it');
  });

  it('is restored at the cost of an older one', async (t) => {
    const shop = await startSized(t, 13);
    for (const image of ['app:2', 'app:3']) await shop.deploy(app(image));
    const [, newer, ...more] = shop.copies();
    await shop.run('stack rollback --with-data --force shop');
    assert.deepEqual([shop.images(), shop.read('shop_data'), shop.copies(), more], [['app:2'], '2 a', [newer], []]);
  });

  it('is restored at the cost of a newer one', async (t) => {
    const shop = await startSized(t, 13);
    for (const image of ['app:2', 'app:3']) await shop.deploy(app(image));
    const [older] = shop.copies();
    await shop.run('stack rollback --with-data --force shop 1');
    assert.deepEqual([shop.images(), shop.read('shop_data'), shop.copies()], [['app:1'], '1 a', [older]]);
  });

  it('is used up by its restore if other data has taken the room for a copy', async (t) => {
    const space = { bavail: 90 };
    const shop = await start(t, space);
    await shop.deploy(app('app:2'));
    shop.write('shop_data', 'b');
    space.bavail = 3;
    await shop.run('stack rollback --with-data --force shop');
    await shop.sim.clock.advance(5000);
    assert.deepEqual([shop.images(), shop.read('shop_data'), shop.copies()], [['app:1'], '1 a', []]);
    await shop.run('stack rollback --with-data --force shop');
    assert.deepEqual([shop.images(), shop.read('shop_data')], [['app:2'], '2 a b']);
  });

  it('survives a restore that would have used it up, but is cancelled after a power failure', async (t) => {
    const space = { bavail: 90 };
    const shop = await start(t, space);
    const { sim, host } = shop;
    await shop.deploy(app('app:2'));
    space.bavail = 3;
    const stack = new Stack(sim);
    await stack.submit({ stack: 'shop', rollbackTo: 1, withData: true });
    await stack.until(() => host.running().length === 0);
    host.powerOff();
    await sim.store.update((tx) => cancelRestore(tx, tx.view.list('RESTORE')[0]?.id ?? ''));
    host.powerOn();
    await sim.clock.advance(60_000);
    assert.deepEqual([shop.images(), shop.read('shop_data')], [['app:2'], '2 a']);
    await shop.run('stack rollback --with-data --force shop 1');
    assert.deepEqual([shop.images(), shop.read('shop_data')], [['app:1'], '1 a']);
  });

  it('takes the place of the oldest one', async (t) => {
    const shop = await startSized(t, 13);
    for (const image of ['app:2', 'app:3']) await shop.deploy(app(image));
    const [, second] = shop.copies();
    assert.doesNotMatch(await shop.deploy(app('app:4')), /no checkpoint/);
    assert.deepEqual([shop.copies().length, shop.copies()[0]], [2, second]);
  });

  for (const freeGB of [11, 13, 15])
    it(`of damaged data does not take the place of the one from before the failure, with ${freeGB} GB free`, async (t) => {
      const shop = await startSized(t, freeGB);
      await shop.deploy(app('app:2-bad'), '', 1);
      const [good] = shop.copies();
      for (const image of ['app:3-bad', 'app:4-bad']) {
        const said = await shop.deploy(app(image), '', 1);
        const reserveGB = freeGB - 3.9 * shop.copies().length;
        assert.deepEqual([shop.copies()[0], reserveGB > 4.3], [good, true], said);
      }
      await shop.run('stack rollback --with-data --force shop 1');
      assert.equal(shop.read('shop_data'), '1 a');
    });

  it("leaves room for the deploy's own upgrade, which would evict it", async (t) => {
    const services = (tag: number, mode = 'always'): object => ({
      ...app(`app:${tag}`, mode),
      db: { image: `postgres:${14 + tag}`, volumes: ['files:/var/lib/postgresql/data'] },
    });
    const space = { bavail: 90 };
    const shop = await start(t, space);
    await shop.deploy(services(1));
    shop.write('shop_files', 'row');
    space.bavail = 9;
    const running = shop.host.running().map(({ id }) => id);
    const gap = /no checkpoint of volume shop_data: the disk has too little space/;
    assert.match(await shop.deploy(services(2), '--upgrade-data', 1), gap);
    assert.deepEqual(
      shop.host.running().map(({ id }) => id),
      running,
    );
    assert.match(await shop.deploy(services(2, 'auto'), '--upgrade-data --dry-run'), gap);
    space.bavail = 10;
    assert.match(await shop.deploy(services(2), '--upgrade-data --dry-run'), /\+ checkpoint of volume shop_data/);
  });

  for (const freeGB of [20, 21])
    it(`of damaged data makes way for an upgrade, rather than the one from before the failure (${freeGB} GB)`, async (t) => {
      const db = (tag: number): object => ({
        db: { image: `postgres:${tag}`, volumes: ['files:/var/lib/postgresql/data'] },
      });
      const shop = await startSized(t, freeGB);
      await shop.deploy({ ...app('app:1'), ...db(15) });
      shop.write('shop_files', 'row');
      for (const image of ['app:2-bad', 'app:3-bad']) await shop.deploy({ ...app(image), ...db(15) }, '', 1);
      const before = shop.copies();
      await shop.deploy({ ...app('app:4'), ...db(16) }, '--upgrade-data');
      assert.deepEqual(
        before.map((name) => shop.copies().includes(name)),
        [true, false],
      );
    });

  it('is not promised by a plan whose node does not answer', async (t) => {
    const shop = await start(t, {});
    t.mock.method(CheckpointSteps.prototype, 'run', () => Promise.reject(new Error('no answer')));
    const said = await shop.deploy(app('app:2'), '--dry-run');
    assert.match(said, /! perhaps no checkpoint of volume shop_data: node1 has not answered/);
    assert.doesNotMatch(said, /\+ checkpoint/);
  });

  it('is not taken in a pool that is almost full', async (t) => {
    const shop = await start(t, {});
    shop.host.inAgent(({ volumes }) => {
      t.mock.method(volumes, 'isPooled', () => true);
      const pool = new SimulatedPool(shop.host.machine);
      pool.isFull = true;
      Object.defineProperty(volumes, 'pool', { value: pool });
    });
    await expectObstacle(shop, 'the pool of replicated volumes is almost full');
  });
});
