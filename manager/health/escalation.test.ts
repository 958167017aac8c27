import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { backupConfigId } from '../../proto/model/backups/backups.ts';
import { suggest } from '../../proto/model/health/remedy.ts';
import { ingressCapability } from '../../proto/model/routes/ingress-nodes.ts';
import { renderRequest } from '../notifications/render.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';
import { acknowledge, recordFindings, type FailingFinding } from './record-findings.ts';

function findingOf(isCritical: boolean): FailingFinding {
  const description = { object: 'web', title: '', cause: '', remedy: suggest('status'), isCritical };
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

test('a domain that was served unchecked is announced again when it fails', async (t) => {
  const notified = await startWithNodes(t);
  const { store } = notified;
  const setIngressNode = (id: string, state: 'READY' | 'DOWN'): Promise<unknown> =>
    store.update((tx) =>
      tx.put('NODE', { id, description: { hostname: id, capabilities: [ingressCapability] }, status: { state } }),
    );
  notified.ignored = ['proxy-failed', 'node-down', 'tasks-failing'];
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
  await notified.expect(90_000, ['started domain-failing web']);
  assert.equal(notified.last.title, 'shop.test is served unchecked on c');
  assert.deepEqual(notified.last.causedBy, { kind: 'node-down', object: 'c', title: 'node c is down' });
  await setIngressNode('c', 'READY');
  await notified.expect(20_000, []);
  const faults = [{ taskId: 'a', routes: ['shop.test'], reason: 'HTTP 500', isUnreachable: false, failedRequests: 20 }];
  const tasks = { faults, suspects: [], servedRoutes: ['shop.test'], flaws: [], drops: [], newTaskIds: [] };
  for (const id of 'abc') notified.reportProxy(id, { tasks });
  await notified.expect(29_000, []);
  await notified.expect(1000, ['ended domain-failing web', 'started domain-failing web']);
  assert.deepEqual([notified.last.title, notified.last.causedBy], ['shop.test is failing in part', undefined]);
});

test('a problem is announced once with each root cause', async (t) => {
  const notified = await startWithNodes(t);
  const { store } = notified;
  const storeOn = (nodeId: string): Promise<unknown> =>
    store.update((tx) => tx.put('BACKUP_CONFIG', { id: backupConfigId, target: { directory: { nodeId } } }));
  notified.ignored = ['proxy-failed', 'node-down', 'backup-failed'];
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  for (const id of 'ab') await setNode(notified, id, 'DOWN');
  await storeOn('a');
  await notified.expect(300_000, ['started backup-unreachable backups']);
  await storeOn('b');
  await notified.expect(300_000, ['ended backup-unreachable backups', 'started backup-unreachable backups']);
  assert.deepEqual(
    notified.payloads().map(({ causedBy }) => causedBy?.object),
    ['a', undefined, 'b'],
  );
  for (const nodeId of 'abab') {
    await storeOn(nodeId);
    await notified.elect();
    await notified.expect(400_000, []);
  }
  await store.update((tx) => notified.detector.acknowledge(tx, 'node-down/b', { undo: false }));
  await notified.expect(400_000, []);
});

test('a problem that keeps getting new causes is announced only a few times, unless it becomes worse', async (t) => {
  const { notified, store } = await start(t);
  const texts: string[] = [];
  for (const id of 'abcdefg') {
    const root = { id, cause: { kind: 'node-down', object: id, title: `node ${id} is down` } };
    await store.update((tx) => {
      recordFindings(tx, [{ ...findingOf(id === 'g'), root }]);
      const { spec, queue } = tx.get('NOTIFY_TARGET', 'main') ?? assert.fail();
      texts.push(...queue.map((message) => renderRequest({ ...spec, type: 'slack' }, undefined, message).body ?? ''));
    });
    await notified.clock.advance(10_000);
  }
  assert.deepEqual(
    texts.map((text) => /(Changed|Worse|Resolved) after|Caused by: node (.)/.exec(text)?.slice(1).join('')),
    ['Changed', 'a', 'Changed', 'b', 'Changed', 'c', 'Worse', 'g'],
  );
});
