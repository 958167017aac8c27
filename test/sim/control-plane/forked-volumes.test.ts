/** The managers return to a state that lacks a volume's failover, as after `cluster recover` or `cluster restore`. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { describeFailover } from '../../../manager/store/describe-failover.ts';
import { markRestored } from '../../../manager/volumes/index.ts';
import { newStandby } from '../../../manager/volumes/replication/state.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { runOn, suggestion } from './cli-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';
import { FakeRepository, RestoreCluster } from './restore-cluster.ts';

interface ForkOptions {
  readonly labels?: Readonly<Record<string, string>>;
  readonly isOnTrial?: boolean;
  readonly isRestored?: boolean;
  /** Whether node 2's disk goes back with the managers. */
  readonly isNewOwnerRestored?: boolean;
  /** Whether node 3 is a standby without a snapshot in the state that the managers go back to. */
  readonly isFirstCopyCut?: boolean;
  /** The nodes that run once the managers have gone back. */
  readonly nodes: readonly number[];
}

interface Fork {
  readonly cluster: ReplicatedCluster;
  /** When node 1 wrote the row `late`, which no other node has. */
  readonly lateAtMs: number;
}

/** In the state that is given up, node 2 takes over without the row `late`, writes `b`, and copies it to node 3. */
async function fork(
  t: TestContext,
  { labels, isOnTrial, isRestored, isNewOwnerRestored, isFirstCopyCut, nodes }: ForkOptions,
): Promise<Fork> {
  const cluster = await ReplicatedCluster.create(t, {
    labels: { 'tallship.copies': isFirstCopyCut ? '2' : '3', 'tallship.copies.interval': '2s', ...labels },
  });
  const { sim } = cluster;
  if (isOnTrial) await sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: formatVersion - 1 }));
  if (isFirstCopyCut) {
    sim.replicas.beforeStep = (step, host) => {
      if (step.type === 'receive' && host === cluster.agent(3)) throw new Error('the transfer was cut');
    };
    await cluster.label({ 'tallship.copies': '3' });
  }
  await cluster.wait(30);
  const saved = await Array.fromAsync(sim.store.capture());
  sim.replicas.beforeStep = undefined;
  const savedPool = structuredClone(cluster.pool(2).replicas);
  const lateAtMs = sim.clock.now();
  cluster.write(1, 'late');
  await cluster.power(1, 'off');
  await cluster.promote({ node: 'node2', isConfirmed: true });
  await cluster.wait(60);
  cluster.write(2, 'b');
  await cluster.wait(10);
  assert.deepEqual([cluster.nodesOf('db'), cluster.pool(3).snapshotsOf('data')], [[2], [['a', 'b']]]);
  await sim.abdicate();
  for (const agent of sim.agents) agent.powerOff();
  await sim.store.restore(ReadableStream.from(saved));
  if (isRestored) await sim.store.update(markRestored);
  if (isNewOwnerRestored) {
    cluster.pool(2).replicas = savedPool;
    cluster.agent(2).disk.states.delete('data');
  }
  sim.lead();
  for (const node of nodes) cluster.agent(node).powerOn();
  await cluster.wait(90);
  return { cluster, lateAtMs };
}

async function entriesOf(t: TestContext, { sim }: ReplicatedCluster): Promise<Notified> {
  const notified = await Notified.start(t, sim.store, sim.clock, sim);
  await sim.clock.advance(15_000);
  return notified;
}

function assertCovered({ cluster, lateAtMs }: Fork): void {
  const { snapshotAtMs, lostMs } = cluster.record().lastFailover ?? assert.fail('no failover');
  assert.ok(snapshotAtMs <= lateAtMs && lateAtMs <= snapshotAtMs + lostMs, `${lateAtMs}: ${snapshotAtMs} + ${lostMs}`);
}

for (const isOnTrial of [false, true])
  for (const owner of ['up', 'down'])
    test(`the loss covers what only the owner has, which is ${owner}${isOnTrial ? ', on trial' : ''}`, async (t) => {
      const forked = await fork(t, { isOnTrial, nodes: owner === 'up' ? [1, 2, 3] : [2, 3] });
      const { cluster } = forked;
      const entries = await entriesOf(t, cluster);
      const plan = await runOn(cluster.sim, 'volume promote --dry-run data node2');
      const { err } = await runOn(cluster.sim, 'volume promote --host-is-off data node2');
      assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
      assertCovered(forked);
      assert.match(
        plan.out + plan.err,
        /any of the writes on node1, because .* diverged .* on other nodes after \d{4}-/,
      );
      if (owner === 'down') await cluster.power(1, 'on');
      await cluster.settle();
      assert.deepEqual(cluster.rows(1, cluster.record().lastFailover?.divergedVolume), ['a', 'late']);
      // A trial stores only the times.
      if (isOnTrial) return;
      await cluster.wait(30);
      const event = describeFailover(cluster.record().lastFailover ?? assert.fail());
      const texts = [err, event, JSON.stringify([entries.payloads(), entries.risks()])];
      for (const text of texts) assert.match(text, /any of the writes on node1/);
      assert.doesNotMatch(texts.join(), /writes after|later writes/);
    });

test('status says that the older copy is in use, and how to keep either copy', async (t) => {
  const { cluster } = await fork(t, { nodes: [1, 2, 3] });
  const entries = await entriesOf(t, cluster);
  const find = () => entries.problems().find(({ kind }) => kind === 'volume-unavailable');
  const { title, cause, command } = find() ?? assert.fail();
  assert.deepEqual(
    [cluster.nodesOf('db'), title, command],
    [[1], 'volume data has diverged from its standby copy', 'tsctl volume promote data'],
  );
  assert.match(cause, /^the copy on node1 stays in use/);
  await runOn(cluster.sim, suggestion(cause, 'volume adopt'));
  await cluster.wait(30);
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(1), find()], [[1], ['a', 'late'], undefined]);
  const { kept } = cluster.record();
  assert.deepEqual(cluster.rows(3, kept.find(({ hostname }) => hostname === 'node3')?.name), ['a', 'b']);
  assert.deepEqual(cluster.pool(3).snapshotsOf('data'), [['a', 'late']]);
});

test('a diverged copy does not count as within max-age', async (t) => {
  const { cluster } = await fork(t, { labels: { ...auto, 'tallship.failover.max-age': '1m' }, nodes: [2, 3] });
  assert.match(cluster.record().failoverError, /may lack \d+s of writes, and tallship.failover.max-age is 60s/);
  assert.equal(cluster.record().lastFailover, undefined);
  const { out } = await runOn(cluster.sim, 'volume ls --cluster -o json');
  assert.match(out, /start on the copy on node2 \(diverged at an unknown time\)/);
});

test('after a restore of the cluster, the loss covers what only the lost owner has', async (t) => {
  const forked = await fork(t, { isRestored: true, nodes: [3] });
  const { cluster } = forked;
  await cluster.sim.store.update((tx) => ['node1', 'node2'].forEach((id) => tx.remove('NODE', id)));
  await cluster.settle();
  await runOn(cluster.sim, 'volume promote --host-is-off data');
  assert.deepEqual(cluster.rows(3), ['a', 'b']);
  assertCovered(forked);
});

test('after a restore of the cluster that finds the new owner, a later loss has its time again', async (t) => {
  const { cluster } = await fork(t, { isRestored: true, nodes: [1, 2, 3] });
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(1)], [[2], ['a', 'late']]);
  await cluster.power(2, 'off');
  const { lostMs, divergedCopyAtMs } = await cluster.promote({ node: 'node3', dryRun: true });
  assert.ok(Number(lostMs) < 30_000 && divergedCopyAtMs === undefined, `${Number(lostMs)}`);
});

test("promoting a diverged copy keeps the standby that has the owner's history", async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    labels: { 'tallship.copies': '3', 'tallship.copies.interval': '2s' },
  });
  const { sim } = cluster;
  await cluster.power(2, 'off');
  cluster.write(1, 'late');
  await cluster.settle();
  const saved = await Array.fromAsync(sim.store.capture());
  await cluster.power(1, 'off');
  await cluster.power(3, 'off');
  await cluster.power(2, 'on');
  await cluster.promote({ node: 'node2', isConfirmed: true });
  await cluster.wait(10);
  // Node 2 has no standby to send to, so this stands for the snapshots of its rounds.
  cluster.write(2, 'b');
  const snapshots = cluster.pool(2).replicas.get('data')?.snapshots ?? assert.fail();
  snapshots.clear();
  snapshots.set(`${Math.floor(sim.clock.now())}-1`, ['a', 'b']);
  await sim.abdicate();
  cluster.agent(2).powerOff();
  await sim.store.restore(ReadableStream.from(saved));
  sim.lead();
  for (const node of [2, 3]) await cluster.power(node, 'on');
  await cluster.wait(60);
  await runOn(sim, 'volume promote --host-is-off data node2');
  await cluster.wait(10);
  const kept = cluster.record().kept.find(({ hostname }) => hostname === 'node3') ?? assert.fail('nothing was kept');
  assert.deepEqual(cluster.rows(3, kept.name), ['a', 'late']);
});

/** Returns a cluster in which node 3 is off and has the only copy of the row `b`, and node 1 has since sent a newer snapshot to node 2. */
async function forkWithLateStandby(
  t: TestContext,
  options: Pick<ForkOptions, 'isOnTrial' | 'labels' | 'isFirstCopyCut'> = {},
): Promise<ReplicatedCluster> {
  const { cluster } = await fork(t, { ...options, nodes: [1, 2], isNewOwnerRestored: true });
  cluster.write(1, 'later');
  await cluster.wait(10);
  assert.deepEqual(cluster.pool(2).snapshotsOf('data'), [['a', 'late', 'later']]);
  return cluster;
}

const keptOnNode3 = (cluster: ReplicatedCluster) =>
  cluster.rows(
    3,
    (cluster.record().kept.find(({ hostname }) => hostname === 'node3') ?? assert.fail('nothing was kept')).name,
  );

for (const isOnTrial of [false, true])
  test(`the owner's newer snapshot does not overwrite a diverged standby${isOnTrial ? ', on trial' : ''}`, async (t) => {
    const cluster = await forkWithLateStandby(t, { isOnTrial });
    await cluster.power(3, 'on');
    await cluster.wait(60);
    assert.deepEqual([cluster.pool(3).snapshotsOf('data'), cluster.record().isOwnerBehind], [[['a', 'b']], true]);
    const { out } = await runOn(cluster.sim, 'volume ls --cluster -o json');
    assert.deepEqual([...new Set(out.match(/start on the copy on \w+/g))], ['start on the copy on node3']);
    await runOn(cluster.sim, 'volume promote data');
    await cluster.settle();
    assert.deepEqual([cluster.nodesOf('db'), cluster.rows(3)], [[3], ['a', 'b']]);
    assert.deepEqual(cluster.rows(1, cluster.record().lastFailover?.divergedVolume), ['a', 'late', 'later']);
  });

test('a move does not overwrite a diverged copy on a node that is no standby', async (t) => {
  const cluster = await forkWithLateStandby(t);
  await cluster.label({ 'tallship.copies': '2' });
  await cluster.sim.store.update((tx) => tx.update('REPLICATION', { ...cluster.record(), cleanups: [] }));
  await cluster.power(3, 'on');
  await runOn(cluster.sim, 'volume move --detach data node3');
  await cluster.wait(60);
  assert.deepEqual([cluster.nodesOf('db'), cluster.pool(3).snapshotsOf('data')], [[1], [['a', 'b']]]);
});

test('a standby whose snapshot the managers never recorded is not overwritten', async (t) => {
  const cluster = await forkWithLateStandby(t);
  await cluster.sim.store.update((tx) => {
    const record = cluster.record();
    const standbys = record.standbys.map((one) => (one.hostname === 'node3' ? newStandby(one) : one));
    tx.update('REPLICATION', { ...record, standbys });
  });
  await cluster.power(3, 'on');
  await cluster.wait(60);
  await runOn(cluster.sim, 'volume adopt data node1');
  await cluster.wait(30);
  assert.deepEqual([keptOnNode3(cluster), cluster.pool(3).snapshotsOf('data')], [['a', 'b'], [['a', 'late', 'later']]]);
});

test('a diverged standby that was given up while it was off is kept as a volume', async (t) => {
  const cluster = await forkWithLateStandby(t);
  await runOn(cluster.sim, 'volume update --label-add tallship.copies=2 data');
  await cluster.wait(30);
  assert.deepEqual(
    cluster.record().cleanups.map(({ action }) => action),
    ['CLEANUP_DELETE_SNAPSHOTS'],
  );
  await cluster.power(3, 'on');
  await cluster.wait(60);
  assert.deepEqual([keptOnNode3(cluster), cluster.pool(3).snapshotsOf('data')], [['a', 'b'], []]);
});

test('a restore of the volume does not overwrite a diverged standby that was off', async (t) => {
  const cluster = await forkWithLateStandby(t);
  const restores = new RestoreCluster(t, cluster, new FakeRepository());
  await restores.backUp();
  await restores.restore({ source: 'data' });
  await cluster.wait(30);
  await cluster.power(3, 'on');
  await cluster.wait(60);
  assert.deepEqual([cluster.pool(3).snapshotsOf('data'), cluster.record().isOwnerBehind], [[['a', 'b']], true]);
  await runOn(cluster.sim, 'volume adopt data node1');
  await cluster.wait(30);
  assert.deepEqual([keptOnNode3(cluster), cluster.pool(3).snapshotsOf('data')], [['a', 'b'], [['a', 'late', 'later']]]);
});

for (const steps of [
  ['volume update --label-add tallship.copies=2 data', 'volume move data node2'],
  ['volume move data node2', 'volume update --label-add tallship.copies=2 data'],
])
  test(`a diverged standby that was off is kept after ${steps.join(' and ')}`, async (t) => {
    const cluster = await forkWithLateStandby(t);
    for (const step of steps) {
      await runOn(cluster.sim, step);
      await cluster.wait(30);
    }
    assert.deepEqual([cluster.nodesOf('db'), cluster.standbys()], [[2], ['node1']]);
    await cluster.power(3, 'on');
    await cluster.wait(60);
    assert.deepEqual([keptOnNode3(cluster), cluster.pool(3).snapshotsOf('data')], [['a', 'b'], []]);
  });

test('a node that was a standby only in the lost state keeps its copy when it becomes one again', async (t) => {
  const cluster = await forkWithLateStandby(t, { labels: { 'tallship.copies': '2' } });
  await runOn(cluster.sim, 'volume move data node2');
  await cluster.power(3, 'on');
  await cluster.label({ 'tallship.copies': '3' });
  await cluster.wait(60);
  assert.deepEqual([keptOnNode3(cluster), cluster.pool(3).snapshotsOf('data')], [['a', 'b'], [['a', 'late', 'later']]]);
});

for (const isOnTrial of [false, true])
  for (const way of ['a move', 'a restore', 'a failed move'])
    test(`a host that is not listed keeps its copy in ${way} to it${isOnTrial ? ', on trial' : ''}`, async (t) => {
      const cluster = await forkWithLateStandby(t, { isOnTrial, labels: { 'tallship.copies': '2' } });
      const restores = new RestoreCluster(t, cluster, new FakeRepository());
      await restores.backUp();
      // The volume's generation catches up with that of the lost state.
      await runOn(cluster.sim, 'volume move data node2');
      await cluster.power(3, 'on');
      if (way === 'a failed move') cluster.pool(3).imageError = 'the registry is down';
      if (way === 'a restore') await restores.restore({ source: 'data', node: 'node3' });
      else await runOn(cluster.sim, 'volume move --detach data node3');
      await cluster.wait(90);
      if (way === 'a failed move')
        assert.deepEqual([cluster.nodesOf('db'), cluster.pool(3).snapshotsOf('data')], [[2], [['a', 'b']]]);
      else assert.deepEqual([cluster.nodesOf('db'), keptOnNode3(cluster)], [[3], ['a', 'b']]);
    });

test('a standby whose first copy was incomplete in the restored state is not overwritten', async (t) => {
  const cluster = await forkWithLateStandby(t, { isFirstCopyCut: true });
  await runOn(cluster.sim, 'volume move data node2');
  await cluster.power(3, 'on');
  await cluster.wait(90);
  assert.deepEqual([cluster.pool(3).snapshotsOf('data'), cluster.record().isOwnerBehind], [[['a', 'b']], true]);
  await runOn(cluster.sim, 'volume adopt data node2');
  await cluster.wait(30);
  assert.deepEqual([keptOnNode3(cluster), cluster.pool(3).snapshotsOf('data')], [['a', 'b'], [['a', 'late', 'later']]]);
});

test('a first copy that arrives but is never recorded has not diverged', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { 'tallship.copies.interval': '2s' } });
  await runOn(cluster.sim, 'volume move data node2');
  await cluster.wait(30);
  cluster.write(2, 'b');
  cluster.sim.replicas.afterStep = (step, host) => {
    if (step.type === 'receive' && host === cluster.agent(3)) host.powerOff();
  };
  await cluster.label({ 'tallship.copies': '3' });
  await cluster.wait(10);
  cluster.sim.replicas.afterStep = undefined;
  assert.deepEqual(cluster.pool(3).snapshotsOf('data'), [['a', 'b']]);
  cluster.write(2, 'c');
  await cluster.wait(10);
  await cluster.power(3, 'on');
  await cluster.wait(60);
  assert.deepEqual([cluster.pool(3).snapshotsOf('data'), cluster.record().kept], [[['a', 'b', 'c']], []]);
});

for (const way of ['promotion', 'restore'])
  test(`a former owner that was off during a ${way} keeps what it received in the lost state`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: { 'tallship.copies.interval': '2s' } });
    const { sim } = cluster;
    const restores = new RestoreCluster(t, cluster, new FakeRepository());
    await restores.backUp();
    const saved = await Array.fromAsync(sim.store.capture());
    const savedPool = structuredClone(cluster.pool(2).replicas);
    await runOn(sim, 'volume move data node2');
    cluster.write(2, 'b');
    await cluster.wait(30);
    assert.deepEqual([cluster.rows(1), cluster.pool(1).snapshotsOf('data')], [undefined, [['a', 'b']]]);
    await sim.abdicate();
    for (const agent of sim.agents) agent.powerOff();
    await sim.store.restore(ReadableStream.from(saved));
    cluster.pool(2).replicas = savedPool;
    cluster.agent(2).disk.states.delete('data');
    sim.lead();
    for (const node of [2, 3]) cluster.agent(node).powerOn();
    await cluster.wait(90);
    if (way === 'promotion') await runOn(sim, 'volume promote --host-is-off data');
    else await restores.restore({ source: 'data', node: 'node3' });
    await cluster.power(1, 'on');
    await cluster.wait(60);
    const kept = cluster.record().kept.find(({ hostname }) => hostname === 'node1') ?? assert.fail('nothing was kept');
    assert.deepEqual(cluster.rows(1, kept.name), ['a', 'b']);
  });

test('a standby that was off during a move and a restore has not diverged', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { 'tallship.copies': '3' } });
  const restores = new RestoreCluster(t, cluster, new FakeRepository());
  await restores.backUp();
  cluster.write(1, 'b');
  await cluster.wait(40);
  await cluster.power(3, 'off');
  await runOn(cluster.sim, 'volume move data node2');
  await restores.restore({ source: 'data' });
  await cluster.power(3, 'on');
  await cluster.wait(60);
  assert.deepEqual([cluster.pool(3).snapshotsOf('data'), cluster.record().kept], [[['a']], []]);
});

test('the target of a move that fails at its last step has not diverged', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  cluster.sim.replicas.beforeStep = ({ type }) => {
    if (type === 'seal') throw new Error('the volume has changed');
  };
  await runOn(cluster.sim, 'volume move --detach data node3');
  await cluster.wait(60);
  const { kept, cleanups } = cluster.record();
  assert.deepEqual([cluster.nodesOf('db'), cluster.standbys(), kept, cleanups], [[1], ['node2'], [], []]);
  assert.ok((cluster.sim.store.view().get('VOLUME', 'data')?.generation ?? 0) > 2);
});

test("a restore onto a lost owner's standby keeps its copy once", async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  const restores = new RestoreCluster(t, cluster, new FakeRepository());
  await restores.backUp();
  await cluster.wait(90);
  await cluster.power(1, 'off');
  await restores.restore({ source: 'data', node: 'node2' });
  await cluster.wait(60);
  assert.deepEqual([cluster.standbys(), cluster.record().kept.map(({ hostname }) => hostname)], [['node3'], ['node2']]);
});

test('a standby that is off when a trial is finished keeps a diverged copy through a later restore', async (t) => {
  const cluster = await forkWithLateStandby(t, { isOnTrial: true });
  await cluster.sim.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  const restores = new RestoreCluster(t, cluster, new FakeRepository());
  await restores.backUp();
  await restores.restore({ source: 'data' });
  await cluster.power(3, 'on');
  await cluster.wait(60);
  assert.deepEqual([cluster.pool(3).snapshotsOf('data'), cluster.record().isOwnerBehind], [[['a', 'b']], true]);
});

test('a standby that returns with an older disk after a restore has not diverged', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  const restores = new RestoreCluster(t, cluster, new FakeRepository());
  await restores.backUp();
  const olderPool = structuredClone(cluster.pool(2).replicas);
  cluster.write(1, 'b');
  await cluster.wait(40);
  await cluster.power(2, 'off');
  cluster.pool(2).replicas = olderPool;
  await restores.restore({ source: 'data' });
  cluster.sim.replicas.beforeStep = (step) => {
    if (step.type !== 'receive') return;
    // An agent saves the generation before it receives any data.
    (olderPool.get('data') ?? assert.fail()).generation = step.volume.generation;
    cluster.sim.replicas.beforeStep = undefined;
    throw new Error('the transfer was cut');
  };
  await cluster.power(2, 'on');
  await cluster.wait(60);
  assert.equal(cluster.sim.replicas.beforeStep, undefined);
  assert.deepEqual([cluster.standbys(), cluster.record().isOwnerBehind, cluster.record().kept], [['node2'], false, []]);
});

test('promoting a newer standby keeps the diverged one', async (t) => {
  const cluster = await forkWithLateStandby(t);
  await cluster.power(1, 'off');
  // The lost state had further changes of owner.
  (cluster.pool(3).replicas.get('data') ?? assert.fail()).generation += 2;
  await cluster.power(3, 'on');
  await cluster.wait(60);
  await runOn(cluster.sim, 'volume promote --host-is-off data');
  await cluster.wait(30);
  assert.deepEqual(cluster.pool(3).snapshotsOf('data'), [['a', 'late', 'later']]);
  assert.deepEqual(
    [cluster.rows(2), keptOnNode3(cluster)],
    [
      ['a', 'late', 'later'],
      ['a', 'b'],
    ],
  );
});

test('the volume of the node that took over in the lost state can be adopted with its last writes', async (t) => {
  const { cluster } = await fork(t, { nodes: [1, 2, 3] });
  cluster.write(2, 'uncopied');
  await runOn(cluster.sim, 'service scale --detach db=0');
  await cluster.settle();
  await runOn(cluster.sim, 'volume adopt data node2');
  await runOn(cluster.sim, 'service scale --detach db=1');
  await cluster.wait(30);
  assert.deepEqual(
    [cluster.nodesOf('db'), cluster.rows(2), cluster.rows(1)],
    [[2], ['a', 'b', 'uncopied'], ['a', 'late']],
  );
});

test('a snapshot of a removed volume with the same name does not stop replication', async (t) => {
  const snapshots = new Map([['1-1', ['removed']]]);
  const cluster = await ReplicatedCluster.create(t, {
    labels: { 'tallship.copies': '3' },
    prepare: (early) => early.pool(2).replicas.set('data', { generation: 5, snapshots }),
  });
  await cluster.wait(60);
  assert.deepEqual([cluster.pool(2).snapshotsOf('data'), cluster.record().kept], [[['a']], []]);
});

test('the first move of a volume without a generation makes no standby diverge', async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    labels: { 'tallship.copies': '3' },
    prepare: ({ sim }) => sim.store.update((tx) => tx.patch('VOLUME', 'data', { generation: 0 })),
  });
  await cluster.wait(60);
  cluster.write(1, 'b');
  await runOn(cluster.sim, 'volume move data node2');
  await cluster.wait(60);
  assert.deepEqual([cluster.nodesOf('db'), cluster.pool(3).snapshotsOf('data')], [[2], [['a', 'b']]]);
});
