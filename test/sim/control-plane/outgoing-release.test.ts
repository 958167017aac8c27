/** No task of the release that a rollback leaves runs on the restored data, even if it shows no sign of using that data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { app, start } from './checkpoint-cluster.ts';

const web = { web: { image: 'web:1' } };
for (const [kind, before, after] of [
  ['a new image', web, { image: 'web:2' }],
  ['a new command', web, { image: 'web:1', command: ['migrate'] }],
  ['no earlier version', {}, { image: 'web:2' }],
] as const)
  test(`a service with ${kind} stops before the data is replaced, and one that only gets a label does not`, async (t) => {
    const shop = await start(t, { ...app('app:1'), ...before, mail: { image: 'mail' } });
    await shop.deploy({ ...app('app:2'), web: after, mail: { image: 'mail', deploy: { labels: { team: 'a' } } } });
    const said = await shop.run('stack rollback --with-data shop 1');
    // The data is replaced only after the service that mounts it has stopped.
    assert.match(said, /^shop_web: stopped$[^]*^shop_app: stopped$/m);
    assert.doesNotMatch(said, /shop_mail: stop/);
    assert.deepEqual(
      [shop.read('shop_data'), shop.images()],
      ['1 a', ['app:1', 'mail', ...('web' in before ? ['web:1'] : [])]],
    );
  });

for (const mode of ['replicated', 'replicated-job'])
  for (const dependsOn of [[], ['db']])
    for (const earlier of ['completed', 'runs again', 'absent'])
      test(`a failing migration is not retried (${mode}, depends on [${dependsOn.join()}], earlier job: ${earlier})`, async (t) => {
        const db = { image: 'db', volumes: ['data:/data'] };
        const labels = earlier === 'runs again' ? { 'tallship.disposable': 'true' } : {};
        const services = (image: string): object => ({
          db,
          migrate: {
            image,
            depends_on: dependsOn,
            volumes: earlier === 'runs again' ? ['files:/scratch'] : [],
            deploy: { mode, labels, restart_policy: { condition: 'on-failure', delay: '1s' } },
          },
          web: { image: 'web', depends_on: { migrate: { condition: 'service_completed_successfully' } } },
        });
        const shop = await start(t, earlier === 'absent' ? { db } : services('job:1'));
        const before = shop.read('shop_data');
        await shop.deploy(services('job:2-bad'), '--timeout 10s', 1);
        const { fate, store } = shop.sim;
        const late = new Set<string>();
        shop.sim.fate = (task) => {
          const isRestored = store
            .view()
            .list('RESTORE')
            .some(({ status }) => status.isSwitched);
          if (isRestored && task.spec.container.image.startsWith('job:')) late.add(task.spec.container.image);
          return fate(task);
        };
        const said = await shop.run('stack rollback --with-data shop 1');
        await shop.sim.clock.advance(120_000);
        assert.deepEqual(
          [shop.read('shop_data'), [...late]],
          [before, earlier === 'runs again' ? ['job:1'] : []],
          said,
        );
        assert.match(said, /^shop_migrate: stop/m);
        assert.equal(/job shop_migrate runs again/.test(said), earlier === 'runs again', said);
        assert.equal(store.view().byName('SERVICE', 'shop_migrate')?.stopped, undefined);
      });

test('a rollback starts a cache that it has stopped no later than the service with the data', async (t) => {
  const services = (tag: number): object => ({ ...app(`app:${tag}`), cache: { image: `cache:${tag}` } });
  const shop = await start(t, services(1));
  await shop.deploy(services(2));
  const { fate, store } = shop.sim;
  shop.sim.fate = (task) =>
    task.spec.container.image === 'app:1' && store.view().byName('SERVICE', 'shop_cache')?.stopped
      ? 'FAILED'
      : fate(task);
  await shop.run('stack rollback --with-data shop 1');
  assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a', ['app:1', 'cache:1']]);
});

for (const code of [0, 7])
  test(`a renamed service does not run on restored data, after a rollback with the exit code ${code}`, async (t) => {
    const deploy = { labels: { 'tallship.domain': 'shop.example.com', 'tallship.domain.port': '80' } };
    const shop = await start(t, { ...app('app:1'), web: { image: 'web:1', deploy } });
    await shop.deploy({ ...app('app:2'), front: { image: 'front:2', deploy } }, '--prune');
    const { fate } = shop.sim;
    if (code !== 0) shop.sim.fate = (task) => (task.spec.container.image === 'web:1' ? 'FAILED' : fate(task));
    await shop.run('stack rollback --with-data --timeout 60s shop 1', { code });
    await shop.sim.clock.advance(10_000);
    assert.deepEqual([shop.read('shop_data'), shop.images()], ['1 a', code === 0 ? ['app:1', 'web:1'] : ['app:1']]);
  });

test('a one-off command holds up the rollback, even while the service with the data is down', async (t) => {
  const shop = await start(t, { ...app('app:1'), ...web });
  const services = { ...app('app:2-bad'), web: { image: 'web:2' } };
  await shop.deploy(services, '', 1);
  await shop.run('stack run -d --no-deps web migrate', { file: { services, volumes: { data: {} } } });
  await shop.sim.clock.advance(10_000);
  assert.match(await shop.run('stack rollback --with-data --timeout 60s shop 1', { code: 7 }), /waiting for job/);
  assert.equal(shop.read('shop_data'), '2 a');
});
