import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adoptCopy, forgetCopy, markRestored, markRolledBack } from '../../../manager/volumes/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { runOn, suggestion } from './cli-cluster.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';
import { stateDirectory } from './disk.ts';
import { shownTasks } from './shown-status.ts';

const never = new Promise(() => undefined);
const often = { 'tallship.copies.interval': '2s' };

function startsOf({ sim }: ReplicatedCluster): number {
  return sim.tasks(sim.store.view().byName('SERVICE', 'db')?.id ?? '').length;
}

test('an existing volume is converted with one stop, copied at each interval, and cleaned up when turned off', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  assert.deepEqual([cluster.nodesOf('db'), startsOf(cluster), cluster.standbys()], [[1], 2, ['node2']]);
  assert.deepEqual([cluster.copies(), [...cluster.pool(2).images]], [['data node1 active'], ['app']]);
  cluster.write(1, 'b');
  await cluster.changeLeader();
  await cluster.wait(20);
  assert.deepEqual(cluster.pool(2).snapshotsOf('data'), [['a']]);
  await cluster.wait(10);
  for (const node of [1, 2]) assert.deepEqual(cluster.pool(node).snapshotsOf('data'), [['a', 'b']]);
  await cluster.label({});
  assert.deepEqual([cluster.sim.store.view().count('REPLICATION'), startsOf(cluster)], [0, 2]);
  assert.deepEqual([cluster.pool(1).replicas.size, cluster.pool(2).replicas.size, cluster.rows(1)], [0, 0, ['a', 'b']]);
});

test('a conversion ends if a task does not stop', async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    prepare: (one) => t.mock.method(one.agent(1).containers, 'signal', () => undefined),
  });
  await cluster.wait(140);
  assert.equal(cluster.record().convertingNodeId, '');
  assert.match(cluster.record().error, /task \w+ of service db does not stop; the next attempt is in an hour/);
});

test('a conversion survives a new leader, and one that fails does not stop the service again', async (t) => {
  const resumed = await ReplicatedCluster.create(t, {
    prepare(cluster) {
      cluster.sim.replicas.beforeStep = (step) => {
        if (step.type !== 'convert' || !step.isFinal) return;
        cluster.sim.replicas.beforeStep = undefined;
        void cluster.changeLeader();
      };
    },
  });
  await resumed.settle();
  assert.deepEqual([resumed.nodesOf('db'), resumed.standbys()], [[1], ['node2']]);
  const failed = await ReplicatedCluster.create(t, {
    prepare({ sim }) {
      sim.replicas.beforeStep = (step) => assert.ok(step.type !== 'convert' || !step.isFinal, 'the disk is full');
    },
  });
  await failed.wait(65);
  assert.deepEqual([failed.nodesOf('db'), startsOf(failed)], [[1], 2]);
  assert.match(failed.record().error, /node1: the disk is full; the next attempt is in an hour/);
});

test('a conversion waits for a backup that reads the volume, and a failed one is repeated after a minute', async (t) => {
  let outcome = 'busy';
  const cluster = await ReplicatedCluster.create(t, {
    prepare({ sim: { replicas } }) {
      const run = replicas.steps.run.bind(replicas.steps);
      replicas.beforeStep = ({ type }) => assert.ok(type !== 'convert' || outcome !== 'full', 'the disk is full');
      t.mock.method(replicas.steps, 'run', (async (call, signal) =>
        call.step.type === 'convert' && outcome === 'busy'
          ? { isBusy: true }
          : run(call, signal)) satisfies typeof run);
    },
  });
  assert.match(cluster.record().error, /after the backup that is reading it/);
  outcome = 'full';
  await cluster.wait(15);
  outcome = 'fine';
  await cluster.wait(35);
  assert.match(cluster.record().error, /the disk is full; the next attempt is in a minute/);
  assert.equal(startsOf(cluster), 1);
  await cluster.wait(40);
  assert.deepEqual([startsOf(cluster), cluster.standbys()], [2, ['node2']]);
});

test('a new leader reports no error while the agents reconnect, and goes on as soon as they have', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: often });
  const { steps } = cluster.sim.replicas;
  const cut = t.mock.method(steps, 'run', () => Promise.reject(new AppError('nodeDisconnected', 'not connected')));
  await cluster.changeLeader();
  await cluster.label({ ...often, 'tallship.copies': '3' });
  cluster.write(1, 'b');
  await cluster.wait(20);
  const { error, shortage, standbys } = cluster.record();
  assert.deepEqual([error, shortage, standbys[0]?.error], ['', '', '']);
  cut.mock.restore();
  await cluster.wait(2);
  for (const node of [2, 3]) assert.deepEqual(cluster.pool(node).snapshotsOf('data'), [['a', 'b']]);
});

test('volumes that are used together are copied at their shortest interval', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { volumes: ['data', 'wal'] });
  await cluster.label({ ...often, 'tallship.copies': '2' }, ['wal']);
  cluster.write(1, 'b');
  await cluster.wait(3);
  assert.deepEqual(cluster.pool(2).snapshotsOf('data'), [['a', 'b']]);
});

test('a standby that fails to get its first copy is replaced after a minute', async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    prepare(one) {
      one.sim.replicas.beforeStep = ({ type }, host) => assert.ok(type !== 'receive' || host !== one.agent(2));
    },
  });
  await cluster.wait(50);
  assert.deepEqual(cluster.standbys(), []);
  await cluster.wait(15);
  assert.deepEqual(cluster.standbys(), ['node3']);
});

test('a standby is a node on which the service could run, and the record says why there is none', async (t) => {
  const cluster = await ReplicatedCluster.create(t, {
    spec: { task: { placement: { constraints: ['node.hostname!=node2'] } } },
    prepare: (one) => void (one.pool(3).obstacle = 'the kernel has no btrfs'),
  });
  assert.match(
    cluster.record().shortage,
    /db cannot run on node2, which does not match.*; node3: the kernel has no btrfs/,
  );
  assert.equal(startsOf(cluster), 2);
  cluster.pool(3).obstacle = undefined;
  await cluster.wait(32);
  assert.deepEqual([cluster.standbys(), cluster.record().shortage, startsOf(cluster)], [['node3'], '', 2]);
});

test('a reboot replaces no copy, a long outage does, and the returning node deletes its own', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  await cluster.power(2, 'off');
  await cluster.wait(280);
  assert.deepEqual([cluster.standbys(), cluster.pool(3).replicas.size], [['node2'], 0]);
  await cluster.wait(25);
  assert.deepEqual(cluster.standbys(), ['node3']);
  await cluster.power(2, 'on');
  assert.deepEqual([cluster.pool(2).replicas.size, cluster.record().cleanups], [0, []]);
});

test('the copy on a drained or removed node stays until its replacement is complete', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  const { replicas, store } = cluster.sim;
  const transfer = Promise.withResolvers<void>();
  replicas.beforeStep = ({ type }) => type === 'receive' && transfer.promise;
  await cluster.setAvailability(2, 'DRAIN');
  assert.deepEqual([cluster.standbys(), cluster.pool(2).snapshotsOf('data')], [['node2'], [['a']]]);
  transfer.resolve();
  await cluster.settle();
  assert.deepEqual([cluster.standbys(), cluster.pool(2).replicas.size], [['node3'], 0]);
  await cluster.setAvailability(2, 'ACTIVE');
  await cluster.power(3, 'off');
  await store.update((tx) => tx.remove('NODE', 'node3'));
  await cluster.settle();
  assert.deepEqual([cluster.standbys(), cluster.record().cleanups], [['node2'], []]);
});

test('a failed transfer records nothing, backs off and leaves no snapshots, and a stuck node delays no other', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { ...often, 'tallship.copies': '3' } });
  const before = cluster.record().standbys[0]?.snapshot;
  const isFull: boolean[] = [];
  cluster.sim.replicas.beforeStep = (step, host) => {
    if (step.type !== 'receive' || host !== cluster.agent(2)) return;
    isFull.push(step.parent === undefined);
    cluster.write(1, 'b');
    throw new Error('the pool is full');
  };
  cluster.write(1, 'b');
  await cluster.wait(30);
  assert.deepEqual(cluster.record().standbys[0]?.snapshot?.id, before?.id);
  assert.equal(cluster.record().standbys[0]?.error, 'node2: the pool is full');
  assert.deepEqual(isFull, [false, false, true, false, false]);
  assert.equal(cluster.pool(1).snapshotsOf('data').length, 2);
  cluster.sim.replicas.beforeStep = ({ type }, host) => type === 'receive' && host === cluster.agent(2) && never;
  await cluster.settle();
  cluster.write(1, 'last');
  await cluster.settle();
  assert.equal(cluster.pool(3).snapshotsOf('data').at(-1)?.at(-1), 'last');
});

test('a standby can be promoted if the owner that was rolled back is also sick', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: often });
  const { machine, faults, containers } = cluster.agent(1);
  const path = `${stateDirectory}/volumes/data/basis`;
  const [pool, basis = ''] = [structuredClone(cluster.pool(1).replicas), machine.disk.read(path)];
  cluster.write(1, 'b');
  await cluster.settle();
  cluster.pool(1).replicas = pool;
  machine.disk.put(path, basis);
  await cluster.settle();
  faults.break('runtime', 'crun is missing');
  for (const { id } of containers.list()) containers.exit(id, 1);
  await cluster.wait(60);
  await runOn(cluster.sim, 'volume promote --force data');
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
});

for (const lost of ['data', 'wal'])
  test(`a sick owner that has lost the volume ${lost} of a group takes no snapshot, and a standby can be promoted`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: often, volumes: ['data', 'wal'] });
    const { disk, faults } = cluster.agent(1);
    await cluster.power(1, 'off');
    disk.states.delete(lost);
    faults.break('runtime', 'crun is missing');
    const steps: string[] = [];
    cluster.sim.replicas.beforeStep = ({ type }) => void steps.push(type);
    await cluster.power(1, 'on');
    await cluster.wait(60);
    assert.ok(!steps.includes('snapshot'), steps.join());
    await runOn(cluster.sim, 'volume promote --force data');
    assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a']]);
  });

test('an owner that was rolled back overwrites no copy, which can be promoted or is kept by adopt', async (t) => {
  for (const choice of ['promote', 'adopt']) {
    const cluster = await ReplicatedCluster.create(t, { labels: often });
    const { disk } = cluster.agent(1).machine;
    const path = `${stateDirectory}/volumes/data/basis`;
    const [pool, basis = ''] = [structuredClone(cluster.pool(1).replicas), disk.read(path)];
    cluster.write(1, 'b');
    await cluster.settle();
    cluster.pool(1).replicas = pool;
    disk.put(path, basis);
    cluster.agent(1).disk.rows.set('data', ['a', 'other']);
    await cluster.settle();
    assert.match(cluster.record().error, /volume data on node1 lacks writes of its standby copy/);
    assert.deepEqual(cluster.pool(2).snapshotsOf('data'), [['a', 'b']]);
    await cluster.wait(60);
    assert.doesNotMatch(cluster.record().error, /tsctl/);
    const { out } = await runOn(cluster.sim, 'volume ls --cluster -o json');
    await runOn(cluster.sim, suggestion(out, `volume ${choice}`));
    await cluster.wait(10);
    // The database went on writing during that minute.
    if (choice === 'promote') assert.ok((cluster.record().lastFailover?.lostMs ?? 0) > 60_000);
    const [owner, other] = choice === 'promote' ? [2, 1] : [1, 2];
    const [current, kept] = choice === 'promote' ? ['a,b', 'a,other'] : ['a,other', 'a,b'];
    assert.deepEqual(
      [cluster.nodesOf('db'), cluster.rows(owner)?.join(), cluster.record().error],
      [[owner], current, ''],
    );
    assert.equal(cluster.rows(other, cluster.record().kept[0]?.name)?.join(), kept);
    assert.equal(cluster.standbys().length, 1);
  }
});

test('the copy of a missing volume stays, even without the label, and becomes a volume when the user starts empty', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: often });
  await cluster.power(1, 'off');
  cluster.agent(1).disk.states.delete('data');
  await cluster.power(1, 'on');
  await cluster.label({});
  assert.deepEqual(cluster.pool(2).snapshotsOf('data'), [['a']]);
  assert.equal((await cluster.promote({ dryRun: true })).phase, 'PROMOTION_FENCING');
  await cluster.sim.store.update((tx) => forgetCopy(tx, 'data', 'node1'));
  await cluster.wait(10);
  const kept = /^data-diverged-node2-\S+/m.exec(cluster.copies().join('\n'))?.[0];
  assert.deepEqual([cluster.rows(2, kept), cluster.pool(2).replicas.size], [['a'], 0]);
});

for (const choice of ['promotes the standby', 'adopts the older copy']) {
  test(`the volume of a restored host waits, and the newer rows survive when the user ${choice}`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: often });
    const { store } = cluster.sim;
    cluster.write(1, 'b');
    await cluster.wait(10);
    await cluster.power(1, 'off');
    const owner = store.view().nodesWithHostname('node1')[0] ?? assert.fail();
    await store.update((tx) => markRolledBack(tx, owner.id));
    await cluster.power(1, 'on');
    cluster.write(1, 'must not be sent');
    await cluster.wait(30);
    assert.deepEqual([cluster.nodesOf('db'), cluster.copies()], [[], ['data node1 outdated']]);
    assert.match(JSON.stringify(shownTasks(store)), /older copy.*volume promote.*volume adopt data node1/);
    const isPromoted = choice === 'promotes the standby';
    await (isPromoted ? cluster.promote() : store.update((tx) => adoptCopy(tx, 'data', owner)));
    await cluster.wait(30);
    const newer = isPromoted ? 'data' : /^data-diverged-node2-\S+/m.exec(cluster.copies().join('\n'))?.[0];
    assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2, newer)], [[isPromoted ? 2 : 1], ['a', 'b']]);
  });
}

test('removing a volume removes its copies, and a new one of that name inherits none', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: often });
  await cluster.remove('db');
  assert.deepEqual(cluster.standbys(), ['node2']);
  await cluster.power(2, 'off');
  await cluster.setAvailability(3, 'DRAIN');
  await cluster.setDisk(1, 'data', 'STORAGE_REMOVED');
  await cluster.deploy('db', ['data']);
  await cluster.label({ 'tallship.copies': '2' });
  await cluster.power(1, 'off');
  await cluster.power(2, 'on');
  await assert.rejects(cluster.promote({ isConfirmed: true }), /no node has a complete standby copy/);
  assert.equal(cluster.pool(2).replicas.size, 0);
  await cluster.power(1, 'on');
  await cluster.wait(10);
  assert.deepEqual([cluster.standbys(), cluster.pool(2).snapshotsOf('data')], [['node2'], [[]]]);
});

test('removing a volume whose data was lost earlier keeps its copy as a volume', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  await cluster.remove('db');
  cluster.agent(1).inAgent(({ volumes }) => void t.mock.method(volumes, 'isUnmounted', () => true));
  cluster.agent(1).reportDisk();
  await cluster.wait(15);
  assert.deepEqual(cluster.copies(), ['data node1 missing']);
  await cluster.setDisk(1, 'data', 'STORAGE_REMOVED');
  assert.deepEqual(cluster.rows(2, /^data-diverged-node2-\S+/.exec(cluster.copies().join())?.[0]), ['a']);
});

test('after a restore of the cluster, replication goes on from what the disks hold', async (t) => {
  for (const isOwnerLost of [false, true]) {
    const cluster = await ReplicatedCluster.create(t, { labels: often });
    const { sim } = cluster;
    const saved = cluster.record();
    cluster.write(1, 'b');
    await cluster.settle();
    await sim.abdicate();
    if (isOwnerLost) cluster.agent(1).powerOff();
    await sim.store.update((tx) => tx.put('REPLICATION', saved));
    await sim.store.update(markRestored);
    sim.lead();
    await cluster.wait(10);
    if (isOwnerLost) {
      await assert.rejects(cluster.promote({ isConfirmed: true }), /not known which copy of volume data is the newest/);
      await sim.store.update((tx) => tx.remove('NODE', 'node1'));
      await cluster.settle();
      await cluster.promote({ isConfirmed: true });
    } else cluster.write(1, 'c');
    await cluster.settle();
    if (isOwnerLost) assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
    else assert.deepEqual(cluster.pool(2).snapshotsOf('data'), [['a', 'b', 'c']]);
  }
});
