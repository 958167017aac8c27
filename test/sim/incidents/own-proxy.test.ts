/** A project whose domain leads to its own nginx, which a release of the app leaves unchanged. Nobody visits the site. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { site } from './compose.ts';
import { Installation } from './installation.ts';

const shop = (app: string, more = {}): object => ({
  services: { nginx: site('nginx', {}, { depends_on: ['app'] }), app: { image: app, ...more } },
});

/** `statusOf` says what an image of the app answers, and nginx passes that on. */
async function start(t: TestContext, statusOf: (image: string, ageMs: number) => number): Promise<Installation> {
  const cluster = await Installation.start(t);
  let app = { image: '', ageMs: 0 };
  for (const image of ['v1', 'v2']) cluster.programs.set(image, { step: ({ ageMs }) => void (app = { image, ageMs }) });
  cluster.programs.set('nginx', { respond: () => ({ status: statusOf(app.image, app.ageMs), durationMs: 5 }) });
  await cluster.deploy(shop('v1'));
  await cluster.wait(600_000);
  return cluster;
}

for (const status of [500, 404])
  test(`a release that answers ${status} behind an unchanged nginx is rolled back`, async (t) => {
    const cluster = await start(t, (image) => (image === 'v2' ? status : 200));
    await cluster.deploy(shop('v2'), { flags: '--rollback-on-failure', code: 6 });
    assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
  });

test('a rollback fails if the old app cannot serve the migrated data behind an unchanged nginx', async (t) => {
  let isMigrated = false;
  const cluster = await start(t, (image) => (image === 'v1' && isMigrated ? 500 : 200));
  await cluster.deploy(shop('v2'));
  isMigrated = true;
  const { code, stderr } = await cluster.type('tsctl stack rollback shop');
  assert.equal(code, 7, stderr);
  assert.match(stderr, /shop\.test is down.* 500/);
  assert.equal((await cluster.type('tsctl stack rollback shop 1')).code, 7);
  isMigrated = false;
  await cluster.tsctl('stack rollback shop 1');
});

test('a deploy waits for an app that starts slowly behind an unchanged nginx', async (t) => {
  let lastStatus = 0;
  const cluster = await start(t, (image, ageMs) => (lastStatus = image === 'v2' && ageMs < 40_000 ? 502 : 200));
  lastStatus = 0;
  await cluster.deploy(shop('v2'), { flags: '--rollback-on-failure' });
  assert.equal(lastStatus, 200);
});

test('a site that had begun to fail unnoticed does not fail the release of the app', async (t) => {
  let status = 200;
  const cluster = await start(t, () => status);
  status = 401;
  await cluster.deploy(shop('v2'), { flags: '--rollback-on-failure' });
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
});

test('the probes of nginx hardly delay a good release', async (t) => {
  const cluster = await start(t, () => 200);
  const timeOf = async (file: object): Promise<number> => {
    const startMs = cluster.clock.now();
    await cluster.deploy(file);
    return cluster.clock.now() - startMs;
  };
  const probedMs = await timeOf(shop('v2'));
  const withoutDomain = (image: string): object => ({ services: { nginx: { image: 'nginx' }, app: { image } } });
  await cluster.deploy(withoutDomain('v2'));
  const plainMs = await timeOf(withoutDomain('v1'));
  assert.ok(probedMs - plainMs < 1000, `${probedMs} ms against ${plainMs} ms`);
});

test("the app's failure_action does not roll back a release that fails behind an unchanged nginx", async (t) => {
  const cluster = await start(t, (image) => (image === 'v2' ? 500 : 200));
  await cluster.deploy(shop('v2', { deploy: { update_config: { failure_action: 'rollback' } } }), { code: 1 });
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
});

test('a rollback accepts a 4xx status behind an unchanged nginx', async (t) => {
  let oldStatus = 200;
  const cluster = await start(t, (image) => (image === 'v1' ? oldStatus : 200));
  await cluster.deploy(shop('v2'));
  oldStatus = 404;
  await cluster.tsctl('stack rollback shop');
  assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
});

test('`service update` and `service rollback` of the app do not judge the domain of nginx', async (t) => {
  let status = 200;
  const cluster = await start(t, () => status);
  status = 500;
  await cluster.tsctl('service update --image v2 shop_app');
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
  await cluster.tsctl('service rollback shop_app');
  assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
});

test('a stopped stack can be rolled back after a rollback that left its domain down', async (t) => {
  let isMigrated = false;
  const cluster = await start(t, (image) => (image === 'v1' && isMigrated ? 500 : 200));
  await cluster.deploy(shop('v2'));
  isMigrated = true;
  await cluster.tsctl('stack rollback shop', { code: 7 });
  await cluster.tsctl('stack stop -p shop');
  await cluster.tsctl('stack rollback shop 2');
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
});
