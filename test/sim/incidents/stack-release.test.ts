/** A stack's visitors judge a release of the app behind its unchanged nginx. The proxies' probes pass, unless the app is down. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';

const nginx = site('nginx', {}, { depends_on: ['app'] });
const shop = (image: string, app: object = {}, others: object = {}): object => ({
  services: { nginx, app: { image, ...app }, ...others },
});
const rollsBack = { flags: '--rollback-on-failure' };
const images = ['v1', 'v2', 'v3'];

/** The status with which a container of the app answers its `count`th visitor. */
type Answer = (request: { readonly ageMs: number; readonly count: number }) => number;
const everyThird =
  (status: number, afterMs = 0): Answer =>
  ({ ageMs, count }) =>
    ageMs >= afterMs && count % 3 === 0 ? status : 200;

interface Shop {
  readonly cluster: Installation;
  readonly answers: Map<string, Answer>;
  /** How long each image needs until it listens. */
  readonly bootMs: Map<string, number>;
}

async function start(t: TestContext, file = shop('v1'), hostCount?: number): Promise<Shop> {
  const cluster = await Installation.start(t, hostCount);
  const [answers, bootMs] = [new Map<string, Answer>(), new Map<string, number>()];
  const apps = new Map<string, { image: string; ageMs: number; atMs: number }>();
  for (const image of images)
    cluster.programs.set(image, {
      step: ({ task, ageMs }) => void apps.set(task.id, { image, ageMs, atMs: cluster.clock.now() }),
    });
  let count = 0;
  cluster.programs.set('nginx', {
    respond() {
      const up = [...apps.values()].filter(
        ({ image, ageMs, atMs }) => cluster.clock.now() - atMs <= 1000 && ageMs >= (bootMs.get(image) ?? 0),
      );
      const app = up[Math.floor(count / 3) % up.length];
      if (app === undefined || !cluster.isVisiting) return { status: app ? 200 : 502, durationMs: 5 };
      return { status: answers.get(app.image)?.({ ageMs: app.ageMs, count: (count += 1) }) ?? 200, durationMs: 5 };
    },
  });
  await cluster.deploy(file);
  cluster.visited.add('shop.test');
  await cluster.wait(120_000);
  return { cluster, answers, bootMs };
}

/** Deploys a file, and returns how long that took and what it printed. */
async function deploy(
  cluster: Installation,
  file: object,
  { flags = '', code = 0 } = {},
): Promise<{ tookMs: number; text: string }> {
  const startMs = cluster.clock.now();
  const typed = await cluster.type(`tsctl stack deploy --no-resolve-image ${flags} -c - shop`, JSON.stringify(file));
  const text = (typed.stdout + typed.stderr).replaceAll(/\s+/g, ' ');
  assert.equal(typed.code, code, text);
  return { tookMs: cluster.clock.now() - startMs, text };
}

async function assertQuiet(cluster: Installation): Promise<void> {
  for (let count = 0; count < 20; count += 1) {
    assert.doesNotMatch((await cluster.type('tsctl status')).stdout, /is worse/);
    await cluster.wait(10_000);
  }
}

for (const [name, app] of [
  ['one replica', {}],
  ['three replicas that start first', { deploy: { replicas: 3, update_config: { order: 'start-first' } } }],
] as const)
  test(`a release of ${name} that fails a third of the requests is rolled back`, async (t) => {
    const { cluster, answers } = await start(t, shop('v1', app));
    answers.set('v2', everyThird(500));
    const { text } = await deploy(cluster, shop('v2', app), { ...rollsBack, code: 6 });
    assert.match(text, /shop_nginx serves its visitors worse with the new release of shop_app: \d+ of \d+ requests/);
    assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
    await assertQuiet(cluster);
  });

test('a plain deploy fails, and so does its repetition, until the rollback that the status names', async (t) => {
  const { cluster, answers } = await start(t);
  answers.set('v2', everyThird(500));
  await deploy(cluster, shop('v2'), { code: 1 });
  await deploy(cluster, shop('v2'), { code: 1 });
  await cluster.wait(60_000);
  await followRemedy(cluster, 'deploy-failed', 'stack rollback', { ends: true });
  assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
});

test('a deploy that cancels the watch with the same file judges the release', async (t) => {
  const { cluster, answers } = await start(t);
  answers.set('v2', everyThird(500));
  await deploy(cluster, shop('v2'), { flags: '--detach' });
  await cluster.wait(30_000);
  await deploy(cluster, shop('v2'), { code: 1 });
});

test('a failed release is not the standard for its fix', async (t) => {
  const { cluster, answers } = await start(t);
  for (const image of ['v2', 'v3']) answers.set(image, everyThird(500));
  await deploy(cluster, shop('v2'), { code: 1 });
  await cluster.wait(300_000);
  await deploy(cluster, shop('v3'), { code: 1 });
  cluster.visited.clear();
  await cluster.tsctl('stack rollback shop 1');
  await cluster.wait(10_000);
  const deploying = deploy(cluster, shop('v3', { environment: { FIX: '1' } }), { ...rollsBack, code: 6 });
  await cluster.wait(3000);
  cluster.visited.add('shop.test');
  await deploying;
});

test('a rejected release does not pass without visitors, but passes once its requests go well', async (t) => {
  const { cluster, answers } = await start(t);
  answers.set('v2', everyThird(500));
  await deploy(cluster, shop('v2'), { ...rollsBack, code: 6 });
  cluster.visited.clear();
  const { text } = await deploy(cluster, shop('v2'), { ...rollsBack, code: 6 });
  assert.match(text, /stack shop: this release has failed before.* an earlier try of the same release/);
  answers.clear();
  cluster.visited.add('shop.test');
  await deploy(cluster, shop('v2'));
  assert.equal(cluster.view().byName('SERVICE', 'shop_nginx')?.failedReleases, undefined);
});

test('a service that was part of a rejected release is not blamed for it', async (t) => {
  const file = (app: string, worker: string): object => shop(app, {}, { worker: { image: worker } });
  const { cluster, answers } = await start(t, file('v1', 'worker:1'));
  answers.set('v2', everyThird(500));
  const { text } = await deploy(cluster, file('v2', 'worker:2'), { ...rollsBack, code: 6 });
  assert.match(text, /new release of shop_app, shop_worker/);
  cluster.visited.clear();
  assert.doesNotMatch((await deploy(cluster, file('v1', 'worker:2'))).text, /failed before/);
});

for (const bootMs of [3000, 40_000])
  test(`the 502 responses while the only replica starts for ${bootMs / 1000} s do not count`, async (t) => {
    const { cluster, bootMs: boots } = await start(t);
    boots.set('v2', bootMs);
    const { tookMs, text } = await deploy(cluster, shop('v2'));
    assert.doesNotMatch(text, /requests failed|more of them/);
    assert.ok(tookMs < bootMs + 20_000, `${tookMs} ms`);
    await assertQuiet(cluster);
  });

test('visitors hardly delay a good release, and a site without any does not wait', async (t) => {
  const app = { deploy: { update_config: { order: 'start-first' } } };
  const { cluster } = await start(t, shop('v1', app));
  const visited = await deploy(cluster, shop('v2', app));
  cluster.visited.clear();
  await cluster.wait(180_000);
  const alone = await deploy(cluster, shop('v3', app), rollsBack);
  assert.ok(alone.tookMs < 8000 && visited.tookMs <= 1.3 * alone.tookMs, `${visited.tookMs}, ${alone.tookMs} ms`);
});

test('errors that the site had before do not fail a release', async (t) => {
  const { cluster, answers } = await start(t);
  for (const image of images) answers.set(image, everyThird(500));
  await cluster.wait(40_000);
  await deploy(cluster, shop('v2'), rollsBack);
  await assertQuiet(cluster);
});

test('a new app may fail with the old nginx that the same deploy replaces', async (t) => {
  const { cluster, answers } = await start(t);
  answers.set('v2', () => 500);
  const file = { services: { nginx: { ...nginx, image: 'nginx:2' }, app: { image: 'v2', deploy: { replicas: 2 } } } };
  await deploy(cluster, file, rollsBack);
  await assertQuiet(cluster);
});

test("the app's errors do not become the standard for an nginx that the same deploy replaces", async (t) => {
  const app = { deploy: { update_config: { monitor: '60s' } } };
  const { cluster, answers } = await start(t, shop('v1', app));
  answers.set('v2', everyThird(500));
  const file = { services: { nginx: { ...nginx, environment: { NEW: '1' } }, app: { image: 'v2', ...app } } };
  await deploy(cluster, file, { ...rollsBack, code: 6 });
});

test('each domain of a stack judges the release', async (t) => {
  const others = { blog: site('blog', { 'tallship.domain': 'blog.test' }) };
  const { cluster, answers } = await start(t, shop('v1', {}, others));
  cluster.visited.add('blog.test');
  answers.set('v2', everyThird(500));
  const { text } = await deploy(cluster, shop('v2', {}, others), { ...rollsBack, code: 6 });
  assert.doesNotMatch(text, /shop_blog serves/);
});

test('a changed job that breaks the site fails the deploy, and the errors stand under that', async (t) => {
  const file = (image: string): object => shop('v1', {}, { migrate: { image, deploy: { mode: 'replicated-job' } } });
  const { cluster, answers } = await start(t, shop('v1'));
  cluster.programs.set('migrate', { step: (run) => (answers.set('v1', everyThird(500)), run.exit(0)) });
  assert.match((await deploy(cluster, file('migrate'), { code: 1 })).text, /new release of shop_migrate/);
  await cluster.wait(15_000);
  const roots = (await listEntries(cluster)).filter(({ severity, causedBy }) => severity !== 'risk' && !causedBy);
  assert.deepEqual(
    roots.map(({ kind }) => kind),
    ['deploy-failed'],
  );
});

test('an outside fault of 30 s does not fail the release of a worker', async (t) => {
  const file = (image: string): object => shop('v1', {}, { worker: { image } });
  const { cluster, answers } = await start(t, file('worker:1'));
  const fromMs = cluster.clock.now() + 8000;
  answers.set('v1', () => (Math.abs(cluster.clock.now() - fromMs - 15_000) < 15_000 ? 500 : 200));
  await deploy(cluster, file('worker:2'), rollsBack);
});

for (const [how, app] of [
  ['names', { depends_on: ['db'] }],
  ['does not name', {}],
] as const)
  test(`a database that the app ${how} goes down during the watch, and nothing is rolled back or rejected`, async (t) => {
    const file = (image: string): object => shop(image, app, { db: { image: 'db' } });
    const { cluster, answers } = await start(t, file('v1'));
    const downAtMs = cluster.clock.now() + 8000;
    cluster.programs.set('db', { step: (run) => (cluster.clock.now() >= downAtMs ? run.exit(1) : undefined) });
    answers.set('v2', (request) => (cluster.clock.now() >= downAtMs ? everyThird(500)(request) : 200));
    const { text } = await deploy(cluster, file('v2'), { ...rollsBack, code: 5 });
    assert.match(text, /unchanged service.*shop_db/);
    assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
    assert.equal(cluster.view().byName('SERVICE', 'shop_nginx')?.failedReleases, undefined);
  });

test("a bad release is rolled back although its worker's queue has long been down", async (t) => {
  const worker = (image: string): object => ({ image, depends_on: ['queue'] });
  const file = (image: string): object =>
    shop(image, {}, { worker: worker(`worker:${image}`), queue: { image: 'queue' } });
  const { cluster, answers } = await start(t, file('v1'));
  cluster.programs.set('queue', { step: (run) => run.exit(1) });
  await cluster.wait(300_000);
  answers.set('v2', everyThird(500));
  const { stdout, stderr } = await cluster.type(
    'tsctl stack deploy --no-resolve-image --rollback-on-failure -c - shop',
    JSON.stringify(file('v2')),
  );
  assert.match(stdout + stderr, /shop_nginx serves its visitors worse/);
  assert.doesNotMatch(await cluster.tsctl('service ls'), /\bv2\b/);
});

test('a retry of a good release is not rolled back while the database is still down', async (t) => {
  const file = (image: string): object => shop(image, {}, { db: { image: 'db' } });
  const { cluster, answers } = await start(t, file('v1'));
  const downAtMs = cluster.clock.now() + 8000;
  cluster.programs.set('db', { step: (run) => (cluster.clock.now() >= downAtMs ? run.exit(1) : undefined) });
  answers.set('v2', (request) => (cluster.clock.now() >= downAtMs ? everyThird(500)(request) : 200));
  for (let count = 0; count < 2; count += 1) await deploy(cluster, file('v2'), { ...rollsBack, code: 5 });
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
});

test('a service whose node has long been down does not keep a bad release from being rolled back', async (t) => {
  const others = { nginx: { ...nginx, deploy: on('node1') } };
  const file = (image: string): object =>
    shop(image, { deploy: on('node1') }, { ...others, mail: { image: 'mail', deploy: on('node3') } });
  const { cluster, answers } = await start(t, file('v1'), 3);
  cluster.host(3).powerOff();
  await cluster.wait(300_000);
  answers.set('v2', everyThird(500));
  const { stdout, stderr } = await cluster.type(
    'tsctl stack deploy --no-resolve-image --rollback-on-failure -c - shop',
    JSON.stringify(file('v2')),
  );
  assert.match(stdout + stderr, /shop_nginx serves its visitors worse/);
  assert.doesNotMatch(await cluster.tsctl('service ls'), /\bv2\b/);
});

for (const [name, app, code, image] of [
  ['that the app uses keeps a good release from being rolled back', { depends_on: ['db'] }, 5, /\bv2\b/],
  ['that nothing uses does not save a bad release', {}, 6, /\bv1\b/],
] as const)
  test(`one restart of a service ${name}`, async (t) => {
    const file = (tag: string): object => shop(tag, app, { db: { image: 'db' } });
    const { cluster, answers } = await start(t, file('v1'));
    const downAtMs = cluster.clock.now() + 8000;
    const hasBeenDown = (): boolean => cluster.clock.now() >= downAtMs;
    cluster.programs.set('db', { step: (run) => (hasBeenDown() && run.ageMs > 100_000 ? run.exit(1) : undefined) });
    answers.set('v2', (request) => (hasBeenDown() ? everyThird(500)(request) : 200));
    await deploy(cluster, file('v2'), { ...rollsBack, code });
    assert.match(await cluster.tsctl('service ls'), image);
  });

test('the update of another service does not end the entry of a worse release', async (t) => {
  const cluster = await Installation.start(t);
  let count = 0;
  cluster.programs.set('web2', {
    respond: ({ ageMs }) => ({
      status: cluster.isVisiting ? everyThird(500, 13_000)({ ageMs, count: (count += 1) }) : 200,
      durationMs: 5,
    }),
  });
  await cluster.deploy({ services: { web: site('web'), worker: { image: 'worker' } } });
  cluster.visited.add('shop.test');
  await cluster.wait(120_000);
  await cluster.tsctl('service update --no-resolve-image --image web2 shop_web');
  await cluster.wait(240_000);
  await cluster.tsctl('service update --detach --no-resolve-image --image worker2 shop_worker');
  for (let round = 0; round < 8; round += 1) {
    assert.match(await cluster.tsctl('status', { code: 1 }), /release of services? shop_web.* is worse/);
    await cluster.wait(10_000);
  }
});

test('the wait for requests does not count toward `--timeout`', async (t) => {
  const { cluster } = await start(t);
  const { tookMs } = await deploy(cluster, shop('v2'), { flags: '--rollback-on-failure --timeout 10s' });
  assert.ok(tookMs > 15_000, `${tookMs} ms`);
});

test('a lasting outside fault undoes a good release, but loses no data and does not block the next try', async (t) => {
  const file = (image: string): object => ({ ...shop(image, { volumes: ['data:/data'] }), volumes: { data: {} } });
  const { cluster, answers } = await start(t, file('v1'));
  const volumeIds = (): string[] =>
    cluster
      .view()
      .list('VOLUME')
      .map(({ id }) => id);
  const before = volumeIds();
  for (const image of images) answers.set(image, everyThird(500));
  const { text } = await deploy(cluster, file('v2'), { ...rollsBack, code: 6 });
  assert.match(text, /the rollback leaves as it is/);
  assert.deepEqual([volumeIds(), before.length], [before, 1]);
  await cluster.wait(120_000);
  await deploy(cluster, file('v3'), rollsBack);
});

for (const [kind, code] of [
  ['bad', 6],
  ['good', 0],
] as const)
  test(`a new leader goes on judging a ${kind} release against the stored baseline`, async (t) => {
    const { cluster, answers } = await start(t);
    for (const image of kind === 'bad' ? ['v2'] : images) answers.set(image, everyThird(500));
    await cluster.wait(120_000);
    const deploying = deploy(cluster, shop('v2'), { ...rollsBack, code });
    await cluster.wait(12_000);
    await cluster.skipDays(0);
    await deploying;
  });

const update = 'service update --no-resolve-image --image v2 shop_app';

for (const [name, release, remedy] of [
  ['a deploy', (cluster: Installation) => deploy(cluster, shop('v2')), 'stack rollback'],
  ['`service update`', (cluster: Installation) => cluster.tsctl(update), 'service rollback'],
] as const)
  test(`the status names the rollback of a worse release that ${name} has accepted`, async (t) => {
    const { cluster, answers } = await start(t);
    answers.set('v2', everyThird(500, 13_000));
    await release(cluster);
    await cluster.eventually(async () => assert.match(await cluster.tsctl('status', { code: 1 }), /shop_app is worse/));
    await cluster.wait(120_000);
    assert.deepEqual(
      (await listEntries(cluster)).map(({ kind }) => kind),
      ['release-worse', 'requests-failing'],
    );
    await followRemedy(cluster, 'release-worse', remedy, { ends: true });
    assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
    cluster.visited.clear();
    await deploy(cluster, shop('v2'), { code: 1 });
  });

test('a rollback skips the revision of a release that the status has found worse', async (t) => {
  const { cluster, answers } = await start(t);
  answers.set('v2', everyThird(500, 13_000));
  await deploy(cluster, shop('v2'));
  await cluster.eventually(async () => assert.match(await cluster.tsctl('status', { code: 1 }), /is worse/));
  await deploy(cluster, shop('v3'));
  await cluster.tsctl('stack rollback shop');
  assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
});

test("a new nginx is not blamed for earlier errors, or for the app's restart in the same deploy", async (t) => {
  const file = (image: string, environment = {}): object => ({
    services: { nginx: { ...nginx, environment }, app: { image } },
  });
  const { cluster, answers, bootMs } = await start(t, file('v1'));
  answers.set('v1', everyThird(500));
  await cluster.wait(120_000);
  answers.clear();
  await deploy(cluster, file('v2', { STAGING: '1' }));
  await cluster.wait(120_000);
  bootMs.set('v3', 15_000);
  assert.doesNotMatch((await deploy(cluster, file('v3'))).text, /is worse/);
  await assertQuiet(cluster);
});

test('a slow start after `service update` is not a worse release', async (t) => {
  const { cluster, bootMs } = await start(t);
  bootMs.set('v2', 40_000);
  await cluster.tsctl(update);
  await assertQuiet(cluster);
});

test('errors that begin long after a release are not blamed on it', async (t) => {
  const { cluster, answers } = await start(t);
  answers.set('v2', everyThird(500, 300_000));
  await deploy(cluster, shop('v2'));
  await cluster.wait(280_000);
  await assertQuiet(cluster);
});

test("the site's errors stand under the deploy that they have failed", async (t) => {
  const { cluster, answers } = await start(t);
  answers.set('v2', everyThird(500));
  await deploy(cluster, shop('v2'), { code: 1 });
  await cluster.wait(15_000);
  const problems = (await listEntries(cluster)).filter(({ severity }) => severity !== 'risk');
  const roots = problems.filter(({ causedBy }) => causedBy === undefined).map(({ kind }) => kind);
  assert.deepEqual([roots, problems.length > 1], [['deploy-failed'], true]);
});
