import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { unavailableImages } from '../agent/runtime.ts';
import { attachCli, runOn } from './cli-cluster.ts';
import { DataCluster } from './data-cluster.ts';

const delayMs = 30_000;

function taskIds({ sim }: DataCluster): string[] {
  return sim.agents.flatMap((agent) => agent.running().map(({ id }) => id)).toSorted();
}

async function setDelay({ sim }: DataCluster, rebalanceDelayMs: number): Promise<void> {
  await sim.store.update((tx) =>
    tx.patch('CLUSTER', 'c', { spec: { ...(tx.view.cluster() ?? assert.fail()).spec, rebalanceDelayMs } }),
  );
}

/** Node 1 has all three replicas of `web`, and the other nodes are off. */
async function crowded(t: TestContext): Promise<DataCluster> {
  const cluster = await DataCluster.start(t);
  cluster.agent(2).powerOff();
  await cluster.power(3, 'off');
  await cluster.deploy('web', [], { replicas: 3 });
  return cluster;
}

for (const condition of ['RESTART_ANY', 'RESTART_NONE'] as const)
  test(`a drain stops a task only once its replacement has the image, with ${condition}`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('web', [], { container: { image: 'drained' }, task: { restart: { condition } } });
    const [[node = 0], before] = [cluster.nodesOf('web'), taskIds(cluster)];
    unavailableImages.add('drained');
    t.after(() => unavailableImages.delete('drained'));
    await cluster.setAvailability(node, 'DRAIN');
    await cluster.sim.clock.advance(20_000);
    assert.deepEqual(taskIds(cluster), before);
    assert.match(cluster.sim.store.view().get('TASK', before[0] ?? '')?.waitsFor ?? '', /last one failed: cannot pull/);
    unavailableImages.delete('drained');
    await cluster.sim.clock.advance(65_000);
    assert.deepEqual(
      cluster.nodesOf('web').map((one) => one === node),
      [false],
    );
  });

test('a task that is never restarted is still replaced if its host dies during a failing drain', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('web', [], {
    container: { image: 'drained' },
    task: { restart: { condition: 'RESTART_NONE' } },
  });
  const [node = 0] = cluster.nodesOf('web');
  unavailableImages.add('drained');
  await cluster.setAvailability(node, 'DRAIN').finally(() => unavailableImages.delete('drained'));
  await cluster.power(node, 'off');
  assert.equal(cluster.nodesOf('web').length, 1);
});

test('a rebalance stops no task whose replacement lacks the image', async (t) => {
  const cluster = await crowded(t);
  const before = taskIds(cluster);
  await cluster.power(2, 'on');
  unavailableImages.add('app');
  t.after(() => unavailableImages.delete('app'));
  await runOn(cluster.sim, 'service rebalance --detach');
  await cluster.settle();
  assert.deepEqual(taskIds(cluster), before);
});

test('a drain empties its node even if no other can take a task, and says so first', async (t) => {
  const cluster = await crowded(t);
  assert.match(
    (await runOn(cluster.sim, 'node update --availability drain node1')).err,
    /no other node can take the tasks of web/,
  );
  await cluster.settle();
  assert.deepEqual(taskIds(cluster), []);
});

test('a drain moves no volume if it will refuse one, or if the target cannot get the image', async (t) => {
  const cluster = await DataCluster.start(t);
  await cluster.deploy('first', ['early']);
  const [on = 0] = cluster.nodesOf('first');
  await cluster.deploy('tied', ['late'], { on });
  const before = taskIds(cluster);
  const cli = await attachCli(cluster.sim);
  try {
    const { code, err } = await cli.tsctl(`node update --availability drain --move-volumes node${on}`);
    assert.match(err, /cannot move volume late: service tied cannot run/);
    assert.deepEqual([code, cluster.sim.store.view().list('VOLUME_MOVE')], [1, []]);
    for (const agent of cluster.sim.agents) cluster.sim.replicas.of(agent).imageError = 'the image is gone';
    assert.match((await cli.tsctl(`volume move early node${(on % 3) + 1}`)).err, /the image is gone; the data stays/);
  } finally {
    await cli.stop();
  }
  assert.deepEqual(taskIds(cluster), before);
});

test('replicas without data spread one at a time once nodes are steady, and none stops early', async (t) => {
  const cluster = await crowded(t);
  await setDelay(cluster, delayMs);
  await cluster.deploy('single', []);
  await cluster.deploy('files', ['data'], { replicas: 2 });
  cluster.agent(2).powerOn();
  await cluster.power(3, 'on');
  await cluster.settle();
  assert.deepEqual(cluster.nodesOf('web'), [1, 1, 1]);
  const counts = new Set<number>();
  for (let elapsedMs = 0; elapsedMs < 90_000; elapsedMs += 20) {
    await cluster.sim.clock.advance(20);
    counts.add(cluster.nodesOf('web').length);
  }
  assert.deepEqual(counts, new Set([3, 4]));
  assert.deepEqual(
    ['web', 'single', 'files'].map((name) => cluster.nodesOf(name).toSorted((a, b) => a - b)),
    [[1, 2, 3], [1], [1, 1]],
  );
});

test('a node that flaps moves nothing, and must then be steady for longer', async (t) => {
  const cluster = await crowded(t);
  await setDelay(cluster, delayMs);
  const before = taskIds(cluster);
  for (const upMs of [0, 40_000]) {
    await cluster.power(2, 'on');
    await cluster.sim.clock.advance(upMs);
    await cluster.power(2, 'off');
  }
  await cluster.power(2, 'on');
  await cluster.sim.clock.advance(3 * delayMs);
  assert.deepEqual(taskIds(cluster), before);
  await cluster.sim.clock.advance(2 * delayMs);
  assert.ok(cluster.nodesOf('web').includes(2));
});

test('an automatic rebalance whose replacement fails keeps the old task, and is not repeated', async (t) => {
  const cluster = await crowded(t);
  await setDelay(cluster, delayMs);
  const before = taskIds(cluster);
  const failed = new Set<string>();
  cluster.sim.fate = ({ id, nodeId }) => {
    if (nodeId === 'node2') failed.add(id);
    return failed.has(id) ? 'FAILED' : 'RUNNING';
  };
  await cluster.power(2, 'on');
  await cluster.sim.clock.advance(4 * delayMs);
  const tasks = cluster.sim.store.view().list('TASK');
  assert.deepEqual([taskIds(cluster), tasks.length, tasks.some(({ leaving }) => leaving)], [before, 3, false]);
  assert.equal(failed.size, 1);
});

test('an upgraded cluster moves nothing, and its status names the setting', async (t) => {
  const cluster = await crowded(t);
  const notified = await Notified.start(t, cluster.sim.store, cluster.sim.clock, cluster.sim);
  notified.isHostAlive = () => false;
  const down = (): string => {
    const { cause, command } = notified.problems().find(({ object }) => object === 'node3') ?? assert.fail();
    return `${cause} | ${command}`;
  };
  await cluster.power(2, 'on');
  assert.match(down(), /off or only cut off; start it .*\| tsctl node ps/);
  await cluster.sim.clock.advance(600_000);
  assert.match(down(), /\| tsctl machine replace node3$/);
  assert.deepEqual(cluster.nodesOf('web'), [1, 1, 1]);
  assert.match(JSON.stringify(notified.risks()), /tsctl cluster update --rebalance-delay 5m/);
  await setDelay(cluster, 300_000);
  await cluster.sim.clock.advance(20_000);
  assert.ok(cluster.nodesOf('web').includes(2));
});

for (const replicas of [1, 0])
  test(`a service with ${replicas} tasks follows its only, anonymous volume off a drained node`, async (t) => {
    const cluster = await DataCluster.start(t);
    await cluster.deploy('queue', ['']);
    const [from = 0] = cluster.nodesOf('queue');
    const mountedOn = (node: number): string =>
      cluster
        .agent(node)
        .containers.list()
        .find(({ status }) => status === 'running')?.mounts[0]?.name ?? assert.fail();
    cluster.agent(from).disk.rows.set(mountedOn(from), ['row']);
    cluster.agent(from).reportDisk();
    await cluster.deploy('queue', [''], { replicas });
    const { err } = await runOn(cluster.sim, `node update --availability drain --move-volumes node${from}`);
    assert.doesNotMatch(err, /warning/);
    await cluster.deploy('queue', ['']);
    await runOn(cluster.sim, `node update --availability drain --move-volumes node${cluster.nodesOf('queue').join()}`);
    await cluster.settle();
    const [to = 0] = cluster.nodesOf('queue');
    assert.deepEqual([to === from, cluster.agent(to).disk.rows.get(mountedOn(to))], [false, ['row']]);
    const plain = await runOn(cluster.sim, `node update --availability drain node${to}`);
    assert.match(plain.err, /the anonymous volume of queue at .mount0\) stays on node/);
  });

for (const kind of ['named', 'anonymous'])
  test(`a drain moves nothing if only one of two services with ${kind} volumes has room elsewhere`, async (t) => {
    const cluster = await DataCluster.start(t);
    const reserving = (gibibytes: number) => ({ task: { reservations: { memoryBytes: gibibytes * 2 ** 30 } } });
    for (const node of [1, 3]) await cluster.setAvailability(node, 'PAUSE');
    await cluster.deploy('filler', [], reserving(2));
    await cluster.setAvailability(2, 'PAUSE');
    await cluster.setAvailability(1, 'ACTIVE');
    for (const name of ['first', 'second']) await cluster.deploy(name, [kind === 'named' ? name : ''], reserving(1.5));
    for (const { name } of cluster
      .agent(1)
      .containers.list()
      .flatMap(({ mounts }) => mounts))
      cluster.agent(1).disk.rows.set(name ?? '', ['row']);
    cluster.agent(1).reportDisk();
    await cluster.setAvailability(2, 'ACTIVE');
    const [before, drain] = [taskIds(cluster), 'node update --availability drain --move-volumes node1'];
    const cli = await attachCli(cluster.sim);
    const { code, err } = await cli.tsctl(drain);
    await cli.stop();
    assert.match(err, /cannot run on node2/);
    assert.deepEqual([code, taskIds(cluster), cluster.sim.store.view().list('VOLUME_MOVE')], [1, before, []]);
    if (kind === 'named') {
      await cluster.setAvailability(3, 'ACTIVE');
      await runOn(cluster.sim, drain);
      assert.deepEqual(cluster.agent(1).running(), []);
    } else {
      assert.match(err, /`tsctl node update --availability drain node1`/);
      await cluster.setAvailability(2, 'PAUSE');
      assert.match((await runOn(cluster.sim, drain)).err, /no other node can take.*warning: cannot move/s);
    }
  });
