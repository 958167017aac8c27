/** A service that the user has stopped takes the site down. That is a fault neither of a revision nor of its data. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';

function shop(release: number, more: object = {}): object {
  const labels = { 'tallship.checkpoint': 'always' };
  return {
    services: {
      db: { image: 'db', volumes: ['data:/data'], deploy: on('node2') },
      app: { image: `app:${release}`, depends_on: ['db'], deploy: { labels } },
      nginx: site('nginx'),
      worker: { image: 'worker' },
      ...more,
    },
    volumes: { data: {} },
  };
}

const withMigration = (release: number): object =>
  shop(release, {
    migrate: { image: `migrate:${release}`, depends_on: ['db'] },
    app: { image: `app:${release}`, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
  });

const runs = (cluster: Installation, name: string): boolean =>
  cluster
    .view()
    .tasksOfService(cluster.view().byName('SERVICE', name)?.id ?? '')
    .some(({ status }) => status.state === 'RUNNING');
const hasOldApp = (cluster: Installation): boolean =>
  cluster.view().byName('SERVICE', 'shop_app')?.spec.task.container.image === 'app:1';
const isComplete = (cluster: Installation): boolean => runs(cluster, 'shop_db') && runs(cluster, 'shop_app');

/** Deploys two good releases. `works` says whether the site answers. The migrations need the database. */
async function start(t: TestContext, fileOf = shop, works = isComplete): Promise<Installation> {
  const cluster = await Installation.start(t);
  cluster.programs.set('nginx', { respond: () => ({ status: works(cluster) ? 200 : 500, durationMs: 5 }) });
  for (const release of [1, 2])
    cluster.programs.set(`migrate:${release}`, { step: (run) => run.exit(runs(cluster, 'shop_db') ? 0 : 2) });
  await cluster.deploy(fileOf(1));
  cluster.host(2).disk.rows.set('shop_data', ['a']);
  await cluster.wait(60_000);
  await cluster.deploy(fileOf(2));
  return cluster;
}

async function statusOf(cluster: Installation, number: number): Promise<string | undefined> {
  const history: { revision: number; status: string }[] = JSON.parse(await cluster.tsctl('stack history -o json shop'));
  return history.find(({ revision }) => revision === number)?.status;
}

async function said(cluster: Installation, line: string, code: number): Promise<string> {
  const typed = await cluster.type(`tsctl ${line}`, '');
  assert.equal(typed.code, code, typed.stdout + typed.stderr);
  return typed.stdout + typed.stderr;
}

for (const line of ['stack stop -p shop app', 'stack stop -p shop db', 'service scale shop_app=0'])
  test(`a revision stays healthy if \`${line}\` takes its site down`, async (t) => {
    const cluster = await start(t);
    await cluster.tsctl(line);
    await cluster.wait(30_000);
    await cluster.type(`tsctl stack rollback --timeout 20s shop 1`, '');
    assert.equal(await statusOf(cluster, 2), 'healthy');
  });

/** Makes a release of the app exit while the database does not run. */
function needDatabase(cluster: Installation, release: number): void {
  cluster.programs.set(`app:${release}`, { step: (run) => (runs(cluster, 'shop_db') ? undefined : run.exit(1)) });
}

test('a revision stays healthy if its app crashes for lack of the stopped database', async (t) => {
  const cluster = await start(t);
  needDatabase(cluster, 4);
  await cluster.deploy(shop(4));
  await cluster.tsctl('stack stop -p shop db');
  await cluster.wait(120_000);
  assert.equal(await statusOf(cluster, 3), 'healthy');
  await cluster.type('tsctl stack rollback --timeout 20s shop 1', '');
  assert.equal(await statusOf(cluster, 3), 'healthy');
});

test('a detached rollback whose app lacks the stopped database does not advise the checkpoint', async (t) => {
  const cluster = await start(t);
  needDatabase(cluster, 1);
  await cluster.tsctl('stack stop -p shop db');
  await said(cluster, 'stack rollback --detach shop 1', 0);
  await cluster.wait(180_000);
  const status = await said(cluster, 'status --all', 1);
  assert.match(status, /service shop_db was stopped; once it runs, repeat the rollback/);
  assert.doesNotMatch(status, /--with-data/);
});

test('a service that was stopped before the deploy does not excuse a site that goes down after it', async (t) => {
  let isBroken = false;
  const cluster = await start(t, shop, () => !isBroken);
  await cluster.tsctl('stack stop -p shop worker');
  await cluster.deploy(shop(4));
  assert.equal(await statusOf(cluster, 3), 'healthy');
  isBroken = true;
  await cluster.wait(30_000);
  await cluster.type(`tsctl stack rollback --timeout 20s shop 1`, '');
  assert.equal(await statusOf(cluster, 3), 'unverified');
});

test('a rollback whose migration lacks the stopped database advises a retry that keeps the data', async (t) => {
  const cluster = await start(t, withMigration);
  await cluster.tsctl('stack stop -p shop db');
  const failure = await said(cluster, 'stack rollback shop 1', 7);
  assert.match(failure, /to retry the rollback, run: tsctl stack rollback shop 1/);
  assert.doesNotMatch(failure, /--with-data/);
  await cluster.tsctl('stack start -p shop db');
  await cluster.wait(30_000);
  const status = await said(cluster, 'status', 1);
  assert.match(status, /service shop_db was stopped; once it runs, repeat the rollback/);
  assert.doesNotMatch(status, /--with-data/);
  await said(cluster, 'stack rollback shop 1', 0);
});

test('a rollback that leaves its site down for a stopped database is healthy once that runs', async (t) => {
  // The app answers from its cache until it is replaced.
  const cluster = await start(t, shop, (one) => isComplete(one) || !hasOldApp(one));
  await cluster.tsctl('stack stop -p shop db');
  const failure = await said(cluster, 'stack rollback --timeout 30s shop 1', 7);
  assert.doesNotMatch(failure, /--with-data/);
  await cluster.wait(120_000);
  assert.equal(await statusOf(cluster, 3), 'failed');
  await cluster.tsctl('stack start -p shop db');
  await cluster.eventually(async () => assert.equal(await statusOf(cluster, 3), 'healthy'));
  await cluster.eventually(async () => assert.doesNotMatch(await cluster.tsctl('status'), /rollback/));
});

test('a stopped service that the site does not use does not hide the checkpoint from a failed rollback', async (t) => {
  let isMigrated = false;
  const cluster = await start(t, shop, (one) => !(isMigrated && hasOldApp(one)));
  isMigrated = true;
  await cluster.tsctl('stack stop -p shop worker');
  assert.match(await said(cluster, 'stack rollback shop 1', 7), /--with-data shop 1/);
});
