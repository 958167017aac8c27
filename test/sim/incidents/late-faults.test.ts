/** What is said about a release while its requests are compared, and when it fails after its deploy. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { listEntries } from '../../remedies/follow-remedy.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';
import type { Program } from './programs.ts';

function shop(image: string, labels: Readonly<Record<string, string>> = {}): object {
  return { services: { web: { ...site(image, labels), deploy: { replicas: 2 } }, db: { image: 'db' } } };
}

async function start(t: TestContext): Promise<Installation> {
  const cluster = await Installation.start(t);
  await cluster.deploy(shop('v1'));
  cluster.visited.add('shop.test');
  await cluster.wait(60_000);
  return cluster;
}

/** Fails the visitors' requests while a condition holds. The proxies' probes pass. */
function failing(cluster: Installation, fails: (ageMs: number) => boolean): Program {
  return { respond: ({ ageMs }) => ({ status: cluster.isVisiting && fails(ageMs) ? 500 : 200, durationMs: 5 }) };
}

const crashing = (afterMs: number): Program => ({ step: (run) => run.ageMs >= afterMs && run.exit(1) });

/** Waits for an entry of a kind, and returns its cause and its command. */
async function textOf(cluster: Installation, kind: string): Promise<string> {
  let text = '';
  await cluster.eventually(async () => {
    const { cause, command } = (await listEntries(cluster)).find((one) => one.kind === kind) ?? assert.fail(kind);
    text = `${cause}: ${command}`;
  });
  return text;
}

async function followWayBack(cluster: Installation, kind: string, expected: string): Promise<void> {
  const text = await textOf(cluster, kind);
  const [, command = assert.fail(text)] =
    /if that is the cause, run `tsctl (.*?)`: tsctl service logs/.exec(text) ?? [];
  assert.equal(command, expected);
  await cluster.tsctl(command);
  assert.match(await cluster.tsctl('service ls'), /\bv1\b/);
}

test('errors that begin a minute after each task has started name the way back', async (t) => {
  const cluster = await start(t);
  cluster.programs.set(
    'v2',
    failing(cluster, (ageMs) => ageMs >= 60_000),
  );
  await cluster.deploy(shop('v2'));
  await cluster.wait(420_000);
  await followWayBack(cluster, 'domain-failing', 'stack rollback shop 1');
});

test('tasks that crash 50 seconds after their start name the way back', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', crashing(50_000));
  await cluster.deploy(shop('v2'));
  await followWayBack(cluster, 'restarting', 'stack rollback shop 1');
});

test('a release that keeps crashing is listed at its second crash', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', crashing(40_000));
  await cluster.deploy(shop('v2'));
  await cluster.wait(100_000);
  const entry = (await listEntries(cluster)).find(({ kind }) => kind === 'restarting');
  assert.match(entry?.cause ?? '', /ended 2 times.*stack rollback shop 1/);
});

test('crashes after an update name its way back, even if they become a problem only much later', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('v2', crashing(150_000));
  await cluster.tsctl('service update --no-resolve-image --image v2 shop_web');
  await cluster.wait(450_000);
  await followWayBack(cluster, 'restarting', 'service rollback shop_web');
});

test('a fault that begins long after a release names no way back', async (t) => {
  const cluster = await start(t);
  cluster.programs.set(
    'v2',
    failing(cluster, (ageMs) => ageMs >= 400_000),
  );
  await cluster.deploy(shop('v2'));
  await cluster.wait(460_000);
  assert.doesNotMatch(await textOf(cluster, 'domain-failing'), /rollback/);
});

test('a fault soon after a rollback does not lead back to the release that was undone', async (t) => {
  const cluster = await start(t);
  await cluster.deploy(shop('v2'));
  cluster.programs.set('v1', crashing(50_000));
  await cluster.tsctl('stack rollback shop 1');
  assert.doesNotMatch(await textOf(cluster, 'restarting'), /rollback/);
});

test('a fault soon after a release names no way back if a dependency explains it', async (t) => {
  const cluster = await start(t);
  let isDown = false;
  const { respond = assert.fail() } = failing(cluster, () => isDown);
  cluster.programs.set('v2', { respond: (run) => (run.connect('shop_db'), respond(run)) });
  await cluster.deploy(shop('v2'));
  await cluster.wait(60_000);
  cluster.programs.set('db', crashing(0));
  isDown = true;
  await cluster.wait(60_000);
  const text = await textOf(cluster, 'domain-failing');
  assert.match(text, /it needs shop_db/);
  assert.doesNotMatch(text, /rollback/);
});

test('a fault soon after a release names no way back if it shows only on a sick host', async (t) => {
  const cluster = await start(t);
  await cluster.deploy(shop('v2'));
  await cluster.wait(60_000);
  const host = cluster.host(2);
  host.faults.break('disk', 'read-only file system');
  await textOf(cluster, 'host-sick');
  cluster.programs.set('v2', {
    respond: (run) => ({ status: cluster.isVisiting && run.host === host ? 500 : 200, durationMs: 5 }),
  });
  assert.doesNotMatch(await textOf(cluster, 'requests-failing'), /rollback/);
});

test('a deploy that fails after changing only the port says which port its tasks listen on', async (t) => {
  const cluster = await start(t);
  cluster.programs.set(
    'v1',
    failing(cluster, () => true),
  );
  const file = JSON.stringify(shop('v1', { 'tallship.domain.port': '8080' }));
  const { stderr } = await cluster.type('tsctl stack deploy --no-resolve-image --rollback-on-failure -c - shop', file);
  assert.match(
    stderr.replaceAll(/\s+/g, ' '),
    /failed on the new version.*the tasks listen on port 80, but the label tallship.domain.port now says 8080/,
  );
});

test('a deploy says that it compares requests while they raise no doubt', async (t) => {
  const cluster = await start(t);
  const { code, stderr } = await cluster.type(
    'tsctl stack deploy --no-resolve-image --rollback-on-failure -c - shop',
    JSON.stringify(shop('v2')),
  );
  assert.equal(code, 0);
  assert.match(stderr, /shop_web: 1\/2 running.*; comparing the requests with those of the previous version\n/);
});

test('a running update is compared with the previous release, and not with one that was undone before', async (t) => {
  const cluster = await start(t);
  let isBroken = false;
  cluster.programs.set(
    'v2',
    failing(cluster, () => isBroken),
  );
  await cluster.deploy(shop('v2'));
  isBroken = true;
  await cluster.wait(10_000);
  await cluster.tsctl('stack rollback shop 1');
  await cluster.wait(150_000);
  cluster.programs.set('v3', { respond: ({ ageMs }) => ({ status: ageMs > 2000 ? 500 : 200, durationMs: 5 }) });
  await cluster.deploy(shop('v3'), { flags: '--detach' });
  await cluster.wait(60_000);
  assert.match(
    await textOf(cluster, 'requests-failing'),
    /likely cause: .*, and 0 of \d+ requests on the previous one/,
  );
});
