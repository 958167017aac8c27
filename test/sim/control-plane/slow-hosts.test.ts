/** Slow is not broken, and a broken part bars only what needs it. The evidence here is wrong, late, or true of all hosts at once. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { hasFailed } from '../../../proto/model/services/task-status.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { attachCli } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

const readOnly = 'read-only file system';

function watch(t: TestContext, { sim }: DataCluster): Promise<Notified> {
  return Notified.start(t, sim.store, sim.clock, sim);
}

function crashTasksOn({ containers }: SimulatedHost): void {
  for (const { id } of containers.list()) containers.exit(id, 1);
}

function create(t: TestContext, maxAge: string, failover = 'auto'): Promise<ReplicatedCluster> {
  const labels = {
    'tallship.failover': failover,
    'tallship.copies.interval': '5s',
    'tallship.failover.max-age': maxAge,
  };
  return ReplicatedCluster.create(t, { labels });
}

/** Writes a row each second wherever the database runs, and returns how many of those rows its owner lacks at the end. */
async function lostRows(cluster: ReplicatedCluster, seconds: number): Promise<number> {
  const rows: string[] = [];
  for (let second = 0; second < seconds; second += 1) {
    for (const node of cluster.nodesOf('db')) {
      rows.push(`row${second}`);
      cluster.write(node, `row${second}`);
    }
    await cluster.wait(1);
  }
  const [owner = assert.fail('the database does not run')] = cluster.nodesOf('db');
  return rows.filter((row) => cluster.rows(owner)?.includes(row) !== true).length;
}

const slowTests = { 'slow once': [32, 12], 'always slow': [100], 'slow now and then': [45, 1, 1, 1, 80, 1, 1, 1, 45] };

for (const [name, seconds] of Object.entries(slowTests))
  for (const failover of ['auto', 'fast'])
    test(`an owner whose pool is ${name} keeps its database and keeps copying, with ${failover} failover`, async (t) => {
      const cluster = await create(t, '15s', failover);
      const [task] = cluster.agent(1).running();
      const left = [...seconds];
      cluster.agent(1).faults.slow('pool', () => 1000 * ((left.length > 1 ? left.shift() : left[0]) ?? 0));
      for (let round = 0; round < 25; round += 1) {
        assert.equal(await lostRows(cluster, 10), 0);
        const copied = cluster.pool(2).snapshotsOf('data').at(-1)?.length ?? 0;
        assert.ok((cluster.rows(1)?.length ?? 0) - copied <= 6, `the copy has ${copied} rows in round ${round}`);
      }
      assert.deepEqual([cluster.agent(1).running()[0]?.id, cluster.record().promotion], [task?.id, undefined]);
    });

for (const [fault, maxAgeSeconds, failsOver] of [
  ['is read-only', 15, true],
  ['is read-only', 300, true],
  ['hangs', 15, false],
  ['hangs', 45, false],
  ['hangs', 60, true],
  ['hangs', 300, true],
] as const)
  test(`a failover from a pool that ${fault} reports all of its loss, and any excess over ${maxAgeSeconds}s`, async (t) => {
    const cluster = await create(t, `${maxAgeSeconds}s`);
    const notified = await watch(t, cluster);
    if (fault === 'hangs') cluster.agent(1).faults.hang('pool');
    else cluster.agent(1).faults.break('pool', readOnly);
    const lost = await lostRows(cluster, 150);
    const { lastFailover, failoverError } = cluster.record();
    assert.equal(lastFailover !== undefined, failsOver);
    if (lastFailover === undefined) return assert.match(failoverError, /max-age/);
    assert.ok(lost > 0 && lost <= Math.ceil(lastFailover.lostMs / 1000), `${lost} rows, ${lastFailover.lostMs} ms`);
    const { cause } = notified.payloads().find(({ kind }) => kind === 'failover') ?? assert.fail();
    assert.equal(cause.includes('although tallship.failover.max-age'), maxAgeSeconds === 15, cause);
  });

for (const phaseSeconds of [0, 5, 10])
  test(`a pool that turns read-only after ${phaseSeconds}s fails over, although the grace period is longer than max-age`, async (t) => {
    const labels = { ...auto, 'tallship.copies.interval': '2s', 'tallship.failover.max-age': '10s' };
    const cluster = await ReplicatedCluster.create(t, { labels });
    await lostRows(cluster, 3 + phaseSeconds);
    cluster.write(1, 'last');
    cluster.agent(1).faults.break('pool', readOnly);
    for (let second = 0; second < 50; second += 1) {
      await cluster.wait(1);
      assert.equal(cluster.record().failoverError, '', `after ${second}s`);
    }
    assert.deepEqual([cluster.nodesOf('db'), cluster.record().lastFailover?.isAutomatic], [[2], true]);
  });

test('a read-only pool does not fail over to a standby that had fallen behind before', async (t) => {
  const cluster = await create(t, '15s');
  cluster.sim.replicas.beforeStep = ({ type }) => assert.notEqual(type, 'receive');
  await lostRows(cluster, 20);
  cluster.agent(1).faults.break('pool', readOnly);
  cluster.sim.replicas.beforeStep = () => undefined;
  assert.equal(await lostRows(cluster, 90), 0);
  assert.match(cluster.record().failoverError, /may lack \d+s of writes, and tallship.failover.max-age is 15s/);
});

test('tasks that write on for long on a pool that reports errors are not failed over to an old copy', async (t) => {
  const cluster = await create(t, '45s');
  cluster.agent(1).faults.break('pool', 'input/output error');
  for (const node of [2, 3]) await cluster.setAvailability(node, 'PAUSE');
  await lostRows(cluster, 200);
  await cluster.setAvailability(2, 'ACTIVE');
  assert.equal(await lostRows(cluster, 90), 0);
  assert.deepEqual(cluster.nodesOf('db'), [1]);
  assert.match(cluster.record().failoverError, /max-age/);
});

test('a short max-age needs no interval label, and shortens the interval of a cluster that copies rarely', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const cli = await attachCli(cluster.sim);
  t.after(() => cli.stop());
  assert.equal(cluster.sim.store.view().cluster()?.spec.copyIntervalMs ?? 30_000, 30_000);
  const { code, err } = await cli.tsctl('volume update --label-add tallship.failover.max-age=18s data');
  assert.equal(code, 0, err);
  for (let round = 0; round < 10; round += 1) {
    await lostRows(cluster, 7);
    const lacking = (cluster.rows(1)?.length ?? 0) - (cluster.pool(2).snapshotsOf('data').at(-1)?.length ?? 0);
    assert.ok(lacking <= 10, `the copy lacks ${lacking} rows in round ${round}`);
  }
});

test('a failover from an owner that is only cut off says how far its writes until the fence may exceed max-age', async (t) => {
  const cluster = await create(t, '30s');
  const notified = await watch(t, cluster);
  cluster.agent(1).cut(true);
  const lost = await lostRows(cluster, 90);
  const seconds = Math.ceil((cluster.record().lastFailover ?? assert.fail()).lostMs / 1000);
  assert.ok(lost > 20 && lost <= seconds, `${lost} rows, ${seconds}s`);
  const { cause } = notified.payloads().find(({ kind }) => kind === 'failover') ?? assert.fail();
  assert.match(cause, new RegExp(`up to ${seconds}s of writes may be lost, although tallship.failover.max-age is 30s`));
});

test('a late promotion by hand counts the writes of a cut-off owner until its fence, and no longer', async (t) => {
  const cluster = await create(t, '5m');
  for (const node of [2, 3]) await cluster.setAvailability(node, 'PAUSE');
  await cluster.label({ 'tallship.copies': '2', 'tallship.failover': 'auto', 'tallship.failover.max-age': '1s' });
  const { clock } = cluster.sim;
  cluster.agent(1).cut(true);
  await cluster.wait(16);
  await cluster.setAvailability(2, 'ACTIVE');
  assert.deepEqual([cluster.nodesOf('db'), (await cluster.promote({ dryRun: true })).isOwnerFenced], [[1], undefined]);
  while (cluster.nodesOf('db').length > 0) await cluster.wait(0.1);
  const fencedAtMs = clock.now();
  await cluster.wait(120);
  const cli = await attachCli(cluster.sim);
  t.after(() => cli.stop());
  const { err } = await cli.tsctl('volume promote data');
  const { snapshotAtMs, lostMs } = cluster.record().lastFailover ?? assert.fail(err);
  const spareMs = snapshotAtMs + lostMs - fencedAtMs;
  assert.ok(spareMs >= 0 && spareMs < 10_000, String(spareMs));
  assert.ok(err.includes(`(${Math.ceil(lostMs / 1000)}s of them)`), err);
});

test('when all pools fail their tests and the standby recovers first, an owner that can still copy keeps its database', async (t) => {
  const cluster = await create(t, '5m');
  for (const { faults } of cluster.sim.agents) faults.slow('pool', () => 3_600_000);
  cluster.agent(2).faults.slow('pool', () => 100_000);
  assert.equal(await lostRows(cluster, 200), 0);
  assert.deepEqual([cluster.nodesOf('db'), cluster.record().promotion], [[1], undefined]);
  assert.ok(cluster.pool(2).snapshotsOf('data').at(-1)?.includes('row190'));
});

test('slow tests on all hosts alert, and bar neither restarts nor copies', async (t) => {
  const cluster = await create(t, '15s');
  const notified = await watch(t, cluster);
  for (const { faults } of cluster.sim.agents)
    for (const part of ['disk', 'pool', 'runtime'] as const) faults.slow(part, () => 40_000);
  await cluster.wait(70);
  crashTasksOn(cluster.agent(1));
  await cluster.wait(15);
  assert.equal(await lostRows(cluster, 60), 0);
  assert.deepEqual([cluster.nodesOf('db'), cluster.record().promotion], [[1], undefined]);
  assert.ok(cluster.pool(2).snapshotsOf('data').at(-1)?.includes('row50'));
  const titles = notified.problems().flatMap(({ kind, title }) => (kind === 'host-sick' ? title : []));
  assert.deepEqual(
    titles.toSorted(),
    [1, 2, 3].map((node) => `node node${node} may be sick, but still takes tasks`),
  );
  for (const { faults } of cluster.sim.agents) faults.repair();
  await cluster.wait(60);
  assert.ok(!notified.problems().some(({ kind }) => kind === 'host-sick'));
});

for (const fault of ['a read-only pool', 'a pool that hangs', 'a dead socket'])
  test(`a database on a plain volume restarts on hosts with ${fault}, is blamed for its crash, and can move`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [{ source: 'data' }]);
    const [node = 0] = cluster.nodesOf('db');
    for (const { faults } of cluster.sim.agents)
      if (fault === 'a pool that hangs') faults.hang('pool');
      else faults.break(fault === 'a dead socket' ? 'socket' : 'pool', 'it fails');
    await cluster.sim.clock.advance(60_000);
    crashTasksOn(cluster.agent(node));
    await cluster.sim.clock.advance(30_000);
    assert.deepEqual(cluster.nodesOf('db'), [node]);
    assert.ok(cluster.sim.store.view().list('TASK').some(hasFailed));
    const cli = await attachCli(cluster.sim);
    t.after(() => cli.stop());
    const other = (node % 3) + 1;
    const { code, err } = await cli.tsctl(`volume move data node${other}`);
    assert.deepEqual([code, cluster.nodesOf('db')], [0, [other]], err);
  });

test('a broken part that a service does not need does not hide the alert for its crashes', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', []);
  const notified = await watch(t, cluster);
  for (const { faults } of cluster.sim.agents) faults.break('pool', readOnly);
  await cluster.sim.clock.advance(60_000);
  for (let tick = 0; tick < 300; tick += 1) {
    cluster.sim.agents.forEach(crashTasksOn);
    await cluster.sim.clock.advance(500);
  }
  const objects = new Set(notified.payloads().map(({ object }) => object));
  assert.ok(objects.has('web'), [...objects].join());
});

test('a task that mounts the Docker socket avoids a host whose socket is dead', async (t) => {
  const cluster = await DataCluster.start(t);
  cluster.agent(1).faults.break('socket', 'its file was deleted');
  await cluster.sim.clock.advance(20_000);
  await cluster.deploy('monitor', [{ type: 'BIND', source: '/var/run/docker.sock' }], { mode: 'GLOBAL' });
  await cluster.deploy('web', [], { mode: 'GLOBAL' });
  assert.deepEqual(
    [cluster.nodesOf('monitor'), cluster.nodesOf('web')],
    [
      [2, 3],
      [1, 2, 3],
    ],
  );
});

test('a database in a bad pool waits for the repair', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  cluster.agent(1).faults.break('pool', readOnly);
  await cluster.wait(20);
  crashTasksOn(cluster.agent(1));
  await cluster.wait(30);
  cluster.assertWaits('db', /on node1, which is sick/);
  cluster.agent(1).faults.repair();
  await cluster.wait(30);
  assert.deepEqual(cluster.nodesOf('db'), [1]);
});

test('a dead socket on every standby does not keep a database from failing over', async (t) => {
  const cluster = await create(t, '5m');
  for (const node of [2, 3]) cluster.agent(node).faults.break('socket', 'its file was deleted');
  await cluster.wait(20);
  cluster.agent(1).powerOff();
  await cluster.wait(60);
  assert.deepEqual(cluster.nodesOf('db'), [2]);
});

test('a runtime that fails on all hosts stops no task, and only delays a restart', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', [], { replicas: 3 });
  const idsOn = (node: number): string[] =>
    cluster
      .agent(node)
      .running()
      .map(({ id }) => id);
  const before = [idsOn(2), idsOn(3)];
  for (const { faults } of cluster.sim.agents) faults.break('runtime', 'crun is missing');
  crashTasksOn(cluster.agent(1));
  await cluster.sim.clock.advance(120_000);
  assert.deepEqual([cluster.nodesOf('web'), idsOn(2), idsOn(3)], [[2, 3], ...before]);
  for (const { faults } of cluster.sim.agents) faults.repair();
  await cluster.sim.clock.advance(30_000);
  assert.equal(cluster.nodesOf('web').length, 3);
});
