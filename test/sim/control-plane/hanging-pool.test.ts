/** How soon a database leaves a pool that hangs, with the lease and the copy interval of a new cluster. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { sleep } from '../../../proto/base/index.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

async function create(t: TestContext, interval = '2s'): Promise<ReplicatedCluster> {
  const cluster = await ReplicatedCluster.create(t, {
    labels: { ...auto, 'tallship.copies.interval': interval },
    prepare: ({ sim }) =>
      sim.store.update((tx) => {
        const { spec } = tx.get('CLUSTER', 'c') ?? assert.fail();
        tx.patch('CLUSTER', 'c', { spec: { ...spec, standbyRenewal: true } });
      }),
  });
  await cluster.wait(20);
  return cluster;
}

/** Returns the seconds until the database runs on node 2. It must never run twice. */
async function secondsUntilMoved(cluster: ReplicatedCluster): Promise<number> {
  for (let tenths = 0; tenths < 1000; tenths += 1) {
    const nodes = cluster.nodesOf('db');
    assert.ok(nodes.length < 2);
    if (nodes[0] === 2) return tenths / 10;
    await cluster.wait(0.1);
  }
  return Infinity;
}

for (const [name, phaseSeconds, isBusy] of [
  ['a busy', 0, true],
  ['a busy', 7.3, true],
  ['an idle', 11.9, false],
] as const)
  test(`${name} database runs on its standby within 37 s of a hang that begins after ${phaseSeconds}s`, async (t) => {
    const cluster = await create(t);
    await cluster.wait(phaseSeconds);
    if (isBusy) cluster.write(1, 'late');
    cluster.agent(1).faults.hang('pool');
    const seconds = await secondsUntilMoved(cluster);
    assert.ok(seconds > 30 && seconds < 37, `${seconds}s`);
  });

test('if the owner cannot kill the task, the failover waits until its lease has expired', async (t) => {
  const cluster = await create(t);
  cluster.agent(1).faults.hang('pool');
  await cluster.wait(30);
  cluster.agent(1).faults.break('runtime', 'EMFILE');
  const seconds = 30 + (await secondsUntilMoved(cluster));
  assert.ok(seconds > 41 && seconds < 50, `${seconds}s`);
});

test('a pool that stalls for 29 s at a time keeps its database', async (t) => {
  const cluster = await create(t);
  const [task] = cluster.agent(1).running();
  for (let stall = 0; stall < 5; stall += 1) {
    cluster.write(1, `row${stall}`);
    cluster.agent(1).faults.hang('pool');
    await cluster.wait(29);
    cluster.agent(1).faults.repair();
    await cluster.wait(1.3);
  }
  assert.deepEqual([cluster.agent(1).running()[0]?.id, cluster.record().promotion], [task?.id, undefined]);
});

test('a pool whose test hangs while no copy is due keeps its database by delivering one', async (t) => {
  const cluster = await create(t, '2m');
  const [task] = cluster.agent(1).running();
  cluster.agent(1).faults.slow('pool', () => 3_600_000);
  for (let second = 0; second < 200; second += 1) {
    cluster.write(1, `row${second}`);
    await cluster.wait(1);
  }
  assert.notEqual(cluster.record().ownerLostAtMs, undefined);
  assert.deepEqual([cluster.agent(1).running()[0]?.id, cluster.record().promotion], [task?.id, undefined]);
});

test('a pool whose steps take 10 s keeps its database when a test takes 34 s', async (t) => {
  const cluster = await create(t);
  const [task] = cluster.agent(1).running();
  const delaysMs = [34_000];
  cluster.sim.replicas.beforeStep = ({ type }) => type === 'snapshot' && sleep(cluster.sim.clock, 10_000);
  cluster.agent(1).faults.slow('pool', () => delaysMs.shift() ?? 0);
  let wasSick = false;
  for (let second = 0; second < 90; second += 1) {
    cluster.write(1, `row${second}`);
    await cluster.wait(1);
    wasSick ||= cluster.record().ownerLostAtMs !== undefined;
  }
  assert.deepEqual([wasSick, cluster.agent(1).running()[0]?.id], [true, task?.id]);
});
