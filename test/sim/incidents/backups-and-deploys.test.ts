import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { databaseCommands } from '../kept/writers.ts';
import { Installation } from './installation.ts';

const labels = { 'tallship.backup.dump': 'dump', 'tallship.backup.restore': 'load' };

function fileOf(image: string, more: object = {}): string {
  return JSON.stringify({ services: { db: { image, volumes: ['data:/data'], ...more } }, volumes: { data: {} } });
}

function deploy(cluster: Installation, stack: string, stdin: string): Promise<string> {
  return cluster.tsctl(`stack deploy --no-resolve-image -c - ${stack}`, { stdin });
}

async function start(t: TestContext): Promise<Installation> {
  const cluster = await Installation.start(t, 1);
  for (const stack of ['shop', 'blog']) {
    await deploy(cluster, stack, fileOf('db:1'));
    cluster.host(1).disk.rows.set(`${stack}_data`, ['saved']);
  }
  await cluster.wait(5000);
  await cluster.tsctl('backup configure s3:http://bucket.test/backups');
  return cluster;
}

test('a backup runs beside the dump of an upgrade, and restores the stack as it was before', async (t) => {
  const cluster = await start(t);
  cluster.server(1).execs = { ...databaseCommands(cluster.host(1)), waitExec: () => new Promise(() => undefined) };
  cluster.host(1).restart(100);
  await cluster.wait(5000);
  const upgrade = cluster.type(
    'tsctl stack deploy --no-resolve-image --upgrade-service db -c - shop',
    fileOf('db:2', { deploy: { labels } }),
  );
  await cluster.wait(60_000);
  const loaders = (): string[] =>
    cluster
      .view()
      .list('SERVICE')
      .flatMap(({ spec }) => (spec.name.startsWith('restore-') ? spec.name : []));
  assert.notDeepEqual(loaders(), []);
  await cluster.tsctl('backup run');
  const [run = assert.fail()] = cluster.view().list('BACKUP_RUN');
  assert.equal(run.state, 'BACKUP_COMPLETE');
  assert.deepEqual(
    run.items.map(({ name }) => name).filter((name) => /_data|restore-/.test(name)),
    ['blog_data', 'shop_data'],
  );
  assert.notDeepEqual(loaders(), []);

  for (const stack of ['shop', 'blog']) await cluster.tsctl(`stack rm --volumes --force ${stack}`);
  assert.notEqual((await upgrade).code, 0);
  await cluster.wait(30_000);
  await cluster.tsctl('backup restore --force --stack shop');
  assert.deepEqual(
    cluster
      .host(1)
      .running()
      .map(({ spec }) => spec.container.image),
    ['db:1'],
  );
  assert.deepEqual(cluster.host(1).disk.rows.get('shop_data'), ['saved']);
});

test('a backup that is running when an upgrade stops the database starts again, and saves its files', async (t) => {
  const cluster = await start(t);
  cluster.server(1).execs = { ...databaseCommands(cluster.host(1)), waitExec: () => new Promise(() => undefined) };
  cluster.host(1).restart(100);
  await cluster.wait(5000);
  const more = { deploy: { labels: { ...labels, 'tallship.backup.exclude': '/data' } } };
  await deploy(cluster, 'shop', fileOf('db:1', more));
  const backup = cluster.type('tsctl backup run');
  await cluster.wait(10_000);
  assert.equal(cluster.view().list('BACKUP_RUN')[0]?.state, 'BACKUP_RUNNING');
  void cluster.type('tsctl stack deploy --no-resolve-image --upgrade-service db -c - shop', fileOf('db:2', more));
  assert.equal((await backup).code, 0);
  const [{ attempts, items } = assert.fail()] = cluster.view().list('BACKUP_RUN');
  assert.equal(attempts, 2);
  assert.notEqual(items.find(({ name }) => name === 'shop_data')?.snapshotId ?? '', '');
});

test('a rollback says that its data came from a backup, also once the restore is forgotten', async (t) => {
  const cluster = await start(t);
  await cluster.tsctl('backup run');
  await deploy(cluster, 'shop', fileOf('db:1', { environment: { A: '1' } }));
  await cluster.tsctl('backup restore --force shop_data');
  const [{ id } = assert.fail()] = cluster.view().list('RESTORE');
  while (cluster.view().get('RESTORE', id) !== undefined) await cluster.tsctl('backup restore --force blog_data');
  await deploy(cluster, 'shop', fileOf('db:2'));
  const history = JSON.parse(await cluster.tsctl('stack history -o json shop'));
  const warningsOf = (number: number): string =>
    history.find(({ revision }: { revision: number }) => revision === number).checkpoint.warnings.join();
  assert.match(warningsOf(1), /shop_data was restored from a backup after revision 1 had ended/);
  assert.equal(warningsOf(2), '');
});
