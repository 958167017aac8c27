import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SimulatedCluster } from '../control-plane/cluster.ts';
import { expectInvariants, seed } from './crash-sweep.ts';
import { runScenario } from './crashes.ts';
import { scenarios } from './scenarios.ts';
import { Scene } from './scene.ts';

describe('an agent that is killed or loses power before or after a sample of its effects', () => {
  for (const [name, scenario] of Object.entries(scenarios))
    it(`keeps every invariant while ${name}`, (t) => expectInvariants(t, scenario, 'sample'));

  it('has crash points at every step of a task and of a move', async () => {
    const steps = {
      'a service with hooks is updated':
        'pull, create, start, run post_start, healthy, publish, RUNNING, run pre_stop, stop, remove, .task, .hooks, storage.json',
      'a volume and a directory are moved': 'scan, receive, rename, .redundant',
    } as const;
    for (const name of ['a service with hooks is updated', 'a volume and a directory are moved'] as const) {
      const { points } = await runScenario(scenarios[name], seed);
      const missing = steps[name].split(', ').filter((step) => !points.some((point) => point.includes(step)));
      assert.deepEqual(missing, []);
    }
  });
});

it("an agent tries again when it cannot delete a removed task's container", async () => {
  const cluster = await SimulatedCluster.start({ seed, nodes: 1 });
  const scene = new Scene(cluster);
  await scene.deploy({ task: { container: { image: 'app' } } });
  await scene.until('the start', () => scene.running() !== undefined);
  let attempts = 0;
  for (const host of cluster.agents) {
    host.onEffect = (phase, effect) => {
      if (phase === 'before' && effect.startsWith('remove ') && ++attempts === 1) throw new Error('EBUSY');
    };
  }
  await scene.remove();
  assert.ok(attempts >= 2);
  await cluster.abdicate();
});
