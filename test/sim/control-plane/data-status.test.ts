import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dataListing } from '../../../cli/commands/stack/status/data-status.ts';
import { listData } from '../../../manager/protection/data-status.ts';
import { dataOf } from '../../../manager/volumes/inventory/data-inventory.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { runOn, suggestion } from './cli-cluster.ts';
import { stateDirectory } from './disk.ts';
import { DataCluster, specOf } from './data-cluster.ts';
import { moveVolume } from '../../../manager/api/data/volumes.ts';
import { shownData } from './shown-status.ts';

const queue = { source: '', target: '/queue' };

test('the status asks for no promotion during an automatic failover, and names the failover afterwards', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const view = () => cluster.sim.store.view();
  await cluster.sim.store.update((tx) => {
    for (const { id, spec } of tx.view.list('NODE')) tx.patch('NODE', id, { spec: { ...spec, role: 'MANAGER' } });
  });
  await cluster.power(1, 'off');
  while (view().get('NODE', 'node1')?.status.state === 'READY') await cluster.wait(1);
  assert.equal(view().get('VOLUME', 'data')?.ownerNodeId, 'node1');
  assert.doesNotMatch(String(shownData(cluster.sim.store).map(({ problems }) => problems)), /volume promote/);
  await cluster.wait(60);
  assert.deepEqual(listData(view(), [], 0)[0]?.otherData, ['it failed over from node1, which may have later writes']);
});

test('the status lists the database of a replica that was scaled away', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('db', [queue], { replicas: 2, on: 1 });
  const rows = () => listData(cluster.sim.store.view(), [], 0);
  for (const { source } of rows())
    cluster.agent(1).machine.disk.put(`${stateDirectory}/volumes/${source}/_data/PG_VERSION`, '17');
  await cluster.sim.clock.advance(20_000);
  await cluster.deploy('db', [queue], { replicas: 1, on: 1 });
  assert.deepEqual(
    rows().map(({ slot, hostname }) => `${slot} ${hostname}`),
    ['1 node1', '2 node1'],
  );
});

test('a move lists the copy that it leaves of the volume of a replica that was scaled away', async (t) => {
  const cluster = await DataCluster.start(t);
  const scale = (replicas: number): Promise<void> => cluster.deploy('db', ['data', queue], { replicas });
  await cluster.deploy('db', ['data', queue], { replicas: 2, on: 1 });
  const entries = () =>
    dataOf(cluster.sim.store.view().byName('SERVICE', 'db') ?? assert.fail(), cluster.sim.store.view());
  const name = entries().find(({ anonymous }) => anonymous?.slot === 2)?.source ?? assert.fail();
  cluster.agent(1).disk.rows.set(name, ['kept']);
  await scale(1);
  await moveVolume(cluster.sim.store, {
    id: 'm',
    source: 'data',
    node: 'node2',
    from: '',
    force: false,
    cancel: false,
  });
  await cluster.sim.clock.advance(20_000);
  assert.ok(cluster.copies().includes(`${name} node1 stale`), cluster.copies().join());
  const rows = listData(cluster.sim.store.view(), [], 0);
  const {
    columns: [first],
  } = dataListing(rows, 0);
  assert.deepEqual(
    rows.map((row) => first?.value(row, false)),
    ['data', 'db.1:/queue', 'db.2:/queue'],
  );
  await runOn(cluster.sim, suggestion(rows.at(-1)?.exclusion ?? '', 'service scale'));
  assert.deepEqual([cluster.nodesOf('db'), cluster.agent(2).disk.rows.get(name)], [[2, 2], ['kept']]);
  assert.ok(entries().some(({ source, exclusion }) => source === name && exclusion === ''));
});

test('the status does not call a volume left out if its dump is saved', async (t) => {
  const cluster = await DataCluster.start(t);
  const labels = {
    'tallship.backup.dump': 'dump',
    'tallship.backup.restore': 'load',
    'tallship.backup.exclude': 'data',
  };
  const exclusions = () => listData(cluster.sim.store.view(), [], 0).map(({ exclusion }) => exclusion);
  await cluster.deploy('db', ['data'], { labels });
  assert.deepEqual(exclusions(), ['']);
  await cluster.deploy('db', ['data', 'uploads'], { labels });
  assert.deepEqual(exclusions(), ['service db excludes it, but its dump may have this data', '']);
});

test('the status lists a disposable anonymous volume as soon as its task runs', async (t) => {
  const cluster = await DataCluster.start(t);
  const { store, clock } = cluster.sim;
  await cluster.sim.create(specOf('cache', [queue], { labels: { 'tallship.disposable': 'true' } }));
  while (cluster.nodesOf('cache').length === 0) await clock.advance(50);
  await clock.advance(1000);
  assert.deepEqual(
    listData(store.view(), [], 0).map(({ target }) => target),
    ['/queue'],
  );
});
