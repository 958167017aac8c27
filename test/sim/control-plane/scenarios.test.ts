import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, describe, it } from 'node:test';
import type { TaskSpecInput } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { SimulatedCluster } from './cluster.ts';

const image = (name: string, rest: TaskSpecInput = {}): TaskSpecInput => ({
  container: { image: name },
  networks: [{ network: 'net' }],
  restart: { delayMs: 1000 },
  ...rest,
});

function total(numbers: readonly number[]): number {
  return numbers.reduce((sum, one) => sum + one, 0);
}

describe('a service', () => {
  let cluster: SimulatedCluster;
  const serviceOf = (id: string): Service => {
    const service = cluster.store.view().get('SERVICE', id);
    assert.ok(service);
    return service;
  };
  const images = (): string[] =>
    cluster.agents.flatMap((agent) => agent.running().map((task) => task.spec.container.image)).toSorted();
  const breaks = (name: string) => (task: Task) => (task.spec.container.image === name ? 'FAILED' : 'RUNNING');

  afterEach(() => cluster.stop());

  it('runs again if a restored leader assigns a task that its node is still removing', async (t) => {
    cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
    const {
      store,
      clock,
      agents: [agent = assert.fail()],
    } = cluster;
    const setAvailability = (availability: 'ACTIVE' | 'PAUSE'): Promise<unknown> =>
      store.update((tx) => tx.patch('NODE', agent.nodeId, { spec: { role: 'WORKER', labels: {}, availability } }));
    await setAvailability('PAUSE');
    await cluster.create({ name: 'web', replicas: 1, task: image('web:1') });
    await clock.advance(1000);
    const snapshot = await buffer(store.capture());
    await setAvailability('ACTIVE');
    await clock.advance(5000);
    const removal = t.mock.method(agent.containers, 'remove', () => assert.fail('the disk is busy'));
    await cluster.abdicate();
    await store.restore(Readable.from([snapshot]));
    cluster.lead();
    await clock.advance(5000);
    assert.deepEqual(images(), []);
    await setAvailability('ACTIVE');
    await clock.advance(500);
    removal.mock.restore();
    await clock.advance(20_000);
    assert.deepEqual(images(), ['web:1']);
  });

  it('is paused when its update fails, and goes on with a better spec', async () => {
    cluster = await SimulatedCluster.start({ seed: 4, nodes: 3 });
    cluster.fate = breaks('web:2');
    const id = await cluster.create({ name: 'web', replicas: 3, task: image('web:1') });
    await cluster.clock.advance(5000);
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:2'), update: { parallelism: 1 } }));
    await cluster.clock.advance(20_000);
    assert.equal(serviceOf(id).update.state, 'UPDATE_PAUSED');
    assert.match(serviceOf(id).update.message, /1 of 3 tasks failed/);
    assert.deepEqual(images().filter((name) => name === 'web:1').length, 2);
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:3'), update: { parallelism: 1 } }));
    await cluster.clock.advance(60_000);
    assert.deepEqual(images(), ['web:3', 'web:3', 'web:3']);
    assert.equal(serviceOf(id).update.state, 'UPDATE_COMPLETED');
  });

  it('is rolled back when it asks for that, without a gap when new tasks start first', async () => {
    cluster = await SimulatedCluster.start({ seed: 5, nodes: 3 });
    cluster.fate = breaks('web:2');
    const update = { parallelism: 2, failureAction: 'FAILURE_ROLLBACK', order: 'START_FIRST' } as const;
    const id = await cluster.create({ name: 'web', replicas: 4, task: image('web:1'), update });
    await cluster.clock.advance(5000);
    const before = cluster.agents.flatMap((agent) => agent.running().map((task) => task.id)).toSorted();
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:2') }));
    await cluster.clock.advance(60_000);
    assert.equal(serviceOf(id).update.state, 'ROLLBACK_COMPLETED');
    assert.equal(serviceOf(id).spec.task.container.image, 'web:1');
    const after = cluster.agents.flatMap((agent) => agent.running().map((task) => task.id)).toSorted();
    assert.deepEqual(after, before, 'tasks of the old spec were never touched');
  });

  it('never has fewer tasks than replicas while new tasks start first', async () => {
    cluster = await SimulatedCluster.start({ seed: 6, nodes: 3 });
    const update = { parallelism: 2, order: 'START_FIRST' } as const;
    const id = await cluster.create({ name: 'web', replicas: 5, task: image('web:1'), update });
    await cluster.clock.advance(5000);
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:2') }));
    let lowest = Infinity;
    for (let step = 0; step < 2000; step += 1) {
      await cluster.clock.advance(10);
      lowest = Math.min(lowest, total(cluster.spread(id)));
    }
    assert.equal(lowest, 5);
    assert.deepEqual(new Set(images()), new Set(['web:2']));
    assert.ok(Math.max(...cluster.spread(id)) - Math.min(...cluster.spread(id)) <= 1, String(cluster.spread(id)));
  });

  it('loses no connection while it is updated and scaled down', async () => {
    cluster = await SimulatedCluster.start({ seed: 14, nodes: 3 });
    const update = { parallelism: 2 } as const;
    const id = await cluster.create({ name: 'web', replicas: 6, task: image('web:1'), update });
    await cluster.clock.advance(5000);
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:2') }));
    await cluster.clock.advance(30_000);
    await cluster.update(id, (spec) => ({ ...spec, replicas: 2 }));
    await cluster.clock.advance(10_000);
    assert.equal(total(cluster.spread(id)), 2);
    assert.equal(cluster.stoppedInService, 0);
  });

  it('is not touched by a change that its containers do not see', async () => {
    cluster = await SimulatedCluster.start({ seed: 7, nodes: 2 });
    const id = await cluster.create({ name: 'web', replicas: 2, task: image('web:1') });
    await cluster.clock.advance(5000);
    const before = cluster.tasks(id).map((task) => task.id);
    await cluster.update(id, (spec) => ({
      ...spec,
      labels: { a: 'b' },
      task: image('web:1', { restart: { delayMs: 5 } }),
    }));
    await cluster.clock.advance(20_000);
    assert.deepEqual(
      cluster.tasks(id).map((task) => task.id),
      before,
    );
  });

  it('is given up after as many attempts as it allows, also when not all are remembered', async () => {
    cluster = await SimulatedCluster.start({ seed: 8, nodes: 2 });
    const attempts = new Set<string>();
    cluster.fate = (task) => {
      attempts.add(task.id);
      return 'FAILED';
    };
    const id = await cluster.create({
      name: 'web',
      replicas: 1,
      task: image('web:1', { restart: { delayMs: 100, maxAttempts: 7 } }),
    });
    await cluster.clock.advance(120_000);
    assert.deepEqual([attempts.size, cluster.tasks(id).length], [8, 5]);
  });

  it('runs once on every node when it is global, also on one that joins later', async () => {
    cluster = await SimulatedCluster.start({ seed: 9, nodes: 4 });
    cluster.agents[3]?.powerOff();
    await cluster.clock.advance(5000);
    const id = await cluster.create({ name: 'agent', mode: 'GLOBAL', task: image('agent:1') });
    await cluster.clock.advance(5000);
    assert.deepEqual(cluster.spread(id), [1, 1, 1, 0]);
    cluster.agents[3]?.powerOn();
    await cluster.clock.advance(5000);
    assert.deepEqual(cluster.spread(id), [1, 1, 1, 1]);
    const first = cluster.agents[0]?.running()[0]?.id;
    cluster.agents[0]?.cut(true);
    await cluster.clock.advance(10_000);
    cluster.agents[0]?.cut(false);
    await cluster.clock.advance(10_000);
    assert.equal(cluster.agents[0]?.running()[0]?.id, first, 'a task whose node was out of reach goes on');
  });

  it('survives a change of leader at any moment', async () => {
    cluster = await SimulatedCluster.start({ seed: 10, nodes: 3 });
    const id = await cluster.create({ name: 'web', replicas: 9, task: image('web:1') });
    for (let term = 0; term < 6; term += 1) {
      await cluster.clock.advance(70 * term);
      await cluster.abdicate();
      await cluster.clock.advance(1000);
      cluster.lead();
    }
    await cluster.clock.advance(10_000);
    assert.deepEqual(cluster.spread(id), [3, 3, 3]);
    assert.ok(
      cluster.store
        .view()
        .list('NODE')
        .every((node) => node.status.state === 'READY'),
    );
  });

  it('stays where it is while an agent is started again, but not forever', async () => {
    cluster = await SimulatedCluster.start({ seed: 13, nodes: 3 });
    const id = await cluster.create({ name: 'web', replicas: 6, task: image('web:1') });
    await cluster.clock.advance(5000);
    const before = cluster.tasks(id).map((task) => task.id);
    cluster.agents[0]?.restart(10_000);
    await cluster.clock.advance(15_000);
    assert.deepEqual(
      cluster.tasks(id).map((task) => task.id),
      before,
    );
    cluster.agents[0]?.restart(60_000);
    await cluster.clock.advance(25_000);
    assert.deepEqual(cluster.spread(id), [2, 3, 3]);
  });

  it('moves away from a node that is cut off, and the node gives its tasks up when it is back', async () => {
    cluster = await SimulatedCluster.start({ seed: 11, nodes: 3 });
    const id = await cluster.create({ name: 'web', replicas: 6, task: image('web:1') });
    await cluster.clock.advance(5000);
    cluster.agents[0]?.cut(true);
    await cluster.clock.advance(6000);
    assert.deepEqual(cluster.spread(id), [2, 3, 3]);
    cluster.agents[0]?.cut(false);
    await cluster.clock.advance(10_000);
    assert.deepEqual(cluster.spread(id), [0, 3, 3]);
  });

  it('waits for addresses and says so, and gets those that others gave back', async () => {
    cluster = await SimulatedCluster.start({ seed: 12, nodes: 3 });
    // A /26 has 62 addresses: gateway, two service addresses, and 59 for tasks.
    const first = await cluster.create({ name: 'first', replicas: 50, task: image('a') });
    await cluster.clock.advance(5000);
    const second = await cluster.create({ name: 'second', replicas: 20, task: image('b') });
    await cluster.clock.advance(5000);
    assert.equal(total(cluster.spread(second)), 9);
    const waiting = cluster.tasks(second).find((task) => task.status.state === 'NEW');
    assert.match(waiting?.status.message ?? '', /network net has no free address: all 61 of 10.9.0.0\/26 are in use/);
    await cluster.update(first, (spec) => ({ ...spec, replicas: 20 }));
    await cluster.clock.advance(10_000);
    assert.equal(total(cluster.spread(second)), 20);
  });
});
