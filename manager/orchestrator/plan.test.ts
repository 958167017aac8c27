import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import type { NodeInput } from '../../proto/gen/tallship/v1/Node.ts';
import type { ServiceInput } from '../../proto/gen/tallship/v1/Service.ts';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import type { TaskState } from '../../proto/gen/tallship/v1/TaskState.ts';
import { isGlobal, serviceModes, type Task } from '../../proto/model/index.ts';
import { getsAddressesWithout } from '../allocator/index.ts';
import { fitsBeside } from '../scheduler/index.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import type { Action } from './action.ts';
import { applyAction } from './apply.ts';
import { copiesAmong } from './data-copies.ts';
import { OutageFacts } from './outages/outage-facts.ts';
import { planService } from './plan.ts';
import { Room } from './updates/room.ts';

const nowMs = 1_000_000;

interface World {
  readonly service: ServiceInput;
  readonly tasks: readonly TaskInput[];
  readonly nodes: readonly NodeInput[];
}

async function build({ service, tasks, nodes }: World): Promise<Store> {
  let ids = 0;
  const store = createMemoryStore({ now: () => nowMs, newId: () => `id${String((ids += 1)).padStart(4, '0')}` });
  await store.update((tx) => {
    tx.create('SERVICE', { specVersion: 1, ...service, id: 's' });
    for (const node of nodes) tx.create('NODE', node);
    for (const task of tasks) tx.create('TASK', { specVersion: 1, desiredState: 'RUNNING', ...task, serviceId: 's' });
  });
  return store;
}

function planNow(store: Store, atMs = nowMs): readonly Action[] {
  const view = store.view();
  const service = view.get('SERVICE', 's');
  if (service === undefined) return [];
  const findNode = (id: string): ReturnType<typeof view.get<'NODE'>> => view.get('NODE', id);
  const tasks = view.tasksOfService('s');
  const outage = new OutageFacts(view);
  const room = new Room(view, outage, { fitsBeside, getsAddressesWithout });
  return planService(
    {
      service,
      tasks,
      findNode,
      nodes: () => view.list('NODE'),
      historyMax: 5,
      outage,
      room,
      copiesOf: copiesAmong(view, tasks),
    },
    atMs,
  ).actions;
}

async function carryOut(store: Store, actions: readonly Action[]): Promise<void> {
  const service = store.view().get('SERVICE', 's');
  if (service !== undefined) await store.updateMany(actions, (tx, action) => applyAction(tx, service, action, nowMs));
}

const readyNodes = ['a', 'b', 'c'].map((id) => ({ id, status: { state: 'READY' } }) as const);
const running = (slot: number, nodeId: string, rest: TaskInput = {}): TaskInput => ({
  slot,
  nodeId,
  status: { state: 'RUNNING', healthy: true, goodSinceMs: 1 },
  ...rest,
});

const states: readonly TaskState[] = [
  'NEW',
  'PENDING',
  'ASSIGNED',
  'TASK_READY',
  'STARTING',
  'RUNNING',
  'COMPLETE',
  'SHUTDOWN',
  'FAILED',
  'REJECTED',
];
const requests = ['TASK_READY', 'RUNNING', 'RUNNING', 'SHUTDOWN', 'REMOVE'] as const;

const anyTask = fc.record({
  slot: fc.integer({ min: 1, max: 5 }),
  place: fc.constantFrom('a', 'b', 'c', 'gone'),
  state: fc.constantFrom(...states),
  desiredState: fc.constantFrom(...requests),
  isOld: fc.boolean(),
  healthy: fc.boolean(),
  leaving: fc.boolean(),
});

const anyWorld: fc.Arbitrary<World> = fc.record({
  service: fc.record({
    removing: fc.boolean(),
    spec: fc.record({
      name: fc.constant('web'),
      mode: fc.constantFrom(...Object.values(serviceModes)),
      replicas: fc.integer({ min: 0, max: 5 }),
      maxConcurrent: fc.integer({ min: 0, max: 2 }),
      task: fc.record({
        forceUpdate: fc.constant(1),
        restart: fc.record({
          condition: fc.constantFrom('RESTART_ANY' as const, 'RESTART_ON_FAILURE' as const, 'RESTART_NONE' as const),
          maxAttempts: fc.integer({ min: 0, max: 2 }),
        }),
      }),
      update: fc.record({
        parallelism: fc.integer({ min: 0, max: 2 }),
        order: fc.constantFrom('STOP_FIRST' as const, 'START_FIRST' as const),
        failureAction: fc.constantFrom('FAILURE_PAUSE' as const, 'FAILURE_CONTINUE' as const),
      }),
    }),
    specVersion: fc.constant(2),
  }),
  tasks: fc.array(
    anyTask.map(({ slot, place, state, desiredState, isOld, healthy, leaving }): TaskInput => {
      const isAssigned = !['NEW', 'PENDING'].includes(state);
      return {
        slot,
        nodeId: isAssigned ? place : '',
        desiredState,
        status: { state, healthy, atMs: nowMs - 10, goodSinceMs: healthy ? nowMs - 20 : 0 },
        specVersion: isOld ? 1 : 2,
        spec: { forceUpdate: isOld ? 0 : 1 },
        leaving,
      };
    }),
    { maxLength: 12 },
  ),
  nodes: fc
    .tuple(
      fc.constantFrom('READY' as const, 'DOWN' as const),
      fc.constantFrom('ACTIVE' as const, 'PAUSE' as const, 'DRAIN' as const),
    )
    .map(([state, availability]) => [
      { id: 'a', status: { state }, spec: { availability } },
      { id: 'b', status: { state: 'READY' } },
      { id: 'c', status: { state: 'READY' } },
    ]),
});

const bySlot = (tasks: readonly Task[]): Map<number, Task[]> => Map.groupBy(tasks, (task) => task.slot);

describe('planService', () => {
  it('converges when its plans are applied', async () => {
    await fc.assert(
      fc.property(anyWorld, async (world) => {
        const store = await build(world);
        // Several rounds are needed: a stopped task enters the history and is pruned later.
        for (let round = 0; round < 6; round += 1) await carryOut(store, planNow(store));
        assert.deepEqual(planNow(store), []);
      }),
      { numRuns: 300, seed: 1 },
    );
  });

  it('runs one task per slot unless the order is start-first', async () => {
    await fc.assert(
      fc.property(anyWorld, async (world) => {
        const store = await build(world);
        await carryOut(store, planNow(store));
        await carryOut(store, planNow(store));
        const { update, mode = 'REPLICATED' } = store.view().get('SERVICE', 's')?.spec ?? {};
        if (update?.order === 'START_FIRST' || isGlobal(mode)) return;
        const wanted = store
          .view()
          .tasksOfService('s')
          .filter((task) => task.desiredState === 'RUNNING');
        const alive = wanted.filter(
          ({ status }) => !['COMPLETE', 'SHUTDOWN', 'FAILED', 'REJECTED', 'ORPHANED'].includes(status.state),
        );
        for (const [slot, tasks] of bySlot(alive)) assert.equal(tasks.length, 1, `slot ${slot}`);
      }),
      { numRuns: 300, seed: 1 },
    );
  });

  it('abandons the tasks of a removed node, with a reason', async () => {
    const tasks = [running(1, 'a'), running(1, 'gone', { id: 'lost', desiredState: 'SHUTDOWN' })];
    const store = await build({ service: { spec: { name: 'web', replicas: 1 } }, tasks, nodes: readyNodes });
    await carryOut(store, planNow(store));
    const status = store.view().get('TASK', 'lost')?.status;
    assert.deepEqual([status?.state, status?.message], ['ORPHANED', 'its node was removed']);
  });

  it('scales down tasks that are not running first, then those on the fullest nodes', async () => {
    const tasks = [
      running(1, 'a'),
      running(2, 'a'),
      running(3, 'a'),
      running(4, 'b'),
      { slot: 5, status: { state: 'PENDING' as const } },
    ];
    const store = await build({ service: { spec: { name: 'web', replicas: 2 } }, tasks, nodes: readyNodes });
    await carryOut(store, planNow(store));
    const kept = store
      .view()
      .tasksOfService('s')
      .filter((task) => task.desiredState === 'RUNNING');
    assert.deepEqual(kept.map((task) => task.nodeId).toSorted(), ['a', 'b']);
  });

  it('starts no update when scaling up reuses a slot whose removed task is of an older spec', async () => {
    const update = { state: 'UPDATE_COMPLETED', specVersion: 2 } as const;
    const service = { specVersion: 2, update, spec: { name: 'web', replicas: 2, task: { forceUpdate: 1 } } };
    for (const state of ['RUNNING', 'SHUTDOWN'] as const) {
      const tasks = [
        running(1, 'a', { specVersion: 2, spec: { forceUpdate: 1 } }),
        running(2, 'b', { desiredState: 'REMOVE', status: { state } }),
      ];
      const store = await build({ service, tasks, nodes: readyNodes });
      await carryOut(store, planNow(store));
      const added = store
        .view()
        .tasksOfService('s')
        .filter((task) => task.slot === 2 && task.desiredState !== 'REMOVE');
      assert.deepEqual(
        [store.view().get('SERVICE', 's')?.update.state, added.map((task) => task.specVersion)],
        ['UPDATE_COMPLETED', [2]],
      );
    }
  });

  it('replaces the tasks of a dead node at once, and a crashed one after its delay', async () => {
    const crashed: TaskInput = { slot: 2, nodeId: 'b', status: { state: 'FAILED', atMs: nowMs - 1000 } };
    const nodes = [{ id: 'a', status: { state: 'DOWN' as const } }, ...readyNodes.slice(1)];
    const store = await build({
      service: { spec: { name: 'web', replicas: 2 } },
      tasks: [running(1, 'a'), crashed],
      nodes,
    });
    const starts = planNow(store).filter((action) => action.type === 'start');
    assert.deepEqual(
      starts.map(({ slot, waits, notBeforeMs }) => ({ slot, waits, notBeforeMs })),
      [
        { slot: 1, waits: false, notBeforeMs: 0 },
        { slot: 2, waits: true, notBeforeMs: nowMs + 4000 },
      ],
    );
  });

  it('moves tasks one at a time, and pauses while one is unhealthy', async () => {
    const service = { spec: { name: 'web', replicas: 3 } };
    const leaving = [1, 2].map((slot) => running(slot, 'a', { leaving: true }));
    const startsWith = async (third: TaskInput): Promise<number[]> =>
      planNow(await build({ service, tasks: [...leaving, third], nodes: readyNodes })).flatMap((action) =>
        action.type === 'start' ? [action.slot] : [],
      );
    assert.deepEqual(await startsWith(running(3, 'b')), [1]);
    assert.deepEqual(await startsWith(running(3, 'b', { status: { state: 'RUNNING', healthy: false } })), []);
  });

  it('delays replacing a task that failed during preparation', async () => {
    const failed = { slot: 1, nodeId: 'a', status: { state: 'REJECTED' as const, atMs: nowMs - 1000 } };
    const service = { spec: { name: 'web', replicas: 1 } };
    const tasks = [{ ...failed, desiredState: 'TASK_READY' as const }];
    assert.deepEqual(planNow(await build({ service, tasks, nodes: readyNodes })), []);
  });

  for (const [condition, state, isRestarted] of [
    ['RESTART_ANY', 'COMPLETE', true],
    ['RESTART_ON_FAILURE', 'COMPLETE', false],
    ['RESTART_ON_FAILURE', 'FAILED', true],
    ['RESTART_NONE', 'FAILED', false],
  ] as const) {
    it(`${condition}: a task that ended as ${state} is ${isRestarted ? '' : 'not '}started again`, async () => {
      const tasks = [{ slot: 1, nodeId: 'a', status: { state, atMs: 1 } }];
      const spec = { name: 'web', replicas: 1, task: { restart: { condition } } };
      const store = await build({ service: { spec }, tasks, nodes: readyNodes });
      assert.equal(planNow(store).length, isRestarted ? 1 : 0);
    });
  }

  it('completes each job task once, limits concurrency, and reruns for a new spec', async () => {
    const spec = { name: 'job', mode: 'REPLICATED_JOB' as const, replicas: 4, maxConcurrent: 2 };
    const ended = (slot: number, state: TaskState, specVersion = 2): TaskInput => {
      return { slot, nodeId: 'a', specVersion, status: { state, atMs: 1 } };
    };
    const slotsStarted = async (tasks: readonly TaskInput[]): Promise<number[]> => {
      const store = await build({ service: { specVersion: 2, spec }, tasks, nodes: readyNodes });
      return planNow(store).flatMap((action) => (action.type === 'start' ? [action.slot] : []));
    };
    assert.deepEqual(await slotsStarted([]), [1, 2]);
    assert.deepEqual(await slotsStarted([ended(1, 'COMPLETE'), running(2, 'b', { specVersion: 2 })]), [3]);
    assert.deepEqual(await slotsStarted([ended(1, 'FAILED'), ended(2, 'COMPLETE', 1)]), [1, 2]);
    assert.deepEqual(await slotsStarted([1, 2, 3, 4].map((slot) => ended(slot, 'COMPLETE'))), []);
  });

  it('runs a scheduled job only on schedule and without overlap', async () => {
    const spec = {
      name: 'web',
      mode: 'REPLICATED_JOB',
      replicas: 1,
      labels: { 'tallship.schedule': '@hourly' },
    } as const;
    const hourMs = 3600_000;
    const store = await build({ service: { spec, waits: true, scheduledAtMs: nowMs }, tasks: [], nodes: readyNodes });
    assert.deepEqual(planNow(store), []);
    const due = planNow(store, nowMs + hourMs);
    assert.deepEqual(due, [{ type: 'run', skips: false }]);
    await carryOut(store, due);
    const started = planNow(store);
    assert.deepEqual(
      started.map(({ type }) => type),
      ['start'],
    );
    await carryOut(store, started);
    assert.deepEqual(planNow(store, nowMs + hourMs), [{ type: 'run', skips: true }]);
  });

  it('reports a manual rollback as a rollback throughout', async () => {
    const update = { state: 'ROLLING_BACK', message: 'asked for' } as const;
    const service = { spec: { name: 'web', replicas: 1, task: { forceUpdate: 1 } }, specVersion: 2, update };
    const seen = async (tasks: readonly TaskInput[]): Promise<unknown[]> => {
      const actions = planNow(await build({ service, tasks, nodes: readyNodes }));
      return actions.flatMap((action) => (action.type === 'progress' ? [action.update] : []));
    };
    const begun = { ...update, startedAtMs: nowMs, completedAtMs: 0, specVersion: 2 };
    assert.deepEqual(await seen([running(1, 'a')]), [begun]);
    const completed = { state: 'ROLLBACK_COMPLETED', message: 'rollback completed', completedAtMs: nowMs };
    assert.deepEqual(await seen([running(1, 'a', { spec: { forceUpdate: 1 }, specVersion: 2 })]), [
      { ...begun, ...completed },
    ]);
  });

  it('also rolls back healthy tasks of the failed spec', async () => {
    const previousSpec = { name: 'web', replicas: 2 };
    const spec = { ...previousSpec, task: { forceUpdate: 1 }, update: { failureAction: 'FAILURE_ROLLBACK' } } as const;
    const update = { state: 'UPDATING', specVersion: 2, startedAtMs: 1 } as const;
    const made = { specVersion: 2, spec: spec.task };
    const tasks = [running(1, 'a', made), { slot: 2, nodeId: 'b', status: { state: 'FAILED' }, ...made } as const];
    const service = { specVersion: 2, spec, previousSpec, update };
    const store = await build({ service, tasks, nodes: readyNodes });
    // Advance the store version past those of the tasks, as in a real cluster.
    await store.update((tx) => tx.patch('SERVICE', 's', {}));
    await carryOut(store, planNow(store));
    const started = planNow(store).flatMap((action) => (action.type === 'start' ? [action.slot] : []));
    assert.deepEqual(started, [2, 1]);
  });

  it('leaves tasks alone when only metadata, placement or credentials change', async () => {
    const task = {
      container: { image: 'web:1', registryAuth: 'new' },
      placement: { spread: ['node.labels.zone'] },
      restart: { delayMs: 7 },
    };
    const service = { specVersion: 2, spec: { name: 'web', replicas: 1, labels: { a: 'b' }, task } };
    const tasks = [running(1, 'a', { spec: { container: { image: 'web:1', registryAuth: 'old' } } })];
    const store = await build({ service, tasks, nodes: readyNodes });
    assert.deepEqual(planNow(store), []);
  });
});
