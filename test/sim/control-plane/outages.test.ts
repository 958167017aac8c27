import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import type { ClusterSpec } from '../../../proto/gen/tallship/v1/ClusterSpec.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { SimulatedCluster } from './cluster.ts';
import { shownTasks } from './shown-status.ts';

const wait = { labels: { [outagePolicyLabel]: 'wait' } };
const fence = { labels: { [outagePolicyLabel]: 'fence' } };
const pinned = { container: { mounts: [{ source: 'data', target: '/data' }] } };

interface Scenario {
  readonly cluster: SimulatedCluster;
  readonly id: string;
  /** The host of the first task. */
  readonly host: SimulatedHost;
  readonly original: string[];
  /** Advances the clock and returns the tasks that run on any host. */
  readonly after: (seconds: number) => Promise<string[]>;
  readonly reasons: () => string;
  readonly configure: (change: Partial<ClusterSpec>) => Promise<unknown>;
}

async function deploy(t: TestContext, spec: ServiceSpecInput, nodes = 3): Promise<Scenario> {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes });
  t.after(() => cluster.stop());
  const id = await cluster.create({ name: 'db', replicas: 1, ...spec });
  const after = async (seconds: number): Promise<string[]> => {
    await cluster.clock.advance(seconds * 1000);
    return cluster.agents.flatMap((agent) => agent.running().map((task) => task.id));
  };
  const original = await after(3);
  const host = cluster.agents.find((agent) => agent.running().length > 0);
  assert.ok(host);
  const reasons = (): string =>
    shownTasks(cluster.store, cluster.tasks(id))
      .map(({ status }) => status.error || status.message)
      .join('\n');
  const configure: Scenario['configure'] = (change) =>
    cluster.store.update((tx) => {
      for (const one of tx.view.list('CLUSTER')) tx.patch('CLUSTER', one.id, { spec: { ...one.spec, ...change } });
    });
  return { cluster, id, host, original, after, reasons, configure };
}

function assertReplaced(running: readonly string[], original: readonly string[]): void {
  assert.equal(running.length, 1);
  assert.notDeepEqual(running, original);
}

describe('a returning node', () => {
  const volume =
    /volume data is on node\d, which is down; bring it back, or .*volume adopt --help.*volume forget data node\d/;
  const cases: [string, ServiceSpecInput, number, RegExp][] = [
    ['a pinned task, even after six minutes', { task: pinned }, 360, volume],
    [
      'a pinned task with a fixed address',
      { task: { ...pinned, networks: [{ network: 'net', ipv4: '10.9.0.9' }] } },
      8,
      volume,
    ],
    ['a constrained task', { task: { placement: { constraints: ['node.id==node2'] } } }, 8, /no suitable node/],
    ['a waiting task', wait, 60, /availability drain node\d/],
    ['a waiting, pinned task', { ...wait, task: pinned }, 8, volume],
    ['a waiting job', { ...wait, mode: 'REPLICATED_JOB' }, 8, /availability drain/],
    ['a fenced task within its lease', fence, 20, /lease to expire/],
  ];
  for (const [name, spec, seconds, reason] of cases) {
    it(`keeps ${name}`, async (t) => {
      const { cluster, id, host, original, after, reasons } = await deploy(t, spec);
      host.cut(true);
      assert.deepEqual(await after(seconds), original);
      assert.match(reasons(), reason);
      await cluster.abdicate();
      cluster.lead();
      host.cut(false);
      assert.deepEqual(await after(40), original);
      assert.deepEqual(
        cluster.tasks(id).map((task) => [task.desiredState, task.status.error]),
        [['RUNNING', '']],
      );
    });
  }

  it('keeps a task whose replacement is still starting', async (t) => {
    const { cluster, id, host, original, after } = await deploy(t, {});
    cluster.fate = ({ status }) => status.state;
    host.cut(true);
    await after(8);
    assert.equal(cluster.tasks(id).length, 2);
    host.cut(false);
    assert.deepEqual(await after(5), original);
    assert.equal(cluster.tasks(id).length, 1);
  });

  it('stops a task whose replacement runs', async (t) => {
    const { host, original, after } = await deploy(t, {});
    host.cut(true);
    assert.equal((await after(5)).length, 2);
    host.cut(false);
    assertReplaced(await after(5), original);
  });

  it('gets a new task after a reboot, whatever the restart policy', async (t) => {
    const { host, original, after } = await deploy(t, { task: { ...pinned, restart: { condition: 'RESTART_NONE' } } });
    host.powerOff();
    await after(8);
    host.powerOn();
    assertReplaced(await after(3), original);
  });
});

describe('eviction', () => {
  it('waits for the eviction delay', async (t) => {
    const { host, original, after, configure } = await deploy(t, {});
    await configure({ evictionDelayMs: 20_000 });
    host.powerOff();
    assert.deepEqual(await after(21), []);
    assertReplaced(await after(5), original);
  });

  it('takes one node at a time when many go silent, across a leader change', async (t) => {
    const { cluster, after, reasons } = await deploy(t, { replicas: 5 }, 5);
    for (const agent of cluster.agents.slice(2)) agent.powerOff();
    assert.equal((await after(8)).length, 2);
    assert.match(reasons(), /many nodes went silent/);
    await cluster.abdicate();
    cluster.lead();
    for (const count of [3, 4, 5]) assert.equal((await after(10)).length, count);
  });

  it('restarts nothing when all nodes go silent at once and return', async (t) => {
    const { cluster, original, after } = await deploy(t, { replicas: 3 });
    for (const agent of cluster.agents) agent.cut(true);
    assert.deepEqual(await after(120), original);
    assert.ok(
      cluster.store
        .view()
        .list('NODE')
        .every(({ status }) => status.state === 'DOWN'),
    );
    for (const agent of cluster.agents) agent.cut(false);
    assert.deepEqual(await after(30), original);
  });

  it('replaces a waiting task when its node is drained', async (t) => {
    const { cluster, host, original, after } = await deploy(t, wait);
    host.powerOff();
    assert.deepEqual(await after(8), []);
    const spec = { role: 'WORKER', availability: 'DRAIN', labels: {} } as const;
    await cluster.store.update((tx) => tx.patch('NODE', host.nodeId, { spec }));
    assertReplaced(await after(3), original);
  });
});

// The cluster's checker fails these tests if two copies run at any moment.
describe('a fenced task', () => {
  const events: Record<string, (scenario: Scenario) => Promise<unknown>> = {
    'its node is removed': ({ cluster, host }) => cluster.store.update((tx) => tx.remove('NODE', host.nodeId)),
    'its service is updated': ({ cluster, id }) =>
      cluster.update(id, (spec) => ({ ...spec, task: { forceUpdate: 1 } })),
    'its service is removed and created again': async ({ cluster, id }) => {
      await cluster.store.update((tx) => tx.patch('SERVICE', id, { removing: true }));
      await cluster.create({ name: 'db', replicas: 1, ...fence });
    },
    'the lease is shortened and the leader changes': async ({ cluster, configure }) => {
      await configure({ fenceLeaseMs: 10_000 });
      await cluster.abdicate();
      cluster.lead();
    },
  };
  for (const [name, event] of Object.entries(events)) {
    it(`is replaced only after its lease when ${name}`, async (t) => {
      const scenario = await deploy(t, fence);
      const { host, original, after } = scenario;
      host.cut(true);
      await after(5);
      await event(scenario);
      assert.deepEqual(await after(20), original);
      assertReplaced(await after(20), original);
    });
  }

  it('survives an agent restart, but not an agent that stays away', async (t) => {
    const { host, original, after } = await deploy(t, fence);
    host.restart(20_000);
    assert.deepEqual(await after(60), original);
    host.restart(100_000);
    assertReplaced(await after(40), original);
  });

  it('does not take the place of an unfenced task on an old agent', async (t) => {
    const { cluster, id, original, after, reasons } = await deploy(t, {});
    for (const agent of cluster.agents) {
      agent.capabilities = [];
      agent.restart(100);
    }
    await after(1);
    await cluster.update(id, (spec) => ({ ...spec, ...fence }));
    assert.deepEqual(await after(10), original);
    assert.match(reasons(), /3 need an upgrade to fence tasks/);
  });
});
