import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { listVolumeCopies } from '../../../manager/api/data/leftovers.ts';
import { adoptVolume, forgetVolume, moveVolume } from '../../../manager/api/data/volumes.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { listData } from '../../../manager/protection/data-status.ts';
import { recordOf, withoutObsoletePin } from '../../../manager/volumes/inventory/discovery.ts';
import { leftBehind, retainedVolumes } from '../../../manager/volumes/index.ts';
import type { RetainedVolume } from '../../../proto/gen/tallship/v1/RetainedVolume.ts';
import { attachCli } from './cli-cluster.ts';
import { DataCluster, specOf, type SpecOptions } from './data-cluster.ts';
import { stateDirectory } from './disk.ts';
import { anonymousMountsOf } from '../../../manager/volumes/inventory/anonymous.ts';
import { dataOf } from '../../../manager/volumes/inventory/data-inventory.ts';
import { servicesWith, Users } from '../../../manager/volumes/inventory/users.ts';
import { emptyVolume, Volumes } from '../../../manager/volumes/volumes.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, RestoreCluster } from './restore-cluster.ts';
import { enqueue, messagesOf, move, queue, queueOf, replicated, trashOn } from './anonymous-queue.ts';

const inStack = { labels: { 'com.docker.stack.namespace': 'shop' } };

/** Lets the node find a database in the volume at /queue. Returns the file by which it does. */
async function addDatabase(cluster: DataCluster, { node, name } = queueOf(cluster)): Promise<string> {
  const file = `${stateDirectory}/volumes/${name}/_data/PG_VERSION`;
  cluster.agent(node).machine.disk.put(file, '17');
  await cluster.sim.clock.advance(20_000);
  return file;
}

test('an anonymous volume fails over with the replicated volume of its slot', async (t) => {
  const cluster = await replicated(t, auto);
  await cluster.power(1, 'off');
  await cluster.wait(60);
  assert.deepEqual([messagesOf(cluster), cluster.rows(2)], [[2, ['first', 'second']], ['a']]);
  enqueue(cluster, 'third');
  await cluster.power(1, 'on');
  await cluster.wait(60);
  await cluster.power(2, 'off');
  await cluster.wait(60);
  assert.deepEqual(messagesOf(cluster)[1], ['third']);
});

test('it is still promoted with that volume if the label is removed while the owner is down', async (t) => {
  const cluster = await replicated(t);
  await cluster.power(1, 'off');
  await cluster.label({});
  await cluster.wait(5);
  await cluster.promote({ isConfirmed: true });
  await cluster.wait(20);
  assert.deepEqual(messagesOf(cluster), [2, ['first', 'second']]);
});

test('it moves as a snapshot, there and back', async (t) => {
  const cluster = await replicated(t);
  for (const node of [2, 1]) {
    enqueue(cluster, `for ${node}`);
    await move(cluster, 'data', node);
    assert.deepEqual(messagesOf(cluster), [node, [`for ${node}`]]);
    assert.equal(cluster.sim.store.view().get('VOLUME_MOVE', `m${node}`)?.replicated.length, 2);
  }
});

test('it loses its record with the label, and with its service', async (t) => {
  const cluster = await replicated(t);
  const records = (): number[] =>
    (['VOLUME', 'REPLICATION'] as const).map((kind) => cluster.sim.store.view().count(kind));
  assert.deepEqual(records(), [2, 2]);
  await cluster.label({});
  await cluster.wait(10);
  assert.deepEqual(
    [records(), cluster.copies(), messagesOf(cluster)],
    [[1, 0], ['data node1 active'], [1, ['first', 'second']]],
  );
  await cluster.label({ 'tallship.copies': '2' });
  await cluster.remove('db');
  await cluster.deploy('db', ['data', queue]);
  await cluster.wait(20);
  assert.deepEqual(
    [records(), messagesOf(cluster)],
    [
      [2, 2],
      [1, undefined],
    ],
  );
});

test('a record that is dropped while its task is placed stays that of an anonymous volume', async (t) => {
  const cluster = await replicated(t);
  const [view, { name }] = [cluster.sim.store.view(), queueOf(cluster)];
  const task = view.list('TASK').at(-1) ?? assert.fail();
  const mount = anonymousMountsOf(task, view)[0] ?? assert.fail();
  const volumes = new Volumes(view);
  volumes.set(emptyVolume(name));
  volumes.claim(task, mount, view.get('NODE', 'node1') ?? assert.fail());
  assert.deepEqual(volumes.get(name).anonymous, { service: 'db', slot: 1, target: '/queue' });
});

test('a disposable anonymous volume is neither replicated nor backed up', async (t) => {
  const labels = { 'tallship.disposable': '/queue' };
  const cluster = await ReplicatedCluster.create(t, {
    prepare: (one) => one.deploy('db', ['data', queue], { labels }),
  });
  assert.equal(cluster.sim.store.view().count('REPLICATION'), 1);
  const { items } = await new RestoreCluster(t, cluster, new FakeRepository()).backUp();
  assert.equal(items.find(({ name }) => name === queueOf(cluster).name)?.skipped, 'it is disposable');
});

test('the inventory, replication and moves agree on what is disposable', async (t) => {
  // The volume `files` is still data at its second target.
  const mounts = ['data', 'files', 'files', queue];
  const cluster = await ReplicatedCluster.create(t, {
    labels: { 'tallship.copies': '1' },
    prepare: (one) => one.deploy('db', mounts),
  });
  const { store } = cluster.sim;
  const { id } = store.view().byName('SERVICE', 'db') ?? assert.fail();
  const { name } = queueOf(cluster);
  await cluster.sim.update(id, (spec) => ({ ...spec, labels: { 'tallship.disposable': `/mount1,${name}` } }));
  await cluster.label({ 'tallship.copies': '2' });
  await cluster.wait(10);
  const entries = dataOf(store.view().get('SERVICE', id) ?? assert.fail(), store.view());
  assert.deepEqual(Object.fromEntries(entries.map(({ source, exclusion }) => [source, exclusion])), {
    data: '',
    files: '',
    [name]: 'it is disposable',
  });
  assert.equal(store.view().count('REPLICATION'), 1);
  await move(cluster, 'data', 2);
  assert.deepEqual(store.view().get('VOLUME_MOVE', 'm2')?.sources, ['data', 'files']);
});

for (const event of ['nothing', 'removal', 'a new service', 'a lost node'])
  test(`a backup has an anonymous volume without a database, and restores it after ${event}`, async (t) => {
    const cluster = await RestoreCluster.start(t);
    const { data } = cluster;
    await data.deploy('db', [queue], inStack);
    enqueue(data, 'saved');
    await cluster.backUp();
    enqueue(data, 'later');
    if (event === 'removal' || event === 'a new service') await data.remove('db');
    if (event === 'a new service') await data.deploy('db', [queue], inStack);
    if (event === 'a lost node') await data.power(queueOf(data).node, 'off');
    await data.settle();
    const { phase, error } = await cluster.restore({ stack: 'shop' });
    await data.settle();
    assert.deepEqual([phase, error, messagesOf(data)[1]], ['RESTORE_DONE', '', ['saved']]);
    // As before the restore, it only prefers its node.
    await data.setAvailability(queueOf(data).node, 'DRAIN');
    assert.equal(data.nodesOf('db').length, 1);
  });

for (const isRecognized of [true, false])
  test(`a moved database outlives its service, ${isRecognized ? 'before any task has used it' : 'although its new node does not recognize it'}`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [queue]);
    enqueue(cluster, 'kept');
    const { node, name } = queueOf(cluster);
    const file = await addDatabase(cluster);
    if (isRecognized) await cluster.deploy('db', [queue], { replicas: 0 });
    else cluster.agent(node).machine.disk.moveTree(file);
    await move(cluster, name, 2);
    await cluster.remove('db');
    assert.deepEqual(cluster.agent(2).disk.rows.get(name), ['kept']);
  });

for (const isData of [true, false])
  test(`a removal ${isData ? 'keeps a volume that was disposable when its task started' : 'deletes a disposable volume'}`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [queue], { labels: { 'tallship.disposable': '/queue' } });
    enqueue(cluster, 'kept');
    const { node } = queueOf(cluster);
    const { id } = cluster.sim.store.view().byName('SERVICE', 'db') ?? assert.fail();
    if (isData) await cluster.sim.update(id, (spec) => ({ ...spec, labels: {} }));
    await cluster.settle();
    assert.equal(cluster.sim.tasks(id).length, 1);
    await cluster.remove('db');
    assert.deepEqual(await trashOn(cluster, node), isData ? ['db'] : []);
  });

test('a promotion works after the command that it suggests for an anonymous volume without a copy', async (t) => {
  const cluster = await replicated(t);
  const { name } = queueOf(cluster);
  await cluster.power(1, 'off');
  await cluster.sim.store.update((tx) => {
    tx.put('VOLUME_SETTINGS', { id: name, labels: { 'tallship.copies': '1' } });
    tx.remove('REPLICATION', name);
  });
  const { tsctl, stop } = await attachCli(cluster.sim);
  try {
    const promote = 'volume promote --host-is-off data';
    const { err } = await tsctl(promote);
    const [, forget = ''] = /first run `tsctl (.*?)`/.exec(err) ?? assert.fail(err);
    for (const line of [forget, promote]) assert.partialDeepStrictEqual(await tsctl(line), { code: 0 });
  } finally {
    await stop();
  }
  assert.deepEqual([messagesOf(cluster), cluster.rows(2)], [[2, undefined], ['a']]);
});

test('removing a replicated anonymous volume and then its service starts over', async (t) => {
  const cluster = await replicated(t);
  const { name } = queueOf(cluster);
  await cluster.deploy('db', ['data', queue], { replicas: 0 });
  cluster.agent(1).disk.remove([name]);
  await cluster.settle();
  await cluster.remove('db');
  await cluster.deploy('db', ['data', queue]);
  assert.deepEqual(messagesOf(cluster), [1, undefined]);
});

test('a backup of a service without tasks leaves out the copy that a move has left behind', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('db', ['data', queue], inStack);
  enqueue(data, 'before the move');
  await move(data, 'data', 2);
  enqueue(data, 'saved');
  data.agent(2).disk.rows.set('data', ['a']);
  const { name } = queueOf(data);
  await data.deploy('db', ['data', queue], { ...inStack, replicas: 0 });
  const saved = (await cluster.backUp()).items.filter((item) => item.name.startsWith(name) && item.skipped === '');
  assert.deepEqual(
    saved.map(({ hostname }) => hostname),
    ['node2'],
  );
  const { phase } = await cluster.restore({ stack: 'shop' });
  assert.equal(phase, 'RESTORE_DONE');
  await data.deploy('db', ['data', queue], inStack);
  assert.deepEqual(messagesOf(data), [2, ['saved']]);
});

test('a backup has the anonymous databases of a global service, and one that is no longer mounted', async (t) => {
  for (const mode of ['GLOBAL', 'REPLICATED'] as const) {
    const cluster = await RestoreCluster.start(t);
    await cluster.data.deploy('db', [queue], { mode, on: 1 });
    const { name } = queueOf(cluster.data);
    await addDatabase(cluster.data);
    if (mode === 'REPLICATED') await cluster.data.deploy('db', [{ ...queue, source: 'named' }]);
    const { items } = await cluster.backUp();
    assert.equal(items.find((item) => item.name.startsWith(name))?.skipped, '', mode);
  }
});

for (const isReplicated of [false, true])
  test(`a deploy says what becomes of ${isReplicated ? 'a replicated' : 'an'} anonymous volume that no list recognizes`, async (t) => {
    const cluster = isReplicated ? await replicated(t) : await DataCluster.start(t);
    if (!isReplicated) await cluster.deploy('db', ['data', queue]);
    const { name } = queueOf(cluster);
    const check = (...[specs, removal]: [Parameters<typeof specOf>[], Parameters<typeof leftBehind>[2]]): string[] => {
      const all = specs.map((input) => specOf(...input));
      const { errors, warnings } = leftBehind(cluster.sim.store.view(), all, removal);
      return [...errors, ...warnings];
    };
    const named = { ...queue, source: 'named' };
    assert.deepEqual(check([['db', ['data', named]]], {}), [
      `service db no longer mounts its data at /queue; volume ${name} is on node1, and is kept until the service is removed`,
    ]);
    assert.deepEqual(check([['renamed', ['data', queue]]], { pruned: ['db'] }), [
      `service db is removed, and so is its anonymous volume at /queue; volume ${name} is on node1`,
    ]);
    assert.deepEqual(check([['db', ['data', { ...queue, source: name }]]], {}), []);
    assert.deepEqual(check([['db', ['data', named], { labels: { 'tallship.disposable': '/queue' } }]], {}), []);
  });

/** The service has the row `old` in the backup, and left `old` and `new` in both of its volumes on node 1. Node 2 has a later row. */
async function leaveNode(
  t: TestContext,
  how: 'move' | 'restore',
): Promise<{ cluster: RestoreCluster; name: string; id: string }> {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('db', ['data', queue], inStack);
  const { name } = queueOf(data);
  for (const source of ['data', name]) data.agent(1).disk.rows.set(source, ['old']);
  await cluster.backUp();
  for (const source of ['data', name]) data.agent(1).disk.rows.set(source, ['old', 'new']);
  if (how === 'move') await move(data, 'data', 2);
  const { id = '' } = how === 'restore' ? await cluster.restore({ source: 'data', node: 'node2' }, 20_000) : {};
  assert.deepEqual(messagesOf(data), [2, how === 'move' ? ['old', 'new'] : ['old']]);
  enqueue(data, 'later');
  return { cluster, name, id };
}

function prunesOn(cluster: DataCluster, node: number, name: string): Omit<RetainedVolume, 'name'>[] {
  const retained = retainedVolumes(cluster.sim.store.view(), `node${node}`, [{ name, serviceIds: [] }]);
  return retained.map(({ reason, isSuperseded }) => ({ reason, isSuperseded }));
}

for (const how of ['move', 'restore'] as const) {
  test(`a ${how} leaves a stale copy that prunes and backups treat like a named one, and that gets seven days`, async (t) => {
    const { cluster, name, id } = await leaveNode(t, how);
    const { data } = cluster;
    const { store } = data.sim;
    if (how === 'restore') await store.update((tx) => tx.remove('RESTORE', id));
    assert.deepEqual(
      data.copies().filter((line) => line.startsWith(name)),
      [`${name} node1 stale`, `${name} node2 unpinned`],
    );
    const kept = [{ reason: 'service db uses it', isSuperseded: how === 'move' }];
    assert.deepEqual([prunesOn(data, 1, name), prunesOn(data, 1, 'data')], [kept, kept]);
    const items = (await cluster.backUp()).items.filter(({ kind }) => kind === 'BACKUP_DATA');
    const rows = listData(store.view(), [], 0);
    assert.deepEqual(
      items.map(({ hostname, skipped }) => hostname + skipped),
      ['node2', 'node2'],
    );
    assert.deepEqual(
      rows.map(({ hostname, exclusion }) => hostname + exclusion),
      ['node2', 'node2'],
    );
    await data.power(1, 'off');
    await data.remove('db');
    await data.power(1, 'on');
    assert.deepEqual([await trashOn(data, 1), await trashOn(data, 2)], [['db'], ['db']]);
    assert.deepEqual(data.copies(), ['data node1 stale', 'data node2 active']);
    assert.equal(store.view().get('NODE_STORAGE', 'node1')?.request.removedData, undefined);
  });

  test(`adopting the volume that a ${how} has left brings its anonymous volume back too`, async (t) => {
    const { cluster, name } = await leaveNode(t, how);
    const { data } = cluster;
    const adopt = (source: string, node: string): Promise<unknown> => adoptVolume(data.sim.store, { source, node });
    await assert.rejects(adopt(name, 'node1'), /the anonymous volume at \/queue of service db is in use on node2/);
    for (const [node, rows, sources] of [
      [1, ['old', 'new'], ['data']],
      [2, ['later'], [name, 'data']],
    ] as const) {
      await data.deploy('db', ['data', queue], { ...inStack, replicas: 0 });
      for (const source of sources) await adopt(source, `node${node}`);
      await data.deploy('db', ['data', queue], inStack);
      assert.deepEqual(messagesOf(data), [node, rows]);
      assert.ok(data.copies().includes(`${name} node${3 - node} stale`));
    }
  });
}

test('a restore to another node can be undone, and so can the undo', async (t) => {
  const { cluster, id } = await leaveNode(t, 'restore');
  const undo = await cluster.restore({ undo: id }, 20_000);
  assert.deepEqual(messagesOf(cluster.data), [1, ['old', 'new']]);
  await cluster.restore({ undo: undo.id }, 20_000);
  assert.deepEqual(messagesOf(cluster.data), [2, ['later']]);
});

test('the list of copies knows where a moved anonymous volume is in use', async (t) => {
  const { cluster, name } = await leaveNode(t, 'move');
  const { store } = cluster.data.sim;
  const [old, current] = listVolumeCopies(store.view()).filter(({ source }) => source === name);
  assert.partialDeepStrictEqual(old?.leftover, { kind: 'stale', origin: 'replaced by the copy on node2' });
  assert.deepEqual(old?.leftover?.warnings, []);
  assert.deepEqual([current?.status, current?.leftover], ['unpinned', undefined]);
  await cluster.data.power(2, 'off');
  const last = listVolumeCopies(store.view()).find(({ source }) => source === name);
  assert.match(last?.leftover?.warnings.join() ?? '', /may be the only one/);
});

test('a volume that a drain left behind is a leftover once its task returns with a newer one', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', [queue]);
  enqueue(cluster, 'old');
  const { node, name } = queueOf(cluster);
  await cluster.setAvailability(node, 'DRAIN');
  await cluster.deploy('db', ['data', queue]);
  enqueue(cluster, 'new');
  await cluster.setAvailability(node, 'ACTIVE');
  await move(cluster, 'data', node);
  assert.deepEqual(messagesOf(cluster), [node, ['new']]);
  const entries = cluster.sim.store.view().get('NODE_STORAGE', `node${node}`)?.entries;
  assert.equal(entries?.find(({ source }) => source === name)?.isSetAside, true);
  assert.deepEqual(listVolumeCopies(cluster.sim.store.view()).find(({ source }) => source === name)?.leftover, {
    kind: 'set-aside',
    origin: 'kept from db:/queue',
    warnings: ['it may have the only copy of some writes'],
  });
});

test('the status names the backup of a volume that stayed on a dead host', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('db', [queue], inStack);
  const first = queueOf(data).node;
  enqueue(data, 'old');
  await cluster.backUp();
  await data.power(first, 'off');
  const notified = await Notified.start(t, data.sim.store, data.sim.clock, data.sim);
  await data.sim.clock.advance(60_000);
  const { cause } = notified.risks().find(({ kind }) => kind === 'data-left-behind') ?? assert.fail();
  const { code, err } = await cluster.run(/`tsctl (backup restore .*)`/.exec(cause)?.[1] ?? assert.fail(cause));
  assert.deepEqual([code, messagesOf(data)[1]], [0, ['old']], err);
});

test('a move back replaces the stale copy, and the command names the volume by its mount', async (t) => {
  const { cluster } = await leaveNode(t, 'move');
  const { code, err } = await cluster.run('volume move data node1');
  assert.deepEqual([code, messagesOf(cluster.data)], [0, [1, ['later']]], err);
  assert.match(err, /copying .*the anonymous volume at \/queue of service db/);
  assert.doesNotMatch(err, /[0-9a-f]{64}/);
});

test('a cancelled move back leaves the anonymous volume where it is, and unpinned', async (t) => {
  const { cluster, name } = await leaveNode(t, 'move');
  const { data } = cluster;
  const request = { source: 'data', node: 'node1', from: '', force: false };
  for (const cancel of [false, true]) await moveVolume(data.sim.store, { ...request, id: String(cancel), cancel });
  await data.sim.clock.advance(20_000);
  assert.deepEqual(
    [messagesOf(data), data.copies().filter((line) => line.startsWith(name))],
    [
      [2, ['later']],
      [`${name} node1 stale`, `${name} node2 unpinned`],
    ],
  );
});

test('a copy that has become current stays in the record until its node has stored the mark', async (t) => {
  const { cluster, name } = await leaveNode(t, 'move');
  const volumes = new Volumes(cluster.data.sim.store.view());
  const [mount, node] = [volumes.get(name).anonymous, volumes.view.get('NODE', 'node2')];
  const marked = recordOf(name, mount ?? assert.fail(), node ?? assert.fail(), volumes);
  const newer = { ...marked, copies: marked.copies.map((copy) => ({ ...copy, sinceMs: (copy.sinceMs ?? 0) + 1 })) };
  assert.deepEqual(
    [marked, newer].map((one) => withoutObsoletePin(one, volumes, Users.of(volumes.view)).ownerNodeId),
    ['', 'node2'],
  );
});

test('a prune keeps the copy that a move has left once the slot has lost the newer one', async (t) => {
  const { cluster, name } = await leaveNode(t, 'move');
  const { data } = cluster;
  await data.power(2, 'off');
  await forgetVolume(data.sim.store, { source: 'data', node: 'node2' });
  await data.sim.clock.advance(20_000);
  assert.deepEqual(
    [data.nodesOf('db'), prunesOn(data, 1, name)],
    [[3], [{ reason: 'service db uses it', isSuperseded: false }]],
  );
});

test('a database is still found in an anonymous volume that has a stale copy', async (t) => {
  const { cluster, name } = await leaveNode(t, 'move');
  await addDatabase(cluster.data);
  assert.deepEqual(
    cluster.data.copies().filter((line) => line.startsWith(name)),
    [`${name} node1 stale`, `${name} node2 active`],
  );
});

test('a restore to another node needs --force if the backup lacks an anonymous volume', async (t) => {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  await data.deploy('db', ['data', queue]);
  data.agent(1).disk.rows.set('data', ['a']);
  enqueue(data, 'unsaved');
  await cluster.backUp(queueOf(data).name);
  const { code, err } = await cluster.tsctl('data --to node2');
  assert.match(err, /the backup lacks the anonymous volume at \/queue of service db; .*--force/);
  assert.deepEqual([code === 0, data.sim.store.view().count('RESTORE')], [false, 0]);
  const forced = await cluster.tsctl('data --to node2 --force');
  assert.deepEqual([forced.code, messagesOf(data)], [0, [2, undefined]]);
  await cluster.restore({ undo: forced.out.trim() }, 20_000);
  assert.deepEqual(messagesOf(data), [1, ['unsaved']]);
});

for (const fate of ['down', 'removed'])
  test(`a restore needs no --force if the anonymous volume that the backup lacks is on a node that is ${fate}`, async (t) => {
    const cluster = await RestoreCluster.start(t);
    const { data } = cluster;
    await data.deploy('db', ['data', queue]);
    data.agent(1).disk.rows.set('data', ['a']);
    await cluster.backUp(queueOf(data).name);
    await data.power(1, 'off');
    if (fate === 'removed') await data.sim.store.update((tx) => tx.remove('NODE', 'node1'));
    const { code, err } = await cluster.tsctl('data --to node2');
    assert.deepEqual([code, messagesOf(data)], [0, [2, undefined]], err);
    if (fate === 'down') assert.match(err, /\/queue of service db .* is not in the backup, so its services will start/);
  });

test('a prune keeps the anonymous volume that a failover has left on the old owner', async (t) => {
  const cluster = await replicated(t, auto);
  const { name } = queueOf(cluster);
  enqueue(cluster, 'not copied');
  await cluster.power(1, 'off');
  await cluster.wait(60);
  assert.deepEqual(prunesOn(cluster, 1, name), [{ reason: 'service db uses it', isSuperseded: false }]);
  await cluster.power(1, 'on');
  await cluster.wait(20);
  const diverged = cluster.record(name).lastFailover?.divergedVolume;
  assert.deepEqual(cluster.rows(1, diverged), ['not copied']);
  assert.ok(cluster.copies().includes(`${diverged} node1 unassigned`), cluster.copies().join());
  const { otherData } =
    listData(cluster.sim.store.view(), [], 0).find(({ source }) => source === name) ?? assert.fail();
  assert.deepEqual(otherData, [
    `node1 keeps diverged data in volume ${diverged}; it may have the only copy of the last writes, so save it with \`tsctl --node node1 volume backup -o ${diverged}.tar.gz ${diverged}\` before you delete it with \`tsctl --node node1 volume rm --leftover ${diverged}\``,
  ]);
});

test('a replica that was scaled away during a move back returns to its anonymous volume', async (t) => {
  const cluster = await DataCluster.start(t);
  const scale = (replicas: number): Promise<void> => cluster.deploy('db', ['data', queue], { replicas });
  await cluster.deploy('db', ['data', queue], { replicas: 2, on: 1 });
  await scale(2);
  const names = (): string[] =>
    dataOf(cluster.sim.store.view().byName('SERVICE', 'db') ?? assert.fail(), cluster.sim.store.view())
      .flatMap(({ source, anonymous, exclusion }) => (anonymous && exclusion === '' ? source : []))
      .toSorted();
  const before = names();
  for (const name of before) cluster.agent(1).disk.rows.set(name, ['kept']);
  await move(cluster, 'data', 2);
  await scale(1);
  await move(cluster, 'data', 1);
  await scale(2);
  assert.deepEqual([cluster.nodesOf('db'), names()], [[1, 1], before]);
});

for (const service of ['db', 'other'])
  test(`a moved anonymous volume is pinned like a named one once service ${service} mounts it by name`, async (t) => {
    const { cluster, name } = await leaveNode(t, 'move');
    const { data } = cluster;
    await data.deploy(service, service === 'db' ? [{ ...queue, source: name }] : [name, queue]);
    assert.ok(data.copies().includes(`${name} node2 active`), data.copies().join());
    // The other service must not get it in place of its own anonymous volume.
    const [task] = data
      .agent(2)
      .running()
      .filter(({ serviceName }) => serviceName === service);
    const container = data
      .agent(2)
      .containers.list()
      .find(({ config }) => config.taskId === task?.id);
    assert.equal(container?.mounts.filter((mount) => mount.name === name).length, 1);
  });

test('a stale copy that is deleted with its service cannot pass for the current one', async (t) => {
  const { cluster, name } = await leaveNode(t, 'move');
  await cluster.data.remove('db');
  assert.deepEqual(
    [await trashOn(cluster.data, 1, 'name'), await trashOn(cluster.data, 2, 'name')],
    [[`db-${name.slice(0, 12)}-stale`], [`db-${name.slice(0, 12)}`]],
  );
});

for (const joiner of ['db', 'store'])
  test(`a sidecar fails over with its anonymous volume if ${joiner === 'db' ? 'it joins the service' : 'the service joins it'}`, async (t) => {
    // Here `db` is the sidecar, and `store` has the replicated volume.
    const cluster = await ReplicatedCluster.create(t, { labels: auto });
    await cluster.remove('db');
    await cluster.deploy('store', ['data']);
    const joins = (name: string): SpecOptions => ({ container: { pidMode: `service:${name}` } });
    await cluster.deploy('db', [queue], joiner === 'db' ? joins('store') : { on: 1 });
    if (joiner === 'store') {
      await cluster.deploy('store', ['data'], joins('db'));
      await cluster.deploy('db', [queue]);
    }
    await cluster.wait(20);
    enqueue(cluster, 'kept');
    await cluster.wait(35);
    await cluster.power(1, 'off');
    await cluster.wait(60);
    assert.deepEqual([cluster.nodesOf('store'), messagesOf(cluster)], [[2], [2, ['kept']]]);
    // A scheduling pass asks for these services, so finding them must not read all others.
    await cluster.sim.create(specOf('unrelated', [], { replicas: 0 }));
    const view = cluster.sim.store.view();
    const list = t.mock.method(view, 'list');
    assert.deepEqual(
      [servicesWith('db', view).map(({ spec }) => spec.name), list.mock.callCount()],
      [['db', 'store'], 0],
    );
  });
