import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { startWithNodes } from '../notifications/testing/nodes.ts';
import { acknowledge, recordFindings, type FailingFinding } from './record-findings.ts';

function findingOf(isCritical: boolean): FailingFinding {
  const description = { object: 'web', title: '', cause: '', command: '', isCritical };
  return { id: 'k/web', kind: 'k', verdict: { state: 'failing', description }, sinceMs: 0 };
}

async function start(t: TestContext, formatVersion = 5) {
  const notified = await startWithNodes(t);
  const { store } = notified;
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  const find = (isCritical: boolean): Promise<unknown> =>
    store.update((tx) => recordFindings(tx, [findingOf(isCritical)]));
  await find(false);
  await notified.expect(0, ['started k web']);
  return { notified, store, find };
}

test('a warning that becomes critical is announced once, however often the severity or the leader changes', async (t) => {
  const { notified, find } = await start(t);
  await find(true);
  await notified.expect(0, ['ended k web', 'started k web']);
  assert.equal(notified.payloads().at(-2)?.cause, 'it has become worse');
  for (const isCritical of [false, true, false, true]) {
    await find(isCritical);
    await notified.elect();
  }
  await notified.expect(1000, []);
});

test('a withdrawn acknowledgement does not hide that a warning becomes critical', async (t) => {
  const { notified, store, find } = await start(t);
  for (const undo of [false, true]) await store.update((tx) => acknowledge(tx, findingOf(false), { undo }));
  await find(true);
  await notified.expect(0, ['ended k web', 'started k web']);
});

test('an upgrade does not announce an open problem again', async (t) => {
  const { notified, store, find } = await start(t, 4);
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  await find(true);
  await notified.expect(0, []);
});
