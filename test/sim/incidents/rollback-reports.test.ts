/** What commands and the status say of a rollback, and of the data that it leaves. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test, type TestContext } from 'node:test';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';

function shop(release: number): object {
  const completed = { migrate: { condition: 'service_completed_successfully' } };
  return {
    services: {
      db: { image: 'db', volumes: ['data:/data'] },
      migrate: { image: `migrate:${release}`, depends_on: ['db'] },
      web: { image: `web:${release}`, depends_on: completed },
    },
    volumes: { data: {} },
  };
}

/** The database is on node2. The image `web:3` crashes. */
async function start(t: TestContext, file = shop(1)): Promise<Installation> {
  const cluster = await Installation.start(t);
  for (const release of [1, 2, 3]) cluster.programs.set(`migrate:${release}`, { step: (run) => run.exit(0) });
  cluster.programs.set('web:3', { step: (run) => run.exit(1) });
  await cluster.tsctl('node update --availability pause node1');
  await cluster.deploy(file);
  await cluster.tsctl('node update --availability active node1');
  cluster.host(2).disk.rows.set('shop_data', ['a']);
  await cluster.wait(6000);
  return cluster;
}

async function said(cluster: Installation, line: string, code = 0): Promise<string> {
  const typed = await cluster.type(`tsctl ${line}`, '');
  assert.equal(typed.code, code, typed.stderr);
  return typed.stdout + typed.stderr;
}

for (const release of [1, 2])
  test(`a rollback ${release === 1 ? "ignores a one-off command with its revision's image" : 'names a migration that ran before its deploy'}`, async (t) => {
    const cluster = await start(t);
    await writeFile(`${cluster.directory}/compose.yaml`, JSON.stringify(shop(release)));
    await said(cluster, 'stack run --detach --pull missing -p shop migrate');
    await cluster.wait(10_000);
    await cluster.deploy(shop(2));
    const plain = await said(cluster, 'stack rollback shop 1');
    assert.match(plain, /the rollback leaves the data as it is/);
    const text = await said(cluster, 'stack rollback --with-data shop 1');
    assert.equal(/one-off command of service shop_migrate ran another image/.test(text), release === 2, text);
  });

const migratingAtStart = (release: number): object => ({
  services: {
    db: { image: 'db', volumes: ['data:/data'] },
    web: { image: `web:${release}`, depends_on: ['db'], deploy: { labels: { 'tallship.checkpoint': 'always' } } },
  },
  volumes: { data: {} },
});

for (const line of ['stack rollback shop 1', 'service rollback shop_web'])
  for (const [how, fileOf] of Object.entries({ 'by a job': shop, "at the app's start": migratingAtStart }))
    test(`\`${line}\` after a migration ${how} says that it leaves the data, and where its checkpoint is shown`, async (t) => {
      const cluster = await start(t, fileOf(1));
      await cluster.deploy(fileOf(2));
      cluster.host(2).disk.rows.set('shop_data', ['migrated']);
      const text = await said(cluster, line);
      assert.doesNotMatch(text, /--with-data/);
      assert.deepEqual(cluster.host(2).disk.rows.get('shop_data'), ['migrated']);
      const history = await said(
        cluster,
        `${/leaves the data as it is.* `tsctl (.*)`/.exec(text)?.[1] ?? assert.fail(text)} -o json`,
      );
      assert.ok(JSON.parse(history).find(({ revision }: { revision: number }) => revision === 1).checkpoint);
      await said(cluster, 'stack rollback --with-data shop 1');
      assert.deepEqual(cluster.host(2).disk.rows.get('shop_data'), ['a']);
    });

for (const line of ['volume move shop_data node1', 'stack checkpoint rm --yes shop --all'])
  test(`a plain rollback warns of the data after \`${line}\`, but not if no image has changed`, async (t) => {
    const cluster = await start(t, migratingAtStart(1));
    await cluster.tsctl('service update --env-add A=1 shop_web');
    assert.doesNotMatch(await said(cluster, 'stack rollback shop 1'), /leaves the data/);
    await cluster.deploy(migratingAtStart(2));
    await cluster.tsctl(line);
    assert.match(await said(cluster, 'stack rollback shop 1'), /leaves the data as it is.* later release$/m);
  });

for (const line of ['stack rollback shop', 'service rollback shop_web'])
  test(`\`${line}\` warns of the data if an earlier rollback has created its target`, async (t) => {
    const cluster = await start(t, migratingAtStart(1));
    await cluster.deploy(migratingAtStart(2));
    await said(cluster, 'stack rollback shop');
    assert.doesNotMatch(await said(cluster, 'stack rollback shop'), /leaves the data/);
    assert.match(await said(cluster, line), /leaves the data as it is/);
  });

test('a plain rollback does not warn of a migration that a rollback with data has undone', async (t) => {
  const cluster = await start(t, migratingAtStart(1));
  await cluster.deploy(migratingAtStart(2));
  await said(cluster, 'stack rollback --with-data shop 1');
  await cluster.tsctl('service update --env-add A=1 shop_web');
  assert.doesNotMatch(await said(cluster, 'stack rollback shop 3'), /leaves the data/);
});

test('a rollback with data names the older checkpoint if its own has the migration of a release that was rolled back', async (t) => {
  const cluster = await start(t, migratingAtStart(1));
  const { rows } = cluster.host(2).disk;
  await cluster.deploy(migratingAtStart(2));
  rows.set('shop_data', ['migrated']);
  await said(cluster, 'stack rollback shop');
  await cluster.deploy(migratingAtStart(4));
  const text = await said(cluster, 'stack rollback --with-data shop');
  assert.deepEqual(rows.get('shop_data'), ['migrated']);
  await said(cluster, /from before that release, run `tsctl (.*?)`/.exec(text)?.[1] ?? assert.fail(text));
  assert.deepEqual(rows.get('shop_data'), ['a']);
});

test('the printed undo of a rollback with data works after the history has dropped other revisions', async (t) => {
  const cluster = await start(t, migratingAtStart(1));
  const { rows } = cluster.host(2).disk;
  await cluster.deploy(migratingAtStart(2));
  await cluster.tsctl('service update --env-add A=0 shop_web');
  await cluster.deploy(migratingAtStart(2));
  rows.set('shop_data', ['a', 'later']);
  const text = await said(cluster, 'stack rollback --with-data shop 1');
  for (let count = 0; count < 25; count++) {
    await cluster.tsctl(`service update --env-add A=${count} shop_web`);
    await cluster.deploy(migratingAtStart(1));
  }
  assert.equal(cluster.view().get('REVISION', 'shop/9'), undefined);
  await said(cluster, /undo.* run:? `?tsctl ([^`\n]*)/.exec(text)?.[1] ?? assert.fail(text));
  assert.deepEqual(rows.get('shop_data'), ['a', 'later']);
});

for (const later of [29, 30])
  test(`the printed undo of a rollback with data ${later < 30 ? 'works' : 'is refused'} after ${later} later checkpoints`, async (t) => {
    const cluster = await start(t, migratingAtStart(1));
    const { rows } = cluster.host(2).disk;
    await cluster.deploy(migratingAtStart(2));
    rows.set('shop_data', ['a', 'later']);
    const text = await said(cluster, 'stack rollback --with-data shop 1');
    for (let count = 0; count < later; count++) await cluster.deploy(migratingAtStart(10 + count));
    const undo = await cluster.type(/undo.* run:? `?(tsctl [^`\n]*)/.exec(text)?.[1] ?? assert.fail(text), '');
    assert.deepEqual([undo.code === 0, rows.get('shop_data')], later < 30 ? [true, ['a', 'later']] : [false, ['a']]);
  });

for (const isKept of [true, false])
  test(`the undo of a partial rollback ${isKept ? 'restores' : 'needs --only without'} a later copy of the other data`, async (t) => {
    const file = (release: number): object => ({
      services: { db: { image: `db:${release}`, volumes: ['data:/data', 'files:/files'], deploy: on('node2') } },
      volumes: { data: {}, files: {} },
    });
    const cluster = await start(t, file(1));
    const { rows } = cluster.host(2).disk;
    const write = (text: string): void => ['shop_data', 'shop_files'].forEach((name) => rows.set(name, [text]));
    write('first');
    await cluster.deploy(file(2));
    await said(cluster, 'stack rollback --with-data shop 1');
    write('second');
    const text = await said(cluster, 'stack rollback --with-data --only shop_data shop 1');
    const undo = /undo.* run:? `?tsctl ([^`\n]*)/.exec(text)?.[1] ?? assert.fail(text);
    await cluster.deploy(file(2));
    write('third');
    if (!isKept) await said(cluster, 'stack checkpoint rm --yes shop 4');
    const refusal = isKept ? undefined : await said(cluster, undo, 1);
    await said(cluster, refusal ? (/`tsctl ([^`]*--only[^`]*)`/.exec(refusal)?.[1] ?? assert.fail(refusal)) : undo);
    assert.deepEqual([rows.get('shop_data'), rows.get('shop_files')], [['second'], [isKept ? 'second' : 'third']]);
  });

test('the retry of a failed rollback with data succeeds only once the services run on that data', async (t) => {
  const cluster = await start(t, migratingAtStart(1));
  const { rows } = cluster.host(2).disk;
  await cluster.deploy(migratingAtStart(2));
  rows.set('shop_data', ['migrated']);
  cluster.programs.set('web:1', { step: (run) => (rows.get('shop_data')?.includes('a') ? undefined : run.exit(1)) });
  await said(cluster, 'stack rollback shop', 7);
  await said(cluster, 'stack rollback --with-data shop 1');
  const text = await said(cluster, 'stack rollback --with-data shop', 7);
  const retry = /to retry the rollback, run: tsctl (.*)/.exec(text)?.[1] ?? assert.fail(text);
  await said(cluster, retry, 7);
  await cluster.deploy(migratingAtStart(1), { flags: '--timeout 20s', code: 5 });
  await said(cluster, retry, 7);
  rows.set('shop_data', ['a']);
  await said(cluster, retry);
});

test('the retry of a rollback that has left its domain down fails too, and still names the checkpoint', async (t) => {
  const file = (release: number): object => ({
    services: {
      db: { image: 'db', volumes: ['data:/data'] },
      web: site(`web:${release}`, { 'tallship.checkpoint': 'always' }, { depends_on: ['db'] }),
    },
    volumes: { data: {} },
  });
  const cluster = await start(t, file(1));
  const { rows } = cluster.host(2).disk;
  await cluster.deploy(file(2));
  rows.set('shop_data', ['migrated']);
  const respond = () => ({ status: rows.get('shop_data')?.includes('a') ? 200 : 500, durationMs: 5 });
  cluster.programs.set('web:1', { respond });
  await said(cluster, 'stack rollback shop', 7);
  assert.match(await said(cluster, 'stack rollback shop 1', 7), /--with-data shop 1/);
  assert.match(await said(cluster, 'status', 1), /--with-data shop 1/);
  await said(cluster, 'stack rollback --with-data shop 1');
  await said(cluster, 'stack rollback --with-data shop 3', 7);
  assert.doesNotMatch(await said(cluster, 'stack rollback shop 3', 7), /--with-data shop 3/);
});

test('after a failed rollback, the status leads back to the working revision, and keeps all writes', async (t) => {
  const cluster = await start(t);
  await cluster.deploy(shop(2));
  cluster.programs.set('migrate:1', { step: (run) => run.exit(1, 'FATAL: password authentication failed') });
  await said(cluster, 'stack rollback shop 1', 7);
  cluster.host(2).disk.rows.set('shop_data', ['a', 'b']);
  assert.match(
    await said(cluster, 'status', 1),
    /if\s+the\s+data\s+is\s+the\s+cause[^]*run: tsctl stack rollback shop 2\n/,
  );
  await said(cluster, 'stack rollback shop 2');
  await cluster.wait(30_000);
  await said(cluster, 'status');
  assert.deepEqual(cluster.host(2).disk.rows.get('shop_data'), ['a', 'b']);
});

test('a fault soon after a migration does not advise setting writes aside', async (t) => {
  const file = (release: number): object => {
    const { services, ...rest } = shop(release) as { services: object };
    return {
      ...rest,
      services: {
        ...services,
        web: site(`web:${release}`, {}, { depends_on: ['db', 'migrate'] }),
        migrate: { image: `migrate:${release}`, depends_on: ['db'], deploy: { mode: 'replicated-job' } },
      },
    };
  };
  const cluster = await start(t, file(1));
  cluster.visited.add('shop.test');
  await cluster.deploy(file(2));
  await cluster.wait(200_000);
  cluster.programs.set('web:2', { respond: () => ({ status: 500, durationMs: 5 }) });
  await cluster.wait(60_000);
  const text = (await said(cluster, 'status', 1)).replaceAll(/\s+/g, ' ');
  assert.match(text, /got a new release shortly before; .*tsctl stack history shop/);
  assert.doesNotMatch(text, /--with-data/);
});

async function statusesOf(cluster: Installation): Promise<string[]> {
  const history: { revision: number; status: string }[] = JSON.parse(await cluster.tsctl('stack history -o json shop'));
  return history.toSorted((a, b) => a.revision - b.revision).map(({ status }) => status);
}

test('a rollback of a stopped stack records no revision as healthy', async (t) => {
  const cluster = await start(t, migratingAtStart(1));
  await cluster.deploy(migratingAtStart(3), { flags: '--rollback-on-failure', code: 6 });
  await cluster.tsctl('stack stop -p shop');
  await said(cluster, 'stack rollback shop 2');
  assert.deepEqual(await statusesOf(cluster), ['healthy', 'failed', 'healthy', 'unverified']);
  await said(cluster, 'stack rollback shop 1');
  assert.equal((await statusesOf(cluster)).at(-1), 'unverified');
});

test('a revision stays healthy if its services crash on the data of a later undo', async (t) => {
  const cluster = await start(t, migratingAtStart(1));
  const { rows } = cluster.host(2).disk;
  await cluster.deploy(migratingAtStart(2));
  rows.set('shop_data', ['migrated']);
  cluster.programs.set('web:1', { step: (run) => (rows.get('shop_data')?.includes('a') ? undefined : run.exit(1)) });
  await said(cluster, 'stack rollback shop', 7);
  await said(cluster, 'stack rollback --with-data shop 1');
  await said(cluster, 'stack rollback --with-data shop 3', 7);
  await cluster.wait(120_000);
  assert.deepEqual(await statusesOf(cluster), ['healthy', 'healthy', 'failed', 'healthy', 'failed']);
});

test('an automatic rollback names the checkpoint of a database that the failed release has used', async (t) => {
  const cluster = await start(t, migratingAtStart(1));
  await cluster.deploy(migratingAtStart(2));
  await said(cluster, 'stack rollback --with-data shop 1');
  await writeFile(`${cluster.directory}/compose.yaml`, JSON.stringify(migratingAtStart(3)));
  const text = await said(cluster, 'stack deploy --no-resolve-image --rollback-on-failure -c compose.yaml shop', 6);
  assert.match(text, /may have changed the data.* run: tsctl stack rollback --with-data shop 3/);
});

test('a plain rollback warns of a migration by a one-off command, although no deploy has kept a checkpoint', async (t) => {
  const file = (release: number): object => ({
    services: { db: { image: 'db', volumes: ['data:/data'] }, web: { image: `web:${release}`, depends_on: ['db'] } },
    volumes: { data: {} },
  });
  const cluster = await start(t, file(1));
  await writeFile(`${cluster.directory}/compose.yaml`, JSON.stringify(file(2)));
  cluster.programs.set('web:2', { step: (run) => (run.task.serviceName === 'shop_web' ? undefined : run.exit(0)) });
  await said(cluster, 'stack run --detach --pull missing -p shop web');
  await cluster.wait(10_000);
  await cluster.deploy(file(2));
  assert.equal(cluster.view().count('CHECKPOINT'), 0);
  assert.match(await said(cluster, 'stack rollback shop 1'), /leaves the data as it is/);
});

test("`operation wait` offers no undo of a rollback's restore, which would be refused", async (t) => {
  const cluster = await start(t);
  await cluster.deploy(shop(2));
  await said(cluster, 'stack rollback --with-data shop 1');
  const text = await said(cluster, `operation wait ${cluster.view().list('RESTORE')[0]?.id}`);
  assert.match(text, /is kept as/);
  assert.doesNotMatch(text, /--undo/);
});

test("a move says that it strands a rollback's undo", async (t) => {
  const cluster = await start(t);
  await cluster.deploy(shop(2));
  await said(cluster, 'stack rollback --with-data shop 1');
  await cluster.wait(6000);
  assert.match(await said(cluster, 'volume move shop_data node1'), /leaves its checkpoint .*revision 1 .*revision 2 /);
});

test('the status says that a failed deploy has lost its checkpoint', async (t) => {
  const cluster = await start(t);
  await cluster.deploy(shop(3), { code: 1 });
  cluster.host(2).inAgent(async ({ volumes: { checkpoints } }) => {
    for (const name of checkpoints.list()) await checkpoints.remove(name);
  });
  await cluster.eventually(async () =>
    assert.match(await said(cluster, 'status', 1), /checkpoint of revision 1 cannot be restored: node2 has deleted it/),
  );
});

test('a rollback with data advises waiting for a node that is down', async (t) => {
  const cluster = await Installation.start(t);
  const file = (tag: number): object => ({
    services: {
      db: { image: `db:${tag}`, volumes: ['data:/data'], deploy: on('node2') },
      web: { image: `web:${tag}`, volumes: ['files:/files'], deploy: on('node1') },
    },
    volumes: { data: {}, files: {} },
  });
  await cluster.deploy(file(1));
  cluster.host(2).disk.rows.set('shop_data', ['a']);
  cluster.host(1).disk.rows.set('shop_files', ['a']);
  await cluster.wait(6000);
  await cluster.deploy(file(2));
  cluster.server(2).ingress.powerOff();
  await cluster.wait(60_000);
  assert.match(await said(cluster, 'stack rollback --with-data shop 1', 1), /node2 is down; try again once/);
});

test('a rollback that only lacked a node is no problem once its last replica runs', async (t) => {
  const cluster = await Installation.start(t);
  const file = (replicas: number): object => ({
    services: { web: { image: 'web', deploy: { replicas, placement: { max_replicas_per_node: 1 } } } },
  });
  await cluster.deploy(file(2));
  await cluster.deploy(file(1));
  await cluster.wait(10_000);
  const [free] = [1, 2].filter((number) => cluster.host(number).running().length === 0);
  await cluster.tsctl(`node update --availability pause node${free}`);
  await said(cluster, 'stack rollback --timeout 20s shop 1', 7);
  await cluster.eventually(async () => assert.match(await said(cluster, 'status', 1), /rollback of stack shop failed/));
  await cluster.tsctl(`node update --availability active node${free}`);
  await cluster.eventually(async () => assert.doesNotMatch(await said(cluster, 'status'), /rollback/));
});
