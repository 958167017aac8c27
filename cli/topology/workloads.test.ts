import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { isChanging, noHealthyTask, type Workloads } from './workloads.ts';

const service = decode('Service', encode('Service', { id: 's', spec: { name: 'web', replicas: 1 } }));

function withTasks(...inputs: TaskInput[]): Workloads {
  const tasks = inputs.map((input) =>
    decode('Task', encode('Task', { serviceId: 's', nodeId: 'n', desiredState: 'RUNNING', ...input })),
  );
  return { services: [service], tasks, networks: [] };
}

test('a first start is no fault, but a restart after a failed health check is', () => {
  const starting: TaskInput = { createdAtMs: 2, status: { state: 'STARTING' } };
  assert.equal(isChanging(withTasks(starting), service, 60_000), true);
  const failing = withTasks(starting, { createdAtMs: 1, status: { state: 'FAILED', error: 'unhealthy\n' } });
  assert.equal(isChanging(failing, service, 60_000), false);
  assert.match(noHealthyTask(failing, service) ?? '', /^service web has no healthy task: .* failed \(unhealthy\)/);
});

test('a task that cannot be scheduled becomes a fault after a while', () => {
  const pending = withTasks({ nodeId: '', status: { state: 'PENDING', message: 'no suitable node' } });
  assert.deepEqual(
    [1000, 60_000].map((nowMs) => isChanging(pending, service, nowMs)),
    [true, false],
  );
  assert.match(noHealthyTask(pending, service) ?? '', /pending \(no suitable node\)/);
});
