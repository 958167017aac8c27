import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { createMemoryStore, Store, type Batch } from './index.ts';

function withServices(...names: string[]): { store: Store; ready: Promise<unknown> } {
  const store = createMemoryStore();
  const ready = store.update((tx) => {
    for (const name of names) tx.create('SERVICE', { id: name, spec: { name } });
  });
  return { store, ready };
}

describe('store', () => {
  it('makes ids and times, counts versions and finds objects by their keys', async () => {
    const store = createMemoryStore({ now: () => 7 });
    const version = await store.update((tx) => {
      const service = tx.create('SERVICE', { spec: { name: 'web' } });
      tx.create('TASK', { serviceId: service.id, slot: 2, nodeId: 'n1' });
      tx.create('TASK', { serviceId: service.id, slot: 10 });
    });
    const view = store.view();
    const service = view.byName('SERVICE', 'web');
    assert.ok(service);
    assert.equal(service.id.length, 25);
    assert.deepEqual([version, service.version, service.specVersion, service.createdAtMs], [1, 1, 1, 7]);
    assert.deepEqual(
      view.tasksOfService(service.id).map((task) => task.slot),
      [2, 10],
    );
    assert.equal(view.tasksOfSlot(service.id, { slot: 2, nodeId: '' }).length, 1);
    assert.equal(view.tasksOfNode('n1').length, 1);
    assert.equal(view.tasksOfNode('').length, 1);
  });

  it('keeps a view as it was and its objects unchangeable', async () => {
    const { store, ready } = withServices('a');
    await ready;
    const before = store.view();
    await store.update((tx) => tx.remove('SERVICE', 'a'));
    assert.equal(before.list('SERVICE').length, 1);
    assert.equal(store.view().list('SERVICE').length, 0);
    assert.throws(() => before.get('SERVICE', 'a')?.spec.ports.push(), TypeError);
  });

  it('builds a transaction again when another writer was faster, and loses no write', async () => {
    const { store, ready } = withServices('a');
    await ready;
    const add = (): Promise<number> =>
      store.update((tx) => {
        const service = tx.get('SERVICE', 'a');
        assert.ok(service);
        tx.update('SERVICE', { ...service, spec: { ...service.spec, replicas: service.spec.replicas + 1 } });
      });
    await Promise.all(Array.from({ length: 10 }, add));
    assert.equal(store.view().get('SERVICE', 'a')?.spec.replicas, 10);
  });

  it('builds a transaction again when another writer has just created its object', async () => {
    const store = createMemoryStore();
    const settings = (copies: string) => ({ id: 'data', labels: { copies }, declared: {} });
    await Promise.all(['2', '3'].map((copies) => store.update((tx) => tx.put('VOLUME_SETTINGS', settings(copies)))));
    assert.deepEqual(store.view().get('VOLUME_SETTINGS', 'data')?.labels, { copies: '3' });
    const create = (): Promise<number> => store.update((tx) => tx.create('SECRET', { id: 's', spec: { name: 's' } }));
    await assert.rejects(Promise.all([create(), create()]), { code: 'alreadyExists' });
  });

  it('refuses a whole object made from an old state, and stores nothing of its transaction', async () => {
    const { store, ready } = withServices('a');
    await ready;
    const old = store.view().get('SERVICE', 'a');
    assert.ok(old);
    await store.update((tx) => tx.patch('SERVICE', 'a', { removing: true }));
    const stale = store.update((tx) => {
      tx.create('SECRET', { spec: { name: 's' } });
      tx.update('SERVICE', old);
    });
    await assert.rejects(stale, { code: 'conflict' });
    assert.equal(store.view().count('SECRET'), 0);
  });

  it('gives a name and a published port to one service only', async () => {
    const { store, ready } = withServices('a', 'b');
    await ready;
    await assert.rejects(
      store.update((tx) => tx.create('SERVICE', { spec: { name: 'a' } })),
      { code: 'alreadyExists', message: 'a service with the name a already exists' },
    );
    const publish = (name: string): Promise<number> =>
      store.update((tx) =>
        tx.patch('SERVICE', name, {
          ports: [{ protocol: 'TCP', targetPort: 80, publishedPort: 8080, mode: 'INGRESS', name: '', hostIp: '' }],
        }),
      );
    await publish('a');
    await assert.rejects(publish('b'), {
      message: 'port 8080/tcp is already published by service a; choose another one',
    });
    await store.update((tx) => tx.patch('SERVICE', 'a', { removing: true }));
    await publish('b');
  });

  it('tells a watcher of whole transactions in order, and a slow one to start over', async () => {
    const { store, ready } = withServices('a');
    await ready;
    const watch = store.watch();
    assert.equal(watch.view.count('SERVICE'), 1);
    await store.update((tx) => {
      tx.remove('SERVICE', 'a');
      tx.create('SERVICE', { id: 'b', spec: { name: 'a' } });
    });
    const first = await watch.next();
    assert.ok(!first.done);
    assert.deepEqual(
      first.value.events.map(({ action, object, version }) => [action, object.id, version]),
      [
        ['removed', 'a', 2],
        ['created', 'b', 2],
      ],
    );
    watch.overflow();
    const second: Batch | undefined = (await watch.next()).value;
    assert.ok(second?.overflow);
    assert.equal(second.view.version, 2);
    watch.close();
    assert.equal((await watch.next()).done, true);
  });

  it('writes thousands of objects in bounded entries and gives back what has changed meanwhile', async () => {
    const sizes: number[] = [];
    const store: Store = new Store({
      proposer: {
        propose: async (entry) => {
          sizes.push(entry.length);
          store.apply([{ data: entry }]);
        },
      },
    });
    const items = Array.from({ length: 2000 }, (_, index) => `t${index}`);
    const padding = 'x'.repeat(2000);
    assert.deepEqual(
      await store.updateMany(items, (tx, id) => tx.create('TASK', { id, status: { message: padding } })),
      [],
    );
    assert.ok(sizes.length >= 4 && Math.max(...sizes) < 1.1 * 1024 * 1024);
    const stale = store.view().list('TASK');
    await store.update((tx) => tx.patch('TASK', 't5', { slot: 1 }));
    const leftOut = await store.updateMany(stale, (tx, task) => tx.update('TASK', { ...task, slot: 2 }));
    assert.deepEqual(
      leftOut.map((task) => task.id),
      ['t5'],
    );
    assert.equal(store.view().get('TASK', 't6')?.slot, 2);
  });

  it('comes back from its snapshot as it was, and refuses a damaged one', async () => {
    const { store, ready } = withServices('a', 'b');
    await ready;
    const captured = store.capture();
    await store.update((tx) => tx.remove('SERVICE', 'a'));
    const bytes = await buffer(captured);
    // Cut otherwise than it was written.
    const chunks = (length: number): Readable =>
      Readable.from([bytes.subarray(0, 7), bytes.subarray(7, 8), bytes.subarray(8, length)]);
    const copy = createMemoryStore();
    const watch = copy.watch();
    await copy.restore(chunks(bytes.length));
    assert.equal((await watch.next()).value?.overflow, true);
    assert.deepEqual(
      copy
        .view()
        .list('SERVICE')
        .map((service) => service.id),
      ['a', 'b'],
    );
    assert.equal(copy.view().byName('SERVICE', 'b')?.id, 'b');
    assert.equal(copy.view().version, 1);
    await assert.rejects(copy.restore(chunks(bytes.length - 3)), { code: 'invalid' });
    assert.equal(copy.view().version, 1);
  });

  it('takes no part of a snapshot for the whole, and no changed byte for what was saved', async () => {
    const store = createMemoryStore();
    // More than one record holds.
    const ids = Array.from({ length: 300 }, (_, index) => `t${index}`);
    await store.update((tx) => ids.forEach((id) => tx.create('TASK', { id, status: { message: 'precious' } })));
    const records: Buffer[] = await Readable.from(store.capture()).toArray();
    assert.equal(records.length, 3);
    const copy = createMemoryStore();
    for (const length of [0, 1, 2]) {
      await assert.rejects(copy.restore(Readable.from(records.slice(0, length))), /snapshot is truncated/);
    }
    await assert.rejects(copy.restore(Readable.from([records[0], records[2]])), /damaged/);
    await assert.rejects(copy.restore(Readable.from([...records, records[0]])), /damaged/);
    const changed = Buffer.concat(records);
    changed.write('P', changed.indexOf('precious'));
    await assert.rejects(copy.restore(Readable.from([changed])), {
      code: 'invalid',
      message: /damaged.*; copy it again/,
    });
    assert.equal(copy.view().version, 0);
    // What Raft kept before there was an end.
    await copy.restore(Readable.from(records.slice(0, 2)), { mayLackEnd: true });
    assert.equal(copy.view().list('TASK').length, ids.length);
  });

  it('saves large objects in pieces that a message can carry', async () => {
    const store = createMemoryStore();
    const data = Buffer.alloc(1000 * 1024, 'x');
    const names = Array.from({ length: 40 }, (_, index) => `config${index}`);
    for (const name of names) await store.update((tx) => tx.create('CONFIG', { id: name, spec: { name, data } }));
    const records: Buffer[] = await Readable.from(store.capture()).toArray();
    assert.ok(Math.max(...records.map((record) => record.length)) < 3 * 1024 * 1024);
    const copy = createMemoryStore();
    await copy.restore(Readable.from(records));
    assert.deepEqual(copy.view().list('CONFIG'), store.view().list('CONFIG'));
  });

  it('refuses a file that claims to be endless, without joining its pieces again and again', async (t) => {
    const pieces = Array.from({ length: 4096 }, () => Buffer.alloc(16 * 1024));
    const length = Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f]);
    const store = createMemoryStore();
    const { mock } = t.mock.method(Buffer, 'concat');
    await assert.rejects(store.restore(Readable.from([length, ...pieces])), /snapshot is truncated/);
    assert.ok(mock.callCount() < 10, `the pieces were joined ${mock.callCount()} times`);
  });
});

it("answers a user's write before it wakes the watchers, and wakes them before any I/O", async () => {
  const store = createMemoryStore();
  const order: string[] = [];
  void store
    .watch()
    .next()
    .then(() => order.push('watcher'));
  const io = new Promise((resolve) => void setImmediate(() => resolve(order.push('I/O'))));
  await store.update((tx) => void tx.create('SERVICE', { spec: { name: 'web' } }), 'ann');
  order.push('user');
  await io;
  assert.deepEqual(order, ['user', 'watcher', 'I/O']);
});
