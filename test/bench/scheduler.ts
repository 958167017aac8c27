import { performance } from 'node:perf_hooks';
import { createLog, systemClock } from '../../proto/base/index.ts';
import { SchedulerModel } from '../../manager/scheduler/model.ts';
import { planAssignments } from '../../manager/scheduler/plan.ts';
import { startScheduler } from '../../manager/scheduler/index.ts';
import { createMemoryStore, type Store } from '../../manager/store/index.ts';

/**
 * Assigns pending tasks to nodes with an in-memory store and no Raft. Planning is also timed on its own.
 */

type Measurement = { readonly name: string; readonly value: number; readonly unit: string };

async function fill(nodes: number, tasks: number): Promise<Store> {
  const store = createMemoryStore();
  await store.update((tx) => void tx.create('CLUSTER', { id: 'c' }));
  const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);
  await store.updateMany(numbers(nodes), (tx, at) => {
    const resources = { nanoCpus: 64e9, memoryBytes: 2 ** 40 };
    tx.create('NODE', { id: `node${at}`, status: { state: 'READY' }, description: { resources } });
  });
  await store.update((tx) => void tx.create('SERVICE', { id: 'web', spec: { name: 'web', replicas: tasks } }));
  await store.updateMany(numbers(tasks), (tx, slot) => {
    const spec = { container: { image: 'web:1' }, reservations: { memoryBytes: 2 ** 20 } };
    tx.create('TASK', {
      serviceId: 'web',
      slot,
      specVersion: 3,
      spec,
      desiredState: 'RUNNING',
      status: { state: 'PENDING' },
    });
  });
  return store;
}

async function untilAssigned(store: Store, tasks: number): Promise<void> {
  let assigned = 0;
  for await (const { events } of store.watch()) {
    for (const { kind, object } of events) if (kind === 'TASK' && object.status.state === 'ASSIGNED') assigned += 1;
    if (assigned >= tasks) return;
  }
}

function secondsSince(start: number): number {
  return Math.round(performance.now() - start) / 1000;
}

async function measure(nodes: number, tasks: number): Promise<{ plan: number; whole: number }> {
  const store = await fill(nodes, tasks);
  const begin = performance.now();
  planAssignments(SchedulerModel.of(store.view()), store.view(), Date.now());
  const plan = secondsSince(begin);
  const done = untilAssigned(store, tasks);
  const start = performance.now();
  const scheduler = startScheduler({ store, clock: systemClock, log: createLog({ component: 'bench' }) });
  await done;
  const whole = secondsSince(start);
  await scheduler.stop();
  return { plan, whole };
}

/** All measurements; the largest takes some seconds. */
export async function run(): Promise<readonly Measurement[]> {
  console.log('The scheduler over an in-memory store, without Raft, disk or agents. No peer is measured.');
  const results: Measurement[] = [];
  for (const [nodes, tasks] of [
    [1000, 1000],
    [1000, 10_000],
    [1000, 100_000],
    [100_000, 1000],
  ] as const) {
    const { plan, whole } = await measure(nodes, tasks);
    const name = `${nodes} nodes x ${tasks} tasks`;
    results.push({ name: `${name}: plan and store`, value: whole, unit: 's' });
    results.push({ name: `${name}: plan only`, value: plan, unit: 's' });
  }
  return results;
}
