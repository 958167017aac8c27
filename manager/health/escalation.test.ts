import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { suggest } from '../../proto/model/health/remedy.ts';
import { ingressCapability } from '../../proto/model/routes/ingress-nodes.ts';
import { startWithNodes } from '../notifications/testing/nodes.ts';
import type { FailingFinding } from './finding.ts';
import { acknowledge, recordFindings } from './record-findings.ts';

function findingOf(isCritical: boolean): FailingFinding {
  const description = { object: 'web', title: '', cause: '', remedy: suggest('status'), isCritical };
  return { id: 'k/web', kind: 'k', verdict: { state: 'failing', description }, sinceMs: 0 };
}

async function start(t: TestContext, formatVersion = 6) {
  const notified = await startWithNodes(t);
  const { store } = notified;
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  const find = (isCritical: boolean): Promise<unknown> =>
    store.update((tx) => recordFindings(tx, [findingOf(isCritical)]));
  await find(false);
  await notified.expect(0, ['started k web']);
  return { notified, store, find };
}

for (const formatVersion of [5, 6])
  test(`a warning that becomes critical is announced once, however often the severity or the leader changes (format ${formatVersion})`, async (t) => {
    const { notified, find } = await start(t, formatVersion);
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

test('a domain that was served unchecked is announced when it fails by itself', async (t) => {
  const notified = await startWithNodes(t);
  const { store } = notified;
  const setIngressNode = (id: string, state: 'READY' | 'DOWN'): Promise<unknown> =>
    store.update((tx) =>
      tx.put('NODE', { id, description: { hostname: id, capabilities: [ingressCapability] }, status: { state } }),
    );
  notified.ignored = ['proxy-failed'];
  notified.isHostAlive = () => true;
  for (const id of 'abc') await setIngressNode(id, 'READY');
  await store.update((tx) => {
    tx.patch('CLUSTER', 'c', { formatVersion: 5 });
    const labels = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
    const spec = { networks: [{ network: 'n' }] };
    tx.create('NETWORK', { id: 'n', spec: { name: 'n', driver: 'overlay' } });
    tx.create('SERVICE', { id: 's', spec: { name: 'web', replicas: 3, labels, task: spec } });
    for (const [at, id] of ['a', 'b', 'c'].entries()) {
      // The tasks become ready after the proxy on c has had its last update.
      const status = { state: 'RUNNING', healthy: true, goodSinceMs: Number.MAX_SAFE_INTEGER } as const;
      tx.create('TASK', { id, serviceId: 's', slot: at + 1, nodeId: id, desiredState: 'RUNNING', spec, status });
    }
  });
  await setIngressNode('c', 'DOWN');
  await notified.expect(90_000, ['started node-down c']);
  assert.ok(notified.problems().some(({ title }) => title === 'shop.test is served unchecked on c'));
  await setIngressNode('c', 'READY');
  await notified.expect(20_000, []);
  const faults = [{ taskId: 'a', routes: ['shop.test'], reason: 'HTTP 500', isUnreachable: false, failedRequests: 20 }];
  const tasks = {
    faults,
    suspects: [],
    servedRoutes: ['shop.test'],
    flaws: [],
    drops: [],
    newTaskIds: [],
    probeRequestIds: [],
  };
  for (const id of 'abc') notified.reportProxy(id, { tasks });
  await notified.expect(29_000, []);
  await notified.expect(1000, ['ended node-down c', 'started domain-failing web']);
  assert.equal(notified.last.title, 'shop.test is failing in part');
});
