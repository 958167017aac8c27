import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OutageFacts } from '../../../manager/orchestrator/outages/outage-facts.ts';
import { adoptVolume, forgetVolume, moveVolume } from '../../../manager/api/data/volumes.ts';
import { planMoves } from '../../../manager/scheduler/index.ts';
import { adoptCopy, forgetCopy, listCopies, reasonsToStay } from '../../../manager/volumes/index.ts';
import { DataCluster } from './data-cluster.ts';

// Data starts on node 3 throughout, because a task that nothing holds goes to node 1.

for (const source of ['db', '/srv/db', 'db-{{.Task.Slot}}', 'db-{{ .Node.Hostname }}']) {
  test(`a task stays with ${source} through updates, removal, drain and outage`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [source], { on: 3 });
    await cluster.deploy('db', [source], { update: { order: 'START_FIRST' } });
    assert.deepEqual(cluster.nodesOf('db'), [3]);
    await cluster.setAvailability(3, 'DRAIN');
    cluster.assertWaits(
      'db',
      /is on node3, which is drained; activate it with `tsctl node update --availability active node3`/,
    );
    await cluster.setAvailability(3, 'ACTIVE');
    await cluster.remove('db');
    await cluster.sim.abdicate();
    cluster.sim.lead();
    await cluster.power(3, 'off');
    await cluster.deploy('renamed', [source]);
    cluster.assertWaits('renamed', /is on node3, which is down; .*`tsctl volume forget \S+ node3`/);
    await cluster.power(3, 'on');
    assert.deepEqual(cluster.nodesOf('renamed'), [3]);
  });
}

test('scaling back to one replica ends on the original copy, even while its node is down', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', ['db'], { on: 3 });
  await cluster.deploy('db', ['db'], { replicas: 3 });
  assert.deepEqual(cluster.nodesOf('db'), [3, 1, 2]);
  await cluster.power(3, 'off');
  await cluster.deploy('db', ['db']);
  cluster.assertWaits('db', /on node3, which is down/);
  await cluster.power(3, 'on');
  await cluster.deploy('db', ['db'], { replicas: 0 });
  await cluster.deploy('db', ['db'], { replicas: 3 });
  assert.deepEqual(cluster.nodesOf('db'), [3, 1, 2]);
});

for (const source of ['db', '']) {
  test(`a start-first update stops first when the node of volume "${source}" has room for one task`, async (t) => {
    const cluster = await DataCluster.start(t);
    const options = { update: { order: 'START_FIRST' }, task: { reservations: { nanoCpus: 3e9 } } } as const;
    await cluster.deploy('db', [source], { ...options, on: 3 });
    await cluster.deploy('db', [source], { ...options, container: { image: 'new' } });
    assert.deepEqual(cluster.nodesOf('db'), [3]);
    assert.equal(cluster.agent(3).running()[0]?.spec.container.image, 'new');
  });
}

test('a forgotten copy is never used again unless it is adopted', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store } = cluster.sim;
  const copy = { source: 'db', node: 'node3' };
  await cluster.deploy('db', ['db'], { on: 3 });
  await cluster.deploy('db', ['db']);
  await assert.rejects(forgetVolume(store, copy), /in use on node3 by db/);
  await assert.rejects(forgetVolume(store, { ...copy, node: 'node2' }), /has no copy on node2/);
  await cluster.power(3, 'off');
  await forgetVolume(store, copy);
  await cluster.power(3, 'on');
  assert.deepEqual(cluster.copies(), ['db node1 active', 'db node3 stale']);
  await assert.rejects(adoptVolume(store, copy), /in use on node1/);
  await cluster.power(1, 'off');
  cluster.assertWaits('db', /on node1, which is down/);
  await adoptVolume(store, copy);
  await cluster.power(1, 'on');
  assert.deepEqual(cluster.nodesOf('db'), [3]);
  await cluster.setDisk(1, 'db', 'STORAGE_REMOVED');
  assert.deepEqual(cluster.copies(), ['db node3 active']);
});

for (const source of ['db', '/srv/db']) {
  test(`${source} is not recreated after it vanished, until it is forgotten`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [source], { on: 3 });
    cluster.agent(3).disk.states.delete(source);
    for (const { id } of cluster.agent(3).containers.list()) cluster.agent(3).containers.exit(id, 1);
    await cluster.settle();
    cluster.assertWaits('db', /is missing on node3; restore it, or start empty/);
    await forgetVolume(cluster.sim.store, { source, node: 'node3' });
    await cluster.settle();
    assert.deepEqual(cluster.nodesOf('db'), [3]);
  });
}

test('after volume rm a service starts empty, not on a leftover copy', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', ['db'], { on: 3 });
  await cluster.deploy('db', ['db'], { replicas: 2 });
  await cluster.remove('db');
  await cluster.setDisk(3, 'db', 'STORAGE_REMOVED');
  await cluster.deploy('db', ['db']);
  assert.deepEqual(cluster.copies(), ['db node1 active', 'db node2 active']);
  assert.deepEqual(cluster.nodesOf('db'), [2]);
});

test('a task that never created its data pins nothing', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', ['db', '/srv/db'], { on: 3, container: { image: 'unpullable' } });
  await cluster.deploy('db', ['db', '/srv/db'], { on: 2 });
  assert.deepEqual(cluster.copies(), ['/srv/db node2 active', 'db node2 active']);
});

test('data that no service has used is found, and a user chooses between several copies', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.setDisk(3, '/srv/db', 'STORAGE_FOUND');
  await cluster.deploy('bind', ['/srv/db']);
  assert.deepEqual(cluster.nodesOf('bind'), [3]);
  await cluster.setDisk(1, 'db', 'STORAGE_EMPTY');
  for (const node of [2, 3]) await cluster.setDisk(node, 'db', 'STORAGE_USED');
  await cluster.deploy('db', ['db']);
  cluster.assertWaits('db', /volume db is on node2, node3, as separate copies/);
  await adoptVolume(cluster.sim.store, { source: 'db', node: 'node3' });
  await cluster.settle();
  assert.deepEqual(cluster.nodesOf('db'), [3]);
});

test('a global service does not hide the original copy', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.setDisk(3, 'db', 'STORAGE_USED');
  await cluster.deploy('backup', ['db'], { mode: 'GLOBAL', replicas: 0 });
  await cluster.deploy('db', ['db']);
  assert.deepEqual([cluster.nodesOf('backup'), cluster.nodesOf('db')], [[1, 2, 3], [3]]);
});

test('a new leader adopts data where tasks run, without restarting them', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', ['db'], { on: 3 });
  await cluster.setDisk(1, 'db', 'STORAGE_USED');
  const before = cluster.agent(3).running()[0]?.id;
  await cluster.sim.abdicate();
  await cluster.sim.store.update((tx) => tx.remove('VOLUME', 'db'));
  cluster.sim.lead();
  await cluster.settle();
  assert.equal(cluster.agent(3).running()[0]?.id, before);
  assert.deepEqual(cluster.copies(), ['db node1 unassigned', 'db node3 active']);
});

test('data follows a host that rejoins under a new id', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', ['db'], { on: 3 });
  await cluster.deploy('db', ['db']);
  await cluster.power(3, 'off');
  await cluster.sim.store.update((tx) => tx.remove('NODE', 'node3'));
  await cluster.settle();
  cluster.assertWaits('db', /on node3, which was removed from the cluster/);
  await cluster.sim.store.update((tx) => tx.create('NODE', { id: 'rejoined' }));
  cluster.agent(3).nodeId = 'rejoined';
  await cluster.power(3, 'on');
  assert.deepEqual([cluster.nodesOf('db'), cluster.copies()], [[3], ['db node3 active']]);
});

test('network file systems, host files and disposable data pin nothing', async (t) => {
  const cluster = await DataCluster.start(t);
  for (const node of [2, 3]) await cluster.setDisk(node, '/mnt/nfs', 'STORAGE_SHARED');
  const mounts = [
    '/mnt/nfs',
    '/etc/localtime',
    '/var/run/docker.sock',
    '/srv/cache',
    'scratch-{{.Task.ID}}',
    { source: '/srv/static', readOnly: true },
    { source: 'nfs', volumeOptions: { type: 'nfs', device: ':/export' } },
    { source: 'cache', volumeLabels: { 'tallship.disposable': 'true' } },
  ];
  const labels = { 'tallship.disposable': '/srv/cache/' };
  await cluster.deploy('web', mounts, { labels });
  assert.deepEqual(cluster.nodesOf('web'), [2]);
  await cluster.power(2, 'off');
  assert.deepEqual([cluster.nodesOf('web'), cluster.sim.store.view().list('VOLUME')], [[3], []]);
});

test('anonymous volumes hold a task on a healthy node, and go with their service', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('busy', [], { on: 3, replicas: 2 });
  await cluster.deploy('db', [''], { on: 3 });
  await cluster.deploy('db', [''], { replicas: 0 });
  await cluster.deploy('db', ['']);
  assert.deepEqual(cluster.nodesOf('db'), [3]);
  const view = cluster.sim.store.view();
  assert.equal(
    (await planMoves(view, view.list('SERVICE'), 0, reasonsToStay(view)))[0]?.stays,
    'it keeps data in an anonymous volume',
  );
  const watch = cluster.sim.store.watch();
  await cluster.power(3, 'off');
  assert.match(
    JSON.stringify((await watch.next()).value?.events),
    /moved to node1; its anonymous volumes stay on node3/,
  );
  await cluster.power(3, 'on');
  await cluster.deploy('db', ['']);
  assert.deepEqual(cluster.nodesOf('db'), [1]);
  await cluster.remove('db');
  assert.deepEqual(
    cluster.sim.agents.flatMap(({ disk }) => [...disk.anonymousSlots]),
    [],
  );
});

test('a start-first update never runs two tasks on one anonymous volume', async (t) => {
  const cluster = await DataCluster.start(t);
  const options = { update: { order: 'START_FIRST' } } as const;
  await cluster.deploy('db', [''], options);
  const [node = 0] = cluster.nodesOf('db');
  const [before] = cluster.agent(node).running();
  await cluster.sim.update(before?.serviceId ?? '', (spec) => ({ ...spec, task: { ...spec.task, forceUpdate: 99 } }));
  for (let step = 0; step < 500; step += 1) {
    await cluster.sim.clock.advance(10);
    assert.ok(cluster.nodesOf('db').length <= 1);
  }
  assert.equal(cluster.agent(node).running()[0]?.spec.forceUpdate, 99);
});

for (const [kind, mount, path] of [
  ['host', { source: '/srv/app.db' }, '/srv/app.db'],
  ['project', { source: '/home/shop/acme.json', project: { key: 'shop/acme.json' } }, '/projects/shop/acme.json'],
] as const) {
  test(`a ${kind} file pins its task only once it has been written`, async (t) => {
    const cluster = await DataCluster.start(t);
    for (const node of [1, 2, 3]) await cluster.setDisk(node, path, 'STORAGE_SHARED');
    await cluster.deploy('app', [mount]);
    await cluster.setAvailability(cluster.nodesOf('app')[0] ?? 0, 'DRAIN');
    const [node = 0] = cluster.nodesOf('app');
    cluster.agent(node).disk.tracked.add(path);
    await cluster.setDisk(node, path, 'STORAGE_USED');
    await cluster.setAvailability(node, 'DRAIN');
    cluster.assertWaits('app', new RegExp(`tsctl volume move ${path} node\\d`));
  });
}

test('a task waits for its anonymous volumes on a paused or full node, until the node is drained', async (t) => {
  const cluster = await DataCluster.start(t);
  const { memoryBytes } = cluster.sim.store.view().get('NODE', 'node3')?.description.resources ?? assert.fail();
  const task = { reservations: { memoryBytes } };
  await cluster.deploy('db', [''], { on: 3 });
  await cluster.deploy('db', [''], { replicas: 0 });
  await cluster.deploy('large', [], { on: 3, task });
  await cluster.deploy('db', [''], { task });
  cluster.assertWaits('db', /anonymous volumes are on node3, which lacks memory/);
  await cluster.remove('large');
  assert.deepEqual(cluster.nodesOf('db'), [3]);
  await cluster.setAvailability(3, 'PAUSE');
  await cluster.deploy('db', ['']);
  assert.ok(cluster.nodesOf('db').every((node) => node === 3));
  assert.match(JSON.stringify(cluster.sim.store.view().list('TASK')), /volumes are on node3, which is paused/);
  await cluster.setAvailability(3, 'DRAIN');
  assert.deepEqual(cluster.nodesOf('db'), [1]);
});

test('an assignment names the copies that a user has adopted', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', ['data', 'logs'], { on: 3 });
  await cluster.sim.store.update((tx) => adoptCopy(tx, 'data', tx.get('NODE', 'node3') ?? assert.fail()));
  await cluster.deploy('db', ['data', 'logs']);
  assert.deepEqual(cluster.agent(3).running()[0]?.storage?.adopted, ['data']);
});

test('a task does not return from an outage to a project file that was given up', async (t) => {
  const cluster = await DataCluster.start(t);
  const path = '/projects/shop/acme.json';
  await cluster.deploy('app', [{ source: '/home/shop/acme.json', project: { key: 'shop/acme.json' } }], { on: 3 });
  cluster.agent(3).disk.tracked.add(path);
  await cluster.setDisk(3, path, 'STORAGE_USED');
  const task = { ...(cluster.agent(3).running()[0] ?? assert.fail()), endpointIds: [] };
  const facts = (): OutageFacts => new OutageFacts(cluster.sim.store.view());
  await cluster.power(3, 'off');
  assert.deepEqual([facts().pinOf(task)?.source, facts().isIntact(task)], [path, true]);
  await cluster.sim.store.update((tx) => forgetCopy(tx, path, 'node3'));
  assert.equal(facts().isIntact(task), false);
});

test('the generation rises when a move, an adoption or a reset changes the owner, and not otherwise', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store } = cluster.sim;
  const owner = (): unknown[] => [
    store.view().get('VOLUME', 'db')?.ownerNodeId,
    listCopies(store.view())[0]?.generation,
  ];
  await cluster.deploy('db', ['db'], { on: 3 });
  await cluster.deploy('db', ['db']);
  await cluster.power(3, 'off');
  await cluster.power(3, 'on');
  assert.deepEqual(owner(), ['node3', 1]);
  await moveVolume(store, { id: 'm', source: 'db', node: 'node2', from: '', force: false, cancel: false });
  await cluster.settle();
  assert.deepEqual(owner(), ['node2', 2]);
  await cluster.remove('db');
  await adoptVolume(store, { source: 'db', node: 'node3' });
  assert.deepEqual(owner(), ['node3', 3]);
  await forgetVolume(store, { source: 'db', node: 'node3' });
  assert.deepEqual(owner(), ['', 4]);
});

test('the access mode follows the services that mount the volume', async (t) => {
  const cluster = await DataCluster.start(t);
  const modes = (): unknown[] => [...new Set(listCopies(cluster.sim.store.view()).map(({ accessMode }) => accessMode))];
  await cluster.deploy('web', ['uploads'], { replicas: 2 });
  assert.deepEqual(modes(), ['copy-per-node']);
  await cluster.deploy('backup', ['uploads']);
  assert.deepEqual(modes(), ['single-copy']);
  await cluster.remove('backup');
  assert.deepEqual(modes(), ['copy-per-node']);
});

test('a changed report does not rewrite the Node, and goes when the node does', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store } = cluster.sim;
  const node = store.view().get('NODE', 'node3');
  await cluster.setDisk(3, 'db', 'STORAGE_USED');
  assert.deepEqual(cluster.copies(), ['db node3 unassigned']);
  assert.equal(store.view().get('NODE', 'node3'), node);
  await cluster.power(3, 'off');
  await store.update((tx) => tx.remove('NODE', 'node3'));
  await cluster.settle();
  assert.equal(store.view().get('NODE_STORAGE', 'node3'), undefined);
});

test('data that was reported before the upgrade still holds its tasks, even if its node is down', async (t) => {
  const cluster = await DataCluster.start(t, 'mixed');
  await cluster.deploy('db', ['db'], { on: 3 });
  await cluster.setDisk(3, 'old', 'STORAGE_USED');
  await cluster.power(3, 'off');
  await cluster.upgrade();
  await cluster.deploy('db', ['db']);
  await cluster.deploy('app', ['old']);
  cluster.assertWaits('app', /volume old is on node3, which is down/);
  await cluster.power(3, 'on');
  assert.deepEqual([cluster.nodesOf('db'), cluster.nodesOf('app')], [[3], [3]]);
});
