import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { ProxyFeed } from '../../../manager/dispatcher/routes/proxy-feed.ts';
import { nextStepsOf } from '../../../manager/health/index.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { setMaintenance, ingressOverview } from '../../../manager/routes/index.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { behaviorLabel } from '../../../proto/model/services/service-options.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { chain, labels, service, Stack } from './stack.ts';

const errors = 'the task responds with HTTP 500';
const refused = 'the proxy cannot connect to port 8080: connection refused';
const canary = { 'tallship.domain.canary': '10%', 'tallship.domain.canary.duration': '30s' };
const startFirst = { update: { order: 'START_FIRST' } } as const;
const oneByOne = { replicas: 3, update: { parallelism: 1, monitorMs: 5000 } };

/** The image `errors` always fails, and `slow` for its first 80 seconds. All images listen on port 80. */
function site(image: string, own: object = {}, more: ServiceSpecInput = {}): DesiredStackInput {
  const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', ...own };
  return chain({ ...service('web', image, { network: 'net' }), labels: { ...labels, ...domain }, ...more });
}

/** A deploy with `--prune`. */
function sites(...all: [name: string, image: string, domain: string][]): DesiredStackInput {
  const services = all.flatMap(
    ([name, image, domain]) => site(image, { 'tallship.domain': domain }, { name }).services ?? [],
  );
  return { services, groups: [{ services: all.map(([name]) => name) }], prune: true };
}

async function start(t: TestContext, first = site('v1')) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  const proxies = { silentUntilMs: 0, reporting: cluster.agents.length, visitors: (_at: number): object => ({}) };
  const elect = async (): Promise<void> => {
    await cluster.abdicate();
    proxies.silentUntilMs = cluster.clock.now() + 4000;
    cluster.lead();
  };
  let built = ProxyFeed.build(cluster.store.view());
  const servers = () => {
    const view = cluster.store.view();
    if (built.feed.version !== view.version) built = ProxyFeed.build(view);
    const { feed } = built;
    return [...feed.list('ingressServers'), ...feed.list('serversWithOptions')].flatMap(({ id, serviceId, port }) => {
      const [task, backend] = [view.get('TASK', id), feed.list('ingressServices').find((one) => one.id === serviceId)];
      return task && backend ? { task, backend, port, image: task.spec.container.image } : [];
    });
  };
  cluster.proxies = () => {
    const nowMs = cluster.clock.now();
    const faults = servers().flatMap(({ task, image, port, backend: { routes, standby } }) => {
      const fails = image.startsWith('errors') || (image === 'slow' && nowMs < task.status.goodSinceMs + 80_000);
      const isUnreachable = port !== 80;
      const reason = isUnreachable ? refused : errors;
      const probed = (standby?.routes ?? routes).map(formatRoute);
      return fails || isUnreachable
        ? [{ taskId: task.id, routes: probed, reason, isUnreachable, failedRequests: 0 }]
        : [];
    });
    const connected = nowMs >= proxies.silentUntilMs;
    return cluster.agents.map(({ nodeId }, at) => {
      const findings = {
        faults,
        suspects: [],
        servedRoutes: [],
        flaws: [],
        drops: [],
        newTaskIds: [],
        probeRequestIds: servers().flatMap(({ backend }) => backend.probeRequestId ?? []),
        ...proxies.visitors(at),
      };
      const tasks = connected && at < proxies.reporting && { tasks: findings };
      return {
        nodeId,
        connected,
        current: connected,
        status: { serving: connected, error: '', refused: {}, ...tasks },
      };
    });
  };
  await elect();
  await cluster.clock.advance(5000);
  await stack.mustDeploy(first);
  /** Of the tasks that get the requests of `shop.test`. */
  const images = (): string[] =>
    servers()
      .filter(({ backend }) => backend.routes.map(formatRoute).includes('shop.test'))
      .map(({ image }) => image)
      .toSorted();
  /** From now on, collects each value of `images` during a deployment. */
  const watchImages = (): Set<string> => {
    const seen = new Set<string>();
    stack.onTick = () => void seen.add(images().join());
    return seen;
  };
  const timed = async (desired: DesiredStackInput) => {
    const startMs = cluster.clock.now();
    const status = await stack.deploy(desired);
    return { ...status, durationMs: cluster.clock.now() - startMs };
  };
  return { stack, cluster, proxies, elect, images, watchImages, timed };
}

test('a wrong port fails the deploy and its repetition, and no rollback chooses it', async (t) => {
  const { stack } = await start(t);
  const wrong = site('v1', { 'tallship.domain.port': '8080' });
  assert.equal((await stack.deploy(wrong)).error?.message, `web: shop.test is down: ${refused}`);
  assert.equal((await stack.deploy(wrong)).error?.message, `web: shop.test is down: ${refused}`);
  await stack.mustDeploy(site('v2'));
  assert.deepEqual(stack.history(), ['deploy healthy', 'deploy failed', 'deploy healthy']);
  const back = await stack.ended(await stack.submit({ rollbackTo: 0 }));
  assert.deepEqual([back.state, back.rollback?.revision], ['DEPLOYMENT_SUCCEEDED', 1]);
  const forced = await stack.ended(await stack.submit({ rollbackTo: 2 }));
  assert.equal(forced.rollback?.error?.message, `web: shop.test is down: ${refused}`);
});

test('the alert and the last lines of a deploy with a wrong port name the right one', async (t) => {
  const { stack, cluster } = await start(t);
  const notified = await Notified.start(t, cluster.store, cluster.clock);
  await stack.deploy(site('v1', { 'tallship.domain.port': '8080' }));
  await cluster.clock.advance(5000);
  assert.match(notified.last.cause, /its tasks listen on port 80,/);
  assert.equal(notified.last.command, 'tsctl stack rollback s 1');
  const view = cluster.store.view();
  const lines = nextStepsOf(view.get('DEPLOYMENT', 's/2') ?? assert.fail(), { view, probes: notified.probes });
  assert.match(lines.join(), /its tasks listen on port 80,/);
});

for (const [image, status] of [
  ['v2', 'healthy'],
  ['errors', 'failed'],
] as const)
  test(`a release with a domain that outlasts its timeout is ${status} once its tasks run as ${image}`, async (t) => {
    const delayed = {
      replicas: 2,
      update: { parallelism: 1, delayMs: 30_000, failureAction: 'FAILURE_CONTINUE' },
    } as const;
    const { stack, cluster, images } = await start(t, site('v1', {}, delayed));
    const { error } = await stack.deploy(site(image, {}, delayed), { timeoutMs: 10_000 });
    assert.deepEqual([error?.code, stack.history()], ['timeout', ['deploy healthy', 'deploy failed']]);
    await cluster.clock.advance(300_000);
    assert.deepEqual(
      [images(), stack.history()],
      [
        [image, image],
        ['deploy healthy', `deploy ${status}`],
      ],
    );
  });

test('a second broken release fails like the first, also after a restart', async (t) => {
  const { stack } = await start(t);
  const down = `web: shop.test is down: ${errors}`;
  for (const image of ['errors', 'errors2']) assert.equal((await stack.deploy(site(image))).error?.message, down);
  await stack.ended(await stack.submit({ lifecycle: { action: 'LIFECYCLE_RESTART' } }));
  assert.equal((await stack.deploy(site('errors3'))).error?.message, down);
  await stack.mustDeploy(site('v2'));
  assert.equal(stack.history().at(-1), 'deploy healthy');
});

test('a second release with the flaw of a failed one fails too', async (t) => {
  const { stack, cluster, proxies } = await start(t);
  const flaw = { routes: ['shop.test'], reason: errors, isUnreachable: false, failedRequests: 0 };
  proxies.visitors = () => {
    const tasks = stack.services().flatMap(({ id }) => cluster.tasks(id));
    const broken = tasks.filter(({ spec }) => spec.container.image.startsWith('flawed'));
    return { flaws: broken.map(({ id }) => ({ ...flaw, taskId: id })), servedRoutes: ['shop.test'] };
  };
  for (const image of ['flawed', 'flawed2'])
    assert.equal((await stack.deploy(site(image))).error?.message, `web: shop.test fails in part: ${errors}`);
  await stack.mustDeploy(site('v2'));
});

test('a release that answers only errors is rolled back, also if the leader keeps changing', async (t) => {
  const { stack, cluster, elect, images } = await start(t);
  await elect();
  let version = 0;
  stack.onTick = async () => {
    const latest = cluster.store.view().get('DEPLOYMENT', 's/2')?.version ?? 0;
    if (latest !== version) await elect();
    version = latest;
  };
  const status = await stack.deploy(site('errors'), { rollbackOnFailure: true });
  assert.deepEqual([status.error?.message, status.rollback?.error], [`web: shop.test is down: ${errors}`, undefined]);
  assert.deepEqual([stack.history(), images()], [['deploy healthy', 'deploy failed', 'rollback healthy'], ['v1']]);
});

test('a first deploy and a route that was down pass, but stay unverified', async (t) => {
  const { stack, elect } = await start(t, site('errors'));
  await elect();
  await stack.mustDeploy(site('errors2'));
  await stack.mustDeploy(site('v1'));
  assert.deepEqual(stack.history(), ['deploy unverified', 'deploy unverified', 'deploy healthy']);
  assert.deepEqual(stack.revisionsWithRouteDown(), [1, 2]);
  await assert.rejects(stack.submit({ rollbackTo: 0 }), /no earlier revision that worked/);
});

test("a route's error has the kind that the proxy reports, or else the kind of its text", async (t) => {
  const { cluster, proxies } = await start(t);
  const taskId = cluster.store.view().list('TASK').find(isServing)?.id;
  const kindOf = (fault: object): unknown => {
    const faults = [{ taskId, routes: ['shop.test'], isUnreachable: false, failedRequests: 0, ...fault }];
    proxies.visitors = () => ({ faults });
    return ingressOverview(cluster.store.view(), cluster.proxies?.() ?? [], cluster.clock.now()).routes[0]?.errorKind;
  };
  assert.equal(kindOf({ reason: errors, kind: 'ROUTE_FAULT_LABELS' }), 'ROUTE_FAULT_LABELS');
  assert.equal(kindOf({ reason: errors, kind: 'ROUTE_FAULT_LABELS', failedRequests: 5 }), 'ROUTE_FAULT_LABELS');
  assert.equal(kindOf({ reason: refused }), 'ROUTE_FAULT_REFUSED');
  assert.equal(kindOf({ reason: errors, kind: 'ROUTE_FAULT_OTHER' }), undefined);
});

test('a wrong port is the kind of a route without ready tasks, until their node goes down', async (t) => {
  const { cluster } = await start(t);
  await cluster.abdicate();
  const { id, nodeId, status } = cluster.store.view().list('TASK').find(isServing) ?? assert.fail();
  const kind = (): unknown => ingressOverview(cluster.store.view(), [], cluster.clock.now()).routes[0]?.errorKind;
  const waiting = { healthy: false, checkFailure: 'CHECK_FAILS', obstacle: 'OBSTACLE_WRONG_PORT' } as const;
  await cluster.store.update((tx) => tx.patch('TASK', id, { status: { ...status, ...waiting } }));
  assert.equal(kind(), 'ROUTE_FAULT_LABELS');
  const node = cluster.store.view().get('NODE', nodeId) ?? assert.fail();
  await cluster.store.update((tx) => tx.patch('NODE', nodeId, { status: { ...node.status, state: 'DOWN' } }));
  assert.equal(kind(), undefined);
});

test('a fault that only some proxies report fails nothing', async (t) => {
  const { stack, proxies } = await start(t, site('v1', {}, { replicas: 2 }));
  proxies.reporting = 1;
  await stack.mustDeploy(site('errors', {}, { replicas: 2 }));
});

test('errors of the visitors of one proxy fail a deploy, unless other visitors are served', async (t) => {
  for (const servedRoutes of [[], ['shop.test']]) {
    const { stack, cluster, proxies } = await start(t);
    const fault = { routes: ['shop.test'], reason: errors, isUnreachable: false, failedRequests: 5 };
    proxies.visitors = (at) => {
      const tasks = stack.services().flatMap(({ id }) => cluster.tasks(id));
      const broken = tasks.filter(({ spec }) => spec.container.image === 'v2');
      return at === 0 ? { faults: broken.map(({ id }) => ({ ...fault, taskId: id })) } : { servedRoutes };
    };
    const { error } = await stack.deploy(site('v2'));
    assert.equal(error?.message, servedRoutes.length === 0 ? `web: shop.test is down: ${errors}` : undefined);
  }
});

test('a flaw that one proxy sees fails a release, unless the route had one before', async (t) => {
  for (const [replicas, flawed] of [
    [1, /v2/],
    [3, /v2/],
    [3, /v/],
  ] as const) {
    const { stack, cluster, proxies, images } = await start(t, site('v1', {}, { ...oneByOne, replicas }));
    const flaw = { routes: ['shop.test'], reason: errors, isUnreachable: false, failedRequests: 0 };
    proxies.visitors = (at) => {
      const tasks = stack.services().flatMap(({ id }) => cluster.tasks(id));
      const broken = tasks.filter(({ spec }) => at === 0 && flawed.test(spec.container.image));
      return { flaws: broken.map(({ id }) => ({ ...flaw, taskId: id })), servedRoutes: ['shop.test'] };
    };
    const { error } = await stack.deploy(site('v2', {}, { ...oneByOne, replicas }));
    if (flawed.test('v1')) assert.deepEqual([error, stack.history().at(-1)], [undefined, 'deploy healthy']);
    else assert.match(error?.message ?? '', /shop.test( fails in part)?: the task responds with HTTP 500/);
    if (replicas === 1) continue;
    const [route] = ingressOverview(cluster.store.view(), cluster.proxies?.() ?? [], cluster.clock.now()).routes ?? [];
    assert.deepEqual(
      [route?.health, images().join()],
      flawed.test('v1') ? ['healthy', 'v2,v2,v2'] : ['degraded', 'v1,v1,v2'],
    );
  }
});

test('no rollback chooses a release whose flaw showed only after its deploy', async (t) => {
  const { stack, cluster, proxies } = await start(t);
  await stack.mustDeploy(site('v2'));
  const flaw = { routes: ['shop.test'], reason: errors, isUnreachable: false, failedRequests: 0 };
  const broken = stack.services().flatMap(({ id }) => cluster.tasks(id));
  proxies.visitors = () => ({ flaws: broken.map(({ id }) => ({ ...flaw, taskId: id })) });
  await stack.mustDeploy(site('v3'));
  assert.equal((await stack.ended(await stack.submit({ rollbackTo: 0 }))).rollback?.revision, 1);
});

test('a renamed service that fails only its visitors is rolled back after it has taken the route', async (t) => {
  const { stack, cluster, proxies, images } = await start(t);
  const flaw = { routes: ['shop.test'], reason: errors, isUnreachable: false, failedRequests: 0 };
  proxies.visitors = () => {
    const app = images().includes('v2') ? cluster.store.view().byName('SERVICE', 'app') : undefined;
    return { flaws: cluster.tasks(app?.id ?? '').map(({ id }) => ({ ...flaw, taskId: id })) };
  };
  const { error, rollback } = await stack.deploy(sites(['app', 'v2', 'shop.test']), { rollbackOnFailure: true });
  assert.equal(error?.message, `app: shop.test fails in part: ${errors}`);
  assert.deepEqual([rollback?.error, images()], [undefined, ['v1']]);
});

test('dropped requests are added up over tasks and proxies, and degrade the route', async (t) => {
  for (const failedRequests of [1, 2]) {
    const { stack, cluster, proxies } = await start(t);
    const drop = { routes: ['shop.test'], reason: 'dropped', isUnreachable: false, failedRequests };
    proxies.visitors = (at) => {
      const tasks = stack.services().flatMap(({ id }) => cluster.tasks(id));
      const broken = tasks.filter(({ spec }) => at < 2 && spec.container.image === 'v2');
      return { drops: broken.map(({ id }) => ({ ...drop, taskId: id })) };
    };
    const { error } = await stack.deploy(site('v2', {}, { replicas: 2 }));
    const [route] = ingressOverview(cluster.store.view(), cluster.proxies?.() ?? [], cluster.clock.now()).routes ?? [];
    const expected =
      failedRequests === 1 ? ['healthy', undefined] : ['degraded', 'web: shop.test fails in part: dropped'];
    assert.deepEqual([route?.health, error?.message], expected);
  }
});

test('a probe that has not ended marks its route, and not the proxy', async (t) => {
  const { stack, cluster, proxies } = await start(t);
  proxies.visitors = () => ({
    newTaskIds: stack.services().flatMap(({ id }) => cluster.tasks(id).map((one) => one.id)),
  });
  const { routes, nodes } = ingressOverview(cluster.store.view(), cluster.proxies?.() ?? [], cluster.clock.now());
  assert.deepEqual([routes?.[0]?.probing, nodes?.[0]?.state], [true, 'serving']);
});

test('a release waits for the verdict on a task that hangs', async (t) => {
  for (const [release, left] of [
    [site('errors', {}, oneByOne), ['errors', 'v1', 'v1']],
    [sites(['app', 'errors', 'shop.test']), ['v1', 'v1', 'v1']],
  ] as const) {
    const { stack, cluster, proxies, images } = await start(t, site('v1', {}, oneByOne));
    proxies.visitors = () => {
      const tasks = stack.services().flatMap(({ id }) => cluster.tasks(id));
      const probed = tasks.filter(
        ({ spec, status }) => spec.container.image === 'errors' && cluster.clock.now() < status.goodSinceMs + 25_000,
      );
      return probed.length === 0 ? {} : { faults: [], newTaskIds: probed.map(({ id }) => id) };
    };
    assert.match((await stack.deploy(release)).error?.message ?? '', /HTTP 500/);
    assert.deepEqual(images(), left);
  }
});

test('a deploy on which no proxy reports passes, but stays unverified', async (t) => {
  const { stack, proxies } = await start(t);
  proxies.silentUntilMs = Infinity;
  await stack.mustDeploy(site('errors'));
  assert.deepEqual(stack.history(), ['deploy healthy', 'deploy unverified']);
  assert.deepEqual(stack.revisionsWithRouteDown(), [2]);
});

test('no rollback chooses a revision whose route went down soon after its deploy', async (t) => {
  for (const [laterMs, target] of [
    [60_000, 1],
    [700_000, 2],
  ] as const) {
    const { stack, cluster, proxies } = await start(t);
    proxies.reporting = 0;
    await stack.mustDeploy(site('errors'));
    proxies.reporting = Infinity;
    await cluster.clock.advance(laterMs);
    await stack.mustDeploy(site('errors2'));
    assert.deepEqual(stack.revisionsWithRouteDown(), target === 1 ? [2, 3] : [3]);
    assert.equal((await stack.ended(await stack.submit({ rollbackTo: 0 }))).rollback?.revision, target);
  }
});

test('in maintenance, a wrong port fails the deploy but is not listed, and a service without tasks passes', async (t) => {
  const { stack, cluster } = await start(t);
  await cluster.store.update((tx) => setMaintenance(tx, { domains: [{ host: 'shop.test', path: '' }], page: '' }));
  const { error } = await stack.deploy(site('v1', { 'tallship.domain.port': '8080' }));
  assert.equal(error?.message, `web: shop.test is down: ${refused}`);
  const { routes } = ingressOverview(cluster.store.view(), cluster.proxies?.() ?? [], cluster.clock.now());
  assert.equal(routes[0]?.health, 'maintenance');
  await stack.mustDeploy(site('v2'));
  await stack.mustDeploy(site('v2', {}, { replicas: 0 }));
  assert.deepEqual(stack.history(), ['deploy healthy', 'deploy failed', 'deploy healthy', 'deploy healthy']);
});

test('a healthy release does not wait, and a slow one has time to start', async (t) => {
  const { stack, cluster } = await start(t);
  const { proxies } = cluster;
  const durationOf = async (image: string): Promise<number> => {
    await cluster.clock.advance(30_000);
    const startMs = cluster.clock.now();
    await stack.mustDeploy(site(image));
    return cluster.clock.now() - startMs;
  };
  cluster.proxies = undefined;
  const uncheckedMs = await durationOf('unchecked');
  cluster.proxies = proxies;
  assert.ok((await durationOf('v2')) < uncheckedMs + 1000);
  await stack.mustDeploy(site('slow'));
  await stack.mustDeploy(site('v3', {}, { replicas: 2, ...startFirst }));
  await stack.mustDeploy(site('slow', canary, { replicas: 2, ...startFirst }));
  assert.deepEqual(new Set(stack.history()), new Set(['deploy healthy']));
});

test('a canary fails without visitors', async (t) => {
  const { stack, images } = await start(t, site('v1', canary, startFirst));
  const { error } = await stack.deploy(site('errors', canary, startFirst));
  assert.match(error?.message ?? '', /canary.*shop.test: the task responds with HTTP 500/);
  assert.deepEqual(images(), ['v1']);
});

test('a rolling update pauses before it replaces the other tasks, also when it is repeated', async (t) => {
  const { stack, images } = await start(t, site('v1', {}, oneByOne));
  for (let attempts = 0; attempts < 2; attempts += 1) {
    const { error } = await stack.deploy(site('errors', {}, oneByOne));
    assert.match(error?.message ?? '', /paused: 1 of 3 tasks failed: shop.test: the task responds with HTTP 500/);
    assert.deepEqual(images(), ['errors', 'v1', 'v1']);
  }
});

test('a renamed service takes its route over only once it works, also in a rollback', async (t) => {
  const { stack, watchImages } = await start(t);
  const seen = watchImages();
  for (let attempts = 0; attempts < 2; attempts += 1) {
    const { error } = await stack.deploy(sites(['app', 'errors', 'shop.test']));
    assert.equal(error?.message, `app: shop.test is down: ${errors}`);
  }
  assert.deepEqual([stack.specs(), [...seen]], [['app errors', 'web v1'], ['v1']]);
  await stack.mustDeploy(sites(['app', 'v2', 'shop.test']));
  assert.deepEqual([stack.specs(), [...seen]], [['app v2'], ['v1', 'v2']]);
  const back = await stack.ended(await stack.submit({ rollbackTo: 1 }));
  assert.deepEqual([back.state, stack.specs(), [...seen]], ['DEPLOYMENT_SUCCEEDED', ['web v1'], ['v1', 'v2']]);
});

test('a failed rename is rolled back, and a rollback to a broken name fails, while the site stays up', async (t) => {
  const { stack, watchImages } = await start(t, sites(['old', 'errors', 'shop.test']));
  await stack.mustDeploy(sites(['web', 'v1', 'shop.test']));
  const seen = watchImages();
  const failed = await stack.deploy(sites(['app', 'errors', 'shop.test']), { rollbackOnFailure: true });
  assert.equal(failed.error?.message, `app: shop.test is down: ${errors}`);
  assert.deepEqual([failed.rollback?.error, stack.specs()], [undefined, ['web v1']]);
  const back = await stack.ended(await stack.submit({ rollbackTo: 1 }));
  assert.deepEqual([back.rollback?.error?.message, [...seen]], [`old: shop.test is down: ${errors}`, ['v1']]);
});

test('a route that moves to a broken service fails the deploy', async (t) => {
  const first = sites(['web', 'v1', 'shop.test'], ['admin', 'errors', 'admin.test']);
  const moves = [
    ['shop.test', sites(['web', 'v1', 'admin.test'], ['admin', 'errors', 'shop.test'])],
    ['shop.test', sites(['admin', 'errors', 'admin.test shop.test'])],
    ['shop.test/api', sites(['web', 'v1', 'shop.test'], ['admin', 'errors', 'shop.test/api'])],
  ] as const;
  for (const [route, desired] of moves) {
    const { stack } = await start(t, first);
    assert.equal((await stack.deploy(desired)).error?.message, `admin: ${route} is down: ${errors}`);
    assert.deepEqual(stack.specs(), ['admin errors', 'web v1']);
  }
});

test('a service that is pruned keeps its route until an older service works on it', async (t) => {
  const { stack, watchImages } = await start(t, sites(['admin', 'v0', 'admin.test']));
  await stack.mustDeploy(sites(['admin', 'v0', 'admin.test'], ['web', 'v1', 'shop.test']));
  const seen = watchImages();
  const { error } = await stack.deploy(sites(['admin', 'errors', 'admin.test shop.test']));
  assert.match(error?.message ?? '', /admin.test is down: .*; the same applies to shop.test$/);
  assert.deepEqual([...seen], ['v1']);
  await stack.mustDeploy(sites(['admin', 'v2', 'admin.test shop.test']));
  assert.deepEqual([...seen], ['v1', 'v2']);
});

test('a path that was down does not fail a later deploy', async (t) => {
  const { stack } = await start(t, sites(['web', 'v1', 'shop.test'], ['api', 'errors', 'shop.test/api']));
  await stack.mustDeploy(sites(['web', 'v2', 'shop.test'], ['api', 'errors2', 'shop.test/api']));
});

test('a wrong port of running tasks fails at once and follows failure_action', async (t) => {
  const rollsBack = { update: { failureAction: 'FAILURE_ROLLBACK' } } as const;
  const { stack, cluster, timed } = await start(t, site('v1', {}, rollsBack));
  await cluster.clock.advance(30_000);
  const { error, durationMs, workingRevision } = await timed(site('v1', { 'tallship.domain.port': '8080' }, rollsBack));
  assert.deepEqual([error?.message, workingRevision], [`web: shop.test is down: ${refused}`, 0]);
  assert.ok(durationMs < 10_000, `${durationMs} ms`);
  await stack.until(() => stack.services()[0]?.update.state === 'ROLLBACK_COMPLETED');
  assert.equal(stack.services()[0]?.spec.labels['tallship.domain.port'], '80');
  const failed = cluster.store
    .view()
    .lookup('REVISION', 'stack', 's')
    .find(({ summary }) => summary.status === 'failed');
  assert.equal(failed?.services[0]?.labels['tallship.domain.port'], '8080');
});

test('only a declared start period shortens the time in which a new task may answer with errors', async (t) => {
  for (const startPeriodMs of [0, 10_000]) {
    const { timed } = await start(t);
    const healthCheck = { test: ['CMD', 'true'], intervalMs: 2000, startPeriodMs };
    const task = { container: { image: 'errors', healthCheck }, networks: [{ network: 'net' }] };
    const { error, durationMs } = await timed(site('errors', {}, { task }));
    assert.equal(error?.message, `web: shop.test is down: ${errors}`);
    const graceMs = startPeriodMs === 0 ? 90_000 : 16_000;
    assert.ok(durationMs >= graceMs && durationMs < graceMs + 20_000, `${durationMs} ms`);
  }
});

test('a canary with another protocol gets no requests, but fails if its probes do', async (t) => {
  const { stack, watchImages } = await start(t, site('v1', canary, startFirst));
  const changed = { ...canary, 'tallship.domain.protocol': 'h2c' };
  const seen = watchImages();
  const { error } = await stack.deploy(site('errors', changed, startFirst));
  assert.match(error?.message ?? '', /canary.*shop.test: the task responds with HTTP 500/);
  assert.deepEqual([...seen], ['v1']);
  await stack.mustDeploy(site('v2', changed, startFirst));
});

test('a renamed service that stays unhealthy fails as early as an update, and its site is not listed as down', async (t) => {
  const { cluster, timed, images } = await start(t);
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const task = { container: { image: 'v2', healthCheck: { test: ['CMD', 'false'] } }, networks: [{ network: 'net' }] };
  const renamed = site('v2', { [behaviorLabel]: 'compose' }, { name: 'app', task });
  const { error, durationMs } = await timed({ ...renamed, prune: true });
  assert.match(error?.message ?? '', /^app has 0 of 1 tasks healthy; waiting until healthy: /);
  assert.ok(durationMs > 60_000 && durationMs < 180_000, `${durationMs} ms`);
  assert.deepEqual(images(), ['v1']);
  await cluster.clock.advance(30_000);
  const titles = notified.problems('s').map(({ title }) => title);
  assert.deepEqual(titles.toSorted(), [
    'service app has 0 of 1 tasks ready',
    'shop.test is served by another service',
    'the deploy of stack s failed',
  ]);
});

test('proxies that report different faults give the same cause in any order', async (t) => {
  const { cluster, proxies } = await start(t);
  const taskId = cluster.store.view().list('TASK').find(isServing)?.id;
  const faultAt = (at: number) => ({ reason: at === 0 ? refused : errors, isUnreachable: at === 0 });
  proxies.visitors = (at) => ({ faults: [{ taskId, routes: ['shop.test'], failedRequests: 0, ...faultAt(at) }] });
  const states = cluster.proxies?.() ?? [];
  const [forward, backward] = [states, states.toReversed()].map(
    (order) => ingressOverview(cluster.store.view(), order, cluster.clock.now()).routes[0]?.error,
  );
  assert.ok(states.length > 1 && [refused, errors].includes(forward ?? ''), forward);
  assert.equal(backward, forward);
});
