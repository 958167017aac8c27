/** What the entries about a domain and its requests name as the cause. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';
import type { Program } from './programs.ts';

/** The delay keeps an update at its first batch, and the monitor period keeps it running until the first reports. */
function shop(image: string, parallelism = 2): object {
  const deploy = { replicas: 3, update_config: { parallelism, delay: '5m', monitor: '1m', order: 'start-first' } };
  return { services: { web: { ...site(image), deploy }, db: { image: 'db' } } };
}

const blame = /the running update is the likely cause: .*: tsctl stack rollback shop 1$/;

const answer = (status: number, durationMs = 20): { status: number; durationMs: number } => ({ status, durationMs });

/** A program that uses the database for each request. */
function client(respond: NonNullable<Program['respond']>): Program {
  return {
    respond(run) {
      run.connect('shop_db');
      return respond(run);
    },
  };
}

async function start(t: TestContext): Promise<Installation> {
  const cluster = await Installation.start(t);
  cluster.programs.set(
    'v1',
    client(() => answer(200)),
  );
  await cluster.deploy(shop('v1'));
  cluster.visited.add('shop.test');
  await cluster.wait(130_000);
  return cluster;
}

function expectEntry(cluster: Installation, kind: string, pattern: RegExp): Promise<void> {
  return cluster.eventually(async () => {
    const entries = (await listEntries(cluster)).filter((one) => one.kind === kind);
    assert.match(entries.map(({ title, cause, command }) => `${title}: ${cause}: ${command}`).join('\n'), pattern);
  });
}

/** Makes the proxies' probes pass, as they do if only the visitors' pages need the database. */
function breakPages(cluster: Installation, respond: NonNullable<Program['respond']>): void {
  cluster.programs.set(
    'v1',
    client((run) => (cluster.isVisiting ? respond(run) : answer(200))),
  );
}

test('a domain whose requests hang says so, and names what its tasks wait for', async (t) => {
  const cluster = await start(t);
  breakPages(cluster, () => undefined);
  await expectEntry(
    cluster,
    'domain-failing',
    /is down: \w+ requests end without a response; it may be waiting for shop_db\.1 on node\d: tsctl network trace/,
  );
});

test('a domain whose requests get server errors says so, and suggests the logs', async (t) => {
  const cluster = await start(t);
  breakPages(cluster, () => answer(500));
  await expectEntry(
    cluster,
    'domain-failing',
    /is down: \w+ requests end with a 5xx status: tsctl stack logs .* shop_db$/,
  );
});

test('an update in doubt is the cause of its failing requests, and not a database that only the old tasks use', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', { respond: () => (cluster.isVisiting ? answer(500, 1500) : answer(200)) });
  await cluster.deploy(shop('v2'), { flags: '--detach' });
  await expectEntry(cluster, 'requests-slow', blame);
  await expectEntry(cluster, 'requests-failing', blame);
  assert.doesNotMatch(JSON.stringify(await listEntries(cluster)), /waiting for shop_db/);
  await followRemedy(cluster, 'requests-failing', 'stack rollback', { ends: true });
  assert.doesNotMatch(await cluster.tsctl('service ls'), /\bv2\b/);
});

test('an update in doubt that has replaced all tasks is the cause of the domain being down', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', { respond: () => answer(cluster.isVisiting ? 500 : 200) });
  await cluster.deploy(shop('v2', 3), { flags: '--detach' });
  await expectEntry(cluster, 'domain-failing', new RegExp(`is down: .*${blame.source}`));
  await followRemedy(cluster, 'domain-failing', 'stack rollback', { ends: true });
});

const roomy = { totalBytes: 32 * 2 ** 20, usedBytes: 2 ** 20 };

for (const [state, usage, shows] of [
  ['out of inodes', { ...roomy, freeInodes: 0 }, /256 \/srv\/data/],
  ['100% full', { ...roomy, usedBytes: roomy.totalBytes }, /100% \/srv\/data/],
] as const)
  test(`the outage of a client stands under the bind mount of its running database, which is ${state}`, async (t) => {
    const cluster = await Installation.start(t);
    cluster.server(2).mount('/srv/data', roomy);
    cluster.programs.set(
      'v1',
      client(() => answer(200)),
    );
    const db = { image: 'db', volumes: ['/srv/data:/data'], deploy: on('node2') };
    await cluster.deploy({ services: { web: { ...site('v1'), deploy: on('node1') }, db } });
    cluster.visited.add('shop.test');
    await cluster.wait(130_000);
    cluster.server(2).mount('/srv/data', usage);
    breakPages(cluster, () => answer(500));
    await expectEntry(cluster, 'domain-failing', /is down/);
    const entries = (await listEntries(cluster)).filter(({ severity }) => severity !== 'risk');
    const roots = entries.filter(({ causedBy }) => causedBy === undefined);
    assert.deepEqual(
      roots.map(({ severity, title }) => `${severity}: ${title}`),
      [`critical: the disk of /srv/data on node node2 is ${state}`],
    );
    await followRemedy(cluster, 'bind-filling', 'machine ssh', { shows });
  });

test("a user's rollback of a service during its deploy ends that deploy's entry", async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', { respond: () => answer(cluster.isVisiting ? 500 : 200) });
  const deploying = cluster.deploy(shop('v2'), { code: 1 });
  await cluster.wait(30_000);
  await cluster.tsctl('service rollback shop_web');
  await deploying;
  await cluster.eventually(async () => assert.match(await cluster.tsctl('status'), /No problems found/));
});

test('a fault that begins after a release has rolled itself back does not stand under that deploy', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', { step: (run) => run.exit(1) });
  const web = { ...site('v2'), deploy: { replicas: 3, update_config: { failure_action: 'rollback' } } };
  await cluster.deploy({ services: { web, db: { image: 'db' } } }, { code: 1 });
  await cluster.wait(130_000);
  breakPages(cluster, () => answer(500));
  await expectEntry(cluster, 'domain-failing', /is down/);
  const roots = (await listEntries(cluster)).filter(({ severity, causedBy }) => severity !== 'risk' && !causedBy);
  assert.deepEqual(roots.map(({ kind }) => kind).toSorted(), ['deploy-failed', 'domain-failing']);
});
