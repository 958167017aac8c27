/** A site whose domain leads to `web`, which calls `api`, which calls `db`, in a cluster that has run for ten minutes. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';
import type { Run } from './programs.ts';

interface Options {
  /** Whether the Compose file has `depends_on`. */
  readonly isDeclared?: boolean;
  /** Whether the flows show the connections. */
  readonly isSeen?: boolean;
  /** Whether the database writes to the disk `/srv/data` of `node2`. */
  readonly hasDisk?: boolean;
}

const diskAt = (share: number) => ({ totalBytes: 2 ** 25, usedBytes: share * 2 ** 25 });

async function start(t: TestContext, { isDeclared = false, isSeen = true, hasDisk = false }: Options = {}) {
  const cluster = await Installation.start(t);
  const alerts: string[] = [];
  cluster.sites.set('chat.test', ({ body }) => {
    const { event, kind, object, isRisk } = JSON.parse(body) as Record<string, string>;
    if (isRisk === undefined) alerts.push(`${event} ${kind} ${object}`);
    return { status: 200 };
  });
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  /** While `error` is set, the API logs it, and the site fails its visitors. */
  const state = { error: '', isFailing: false };
  const connect = (run: Run, name: string): void => (isSeen ? run.connect(name) : undefined);
  cluster.programs.set('web', {
    respond(run) {
      connect(run, 'shop_api');
      const fails = cluster.isVisiting && (state.error !== '' || state.isFailing);
      if (fails) run.log('ERROR upstream request failed');
      return { status: fails ? 500 : 200, durationMs: 20 };
    },
  });
  for (const image of ['api', 'api2'])
    cluster.programs.set(image, {
      step(run) {
        connect(run, 'shop_db');
        if (state.error !== '') run.log(state.error);
      },
    });
  cluster.programs.set('db', { step: (run) => run.log(`ERROR: duplicate key ${run.ageMs}`) });
  const on = (...names: string[]): object => (isDeclared ? { depends_on: names } : {});
  if (hasDisk) cluster.server(2).mount('/srv/data', diskAt(0.1));
  const mounted = { volumes: ['/srv/data:/data'], deploy: { placement: { constraints: ['node.hostname == node2'] } } };
  const deploy = (images: { api?: string; worker?: string } = {}): Promise<void> =>
    cluster.deploy({
      services: {
        web: site('web', {}, on('api', 'mailer')),
        api: { image: images.api ?? 'api', ...on('db') },
        db: { image: 'db', environment: { USER: 'web' }, ...(hasDisk && mounted) },
        mailer: { image: 'mailer' },
        worker: { image: images.worker ?? 'worker' },
      },
    });
  await deploy();
  cluster.visited.add('shop.test');
  await cluster.wait(600_000);
  const roots = async (): Promise<string[]> =>
    (await listEntries(cluster))
      .filter(({ severity, causedBy }) => severity !== 'risk' && causedBy === undefined)
      .map(({ kind, object }) => `${kind} ${object}`);
  const status = (): Promise<string> => cluster.tsctl('status --all', { code: 1 });
  return { cluster, state, alerts, deploy, roots, status };
}

for (const [how, options] of [
  ['the flows', {}],
  ['`depends_on` alone', { isDeclared: true, isSeen: false }],
] as const)
  test(`a crashing database is one alert, if the site's need of it is known from ${how}`, async (t) => {
    const { cluster, state, alerts, roots, status } = await start(t, options);
    cluster.programs.set('db', { step: (run) => run.exit(1, 'PANIC: no space left on device') });
    state.isFailing = true;
    await cluster.wait(180_000);
    assert.deepEqual(await roots(), ['crash-loop shop_db']);
    const text = await status();
    assert.match(text, /no space left[^]*shop\.test is down/);
    assert.equal(/it needs shop_api,\s+which\s+needs\s+shop_db/.test(text), how === 'the flows', text);
    cluster.programs.delete('db');
    await cluster.wait(60_000);
    state.isFailing = false;
    await cluster.wait(900_000);
    assert.deepEqual(alerts, ['started crash-loop shop_db', 'ended crash-loop shop_db']);
  });

test("the site's entry quotes the API's new error, and not the database's usual one", async (t) => {
  const { cluster, state, status } = await start(t);
  state.error = 'FATAL: password authentication failed';
  await cluster.wait(60_000);
  const text = await status();
  assert.match(text, /log: ERROR upstream request failed\n\s+log: shop_api \| FATAL: password authentication failed/);
  assert.doesNotMatch(text, /duplicate key|new release/);
  await followRemedy(cluster, 'domain-failing', 'stack logs', { shows: /password authentication failed/ });
});

for (const [name, images] of [
  ['api', { api: 'api2' }],
  ['worker', { worker: 'worker2' }],
] as const)
  test(`a site that fails soon after a release of its ${name} names that release and its rollback`, async (t) => {
    const { cluster, state, deploy } = await start(t);
    await deploy(images);
    await cluster.wait(150_000);
    state.isFailing = true;
    await cluster.wait(60_000);
    const { cause = '' } = { ...(await listEntries(cluster)).find(({ kind }) => kind === 'domain-failing') };
    const advice = new RegExp(`shop_${name} got a new release shortly before; .*\`tsctl (stack rollback shop 1)\``);
    state.isFailing = false;
    await cluster.tsctl(advice.exec(cause)?.[1] ?? assert.fail(cause));
    assert.doesNotMatch(await cluster.tsctl('service ls'), /api2|worker2/);
  });

test('of two recent releases, the later one is the suspect', async (t) => {
  const { cluster, state } = await start(t);
  for (const name of ['mailer', 'worker']) {
    await cluster.tsctl(`service update --no-resolve-image --image ${name}2 shop_${name}`);
    await cluster.wait(100_000);
  }
  state.isFailing = true;
  await cluster.wait(60_000);
  const { cause = '' } = { ...(await listEntries(cluster)).find(({ kind }) => kind === 'domain-failing') };
  assert.match(cause, /shop_worker got a new release shortly before/);
});

test('the release that has repaired the site is not the suspect of its next fault', async (t) => {
  const { cluster, state } = await start(t);
  state.isFailing = true;
  await cluster.wait(60_000);
  await cluster.tsctl('service update --detach --no-resolve-image --image api2 shop_api');
  state.isFailing = false;
  await cluster.wait(150_000);
  state.isFailing = true;
  await cluster.wait(60_000);
  const text = await cluster.tsctl('status --all', { code: 1 });
  assert.match(text, /shop\.test is/);
  assert.doesNotMatch(text, /rollback/);
});

test('a dependency beside whose crashes the site has long worked does not hide a new fault', async (t) => {
  const { cluster, state, alerts, roots } = await start(t, { isDeclared: true });
  cluster.programs.set('mailer', { step: (run) => run.exit(1) });
  await cluster.wait(900_000);
  state.isFailing = true;
  await cluster.wait(120_000);
  assert.deepEqual(await roots(), ['crash-loop shop_mailer', 'domain-failing shop_web']);
  assert.deepEqual(alerts, ['started crash-loop shop_mailer', 'started domain-failing shop_web']);
});

test('a service that the site does not depend on is an incident of its own', async (t) => {
  const { cluster, state, roots } = await start(t, { isDeclared: true });
  cluster.programs.set('worker', { step: (run) => run.exit(1) });
  state.isFailing = true;
  await cluster.wait(120_000);
  assert.deepEqual(await roots(), ['crash-loop shop_worker', 'domain-failing shop_web']);
});

for (const hasElection of [false, true])
  test(`an optional service that the API has long retried does not hide the site's new fault${hasElection ? ' from a new leader' : ''}`, async (t) => {
    const { cluster, state, roots } = await start(t);
    cluster.programs.set('db', { step: (run) => (run.ageMs > 2000 ? run.exit(1) : undefined) });
    await cluster.wait(700_000);
    if (hasElection) await cluster.skipDays(0);
    await cluster.wait(60_000);
    state.isFailing = true;
    await cluster.wait(120_000);
    assert.deepEqual(await roots(), ['crash-loop shop_db', 'domain-failing shop_web']);
  });

for (const [before, share, expected] of [
  ['nearly full', 0.9, ['bind-filling node2']],
  ['full', 1, ['bind-filling node2', 'domain-failing shop_web']],
] as const)
  test(`the site fails while the database's disk is full, which has long been ${before}`, async (t) => {
    const { cluster, state, roots } = await start(t, { hasDisk: true });
    cluster.server(2).mount('/srv/data', diskAt(share));
    await cluster.wait(700_000);
    cluster.server(2).mount('/srv/data', diskAt(1));
    state.isFailing = true;
    await cluster.wait(120_000);
    assert.deepEqual((await roots()).toSorted(), expected);
  });

test('the alert of a full disk ends although a new leader has never seen it full', async (t) => {
  const { cluster, alerts } = await start(t, { hasDisk: true });
  cluster.server(2).mount('/srv/data', diskAt(1));
  await cluster.wait(120_000);
  cluster.server(2).mount('/srv/data', diskAt(0.1));
  await cluster.skipDays(0);
  await cluster.wait(600_000);
  assert.deepEqual(alerts, ['started bind-filling node2', 'ended bind-filling node2']);
});

test("a dependency's update that failed long ago does not hide the site's new fault", async (t) => {
  const { cluster, state, roots } = await start(t);
  cluster.programs.set('db2', { step: (run) => run.exit(1) });
  await cluster.tsctl('service update --detach --update-order start-first --image db2 shop_db');
  await cluster.wait(900_000);
  state.isFailing = true;
  await cluster.wait(120_000);
  assert.deepEqual((await roots()).toSorted(), ['domain-failing shop_web', 'update-failed shop_db']);
});

test('two sites that call each other and both fail are one incident', async (t) => {
  const cluster = await Installation.start(t);
  let isFailing = false;
  for (const [image, other] of [
    ['a', 'shop_b'],
    ['b', 'shop_a'],
  ] as const)
    cluster.programs.set(image, {
      respond(run) {
        run.connect(other);
        return { status: isFailing && cluster.isVisiting ? 500 : 200, durationMs: 20 };
      },
    });
  await cluster.deploy({ services: { a: site('a'), b: site('b', { 'tallship.domain': 'api.test' }) } });
  cluster.visited.add('shop.test').add('api.test');
  await cluster.wait(150_000);
  isFailing = true;
  await cluster.wait(90_000);
  const problems = (await listEntries(cluster)).filter(({ severity }) => severity !== 'risk');
  assert.deepEqual([problems.length, problems.filter(({ causedBy }) => causedBy === undefined).length], [2, 1]);
});

test("a deploy that takes the site down is one entry, which quotes the API's new error", async (t) => {
  const { cluster, state, roots } = await start(t);
  cluster.programs.set('migrate', {
    step: (run) => ((state.error = 'ERROR: column "price" does not exist'), run.exit(0)),
  });
  cluster.programs.set('web', {
    respond: (run) => (run.connect('shop_api'), { status: state.error === '' ? 200 : 500, durationMs: 20 }),
  });
  const migrate = { image: 'migrate', deploy: { mode: 'replicated-job' } };
  await cluster.deploy({ services: { web: site('web'), api: { image: 'api' }, migrate } }, { code: 1 });
  await cluster.wait(30_000);
  assert.deepEqual(await roots(), ['deploy-failed shop']);
  const text = await cluster.tsctl('status', { code: 1 });
  assert.match(text, /Because of that:[^]*log: shop_api \| ERROR: column "price" does not exist/);
  assert.doesNotMatch(text, /service rollback|service logs/);
});

test('refused connections, as to a wrong port, stand under the deploy that has brought them', async (t) => {
  const { cluster, roots, status } = await start(t, { isDeclared: true });
  cluster.programs.set('web2', {
    respond: (run) => (run.connect('shop_api', 'refused'), { status: 502, durationMs: 5 }),
  });
  await cluster.deploy(
    { services: { web: site('web2', {}, { depends_on: ['api'] }), api: { image: 'api' } } },
    { code: 1 },
  );
  await cluster.wait(120_000);
  assert.match(await status(), /cannot connect to shop_api/);
  assert.deepEqual(await roots(), ['deploy-failed shop']);
});
