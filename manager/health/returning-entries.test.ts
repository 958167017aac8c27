import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';

/** A cluster whose target was told that the disk of node `a` is low on space. */
async function start(t: TestContext) {
  const notified = await startWithNodes(t);
  await notified.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  const setDisk = async (isLow: boolean, seconds: number): Promise<void> => {
    await setNode(notified, 'a', 'READY', isLow ? 'it is low on space' : undefined);
    await notified.clock.advance(seconds * 1000);
  };
  const ageSeconds = (): number => Math.round((notified.clock.now() - (notified.problems()[0]?.sinceMs ?? NaN)) / 1000);
  await setDisk(true, 180);
  await notified.expect(0, ['started disk-low a']);
  return { notified, setDisk, ageSeconds };
}

test('a relapse that is too short to be listed does not hold back the end', async (t) => {
  const { notified, setDisk } = await start(t);
  await setDisk(false, 20);
  await setDisk(true, 5);
  await notified.expectListed(0, []);
  await setDisk(false, 6);
  await notified.expect(0, ['ended disk-low a']);
});

test('no end is sent during a relapse, and one that is listed restarts the delay', async (t) => {
  const { notified, setDisk } = await start(t);
  await setDisk(false, 25);
  await setDisk(true, 15);
  await notified.expectListed(0, ['disk-low a']);
  await setDisk(false, 0);
  await notified.expect(29_000, []);
  await notified.expect(2000, ['ended disk-low a']);
});

test('every leader counts the age of an entry from its return', async (t) => {
  const { notified, setDisk, ageSeconds } = await start(t);
  await notified.elect();
  await notified.clock.advance(1000);
  assert.equal(ageSeconds(), 181);
  await setDisk(false, 20);
  await notified.elect();
  await setDisk(true, 15);
  assert.equal(ageSeconds(), 15);
  await notified.elect();
  await notified.clock.advance(5000);
  assert.equal(ageSeconds(), 20);
  await notified.expect(60_000, []);
});

test('a risk that has ended returns only at the threshold at which it starts', async (t) => {
  const notified = await startWithNodes(t);
  await notified.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  await notified.set('main', { risks: true });
  const isListedAt = async (memoryBytes: number, seconds: number): Promise<boolean> => {
    for (let at = 0; at < seconds; at += 5) {
      const stats = { memoryBytes, memoryTotalBytes: 100 };
      notified.stats.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })));
      await notified.clock.advance(5000);
    }
    return notified.risks().some(({ kind }) => kind === 'memory-low');
  };
  assert.deepEqual([await isListedAt(92, 320), await isListedAt(86, 10)], [true, true]);
  assert.deepEqual([await isListedAt(84, 10), await isListedAt(86, 25)], [false, false]);
  const events = notified.payloads().flatMap(({ kind, event }) => (kind === 'memory-low' ? event : []));
  assert.deepEqual(events, ['started', 'ended']);
});
