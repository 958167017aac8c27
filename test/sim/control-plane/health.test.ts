import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { judge } from '../../../proto/model/services/convergence.ts';
import { behaviorLabel } from '../../../proto/model/services/service-options.ts';
import { labels, service, Stack, type Parts } from './stack.ts';

/** A Compose service. Its health check runs the program `check`: `true`, `false` or `absent`. */
function checked(image: string, check: string, rest: ServiceSpecInput = {}, parts: Parts = {}): ServiceSpecInput {
  const base = service('web', image, parts);
  const container = { ...base.task?.container, healthCheck: { test: ['CMD', check] } };
  const own = { ...labels, [behaviorLabel]: 'compose' };
  return { ...base, labels: own, task: { ...base.task, container }, update: { parallelism: 1 }, ...rest };
}

function liveContainers({ cluster }: Stack) {
  return cluster.agents.flatMap((agent) =>
    agent.containers.list().flatMap((one) => (one.status === 'running' ? [{ ...one, agent }] : [])),
  );
}

const liveImages = (stack: Stack): string[] =>
  liveContainers(stack)
    .map(({ config }) => config.image)
    .toSorted();
const liveIds = (stack: Stack): string[] =>
  liveContainers(stack)
    .map(({ name }) => name)
    .toSorted();

function recover(stack: Stack): void {
  for (const { agent, id } of liveContainers(stack)) agent.containers.recovered.add(id);
}

test('a slow first start survives agent restarts and succeeds; a later failure replaces the task', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const restartAgents = async (): Promise<void> => {
    for (const agent of cluster.agents) agent.restart(100);
    await cluster.clock.advance(20_000);
  };
  const number = await stack.submit({ desired: { services: [checked('v1', 'false')] } });
  await cluster.clock.advance(120_000);
  const first = liveIds(stack);
  assert.match(stack.status(number).progress[0]?.warning ?? '', /web fails its health check/);
  await restartAgents();
  recover(stack);
  assert.equal((await stack.ended(number)).state, 'DEPLOYMENT_SUCCEEDED');
  assert.deepEqual([liveIds(stack), cluster.store.view().count('TASK')], [first, 1]);
  for (const agent of cluster.agents) agent.containers.recovered.clear();
  await restartAgents();
  assert.equal(liveIds(stack).length, 1);
  assert.notDeepEqual(liveIds(stack), first);
});

test('a check that never passed fails each deploy, but blocks no update, scaling, drain or correction', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  for (const [image, replicas] of [
    ['v1', 3],
    ['v2', 3],
    ['v2', 2],
  ] as const) {
    const { error } = await stack.deploy({ services: [checked(image, 'absent', { replicas })] });
    assert.equal(error?.code, 'failedPrecondition');
    assert.match(error.message, /has 0 of \d tasks healthy.*health check cannot run/);
    await cluster.clock.advance(30_000);
    assert.deepEqual(liveImages(stack), Array(replicas).fill(image));
  }
  await cluster.store.update((tx) => {
    const node = tx.get('NODE', 'node1') ?? assert.fail();
    tx.patch('NODE', node.id, { spec: { ...node.spec, availability: 'DRAIN' } });
  });
  await cluster.clock.advance(30_000);
  assert.deepEqual(
    liveContainers(stack).map(({ agent }) => agent.nodeId),
    ['node2', 'node2'],
  );
  await stack.mustDeploy({ services: [checked('v3', 'true', { replicas: 2 })] });
  assert.deepEqual(liveImages(stack), ['v3', 'v3']);
});

for (const order of ['STOP_FIRST', 'START_FIRST'] as const) {
  for (const replicas of [1, 3]) {
    test(`a bad release fails and leaves the old one running: ${order}, ${replicas} replicas`, async (t) => {
      const stack = await Stack.start(t);
      const release = (image: string, check: string): DesiredStackInput => ({
        services: [checked(image, check, { replicas, update: { order, parallelism: 1 } })],
      });
      await stack.mustDeploy(release('v1', 'true'));
      const releases = [
        ['v2', 'false', 0],
        ['v2', 'false', 10_000],
        ['v3', 'absent', 0],
        ['bad', 'true', 0],
      ] as const;
      for (const [image, check, timeoutMs] of releases) {
        const { error } = await stack.deploy(release(image, check), { timeoutMs });
        assert.equal(error?.code, timeoutMs === 0 ? 'failedPrecondition' : 'timeout', image);
        if (timeoutMs === 0) {
          assert.equal(error?.message.includes('start_period'), check === 'false', error?.message);
          assert.equal(
            error?.message.endsWith('use the previous version until the next update or rollback'),
            order === 'STOP_FIRST',
            error?.message,
          );
        }
        await stack.cluster.clock.advance(10_000);
        assert.deepEqual(
          [liveImages(stack), stack.services()[0]?.update.state],
          [Array(replicas).fill('v1'), 'UPDATE_PAUSED'],
        );
      }
      const number = await stack.submit({ desired: release('slow', 'false') });
      await stack.cluster.clock.advance(45_000);
      stack.onTick = () => recover(stack);
      assert.equal((await stack.ended(number)).state, 'DEPLOYMENT_SUCCEEDED');
      assert.deepEqual(liveImages(stack), Array(replicas).fill('slow'));
    });
  }
}

test('a failed update does not start the old version on data, unless it is told to roll back', async (t) => {
  const stack = await Stack.start(t);
  const release = (image: string, check: string, rest: ServiceSpecInput = {}): DesiredStackInput => ({
    services: [checked(image, check, rest, { volume: 'data' })],
  });
  stack.onTick = () => assert.ok(liveImages(stack).length <= 1);
  await stack.mustDeploy(release('v1', 'true'));
  assert.match(
    (await stack.deploy(release('v2', 'false'))).error?.message ?? '',
    /update paused.*unhealthy.*start_period$/,
  );
  await stack.cluster.clock.advance(60_000);
  assert.deepEqual(liveImages(stack), ['v2']);
  await stack.mustDeploy(release('v3', 'true'));
  const { error } = await stack.deploy(release('v4', 'false', { update: { failureAction: 'FAILURE_ROLLBACK' } }));
  assert.match(error?.message ?? '', /rolled back/);
  await stack.until(() => stack.services()[0]?.update.state === 'ROLLBACK_COMPLETED');
  assert.deepEqual(liveImages(stack), ['v3']);
});

test('service_started does not wait for a health check, even during an update, and service_healthy does', async (t) => {
  const stack = await Stack.start(t);
  const release = (image: string, check: string, until: 'UNTIL_STARTED' | 'UNTIL_HEALTHY'): DesiredStackInput => ({
    services: [checked(image, check), service('app', `app-${image}`)],
    groups: [{ services: ['web'] }, { services: ['app'], dependencies: [{ name: 'web', until }] }],
  });
  const options = { timeoutMs: 30_000 };
  await stack.deploy(release('v1', 'false', 'UNTIL_HEALTHY'), options);
  assert.deepEqual(liveImages(stack), ['v1']);
  await stack.deploy(release('v1', 'absent', 'UNTIL_STARTED'), options);
  await stack.cluster.clock.advance(5000);
  assert.deepEqual(liveImages(stack), ['app-v1', 'v1']);
  await stack.mustDeploy(release('v2', 'true', 'UNTIL_HEALTHY'));
  await stack.submit({ desired: release('v3', 'false', 'UNTIL_STARTED') });
  await stack.cluster.clock.advance(30_000);
  assert.deepEqual(liveImages(stack), ['app-v3', 'v3']);
});

test("a service with Swarm's behavior still loses a task that never becomes healthy", async (t) => {
  const stack = await Stack.start(t);
  const { error } = await stack.deploy({ services: [checked('v1', 'false', { labels })] });
  assert.match(error?.message ?? '', /failed: the container is unhealthy/);
});

for (const order of ['STOP_FIRST', 'START_FIRST'] as const) {
  test(`a task that was never healthy can move, and serves until its successor is placed: ${order}`, async (t) => {
    const stack = await Stack.start(t);
    const { cluster } = stack;
    const spec = (image: string): ServiceSpecInput => checked(image, 'false', { update: { order } });
    const options = { timeoutMs: 20_000 };
    await stack.deploy({ services: [spec('v1')] }, options);
    const first = liveIds(stack);
    await cluster.store.update((tx) => {
      for (const { id } of tx.view.list('TASK')) tx.patch('TASK', id, { leaving: true });
    });
    const verdict = (): string => {
      const web = stack.services()[0] ?? assert.fail();
      return judge(web, cluster.tasks(web.id), web).state;
    };
    assert.equal(verdict(), 'working');
    await cluster.clock.advance(20_000);
    const moved = liveIds(stack);
    assert.notDeepEqual(moved, first);
    assert.deepEqual([moved.length, verdict()], [1, 'failed']);
    const task = { ...spec('v2').task, placement: { constraints: ['node.labels.zone==none'] } };
    await stack.deploy({ services: [{ ...spec('v2'), task }] }, options);
    assert.deepEqual(liveIds(stack), moved);
    await stack.deploy({ services: [spec('v3')] }, options);
    assert.deepEqual(liveImages(stack), ['v3']);
  });
}

test('a check whose output keeps changing gets no longer to pass', async (t) => {
  const stack = await Stack.start(t);
  const { clock } = stack.cluster;
  await stack.mustDeploy({ services: [checked('v1', 'true')] });
  stack.onTick = () => {
    for (const probe of liveContainers(stack).flatMap(({ health }) => health?.log ?? []))
      Object.assign(probe, { output: `refused at ${clock.now()}` });
  };
  const startMs = clock.now();
  const { error } = await stack.deploy({ services: [checked('v2', 'false')] });
  assert.match(error?.message ?? '', /update paused.*refused at/);
  assert.ok(clock.now() - startMs < 80_000, `${clock.now() - startMs} ms`);
});

for (const [restart, replacements] of [
  [{ condition: 'RESTART_NONE' }, 0],
  [{ condition: 'RESTART_ON_FAILURE', maxAttempts: 2 }, 2],
] as const) {
  test(`an unhealthy task that would not be replaced keeps running, and recovers: ${restart.condition}`, async (t) => {
    const stack = await Stack.start(t);
    const { cluster } = stack;
    const spec = checked('v1', 'true');
    await stack.mustDeploy({ services: [{ ...spec, task: { ...spec.task, restart } }] });
    const seen = new Set(liveIds(stack));
    for (let round = 0; round < 4; round += 1) {
      for (const { agent, id } of liveContainers(stack)) agent.containers.unhealthy.add(id);
      await cluster.clock.advance(30_000);
      for (const id of liveIds(stack)) seen.add(id);
    }
    const last = liveIds(stack);
    assert.deepEqual([last.length, seen.size], [1, replacements + 1]);
    const status = () =>
      cluster.store
        .view()
        .list('TASK')
        .find((task) => task.status.state === 'RUNNING')?.status;
    assert.deepEqual([status()?.healthy, status()?.checkFailure], [false, 'CHECK_FAILS']);
    for (const agent of cluster.agents) agent.restart(100);
    await cluster.clock.advance(20_000);
    assert.match(status()?.error ?? '', /the container is unhealthy/);
    recover(stack);
    await cluster.clock.advance(20_000);
    assert.deepEqual([liveIds(stack), status()?.healthy, status()?.error], [last, true, '']);
  });
}

test('replicas whose checks all fail at once are replaced once, and their successors wait for the cause to end', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  await stack.mustDeploy({ services: [checked('v1', 'true', { replicas: 2 })] });
  const first = liveIds(stack);
  const seen = new Set(first);
  for (let tick = 0; tick < 1200; tick += 1) {
    for (const { containers } of cluster.agents) for (const { id } of containers.list()) containers.unhealthy.add(id);
    await cluster.clock.advance(100);
    for (const id of liveIds(stack)) seen.add(id);
  }
  assert.deepEqual([seen.size, liveIds(stack).filter((id) => !first.includes(id)).length], [4, 2]);
});
