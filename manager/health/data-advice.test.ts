import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicationInput } from '../../proto/gen/tallship/v1/Replication.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';

test('a promotion is suggested only if no failover is due or running', async (t) => {
  const notified = await startWithNodes(t);
  const adviceFor = async (failover: string, fields: ReplicationInput): Promise<string> => {
    await notified.store.update((tx) => {
      const standbys = [{ nodeId: 'b', hostname: 'b', snapshot: { takenAtMs: tx.nowMs } }];
      tx.put('VOLUME_SETTINGS', { id: 'data', labels: { 'tallship.copies': '2', 'tallship.failover': failover } });
      tx.put('REPLICATION', { id: 'data', ownerLostAtMs: tx.nowMs, standbys, ...fields });
    });
    await notified.expectListed(10_000, ['volume-unavailable data']);
    const [{ wait, command } = assert.fail()] = notified.problems();
    return wait ?? command;
  };
  assert.match(await adviceFor('auto', {}), /^the automatic failover starts/);
  assert.match(await adviceFor('manual', { promotion: { id: 'p' } }), /is taking over/);
  assert.equal(await adviceFor('auto', { failoverError: 'it needs 3 managers' }), 'tsctl volume promote data');
});

for (const repair of ['another copy has become current', 'the node is back'])
  test(`a failed restore suggests repeating it, and ends when ${repair}`, async (t) => {
    const notified = await startWithNodes(t);
    const { store, clock } = notified;
    const putVolume = (nodeId: string): Promise<unknown> =>
      store.update((tx) => {
        const copies = [{ nodeId, state: 'COPY_PRESENT', sinceMs: tx.nowMs } as const];
        tx.put('VOLUME', { id: 'data', ownerNodeId: nodeId, copies });
      });
    await putVolume('a');
    await setNode(notified, 'a', 'DOWN');
    await store.update((tx) => {
      const items = [{ data: { source: 'data' }, nodeId: 'b', previousNodeId: 'a' }];
      const status = { subject: 'volume data', phase: 'RESTORE_FAILED', error: 'no', backupId: 'b1', items } as const;
      tx.put('BACKUP_RUN', { id: 'b1' });
      tx.put('RESTORE', { id: 'r1', startedAtMs: clock.now(), status });
    });
    await notified.expectListed(1000, ['node-down a', 'restore-failed volume data']);
    assert.equal(notified.problems()[1]?.command, 'tsctl backup restore --backup b1 data');
    await store.update((tx) => {
      const status = { subject: 'volume data', phase: 'RESTORE_STAGING' } as const;
      tx.put('RESTORE', { id: 'r2', startedAtMs: clock.now(), status });
    });
    await clock.advance(0);
    assert.equal(notified.problems()[1]?.wait, 'a later restore is running');
    await store.update((tx) => tx.remove('RESTORE', 'r2'));
    const isBack = repair === 'the node is back';
    await (isBack ? setNode(notified, 'a', 'READY') : putVolume('b'));
    await notified.expectListed(0, isBack ? [] : ['node-down a']);
    await setNode(notified, isBack ? 'a' : 'b', 'DOWN');
    await notified.elect();
    await notified.expectListed(1000, isBack ? ['node-down a'] : ['node-down a', 'node-down b']);
  });
