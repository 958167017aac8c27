/** Plants a fault, and types the command that `tsctl status` suggests. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { faultStatus } from '../../../agent/worker/run-status.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { Outcome } from '../../../cli/testing/run-tsctl.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { isActive, isServing } from '../../../proto/model/services/task-status.ts';
import { attachCli } from './cli-cluster.ts';
import { chain, labels, service, Stack } from './stack.ts';
import { reportCall } from './watched-cluster.ts';

async function start(t: TestContext) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const serviceOf = (name: string): Service => cluster.store.view().byName('SERVICE', name) ?? assert.fail(name);
  const tasksOf = (name: string): Task[] => cluster.tasks(serviceOf(name).id);
  const type = async (command: string, code = 0): Promise<Outcome> => {
    const cli = await attachCli(cluster, {
      Notifications: notificationsService(cluster.store, () => notified.detector),
    });
    const outcome = await cli.tsctl(command.replace(/^tsctl /, ''));
    await cli.stop();
    assert.equal(outcome.code, code, `${command}: ${outcome.err}`);
    return outcome;
  };
  const entry = (kind: string, object?: string): OpenProblem =>
    notified.problems().find((one) => one.kind === kind && one.object === (object ?? one.object)) ??
    assert.fail(`no ${kind} in ${JSON.stringify(notified.problems())}`);
  /** Ends the process of a service's running task after it has run for `lifetimeMs`. */
  const exit = async (name: string, lifetimeMs: number, code: number): Promise<void> => {
    await stack.until(() => tasksOf(name).some(isServing));
    await cluster.clock.advance(lifetimeMs);
    const { nodeId, status } = tasksOf(name).find(isServing) ?? assert.fail();
    cluster.agents.find((agent) => agent.nodeId === nodeId)?.containers.exit(status.containerId, code);
    await cluster.clock.advance(1000);
  };
  return { stack, cluster, notified, serviceOf, tasksOf, type, entry, exit };
}

function job(schedule: string): ServiceSpecInput {
  const task = { container: { image: 'job' }, restart: { condition: 'RESTART_NONE' } } as const;
  return {
    name: 'job',
    mode: 'REPLICATED_JOB',
    replicas: 1,
    labels: { ...labels, 'tallship.schedule': schedule },
    task,
  };
}

test('a hung job is listed through an election, and the advice replaces the run', async (t) => {
  const { stack, cluster, notified, serviceOf, type, entry } = await start(t);
  await stack.mustDeploy(chain(job('*/5 * * * * *')));
  const { spec } = serviceOf('job');
  await notified.expectListed(40_000, []);
  await notified.expectListed(30_000, ['job-late job']);
  await notified.elect();
  await notified.expectListed(0, ['job-late job']);
  assert.match(entry('job-late').cause, /10 or more runs were missed/);
  assert.match((await type('service run job', 1)).err, /already running; .*`tsctl service run --restart job`/);
  cluster.fate = ({ status }) => (status.state === 'RUNNING' ? 'COMPLETE' : 'RUNNING');
  await type(entry('job-late').command);
  await notified.expectListed(30_000, []);
  assert.deepEqual(serviceOf('job').spec, spec);
});

test('a daily job hangs long before its next run, and one that is always slow misses runs', async (t) => {
  const { stack, notified, type, entry, exit } = await start(t);
  await stack.mustDeploy(chain(job('@yearly')));
  await type('service run -d job');
  await exit('job', 10_000, 0);
  await type('service run -d job');
  await notified.expectListed(3_500_000, []);
  await notified.expectListed(100_000, ['job-late job']);
  assert.equal(entry('job-late').command, 'tsctl service run --restart --detach job');
  await exit('job', 0, 0);
  await stack.mustDeploy(chain(job('* * * * *')));
  for (let runs = 0; runs < 3; runs += 1) await exit('job', 70_000, 0);
  await notified.expectListed(15_000, ['job-late job']);
  assert.equal(entry('job-late').title, 'job job misses runs');
});

test('failing runs are one problem until a run succeeds, and a changed job is run at once', async (t) => {
  const { stack, cluster, notified, serviceOf, type, entry, exit } = await start(t);
  await stack.mustDeploy(chain(job('* * * * *')));
  for (let runs = 0; runs < 3; runs += 1) await exit('job', 45_000, 3);
  await notified.elect();
  await notified.expect(0, ['started tasks-failing job']);
  assert.match(entry('tasks-failing').cause, /non-zero exit \(3\)/);
  await stack.mustDeploy(chain(job('@yearly')));
  await notified.expectListed(1000, ['tasks-failing job']);
  assert.equal(entry('tasks-failing').command, 'tsctl service run job');
  const { scheduledAtMs } = serviceOf('job');
  cluster.fate = ({ status }) => (status.state === 'RUNNING' ? 'FAILED' : 'RUNNING');
  assert.match((await type('service run job', 1)).err, /job job failed: .*exit \(1\)/);
  cluster.fate = ({ status }) => (status.state === 'RUNNING' ? 'COMPLETE' : 'RUNNING');
  await type('service run job');
  await notified.expectListed(0, []);
  assert.equal(serviceOf('job').scheduledAtMs, scheduledAtMs);
  await type('stack stop -p s');
  assert.match((await type('service run job', 1)).err, /is stopped; .*stack start -p s job/);
});

test('restarts that escape the crash loop are one problem, and the advice raises the memory limit', async (t) => {
  const { cluster, notified, serviceOf, tasksOf, type, entry, exit } = await start(t);
  const task = { container: { image: 'v1' }, limits: { memoryBytes: 64 * 2 ** 20 } };
  await cluster.create({ name: 'web', replicas: 1, task });
  // The release works at first, because one that crashes from the start is listed sooner.
  for (const lifetimeMs of [400_000, 40_000]) await exit('web', lifetimeMs, 137);
  await notified.expect(10_000, []);
  for (let exits = 0; exits < 4; exits += 1) {
    await exit('web', 40_000, 137);
    await notified.elect();
    await notified.expectListed(10_000, ['restarting web']);
  }
  await notified.expect(0, ['started restarting web']);
  assert.match((await type('service run web', 1)).err, /has no schedule/);
  await cluster.store.update((tx) => {
    const killed = faultStatus({ kind: 'out-of-memory', params: { limitMib: '64', effect: 'it was killed' } });
    for (const { id, status } of tasksOf('web').filter((one) => !isActive(one)))
      tx.patch('TASK', id, { status: { ...status, ...killed } });
  });
  await cluster.clock.advance(1000);
  assert.match(entry('restarting').cause, /ended 3 times in .*: out of memory/);
  await type(entry('restarting').command);
  assert.equal(serviceOf('web').spec.task.limits.memoryBytes, 128 * 2 ** 20);
  await notified.expectListed(0, []);
});

test('exits with code 0 count only if they are new, and the problem ends after a quiet time', async (t) => {
  const { cluster, notified, exit } = await start(t);
  await cluster.create({ name: 'worker', replicas: 1, task: { container: { image: 'v1' } } });
  for (const lifetimeMs of [40_000, 40_000, 40_000]) await exit('worker', lifetimeMs, 0);
  await notified.expect(20_000, []);
  await cluster.create({ name: 'web', replicas: 1, task: { container: { image: 'v1' } } });
  for (const lifetimeMs of [500_000, 40_000, 40_000, 40_000]) await exit('web', lifetimeMs, 0);
  await notified.expect(20_000, ['started restarting web']);
  await notified.expect(320_000, ['ended restarting web']);
});

test('a worker that starts to exit with code 0 at once is listed until it runs again or is changed', async (t) => {
  const { cluster, notified, type, entry, exit } = await start(t);
  const exits = async (name: string, lifetimesMs: number[]): Promise<void> => {
    for (const lifetimeMs of lifetimesMs) await exit(name, lifetimeMs, 0);
  };
  await cluster.create({ name: 'poller', replicas: 1, task: { container: { image: 'v1' } } });
  await exits('poller', [20_000, 0, 0, 0]);
  await notified.expectListed(0, []);
  await cluster.create({ name: 'worker', replicas: 1, task: { container: { image: 'v1' } } });
  await exits('worker', [50_000, 0, 0, 0]);
  await notified.expect(1000, ['started restarting worker']);
  assert.match(entry('restarting').cause, /it exited with code 0$/);
  // The long-lived task leaves the history.
  await exits('worker', [0, 0, 0, 0, 0, 0]);
  await notified.elect();
  await notified.expectListed(10_000, ['restarting worker']);
  await notified.expect(320_000, ['ended restarting worker']);
  await exits('worker', [0, 0]);
  await notified.expectListed(0, []);
  await exits('worker', [0, 0]);
  await notified.expectListed(0, ['restarting worker']);
  await type('service update --detach --env-add MODE=once worker');
  await cluster.clock.advance(10_000);
  await exits('worker', [0, 0, 0, 0]);
  await notified.expectListed(0, []);
});

test('a service that fails without its database points to the database', async (t) => {
  const { stack, cluster, notified, serviceOf, tasksOf, type, entry, exit } = await start(t);
  const desired = chain(service('db', 'postgres:17', { volume: 'data' }), service('web', 'v1'));
  await stack.mustDeploy({ ...desired, dependencies: [{ service: 'web', on: { name: 'db' } }] });
  cluster.fate = ({ serviceName, status }) =>
    serviceName === 'web' && status.state === 'RUNNING' && !tasksOf('db').some(isServing) ? 'FAILED' : 'RUNNING';
  reportCall(notified, 'web', 'db');
  await type('stack stop -p s db');
  await exit('web', 0, 1);
  await notified.expectListed(40_000, ['crash-loop web', 'service-stopped db']);
  assert.equal(entry('crash-loop').causedBy, entry('service-stopped').id);
  assert.match(entry('crash-loop').cause, /it needs db, which is stopped$/);
  await type(entry('crash-loop').command);
  await notified.expectListed(120_000, []);
  const { nodeId } = tasksOf('db').find(isServing) ?? assert.fail();
  reportCall(notified, 'web', 'db');
  cluster.agents.find((agent) => agent.nodeId === nodeId)?.powerOff();
  await cluster.clock.advance(60_000);
  if (tasksOf('web').some(isServing)) await exit('web', 0, 1);
  await cluster.clock.advance(60_000);
  const root = entry('node-down').id;
  assert.deepEqual([entry('tasks-failing', 'db').causedBy, entry('crash-loop', 'web').causedBy], [root, root]);
  await cluster.store.update((tx) => tx.patch('SERVICE', serviceOf('db').id, { stopped: true }));
  await cluster.create(service('db18', 'postgres:18'));
  await cluster.clock.advance(5000);
  assert.match(entry('crash-loop').cause, /db18 may have replaced$/);
  assert.doesNotMatch(entry('crash-loop').command + (await type('stack status s')).out, /stack start/);
});

test('a failed deploy is repaired by a rollback, but a failed rollback is not followed by another', async (t) => {
  const { stack, cluster, notified, type, entry } = await start(t);
  for (const image of ['v1', 'v2']) await stack.mustDeploy(chain(service('web', image)));
  await stack.deploy(chain(service('web', 'bad')));
  await cluster.clock.advance(1000);
  await type(entry('deploy-failed').command);
  assert.deepEqual(stack.specs(), ['web v2']);
  await notified.expectListed(1000, []);
  await stack.mustDeploy(chain(service('web', 'v3')));
  cluster.fate = ({ spec }) => (spec.container.image === 'v2' ? 'FAILED' : 'RUNNING');
  await stack.ended(await stack.submit({ rollbackTo: 0 }));
  await cluster.clock.advance(1000);
  assert.equal(entry('deploy-failed').command, 'tsctl service logs --tail 50 web');
  const { out } = await type('stack status s');
  assert.match(out, /run: tsctl service logs/);
  // A rollback without the revision would undo the failed one.
  assert.deepEqual(out.replaceAll(/\s+/g, ' ').match(/stack rollback[^`]*/g), ['stack rollback s 4']);
});

for (const repair of ['service rollback web', 'service update --no-resolve-image --image v2 web'])
  test(`a failed deploy is past once \`${repair}\` has repaired it`, async (t) => {
    const { stack, cluster, notified, serviceOf, type } = await start(t);
    await stack.mustDeploy(chain(service('web', 'v1')));
    await stack.deploy(chain(service('web', 'bad')));
    await cluster.clock.advance(1000);
    assert.match((await type('stack status s')).err, /revision 2 failed/);
    assert.match((await type('stack wait s', 1)).err, /stack rollback/);
    await type(`${repair} --detach`);
    await stack.until(() => serviceOf('web').update.state.endsWith('_COMPLETED'));
    await notified.expectListed(1000, []);
    const { out, err } = await type('stack status s');
    assert.doesNotMatch(out + err, /failed|rollback/);
    assert.doesNotMatch((await type('stack wait s', 1)).err, /stack rollback/);
    await type('service update --no-resolve-image --image bad --detach web');
    await stack.until(() => serviceOf('web').update.state === 'UPDATE_PAUSED');
    await cluster.clock.advance(15_000);
    const kinds = notified.problems().map(({ kind }) => kind);
    assert.deepEqual([kinds.includes('update-failed'), kinds.includes('deploy-failed')], [true, false]);
  });

test('nothing suggests a rollback once a new image of a database has started without a checkpoint', async (t) => {
  const { stack, cluster, type, entry } = await start(t);
  const never = { ...labels, 'tallship.checkpoint': 'never' };
  const release = (db: string, web: string) =>
    chain({ ...service('db', db, { volume: 'data' }), labels: never }, service('web', web));
  await stack.mustDeploy(release('mariadb:10', 'v1'));
  const { workingRevision, warnings } = await stack.deploy(release('mariadb:11', 'bad'));
  assert.equal(workingRevision, 0);
  assert.match(warnings.join(), /the new version of db may have changed its data/);
  await cluster.clock.advance(1000);
  assert.equal(entry('deploy-failed').command, 'tsctl service logs --tail 50 web');
  assert.doesNotMatch((await type('stack status s')).out, /stack rollback/);
  assert.deepEqual(stack.specs(), ['db mariadb:11', 'web bad']);
});

test('a stopped site gets a note whose command starts it', async (t) => {
  const { stack, cluster, notified, tasksOf, type } = await start(t);
  const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80' };
  await stack.deploy(chain({ ...service('web', 'v1', { network: 'net' }), labels: { ...labels, ...domain } }));
  await type('stack stop -p s');
  const api = notificationsService(cluster.store, () => notified.detector);
  const notes = async (): Promise<string> => String((await api.ListProblems({ stack: '' }, {} as never)).notes);
  const [, command = ''] = /^service web is stopped, so shop.test is down; .*`(.*)`$/.exec(await notes()) ?? [];
  await type(command);
  assert.deepEqual([await notes(), tasksOf('web').some(isServing)], ['', true]);
});
