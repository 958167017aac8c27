import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';

const gibibyte = 1024 ** 3;
const [prune, df] = ['tsctl --node a system prune --all --force', 'tsctl --node a system df'];

test('a prune is suggested only while it would end the entry', async (t) => {
  const notified = await startWithNodes(t);
  const adviceFor = async (used: number, prunable?: number): Promise<string[]> => {
    const sizes = { diskBytes: used * gibibyte, diskTotalBytes: 100 * gibibyte };
    const stats = { ...sizes, ...(prunable !== undefined && { prunableBytes: prunable * gibibyte }) };
    notified.stats.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })));
    await notified.clock.advance(15_000);
    return [...notified.problems(), ...notified.risks()].map(({ kind, command }) => `${kind}: ${command}`);
  };
  assert.deepEqual(await adviceFor(90), [`disk-filling: ${df}`]);
  assert.deepEqual(await adviceFor(90, 5), [`disk-filling: ${df}`]);
  assert.deepEqual(await adviceFor(90, 8), [`disk-filling: ${prune}`]);
  await setNode(notified, 'a', 'READY', 'it is low on space');
  assert.deepEqual(await adviceFor(99, 5), [`disk-low: ${prune}`]);
  assert.deepEqual(await adviceFor(99), [`disk-low: ${df}`]);
  await adviceFor(99, 5);
  await notified.clock.advance(100_000);
  assert.equal(notified.problems()[0]?.command, df);
});

test('a volume is promoted or restored only if its host does not answer', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  const adviceFor = async (hasStandby: boolean): Promise<string | undefined> => {
    await store.update((tx) => {
      const standbys = hasStandby ? [{ nodeId: 'b', hostname: 'b', snapshot: { takenAtMs: tx.nowMs } }] : [];
      tx.put('REPLICATION', { id: 'data', ownerLostAtMs: tx.nowMs, standbys });
    });
    await clock.advance(11_000);
    return notified.problems().find(({ kind }) => kind === 'volume-unavailable')?.command;
  };
  await setNode(notified, 'a', 'DOWN');
  await store.update((tx) => {
    tx.put('VOLUME', { id: 'data', ownerNodeId: 'a' });
    tx.put('VOLUME_SETTINGS', { id: 'data', labels: { 'tallship.copies': '2', 'tallship.failover': 'manual' } });
  });
  assert.equal(await adviceFor(true), 'tsctl volume promote data');
  assert.equal(await adviceFor(false), 'tsctl volume ls --cluster');
  await store.update((tx) => {
    const items = [{ kind: 'BACKUP_DATA' as const, sources: [{ source: 'data' }], snapshotId: 's', capturedAtMs: 1 }];
    tx.put('BACKUP_RUN', { id: 'b1', manifestId: 'm', state: 'BACKUP_COMPLETE', items });
  });
  assert.equal(await adviceFor(false), 'tsctl backup restore --dry-run data');
  notified.isHostAlive = () => true;
  assert.equal(await adviceFor(true), 'tsctl machine ssh a sudo systemctl restart tsagent');
});
