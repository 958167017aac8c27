/** What a user is offered after a bad release, and what happens if the user deploys it again. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';

function shop(image: string, deploy: object = {}, others: object = {}): object {
  return { services: { web: { ...site(image), deploy: { replicas: 2, ...deploy } }, ...others } };
}

/** The monitor period lets the first try see enough requests. It is over for a task that is tried again. */
const bad = shop('bad', { update_config: { monitor: '30s' } });

/** The image `bad` fails every fourth request, and `crash` exits. */
async function start(t: TestContext, file = shop('v1'), code = 0): Promise<Installation> {
  const cluster = await Installation.start(t);
  let count = 0;
  cluster.programs.set('bad', { respond: () => ({ status: (count += 1) % 4 === 0 ? 500 : 200, durationMs: 5 }) });
  cluster.programs.set('crash', { step: (run) => run.exit(1) });
  await cluster.deploy(file, { code });
  cluster.visited.add('shop.test');
  await cluster.wait(60_000);
  return cluster;
}

/** Returns the standard error of a deploy that fails. */
async function fail(cluster: Installation, file: object, flags = ''): Promise<string> {
  const typed = await cluster.type(`tsctl stack deploy --no-resolve-image ${flags} -c - shop`, JSON.stringify(file));
  assert.notEqual(typed.code, 0, typed.stderr);
  return typed.stderr;
}

const running = (cluster: Installation): Promise<string> =>
  cluster.tsctl('service ps --filter desired-state=running shop_web');

test('a rejected release that is deployed again replaces no further task', async (t) => {
  const cluster = await start(t);
  await fail(cluster, bad);
  assert.match(await running(cluster), /\bv1\b/);
  assert.match(await fail(cluster, bad), /failed on the new version/);
  assert.match(await running(cluster), /\bv1\b/);
});

test('a rejected release does not pass for lack of visitors', async (t) => {
  const cluster = await start(t);
  await fail(cluster, bad);
  cluster.visited.clear();
  await cluster.wait(60_000);
  assert.match(await fail(cluster, bad), /failed on the new version.*an earlier try of the same release/);
  assert.match(await running(cluster), /\bv1\b/);
});

test('a rejected release passes once its cause is gone', async (t) => {
  const cluster = await start(t);
  await fail(cluster, bad);
  cluster.programs.delete('bad');
  await cluster.deploy(bad);
  assert.doesNotMatch(await running(cluster), /\bv1\b/);
});

test('a rollback skips a revision that differs only in how its replica count was set', async (t) => {
  const cluster = await start(t);
  await cluster.deploy(shop('v2'));
  await cluster.tsctl('service scale shop_web=3');
  await cluster.deploy(shop('v2', { replicas: 3 }));
  await cluster.tsctl('stack rollback shop');
  assert.doesNotMatch(await running(cluster), /\bv2\b/);
});

test('no rollback is offered after any deploy that has undone itself', async (t) => {
  const policy = { update_config: { failure_action: 'rollback' } };
  const cluster = await start(t, shop('v1', policy));
  for (const image of ['bad', 'crash']) {
    assert.doesNotMatch(await fail(cluster, shop(image, policy)), /stack rollback/);
    await cluster.wait(30_000);
    assert.doesNotMatch(await cluster.tsctl('status', { code: 1 }), /stack rollback/);
  }
});

test("without a working revision, the way back is the service's previous release", async (t) => {
  const cluster = await start(t, shop('v1', {}, { worker: { image: 'crash' } }), 1);
  assert.match(await fail(cluster, bad), /run: tsctl service rollback shop_web/);
  const check = async (): Promise<void> => assert.doesNotMatch(await running(cluster), /\bbad\b/);
  await followRemedy(cluster, 'deploy-failed', 'service rollback', { check });
});

test('without a working revision, --rollback-on-failure leaves the way back to the service', async (t) => {
  const cluster = await start(t, shop('v1', {}, { worker: { image: 'crash' } }), 1);
  const text = await fail(cluster, bad, '--rollback-on-failure');
  assert.match(text, /no earlier revision that worked[^]*run: tsctl service rollback shop_web/);
});

test('the deploy and the status both name a rollback that may meet changed data', async (t) => {
  const file = (image: string): object => ({
    ...shop(image, { replicas: 1 }, { migrate: { image: `migrate-${image}`, deploy: { mode: 'replicated-job' } } }),
  });
  const cluster = await Installation.start(t);
  for (const image of ['v1', 'crash']) cluster.programs.set(`migrate-${image}`, { step: (run) => run.exit(0) });
  cluster.programs.set('crash', { step: (run) => run.exit(1) });
  await cluster.deploy(file('v1'));
  assert.match(await fail(cluster, file('crash')), /can read the present data, run: tsctl stack rollback shop 1/);
  await cluster.wait(5000);
  const status = (await cluster.tsctl('status', { code: 1 })).replaceAll(/\s+/g, ' ');
  assert.match(status, /can still read that data; if it can, run `tsctl stack rollback shop 1`/);
});
