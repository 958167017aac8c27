import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { database, on, site } from './compose.ts';
import { Installation } from './installation.ts';

const web = (image: string, more: object = {}): object => ({ services: { web: { image, ...more } } });

/** The image `broken` crashes at its start. */
async function start(t: TestContext, file?: object): Promise<Installation> {
  const cluster = await Installation.start(t);
  cluster.programs.set('broken', { step: (run) => run.exit(1, 'unknown option') });
  if (file !== undefined) await cluster.deploy(file);
  return cluster;
}

const runs = (cluster: Installation, image: string) => (): void =>
  assert.deepEqual(
    [1, 2].flatMap((number) =>
      cluster
        .host(number)
        .running()
        .map(({ spec }) => spec.container.image),
    ),
    [image],
  );

test('a release that crashes', async (t) => {
  const cluster = await start(t, web('v1'));
  await cluster.deploy(web('broken'), { code: 1 });
  await followRemedy(cluster, 'deploy-failed', 'stack rollback', { ends: true, check: runs(cluster, 'v1') });
});

test('a release that cannot be pulled, and is rolled back', async (t) => {
  const cluster = await start(t, web('v1'));
  await cluster.deploy(web('unpullable'), { flags: '--rollback-on-failure', code: 6 });
  await followRemedy(cluster, 'deploy-failed', 'stack history', { shows: /unpullable/ });
});

test('a release that follows a failed one', async (t) => {
  const cluster = await start(t, web('v1'));
  await cluster.deploy(web('broken'), { code: 1 });
  const slow = JSON.stringify(web('v2', { deploy: { update_config: { monitor: '60s' } } }));
  const deploy = cluster.tsctl('stack deploy --no-resolve-image -c - shop', { stdin: slow });
  await followRemedy(cluster, 'deploy-failed', 'stack wait', { ends: true, check: runs(cluster, 'v2') });
  await deploy;
});

test('a release that damages its data, and then crashes', async (t) => {
  const file = (image: string): object =>
    database({ image, deploy: on('node2'), labels: { 'tallship.checkpoint': 'always' } });
  const cluster = await start(t, file('v1'));
  const { rows } = cluster.host(2).disk;
  rows.set('shop_data', ['intact']);
  cluster.programs.set('broken', { step: (run) => (rows.set('shop_data', ['half migrated']), run.exit(1)) });
  await cluster.deploy(file('broken'), { code: 1 });
  await followRemedy(cluster, 'deploy-failed', 'stack rollback --with-data', {
    ends: true,
    check: runs(cluster, 'v1'),
  });
  assert.deepEqual(rows.get('shop_data'), ['intact']);
});

test('a release that has changed its data and still runs gets no command that sets its writes aside', async (t) => {
  const file = (image: string): object =>
    database(site(image, { 'tallship.checkpoint': 'always' }, { deploy: on('node2') }));
  const cluster = await start(t, file('v1'));
  cluster.programs.set('v2', { respond: () => ({ status: 500, durationMs: 5 }) });
  await cluster.deploy(file('v2'), { code: 1 });
  await followRemedy(cluster, 'deploy-failed', 'stack history', { shows: /failed/ });
  assert.match(await cluster.tsctl('status', { code: 1 }), /`tsctl stack rollback --with-data shop 1`/);
});

test('a migration that never ends', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('migrate', { step: (run) => run.ageMs < 2000 && run.log('waiting for a lock') });
  const file = JSON.stringify({ services: { migrate: { image: 'migrate', deploy: { mode: 'replicated-job' } } } });
  const deploy = cluster.tsctl('stack deploy --no-resolve-image -c - shop', { stdin: file });
  await followRemedy(cluster, 'deploy-stuck', 'service logs', { shows: /waiting for a lock/ });
  cluster.programs.set('migrate', { step: (run) => run.exit(0) });
  await deploy;
});

test('an update of one service that crashes', async (t) => {
  const cluster = await start(t, web('v1'));
  await cluster.tsctl('service update --no-resolve-image --image broken shop_web', { code: 1 });
  await followRemedy(cluster, 'update-failed', 'service rollback', { ends: true, check: runs(cluster, 'v1') });
});

/** Rotates a secret or config to content with which the program crashes. */
async function rotateBadly(t: TestContext, noun: 'secret' | 'config'): Promise<Installation> {
  const cluster = await start(t);
  await cluster.tsctl(`${noun} create key -`, { stdin: 'good' });
  cluster.programs.set('v1', {
    step: (run) => String(run.container.config.files?.[0]?.content) !== 'good' && run.exit(1),
  });
  await cluster.deploy({ ...web('v1', { [`${noun}s`]: ['key'] }), [`${noun}s`]: { key: { external: true } } });
  await cluster.tsctl(`${noun} rotate key`, { stdin: 'bad', code: 1 });
  return cluster;
}

test('a secret that is rotated to a wrong value', async (t) => {
  const cluster = await rotateBadly(t, 'secret');
  await followRemedy(cluster, 'update-failed', 'secret rotate', { ends: true, check: runs(cluster, 'v1') });
});

test('a config that is rotated to a wrong value', async (t) => {
  const cluster = await rotateBadly(t, 'config');
  await followRemedy(cluster, 'update-failed', 'config rotate', { ends: true, check: runs(cluster, 'v1') });
});
