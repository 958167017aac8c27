import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TaskStatusInput } from '../../../proto/gen/tallship/v1/TaskStatus.ts';
import { withDefaults } from '../../client/defaults.ts';
import { isHistory } from './show.ts';

const service = withDefaults('Service', { specVersion: 9, spec: { task: { container: { image: 'app:2' } } } });
const taskOf = (image: string, status: TaskStatusInput) =>
  withDefaults('Task', { specVersion: 1, spec: { container: { image } }, status });
const failed = { state: 'FAILED', error: 'exit code 1' } as const;

test('only ended tasks of an earlier version are history, and scaling makes no version', () => {
  assert.equal(isHistory(taskOf('app:1', failed), service), true);
  assert.equal(isHistory(taskOf('app:1', { state: 'RUNNING' }), service), false);
  assert.equal(isHistory(taskOf('app:2', failed), service), false);
});

test('the failure that caused a rollback stays visible', () => {
  const rolledBack = { ...service, update: { ...service.update, state: 'ROLLBACK_COMPLETED' as const } };
  assert.equal(isHistory(taskOf('app:3', failed), rolledBack), false);
  assert.equal(isHistory(taskOf('app:1', { state: 'SHUTDOWN' }), rolledBack), true);
});
