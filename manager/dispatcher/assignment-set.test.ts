import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createMemoryStore } from '../store/index.ts';
import { assignmentSetOf } from './assignment-set.ts';

test('a host that was taken for dead starts a new task only when the former one of its slot has stopped', async () => {
  const store = createMemoryStore();
  await store.update((tx) => {
    const task = { serviceId: 's', slot: 1, nodeId: 'n' };
    tx.create('TASK', { ...task, id: 'old', desiredState: 'SHUTDOWN', status: { state: 'RUNNING' } });
    tx.create('TASK', { ...task, id: 'new', desiredState: 'RUNNING', status: { state: 'ASSIGNED' } });
    tx.create('TASK', { ...task, id: 'other', slot: 2, desiredState: 'RUNNING', status: { state: 'ASSIGNED' } });
  });
  const orders = (isHeld = false): unknown[] =>
    [...assignmentSetOf(store.view(), 'n', ({ id }) => isHeld && id === 'old').tasks.values()]
      .map(({ id, desiredState }) => `${id} ${desiredState}`)
      .toSorted();
  assert.deepEqual(orders(), ['new TASK_READY', 'old SHUTDOWN', 'other RUNNING']);
  assert.deepEqual(orders(true), ['new TASK_READY', 'old RUNNING', 'other RUNNING']);
  await store.update((tx) => {
    const old = tx.get('TASK', 'old');
    if (old !== undefined) tx.patch('TASK', 'old', { status: { ...old.status, state: 'SHUTDOWN' } });
  });
  assert.deepEqual(orders(), ['new RUNNING', 'old SHUTDOWN', 'other RUNNING']);
});
