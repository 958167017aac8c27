/** How long a new cluster watches the requests to a release, and what its status says afterwards. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';
import type { Program } from './programs.ts';

const shop = (image: string, replicas = 1): object => ({ services: { web: { ...site(image), deploy: { replicas } } } });

async function start(t: TestContext, replicas = 1): Promise<Installation> {
  const cluster = await Installation.start(t);
  await cluster.deploy(shop('v1', replicas));
  cluster.visited.add('shop.test');
  await cluster.wait(60_000);
  return cluster;
}

/** Fails every fourth request, once a container has run for `afterMs`. */
function flaky(afterMs: number): Program {
  let count = 0;
  return {
    respond: ({ ageMs }) => ({ status: ageMs >= afterMs && (count += 1) % 4 === 0 ? 500 : 200, durationMs: 5 }),
  };
}

async function timeOf({ clock }: Installation, command: () => Promise<unknown>): Promise<number> {
  const startMs = clock.now();
  await command();
  return clock.now() - startMs;
}

test('visitors hardly delay a good release', async (t) => {
  const cluster = await start(t, 3);
  const visitedMs = await timeOf(cluster, () => cluster.deploy(shop('v2', 3)));
  cluster.visited.clear();
  await cluster.wait(180_000);
  const aloneMs = await timeOf(cluster, () => cluster.deploy(shop('v3', 3)));
  t.diagnostic(`${visitedMs} ms with visitors, and ${aloneMs} ms without`);
  assert.ok(visitedMs <= 1.3 * aloneMs);
});

test('a doubt extends the brief watch until the release fails', async (t) => {
  const cluster = await start(t, 3);
  cluster.programs.set('v2', flaky(0));
  await cluster.deploy(shop('v2', 3), { code: 1 });
  assert.match(await cluster.tsctl('status', { code: 1 }), /failed on the new version/);
});

// With these delays, the proxies' periodic reports come just after the new tasks have started, and then not again within the watch.
for (const [percent, delayMs] of [
  [100, 4000],
  [25, 3000],
] as const)
  test(`the brief watch catches ${percent}% errors that no periodic report has yet`, async (t) => {
    const cluster = await start(t, 2);
    let count = 0;
    const fails = (): boolean => cluster.isVisiting && (count += 1) % (100 / percent) === 0;
    cluster.programs.set('v2', { respond: () => ({ status: fails() ? 500 : 200, durationMs: 5 }) });
    await cluster.wait(reportPeriodMs - (cluster.clock.now() % reportPeriodMs) + delayMs);
    const deploy = { replicas: 2, update_config: { parallelism: 0 } };
    await cluster.deploy({ services: { web: { ...site('v2'), deploy } } }, { code: 1 });
  });

test('--rollback-on-failure watches for longer', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', flaky(10_000));
  await cluster.deploy(shop('v2'), { flags: '--rollback-on-failure', code: 6 });
});

const update = 'service update --no-resolve-image --image v2 shop_web';

for (const [name, release, remedy] of [
  ['a deploy', (cluster: Installation) => cluster.deploy(shop('v2')), 'stack rollback'],
  ['an update', (cluster: Installation) => cluster.tsctl(update), 'service rollback'],
] as const)
  test(`the status finds a worse release after ${name} and scaling, and names the rollback`, async (t) => {
    const cluster = await start(t);
    cluster.programs.set('v2', flaky(10_000));
    await release(cluster);
    await cluster.tsctl('service scale shop_web=2');
    await followRemedy(cluster, 'release-worse', remedy, { ends: true });
    assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
  });

/** Deploys `v2`, which passes the brief watch, and waits until the status lists it. */
async function deployWorse(cluster: Installation, replicas = 1): Promise<void> {
  cluster.programs.set('v2', flaky(10_000 * replicas));
  await cluster.deploy(shop('v2', replicas));
  await cluster.eventually(async () => assert.match(await cluster.tsctl('status', { code: 1 }), /is worse/));
}

const sequels: Record<string, (cluster: Installation) => Promise<unknown>> = {
  'at once': async () => undefined,
  'after its visitors have left': async (cluster) => {
    cluster.visited.clear();
    await cluster.wait(300_000);
    assert.doesNotMatch((await cluster.type('tsctl status')).stdout, /is worse/);
  },
  'after a restart': async (cluster) => {
    cluster.programs.set('v2', flaky(0));
    await cluster.wait(60_000);
    await cluster.tsctl('service update --force shop_web');
    await cluster.wait(180_000);
  },
};

for (const [name, sequel] of Object.entries(sequels))
  test(`a worse release that is rolled back ${name} does not pass without visitors`, async (t) => {
    const cluster = await start(t);
    await deployWorse(cluster);
    await sequel(cluster);
    cluster.visited.clear();
    await cluster.tsctl('stack rollback shop 1');
    await cluster.deploy(shop('v2'), { code: 1 });
    const status = await cluster.tsctl('status', { code: 1 });
    assert.match(status.replaceAll(/\s+/g, ' '), /an earlier try of the same release/);
    assert.doesNotMatch(status, /went to an earlier release/);
  });

test('a worse release that recovers while it serves is not held against its next deploy', async (t) => {
  const cluster = await start(t);
  await deployWorse(cluster);
  cluster.programs.delete('v2');
  await cluster.wait(180_000);
  cluster.visited.clear();
  await cluster.tsctl('stack rollback shop 1');
  await cluster.deploy(shop('v2'));
});

test('the command that a rejected service update names tries the release again', async (t) => {
  const cluster = await start(t);
  await deployWorse(cluster);
  cluster.visited.clear();
  await cluster.tsctl('service rollback shop_web');
  const { stderr } = await cluster.type(`tsctl ${update}`);
  const [, retry = assert.fail(stderr)] = /is gone, run `tsctl (.*?)`/.exec(stderr.replaceAll(/\s+/g, ' ')) ?? [];
  cluster.programs.delete('v2');
  cluster.visited.add('shop.test');
  await cluster.tsctl(retry);
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
});

test('the status names no rollback that would undo only a later change of labels', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', flaky(10_000));
  await cluster.deploy(shop('v2'));
  await cluster.tsctl('service update --label-add team=shop shop_web');
  const check = async (): Promise<void> =>
    assert.match(await cluster.tsctl('status', { code: 1 }), /deploy\s+the\s+previous\s+release\s+again/);
  await followRemedy(cluster, 'release-worse', 'service logs', { check });
});

test('the status names no rollback onto data that the deploy may have changed, even after a later change', async (t) => {
  const withStore = (web: string, store: string): object => ({
    services: { web: site(web), store: { image: store, volumes: ['data:/data'] } },
    volumes: { data: {} },
  });
  const cluster = await start(t);
  await cluster.deploy(withStore('v1', 'store1'));
  cluster.programs.set('v2', flaky(20_000));
  await cluster.deploy(withStore('v2', 'store2'));
  await cluster.tsctl('service update --env-add LEVEL=debug shop_store');
  const check = async (): Promise<void> => assert.match(await cluster.tsctl('status', { code: 1 }), /shop_store/);
  await followRemedy(cluster, 'release-worse', 'service logs', { check });
});

test('errors that begin long after a deploy are not put down to its release', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', flaky(120_000));
  await cluster.deploy(shop('v2'));
  await cluster.wait(300_000);
  assert.deepEqual(
    (await listEntries(cluster)).map(({ kind }) => kind).filter((kind) => /^(release|requests)-/.test(kind)),
    ['requests-failing'],
  );
});

test('stack wait and stack status name a worse release and its way back, and keep their exit codes', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', flaky(10_000));
  await cluster.deploy(shop('v2'));
  await cluster.eventually(async () => assert.match(await cluster.tsctl('status', { code: 1 }), /is worse/));
  const waited = await cluster.type('tsctl stack wait -o json shop');
  assert.deepEqual([waited.code, JSON.parse(waited.stdout).outcome], [0, 'deployed']);
  assert.match(waited.stderr, /shop_web is worse: .*run `tsctl stack rollback shop 1`/);
  const [row] = JSON.parse(await cluster.tsctl('stack status -o json shop'));
  assert.deepEqual([row.health, row.next], ['degraded', 'tsctl stack rollback shop 1']);
});

test('the way back from a rotation that makes a service worse is to undo the rotation', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.tsctl('secret create key -', { stdin: 'good' });
  const respond = flaky(10_000).respond ?? assert.fail();
  cluster.programs.set('v1', {
    respond: (run) =>
      String(run.container.config.files?.[0]?.content) === 'good' ? { status: 200, durationMs: 5 } : respond(run),
  });
  await cluster.deploy({
    services: { web: site('v1', {}, { secrets: ['key'] }) },
    secrets: { key: { external: true } },
  });
  cluster.visited.add('shop.test');
  await cluster.wait(60_000);
  await cluster.tsctl('secret rotate key', { stdin: 'bad' });
  await followRemedy(cluster, 'release-worse', 'secret rotate', { ends: true });
});

test('with a release watch of 0, the status names the rollback as soon as it lists the errors', async (t) => {
  const cluster = await start(t, 3);
  await cluster.configure({ releaseWatchMs: 0 });
  cluster.programs.set('v2', flaky(0));
  await cluster.deploy(shop('v2', 3));
  await cluster.wait(30_000);
  assert.match(await cluster.tsctl('status', { code: 1 }), /is worse[^]*tsctl stack rollback shop/);
  await followRemedy(cluster, 'release-worse', 'stack rollback', { ends: true });
});

test('a deploy that waits for the proxies ends at their reports, and not at a time limit', async (t) => {
  const cluster = await Installation.start(t);
  const labelled = (labels: Record<string, string>): object => ({ services: { web: site('v1', labels) } });
  for (const file of [labelled({}), labelled({ 'tallship.domain': 'shop.test, www.shop.test' })]) {
    const durationMs = await timeOf(cluster, () => cluster.deploy(file));
    t.diagnostic(`${durationMs} ms`);
    assert.ok(durationMs < 8000, `${durationMs} ms`);
  }
});

test('a fix that is as bad as a worse release fails, and is rolled back to the release before both', async (t) => {
  const cluster = await start(t);
  await deployWorse(cluster);
  cluster.programs.set('v3', flaky(0));
  await cluster.deploy(shop('v3'), { flags: '--rollback-on-failure', code: 6 });
  assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
});

const beforeFix: Record<string, (cluster: Installation) => Promise<unknown>> = {
  'crashes too': async (cluster) => {
    cluster.programs.set('v2', { ...flaky(0), step: (run) => run.ageMs >= 40_000 && run.exit(1) });
    await cluster.wait(115_000);
  },
  'is being restarted': async (cluster) => {
    cluster.programs.set('v2', flaky(0));
    await cluster.wait(60_000);
    await cluster.tsctl('service update --force --detach shop_web');
    await cluster.wait(2000);
  },
};

for (const [name, prepare] of Object.entries(beforeFix))
  test(`a worse release that ${name} excuses no fix`, async (t) => {
    const cluster = await start(t, 2);
    await deployWorse(cluster, 2);
    await prepare(cluster);
    cluster.programs.set('v3', flaky(0));
    await cluster.deploy(shop('v3', 2), { code: 1 });
    assert.match(await cluster.tsctl('status', { code: 1 }), /failed\s+on\s+the\s+new\s+version,\s+and\s+0\s+of/);
  });

test('a worse release that has taken its domain down excuses no fix', async (t) => {
  const cluster = await start(t, 2);
  let [count, isDown] = [0, false];
  const fails = (): boolean => isDown && (count += 1) % 4 !== 0;
  cluster.programs.set('v2', { respond: () => ({ status: fails() ? 500 : 200, durationMs: 5 }) });
  await cluster.deploy(shop('v2', 2));
  isDown = true;
  await cluster.eventually(async () => assert.match(await cluster.tsctl('status', { code: 1 }), /is worse/));
  await cluster.wait(40_000);
  cluster.programs.set('v3', { respond: () => ({ status: cluster.isVisiting && fails() ? 500 : 200, durationMs: 5 }) });
  await cluster.deploy(shop('v3', 2), { flags: '--rollback-on-failure', code: 6 });
  assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
});

test('failures are not put down to an earlier release while the present one has failed too', async (t) => {
  const cluster = await start(t);
  await cluster.configure({ releaseWatchMs: 0 });
  for (const image of ['v2', 'v3']) cluster.programs.set(image, flaky(0));
  await cluster.deploy(shop('v2'));
  await cluster.wait(120_000);
  await cluster.deploy(shop('v3'));
  for (let seconds = 0; seconds < 15; seconds += 1) {
    const entries = await listEntries(cluster);
    assert.doesNotMatch(entries.map(({ wait }) => wait).join(), /earlier release/);
    assert.doesNotMatch(entries.map(({ cause }) => cause).join(), /\b0 of 0\b/);
    await cluster.wait(1000);
  }
});

test('a good release is not called slow for the late responses of a rejected one', async (t) => {
  const cluster = await start(t, 3);
  const deploy = { replicas: 3, update_config: { parallelism: 0 } };
  cluster.programs.set('v2', { respond: () => ({ status: cluster.isVisiting ? 500 : 200, durationMs: 5 }) });
  await cluster.deploy({ services: { web: { ...site('v2'), deploy } } }, { code: 1 });
  cluster.programs.set('v2', { respond: () => ({ status: 200, durationMs: 3000 }) });
  const stdin = JSON.stringify(shop('v3', 3));
  const { warnings = [] } = JSON.parse(
    await cluster.tsctl('stack deploy --no-resolve-image -o json -c - shop', { stdin }),
  );
  assert.doesNotMatch(warnings.join(), /took longer/);
});
