import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import type { NodeInput } from '../../proto/gen/tallship/v1/Node.ts';
import type { ServiceSpecInput } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import { SchedulerModel } from './model.ts';
import type { Decision } from './decision.ts';
import { planAssignments } from './plan.ts';

const gibibyte = 2 ** 30;

interface World {
  readonly spec?: ServiceSpecInput;
  readonly nodes: readonly NodeInput[];
  readonly tasks: readonly TaskInput[];
}

async function build({ spec = {}, nodes, tasks }: World): Promise<Store> {
  let ids = 0;
  const store = createMemoryStore({ now: () => 1, newId: () => `id${String((ids += 1)).padStart(4, '0')}` });
  await store.update((tx) => {
    tx.create('NETWORK', { id: 'lan', spec: { name: 'lan', driver: 'macvlan' } });
    tx.create('SERVICE', { id: 's', specVersion: 1, spec: { name: 'web', ...spec } });
    for (const node of nodes) tx.create('NODE', { status: { state: 'READY' }, ...node });
    for (const task of tasks) {
      const common = { serviceId: 's', specVersion: 1, desiredState: 'RUNNING' } as const;
      tx.create('TASK', { ...common, spec: spec.task ?? {}, status: { state: 'PENDING' }, ...task });
    }
  });
  return store;
}

async function plan(world: World): Promise<Decision[]> {
  const store = await build(world);
  return planAssignments(SchedulerModel.of(store.view()), store.view(), 1000);
}

async function reason(node: NodeInput, spec: ServiceSpecInput, others: readonly TaskInput[] = []): Promise<string> {
  const hostPorts = spec.ports ?? [];
  const [decision] = await plan({ spec, nodes: [{ id: 'a', ...node }], tasks: [{ slot: 9, hostPorts }, ...others] });
  return decision?.type === 'explain' ? decision.message : 'a node was found';
}

const placed = (nodeId: string, rest: TaskInput = {}): TaskInput => ({ nodeId, status: { state: 'RUNNING' }, ...rest });

describe('a task that finds no node', () => {
  const memory = { task: { reservations: { memoryBytes: gibibyte / 2 } } };
  const port = { protocol: 'TCP', targetPort: 80, publishedPort: 8080, mode: 'HOST' } as const;
  const cases: readonly (readonly [
    reason: string,
    node: NodeInput,
    spec: ServiceSpecInput,
    others?: readonly TaskInput[],
  ])[] = [
    ['1 is down', { status: { state: 'DOWN' } }, {}],
    ['1 is drained', { spec: { availability: 'DRAIN' } }, {}],
    ['1 is paused', { spec: { availability: 'PAUSE' } }, {}],
    [
      '1 does not match node.labels.zone==a',
      { spec: { labels: { zone: 'b' } } },
      { task: { placement: { constraints: ['node.labels.zone==a'] } } },
    ],
    [
      '1 is not linux/arm64',
      { description: { platform: { os: 'linux', architecture: 'x86_64' } } },
      { task: { placement: { platforms: [{ os: 'linux', architecture: 'arm64' }] } } },
    ],
    [
      '1 does not support macvlan networks',
      { description: { capabilities: ['vxlan'] } },
      { task: { networks: [{ network: 'lan' }] } },
    ],
    ['1 lacks memory: need 512 MiB', { description: { resources: { memoryBytes: 1000 } } }, memory],
    [
      '1 lacks CPU: need 1.5 cores',
      { description: { resources: { nanoCpus: 1e9 } } },
      { task: { reservations: { nanoCpus: 1.5e9 } } },
    ],
    ['1 has port 8080/tcp in use', {}, { ports: [port] }, [placed('a', { hostPorts: [port] })]],
    [
      '1 has 1 replica of the service, the maximum per node',
      {},
      { task: { placement: { maxReplicasPerNode: 1 } } },
      [placed('a')],
    ],
  ];
  for (const [expected, node, spec, others] of cases) {
    it(`says: ${expected}`, async () => {
      assert.equal(await reason(node, spec, others), `no suitable node (${expected})`);
    });
  }

  it('lists each reason once, the most frequent first', async () => {
    const nodes = [
      { id: 'a', spec: { availability: 'DRAIN' as const } },
      { id: 'b', description: { resources: { memoryBytes: 5 } } },
      { id: 'c', description: { resources: { memoryBytes: 5 } } },
    ];
    const message = 'no suitable node (2 lack memory: need 512 MiB, 1 is drained)';
    assert.deepEqual(
      (await plan({ spec: memory, nodes, tasks: [{}] })).map(
        (decision) => decision.type === 'explain' && decision.message,
      ),
      [message],
    );
    assert.deepEqual(await plan({ spec: memory, nodes, tasks: [{ status: { state: 'PENDING', message } }] }), []);
  });

  it('reports that there are no nodes', async () => {
    const [decision] = await plan({ nodes: [], tasks: [{}] });
    assert.equal(decision?.type === 'explain' && decision.message, 'no suitable node (the cluster has no nodes)');
  });
});

describe('tasks', () => {
  const nodeNames = ['a', 'b', 'c', 'd'];
  const nodes = nodeNames.map((id) => ({ id, spec: { labels: { zone: id === 'a' ? 'west' : 'east' } } }));
  const counts = (decisions: readonly Decision[], before: readonly string[] = []): Map<string, number> => {
    const places = [
      ...before,
      ...decisions.flatMap((decision) => (decision.type === 'assign' ? [decision.nodeId] : [])),
    ];
    return new Map(nodeNames.map((id) => [id, places.filter((place) => place === id).length]));
  };

  it('are spread so that nodes differ by at most one, as far as what already runs allows', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.constantFrom(...nodeNames), { maxLength: 9 }),
        fc.integer({ min: 1, max: 20 }),
        async (before, more) => {
          const tasks = [
            ...before.map((id) => placed(id)),
            ...Array.from({ length: more }, (_, at) => ({ slot: at + 1 })),
          ];
          const after = counts(await plan({ nodes, tasks }), before);
          const old = counts([], before);
          const lowest = Math.min(...after.values());
          for (const [id, count] of after)
            assert.ok(count <= lowest + 1 || count === old.get(id), JSON.stringify([...after]));
        },
      ),
      { numRuns: 100, seed: 1 },
    );
  });

  it('never take more than a node has', async () => {
    const capacity = fc.integer({ min: 0, max: 6 });
    await fc.assert(
      fc.property(fc.tuple(capacity, capacity, capacity, capacity), async (sizes) => {
        const sized = nodes.map((node, at) => ({
          ...node,
          description: { resources: { memoryBytes: sizes[at] ?? 0 } },
        }));
        const spec = { task: { reservations: { memoryBytes: 1 } } };
        const decisions = await plan({ spec, nodes: sized, tasks: Array.from({ length: 12 }, () => ({})) });
        const after = [...counts(decisions).values()];
        assert.ok(after.every((count, at) => count <= (sizes[at] ?? 0)));
        const room = sizes.reduce((sum, size) => sum + size, 0);
        assert.equal(
          after.reduce((sum, count) => sum + count, 0),
          Math.min(12, room),
        );
      }),
      { numRuns: 100, seed: 1 },
    );
  });

  it('are spread over zones first when the service asks for that', async () => {
    const spec = { task: { placement: { spread: ['node.labels.zone'] } } };
    const after = counts(await plan({ spec, nodes, tasks: Array.from({ length: 6 }, () => ({})) }));
    assert.deepEqual([...after.values()], [3, 1, 1, 1]);
  });

  it('go to the node with fewer tasks of other services when their own are even', async () => {
    const other = placed('a', { serviceId: 'other' });
    const after = counts(await plan({ nodes: nodes.slice(0, 2), tasks: [other, {}] }));
    assert.deepEqual([after.get('a'), after.get('b')], [0, 1]);
  });

  it('avoid a node on which they keep failing', async () => {
    const failed = Array.from({ length: 5 }, (_, at) => placed('a', { status: { state: 'FAILED', atMs: at } }));
    const after = counts(await plan({ nodes: nodes.slice(0, 2), tasks: [...failed, {}, {}, {}] }));
    assert.deepEqual([after.get('a'), after.get('b')], [0, 3]);
  });

  it('of a global service stay on their designated node', async () => {
    const decisions = await plan({ nodes, tasks: [{ nodeId: 'c' }, { nodeId: 'a' }] });
    assert.deepEqual(
      counts(decisions),
      new Map([
        ['a', 1],
        ['b', 0],
        ['c', 1],
        ['d', 0],
      ]),
    );
  });

  it('are placed once the blocking constraint is removed', async () => {
    const task = { placement: { constraints: ['node.labels.zone==a'] } };
    const store = await build({ spec: { task }, nodes: [{ id: 'a' }], tasks: [{}] });
    const model = SchedulerModel.of(store.view());
    const decide = (): string[] => planAssignments(model, store.view(), 1).map((decision) => decision.type);
    assert.deepEqual([decide(), decide()], [['explain'], []]);
    const watcher = store.watch();
    const { spec } = store.view().get('SERVICE', 's') ?? assert.fail();
    const placement = { ...spec.task.placement, constraints: [] };
    await store.update((tx) => {
      tx.patch('SERVICE', 's', { specVersion: 2, spec: { ...spec, task: { ...spec.task, placement } } });
    });
    for (const event of (await watcher.next()).value?.events ?? []) model.observe(event);
    assert.deepEqual(decide(), ['assign']);
  });

  it('leave a generic resource to the slot that held it, even before that slot has its next task', async () => {
    const generic = [{ kind: 'gpu', count: 1 }];
    const decide = async (...successors: TaskInput[]): Promise<unknown[]> => {
      const decisions = await plan({
        spec: { task: { reservations: { generic } } },
        nodes: [{ id: 'a', description: { resources: { generic } } }],
        tasks: [{ slot: 2 }, placed('a', { slot: 1, status: { state: 'FAILED' } }), ...successors],
      });
      return decisions.flatMap(({ type, task }) => (type === 'assign' ? task.slot : []));
    };
    assert.deepEqual([await decide(), await decide({ slot: 1 })], [[], [1]]);
  });

  it('can replace running ones despite a limit of one per node', async () => {
    const spec: ServiceSpecInput = { update: { order: 'START_FIRST' }, task: { placement: { maxReplicasPerNode: 1 } } };
    const old = nodeNames.map((id, at) => placed(id, { slot: at + 1 }));
    const decisions = await plan({ spec, nodes, tasks: [...old, { slot: 2 }] });
    assert.deepEqual(
      decisions.map((decision) => decision.type === 'assign' && decision.nodeId),
      ['b'],
    );
  });
});
