import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TaskStatusInput } from '../../gen/tallship/v1/TaskStatus.ts';
import { decode, encode } from '../../rpc/index.ts';
import { describeFault, type Fault } from '../health/faults/fault.ts';
import { taskFaults } from '../health/faults/tasks.ts';
import { deploymentFaultOf, revisionFaultOf, taskFaultOf } from '../health/recorded-faults.ts';

const faultIn = (status: TaskStatusInput): Fault | undefined =>
  taskFaultOf(decode('TaskStatus', encode('TaskStatus', status)));
const failed = { state: 'FAILED', containerId: 'c' } as const;
const pull = { image: 'web:2', error: 'cannot pull "web:2": denied' };

const samples: readonly Fault[] = [
  { kind: 'pull-failed', params: { ...pull, login: '' } },
  { kind: 'pull-failed', params: { ...pull, login: 'rejected' } },
  { kind: 'network-failed', params: { error: 'no buffer space', network: 'lan', hostname: 'h1' } },
  { kind: 'start-failed', params: { error: 'no such device' } },
  { kind: 'hook-failed', params: { error: 'pre_start hook 1 (git) exited with code 1: cannot pull "main"' } },
  { kind: 'migration-failed', params: { error: 'pre_start hook 1 exited with code 3: a\nb', until: 'run' } },
  { kind: 'port-closed', params: { port: '80', phase: 'starting' } },
  { kind: 'port-wrong', params: { port: '80', phase: 'overdue', others: '81, 82' } },
  { kind: 'port-on-localhost', params: { port: '80' } },
  { kind: 'check-fails', params: { output: 'refused; retrying' } },
  { kind: 'check-timeout', params: { output: 'Health check exceeded timeout (2s)' } },
  { kind: 'check-cannot-run', params: { output: 'sh: curl: not found' } },
  { kind: 'paused', params: {} },
  { kind: 'held', params: {} },
  { kind: 'exited', params: { code: '3' } },
  { kind: 'out-of-memory', params: { limitMib: '16', effect: 'task: non-zero exit (137)' } },
  { kind: 'out-of-memory', params: { limitMib: '0', effect: 'a child process was killed' } },
  { kind: 'aborted', params: { error: 'its container could not be stopped' } },
  { kind: 'host-went-down', params: {} },
  { kind: 'host-shut-down', params: {} },
  { kind: 'fenced', params: {} },
];

test("each of a task's faults can be read from its sentence, which is all that is stored during an upgrade", () => {
  assert.deepEqual(new Set(samples.map(({ kind }) => kind)), new Set(Object.keys(taskFaults)));
  for (const fault of samples) {
    const containerId = fault.kind === 'start-failed' ? '' : 'c';
    assert.deepEqual(faultIn({ ...failed, containerId, error: describeFault(fault) }), fault);
  }
});

test('a stored fault decides, unless a later release has recorded its kind', () => {
  const error = 'out of memory on its node; exit';
  assert.equal(faultIn({ ...failed, error, fault: { kind: 'aborted', params: { error } } })?.kind, 'aborted');
  assert.equal(faultIn({ ...failed, error, fault: { kind: 'of-the-future' } })?.kind, 'out-of-memory');
  assert.equal(faultIn({ state: 'RUNNING', healthy: true, message: 'started' }), undefined);
});

test('the advice that released agents append is no part of the fault', () => {
  for (const [sentence, advice] of [
    ['out of memory (limit 16 MiB); exit', '; raise the memory limit: edit the project and run `tsctl stack deploy`'],
    ['out of memory on its node; exit', '; see what uses it with `tsctl stats`'],
    ['the container is unhealthy: refused', '; see `tsctl service logs web`'],
    ['the container is unhealthy', '; see `tsctl service logs web`'],
    ['the container is unhealthy: no curl; the health check cannot run', ', so fix the image or the check: edit'],
    [`${pull.error}; the service's login may have expired`, ': run `tsctl login`, then deploy or update'],
  ])
    assert.equal(describeFault(faultIn({ ...failed, error: `${sentence}${advice}` }) ?? assert.fail()), sentence);
});

test('the faults of released deployments and revisions are recognized', () => {
  const faultOf = (code: string, message: string): Fault =>
    deploymentFaultOf({ code, message, taskId: '', serviceName: '' });
  const detail = `rollback paused: 1 of 1 tasks failed: ${pull.error}`;
  assert.deepEqual(faultOf('failedPrecondition', detail).params, { detail, cause: 'pull-failed' });
  assert.equal(faultOf('failedPrecondition', '9 of 10 requests failed on the new version').kind, 'requests-failed');
  assert.equal(faultOf('timeout', 'not converged: web has 0 of 1 tasks running').kind, 'not-converged');
  assert.equal(faultOf('conflict', 'web was changed by another client').kind, 'step-failed');
  assert.deepEqual(
    ['web crashed soon after the deploy', 'web failed repeatedly after the deploy', ''].map(
      (error) => revisionFaultOf({ error })?.kind,
    ),
    ['crashed-after-deploy', 'crashed-after-deploy', undefined],
  );
  assert.equal(revisionFaultOf({ error: 'no response', hasRouteDown: true })?.kind, 'routes-unproven');
});
