import assert from 'node:assert/strict';
import { createRandom } from '../../../proto/base/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { SimulatedCluster } from './cluster.ts';

const nodeCount = 4;
const stepsMax = 25;

/**
 * A random life of a cluster: services come, change and go while hosts fail and leaders change; then everything heals
 * and must be as asked.
 */
export async function runChaos(seed: number, tell: (line: string) => void = () => undefined): Promise<void> {
  const random = createRandom(seed);
  const pick = <T>(items: readonly T[]): T | undefined => items[Math.floor(random() * items.length)];
  const cluster = await SimulatedCluster.start({
    seed,
    nodes: nodeCount,
    listener: ({ who, text }) => tell(`  ${who} ${text}`),
  });
  cluster.fate = () => (random() < 0.003 ? 'FAILED' : 'RUNNING');
  const { store, clock } = cluster;
  let services = 0;

  const randomSpec = (name: string): ServiceSpecInput => ({
    name,
    mode: random() < 0.2 ? 'GLOBAL' : 'REPLICATED',
    replicas: Math.floor(random() * 7),
    task: { container: { image: 'image:1' }, networks: [{ network: 'net' }], restart: { delayMs: 500 } },
    update: {
      parallelism: Math.floor(random() * 3),
      order: random() < 0.5 ? 'START_FIRST' : 'STOP_FIRST',
      failureAction: pick(['FAILURE_PAUSE', 'FAILURE_CONTINUE', 'FAILURE_ROLLBACK'] as const) ?? 'FAILURE_PAUSE',
      monitorMs: 1000,
    },
  });
  const actions: Readonly<Record<string, () => Promise<unknown> | void>> = {
    create: () => cluster.create(randomSpec(`s${(services += 1)}`)),
    scale: () => change((spec) => ({ ...spec, replicas: Math.floor(random() * 7) })),
    update: () => change(({ task, ...spec }) => ({ ...spec, task: { ...task, forceUpdate: task.forceUpdate + 1 } })),
    remove: () =>
      store.update((tx) => void tx.patch('SERVICE', pick(tx.view.list('SERVICE'))?.id ?? '', { removing: true })),
    powerOff: () => pick(cluster.agents)?.powerOff(),
    powerOn: () => powerOn(pick(cluster.agents.filter((agent) => !agent.isOn))),
    crash: () => pick(cluster.agents)?.crashAfter(Math.floor(random() * 60), random() < 0.3, random() * 3000),
    cut: () => pick(cluster.agents)?.cut(true),
    heal: () => pick(cluster.agents)?.cut(false),
    drain: () => setAvailability(pick(['ACTIVE', 'PAUSE', 'DRAIN'] as const) ?? 'ACTIVE', pick(cluster.agents)),
    leader: async () => {
      await cluster.abdicate();
      await clock.advance(random() * 2000);
      cluster.lead();
    },
  };
  const change = async (edit: Parameters<SimulatedCluster['update']>[1]): Promise<void> => {
    const service = pick(
      store
        .view()
        .list('SERVICE')
        .filter((one) => !one.removing),
    );
    if (service !== undefined) await cluster.update(service.id, edit);
  };
  const powerOn = (agent: SimulatedHost | undefined): void => agent?.powerOn();
  const setAvailability = async (availability: 'ACTIVE' | 'PAUSE' | 'DRAIN', agent?: SimulatedHost): Promise<void> => {
    await store.update((tx) => {
      const node = tx.get('NODE', agent?.nodeId ?? '');
      if (node !== undefined) tx.patch('NODE', node.id, { spec: { ...node.spec, availability } });
    });
  };

  const names = ['create', 'create', ...Object.keys(actions)];
  for (let step = 0; step < stepsMax; step += 1) {
    const name = pick(names) ?? 'create';
    tell(`${clock.now()} ${name}`);
    await actions[name]?.();
    await clock.advance(random() * 4000);
  }

  tell(`${clock.now()} everything heals`);
  cluster.fate = () => 'RUNNING';
  for (const agent of cluster.agents) {
    agent.cut(false);
    agent.crashAfter(Infinity, false, 0);
    if (!agent.isOn) agent.powerOn();
    await setAvailability('ACTIVE', agent);
  }
  await clock.advance(120_000);
  assertAsAsked(cluster);
  await cluster.stop();
}

/** Every service has what its spec wants, on the hosts themselves; nothing is left of those that were removed. */
function assertAsAsked(cluster: SimulatedCluster): void {
  const view = cluster.store.view();
  for (const { id, spec, removing, update } of view.list('SERVICE')) {
    assert.equal(removing, false, `service ${spec.name} is still there`);
    const running = cluster.agents.flatMap((agent) => agent.running().filter((task) => task.serviceId === id));
    const wanted = spec.mode === 'GLOBAL' ? nodeCount : spec.replicas;
    assert.equal(running.length, wanted, `service ${spec.name} runs ${running.length} of ${wanted} tasks`);
    const isPaused = update.state === 'UPDATE_PAUSED' || update.state === 'ROLLBACK_PAUSED';
    const old = running.filter((task) => task.spec.forceUpdate !== spec.task.forceUpdate);
    assert.ok(isPaused || old.length === 0, `service ${spec.name} runs ${old.length} old tasks`);
  }
  const known = new Set(view.list('SERVICE').map((service) => service.id));
  for (const agent of cluster.agents) {
    for (const task of agent.tasks.values()) assert.ok(known.has(task.serviceId), `${agent.nodeId} keeps ${task.id}`);
  }
  assert.ok(
    view.list('ENDPOINT').every((endpoint) => !endpoint.released),
    'every quarantine has ended',
  );
}

if (import.meta.main) {
  const [first = '1', count = '1'] = process.argv.slice(2);
  for (let seed = Number(first); seed < Number(first) + Number(count); seed += 1) {
    const story: string[] = [];
    try {
      await runChaos(seed, (line) => story.push(line));
    } catch (error) {
      console.error(`seed ${seed} fails; replay it with: node test/sim/control-plane/chaos.ts ${seed}`);
      console.error(story.join('\n'), '\n', error);
      process.exitCode = 1;
      break;
    }
  }
}
