/** What the list says while a deploy waits, and about a scheduled job whose attempts keep failing. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { chain, labels, service, Stack } from './stack.ts';

async function start(t: TestContext) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  // The health check of the image `slow` gives no result for an hour.
  let probePeriodMs = 300;
  for (const { containers } of cluster.agents) t.mock.getter(containers, 'probePeriodMs', () => probePeriodMs);
  cluster.fate = ({ spec: { container } }) => {
    probePeriodMs = container.image === 'slow' ? 3_600_000 : 300;
    return container.image === 'bad' ? 'FAILED' : 'RUNNING';
  };
  const stuckAfter = async (seconds: number): Promise<OpenProblem | undefined> => {
    await cluster.clock.advance(seconds * 1000);
    return notified.risks().find(({ kind }) => kind === 'deploy-stuck');
  };
  return { stack, cluster, notified, stuckAfter };
}

function web(image: string, startPeriodMs = 0): ServiceSpecInput {
  const healthCheck = { test: ['CMD', 'true'], intervalMs: 5000, startPeriodMs };
  return { ...service('web', image), update: { order: 'START_FIRST' }, task: { container: { image, healthCheck } } };
}

for (const detach of [false, true])
  test(`a task that never gets healthy is a risk until a later deploy (detach: ${detach})`, async (t) => {
    const { stack, notified, stuckAfter } = await start(t);
    await stack.mustDeploy(chain(web('v1')));
    await stack.submit({ desired: chain(web('slow')), options: { detach } });
    assert.equal(await stuckAfter(55), undefined);
    const { title, cause, command } = (await stuckAfter(30)) ?? assert.fail();
    assert.match(title, /of service web makes no progress$/);
    assert.match(cause, /^web has 0 of 1 tasks .*; starting/);
    assert.deepEqual([command, notified.problems()], ['tsctl service logs --tail 50 web', []]);
    await notified.elect();
    assert.ok(await stuckAfter(1));
    await stack.mustDeploy(chain(web('v2')));
    assert.equal(await stuckAfter(1), undefined);
  });

for (const fault of [{ obstacle: 'OBSTACLE_WRONG_PORT' }, { checkFailure: 'CHECK_CANNOT_RUN' }] as const)
  test(`the log is not suggested for a cause that only the task's status has (${Object.values(fault).join()})`, async (t) => {
    const { stack, cluster, stuckAfter } = await start(t);
    await stack.mustDeploy(chain(web('v1')));
    await stack.submit({ desired: chain(web('slow')) });
    assert.equal((await stuckAfter(85))?.command, 'tsctl service logs --tail 50 web');
    const tasks = cluster.store.view().list('TASK');
    const { id, status } = tasks.find(({ spec }) => spec.container.image === 'slow') ?? assert.fail();
    await cluster.store.update((tx) => tx.patch('TASK', id, { status: { ...status, ...fault } }));
    const { command, logSource } = (await stuckAfter(1)) ?? assert.fail();
    assert.deepEqual([command, logSource], ['tsctl service ps --no-trunc web', undefined]);
  });

test('a task is not stuck within its start period, nor an update within its delay', async (t) => {
  const { stack, stuckAfter } = await start(t);
  await stack.submit({ desired: chain(web('slow', 300_000)) });
  assert.equal(await stuckAfter(350), undefined);
  assert.ok(await stuckAfter(30));
  const paced = (image: string) => chain({ ...web(image), replicas: 3, update: { parallelism: 1, delayMs: 120_000 } });
  await stack.mustDeploy(paced('v1'));
  await stack.submit({ desired: paced('v2') });
  for (let count = 0; count < 30; count += 1) assert.equal(await stuckAfter(10), undefined);
});

test('a migration is stuck only once it takes much longer than before', async (t) => {
  const { stack, cluster, stuckAfter } = await start(t);
  const migrate = (image: string): Promise<number> =>
    stack.submit({ desired: chain({ ...service('migrate', image), mode: 'REPLICATED_JOB' }) });
  const first = await migrate('v1');
  assert.equal(await stuckAfter(110), undefined);
  for (const agent of cluster.agents)
    for (const { status } of agent.running()) agent.containers.exit(status.containerId, 0);
  await stack.ended(first);
  await migrate('v2');
  assert.equal(await stuckAfter(240), undefined);
  const { cause, command } = (await stuckAfter(60)) ?? assert.fail();
  assert.match(cause, /0 of 1 tasks completed.*if it hangs, end it with/);
  assert.equal(command, 'tsctl service logs --tail 50 migrate');
});

for (const maxAttempts of [0, 5])
  test(`a scheduled job that is retried keeps one entry through its runs (max_attempts: ${maxAttempts})`, async (t) => {
    const { cluster, notified } = await start(t);
    const task = { container: { image: 'bad' }, restart: { condition: 'RESTART_ON_FAILURE', maxAttempts } } as const;
    const scheduled = { ...labels, 'tallship.schedule': '* * * * *' };
    await cluster.create({ name: 'report', labels: scheduled, mode: 'REPLICATED_JOB', replicas: 1, task });
    await cluster.clock.advance(100_000);
    for (let count = 0; count < 180; count += 1) await notified.expectListed(1000, ['tasks-failing report']);
  });
