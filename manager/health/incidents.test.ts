import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { backupConfigId } from '../../proto/model/backups/backups.ts';
import { renderRequest } from '../notifications/render.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';

const minuteMs = 60_000;

/** A cluster in which the services `db` and `queue` each have one task on node `a`, and `web` has one on `b`. */
async function start(t: TestContext, formatVersion = 6) {
  const notified = await startWithNodes(t);
  const { store } = notified;
  const setTask = (id: string, nodeId: string, healthy: boolean): Promise<unknown> =>
    store.update((tx) => {
      const status = { state: 'RUNNING', healthy, error: healthy ? '' : 'unhealthy' } as const;
      tx.put('TASK', { id, serviceId: id, serviceName: id, slot: 1, nodeId, desiredState: 'RUNNING', status });
    });
  await store.update((tx) => {
    tx.patch('CLUSTER', 'c', { formatVersion });
    for (const id of ['db', 'queue', 'web']) tx.create('SERVICE', { id, spec: { name: id, replicas: 1 } });
  });
  for (const [id, nodeId] of Object.entries({ db: 'a', queue: 'a', web: 'b' })) await setTask(id, nodeId, true);
  const isPaired = (): boolean =>
    Map.groupBy(notified.payloads(), ({ problemId }) => problemId)
      .values()
      .every((pair) => pair.map(({ event }) => event).join() === 'started,ended');
  return { notified, store, setTask, isPaired };
}

for (const formatVersion of [4, 5, 6])
  test(`an incident ends when its last consequence does, whoever leads (format ${formatVersion})`, async (t) => {
    const { notified, store, setTask, isPaired } = await start(t, formatVersion);
    await setTask('db', 'a', false);
    await notified.expect(15_000, []);
    await setNode(notified, 'a', 'DOWN');
    await notified.expect(2 * minuteMs, ['started node-down a']);
    await notified.elect();
    await setNode(notified, 'a', 'READY');
    await notified.expect(2 * minuteMs, []);
    await notified.elect();
    await notified.expect(2 * minuteMs, []);
    await setTask('db', 'a', true);
    await notified.expect(minuteMs, ['ended node-down a']);
    assert.deepEqual([isPaired(), store.view().count('PROBLEM')], [true, 0]);
  });

test('a sick host is announced with the services that fail on it, and is as severe as they are', async (t) => {
  const { notified, store, setTask } = await start(t);
  await store.update((tx) => {
    const conditions = [{ kind: 'runtime-broken', params: { error: 'crun is gone' } }];
    tx.put('NODE', { id: 'a', description: { hostname: 'a', conditions }, status: { state: 'READY' } });
  });
  for (const id of ['db', 'queue']) await setTask(id, 'a', false);
  await setTask('web', 'b', false);
  await notified.expect(2 * minuteMs, ['started host-sick a', 'started tasks-failing web']);
  const [first] = notified.payloads();
  assert.deepEqual([first?.severity, first?.effects?.map(({ object }) => object)], ['critical', ['db', 'queue']]);
  const { spec } = store.view().get('NOTIFY_TARGET', 'main') ?? assert.fail();
  const message = store.view().get('PROBLEM', 'host-sick/a')?.start;
  const { body = '' } = renderRequest({ ...spec, type: 'slack' }, undefined, message);
  assert.match(body, /Because of that: service db has 0 of 1 tasks ready; service queue/);
});

test('a service that also fails on a healthy node does not stand under a sick one', async (t) => {
  const { notified, store, setTask } = await start(t);
  await store.update((tx) => {
    const conditions = [{ kind: 'runtime-broken', params: { error: 'crun is gone' } }];
    tx.put('NODE', { id: 'a', description: { hostname: 'a', conditions }, status: { state: 'READY' } });
    const status = { state: 'RUNNING', error: 'unhealthy' } as const;
    tx.create('TASK', { serviceId: 'db', slot: 2, nodeId: 'b', desiredState: 'RUNNING', status });
  });
  await setTask('db', 'a', false);
  await notified.expect(2 * minuteMs, ['started host-sick a', 'started tasks-failing db']);
});

test('an incident that has left the list ends as over, although a worse fault follows before its ending', async (t) => {
  const { notified, store, setTask } = await start(t);
  const setSecond = (healthy: boolean): Promise<unknown> =>
    store.update((tx) => {
      const status = { state: 'RUNNING', healthy, error: healthy ? '' : 'unhealthy' } as const;
      tx.put('TASK', { id: 'db2', serviceId: 'db', slot: 2, nodeId: 'b', desiredState: 'RUNNING', status });
    });
  await setSecond(false);
  await notified.expect(2 * minuteMs, ['started tasks-failing db']);
  await setSecond(true);
  await notified.expectListed(15_000, []);
  await setTask('db', 'a', false);
  await store.update((tx) => tx.remove('TASK', 'db2'));
  await notified.expect(2 * minuteMs, ['ended tasks-failing db', 'started tasks-failing db']);
  assert.equal(notified.payloads().at(-2)?.cause, 'it is over, but a new fault has begun');
  const severities = notified.payloads().map(({ severity }) => severity);
  assert.deepEqual(severities, ['warning', 'warning', 'critical']);
});

test('a node that goes down does not explain what was failing before', async (t) => {
  const { notified, setTask } = await start(t);
  await setTask('db', 'a', false);
  await notified.expect(5 * minuteMs, ['started tasks-failing db']);
  await setNode(notified, 'a', 'DOWN');
  await setTask('queue', 'a', false);
  await notified.expect(2 * minuteMs, ['started node-down a']);
  const causes = notified.problems().map(({ object, causedBy }) => `${object} ${causedBy}`);
  assert.deepEqual(causes, ['a undefined', 'db undefined', 'queue node-down/a']);
});

test('a second node is announced, although its consequence belongs to the incident of the first', async (t) => {
  const { notified, setTask, isPaired } = await start(t);
  await setNode(notified, 'a', 'DOWN');
  await setTask('db', 'a', false);
  await notified.expect(2 * minuteMs, ['started node-down a']);
  await setNode(notified, 'c', 'DOWN');
  await setTask('db', 'c', false);
  await notified.expect(2 * minuteMs, ['started node-down c']);
  await setTask('db', 'c', true);
  for (const id of 'ac') await setNode(notified, id, 'READY');
  await notified.clock.advance(2 * minuteMs);
  assert.ok(isPaired());
});

test('a consequence that has got another cause does not hold back the ending of the first', async (t) => {
  const { notified, setTask, isPaired } = await start(t);
  await setNode(notified, 'a', 'DOWN');
  await setTask('db', 'a', false);
  await notified.expect(2 * minuteMs, ['started node-down a']);
  await setNode(notified, 'a', 'READY');
  await notified.expect(35_000, []);
  await setNode(notified, 'c', 'DOWN');
  await setTask('db', 'c', false);
  await notified.expect(minuteMs, ['started node-down c', 'ended node-down a']);
  assert.match(notified.last.cause, /what still fails has another cause/);
  await setNode(notified, 'c', 'READY');
  await notified.expect(2 * minuteMs, []);
  await setTask('db', 'c', true);
  await notified.expect(minuteMs, ['ended node-down c']);
  assert.ok(isPaired());
});

test('a consequence that does not recover becomes a problem of its own', async (t) => {
  const { notified, setTask, isPaired } = await start(t);
  await setNode(notified, 'a', 'DOWN');
  await setTask('db', 'a', false);
  await notified.expect(2 * minuteMs, ['started node-down a']);
  await setNode(notified, 'a', 'READY');
  await notified.expect(15 * minuteMs, []);
  await notified.expect(minuteMs, ['ended node-down a', 'started tasks-failing db']);
  await notified.expect(60 * minuteMs, []);
  await setTask('db', 'a', true);
  await notified.expect(minuteMs, ['ended tasks-failing db']);
  assert.ok(isPaired());
});

test('a failover is announced with the writes that it lost, although its cause is known', async (t) => {
  const { notified, store } = await start(t);
  await setNode(notified, 'a', 'DOWN');
  await notified.expect(minuteMs, ['started node-down a']);
  await store.update((tx) => {
    tx.put('VOLUME_SETTINGS', { id: 'data', labels: { 'tallship.copies': '2' } });
    const lastFailover = { id: 'first', from: 'a', to: 'b', atMs: notified.clock.now(), lostMs: 21_000, generation: 2 };
    tx.put('REPLICATION', { id: 'data', lastFailover, shortage: 'no node for another copy' });
  });
  await notified.expect(10 * minuteMs, ['started failover data']);
  assert.match(notified.last.cause, /21s/);
  assert.equal(notified.last.causedBy?.object, 'a');
});

test('an acknowledged cause hides no consequence from the targets', async (t) => {
  const { notified, store } = await start(t);
  await setNode(notified, 'c', 'DOWN');
  await notified.expect(minuteMs, ['started node-down c']);
  await store.update((tx) => notified.detector.acknowledge(tx, 'node-down/c', { undo: false }));
  await store.update((tx) => tx.put('BACKUP_CONFIG', { id: backupConfigId, target: { directory: { nodeId: 'c' } } }));
  await notified.expect(10 * minuteMs, ['started backup-unreachable backups']);
});

test('each problem that an earlier release has announced gets its own ending', async (t) => {
  const { notified, store, setTask } = await start(t);
  await setTask('web', 'b', false);
  await store.update((tx) => {
    tx.put('NODE', { id: 'b', description: { hostname: 'b' }, status: { state: 'DOWN' } });
    for (const [kind, object, cause] of [
      ['node-down', 'b', ''],
      ['tasks-failing', 'web', 'node-down/b'],
    ] as const) {
      const start = { problemId: object, event: 'started', kind, object, startedAtMs: notified.clock.now() };
      tx.put('PROBLEM', { id: `${kind}/${object}`, start, announced: { levels: { [cause]: 2000 } } });
    }
  });
  await notified.elect();
  await notified.expect(60 * minuteMs, []);
  await setNode(notified, 'b', 'READY');
  await setTask('web', 'b', true);
  await notified.expect(minuteMs, ['ended node-down b', 'ended tasks-failing web']);
  assert.deepEqual(
    notified.payloads().map(({ id }) => id),
    ['b-ended', 'web-ended'],
  );
});
