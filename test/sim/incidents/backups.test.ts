import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy } from '../../remedies/follow-remedy.ts';
import { database, on } from './compose.ts';
import { Installation } from './installation.ts';

const configure = 'backup configure s3:http://bucket.test/backups';
const pinned = database({ deploy: on('node2') });

/** The volume `shop_data` is on node2, and has a backup with the row `saved`. */
async function start(t: TestContext, file = pinned): Promise<Installation> {
  const cluster = await Installation.start(t);
  await cluster.deploy(file);
  cluster.host(2).disk.rows.set('shop_data', ['saved']);
  await cluster.tsctl(configure);
  await cluster.tsctl('backup run');
  return cluster;
}

const hasRows = (cluster: Installation, rows: readonly string[]) => (): void =>
  assert.deepEqual(cluster.host(2).disk.rows.get('shop_data'), rows);

function deleteSnapshots(cluster: Installation): void {
  for (const [id, { tags }] of cluster.bucket.snapshots)
    if (tags.includes('item=shop_data')) cluster.bucket.snapshots.delete(id);
}

test('data that has no backup, and backups that were turned off', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.deploy(pinned);
  await followRemedy(cluster, 'no-backup', 'backup configure', { shows: /s3:/ });
  await cluster.tsctl(configure);
  await followRemedy(cluster, 'no-backup', 'backup run', { ends: true });
  await cluster.tsctl('backup configure --off');
  await followRemedy(cluster, 'backup-paused', 'backup configure', { ends: true });
});

test('backups in a directory beside the data', async (t) => {
  const cluster = await Installation.start(t, 1);
  await cluster.deploy(database());
  cluster.host(1).disk.states.set('/srv/backups', 'STORAGE_EMPTY');
  await cluster.tsctl('backup configure /srv/backups');
  await followRemedy(cluster, 'backup-on-same-host', 'backup configure', { shows: /s3:/ });
});

test('a bucket that stops answering', async (t) => {
  const cluster = await start(t);
  cluster.bucket.isDown = true;
  const first = (): unknown => (cluster.bucket.isDown = false);
  await followRemedy(cluster, 'backup-unreachable', 'backup run', { first, ends: true });
});

test('a bucket that has lost a part of a backup', async (t) => {
  const cluster = await start(t);
  deleteSnapshots(cluster);
  await cluster.tsctl('backup verify', { code: 1 });
  const counts = (count: number) => async (): Promise<void> =>
    assert.equal(JSON.parse(await cluster.tsctl('backup ls -o json')).length, count);
  await followRemedy(cluster, 'backup-failed', 'backup run', { check: counts(2) });
  await followRemedy(cluster, 'backup-failed', 'backup verify', { code: 1, check: counts(2) });
  await followRemedy(cluster, 'backup-failed', 'backup rm', { check: counts(1) });
  await followRemedy(cluster, 'backup-failed', 'backup verify', { ends: true });
});

test('a backup that is still running when its data is asked for', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.deploy(pinned);
  await cluster.tsctl(configure);
  cluster.bucket.slowness = 200;
  await cluster.tsctl('backup run --detach');
  await followRemedy(cluster, 'no-backup', 'backup ls', { shows: /running/ });
});

test('a rehearsal whose copy does not start', async (t) => {
  const cluster = await start(t);
  cluster.programs.set('db', { step: (run) => run.task.serviceName !== 'shop_db' && run.exit(1, 'no licence') });
  await cluster.tsctl('backup rehearse', { code: 1 });
  await followRemedy(cluster, 'rehearsal-failed', 'backup rehearse', {
    async first() {
      assert.match(await cluster.tsctl('status', { code: 1 }), /non-zero\s+exit/);
      cluster.programs.clear();
    },
    ends: true,
  });
});

test('a volume that is deleted under its task', async (t) => {
  const cluster = await start(t);
  cluster.host(2).disk.states.delete('shop_data');
  await followRemedy(cluster, 'data-missing', 'backup restore', { ends: true, check: hasRows(cluster, ['saved']) });
});

test('a restore during which the bucket fails, and its repetition', async (t) => {
  const cluster = await start(t);
  const fail = async (): Promise<void> => {
    cluster.host(2).disk.rows.set('shop_data', ['saved', 'mistake']);
    cluster.host(2).onEffect = (_, effect) => void (cluster.bucket.isDown ||= effect === 'restic restore');
    await cluster.tsctl('backup restore --force shop_data', { code: 1 });
    cluster.host(2).onEffect = undefined;
    cluster.bucket.isDown = false;
  };
  await fail();
  await followRemedy(cluster, 'restore-failed', 'backup restore', { ends: true, check: hasRows(cluster, ['saved']) });
  await fail();
  cluster.bucket.slowness = 100;
  const restore = cluster.tsctl('backup restore --force shop_data');
  await followRemedy(cluster, 'restore-failed', 'operation wait', { ends: true, check: hasRows(cluster, ['saved']) });
  await restore;
});

test('a host that is lost with the only copy of a volume', async (t) => {
  const cluster = await start(t);
  cluster.host(2).powerOff();
  await followRemedy(cluster, 'tasks-failing', 'backup restore --dry-run', { shows: /shop_data.*node1/ });
});

test('a rehearsal leaves no anonymous volume behind', async (t) => {
  const cluster = await Installation.start(t, 1);
  await cluster.deploy({ services: { db: { image: 'db', volumes: ['/data'] } } });
  const { disk } = cluster.host(1);
  await cluster.wait(6000);
  let volume = '';
  cluster.host(1).inAgent(({ volumes }) => void (volume = volumes.list()[0]?.name ?? ''));
  await cluster.wait(1000);
  disk.rows.set(volume, ['saved']);
  await cluster.tsctl(configure);
  await cluster.tsctl('backup run');
  assert.match(await cluster.tsctl('backup rehearse'), /passed/);
  await cluster.wait(30_000);
  cluster.host(1).inAgent(({ volumes }) => assert.deepEqual([volumes.list().length, volumes.trash.isEmpty], [1, true]));
});
