import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AssignmentsInput } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { TaskDependencies } from './task-dependencies.ts';

function task(id: string, secret: string): TaskInput {
  const container = { secrets: [{ source: secret }], configs: [{ source: `config-${id}` }] };
  return { id, endpointIds: [`endpoint-${id}`], spec: { container } };
}

const twoTasks: AssignmentsInput = {
  complete: true,
  tasks: [task('a', 'shared'), task('b', 'shared')],
  secrets: [{ id: 'shared' }],
  configs: [{ id: 'config-a' }, { id: 'config-b' }],
  endpoints: [{ id: 'endpoint-a' }, { id: 'endpoint-b' }],
  networks: [{ id: 'overlay' }],
};

function keptAfter(...changes: AssignmentsInput[]): string {
  const known = new TaskDependencies();
  for (const input of [twoTasks, ...changes]) known.apply(decode('Assignments', encode('Assignments', input)));
  return [known.secrets, known.configs, known.endpoints, known.networks].flatMap((map) => [...map.keys()]).join(' ');
}

test('drops an object with the last task that names it', () => {
  assert.equal(keptAfter({ removedTaskIds: ['a'] }), 'shared config-b endpoint-b overlay');
  assert.equal(keptAfter({ removedTaskIds: ['a'] }, { removedTaskIds: ['b'], removedNetworkIds: ['overlay'] }), '');
});

test('keeps a secret that passes to a new task in one message, which does not repeat it', () => {
  assert.equal(keptAfter({ tasks: [task('c', 'shared')], removedTaskIds: ['a', 'b'] }), 'shared overlay');
});

test('follows a task whose secret a reload has replaced', () => {
  const reload = { tasks: [task('b', 'newer')], secrets: [{ id: 'newer' }] };
  assert.equal(keptAfter(reload, { removedTaskIds: ['a'] }), 'newer config-b endpoint-b overlay');
});

test('complete assignments replace everything', () => {
  assert.equal(keptAfter({ complete: true, secrets: [{ id: 'other' }] }), 'other');
});
