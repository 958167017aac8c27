/** The worst outcomes of automatic actions whose evidence misleads them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storeCheckpoints } from '../../../manager/deployments/stored/checkpoints.ts';
import { checkpointsOf } from '../../../manager/volumes/kept/index.ts';
import { app, start } from './checkpoint-cluster.ts';

test('a good release whose task is killed from outside is rolled back, and its data stays as it left it', async (t) => {
  const shop = await start(t, app('app:1'));
  const { fate } = shop.sim;
  shop.sim.fate = (task) => {
    const own = fate(task);
    return task.spec.container.image === 'app:2' && task.status.state !== 'STARTING' ? 'FAILED' : own;
  };
  assert.match(await shop.deploy(app('app:2'), '--rollback-on-failure', 7), /stack rollback --with-data/);
  assert.ok(shop.mismatches.includes('app:1 on 2'));
  assert.deepEqual([shop.read('shop_data'), shop.copies().length], ['2 a', 1]);
});

test('managers that return to an older state delete the copies of later checkpoints, but no volume', async (t) => {
  const shop = await start(t, app('app:1'));
  const older = checkpointsOf(shop.sim.store.view(), 'shop');
  await shop.deploy(app('app:2'));
  assert.equal(shop.copies().length, 1);
  await shop.sim.store.update((tx) => storeCheckpoints(tx, 'shop', older));
  await shop.sim.clock.advance(10_000);
  assert.deepEqual([shop.read('shop_data'), shop.copies()], ['2 a', []]);
});
