import assert from 'node:assert/strict';
import { test } from 'node:test';
import { candidatesOf, type Choice } from '../../../manager/backups/restore/choose.ts';
import { backupConfigId, backupProblem } from '../../../proto/model/backups/backups.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { BackupCluster } from './backup-cluster.ts';

test('a backup with a future date hides no failure, is not restored instead of a later one, and expires', async (t) => {
  const cluster = await BackupCluster.start(t);
  const { store } = cluster.data.sim;
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  await cluster.data.deploy('db', ['pgdata'], { on: 2 });
  const { code, err } = await cluster.tsctl(
    'configure /mnt/usb --keep-last 2 --keep-daily 0 --keep-weekly 0 --keep-monthly 0',
  );
  assert.equal(code, 0, err);
  const future = { ...(await cluster.run()), startedAtMs: Date.UTC(2099, 0) };
  cluster.manifests.set(future.id, future);
  await store.update((tx) => tx.patch('BACKUP_RUN', future.id, { startedAtMs: future.startedAtMs }));

  const next = await cluster.run();
  const choice = { backup: '', source: 'pgdata', stack: '' } as Choice;
  assert.equal(candidatesOf(cluster.runs(), choice).runs[0]?.id, next.id);
  assert.equal(cluster.manifests.get(next.id)?.sortedAtMs, next.sortedAtMs);
  const last = await cluster.run();
  assert.deepEqual([...cluster.manifests.keys()], [next.id, last.id]);

  cluster.failingItem = 'pgdata';
  await cluster.run();
  const config = store.view().get('BACKUP_CONFIG', backupConfigId);
  assert.match(backupProblem(config, cluster.runs(), cluster.clock.now()) ?? '', /last backup is incomplete/);
});
