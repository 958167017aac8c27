/** A change that takes a visited domain away says which visitors lose their site. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy, listEntries, type Typed } from '../../remedies/follow-remedy.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';

const at = (domain: string, image = 'web'): object => site(image, { 'tallship.domain': domain });
const production = { web: at('shop.test') };

function deploy(cluster: Installation, services: object, flags = ''): Promise<Typed> {
  return cluster.type(`tsctl stack deploy --no-resolve-image ${flags} -c - shop`, JSON.stringify({ services }));
}

/** Deploys each set of services, and then lets visitors use `shop.test` for a minute. */
async function start(t: TestContext, ...revisions: object[]): Promise<Installation> {
  const cluster = await Installation.start(t);
  cluster.programs.set('broken', { step: (run) => run.exit(1) });
  for (const services of revisions) await cluster.deploy({ services });
  cluster.visited.add('shop.test');
  await cluster.wait(60_000);
  return cluster;
}

/** The routes that each warning of a command names. */
function lostIn({ code, stderr }: Typed, expectedCode = 0): string[] {
  assert.equal(code, expectedCode, stderr);
  return [...stderr.matchAll(/^warning: visitors of (.*) lose their site/gm)].map(([, routes = '']) => routes);
}

test('a deploy of the staging file warns once, in a dry run, in JSON and when it runs', async (t) => {
  const cluster = await start(t, production);
  const staging = { web: at('staging.test') };
  const dryRun = await deploy(cluster, staging, '--dry-run -o json');
  assert.deepEqual(lostIn(dryRun), ['shop.test']);
  const { planWarnings } = JSON.parse(dryRun.stdout) as { planWarnings: string[] };
  assert.match(
    planWarnings.join('\n'),
    /^visitors of shop\.test .* shop_web has had 1\d\d requests in the last 6 hours$/,
  );
  assert.deepEqual(lostIn(await deploy(cluster, staging)), ['shop.test']);
  assert.deepEqual(lostIn(await deploy(cluster, staging)), []);
});

test('the status lists a lost domain and the targets are told, until it is back', async (t) => {
  const cluster = await start(t, production);
  const messages: string[] = [];
  cluster.sites.set('chat.test', ({ body }) => {
    const { event, kind } = JSON.parse(body) as Record<string, string>;
    if (kind === 'domain-removed') messages.push(`${event}`);
    return { status: 200 };
  });
  await cluster.tsctl('cluster notify set chat https://chat.test/hook');
  await deploy(cluster, { web: at('staging.test') });
  await cluster.wait(60_000);
  assert.match(await cluster.tsctl('status'), /no service serves shop\.test any more/);
  await followRemedy(cluster, 'domain-removed', 'stack history', { shows: /^2 /m });
  // The service's earlier requests were not for the domain that this deploy removes.
  assert.deepEqual(lostIn(await deploy(cluster, production)), []);
  await cluster.wait(60_000);
  assert.doesNotMatch(await cluster.tsctl('status'), /any more/);
  assert.deepEqual(messages, ['started', 'ended']);
});

test('a plan warns of every way to lose a domain, and of no other change', async (t) => {
  const cluster = await start(t, { web: at('shop.test,www.shop.test'), db: { image: 'db' } });
  const both = ['shop.test, www.shop.test'];
  const cases: [name: string, services: object, flags: string, lost: string[]][] = [
    ['a removed label', { web: { image: 'web' } }, '', both],
    ['a pruned service', { db: { image: 'db' } }, '--prune', both],
    ['one of two domains', production, '', ['www.shop.test']],
    ['a longer path', { web: at('shop.test/api,www.shop.test') }, '', ['shop.test']],
    ['a service that is kept', { db: { image: 'db' } }, '', []],
    ['a new image', { web: at('shop.test,www.shop.test', 'v2') }, '', []],
    ['a wildcard', { web: at('shop.test,*.shop.test') }, '', []],
    ['a redirect', { web: site('web', { 'tallship.domain.redirect': 'www.shop.test' }) }, '', []],
    ['a move', { web: { image: 'web' }, front: at('shop.test,www.shop.test') }, '', []],
    ['a rename', { front: at('shop.test,www.shop.test') }, '--prune', []],
    ['a rename that drops a domain', { front: at('shop.test') }, '--prune', ['www.shop.test']],
  ];
  for (const [name, services, flags, lost] of cases)
    assert.deepEqual(lostIn(await deploy(cluster, services, `--dry-run ${flags}`)), lost, name);
  const { stderr } = await deploy(cluster, production, '--dry-run');
  assert.match(stderr, /in the last 6 hours, including those for its other routes/);
});

test('a domain that only the probes have requested goes without a warning', async (t) => {
  const cluster = await start(t, { ...production, admin: at('admin.test') });
  assert.deepEqual(lostIn(await deploy(cluster, production, '--prune')), []);
  await cluster.wait(15_000);
  assert.ok((await listEntries(cluster)).every(({ kind }) => kind !== 'domain-removed'));
});

test('the fix of a failed deploy warns again, because the old version still serves the domain', async (t) => {
  const cluster = await start(t, production);
  assert.deepEqual(lostIn(await deploy(cluster, { web: at('staging.test', 'broken') }), 1), ['shop.test']);
  assert.deepEqual(lostIn(await deploy(cluster, { web: at('staging.test') })), ['shop.test']);
});

for (const [name, first, lost] of [
  ['changes the label', { web: at('staging.test') }, ['shop.test']],
  ['removes the service', { db: { image: 'db' } }, ['shop.test']],
  ['keeps the domain', { web: at('shop.test', 'v1') }, []],
] as const)
  test(`the warnings of a rollback that ${name}`, async (t) => {
    const cluster = await start(t, first, production);
    const typed = await cluster.type('tsctl stack rollback -o json shop');
    assert.deepEqual(lostIn(typed), lost);
    assert.equal(typed.stdout.includes('visitors of shop.test'), lost.length > 0);
  });

test('an automatic rollback warns of a visited domain that its revision lacks', async (t) => {
  const cluster = await start(t, { web: at('staging.test') });
  await cluster.deploy({ services: { ...production, worker: { image: 'broken' } } }, { code: 1 });
  await cluster.wait(15_000);
  const typed = await deploy(cluster, { web: at('shop.test', 'broken') }, '--rollback-on-failure');
  assert.deepEqual(lostIn(typed, 6), ['shop.test']);
});

test('`service rollback` and `service update` warn too', async (t) => {
  const cluster = await start(t, { web: at('staging.test') }, production);
  assert.deepEqual(lostIn(await cluster.type('tsctl service rollback shop_web')), ['shop.test']);
  assert.deepEqual(lostIn(await cluster.type('tsctl service update --env-add A=1 shop_web')), []);
  assert.deepEqual(lostIn(await cluster.type('tsctl service update --label-add tallship.domain=a.test shop_web')), [
    'staging.test',
  ]);
});
