/** What the history, rollbacks and plans make of a release that its visitors' requests have rejected. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { site } from './compose.ts';
import { Installation } from './installation.ts';

const shop = (image: string, more: object = {}): object => ({
  services: { web: site(image, {}, { secrets: ['key'] }), ...more },
  secrets: { key: { external: true } },
});
const warning = /service shop_web: this release has failed before: \d+ of \d+ requests/;
const update = 'service update --no-resolve-image --image v2 shop_web';

/** Revision 1 has `v1`. `release` then starts `v2`, which fails every fourth request after the brief watch, until the status lists it. */
async function startWorse(
  t: TestContext,
  release: (cluster: Installation) => Promise<unknown> = (cluster) => cluster.deploy(shop('v2')),
): Promise<Installation> {
  const cluster = await Installation.start(t);
  await cluster.tsctl('secret create key -', { stdin: 'value' });
  await cluster.deploy(shop('v1'));
  cluster.visited.add('shop.test');
  await cluster.wait(60_000);
  let count = 0;
  cluster.programs.set('v2', {
    respond: ({ ageMs }) => ({ status: ageMs >= 10_000 && (count += 1) % 4 === 0 ? 500 : 200, durationMs: 5 }),
  });
  cluster.programs.set('broken', { respond: () => ({ status: 500, durationMs: 5 }) });
  await release(cluster);
  await cluster.eventually(async () => assert.match(await cluster.tsctl('status', { code: 1 }), /is worse/));
  return cluster;
}

async function statuses(cluster: Installation): Promise<string[]> {
  const revisions: { revision: number; status: string }[] = JSON.parse(
    await cluster.tsctl('stack history -o json shop'),
  );
  return revisions.toSorted((a, b) => a.revision - b.revision).map(({ status }) => status);
}

const releases: Record<string, (cluster: Installation) => Promise<unknown>> = {
  'a deploy': (cluster) => cluster.deploy(shop('v2')),
  'two deploys': async (cluster) => {
    await cluster.deploy(shop('v2'));
    await cluster.deploy(shop('v2', { worker: { image: 'worker' } }));
  },
  'an update': (cluster) => cluster.tsctl(update),
};

for (const [name, release] of Object.entries(releases))
  test(`--rollback-on-failure skips a worse release from ${name}`, async (t) => {
    const cluster = await startWorse(t, release);
    await cluster.deploy(shop('broken'), { flags: '--rollback-on-failure', code: 6 });
    assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
  });

test('a plain rollback skips a worse release, and one that names it warns', async (t) => {
  const cluster = await startWorse(t);
  assert.deepEqual(await statuses(cluster), ['healthy', 'unverified']);
  await cluster.deploy(shop('v2'));
  assert.deepEqual(await statuses(cluster), ['healthy', 'unverified']);
  await cluster.tsctl('stack rollback shop 1');
  assert.match((await cluster.type('tsctl stack rollback shop')).stderr, /no earlier revision that worked/);
  assert.match(JSON.parse(await cluster.tsctl('stack rollback -o json shop 2')).warnings.join(), warning);
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
  assert.deepEqual(await statuses(cluster), ['healthy', 'unverified', 'healthy', 'unverified']);
});

test('a worse release that recovers while it serves is a rollback target again', async (t) => {
  const cluster = await startWorse(t);
  await cluster.deploy(shop('v2'));
  cluster.programs.delete('v2');
  await cluster.wait(180_000);
  await cluster.deploy(shop('broken'), { flags: '--rollback-on-failure', code: 6 });
  assert.match(await cluster.tsctl('service ls'), /\bv2\b/);
});

test('the plan warns of a release that has failed before, even with a release watch of 0', async (t) => {
  const cluster = await startWorse(t);
  await cluster.tsctl('stack rollback shop 1');
  await cluster.configure({ releaseWatchMs: 0 });
  const deploy = (flags: string, image: string) =>
    cluster.type(`tsctl stack deploy --no-resolve-image ${flags} -c - shop`, JSON.stringify(shop(image)));
  assert.doesNotMatch((await deploy('--dry-run', 'v3')).stderr, warning);
  assert.match((await deploy('--dry-run', 'v2')).stderr, warning);
  const { code, stdout, stderr } = await deploy('-o json', 'v2');
  assert.deepEqual([code, stderr.match(new RegExp(warning, 'g'))?.length], [0, 1]);
  assert.match(JSON.parse(stdout).warnings.join(), warning);
  await cluster.tsctl('stack rollback shop 1');
  assert.match((await cluster.type(`tsctl ${update}`)).stderr, warning);
});

test('an unchanged deploy names the same way back as the status, also in its JSON', async (t) => {
  const cluster = await startWorse(t);
  const stdin = JSON.stringify(shop('v2'));
  for (const command of ['stack deploy --no-resolve-image -c -', 'stack wait']) {
    const { warnings } = JSON.parse(await cluster.tsctl(`${command} -o json shop`, { stdin }));
    assert.match(warnings.join(), /shop_web is worse: .*run `tsctl stack rollback shop 1`/);
    await cluster.wait(10_000);
  }
});

test('the warning cites at least half of the requests that the status has last listed', async (t) => {
  const cluster = await startWorse(t);
  await cluster.wait(120_000);
  cluster.visited.clear();
  await cluster.wait(15_000);
  const status = (await cluster.tsctl('status', { code: 1 })).replaceAll(/\s+/g, ' ');
  const listed = Number(/is worse.*?\d+ of (\d+) requests/.exec(status)?.[1]);
  await cluster.tsctl('stack rollback shop 1');
  const { stderr } = await cluster.type('tsctl stack rollback shop 2');
  const cited = Number(/failed before: \d+ of (\d+) requests/.exec(stderr)?.[1]);
  assert.ok(cited > listed / 2 && cited <= listed, `${cited} and ${listed}`);
});
