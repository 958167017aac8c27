import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAtOnce } from '../../proto/base/sliced-work.ts';
import type { ServiceInput } from '../../proto/gen/tallship/v1/Service.ts';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { createMemoryStore } from './memory.ts';
import { SlotClaims } from './slot-claims.ts';
import type { Transaction } from './transaction.ts';

const crashed: TaskInput = { id: 'crashed', status: { state: 'FAILED', atMs: 50 } };

/** Returns a function that makes a change, and then gives the IDs of the holders of all claims. */
async function watchClaims(service: ServiceInput, tasks: readonly TaskInput[]) {
  const store = createMemoryStore({ now: () => 1 });
  await store.update((tx) => {
    tx.create('NODE', { id: 'up', status: { state: 'READY' } });
    tx.create('NODE', { id: 'down', status: { state: 'DOWN' } });
    tx.create('SERVICE', { id: 's', spec: { name: 'web' }, ...service });
    for (const task of tasks)
      tx.create('TASK', { serviceId: 's', slot: 1, nodeId: 'up', desiredState: 'RUNNING', ...task });
  });
  const [claims, watcher] = [new SlotClaims(), store.watch()];
  for (const task of store.view().list('TASK')) claims.mark(task);
  return async (change?: (tx: Transaction) => void): Promise<string[]> => {
    if (change !== undefined) {
      await store.update(change);
      for (const event of (await watcher.next()).value?.events ?? []) claims.observe(event);
    }
    runAtOnce(claims.refresh(store.view()));
    return claims.all().map(({ holder }) => holder.id);
  };
}

const lost: TaskInput = { id: 'lost', nodeId: 'down', desiredState: 'SHUTDOWN', status: { state: 'RUNNING' } };
const stopping: TaskInput = { ...lost, id: 'stopping', nodeId: 'up' };
const cases: readonly (readonly [name: string, service: ServiceInput, tasks: TaskInput[], holders: string[]])[] = [
  ['a crashed task holds the claim, not the lost one that it replaced', {}, [lost, crashed], ['crashed']],
  ['a stopping task holds the claim, not a replacement that failed', {}, [stopping, crashed], ['stopping']],
  ['a slot that has never had a node has no claim', {}, [{ nodeId: '', status: { state: 'PENDING' } }], []],
  ['a slot that was scaled away has no claim', {}, [{ ...stopping, desiredState: 'REMOVE' }], []],
  ['a job has no claim', { spec: { name: 'job', mode: 'REPLICATED_JOB' } }, [crashed], []],
];
for (const [name, service, tasks, holders] of cases)
  test(name, async () => assert.deepEqual(await (await watchClaims(service, tasks))(), holders));

test('a stopped service keeps its claims only while the deployment that paused it runs', async () => {
  const holdersAfter = await watchClaims({}, [crashed]);
  const paused = await holdersAfter((tx) => {
    tx.create('DEPLOYMENT', { id: 'd', pausedIds: ['s'], status: { state: 'DEPLOYMENT_RUNNING' } });
    tx.patch('SERVICE', 's', { stopped: true });
  });
  const ended = await holdersAfter((tx) => {
    const { status } = tx.get('DEPLOYMENT', 'd') ?? assert.fail();
    tx.patch('DEPLOYMENT', 'd', { status: { ...status, state: 'DEPLOYMENT_FAILED' } });
  });
  assert.deepEqual([paused, ended], [['crashed'], []]);
});
