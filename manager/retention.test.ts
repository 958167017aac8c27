/** Counts what a manager keeps in memory of objects that are gone. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { queryObjects } from 'node:v8';
import { createLog, Notifier, VirtualClock } from '../proto/base/index.ts';
import type { NodeReport } from '../proto/model/health/telemetry.ts';
import { decode, encode } from '../proto/rpc/index.ts';
import { PortRegistry } from './allocator/port-registry.ts';
import { watchObjects } from './api/objects/watch.ts';
import { startNotifier } from './notifications/index.ts';
import { RequestHistory } from './routes/index.ts';
import type { RaftStatus } from './raft/index.ts';
import { createMemoryStore } from './store/index.ts';
import { View } from './store/view.ts';

it('a stored secret does not retain the log entry that it came in', async () => {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('SECRET', { id: 'small', spec: { name: 'small', data: Buffer.from('abc') } });
    tx.create('CONFIG', { spec: { name: 'large', data: Buffer.alloc(900_000) } });
  });
  const data = store.view().get('SECRET', 'small')?.spec.data;
  assert.deepEqual([data?.toString(), data?.buffer.byteLength], ['abc', 3]);
});

it('watches do not retain the views that they began with', async (t) => {
  const store = createMemoryStore();
  const request = decode('WatchRequest', encode('WatchRequest', { kinds: ['NETWORK'] }));
  const batches = [];
  const before = queryObjects(View, { format: 'count' });
  for (let count = 0; count < 20; count += 1) {
    void Array.fromAsync(watchObjects(store, request, () => ({}) as RaftStatus, t.signal));
    batches.push(store.watch({ kinds: ['NODE'], signal: t.signal }).next());
    await store.update((tx) => void tx.create('SERVICE', { spec: { name: `s${count}` } }));
  }
  await new VirtualClock().advance(1);
  const views = queryObjects(View, { format: 'count' }) - before;
  assert.ok(views < 5, `${views} views`);
  await store.update((tx) => void tx.create('NODE', { id: 'n' }));
  for (const { value } of await Promise.all(batches))
    assert.deepEqual(
      value?.events.map(({ kind }) => kind),
      ['NODE'],
    );
});

it('the health series of removed services are not retained, even if they are reported late', async (t) => {
  const [store, clock, stats] = [createMemoryStore(), new VirtualClock(), new Notifier<NodeReport>()];
  await store.update((tx) => void tx.create('CLUSTER', { id: 'c', formatVersion: 5 }));
  const history = new RequestHistory(clock, stats, store);
  const notifier = startNotifier({
    store,
    clock,
    log: createLog({ component: 'test' }),
    stats,
    requests: history,
    reports: stats,
    proxies: { changes: new Notifier<string>(), statusOf: () => undefined },
    confirmTerm: async () => true,
    send: async () => undefined,
  });
  t.after(() => notifier.stop());
  const before = queryObjects(Map, { format: 'count' });
  for (let count = 0; count < 50; count += 1) {
    const id = `s${count}`;
    const requests = [{ serviceId: id, responses: [0, 9], tasks: { task: { requests: 10, errors: 1 } } }];
    const flows = [{ source: { service: id }, destination: { service: 'db' }, protocol: 'tcp', connections: 1 }];
    const report = decode('NodeReport', encode('NodeReport', { requests, flows }));
    await store.update((tx) => void tx.create('SERVICE', { id, spec: { name: id } }));
    stats.notify(report);
    assert.equal(history.reports(id, 0).length, 1);
    await store.update((tx) => void tx.remove('SERVICE', id));
    await clock.advance(1000);
    stats.notify(report);
    assert.equal(history.reports(id, 0).length, 0);
  }
  const maps = queryObjects(Map, { format: 'count' }) - before;
  assert.ok(maps < 40, `${maps} maps`);
});

it('released ports are not retained', () => {
  const services = Array.from({ length: 100 }, (_, at) =>
    decode('Service', encode('Service', { ports: [{ publishedPort: 8000 + 500 * at }] })),
  );
  const registry = new PortRegistry();
  for (const service of services) registry.reserve(service);
  const before = queryObjects(Set, { format: 'count' });
  for (const service of services) registry.release(service);
  assert.ok(before - queryObjects(Set, { format: 'count' }) >= services.length);
  for (const port of services.flatMap(({ ports }) => ports)) assert.equal(registry.conflict('other', port), undefined);
});
