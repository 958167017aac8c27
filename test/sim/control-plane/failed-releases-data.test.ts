/** What the status and later deploys do with a stack whose release has failed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { app, start } from './checkpoint-cluster.ts';

test('each volume keeps its checkpoint from before the first release that failed on it', async (t) => {
  const both = (first: string, second: string): object => ({
    ...app(first),
    other: { image: second, volumes: ['files:/files'] },
  });
  const shop = await start(t, both('app:1', 'app:1'));
  shop.write('shop_files', 'b');
  await shop.deploy(both('app:2-bad', 'app:1'), '', 1);
  // More releases fail than a stack has revisions or checkpoints.
  for (let build = 0; build < 10; build += 1) await shop.deploy(both('app:2-bad', `app:2-bad${build}`), '', 1);
  await shop.run('stack rollback --with-data shop 1');
  assert.deepEqual([shop.read('shop_data'), shop.read('shop_files')], ['1 a', '1 b']);
});

test('a deploy that stops a service to copy data tries its paused update again', async (t) => {
  const services = (image: string, volume = 'data'): object => ({
    ...app('app:1', [`${volume}:/data`]),
    web: { image, depends_on: ['app'] },
  });
  const shop = await start(t, services('web:1'));
  const { fate } = shop.sim;
  let crashedId: string | undefined;
  shop.sim.fate = (task) => {
    if (task.spec.container.image === 'web:2') crashedId ??= task.id;
    return task.id === crashedId && task.status.state === 'RUNNING' ? 'FAILED' : fate(task);
  };
  await shop.deploy(services('web:2'), '', 1);
  assert.match(await shop.deploy(services('web:2', 'files'), '--copy-data'), /paused -> tried again/);
  assert.deepEqual([shop.images(), shop.read('shop_files')], [['app:1', 'web:2'], '1 a']);
});

test('nothing advises restoring the data after the rollback of an image that never ran', async (t) => {
  const shop = await start(t, app('app:1'));
  const { detector } = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
  shop.services = { Notifications: notificationsService(shop.sim.store, () => detector) };
  const tooLarge = { deploy: { resources: { reservations: { memory: '9000G' } } } };
  const said = await shop.deploy(app('app:2', undefined, tooLarge), '--rollback-on-failure --timeout 20s', 6);
  const status = await shop.run('status', { code: 1 });
  assert.match(status, /rolled back/);
  assert.doesNotMatch(said + status, /--with-data/);
});

test('a rollback whose task cannot be placed gets no advice to restore the data', async (t) => {
  const shop = await start(t, app('app:1'));
  await shop.deploy(app('app:2'));
  await shop.run('node update --availability pause node1');
  const said = await shop.run('stack rollback --timeout 20s shop 1', { code: 7 });
  assert.doesNotMatch(said, /--with-data/);
});

test('an undo is offered only while its data exists', async (t) => {
  const shop = await start(t, app('app:1'));
  await shop.deploy(app('app:2'));
  await shop.run('stack rollback --with-data shop 1');
  await shop.run('stack checkpoint rm --yes --all shop');
  const refusal = (): Promise<string> => shop.run('stack rollback --with-data shop 1', { code: 1 });
  assert.match(await refusal(), /the undo of the last rollback/);
  const { location } =
    shop.sim.store
      .view()
      .list('KEPT_COPY')
      .find(({ form }) => form === 'KEPT_SET_ASIDE') ?? assert.fail();
  shop.host.inAgent(({ volumes }) => volumes.remove(location));
  await shop.sim.clock.advance(6000);
  assert.doesNotMatch(await refusal(), /undo/);
});

test('the history marks a checkpoint that never had some of the data', async (t) => {
  const both = (tag: number, mode = 'auto'): object => ({
    ...app(`app:${tag}`),
    other: { image: `app:${tag}`, volumes: ['files:/files'], deploy: { labels: { 'tallship.checkpoint': mode } } },
  });
  const shop = await start(t, both(1));
  await shop.deploy(both(2));
  assert.doesNotMatch(await shop.run('stack history shop'), /partial/);
  await shop.deploy(both(3, 'never'));
  assert.match(await shop.run('stack history shop'), /^2 .* ago \(partial\)$/m);
});

test('a job runs again on data that is from before it, and has no checkpoint', async (t) => {
  const services = (tag: number, mode = 'auto'): object => ({
    db: { image: 'db', volumes: ['data:/data'], deploy: { labels: { 'tallship.checkpoint': mode } } },
    web: { image: `web:${tag}`, volumes: ['files:/files'] },
    migrate: { image: `job:${tag}`, deploy: { mode: 'replicated-job' } },
  });
  const shop = await start(t, services(1));
  await shop.deploy(services(2));
  await shop.deploy(services(3, 'never'));
  await shop.run('stack rollback --with-data shop 1');
  await shop.sim.clock.advance(6000);
  assert.match(await shop.run('stack rollback --with-data shop 2'), /shop_data stays as it is/);
  assert.equal(shop.read('shop_data'), '2 a');
});

test('a revision stays in the history for as long as its checkpoint', async (t) => {
  const shop = await start(t, app('app:1'));
  for (let build = 0; build < 11; build += 1) await shop.deploy(app('app:2', undefined, { environment: { build } }));
  await shop.run('stack rollback --with-data shop 1');
  assert.equal(shop.read('shop_data'), '1 a');
});

test('the plan of a retry names the checkpoint of the first attempt', async (t) => {
  const shop = await start(t, app('app:1'));
  await shop.deploy(app('app:2-bad'), '', 1);
  assert.match(await shop.deploy(app('app:2-bad'), '--dry-run'), /= no new checkpoint: that of revision 1 stays/);
});

test('the status blames no release after a rollback that could not replace the data', async (t) => {
  const shop = await start(t, app('app:1'));
  const { detector } = await Notified.start(t, shop.sim.store, shop.sim.clock, shop.sim);
  shop.services = { Notifications: notificationsService(shop.sim.store, () => detector) };
  await shop.deploy(app('app:2'));
  shop.host.inAgent(
    ({ volumes }) =>
      void t.mock.method(volumes.checkpoints, 'read', () =>
        Promise.reject(new AppError('failedPrecondition', 'bad disk')),
      ),
  );
  await shop.run('stack rollback --with-data shop 1', { code: 7 });
  await shop.sim.clock.advance(10_000);
  const status = await shop.run('status', { code: 1 });
  assert.match(status, /no data was replaced/);
  assert.doesNotMatch(status, /may have changed the data|^ *run: .*--with-data/m);
});
