import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { backupConfigId } from '../../proto/model/backups/backups.ts';
import { startWithNodes } from '../notifications/testing/nodes.ts';
import type { Notified } from '../notifications/testing/notified.ts';

const listed = ['backup-unreachable backups'];
const missing = (): Promise<void> => Promise.reject(new Error('there is no repository'));

async function start(t: TestContext): Promise<Notified> {
  const notified = await startWithNodes(t);
  const target = { directory: { path: '/mnt/backups', nodeId: 'a' } };
  await notified.store.update((tx) => {
    tx.patch('CLUSTER', 'c', { formatVersion: 5 });
    tx.put('BACKUP_CONFIG', { id: backupConfigId, target });
    tx.put('BACKUP_RUN', { id: 'old', state: 'BACKUP_COMPLETE', manifestId: 'old' });
  });
  await notified.clock.advance(1000);
  notified.openRepository = missing;
  return notified;
}

test('elections and probes that hang neither end the entry of a lost repository nor put its alert off', async (t) => {
  const notified = await start(t);
  await notified.expectListed(160_000, listed);
  const { sinceMs } = notified.problems()[0] ?? assert.fail();
  notified.openRepository = () => new Promise(() => {});
  await notified.elect();
  await notified.expectListed(1, listed);
  await notified.expectListed(200_000, listed);
  notified.openRepository = missing;
  await notified.elect();
  await notified.expect(130_000, ['started backup-unreachable backups']);
  assert.equal(notified.problems()[0]?.sinceMs, sinceMs);
  notified.openRepository = async () => undefined;
  await notified.expectListed(35_000, []);
  notified.openRepository = () => new Promise(() => {});
  await notified.elect();
  await notified.expectListed(1000, []);
});

test('a failed backup starts a probe at once, and a saved backup ends the entry at once', async (t) => {
  const notified = await start(t);
  const { store } = notified;
  await store.update((tx) => ['r1', 'r2'].forEach((id) => tx.put('BACKUP_RUN', { id, state: 'BACKUP_RUNNING' })));
  await store.update((tx) => tx.patch('BACKUP_RUN', 'r1', { state: 'BACKUP_FAILED', error: 'no repository' }));
  await notified.expectListed(100, listed);
  await store.update((tx) => tx.patch('BACKUP_RUN', 'r2', { manifestId: 'm' }));
  await notified.expectListed(100, []);
  assert.equal(store.view().get('BACKUP_CONFIG', backupConfigId)?.fault, undefined);
});

test('frequent backups do not put off the probe, which also tests the protection of a bucket', async (t) => {
  const notified = await start(t);
  const open = t.mock.fn(async () => undefined);
  notified.openRepository = open;
  for (const id of ['r1', 'r2', 'r3']) {
    await notified.store.update((tx) => tx.put('BACKUP_RUN', { id, state: 'BACKUP_RUNNING' }));
    await notified.store.update((tx) => tx.patch('BACKUP_RUN', id, { state: 'BACKUP_COMPLETE', manifestId: id }));
    await notified.clock.advance(60_000);
  }
  assert.equal(open.mock.callCount(), 1);
});

for (const isLost of [true, false])
  test(`the alert of a failed restore waits for a probe that ${isLost ? 'fails' : 'succeeds'}`, async (t) => {
    const notified = await start(t);
    const probe = Promise.withResolvers<void>();
    notified.openRepository = () => probe.promise;
    const status = { subject: 'volume data', backupId: 'old', error: 'the download failed' };
    for (const phase of ['RESTORE_STAGING', 'RESTORE_FAILED'] as const)
      await notified.store.update((tx) => tx.put('RESTORE', { id: 'r', status: { ...status, phase } }));
    await notified.expect(3000, []);
    assert.deepEqual(
      notified.problems().map(({ command }) => command),
      ['tsctl backup ls'],
    );
    if (isLost) probe.reject(new Error('there is no repository'));
    else probe.resolve();
    await notified.expect(1000, ['started restore-failed volume data']);
    assert.equal(notified.last.command, isLost ? 'tsctl backup ls' : 'tsctl backup restore --backup old data');
  });
