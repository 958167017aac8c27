/** A task that exits with code 0 under `restart: on-failure` is a problem only if its service is clearly a server. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { WaitGoal } from '../../../proto/gen/tallship/v1/WaitGoal.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import type { Implementations } from '../../../proto/rpc/index.ts';
import { attachCli, runOn } from './cli-cluster.ts';
import { service, Stack } from './stack.ts';

interface Options {
  readonly port?: number;
  readonly test?: string[];
  readonly until?: WaitGoal;
  readonly replicas?: number;
}

async function start(t: TestContext, { port, test: check, until, replicas = 1 }: Options) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const base = service('worker', 'v1', { ...(port !== undefined && { port }) });
  const container = { image: 'v1', ...(check && { healthCheck: { test: check } }) };
  const worker: ServiceSpecInput = {
    ...base,
    replicas,
    task: { container, restart: { condition: 'RESTART_ON_FAILURE' } },
  };
  if (until === 'UNTIL_COMPLETED')
    cluster.fate = ({ serviceName }) => (serviceName === 'worker' ? 'COMPLETE' : 'RUNNING');
  const on = until && { name: 'worker', until };
  await stack.mustDeploy({
    services: [worker, service('web', 'v1')],
    groups: [{ services: ['worker'] }, { services: ['web'], dependencies: on ? [on] : [] }],
    dependencies: on ? [{ service: 'web', on }] : [],
  });
  const { id } = cluster.store.view().byName('SERVICE', 'worker') ?? assert.fail();
  /** Lets one more task exit with code 0. */
  const exit = async (): Promise<void> => {
    const task = cluster.tasks(id).find(isServing);
    const host = cluster.agents.find(({ nodeId }) => nodeId === task?.nodeId);
    host?.containers.exit(task?.status.containerId ?? '', 0);
    await cluster.clock.advance(2000);
    assert.ok(cluster.tasks(id).some(({ status }) => status.state === 'COMPLETE'));
  };
  return { cluster, notified, exit };
}

for (const [name, options, evidence] of [
  ['publishes a port', { port: 8080 }, /publishes a port/],
  ['has passed its health check', { test: ['CMD', 'true'] }, /had passed a health check/],
  ['must be healthy for another', { until: 'UNTIL_HEALTHY' }, /web needs the service to be healthy/],
] as const satisfies [string, Options, RegExp][]) {
  test(`the exit of a service that ${name} is listed, and the command starts it again`, async (t) => {
    const { cluster, notified, exit } = await start(t, options);
    await exit();
    await notified.expectListed(15_000, ['tasks-failing worker']);
    const { cause, command } = notified.problems()[0] ?? assert.fail();
    assert.match(cause, evidence);
    await runOn(cluster, command.replace(/^tsctl /, ''));
    await notified.expectListed(15_000, []);
  });
}

for (const [name, options] of [
  ['nothing waits for', {}],
  ['has turned its health check off', { test: ['NONE'] }],
  ['another only has in its depends_on', { until: 'UNTIL_STARTED' }],
  ['another waits for to complete, although it has a port', { until: 'UNTIL_COMPLETED', port: 8080 }],
] as const satisfies [string, Options][]) {
  test(`the exit of a service that ${name} is no problem`, async (t) => {
    const { notified, exit } = await start(t, options);
    await exit();
    await notified.expectListed(120_000, []);
  });
}

test('stack status calls a listed exit failed, and not completed', async (t) => {
  const { cluster, notified, exit } = await start(t, { port: 8080 });
  await exit();
  await notified.expectListed(15_000, ['tasks-failing worker']);
  const ListProblems = async (): Promise<object> => ({ problems: notified.problems() });
  const cli = await attachCli(cluster, { Notifications: { ListProblems } } as unknown as Implementations);
  t.after(() => cli.stop());
  assert.match((await cli.tsctl('stack status s')).out, /^worker .* failed /m);
});

test('the targets hear again when the last replica of a server has exited too', async (t) => {
  const { notified, exit } = await start(t, { port: 8080, replicas: 2 });
  await exit();
  await notified.expect(70_000, ['started tasks-failing worker']);
  await exit();
  await notified.expect(50_000, []);
  await notified.expect(20_000, ['ended tasks-failing worker', 'started tasks-failing worker']);
  assert.equal(notified.last.title, 'service worker has 0 of 2 tasks ready');
});
