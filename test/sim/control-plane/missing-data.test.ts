/** Data that is deleted from its node while a task is running with it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { RestoreCluster } from './restore-cluster.ts';

for (const hasBackup of [true, false])
  test(`data that is deleted under a running task is listed ${hasBackup ? 'with' : 'without'} a restore`, async (t) => {
    const restores = await RestoreCluster.start(t);
    const { data } = restores;
    const { store, clock } = data.sim;
    await data.deploy('db', ['data'], { on: 1 });
    await data.setDisk(1, 'data', 'STORAGE_USED');
    data.agent(1).disk.rows.set('data', ['a', 'b']);
    if (hasBackup) await restores.backUp();
    const notified = await Notified.start(t, store, clock, data.sim);
    await notified.expectListed(20_000, []);
    await data.setDisk(1, 'data', 'STORAGE_ABSENT');
    await notified.expectListed(20_000, ['data-missing data']);
    assert.deepEqual(data.nodesOf('db'), [1]);
    assert.equal(notified.problems()[0]?.title, 'volume data is missing on node1');

    const { id } = await restores.backUp();
    await store.update((tx) => tx.patch('BACKUP_RUN', id, { state: 'BACKUP_PARTIAL' }));
    await notified.expectListed(20_000, ['data-missing data', 'backup-failed backups']);
    const command = hasBackup ? 'tsctl backup restore data' : 'tsctl volume ls --cluster';
    const commands = (): string[] => notified.problems().map((problem) => problem.command);
    assert.deepEqual(commands(), [command, command]);
    assert.equal(notified.problems()[1]?.causedBy, 'data-missing/data');
    if (!hasBackup) return;

    const { code, err } = await restores.run(command.replace('tsctl ', ''));
    assert.equal(code, 0, err);
    await notified.expectListed(1000, ['backup-failed backups']);
    assert.deepEqual(restores.seenBy('db', 'data'), ['node1: a,b']);
    assert.deepEqual(commands(), ['tsctl backup run']);
  });
