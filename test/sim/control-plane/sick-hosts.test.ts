/** Hosts whose agents answer, but whose disks or runtime do not work. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { describeFailover } from '../../../manager/store/describe-failover.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { groupOf } from '../../../manager/volumes/replication/group.ts';
import { hasFailed } from '../../../proto/model/services/task-status.ts';
import { attachCli } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

const readOnly = 'read-only file system';

function watch(t: TestContext, { sim }: DataCluster): Promise<Notified> {
  return Notified.start(t, sim.store, sim.clock, sim);
}

function rootsOf(notified: Notified): string[] {
  return notified.problems().flatMap(({ kind, object, causedBy }) => (causedBy ? [] : `${kind} ${object}`));
}

function crashTasksOn(cluster: DataCluster, node: number): void {
  const { containers } = cluster.agent(node);
  for (const { id } of containers.list()) containers.exit(id, 1);
}

/** Waits until the database runs on the node, and checks all the while that it has at most one writable copy in use. */
async function untilOn(cluster: ReplicatedCluster, node: number, secondsMax: number): Promise<void> {
  for (let seconds = 0; !cluster.nodesOf('db').includes(node); seconds += 0.1) {
    assert.ok(seconds < secondsMax, `db does not run on node${node}: ${JSON.stringify(cluster.record())}`);
    assert.ok(cluster.rows(node) === undefined || cluster.nodesOf('db').length === 0);
    await cluster.wait(0.1);
  }
  assert.deepEqual(cluster.nodesOf('db'), [node]);
}

test('an update goes around a host without a runtime, which is the only entry until it is repaired', async (t) => {
  const cluster = await DataCluster.start(t);
  const notified = await watch(t, cluster);
  const spec = { replicas: 3, task: { restart: { condition: 'RESTART_NONE' } } } as const;
  await cluster.deploy('web', [], spec);
  cluster.agent(1).faults.break('runtime', 'crun is missing');
  await cluster.deploy('web', [], spec);
  await notified.expect(60_000, ['started host-sick node1']);
  const view = cluster.sim.store.view();
  assert.equal(view.byName('SERVICE', 'web')?.update.state, 'UPDATE_COMPLETED');
  assert.deepEqual([cluster.nodesOf('web').length, cluster.nodesOf('web').includes(1)], [3, false]);
  assert.ok(view.list('TASK').some(({ status }) => status.fault?.kind === 'runtime-broken'));
  assert.ok(!view.list('TASK').some(hasFailed));
  await notified.expectListed(0, ['host-sick node1']);
  const cli = await attachCli(cluster.sim);
  assert.match((await cli.tsctl('node ls')).out, /node1 +Ready \(sick\) +Active/);
  await cli.stop();

  await cluster.deploy('monitor', [], { mode: 'GLOBAL' });
  await notified.expectListed(20_000, ['host-sick node1']);
  cluster.agent(1).faults.repair();
  await notified.expect(60_000, ['ended host-sick node1']);
  assert.deepEqual(cluster.nodesOf('monitor'), [1, 2, 3]);
});

test('an update goes around a host whose runtime hangs, and the task that hung there never stays', async (t) => {
  const cluster = await DataCluster.start(t);
  const notified = await watch(t, cluster);
  await cluster.deploy('web', [], { replicas: 3 });
  cluster.agent(1).faults.hang('runtime');
  await cluster.deploy('web', [], { replicas: 3 });
  await notified.expectListed(120_000, ['host-sick node1']);
  assert.equal(cluster.sim.store.view().byName('SERVICE', 'web')?.update.state, 'UPDATE_COMPLETED');
  const nodes = cluster.nodesOf('web');
  assert.deepEqual([nodes.length, nodes.includes(1)], [3, false]);
  cluster.agent(1).faults.repair();
  await notified.expectListed(60_000, []);
  assert.deepEqual(cluster.nodesOf('web'), nodes);
});

test('a host that can open no file still reports its condition', async (t) => {
  const cluster = await DataCluster.start(t);
  const notified = await watch(t, cluster);
  cluster.agent(1).faults.break('runtime', 'EMFILE');
  await notified.expectListed(16_000, ['host-sick node1']);
  cluster.agent(1).faults.repair();
  await notified.expectListed(15_000, []);
});

for (const fault of ['is read-only', 'hangs']) {
  test(`the condition of a disk that ${fault} outlasts a restart of the agent without a gap`, async (t) => {
    const cluster = await DataCluster.start(t);
    const notified = await watch(t, cluster);
    if (fault === 'hangs') cluster.agent(1).faults.hang('disk');
    else cluster.agent(1).faults.break('disk', readOnly);
    await notified.expectListed(fault === 'hangs' ? 47_000 : 16_000, ['host-sick node1']);
    cluster.agent(1).restart(100);
    for (let step = 0; step < 50; step += 1) await notified.expectListed(100, ['host-sick node1']);
  });
}

test('while the store cannot keep conditions, failures on a sick host keep their restart delay', async (t) => {
  const cluster = await DataCluster.start(t, 'mixed');
  cluster.agent(1).faults.break('runtime', 'crun is missing');
  await cluster.deploy('web', [], { on: 1, task: { restart: { delayMs: 5000 } } });
  assert.equal(cluster.sim.store.view().list('TASK').filter(hasFailed).length, 2);
});

test('a task waits for the sick host that has its anonymous volume', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('cache', [{ source: '' }]);
  const [node = 0] = cluster.nodesOf('cache');
  cluster.agent(node).faults.break('runtime', 'crun is missing');
  crashTasksOn(cluster, node);
  await cluster.settle();
  cluster.assertWaits('cache', /anonymous volumes are on node\d, which is sick/);
});

for (const fault of ['is read-only', 'hangs']) {
  test(`a volume leaves a pool that ${fault}, and the repaired host keeps its last writes`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: auto });
    const notified = await watch(t, cluster);
    await cluster.setAvailability(3, 'PAUSE');
    cluster.write(1, 'late');
    if (fault === 'hangs') cluster.agent(1).faults.hang('pool');
    else cluster.agent(1).faults.break('pool', readOnly);
    await untilOn(cluster, 2, fault === 'hangs' ? 120 : 50);
    await cluster.wait(60);
    const { divergedVolume = '', isAutomatic } = { ...cluster.record().lastFailover };
    assert.deepEqual([isAutomatic, cluster.rows(1), cluster.rows(2)], [true, ['a', 'late'], ['a']]);
    assert.equal(rootsOf(notified)[0], 'host-sick node1');
    cluster.write(2, 'b');
    cluster.agent(1).faults.repair();
    await cluster.wait(30);
    assert.deepEqual(cluster.rows(1, divergedVolume), ['a', 'late']);
    assert.deepEqual([cluster.standbys(), cluster.pool(1).snapshotsOf('data')], [['node1'], [['a', 'b']]]);
  });
}

test('a database stays on a sick host while it runs, and then leaves with all its writes', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { ...auto, 'tallship.copies.interval': '2m' } });
  await cluster.setAvailability(3, 'PAUSE');
  cluster.agent(1).faults.break('runtime', 'crun is missing');
  await cluster.wait(130);
  assert.deepEqual([cluster.nodesOf('db'), cluster.record().ownerLostAtMs], [[1], undefined]);
  cluster.write(1, 'late');
  crashTasksOn(cluster, 1);
  await untilOn(cluster, 2, 40);
  assert.deepEqual([cluster.rows(2), cluster.record().lastFailover?.lostMs], [['a', 'late'], 0]);
});

test('a sick owner that lacks its data sends no snapshots', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  cluster.agent(1).faults.break('runtime', 'crun is missing');
  crashTasksOn(cluster, 1);
  await cluster.wait(20);
  const problemOf = (): string | undefined => groupOf('data', cluster.sim.store.view())?.problem;
  assert.equal(problemOf(), 'sick');
  cluster.agent(1).disk.states.delete('data');
  cluster.agent(1).reportDisk();
  await cluster.wait(1);
  const steps: string[] = [];
  cluster.sim.replicas.beforeStep = ({ type }, host) => {
    if (host === cluster.agent(1)) steps.push(type);
  };
  await cluster.changeLeader();
  await cluster.wait(300);
  assert.deepEqual([problemOf(), steps, cluster.pool(2).snapshotsOf('data')], ['missing', [], [['a']]]);
});

for (const part of ['runtime', 'disk'] as const) {
  test(`a database whose restart hangs on the ${part} leaves, and does not start there after the repair`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: auto });
    await cluster.setAvailability(3, 'PAUSE');
    cluster.agent(1).faults.hang(part);
    crashTasksOn(cluster, 1);
    await untilOn(cluster, 2, 130);
    cluster.agent(1).faults.repair();
    for (let step = 0; step < 200; step += 1) {
      await cluster.wait(0.05);
      assert.deepEqual(cluster.nodesOf('db'), [2]);
    }
  });
}

test('a database that still runs on a bad pool does not fail over to a copy that has become too old', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  for (const node of [2, 3]) await cluster.setAvailability(node, 'PAUSE');
  cluster.agent(1).faults.hang('pool');
  await cluster.wait(600);
  cluster.write(1, 'late');
  await cluster.setAvailability(2, 'ACTIVE');
  await cluster.wait(90);
  assert.deepEqual(cluster.nodesOf('db'), [1]);
  assert.match(cluster.record().failoverError, /max-age/);
  // The end of the task does not make the copy any newer.
  crashTasksOn(cluster, 1);
  await cluster.wait(90);
  assert.deepEqual([cluster.record().promotion, cluster.record().lastFailover], [undefined, undefined]);
  assert.match(cluster.record().failoverError, /max-age/);
});

test('a volume stays if its disk recovers in time, or if all hosts are sick', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  const [task] = cluster.agent(1).running();
  cluster.agent(1).faults.break('pool', readOnly);
  await cluster.wait(16);
  assert.notEqual(cluster.record().ownerLostAtMs, undefined);
  cluster.agent(1).faults.repair();
  await cluster.wait(60);
  for (const { faults } of cluster.sim.agents) faults.break('pool', readOnly);
  await cluster.wait(400);
  assert.deepEqual([cluster.agent(1).running()[0]?.id, cluster.record().promotion], [task?.id, undefined]);
  assert.deepEqual([cluster.standbys(), cluster.pool(2).snapshotsOf('data')], [['node2'], [['a']]]);
});

test('a sick owner that dies is not failed over to a copy that has become too old, and its loss stops growing', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  for (const node of [2, 3]) await cluster.setAvailability(node, 'PAUSE');
  cluster.agent(1).faults.hang('pool');
  await cluster.wait(400);
  cluster.write(1, 'late');
  cluster.agent(1).powerOff();
  await cluster.wait(20);
  await cluster.setAvailability(2, 'ACTIVE');
  await cluster.wait(150);
  assert.deepEqual(cluster.nodesOf('db'), []);
  assert.match(cluster.record().failoverError, /max-age/);
  const { lostMs = 0 } = await cluster.promote({ dryRun: true });
  assert.ok(Number(lostMs) >= 400_000 && Number(lostMs) < 470_000, `${Number(lostMs)}`);
});

test('the loss of a sick owner without a fence ends when the owner dies', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  cluster.agent(1).faults.hang('pool');
  await cluster.wait(150);
  cluster.agent(1).powerOff();
  await cluster.wait(150);
  // Agreeing to the loss does not confirm that the host is off.
  const { phase, lostMs = 0 } = await cluster.promote({ acceptsLoss: true });
  assert.equal(phase, 'PROMOTION_UNCONFIRMED');
  assert.ok(Number(lostMs) >= 150_000 && Number(lostMs) < 200_000, `${Number(lostMs)}`);
});

test('with manual failover and a bad pool, the entry and the command say what a promotion loses', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  const notified = await watch(t, cluster);
  cluster.write(1, 'late');
  cluster.agent(1).faults.break('pool', readOnly);
  await cluster.wait(90);
  const entry = notified.problems().find(({ kind }) => kind === 'volume-unavailable');
  assert.equal(entry?.command, 'tsctl volume promote data');
  assert.match(entry.cause, /loses the writes/);
  crashTasksOn(cluster, 1);
  await cluster.wait(10);
  const cli = await attachCli(cluster.sim);
  t.after(() => cli.stop());
  const listed = await cli.tsctl('volume ls --cluster');
  assert.match(listed.out + listed.err, /volume\s+promote/);
  assert.doesNotMatch(listed.out + listed.err, /forget|volume\s+move/);
  const refused = await cli.tsctl('volume promote data');
  assert.match(refused.err, /lose the writes after[^]*too sick[^]*--force/);
  assert.deepEqual([refused.code, cluster.record().promotion], [1, undefined]);
  const forced = await cli.tsctl('volume promote --force data');
  assert.deepEqual([forced.code, cluster.nodesOf('db'), cluster.rows(2)], [0, [2], ['a']], forced.err);
  assert.match(forced.err, /lost the writes after .* \(\d+s of them\)/);
  assert.doesNotMatch(refused.err + describeFailover(cluster.record().lastFailover ?? assert.fail()), /cut off/);
});

for (const command of ['volume move data node2', 'volume promote data']) {
  test(`with manual failover and working disks, \`${command}\` takes all writes from a sick owner`, async (t) => {
    const cluster = await ReplicatedCluster.create(t);
    const notified = await watch(t, cluster);
    cluster.agent(1).faults.break('runtime', 'crun is missing');
    crashTasksOn(cluster, 1);
    await cluster.wait(60);
    // A container from `tsctl run` can write although no task runs.
    cluster.write(1, 'late');
    const entry = notified.problems().find(({ kind }) => kind === 'volume-unavailable');
    assert.equal(entry?.command, 'tsctl volume move data node2');
    const cli = await attachCli(cluster.sim);
    t.after(() => cli.stop());
    const listed = await cli.tsctl('volume ls --cluster');
    assert.doesNotMatch(listed.out + listed.err, /forget|promote/);
    const { code, err } = await cli.tsctl(command);
    assert.deepEqual([code, cluster.nodesOf('db'), cluster.rows(2)], [0, [2], ['a', 'late']], err);
  });
}

for (const part of ['runtime', 'disk'] as const) {
  test(`a move from a host with a broken ${part} is suggested only if the cluster accepts it`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('db', [{ source: 'data' }]);
    const [node = 0] = cluster.nodesOf('db');
    cluster.agent(node).faults.break(part, 'input/output error');
    crashTasksOn(cluster, node);
    await cluster.sim.clock.advance(60_000);
    const cli = await attachCli(cluster.sim);
    t.after(() => cli.stop());
    const { out } = await cli.tsctl('service ps --no-trunc db');
    assert.match(out, /tsctl doctor/);
    const moved = await cli.tsctl(`volume move data node${(node % 3) + 1}`);
    const isPossible = part === 'runtime';
    assert.deepEqual([out.includes('volume move'), moved.code === 0], [isPossible, isPossible], out + moved.err);
  });
}

test('a sick node is neither a standby nor the target of a move', async (t) => {
  const prepare = async (own: ReplicatedCluster): Promise<void> => {
    own.agent(2).faults.break('runtime', 'crun is missing');
    await own.wait(16);
  };
  const cluster = await ReplicatedCluster.create(t, { prepare });
  assert.deepEqual(cluster.standbys(), ['node3']);
  cluster.agent(3).faults.break('disk', readOnly);
  await cluster.wait(16);
  await assert.rejects(cluster.promote(), /node3 is sick/);
});
