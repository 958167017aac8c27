import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { planChanges } from '../../../manager/api/change.ts';
import { deploymentsOf, submitDeployment } from '../../../manager/api/deployments.ts';
import { parseChange } from '../../../manager/api/object-change.ts';
import { listRevisions, servicesOfStack } from '../../../manager/api/stack-history.ts';
import { statusOf } from '../../../manager/deployments/index.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { retainedContainers } from '../../../manager/store/index.ts';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentOptionsInput } from '../../../proto/gen/tallship/v1/DeploymentOptions.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { SubmitDeploymentRequestInput } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import type { Service } from '../../../proto/model/index.ts';
import { judge } from '../../../proto/model/judge.ts';
import { keepScaleLabel } from '../../../proto/model/kept-scale.ts';
import { behaviorLabel } from '../../../proto/model/service-options.ts';
import { stackLabel } from '../../../proto/model/stack.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import { SimulatedCluster } from './cluster.ts';

const labels = { [stackLabel]: 's' };
const raft = { status: () => ({}) as RaftStatus };

interface Parts {
  readonly port?: number;
  readonly volume?: string;
  readonly network?: string;
  readonly secret?: string;
  readonly registryAuth?: string;
}

/** The image `bad` exits with an error. */
function service(
  name: string,
  image: string,
  { port, volume, network, secret, registryAuth = '' }: Parts = {},
): ServiceSpecInput {
  const container = {
    image,
    registryAuth,
    mounts: volume === undefined ? [] : [{ type: 'VOLUME' as const, source: volume, target: '/data' }],
    secrets: secret === undefined ? [] : [{ source: secret, target: 'key' }],
  };
  return {
    name,
    labels,
    replicas: 1,
    ports: port === undefined ? [] : [{ publishedPort: port, targetPort: 80 }],
    task: { container, networks: network === undefined ? [] : [{ network }] },
  };
}

/** Each service depends on the one before it. */
function chain(...services: ServiceSpecInput[]): DesiredStackInput {
  const names = services.map(({ name = '' }) => name);
  const groups = names.map((name, at) => ({
    services: [name],
    dependencies: names
      .slice(0, at)
      .slice(-1)
      .map((other) => ({ name: other })),
  }));
  return { services, groups };
}

class Stack {
  readonly cluster: SimulatedCluster;
  /** Called every 50 ms while a deployment is awaited. */
  onTick: () => void | Promise<void> = () => undefined;
  #requests = 0;

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  static async start(t: TestContext): Promise<Stack> {
    const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
    t.after(() => cluster.stop());
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 3 }));
    cluster.fate = ({ spec }) => (spec.container.image === 'bad' ? 'FAILED' : 'RUNNING');
    return new Stack(cluster);
  }

  async submit(fields: SubmitDeploymentRequestInput): Promise<number> {
    const request = { stack: 's', requestId: String((this.#requests += 1)), ...fields };
    const complete = decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', request));
    return (await submitDeployment(this.cluster.store, raft, complete, 'ci')).number;
  }

  status(number: number): DeploymentStatus {
    const view = this.cluster.store.view();
    const deployment = view.get('DEPLOYMENT', `s/${number}`);
    assert.ok(deployment);
    return statusOf(view, deployment);
  }

  async until(holds: () => boolean): Promise<void> {
    for (let ticks = 0; !holds(); ticks += 1) {
      assert.ok(
        ticks < 10_000,
        `still waiting: ${JSON.stringify(deploymentsOf(this.cluster.store.view(), 's').at(-1)?.steps[0])}`,
      );
      await this.cluster.clock.advance(50);
      await this.onTick();
    }
  }

  async ended(number: number): Promise<DeploymentStatus> {
    await this.until(() => this.status(number).state !== 'DEPLOYMENT_RUNNING');
    return this.status(number);
  }

  async deploy(desired: DesiredStackInput, options: DeploymentOptionsInput = {}): Promise<DeploymentStatus> {
    return this.ended(await this.submit({ desired, options }));
  }

  async mustDeploy(desired: DesiredStackInput): Promise<DeploymentStatus> {
    const status = await this.deploy(desired);
    assert.deepEqual([status.state, status.error], ['DEPLOYMENT_SUCCEEDED', undefined]);
    return status;
  }

  /** As another client. */
  async change(...changes: ChangeInput[]): Promise<void> {
    const parsed = changes.map((change) => parseChange(decode('Change', encode('Change', change))));
    await this.cluster.store.update((tx) => void planChanges(tx, parsed, raft.status()));
  }

  services(): Service[] {
    return servicesOfStack(this.cluster.store.view(), 's');
  }

  /** `web v1 8080` for each service. */
  specs(): string[] {
    return this.services()
      .map(({ spec, ports }) =>
        [spec.name, spec.task.container.image, ...ports.map(({ publishedPort }) => publishedPort)].join(' '),
      )
      .toSorted();
  }

  running(): string[] {
    return this.cluster.agents.flatMap((agent) => agent.running().map(({ serviceName }) => serviceName)).toSorted();
  }

  history(): string[] {
    return listRevisions(this.cluster.store.view(), 's').revisions.map(({ action, status }) => `${action} ${status}`);
  }

  /** From now on, replaces the leader whenever a deployment has been written. Returns the count so far. */
  replaceLeaderAtEachStep(): () => number {
    let count = 0;
    let isDue = false;
    const { cluster } = this;
    const update = cluster.store.update.bind(cluster.store);
    // After the old leader has committed one step, it can commit no other.
    cluster.store.update = (build, actor) =>
      update((tx) => {
        build(tx);
        const last = deploymentsOf(tx.view, 's').at(-1);
        if (last === undefined || tx.get('DEPLOYMENT', last.id) === last) return;
        if (isDue) throw new AppError('noLeader', 'leadership was lost');
        isDue = true;
      }, actor);
    const { onTick } = this;
    this.onTick = async () => {
      await onTick();
      if (!isDue) return;
      await cluster.abdicate();
      isDue = false;
      count += 1;
      cluster.lead();
    };
    return () => count;
  }
}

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
      [state, error?.message],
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

test('a broken service decides the verdict only until it has been part of a healthy revision', async (t) => {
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
  assert.match(
    (await stack.mustDeploy(desired('v3'))).warnings.join(),
    /unchanged service is not healthy: worker has 0 of 1/,
  );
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
    assert.match(error.message, /health check cannot run/);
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
  assert.match((await stack.deploy(release('v2', 'false'))).error?.message ?? '', /update paused.*unhealthy/);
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
