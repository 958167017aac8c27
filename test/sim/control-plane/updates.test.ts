import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { createRandom } from '../../../proto/base/index.ts';
import type { RestartPolicyInput } from '../../../proto/gen/tallship/v1/RestartPolicy.ts';
import type { TaskSpecInput } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { Service } from '../../../proto/model/index.ts';
import { SimulatedCluster } from './cluster.ts';

const image = (name: string, restart: RestartPolicyInput = { delayMs: 1000 }): TaskSpecInput => ({
  container: { image: name },
  networks: [{ network: 'net' }],
  restart,
});

describe('an update', () => {
  let cluster: SimulatedCluster;
  const updateOf = (id: string): Service['update'] | undefined => cluster.store.view().get('SERVICE', id)?.update;
  /** One per host. */
  const images = (): (string | undefined)[] => cluster.agents.map((agent) => agent.running()[0]?.spec.container.image);

  const countOf = (id: string): number => cluster.spread(id).reduce((sum, count) => sum + count);

  afterEach(() => cluster.stop());

  it('pauses when the resources for its rollback are taken, without blocking other services', async () => {
    cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
    cluster.fate = (task) => (task.spec.container.image === 'web:2' ? 'FAILED' : 'RUNNING');
    const at = (publishedPort: number): { ports: object[] } => ({ ports: [{ targetPort: 80, publishedPort }] });
    const update = { failureAction: 'FAILURE_ROLLBACK' } as const;
    const id = await cluster.create({ name: 'web', replicas: 2, task: image('web:1'), update, ...at(80) });
    await cluster.clock.advance(5000);
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:2'), ...at(81) }));
    await cluster.clock.advance(50);
    await cluster.create({ name: 'heir', replicas: 1, task: image('heir'), ...at(80) });
    await cluster.clock.advance(20_000);
    assert.equal(updateOf(id)?.state, 'UPDATE_PAUSED');
    assert.match(updateOf(id)?.message ?? '', /port 80\/tcp is now published by service heir/);
    const other = await cluster.create({ name: 'other', replicas: 2, task: image('other') });
    await cluster.clock.advance(5000);
    assert.deepEqual(cluster.spread(other), [1, 1]);
  });

  it('abandons replacements that keep failing while the old task keeps serving', async () => {
    cluster = await SimulatedCluster.start({ seed: 2, nodes: 2 });
    const attempts = new Set<string>();
    cluster.fate = (task) => {
      if (task.spec.container.image !== 'web:2') return 'RUNNING';
      attempts.add(task.id);
      return 'FAILED';
    };
    const restart = { delayMs: 100, maxAttempts: 2 };
    const update = { failureAction: 'FAILURE_CONTINUE', order: 'START_FIRST' } as const;
    const id = await cluster.create({ name: 'web', replicas: 1, task: image('web:1', restart), update });
    await cluster.clock.advance(5000);
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:2', restart) }));
    await cluster.clock.advance(60_000);
    assert.equal(attempts.size, 3);
    assert.deepEqual(new Set(images()), new Set(['web:1', undefined]));
  });

  it('defers a global task until its node is no longer paused', async () => {
    cluster = await SimulatedCluster.start({ seed: 3, nodes: 3 });
    const setTo = (availability: 'PAUSE' | 'ACTIVE'): Promise<number> =>
      cluster.store.update((tx) => {
        const node = tx.get('NODE', 'node1');
        if (node !== undefined) tx.patch('NODE', node.id, { spec: { ...node.spec, availability } });
      });
    const id = await cluster.create({ name: 'web', mode: 'GLOBAL', task: image('web:1'), update: { parallelism: 1 } });
    await cluster.clock.advance(5000);
    await setTo('PAUSE');
    await cluster.update(id, (spec) => ({ ...spec, task: image('web:2') }));
    await cluster.clock.advance(30_000);
    assert.deepEqual(images(), ['web:1', 'web:2', 'web:2']);
    assert.equal(updateOf(id)?.state, 'UPDATE_COMPLETED');
    await setTo('ACTIVE');
    await cluster.clock.advance(10_000);
    assert.deepEqual(images(), ['web:2', 'web:2', 'web:2']);
  });

  for (const [change, setBackMs] of Object.entries({
    'its labels are changed': 0,
    'a leader with a slow clock follows': 8000,
  })) {
    it(`takes no more tasks away at a time than it may, also when ${change} in the middle`, async () => {
      cluster = await SimulatedCluster.start({ seed: 4, nodes: 3 });
      const { clock } = cluster;
      const id = await cluster.create({ name: 'web', replicas: 6, task: image('web:1'), update: { parallelism: 1 } });
      await clock.advance(20_000);
      await cluster.update(id, (spec) => ({ ...spec, task: image('web:2') }));
      await clock.advance(200);
      await cluster.abdicate();
      const dateMs = clock.now.bind(clock);
      clock.now = () => dateMs() - setBackMs;
      cluster.lead();
      if (setBackMs === 0) await cluster.update(id, (spec) => ({ ...spec, labels: { a: 'b' } }));
      let lowest = Infinity;
      for (let step = 0; step < 2000; step += 1) {
        await clock.advance(10);
        lowest = Math.min(lowest, countOf(id));
      }
      assert.equal(lowest, 5);
      assert.equal(updateOf(id)?.state, 'UPDATE_COMPLETED');
    });
  }

  for (const order of ['START_FIRST', 'STOP_FIRST'] as const) {
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      it(`leaves enough tasks whatever users want next, and ends (${order}, seed ${seed})`, async () => {
        const random = createRandom(seed);
        const pick = <T>(items: readonly T[]): T | undefined => items[Math.floor(random() * items.length)];
        cluster = await SimulatedCluster.start({ seed, nodes: 3 });
        cluster.fate = (task) => (task.spec.container.image === 'web:broken' ? 'FAILED' : 'RUNNING');
        const parallelism = pick([1, 2, 3]) ?? 1;
        const failureAction = pick(['FAILURE_PAUSE', 'FAILURE_ROLLBACK'] as const) ?? 'FAILURE_PAUSE';
        const update = { order, parallelism, failureAction, monitorMs: 1000 };
        const id = await cluster.create({ name: 'web', replicas: 6, task: image('web:0'), update });
        await cluster.clock.advance(5000);
        let lowest = Infinity;
        const goOn = async (durationMs: number): Promise<void> => {
          for (let passedMs = 0; passedMs < durationMs; passedMs += 20) {
            await cluster.clock.advance(20);
            lowest = Math.min(lowest, countOf(id));
          }
        };
        // Where the old task has to stop first, a version that fails costs tasks each time that it is asked for.
        const versions = order === 'START_FIRST' ? ['web:broken', 'web:1', 'web:2'] : ['web:1', 'web:2', 'web:3'];
        for (let step = 0; step < 8; step += 1) {
          const name = pick([undefined, ...versions]);
          const task = name === undefined ? {} : { task: image(name) };
          await cluster.update(id, (spec) => ({ ...spec, labels: { step: `${step}` }, ...task }));
          await goOn(random() * 3000);
          await cluster.abdicate();
          cluster.lead();
        }
        await cluster.update(id, (spec) => ({ ...spec, task: image('web:last') }));
        await goOn(30_000);
        assert.equal(updateOf(id)?.state, 'UPDATE_COMPLETED');
        assert.ok(lowest >= (order === 'START_FIRST' ? 6 : 6 - parallelism), `there were only ${lowest} tasks`);
      });
    }
  }
});
