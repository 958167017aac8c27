/** Tasks that wait for a decision about their data. The entry's command lists the ways out. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followWay } from '../../remedies/follow-remedy.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { database, on } from './compose.ts';
import { Installation } from './installation.ts';

const postgres = { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] };
const awayFromManager = { placement: { constraints: ['node.hostname!=node1'] } };

/** `db` runs on node2, and may run on node3. Its volume has the row `first`. */
async function start(t: TestContext, file = database({ deploy: awayFromManager })): Promise<Installation> {
  const cluster = await Installation.start(t, 3);
  await cluster.tsctl('node update --availability pause node3');
  await cluster.deploy(file);
  await cluster.tsctl('node update --availability active node3');
  cluster.host(2).disk.rows.set('shop_data', ['first']);
  await cluster.wait(20_000);
  return cluster;
}

function expectRuns(cluster: Installation, number: number, rows: readonly string[] | undefined): Promise<void> {
  const host = cluster.host(number);
  return cluster.eventually(async () => {
    const names = host.running().map(({ serviceName }) => serviceName);
    assert.deepEqual([names, host.disk.rows.get('shop_data')], [['shop_db'], rows]);
  });
}

test('a host that is lost with data that has no other copy', async (t) => {
  const cluster = await start(t);
  cluster.host(2).powerOff();
  await followWay(cluster, 'tasks-failing', 'volume forget', { ends: true });
  await expectRuns(cluster, 3, undefined);
});

test('a host that is lost, and its data that is put on another host by hand', async (t) => {
  const cluster = await start(t);
  cluster.host(2).powerOff();
  cluster.host(3).disk.states.set('shop_data', 'STORAGE_USED');
  await cluster.wait(1000);
  cluster.host(3).disk.rows.set('shop_data', ['restored']);
  await followWay(cluster, 'tasks-failing', 'volume adopt', { ends: true });
  await expectRuns(cluster, 3, ['restored']);
});

test('a service that is to start empty on the host that has the data which was given up', async (t) => {
  const cluster = await start(t, database({ deploy: on('node2') }));
  await cluster.tsctl('service scale shop_db=0');
  await cluster.wait(10_000);
  await cluster.tsctl('volume forget shop_data node2');
  await cluster.tsctl('service scale --detach shop_db=1');
  await followWay(cluster, 'tasks-failing', 'volume rm', { ends: true });
  await expectRuns(cluster, 2, undefined);
});

test('two services whose shared volume turns out to hold a database', async (t) => {
  const server = { image: 'custom', volumes: ['data:/data'], deploy: on('node2') };
  const cluster = await start(t, { services: { db: server, rival: server }, volumes: { data: {} } });
  const { machine, containers } = cluster.host(2);
  machine.disk.put(`${stateDirectory}/volumes/shop_data/_data/PG_VERSION`, '17');
  await cluster.wait(70_000);
  containers.exit(containers.list().find(({ name }) => name.startsWith('shop_db.'))?.id ?? assert.fail(), 1);
  await followWay(cluster, 'tasks-failing', 'service rm', { ends: true });
  await expectRuns(cluster, 2, ['first']);
});

test('a host that is lost with the server of a database on a network file system', async (t) => {
  const data = { driver_opts: { type: 'nfs', device: ':/db', o: 'addr=10.0.2.1' } };
  const cluster = await start(t, { services: { db: { ...postgres, deploy: awayFromManager } }, volumes: { data } });
  cluster.host(2).powerOff();
  await followWay(cluster, 'tasks-failing', 'node rm', { ends: true });
  await expectRuns(cluster, 3, undefined);
});
