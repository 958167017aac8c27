import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { deploymentsOf } from '../../../manager/api/stacks/deployments.ts';
import { retainedContainers } from '../../../manager/store/index.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isInCrashLoop } from '../../../proto/model/services/crash-loop.ts';
import { keepScaleLabel } from '../../../proto/model/stacks/kept-scale.ts';
import { encode } from '../../../proto/rpc/index.ts';
import { chain, labels, service, Stack } from './stack.ts';

test('each new leader resumes a deploy that renames, prunes and waits for dependencies', async (t) => {
  const stack = await Stack.start(t);
  const networks = [{ name: 'old', labels }];
  await stack.mustDeploy({
    ...chain(service('db', 'v1', { volume: 'data', network: 'old' }), service('web', 'v1', { port: 80 })),
    networks,
  });
  stack.onTick = () => assert.ok(!stack.running().includes('db') || !stack.running().includes('postgres'));
  const leaders = stack.replaceLeaderAtEachStep();
  await stack.mustDeploy({
    ...chain(service('postgres', 'v1', { volume: 'data' }), service('front', 'v2', { port: 80 })),
    prune: true,
  });
  assert.ok(leaders() >= 12, `${leaders()} leaders`);
  assert.deepEqual(stack.specs(), ['front v2 80', 'postgres v1']);
  assert.deepEqual(stack.running(), ['front', 'postgres']);
  assert.equal(stack.cluster.store.view().byName('NETWORK', 'old'), undefined);
  assert.deepEqual(stack.history(), ['deploy healthy', 'deploy healthy']);
});

test('each new leader resumes the rollback of a failed rename, with one writer at a time', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(service('db', 'v1', { volume: 'data', port: 5432 })));
  const [old] = stack.services();
  stack.onTick = () => assert.ok(!stack.running().includes('db') || !stack.running().includes('postgres'));
  stack.replaceLeaderAtEachStep();
  const desired = {
    ...chain(service('postgres', 'v1', { volume: 'data', port: 5432 }), service('web', 'bad')),
    prune: true,
  };
  const { state, error, rollback } = await stack.deploy(desired, { rollbackOnFailure: true });
  assert.deepEqual(
    [state, error?.serviceName, rollback?.revision, rollback?.error],
    ['DEPLOYMENT_SUCCEEDED', 'web', 1, undefined],
  );
  assert.deepEqual([stack.specs(), stack.running(), stack.services()[0]?.id], [['db v1 5432'], ['db'], old?.id]);
  assert.deepEqual(stack.history(), ['deploy healthy', 'deploy failed', 'rollback healthy']);
});

test('deploying the old file after a failed rename starts the old service again, even if it keeps its scale', async (t) => {
  const stack = await Stack.start(t);
  const db = { ...service('db', 'v1', { volume: 'data' }), labels: { ...labels, [keepScaleLabel]: 'true' } };
  await stack.mustDeploy({ services: [db] });
  stack.onTick = () => assert.ok(stack.running().length <= 1);
  const { state } = await stack.deploy({ services: [service('postgres', 'bad', { volume: 'data' })], prune: true });
  assert.equal(state, 'DEPLOYMENT_FAILED');
  await stack.mustDeploy({ services: [db], prune: true });
  assert.deepEqual(stack.running(), ['db']);
});

test('ports are swapped within a group, across groups and by a rollback', async (t) => {
  const stack = await Stack.start(t);
  const pair = (a: number, b: number): ServiceSpecInput[] => [
    service('a', 'v1', { port: a }),
    service('b', 'v1', { port: b }),
  ];
  await stack.mustDeploy({ services: pair(80, 81) });
  await stack.mustDeploy({ services: pair(81, 80) });
  assert.deepEqual(stack.specs(), ['a v1 81', 'b v1 80']);
  await stack.mustDeploy(chain(...pair(80, 81)));
  assert.deepEqual(stack.specs(), ['a v1 80', 'b v1 81']);
  assert.equal((await stack.ended(await stack.submit({ rollbackTo: 2 }))).state, 'DEPLOYMENT_SUCCEEDED');
  assert.deepEqual(stack.specs(), ['a v1 81', 'b v1 80']);
});

test('a pruned service that holds nothing needed runs until the deploy has succeeded', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy({
    services: [service('a', 'v1', { volume: 'uploads' }), service('b', 'v1', { volume: 'uploads' })],
  });
  stack.onTick = () => assert.ok(stack.running().includes('b'));
  const { state } = await stack.deploy({ services: [service('a', 'bad', { volume: 'uploads' })], prune: true });
  assert.equal(state, 'DEPLOYMENT_FAILED');
});

test('a fix supersedes a release that waits, and the release takes no further step', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(service('db', 'v1')));
  const broken = await stack.submit({
    desired: chain(service('db', 'bad'), service('web', 'v1')),
    options: { rollbackOnFailure: true },
  });
  await stack.until(() => stack.specs().includes('db bad'));
  await stack.mustDeploy(chain(service('db', 'v2')));
  const { state, error, rollback } = stack.status(broken);
  assert.deepEqual(
    [state, error?.message, rollback],
    ['DEPLOYMENT_SUPERSEDED', 'superseded by a later deploy by ci', undefined],
  );
  assert.deepEqual(
    [stack.specs(), stack.history()],
    [['db v2'], ['deploy healthy', 'deploy unverified', 'deploy healthy']],
  );
});

test('a deploy ends when another client changes or removes one of its services', async (t) => {
  const stack = await Stack.start(t);
  for (const [action, verb] of [
    ['UPDATE', 'changed'],
    ['DELETE', 'removed'],
  ] as const) {
    const number = await stack.submit({ desired: chain(service('db', 'bad'), service('web', 'v1')) });
    await stack.until(() => stack.specs().includes('db bad'));
    await stack.change({ action, object: { service: { id: 'db', spec: service('db', 'other') } } });
    const { state, error } = await stack.ended(number);
    assert.deepEqual(
      [state, error?.message.split(';')[0]],
      ['DEPLOYMENT_SUPERSEDED', `db was ${verb} by another client during the deployment`],
    );
  }
  assert.deepEqual(stack.specs(), []);
});

test('removing the stack during a rename leaves it removed', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(service('db', 'v1', { volume: 'data' })));
  stack.replaceLeaderAtEachStep();
  const number = await stack.submit({
    desired: { ...chain(service('postgres', 'v1', { volume: 'data' })), prune: true },
  });
  await stack.until(() => stack.services()[0]?.spec.replicas === 0);
  await stack.change({ action: 'DELETE', object: { service: { id: 'db' } } });
  assert.deepEqual([(await stack.ended(number)).state, stack.specs()], ['DEPLOYMENT_SUPERSEDED', []]);
});

test('a detached deploy goes on after one of its services was scaled', async (t) => {
  const stack = await Stack.start(t);
  const number = await stack.submit({
    desired: chain(service('db', 'v1'), service('web', 'v1')),
    options: { detach: true },
  });
  await stack.until(() => stack.specs().length > 0);
  await stack.change({
    action: 'UPDATE',
    object: { service: { id: 'db', spec: { ...service('db', 'v1'), replicas: 2 } } },
  });
  assert.deepEqual([(await stack.ended(number)).state, stack.running()], ['DEPLOYMENT_SUCCEEDED', ['db', 'db', 'web']]);
});

test('deploying again retries a paused update, and costs no further replica', async (t) => {
  const stack = await Stack.start(t);
  const web = (image: string): DesiredStackInput => ({
    services: [{ ...service('web', image), replicas: 3, update: { parallelism: 1 } }],
  });
  const old = (): number =>
    stack.cluster.agents.flatMap((agent) => agent.running()).filter(({ spec }) => spec.container.image === 'v1').length;
  await stack.mustDeploy(web('v1'));
  for (let attempt = 0; attempt < 3; attempt += 1) {
    assert.equal((await stack.deploy(web('bad'))).state, 'DEPLOYMENT_FAILED');
    assert.equal(old(), 2);
  }
  stack.cluster.fate = () => 'RUNNING';
  await stack.cluster.clock.advance(400_000);
  await stack.mustDeploy(web('bad'));
  assert.equal(old(), 0);
});

test('a wait times out, and is rolled back', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(service('job', 'v1')));
  const groups = [
    { services: ['job'] },
    { services: ['web'], dependencies: [{ name: 'job', until: 'UNTIL_COMPLETED' as const }] },
  ];
  const desired = { services: [service('job', 'v2'), service('web', 'v1')], groups };
  const { state, error } = await stack.deploy(desired, { timeoutMs: 20_000, rollbackOnFailure: true });
  assert.deepEqual([state, error?.code, stack.specs()], ['DEPLOYMENT_SUCCEEDED', 'timeout', ['job v1']]);
  assert.match(error?.message ?? '', /^not converged: job has 0 of 1/);
});

test('a service that no node can run fails the deploy before its timeout', async (t) => {
  const stack = await Stack.start(t);
  const { task, ...rest } = service('web', 'v1');
  const { error } = await stack.deploy({
    services: [{ ...rest, task: { ...task, placement: { constraints: ['node.id==x'] } } }],
  });
  assert.equal(error?.code, 'failedPrecondition');
});

test('a broken service causes a rollback only until it has been part of a healthy revision', async (t) => {
  const stack = await Stack.start(t);
  const desired = (image: string): DesiredStackInput => ({
    services: [service('worker', 'flaky'), service('web', image)],
  });
  const { cluster } = stack;
  const breakWorker = (): void =>
    void (cluster.fate = ({ serviceName }) => (serviceName === 'worker' ? 'FAILED' : 'RUNNING'));
  breakWorker();
  for (const image of ['v1', 'v1', 'v2'])
    assert.equal((await stack.deploy(desired(image))).error?.serviceName, 'worker');
  cluster.fate = () => 'RUNNING';
  await stack.mustDeploy(desired('v2'));
  breakWorker();
  const worker = stack.services().find(({ spec }) => spec.name === 'worker')?.id ?? '';
  await cluster.store.update((tx) => {
    for (const { id } of cluster.tasks(worker)) tx.patch('TASK', id, { desiredState: 'SHUTDOWN' });
  });
  await cluster.clock.advance(60_000);
  const { state, error, rollback, warnings } = await stack.deploy(desired('v3'), { rollbackOnFailure: true });
  assert.match(warnings.join(), /unchanged service is not healthy: worker has 0 of 1/);
  assert.deepEqual([state, error?.code, rollback], ['DEPLOYMENT_FAILED', 'timeout', undefined]);
  assert.deepEqual([stack.specs(), stack.running()], [['web v3', 'worker flaky'], ['web']]);

  const waiting = await stack.submit({ desired: desired('v3') });
  await stack.until(() => stack.status(waiting).waiting);
  cluster.fate = () => 'RUNNING';
  await stack.mustDeploy(desired('v3'));
  assert.deepEqual([stack.status(waiting).state, stack.running()], ['DEPLOYMENT_SUPERSEDED', ['web', 'worker']]);
});

/** From now on, the image's containers exit with an error once they have run for `lifeMs`. Returns the count so far. */
function crashAfter(stack: Stack, image: string, lifeMs: number): () => number {
  const { store, clock, agents } = stack.cluster;
  let crashes = 0;
  stack.onTick = () => {
    for (const { containers } of agents)
      for (const { id, status, config } of containers.list()) {
        const task = store.view().get('TASK', config.taskId ?? '');
        const sinceMs = task?.spec.container.image === image ? task.status.goodSinceMs : 0;
        if (status !== 'running' || sinceMs === 0 || clock.now() - sinceMs < lifeMs) continue;
        containers.exit(id, 1);
        crashes += 1;
      }
  };
  return () => crashes;
}

test('a first deploy fails if its tasks exit within the monitor period', async (t) => {
  for (const [lifeMs, update] of [
    [3000, {}],
    [8000, { monitorMs: 10_000 }],
  ] as const) {
    const stack = await Stack.start(t);
    crashAfter(stack, 'v1', lifeMs);
    const { error } = await stack.deploy({ services: [{ ...service('cache', 'v1'), update }] });
    assert.deepEqual([error?.code, error?.serviceName], ['failedPrecondition', 'cache']);
    assert.deepEqual(stack.history(), ['deploy failed']);
  }
});

for (const action of ['LIFECYCLE_START', 'LIFECYCLE_RESTART'] as const)
  test(`${action} fails if the tasks of a spec that has worked now exit within the monitor period`, async (t) => {
    const stack = await Stack.start(t);
    for (const image of ['v1', 'v2']) await stack.mustDeploy({ services: [service('web', image)] });
    await stack.ended(await stack.submit({ lifecycle: { action: 'LIFECYCLE_STOP' } }));
    crashAfter(stack, 'v2', 3000);
    const { error } = await stack.ended(await stack.submit({ lifecycle: { action } }));
    assert.deepEqual([error?.code, error?.serviceName], ['failedPrecondition', 'web']);
  });

test('new services are monitored together, and the period delays no dependent, scaling or timeout', async (t) => {
  const stack = await Stack.start(t);
  const { clock } = stack.cluster;
  const slow = (name: string): ServiceSpecInput => ({ ...service(name, 'v1'), update: { monitorMs: 60_000 } });
  const minutesOf = async (desired: DesiredStackInput, timeoutMs = 0): Promise<number> => {
    const startMs = clock.now();
    assert.equal((await stack.deploy(desired, { timeoutMs })).error, undefined);
    return Math.floor((clock.now() - startMs) / 60_000);
  };
  assert.equal(await minutesOf(chain(slow('db'), slow('api'), slow('web'))), 1);
  for (const [action, minutes] of [
    ['LIFECYCLE_START', 0],
    ['LIFECYCLE_RESTART', 1],
  ] as const) {
    const startMs = clock.now();
    assert.equal((await stack.ended(await stack.submit({ lifecycle: { action } }))).error, undefined);
    assert.equal(Math.floor((clock.now() - startMs) / 60_000), minutes);
  }
  assert.equal(await minutesOf({ services: [{ ...slow('web'), replicas: 2 }] }), 0);
  assert.equal(await minutesOf({ services: [slow('late')] }, 10_000), 0);
});

for (const [age, workedMs, status, target] of [
  ['soon', 0, 'unverified', 1],
  ['long', 600_000, 'healthy', 2],
] as const)
  test(`a revision whose service enters a crash loop ${age} after the deploy is ${status}`, async (t) => {
    const stack = await Stack.start(t);
    await stack.mustDeploy({ services: [service('web', 'v1')] });
    await stack.mustDeploy({ services: [service('web', 'v2')] });
    await stack.cluster.clock.advance(workedMs);
    crashAfter(stack, 'v2', 10_000);
    await stack.until(() => stack.cluster.store.view().list('TASK').some(isInCrashLoop));
    assert.deepEqual(stack.history(), ['deploy healthy', `deploy ${status}`]);
    const { workingRevision } = await stack.deploy({ services: [service('web', 'bad')] });
    assert.deepEqual([workingRevision, stack.history()[1]], [target, `deploy ${status}`]);
  });

test('a deploy fails while an unchanged service crashes a few seconds after each start', async (t) => {
  const stack = await Stack.start(t);
  const services = [service('worker', 'v1')];
  await stack.mustDeploy({ services });
  const crashes = crashAfter(stack, 'v1', 4000);
  await stack.until(() => crashes() === 1 && stack.running().length === 1);
  assert.equal((await stack.deploy({ services }, { timeoutMs: 30_000 })).error?.code, 'timeout');
  assert.ok(crashes() > 1);
  stack.onTick = () => undefined;
  await stack.mustDeploy({ services });
});

test('a deploy fails while the node of an unchanged database is down, but not for a service without replicas', async (t) => {
  const stack = await Stack.start(t);
  const services = [service('db', 'v1', { volume: 'data' }), { ...service('idle', 'v1'), replicas: 0 }];
  await stack.mustDeploy({ services });
  const host = stack.cluster.agents.find((agent) => agent.running().length > 0) ?? assert.fail();
  host.powerOff();
  await stack.until(() => stack.cluster.store.view().get('NODE', host.nodeId)?.status.state === 'DOWN');
  for (const timeoutMs of [1000, 0]) {
    const { error } = await stack.deploy({ services }, { timeoutMs });
    assert.match(`${error?.code} ${error?.message}`, /^timeout .* db has 0 of 1/);
  }
  host.powerOn();
  await stack.mustDeploy({ services });
  assert.deepEqual([stack.running(), stack.history()], [['db'], ['deploy healthy']]);
});

test('a detached deploy has its services and its revision at the first wait, also when it renames one', async (t) => {
  const stack = await Stack.start(t);
  const held = { volume: 'data', port: 5432 };
  await stack.mustDeploy(chain(service('db', 'v1', held), service('api', 'v1')));
  stack.onTick = () => assert.ok(!stack.running().includes('db') || !stack.running().includes('postgres'));
  stack.replaceLeaderAtEachStep();
  const web = service('web', 'v1', { port: 80 });
  const desired = {
    ...chain(service('cache', 'v1'), service('postgres', 'v1', held), service('api', 'v2'), web),
    prune: true,
  };
  const number = await stack.submit({ desired, options: { detach: true } });
  await stack.until(() => stack.status(number).waiting);
  assert.deepEqual([stack.services().length, stack.status(number).revision], [5, 2]);
  await stack.change({ action: 'UPDATE', object: { service: { id: 'web', spec: { ...web, replicas: 2 } } } });
  await stack.until(() => stack.running().includes('web'));
  assert.ok(stack.running().includes('postgres') && stack.specs().includes('api v2'));
  assert.partialDeepStrictEqual(await stack.ended(number), { state: 'DEPLOYMENT_SUCCEEDED', revision: 2 });
  assert.deepEqual(stack.running(), ['api', 'cache', 'postgres', 'web', 'web']);
  await stack.mustDeploy({ services: [service('api', 'v3')] });
  await stack.ended(await stack.submit({ rollbackTo: 2 }));
  assert.deepEqual(stack.specs(), ['api v2', 'cache v1', 'postgres v1 5432', 'web v1 80']);
});

test('a service that is updated while it waits for a detached deploy starts with the update', async (t) => {
  const stack = await Stack.start(t);
  const number = await stack.submit({
    desired: chain(service('db', 'v1'), service('web', 'v1')),
    options: { detach: true },
  });
  await stack.until(() => stack.status(number).waiting);
  await stack.change({ action: 'UPDATE', object: { service: { id: 'web', spec: service('web', 'v2') } } });
  assert.equal((await stack.ended(number)).state, 'DEPLOYMENT_SUCCEEDED');
  assert.deepEqual(
    [stack.running(), stack.specs()],
    [
      ['db', 'web'],
      ['db v1', 'web v2'],
    ],
  );
});

test('a detached deploy that only starts a stopped stack adds no revision', async (t) => {
  const stack = await Stack.start(t);
  const desired = chain(service('db', 'v1'), service('web', 'v1'));
  await stack.mustDeploy(desired);
  await stack.ended(await stack.submit({ lifecycle: { action: 'LIFECYCLE_STOP' } }));
  await stack.ended(await stack.submit({ desired, options: { detach: true } }));
  assert.deepEqual([stack.running(), stack.history()], [['db', 'web'], ['deploy healthy']]);
});

test('a detached deploy that has written nothing yet has a revision, and a rollback undoes only that', async (t) => {
  const stack = await Stack.start(t);
  const services = (image: string): ServiceSpecInput[] => [service('job', 'v1'), service('web', image)];
  for (const image of ['v1', 'v2']) await stack.mustDeploy({ services: services(image) });
  const groups = [{ services: ['web'], dependencies: [{ name: 'job', until: 'UNTIL_COMPLETED' as const }] }];
  const number = await stack.submit({ desired: { services: services('v3'), groups }, options: { detach: true } });
  await stack.until(() => stack.status(number).waiting);
  assert.equal(stack.status(number).revision, 3);
  const { rollback } = await stack.ended(await stack.submit({ rollbackTo: 0 }));
  assert.deepEqual([rollback?.revision, stack.specs()], [2, ['job v1', 'web v2']]);
});

test('a network that is being removed is waited for, even with the same subnet', async (t) => {
  const stack = await Stack.start(t);
  const desired = {
    services: [service('web', 'v1', { network: 'front' })],
    networks: [{ name: 'front', labels, subnets: [{ cidr: '10.8.0.0/24' }] }],
  };
  await stack.mustDeploy(desired);
  await stack.change(
    { action: 'DELETE', object: { service: { id: 'web' } } },
    { action: 'DELETE', object: { network: { id: 'front' } } },
  );
  const number = await stack.submit({ desired });
  assert.deepEqual(
    stack.status(number).progress.map(({ summary }) => summary),
    ['front: being removed'],
  );
  assert.equal((await stack.ended(number)).state, 'DEPLOYMENT_SUCCEEDED');
});

test('a refused deploy changes nothing, not even the running one', async (t) => {
  const stack = await Stack.start(t);
  await stack.cluster.create({ ...service('other', 'v1', { port: 80 }), labels: {} });
  const number = await stack.submit({ desired: chain(service('db', 'v1')) });
  const secrets = [{ name: 'key', labels, data: Buffer.from('x') }];
  await assert.rejects(
    stack.submit({ desired: { ...chain(service('db', 'v2'), service('web', 'v1', { port: 80 })), secrets } }),
    /port 80/,
  );
  await assert.rejects(
    stack.submit({ desired: { services: [{ ...service('db', 'v2'), labels: {} }] } }),
    /db lacks the label/,
  );
  await assert.rejects(
    stack.submit({
      desired: { services: [service('db', 'v2')], groups: [{ services: ['db'], dependencies: [{ name: 'db' }] }] },
    }),
    /earlier group/,
  );
  await assert.rejects(stack.submit({}), /either a desired stack or a revision/);
  assert.equal((await stack.ended(number)).state, 'DEPLOYMENT_SUCCEEDED');
  assert.deepEqual([stack.specs(), stack.cluster.store.view().count('SECRET')], [['db v1'], 0]);
});

test('a repeated request starts one deployment, and only the last ten are kept', async (t) => {
  const stack = await Stack.start(t);
  const request = { requestId: 'same', desired: chain(service('db', 'v1')) };
  assert.deepEqual([await stack.submit(request), await stack.submit(request)], [1, 1]);
  for (let count = 0; count < 11; count += 1) await stack.submit({ desired: request.desired });
  const kept = deploymentsOf(stack.cluster.store.view(), 's').map(({ status }) => status.number);
  assert.deepEqual([kept.length, kept[0], kept.at(-1)], [10, 3, 12]);
});

test('what a later step needs is retained, and neither secrets nor credentials are shown or kept', async (t) => {
  const stack = await Stack.start(t);
  const { store } = stack.cluster;
  const secrets = [{ name: 'key', labels, data: Buffer.from('hunter2') }];
  const web = service('web', 'later', { secret: 'key', registryAuth: 'token' });
  const number = await stack.submit({ desired: { ...chain(service('db', 'v1'), web), secrets } });
  const stored = (): string => encode('Deployment', store.view().get('DEPLOYMENT', 's/1') ?? {}).toString();
  assert.ok(retainedContainers(store.view()).some(({ image }) => image === 'later'));
  assert.doesNotMatch(stored(), /hunter2/);
  stack.onTick = () => assert.doesNotMatch(JSON.stringify(stack.status(number)), /token/);
  await stack.ended(number);
  assert.doesNotMatch(stored(), /token/);
  assert.equal(store.view().byName('SERVICE', 'web')?.spec.task.container.registryAuth, 'token');
});

test('a rename that mounts an anonymous database by name stops the old server first', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(service('db', 'app', { volume: '' })));
  const agent = stack.cluster.agents.find((one) => one.running().length > 0) ?? assert.fail();
  const { name, source } = agent.containers.list()[0]?.mounts[0] ?? assert.fail();
  agent.machine.disk.put(`${source}/PG_VERSION`, '17');
  await stack.until(() => stack.cluster.store.view().get('VOLUME', name) !== undefined);
  stack.onTick = () => assert.ok(agent.running().length <= 1);
  await stack.mustDeploy({ ...chain(service('postgres', 'app', { volume: name })), prune: true });
  assert.equal(agent.running()[0]?.serviceName, 'postgres');
});

test('a rename hands over a fixed address', async (t) => {
  const stack = await Stack.start(t);
  const networks = [{ name: 'lan', driver: 'overlay', labels, subnets: [{ cidr: '10.77.0.0/24' }] }];
  const fixed = (name: string): DesiredStackInput => {
    const spec = service(name, 'v1');
    const task = { ...spec.task, networks: [{ network: 'lan', ipv4: '10.77.0.53' }] };
    return { ...chain({ ...spec, task }), networks, prune: true };
  };
  await stack.mustDeploy(fixed('dns'));
  stack.onTick = () => assert.ok(stack.running().length <= 1);
  await stack.mustDeploy(fixed('resolver'));
  assert.deepEqual(stack.running(), ['resolver']);
  assert.match(JSON.stringify(stack.cluster.store.view().list('ENDPOINT')), /10\.77\.0\.53/);
});

test('after a day, only the last deployment of a stack that still exists is kept', async (t) => {
  const stack = await Stack.start(t);
  const { store, clock } = stack.cluster;
  await stack.mustDeploy(chain(service('web', 'v1')));
  await stack.mustDeploy(chain(service('web', 'v2')));
  await stack.submit({ stack: 'gone', desired: {} });
  await clock.advance(10_000);
  const tomorrowMs = clock.now() + 25 * 3600_000;
  t.mock.method(clock, 'now', () => tomorrowMs);
  await stack.submit({ stack: 'other', desired: {} });
  assert.deepEqual(
    store
      .view()
      .list('DEPLOYMENT')
      .map(({ id }) => id),
    ['other/1', 's/2'],
  );
});

/** Deploys the services, of which `db` then fails for good. */
async function withDownDatabase(t: TestContext, desired: DesiredStackInput): Promise<Stack> {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  await stack.mustDeploy(desired);
  cluster.fate = ({ serviceName, spec }) =>
    serviceName === 'db' || spec.container.image === 'bad' ? 'FAILED' : 'RUNNING';
  const db = cluster.store.view().byName('SERVICE', 'db')?.id ?? '';
  await cluster.store.update((tx) => {
    for (const { id } of cluster.tasks(db)) tx.patch('TASK', id, { desiredState: 'SHUTDOWN' });
  });
  await cluster.clock.advance(60_000);
  return stack;
}

test('a deploy that fails for an unchanged service is unverified until a deploy succeeds, but is a rollback target', async (t) => {
  const desired = (image: string): DesiredStackInput => ({ services: [service('db', 'v1'), service('web', image)] });
  const stack = await withDownDatabase(t, desired('v1'));
  for (let attempt = 0; attempt < 2; attempt += 1) {
    const { error } = await stack.deploy(desired('v2'));
    assert.deepEqual([error?.code, stack.history()], ['timeout', ['deploy healthy', 'deploy unverified']]);
    assert.equal(stack.cluster.store.view().get('REVISION', 's/2')?.summary.error, error?.message);
  }
  const { rollback } = await stack.deploy(desired('bad'), { rollbackOnFailure: true });
  assert.deepEqual([rollback?.revision, stack.specs()], [2, ['db v1', 'web v2']]);
  await stack.deploy(desired('v3'));
  assert.equal(stack.history().at(-1), 'deploy unverified');
  stack.cluster.fate = () => 'RUNNING';
  await stack.mustDeploy(desired('v3'));
  assert.deepEqual(stack.history().slice(3), ['rollback healthy', 'deploy healthy']);
});

test('an unchanged service that is down holds up only what needs it to be healthy, and causes no rollback', async (t) => {
  const dependencies = [
    { service: 'web', on: { name: 'db', until: 'UNTIL_STARTED' } },
    { service: 'api', on: { name: 'db', until: 'UNTIL_HEALTHY' } },
    { service: 'front', on: { name: 'api', until: 'UNTIL_STARTED' } },
    { service: 'cache', on: { name: 'web', until: 'UNTIL_HEALTHY' } },
  ] as const;
  const groups = [['db'], ['web', 'api'], ['front', 'cache']].map((services) => ({
    services,
    dependencies: dependencies.filter((one) => services.includes(one.service)).map(({ on }) => on),
  }));
  const desired = (image: string): DesiredStackInput => ({
    services: [service('db', 'v1'), ...dependencies.map((one) => service(one.service, image))],
    groups,
    dependencies: [...dependencies],
  });
  const stack = await withDownDatabase(t, desired('v1'));
  const { error, rollback } = await stack.deploy(desired('v2'), { rollbackOnFailure: true });
  assert.deepEqual([error?.code, error?.serviceName, rollback], ['timeout', 'db', undefined]);
  assert.deepEqual(stack.specs(), ['api v1', 'cache v2', 'db v1', 'front v1', 'web v2']);
  assert.deepEqual(stack.history(), ['deploy healthy', 'deploy unverified']);

  const broken = await stack.deploy(desired('bad'), { rollbackOnFailure: true });
  assert.deepEqual([broken.error?.serviceName, broken.rollback?.restored], ['web', true]);
  stack.cluster.fate = () => 'RUNNING';
  await stack.mustDeploy(desired('v2'));
  assert.deepEqual(stack.specs(), ['api v2', 'cache v2', 'db v1', 'front v2', 'web v2']);
});
