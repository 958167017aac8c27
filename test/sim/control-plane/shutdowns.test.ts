import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { isUnannouncedReboot } from '../../../manager/dispatcher/liveness/host-claims.ts';
import { listData } from '../../../manager/protection/data-status.ts';
import type { Leadership, RaftStatus } from '../../../manager/raft/index.ts';
import { Shutdowns } from '../../../manager/shutdowns/index.ts';
import { View } from '../../../manager/store/view.ts';
import { followTerms } from '../../../manager/term.ts';
import { createLog, Notifier } from '../../../proto/base/index.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { hooks } from '../agent/containers.ts';
import { attachCli } from './cli-cluster.ts';
import { auto, ReplicatedCluster } from './replicated-cluster.ts';

const tickSeconds = 0.05;
const log = createLog({ component: 'test', level: 'silent' });

/** Hands the nodes over at the same time, and powers each off when it is done. Returns the seconds that this took. */
async function shutDown(cluster: ReplicatedCluster, nodes: number[], onTick = (): void => undefined): Promise<number> {
  const [done, lines] = [new Set<number>(), [] as string[]];
  for (const number of nodes) {
    const report = (line: string): void => void lines.push(`node${number}: ${line}`);
    cluster
      .agent(number)
      .inAgent(({ node }) => node.handOver({ balancerDelayMs: 0, report }).then(() => done.add(number)));
  }
  let seconds = 0;
  for (; nodes.some((number) => cluster.agent(number).isOn); seconds += tickSeconds) {
    assert.ok(seconds < 30, lines.join('\n'));
    await cluster.wait(tickSeconds);
    onTick();
    for (const number of done) {
      assert.deepEqual(cluster.agent(number).running(), []);
      cluster.agent(number).powerOff();
    }
  }
  return seconds;
}

/** Lets the manager's own code run the terms, and returns a function that gains or loses the quorum. */
async function followElections({ sim }: ReplicatedCluster): Promise<(leading: boolean) => void> {
  const changes = new Notifier<Leadership>();
  let status = { leading: true, term: 1 };
  await sim.abdicate();
  followTerms({
    raft: { status: () => status as RaftStatus, onLeaderChange: (listener) => changes.subscribe(listener) },
    start(followsOutage) {
      sim.lead({ followsOutage });
      return [{ stop: () => sim.abdicate() }];
    },
    clock: sim.clock,
    log,
    onFailure: (error) => assert.fail(error),
  });
  await sim.clock.advance(5000);
  return (leading) => {
    status = { leading, term: status.term + 1 };
    changes.notify({ ...status, leader: undefined });
  };
}

test('anonymous volumes follow a replicated one through reboots, and the status always lists them', async (t) => {
  const mounts = ['data', { source: '', target: '/queue' }];
  const labels = { 'tallship.behavior': 'compose' };
  const cluster = await ReplicatedCluster.create(t, {
    prepare: (one) => one.deploy('db', mounts, { replicas: 3, labels }),
  });
  await cluster.deploy('web', ['uploads', { source: '', target: '/thumbs' }], { on: 1 });
  await cluster.wait(40);
  await cluster.deploy('db', mounts, { replicas: 1, labels });
  const anonymous = () => listData(cluster.sim.store.view(), [], 0).filter(({ isAnonymous }) => isAnonymous);
  const check = (): void =>
    assert.deepEqual([...new Set(anonymous().map(({ service, slot }) => `${service}.${slot}`))].toSorted(), [
      'db.1',
      'db.2',
      'db.3',
      'web.1',
    ]);
  check();
  const { source } = anonymous().find(({ service, slot }) => service === 'db' && slot === 1) ?? assert.fail();
  cluster.agent(1).disk.rows.set(source, ['queued']);
  for (let round = 0; round < 2; round += 1) {
    const [from = 0] = cluster.nodesOf('db');
    await shutDown(cluster, [from], check);
    cluster.agent(from).powerOn();
    for (let ticks = 0; ticks < 160; ticks += 1) await cluster.wait(0.25).then(check);
    const [to = 0] = cluster.nodesOf('db');
    const mounted = cluster
      .agent(to)
      .containers.list()
      .some((one) => one.status === 'running' && one.mounts.some(({ name }) => name === source));
    assert.deepEqual([to === from, mounted, cluster.rows(to, source)], [false, true, ['queued']]);
  }
});

const rarely = { 'tallship.copies.interval': '2m' };

for (const [name, labels] of Object.entries({ automatic: auto, manual: {} })) {
  test(`a volume with ${name} failover follows reboots of its hosts with every write`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: { ...labels, ...rarely } });
    const rows = ['a'];
    for (const row of ['b', 'c', 'd']) {
      const [owner = 0] = cluster.nodesOf('db');
      cluster.write(owner, row);
      rows.push(row);
      await shutDown(cluster, [owner], () => assert.ok(cluster.nodesOf('db').length <= 1));
      await cluster.wait(2);
      assert.deepEqual(
        cluster.nodesOf('db').map((node) => cluster.rows(node)),
        [rows],
      );
      await cluster.power(owner, 'on');
    }
    assert.deepEqual([cluster.record().lastFailover, cluster.record().kept], [undefined, []]);
  });
}

async function withOtherData(t: TestContext): Promise<ReplicatedCluster> {
  const cluster = await ReplicatedCluster.create(t, { labels: rarely, nodes: 2 });
  await cluster.setDisk(2, 'data', 'STORAGE_USED');
  cluster.write(2, 'other');
  cluster.write(1, 'b');
  return cluster;
}

for (const event of ['shutdown', 'drain', 'drain with tsctl'])
  test(`the status names other data on a standby node, and a ${event} sets it aside`, async (t) => {
    const cluster = await withOtherData(t);
    const notes = () => listData(cluster.sim.store.view(), [], 0).flatMap((row) => row.otherData);
    assert.deepEqual(notes(), ['node2 has a separate volume of this name']);
    if (event === 'shutdown') await shutDown(cluster, [1]);
    else if (event === 'drain') await cluster.setAvailability(1, 'DRAIN');
    else {
      const { tsctl, stop } = await attachCli(cluster.sim);
      const { err } = await tsctl('node update --availability drain node1');
      await stop();
      assert.match(err, /set aside there as volume data-diverged-node2/);
    }
    await cluster.wait(15);
    const name = cluster.record().kept[0]?.name;
    assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2), cluster.rows(2, name)], [[2], ['a', 'b'], ['other']]);
    assert.deepEqual(notes(), [
      `node2 keeps diverged data in volume ${name}; it may have the only copy of the last writes, so save it with \`tsctl --node node2 volume backup -o ${name}.tar.gz ${name}\` before you delete it with \`tsctl --node node2 volume rm --leftover ${name}\``,
    ]);
  });

test('a volume stays, and is still copied, if a container on its standby node uses other data', async (t) => {
  const cluster = await withOtherData(t);
  cluster.agent(2).inAgent(async ({ runtime }) => {
    const mounts = [{ type: 'volume', source: 'data', target: '/data' }] as const;
    await runtime.start((await runtime.create({ name: 'reader', image: 'db', command: ['cat'], mounts })).id);
  });
  await cluster.settle();
  await shutDown(cluster, [1]);
  const [move] = cluster.sim.store.view().list('VOLUME_MOVE');
  assert.match(move?.error ?? '', /container reader on node2 uses another volume named data/);
  assert.deepEqual([cluster.rows(2), cluster.pool(2).snapshotsOf('data').at(-1)], [['other'], ['a', 'b']]);
});

test('an election during the last pass of the move costs no write', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { ...auto, ...rarely } });
  cluster.write(1, 'b');
  cluster.afterFirst('activate', () => cluster.changeLeader());
  await shutDown(cluster, [1]);
  await cluster.settle();
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
});

test('the only replica of a service without data runs throughout, and a global task returns with its host', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  await cluster.deploy('web', []);
  await cluster.deploy('agent', [], { mode: 'GLOBAL' });
  const [node = 0] = cluster.nodesOf('web');
  await shutDown(cluster, [node], () => assert.notDeepEqual(cluster.nodesOf('web'), []));
  await cluster.power(node, 'on');
  assert.deepEqual([cluster.nodesOf('web').length, cluster.nodesOf('agent')], [1, [1, 2, 3]]);
});

test('the polls of a shutdown list neither all nodes nor all services', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  await cluster.deploy('web', [], { on: 3 });
  const { store, clock } = cluster.sim;
  await cluster.sim.abdicate();
  const shutdowns = new Shutdowns({ store, clock, log });
  t.after(() => shutdowns.stop());
  await shutdowns.advance('node3', 'SHUTDOWN_REPLACE_TASKS');
  const list = t.mock.method(View.prototype, 'list');
  for (const step of ['REPLACE_TASKS', 'MOVE_VOLUMES', 'STOP_TASKS', 'COPY_VOLUMES'] as const)
    await shutdowns.advance('node3', `SHUTDOWN_${step}`);
  const kinds = list.mock.calls.map((call) => call.arguments[0]);
  assert.deepEqual(
    kinds.filter((kind) => kind === 'NODE' || kind === 'SERVICE'),
    [],
  );
});

test('a fenced task stops once its replacement is prepared, never runs twice, and does not wait for its lease', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  await cluster.deploy('cron', [], { labels: { 'tallship.outage-policy': 'fence' } });
  const { store } = cluster.sim;
  const tasks = () =>
    store
      .view()
      .list('TASK')
      .filter(({ serviceName }) => serviceName === 'cron');
  const oldId = tasks()[0]?.id;
  let statesAtStop: string[] | undefined;
  const apply = store.apply.bind(store);
  t.mock.method(store, 'apply', (entries: Parameters<typeof apply>[0]) => {
    apply(entries);
    if (tasks().some(({ id, desiredState }) => id === oldId && desiredState === 'SHUTDOWN'))
      statesAtStop ??= tasks().flatMap(({ id, status }) => (id === oldId ? [] : status.state));
  });
  await shutDown(cluster, cluster.nodesOf('cron'), () => assert.ok(cluster.nodesOf('cron').length <= 1));
  assert.deepEqual(statesAtStop, ['TASK_READY']);
  await cluster.wait(2);
  assert.equal(cluster.nodesOf('cron').length, 1);
});

for (const [name, sources, options] of [
  ['a plain volume', ['files'], {}],
  ['an anonymous volume', [''], {}],
  ['a constraint', [], { on: 3 }],
  ['the outage policy wait', [], { labels: { 'tallship.outage-policy': 'wait' } }],
] as const) {
  test(`a task with ${name} waits for its host, and does not delay the shutdown`, async (t) => {
    const cluster = await ReplicatedCluster.create(t);
    await cluster.deploy('app', sources, options);
    const [node = 0] = cluster.nodesOf('app');
    assert.ok((await shutDown(cluster, [node])) < 5);
    await cluster.wait(60);
    assert.deepEqual(cluster.nodesOf('app'), []);
    await cluster.power(node, 'on');
    assert.deepEqual(cluster.nodesOf('app'), [node]);
  });
}

test('after a shutdown of all hosts, a volume waits five minutes for its owner, and then fails over with the last write', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { ...auto, ...rarely } });
  cluster.write(1, 'b');
  assert.ok((await shutDown(cluster, [1, 2, 3])) < 5);
  for (const node of [2, 3]) await cluster.power(node, 'on');
  await cluster.wait(270);
  assert.deepEqual(cluster.nodesOf('db'), []);
  await cluster.wait(40);
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
});

for (const [name, labels] of Object.entries({ automatic: auto, manual: {} })) {
  test(`a volume with ${name} failover can be promoted while its owner is expected back`, async (t) => {
    const cluster = await ReplicatedCluster.create(t, { labels: { ...labels, ...rarely } });
    cluster.write(1, 'b');
    await shutDown(cluster, [1, 2, 3]);
    for (const node of [2, 3]) await cluster.power(node, 'on');
    assert.deepEqual(cluster.nodesOf('db'), []);
    await cluster.promote({ isConfirmed: name === 'manual' });
    await cluster.settle();
    assert.deepEqual([cluster.nodesOf('db'), cluster.rows(2)], [[2], ['a', 'b']]);
  });
}

for (const hasLeader of [true, false]) {
  test(`pre_stop runs once before the stop signal ${hasLeader ? 'with' : 'without'} a leader`, async (t) => {
    const container = { preStop: hooks.preStop };
    const cluster = await ReplicatedCluster.create(t, { labels: auto, spec: { container } });
    await cluster.deploy('app', [], { on: 1, container });
    const tasks = cluster.agent(1).running();
    if (!hasLeader) await cluster.sim.abdicate();
    await shutDown(cluster, [1]);
    const stops = tasks.map(({ id }) =>
      cluster
        .agent(1)
        .containers.history.get(id)
        ?.filter((one) => /pre_stop|signal|exit/.test(one)),
    );
    const expected = ['pre_stop', 'signal', 'exit 143'];
    assert.deepEqual(stops, [expected, expected]);
  });
}

test('the leader offers its office to each voter that stays, before it takes a step of its own shutdown', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { nodes: 5, managers: 4 });
  const { store, clock } = cluster.sim;
  await cluster.sim.abdicate();
  const offers: (number | undefined)[] = [];
  const transferLeader = async (raftId?: number): Promise<void> => {
    offers.push(raftId);
    throw new Error('the transfer timed out');
  };
  const shutdowns = new Shutdowns({ store, clock, log, raft: { transferLeader }, ownNodeId: 'node1' });
  t.after(() => shutdowns.stop());
  await shutdowns.advance('node2', 'SHUTDOWN_REPLACE_TASKS');
  assert.deepEqual(offers, []);
  const poll = async () => (await shutdowns.advance('node1', 'SHUTDOWN_STOP_TASKS')).waitingFor.join();
  const waits = ['another manager to lead', 'another manager to lead', 'db.1 to stop'];
  assert.deepEqual([await poll(), await poll(), await poll()], waits);
  assert.deepEqual(offers, [3, 4]);
});

test('a host that shuts down without a quorum keeps its volume if it boots last', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: { ...auto, ...rarely } });
  cluster.write(1, 'b');
  const setLeading = await followElections(cluster);
  setLeading(false);
  assert.ok((await shutDown(cluster, [1])) < 15);
  setLeading(true);
  await cluster.wait(120);
  await cluster.power(1, 'on');
  assert.deepEqual([cluster.nodesOf('db'), cluster.rows(1)], [[1], ['a', 'b']]);
});

test('a host that boots late after a power cut of all hosts has rebooted without notice', async (t) => {
  const cluster = await ReplicatedCluster.create(t);
  const setLeading = await followElections(cluster);
  setLeading(false);
  cluster.agent(1).powerOff();
  await cluster.wait(60);
  setLeading(true);
  await cluster.wait(120);
  const node = cluster.sim.store.view().get('NODE', 'node1') ?? assert.fail();
  assert.notEqual(node.status.shutdown, undefined);
  const host = { generation: 1, bootId: 'earlier' };
  assert.equal(isUnannouncedReboot({ ...node, host }, { ...host, bootId: 'later' }), true);
});

for (const hasLeader of [true, false]) {
  test(`tasks stop in reverse dependency order ${hasLeader ? 'with' : 'without'} a leader, and start again`, async (t) => {
    const cluster = await ReplicatedCluster.create(t);
    const dependencies = [
      { service: 'front', on: { name: 'middle' } },
      { service: 'middle', on: { name: 'back' } },
    ];
    await cluster.sim.store.update((tx) =>
      tx.create('DEPLOYMENT', { dependencies, status: { stack: 'shop', state: 'DEPLOYMENT_FAILED' } }),
    );
    const names = ['back', 'middle', 'front'];
    const task = { restart: { condition: 'RESTART_NONE' } } as const;
    for (const name of names) await cluster.deploy(name, [], { on: 3, task, labels: { [stackLabel]: 'shop' } });
    const { containers } = cluster.agent(3);
    const nameOf = new Map(
      cluster
        .agent(3)
        .running()
        .map(({ status, serviceName }) => [status.containerId, serviceName]),
    );
    const exits = t.mock.method(containers, 'exit');
    if (!hasLeader) await cluster.sim.abdicate();
    await shutDown(cluster, [3]);
    assert.deepEqual([...new Set(exits.mock.calls.map((call) => nameOf.get(call.arguments[0])))], names.toReversed());
    if (!hasLeader) cluster.sim.lead();
    await cluster.power(3, 'on');
    assert.deepEqual(
      names.flatMap((name) => cluster.nodesOf(name)),
      [3, 3, 3],
    );
  });
}

test('a standby on a worker stays up for the last copy of an owner that shuts down with it', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: rarely, managers: 0 });
  const before = cluster.record().standbys[0]?.snapshot?.id;
  cluster.write(1, 'b');
  await shutDown(cluster, [2, 1]);
  assert.notEqual(cluster.record().standbys[0]?.snapshot?.id, before);
});

test('a standby on a worker also stays up while the volume is being moved to it', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: rarely, managers: 0 });
  const { store, clock } = cluster.sim;
  await cluster.sim.abdicate();
  const shutdowns = new Shutdowns({ store, clock, log });
  t.after(() => shutdowns.stop());
  assert.deepEqual((await shutdowns.advance('node1', 'SHUTDOWN_MOVE_VOLUMES')).waitingFor, ['volume data to move']);
  assert.deepEqual((await shutdowns.advance('node2', 'SHUTDOWN_COPY_VOLUMES')).waitingFor, ['the shutdown of node1']);
});

test('without a quorum, a fenced task is stopped before its lease runs out', async (t) => {
  const cluster = await ReplicatedCluster.create(t, { labels: auto });
  await cluster.sim.abdicate();
  await cluster.wait(21);
  let [ticks, lastRunning] = [0, 0];
  await shutDown(cluster, [1], () => {
    ticks += 1;
    if (cluster.nodesOf('db').length > 0) lastRunning = ticks;
  });
  assert.ok(lastRunning > 0 && lastRunning * tickSeconds < 5, String(lastRunning));
});
