import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../proto/testing/fast-check.ts';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import { reasonsToStay } from '../volumes/index.ts';
import { planMoves } from './balance.ts';

const services = ['a', 'b', 'c'];

/** `places`: per service the node of each task. */
async function build(places: readonly (readonly number[])[], nodes: number, more: TaskInput = {}): Promise<Store> {
  const store = createMemoryStore({ now: () => 1, newId: () => 'unused' });
  await store.update((tx) => {
    for (let node = 0; node < nodes; node += 1)
      tx.create('NODE', {
        id: `n${node}`,
        status: { state: 'READY' },
        description: { labels: { zone: node % 2 === 0 ? 'east' : 'west' } },
      });
    for (const [index, tasks] of places.entries()) {
      const serviceId = services[index] ?? '';
      tx.create('SERVICE', { id: serviceId, specVersion: 1, spec: { name: serviceId, replicas: tasks.length } });
      for (const [slot, node] of tasks.entries())
        tx.create('TASK', {
          id: `${serviceId}${slot}`,
          serviceId,
          serviceName: serviceId,
          slot: slot + 1,
          specVersion: 1,
          nodeId: `n${node}`,
          desiredState: 'RUNNING',
          status: { state: 'RUNNING', healthy: true },
          ...more,
        });
    }
  });
  return store;
}

const plan = async (store: Store) =>
  planMoves(store.view(), store.view().list('SERVICE'), 1, reasonsToStay(store.view()));

test('an empty node gets its share, and nothing else moves', async () => {
  const moves = await plan(await build([[0, 1, 0, 1]], 3));
  assert.deepEqual(
    moves.map(({ toNodeId }) => toNodeId),
    ['n2'],
  );
  assert.deepEqual(await plan(await build([[0, 1, 2], [0, 1], [2]], 3)), []);
});

test('failures on a node keep away only the tasks that have the spec which failed, and are told', async () => {
  const reason = 'tasks like it have failed on n1 in the last few minutes';
  for (const [image, reasons] of Object.entries({ right: [reason, reason], wrong: [''] })) {
    const store = await build([[0, 0]], 2, { spec: { container: { image: 'right' } } });
    await store.update((tx) => {
      for (let atMs = 1; atMs <= 5; atMs += 1) {
        const failed = { id: `f${atMs}`, serviceId: 'a', nodeId: 'n1', spec: { container: { image } } };
        tx.create('TASK', { ...failed, desiredState: 'SHUTDOWN', status: { state: 'REJECTED', atMs } });
      }
    });
    assert.deepEqual(
      (await plan(store)).map(({ stays }) => stays),
      reasons,
    );
  }
});

test('a task that keeps data on its host stays, and is told', async () => {
  const mounts = [{ type: 'VOLUME' as const, source: 'db', target: '/data' }];
  const moves = await plan(await build([[0, 0, 0]], 2, { spec: { container: { mounts } } }));
  assert.ok(moves.length > 0 && moves.every(({ stays }) => stays === 'it keeps data in db'));
  const image = [{ type: 'IMAGE' as const, source: 'tools', target: '/tools' }];
  const [free] = await plan(await build([[0, 0, 0]], 2, { spec: { container: { mounts: image } } }));
  assert.equal(free?.stays, '');
});

test('after the moves every service is spread to within one task, and no more is to move', async () => {
  const cluster = fc.integer({ min: 1, max: 6 }).chain((nodes) =>
    fc.record({
      nodes: fc.constant(nodes),
      places: fc.array(fc.array(fc.integer({ min: 0, max: nodes - 1 }), { maxLength: 12 }), { maxLength: 3 }),
    }),
  );
  await fc.assert(
    fc.property(cluster, async ({ nodes, places }) => {
      const moves = new Map((await plan(await build(places, nodes))).map(({ taskId, toNodeId }) => [taskId, toNodeId]));
      const after = places.map((tasks, index) =>
        tasks.map((node, slot) => Number((moves.get(`${services[index]}${slot}`) ?? `n${node}`).slice(1))),
      );
      for (const tasks of after) {
        const counts = Array.from({ length: nodes }, (_, node) => tasks.filter((one) => one === node).length);
        assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `${JSON.stringify(places)}: ${counts.join(' ')}`);
      }
      assert.deepEqual(await plan(await build(after, nodes)), []);
    }),
    { numRuns: 200 },
  );
});
