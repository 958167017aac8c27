import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startWithNodes } from '../notifications/testing/nodes.ts';

test('a full backup directory suggests freeing space on its node, also while another backup runs', async (t) => {
  const notified = await startWithNodes(t);
  const entryAfter = async (error: string, nodeId = 'b') => {
    await notified.store.update((tx) => {
      tx.put('BACKUP_CONFIG', { id: 'backups', target: { directory: { path: '/mnt/backups', nodeId } } });
      tx.put('BACKUP_RUN', { id: '1', state: 'BACKUP_FAILED', error: `restic failed on /mnt/backups: ${error}` });
      tx.put('BACKUP_RUN', { id: '2', state: 'BACKUP_RUNNING' });
    });
    await notified.clock.advance(60_000);
    return notified.problems().find(({ kind }) => kind === 'backup-failed') ?? assert.fail();
  };
  const remote = 'Save(<data/7d91ad8edd>): unexpected HTTP response (507): 507 no space left on device';
  const local = 'unable to save snapshot: write /mnt/backups/data/7d/7d91-tmp-1: no space left on device';
  for (const error of [remote, local]) {
    const { cause, command, wait } = await entryAfter(error);
    assert.match(cause, /was full, so free space on b .*`tsctl backup run`; the last backup failed/);
    assert.deepEqual([command, wait], ['tsctl machine ssh b df -h /mnt/backups', undefined]);
  }
  assert.match((await entryAfter(local, '')).command, /^tsctl machine ssh \w+ df -h \/mnt\/backups$/);
  const elsewhere = await entryAfter('write /tmp/restic-temp-pack-1: no space left on device');
  assert.equal(elsewhere.wait, 'another backup is running');
});
