import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { protectionOf } from '../../../manager/volumes/settings/index.ts';
import { sleep } from '../../../proto/base/index.ts';
import { copyIntervalMsDefault } from '../../../proto/model/data/replication-options.ts';
import { auto, ReplicatedCluster, type ReplicatedOptions } from './replicated-cluster.ts';

const both = ['data', 'logs'];

function setCopyInterval({ sim }: ReplicatedCluster, copyIntervalMs = copyIntervalMsDefault): Promise<unknown> {
  return sim.store.update((tx) =>
    tx.patch('CLUSTER', 'c', { spec: { ...(tx.view.cluster() ?? assert.fail()).spec, copyIntervalMs } }),
  );
}

function newCluster(t: TestContext, options: ReplicatedOptions = {}): Promise<ReplicatedCluster> {
  return ReplicatedCluster.create(t, { labels: auto, prepare: (cluster) => setCopyInterval(cluster), ...options });
}

/** Writes to the volumes once a second. Returns how often the standby's copy of the first one was replaced. */
async function countCopies(cluster: ReplicatedCluster, seconds: number, sources = ['data']): Promise<number> {
  const newest = (): string | undefined => cluster.record(sources[0]).standbys[0]?.snapshot?.id;
  const seen = new Set([newest()]);
  for (let second = 0; second < seconds; second += 1) {
    for (const source of sources) cluster.write(1, `row${second}`, source);
    await cluster.wait(1);
    seen.add(newest());
  }
  return seen.size - 1;
}

function assertBetween(value: number, min: number, max: number): void {
  assert.ok(value >= min && value <= max, `${value} is not between ${min} and ${max}`);
}

test('an automatic failover in a new cluster loses less than 3 s, and old snapshots do not pile up', async (t) => {
  const cluster = await newCluster(t);
  assertBetween(await countCopies(cluster, 20), 9, 10);
  for (const node of [1, 2]) assertBetween(cluster.pool(node).snapshotsOf('data').length, 1, 2);
  cluster.agent(1).powerOff();
  await cluster.wait(45);
  assert.deepEqual(cluster.nodesOf('db'), [2]);
  assert.ok(cluster.rows(2)?.includes('row17'), String(cluster.rows(2)));
});

test('an upgraded cluster copies every 30 s until its setting changes', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  assert.equal(await countCopies(cluster, 30), 1);
  await setCopyInterval(cluster);
  assertBetween(await countCopies(cluster, 10), 4, 5);
});

test('the setting yields to an interval label, to manual failover and to a shorter default', async (t) => {
  const cluster = await newCluster(t);
  const copiesWith = async (labels: object, seconds: number): Promise<number> => {
    await cluster.label({ 'tallship.copies': '2', ...labels });
    return countCopies(cluster, seconds);
  };
  assertBetween(await copiesWith({ ...auto, 'tallship.copies.interval': '10s' }, 21), 2, 3);
  assert.equal(await copiesWith({}, 31), 1);
  assertBetween(await copiesWith({ 'tallship.failover': 'fast' }, 10), 8, 10);
});

test('an idle volume causes no snapshot or transfer and one write in 30 s, yet its copy is known to be current', async (t) => {
  const cluster = await newCluster(t);
  const { store, replicas, clock } = cluster.sim;
  await cluster.wait(3);
  const { version } = store.view();
  const steps = new Set<string>();
  replicas.beforeStep = ({ type }) => void steps.add(type);
  for (let second = 0; second < 55; second += 1) {
    await cluster.wait(1);
    if (second === 20) assert.deepEqual([[...steps], store.view().version], [['inspect'], version]);
    assertBetween(protectionOf('data', store.view(), clock.now())?.standbys[0]?.ageMs ?? NaN, 0, 2500);
  }
  assert.deepEqual([steps.has('send'), store.view().version - version], [false, 1]);
  await cluster.wait(25);
  const cutMs = clock.now();
  cluster.agent(1).powerOff();
  await cluster.wait(45);
  assertBetween(cutMs - (cluster.record().lastFailover?.snapshotAtMs ?? NaN), 0, 2500);
});

test('an owner that refuses the idle check, as one before version 4 does, gets whole rounds and no error', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { 'tallship.copies.interval': '5s' } });
  const { store, replicas, clock } = cluster.sim;
  let refusals = 0;
  replicas.beforeStep = (step) => {
    if (step.type !== 'inspect' || step.withTwin !== true) return;
    refusals += 1;
    throw new Error('too old for this step');
  };
  for (let tick = 0; tick < 40; tick += 1) {
    await cluster.wait(0.5);
    const { error, ageMs = NaN } = protectionOf('data', store.view(), clock.now())?.standbys[0] ?? assert.fail();
    assert.equal(error, '');
    assertBetween(ageMs, 0, 5500);
  }
  assert.ok(refusals > 0);
});

test('the first write to an idle volume is copied within the interval', async (t) => {
  const cluster = await newCluster(t);
  await cluster.wait(10);
  cluster.write(1, 'b');
  await cluster.wait(2.5);
  assert.deepEqual(cluster.pool(2).snapshotsOf('data').at(-1), ['a', 'b']);
});

test('slow rounds take a fifth of the time, but no copy waits longer than 30 s for that', async (t) => {
  const cluster = await newCluster(t);
  const { replicas, clock } = cluster.sim;
  const startsMs: number[] = [];
  const periodWith = async (transferMs: number, seconds: number): Promise<number> => {
    replicas.beforeStep = ({ type }) => {
      if (type === 'snapshot') startsMs.push(clock.now());
      return type === 'send' ? sleep(clock, transferMs) : undefined;
    };
    await countCopies(cluster, seconds);
    return Number(startsMs.at(-1)) - Number(startsMs.at(-2));
  };
  assertBetween(await periodWith(1000, 20), 5000, 6500);
  assertBetween(await periodWith(20_000, 85), 30_000, 30_500);
  assertBetween(await periodWith(0, 35), 2000, 2200);
});

test('a container with several volumes is paused only every 30 s, and not for a change of one volume', async (t) => {
  const cluster = await newCluster(t, { volumes: both });
  const owner = cluster.pool(1);
  owner.freezes = 0;
  assertBetween(await countCopies(cluster, 40), 18, 20);
  assert.equal(owner.freezes, 0);
  assertBetween(await countCopies(cluster, 3, both), 1, 2);
  assert.equal(owner.freezes, 1);
  await cluster.changeLeader();
  await countCopies(cluster, 25, both);
  assert.equal(owner.freezes, 1);
  await countCopies(cluster, 7, both);
  assert.deepEqual([owner.freezes, cluster.record().error], [2, '']);
});

test('an older agent, which would pause for each copy, copies several volumes every 30 s', async (t) => {
  const cluster = await newCluster(t, { volumes: both });
  await cluster.sim.store.update((tx) => {
    const { description } = tx.get('NODE', 'node1') ?? assert.fail();
    const capabilities = description.capabilities.filter((name) => !/^format-[6-9]/.test(name));
    tx.patch('NODE', 'node1', { description: { ...description, capabilities } });
  });
  await cluster.wait(3);
  assert.equal(await countCopies(cluster, 32), 1);
});
