import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceSpecInput } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { isChanging, noHealthyTask, shouldServe, type Workloads } from './workloads.ts';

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

test('a service that has completed or was stopped need not serve, but one that failed should', () => {
  const once = structuredClone(service);
  once.spec.task.restart.condition = 'RESTART_NONE';
  const ended = (state: 'COMPLETE' | 'FAILED'): Workloads => withTasks({ spec: once.spec.task, status: { state } });
  assert.equal(shouldServe(ended('COMPLETE'), once), false);
  assert.equal(shouldServe(ended('FAILED'), once), true);
  assert.equal(shouldServe(ended('COMPLETE'), service), true);
  assert.equal(shouldServe(withTasks(), { ...service, stopped: true }), false);
});

test('a rollout is excused while it makes progress, and not once it is stuck', () => {
  const excused = (spec: ServiceSpecInput, ...tasks: TaskInput[]): number[] => {
    const updating = decode('Service', encode('Service', { id: 's', spec, update: { state: 'UPDATING' } }));
    return [1, 5, 11, 60].filter((minutes) => isChanging(withTasks(...tasks), updating, minutes * 60_000));
  };
  const starting: TaskInput = { status: { state: 'STARTING' } };
  const serving = (goodSinceMs: number): TaskInput => ({ status: { state: 'RUNNING', healthy: true, goodSinceMs } });
  assert.deepEqual(excused({}, starting), [1]);
  assert.deepEqual(excused({}, { nodeId: '', status: { state: 'PENDING' } }), [1]);
  assert.deepEqual(excused({}, { ...starting, createdAtMs: 299_000 }, { status: { state: 'FAILED' } }), [1]);
  assert.deepEqual(excused({ update: { delayMs: 600_000 } }, starting), [1]);
  assert.deepEqual(excused({}, starting, serving(240_000)), [1, 5]);
  assert.deepEqual(excused({ update: { delayMs: 600_000 } }, starting, serving(1)), [1, 5, 11]);
  assert.deepEqual(excused({ task: { container: { healthCheck: { startPeriodMs: 600_000 } } } }, starting), [1, 5, 11]);
});
