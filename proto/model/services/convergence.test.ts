import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Service, Task } from '../index.ts';
import { decode, encode } from '../../rpc/index.ts';
import { hasStoppedByFailure, judge, progressLine, progressProblem, restartingAfterSuccess } from './convergence.ts';

type TaskFields = Parameters<typeof encode<'Task'>>[1];
type ServiceFields = Parameters<typeof encode<'Service'>>[1];

function service(fields: ServiceFields = {}): Service {
  const spec = { name: 'web', replicas: 2, task: { container: { image: 'a' } } };
  return decode('Service', encode('Service', { id: 's', version: 10, specVersion: 10, spec, ...fields }));
}

function task(slot: number, fields: TaskFields = {}): Task {
  const status = { state: 'RUNNING', healthy: true } as const;
  const own = {
    id: `t${slot}`,
    serviceId: 's',
    serviceName: 'web',
    slot,
    specVersion: 10,
    version: 11,
    desiredState: 'RUNNING',
  } as const;
  return decode('Task', encode('Task', { ...own, spec: { container: { image: 'a' } }, status, ...fields }));
}

const failed = { status: { state: 'FAILED', error: 'exited with 1' } } as const;

test('a service is done when all its tasks run and are well', () => {
  const state = (tasks: Task[]): string => judge(service(), tasks, service()).state;
  assert.equal(state([task(1), task(2)]), 'done');
  assert.equal(state([task(1)]), 'working');
  assert.equal(state([task(1), task(2, { status: { state: 'RUNNING', healthy: false } })]), 'working');
  assert.equal(state([task(1), task(2), task(3)]), 'working');
});

test('tasks of an older spec count when they do the same', () => {
  const scaled = service({ specVersion: 20, version: 20 });
  assert.equal(judge(scaled, [task(1), task(2)], scaled).state, 'done');
  const other = { specVersion: 5, spec: { container: { image: 'old' } } };
  assert.equal(judge(scaled, [task(1), task(2, other)], scaled).state, 'working');
  const line = progressLine(scaled.spec, judge(scaled, [task(1), task(2, other)], scaled));
  assert.equal(line, 'web: 1/2 running, and 1 of the previous version');
});

test('it has failed when one slot fails again and again, not when it did so before our change', () => {
  const tries = (version: number): Task[] => [1, 2, 3].map((index) => task(1, { ...failed, id: `t${index}`, version }));
  const result = judge(service(), tries(12), service());
  assert.deepEqual([result.state, result.detail], ['failed', 'task web.1 (t1) failed: exited with 1']);
  assert.equal(judge(service(), tries(9), service()).state, 'working');
  assert.equal(judge(service(), tries(12).slice(1), service()).state, 'working');
  // The slot has recovered since.
  assert.equal(judge(service(), [...tries(12), task(1), task(2)], service()).state, 'done');
});

test('the task that caused a rollback is named, although it is not up to date', () => {
  const back = service({ version: 20, specVersion: 20, update: { state: 'ROLLBACK_COMPLETED', specVersion: 20 } });
  const crashed = task(1, { ...failed, id: 'crashed', desiredState: 'SHUTDOWN', spec: { container: { image: 'b' } } });
  const { state, failedTask } = judge(
    back,
    [crashed, task(1, { specVersion: 20 }), task(2, { specVersion: 5 })],
    service(),
  );
  assert.deepEqual([state, failedTask?.id], ['failed', 'crashed']);
});

test('it has failed when the update stopped or was taken back', () => {
  const before = service();
  const paused = service({ update: { state: 'UPDATE_PAUSED', specVersion: 10, message: 'update paused: no image' } });
  assert.equal(judge(paused, [], before).detail, 'update paused: no image');
  const back = service({
    specVersion: 30,
    update: { state: 'ROLLBACK_COMPLETED', specVersion: 30, message: 'rollback completed' },
  });
  assert.match(judge(back, [task(1), task(2)], before).detail, /was rolled back/);
  // The one who asked for it has what they wanted.
  assert.equal(judge(back, [task(1), task(2)], back).state, 'done');
});

test('a job is done when it has ended well', () => {
  const restart = { condition: 'RESTART_NONE' } as const;
  const job = service({ spec: { name: 'job', replicas: 1, task: { container: { image: 'a' }, restart } } });
  const ended = task(1, { status: { state: 'COMPLETE' } });
  assert.equal(judge(job, [ended], job, 'completed').state, 'done');
  assert.equal(judge(job, [task(1)], job, 'completed').state, 'working');
  assert.equal(judge(job, [task(1, failed)], job, 'completed').state, 'failed');
});

test('service_started does not wait for the health check', () => {
  const tasks = [task(1), task(2, { status: { state: 'STARTING', pid: 7 } })];
  assert.equal(judge(service(), tasks, service(), 'started').state, 'done');
  assert.equal(judge(service(), tasks, service(), 'healthy').state, 'working');
});

test('a task that exits 0 and restarts is noticed, and does not hold up a stack', () => {
  const tasks = [task(1), task(2, { status: { state: 'COMPLETE' } }), task(2, { status: { state: 'TASK_READY' } })];
  const inStack = service({ spec: { ...service().spec, labels: { 'com.docker.stack.namespace': 's' } } });
  assert.deepEqual([...restartingAfterSuccess(service(), tasks)], [2]);
  assert.equal(judge(service(), tasks, service()).state, 'working');
  assert.equal(judge(inStack, tasks, inStack).state, 'done');
});

test('a service has stopped by failure only if nothing came after the failure', () => {
  assert.ok(hasStoppedByFailure([task(1, failed)]));
  assert.ok(!hasStoppedByFailure([task(1, failed), task(1)]));
  assert.ok(!hasStoppedByFailure([task(1, { status: { state: 'COMPLETE', atMs: 5 } }), task(1, failed)]));
});

test('a failed update says that the previous version still runs', () => {
  const paused = service({ update: { state: 'UPDATE_PAUSED', specVersion: 10, message: 'update paused: no image' } });
  const old = task(1, { specVersion: 5, spec: { container: { image: 'old' } } });
  assert.equal(
    progressProblem(paused.spec, judge(paused, [old], service())),
    'web has 0 of 2 tasks running the new version, and 1 the previous one; update paused: no image',
  );
});

test('the progress of a job tells running tasks from completed ones, and a scheduled job has no count', () => {
  const spec = { name: 'job', mode: 'REPLICATED_JOB', replicas: 2, task: { container: { image: 'a' } } } as const;
  const lineOf = (tasks: Task[], job = service({ spec })): string => progressLine(job.spec, judge(job, tasks, job));
  const complete = { status: { state: 'COMPLETE' } } as const;
  assert.equal(lineOf([task(1)]), 'job: 1/2 running');
  assert.equal(lineOf([task(1, complete), task(2)]), 'job: 1/2 running, 1/2 completed');
  assert.equal(lineOf([task(1, complete), task(2, complete)]), 'job: 2/2 completed');
  assert.equal(lineOf([], service({ spec, waits: true })), 'job: scheduled');
  assert.equal(progressLine(service().spec, judge(service(), [task(1)], service(), 'completed')), 'web: 1/2 running');
});
