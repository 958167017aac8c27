import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ProxyFeed } from '../../../manager/dispatcher/routes/proxy-feed.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { route, site, start } from './visited-site.ts';

const expects404 = { 'tallship.domain.expect-status': '404' };
const oneByOne = { replicas: 3, update: { parallelism: 1 } };

test('a deploy fails while its release answers 404 where a page was, until a label expects that', async (t) => {
  const { stack } = await start(t, site('v1'));
  for (const image of ['s404', 's404', 's404b']) {
    const { error } = await stack.deploy(site(image));
    assert.match(error?.message ?? '', /^web: shop.test fails: .*HTTP 404, .*tallship.domain.expect-status to 404$/);
  }
  await stack.mustDeploy(site('s404b', expects404));
  await stack.mustDeploy(site('s404c'));
  assert.deepEqual(stack.history().slice(-2), ['deploy healthy', 'deploy healthy']);
});

test('routes that fail in the same way share one explanation', async (t) => {
  const own = { 'tallship.domain': `${route},${route}/admin` };
  const { stack } = await start(t, site('v1', own));
  const proxies = stack.cluster.proxies ?? assert.fail();
  const both = <T>(all: readonly T[], copy: (one: T) => T): T[] => [...all, ...all.map(copy)];
  stack.cluster.proxies = () =>
    proxies().map((proxy) => {
      const { tasks } = proxy.status;
      if (tasks?.answers === undefined) return proxy;
      const goodRoutes = both(tasks.answers.goodRoutes, (one) => `${one}/admin`);
      const bad = both(tasks.answers.bad, (one) => ({ ...one, route: `${route}/admin` }));
      return {
        ...proxy,
        status: { ...proxy.status, tasks: { ...tasks, answers: { ...tasks.answers, goodRoutes, bad } } },
      };
    });
  const { error } = await stack.deploy(site('s404', own));
  assert.match(
    error?.message ?? '',
    /^web: shop.test fails: [^;]*; [^;]* to 404; the same applies to shop.test\/admin$/,
  );
});

test('a rolling deploy that answers 403 stops at its first task, and is rolled back', async (t) => {
  const { stack, web, images } = await start(t, site('v1', {}, oneByOne));
  const seen = new Set<string>();
  stack.onTick = () => void seen.add(images().join());
  const { error, rollback } = await stack.deploy(site('s403', {}, oneByOne), { rollbackOnFailure: true });
  assert.match(error?.message ?? '', /1 of 3 tasks failed: shop.test: the task responds with HTTP 403/);
  assert.ok(![...seen].some((all) => all.includes('s403,s403')));
  assert.deepEqual([rollback?.error, images(), web().baseline], [undefined, ['v1', 'v1', 'v1'], undefined]);
});

test('an app that has always answered 401 is healthy', async (t) => {
  const { stack, update } = await start(t, site('s401'));
  await stack.mustDeploy(site('s401b'));
  assert.deepEqual([stack.history(), await update('s401c')], [['deploy healthy', 'deploy healthy'], 'completed']);
});

test('an update of the only replica is compared with the last accepted release, also by a new leader', async (t) => {
  const { clock, elect, update, web } = await start(t, site('v1'));
  await elect();
  const later = (): Promise<void> => clock.advance(30_000).then(elect);
  assert.match(await update('s500', {}, later), /^update paused: .*HTTP 500/);
  assert.match(await update('s404', {}, later), /^update paused: .*HTTP 404/);
  assert.match(await update('s404', { unrelated: 'label' }), /^update paused: .*HTTP 404/);
  assert.deepEqual([await update('s404', expects404), web().baseline], ['completed', undefined]);
});

test("a release that fails a fifth of its visitors' requests fails, also when it is repeated or the leader changes", async (t) => {
  const { stack, clock, elect, update } = await start(t, site('v1'), 25);
  const counts = /\(20.0%\) failed on the new version, and 0 of \d+ requests on the previous one/;
  assert.match((await stack.deploy(site('e20'))).error?.message ?? '', counts);
  await clock.advance(180_000);
  assert.match((await stack.deploy(site('e20'))).error?.message ?? '', counts);
  assert.match(await update('e20b', {}, () => clock.advance(85_000).then(elect)), counts);
  await stack.mustDeploy(site('v2'));
});

test('the proxies are told not to eject a task only while an update is judged', async (t) => {
  const { stack, clock, update } = await start(t, site('v1'), 25);
  const isJudged = () => ProxyFeed.build(stack.cluster.store.view()).feed.list('ingressServices')[0]?.canary;
  await update('v2', {}, () => clock.advance(3000).then(() => assert.equal(isJudged(), true)));
  assert.equal(isJudged(), false);
});

test('errors that the previous release had too, or that end while the app starts, fail no release', async (t) => {
  const { stack } = await start(t, site('e20'), 100);
  for (const image of ['e22', 'v1', 'warming']) await stack.mustDeploy(site(image));
  assert.deepEqual(new Set(stack.history()), new Set(['deploy healthy']));
});

const rejects =
  /(\d+) of \1 requests got a 4xx status from the new version, and 0 of \d+ from the previous one; .*expect-status/;

test('a release that passes the probe but rejects its visitors fails, until a label expects that', async (t) => {
  const { stack, images } = await start(t, site('v1'), 5);
  const { error, rollback } = await stack.deploy(site('r100'), { rollbackOnFailure: true });
  assert.match(error?.message ?? '', rejects);
  assert.deepEqual([rollback?.error, images()], [undefined, ['v1']]);
  await stack.cluster.clock.advance(120_000);
  assert.match((await stack.deploy(site('r100'))).error?.message ?? '', rejects);
  await stack.mustDeploy(site('r100', expects404));
});

for (const [kind, own] of Object.entries({ task: {}, canary: { 'tallship.domain.canary': '30%' } }))
  test(`a release that rejects its visitors gets no further than its first ${kind}`, async (t) => {
    const more: ServiceSpecInput = { replicas: 3, update: { parallelism: 1, order: 'START_FIRST' } };
    const { stack, images } = await start(t, site('v1', own, more), 30);
    const seen = new Set<string>();
    stack.onTick = () => void seen.add(images().join());
    assert.match((await stack.deploy(site('r100', own, more))).error?.message ?? '', rejects);
    assert.ok(![...seen].some((all) => all.includes('r100,r100')));
  });

for (const [percent, more] of [
  [50, {}],
  [75, {}],
  [50, oneByOne],
] as const)
  test(`a release that rejects ${percent}% of its visitors fails${more === oneByOne ? ' in a rolling update' : ''}`, async (t) => {
    const { stack } = await start(t, site('v1', {}, more), 12);
    const { error } = await stack.deploy(site(`r${percent}`, {}, more));
    const [, rejected, requests] = /(\d+) of (\d+) requests got a 4xx status/.exec(error?.message ?? '') ?? [];
    assert.equal(Number(rejected) / Number(requests), percent / 100);
  });

for (const failed of ['r100', 'e100'])
  test(`the responses of the failed release ${failed} do not excuse one that follows its rollback`, async (t) => {
    const { stack, clock, images } = await start(t, site('v1'), 15);
    const { rollback } = await stack.deploy(site(failed), { rollbackOnFailure: true });
    assert.deepEqual([rollback?.error, images()], [undefined, ['v1']]);
    await clock.advance(15_000);
    assert.match((await stack.deploy(site('r100b'))).error?.message ?? '', rejects);
  });

type Site = Awaited<ReturnType<typeof start>>;

async function rollBackService({ stack, web }: Site): Promise<void> {
  await stack.change({ action: 'ROLLBACK', object: { service: { id: web().id } } });
  await stack.until(() => web().update.state === 'ROLLBACK_COMPLETED');
}

async function rollBackStack({ stack }: Site): Promise<void> {
  assert.equal((await stack.ended(await stack.submit({ rollbackTo: 1 }))).error, undefined);
}

/** Deploys a release that rejects its visitors but is accepted, and lets it serve until the leader has no other counts. */
async function acceptBad({ stack, clock }: Pick<Site, 'stack' | 'clock'>): Promise<void> {
  await stack.mustDeploy(site('r80', expects404));
  await clock.advance(130_000);
}

/** The ways in which a good release takes over from a bad one. */
const recoveries: Record<string, (at: Site) => Promise<void>> = {
  'the rollback of --rollback-on-failure': async ({ stack }) => {
    assert.ok((await stack.deploy(site('r80'), { rollbackOnFailure: true })).rollback);
  },
  'the rollback of failure_action': async ({ stack, web }) => {
    assert.ok((await stack.deploy(site('e80', {}, { update: { failureAction: 'FAILURE_ROLLBACK' } }))).error);
    await stack.until(() => web().update.state === 'ROLLBACK_COMPLETED');
  },
  'the service rollback of a failed update': async (at) => {
    assert.match(await at.update('r80'), /^update paused/);
    await rollBackService(at);
  },
  'the stack rollback of a failed deploy': async (at) => {
    assert.ok((await at.stack.deploy(site('e80'))).error);
    await rollBackStack(at);
  },
  'the service rollback of an accepted release': (at) => acceptBad(at).then(() => rollBackService(at)),
  'the stack rollback and a change of leader': async (at) => {
    await acceptBad(at);
    await rollBackStack(at);
    await at.elect();
  },
  'the stack rollback past two accepted releases': async (at) => {
    await acceptBad(at);
    await at.stack.mustDeploy(site('r80c', expects404));
    await rollBackStack(at);
    await at.elect();
  },
  'the rollback of two failed releases': async (at) => {
    for (const image of ['r80', 'r80c']) assert.ok((await at.stack.deploy(site(image))).error);
    await rollBackService(at);
  },
  'the deploy of a fix': async (at) => {
    await acceptBad(at);
    await at.stack.mustDeploy(site('v1'));
  },
};
const failedWith5xx = ['the rollback of failure_action', 'the stack rollback of a failed deploy'];
const verdicts = {
  r80: /requests got a 4xx status from the new version, and 0 of \d+ from the previous one/,
  e80: /\(80.0%\) failed on the new version, and 0 of \d+ requests on the previous one/,
};

for (const [name, recover] of Object.entries(recoveries))
  for (const image of failedWith5xx.includes(name) ? (['r80', 'e80'] as const) : (['r80'] as const))
    test(`the release ${image} fails with no pause after ${name}`, async (t) => {
      const at = await start(t, site('v1'), 25);
      await recover(at);
      assert.deepEqual(at.images(), ['v1']);
      assert.match((await at.stack.deploy(site(`${image}b`))).error?.message ?? '', verdicts[image]);
    });

test('an update of the only replica fails seconds after a rollback and scaling', async (t) => {
  const two = { replicas: 2, update: { parallelism: 1 } };
  const { stack, clock, web, update, images } = await start(t, site('v1', {}, two), 20);
  assert.ok((await stack.deploy(site('r80', {}, two), { rollbackOnFailure: true })).rollback);
  await stack.change({ action: 'UPDATE', object: { service: { ...web(), spec: { ...web().spec, replicas: 1 } } } });
  await clock.advance(3000);
  assert.deepEqual(images(), ['v1']);
  assert.match(await update('r80b'), verdicts.r80);
});

test('a scanner that arrives during a rollback does not fail the next release', async (t) => {
  const at = await start(t, site('v1'), 25);
  assert.match(await at.update('r80'), verdicts.r80);
  at.traffic.scanner = 900;
  await rollBackService(at);
  await at.clock.advance(20_000);
  await at.stack.mustDeploy(site('v2'));
});

test('an app that has always rejected its visitors stays healthy with no pause after a rollback', async (t) => {
  const at = await start(t, site('r80'), 25);
  await at.stack.mustDeploy(site('r80b'));
  await rollBackService(at);
  await at.stack.mustDeploy(site('r80c'));
  assert.deepEqual(at.images(), ['r80c']);
});

test('the responses of a failed release do not excuse the next one if the old tasks never stopped', async (t) => {
  const canary = { 'tallship.domain.canary': '50%', 'tallship.domain.canary.duration': '3m' };
  const more: ServiceSpecInput = { update: { order: 'START_FIRST' } };
  const { stack, clock, images } = await start(t, site('v1', canary, more), 30);
  assert.match((await stack.deploy(site('r100', canary, more))).error?.message ?? '', rejects);
  await clock.advance(20_000);
  assert.deepEqual(images(), ['v1']);
  assert.match((await stack.deploy(site('r100b'))).error?.message ?? '', rejects);
});

test('a release may reject a few more visitors than the previous one, but not clearly more', async (t) => {
  const { stack, clock } = await start(t, site('r1'), 100);
  await stack.mustDeploy(site('r4'));
  await clock.advance(120_000);
  assert.match((await stack.deploy(site('r25'))).error?.message ?? '', /requests got a 4xx status/);
});

test('a release that rejects the rest fails although the previous one rejected most', async (t) => {
  const { stack } = await start(t, site('r80'), 25);
  assert.match((await stack.deploy(site('r100'))).error?.message ?? '', / (\d+) of \1 requests got a 4xx status/);
});

for (const [image, verdict] of [
  ['r100', rejects],
  ['e100', /failed on the new version/],
] as const)
  test(`the release ${image} fails on a site with six requests a minute`, async (t) => {
    const { stack, clock, traffic } = await start(t, site('v1'), 1);
    traffic.periodMs = 10_000;
    await clock.advance(180_000);
    await stack.mustDeploy(site('v2'));
    assert.match((await stack.deploy(site(image))).error?.message ?? '', verdict);
  });

test('a release whose first few requests hint at rejections is watched through a lull, and the update says why', async (t) => {
  const { stack, clock, traffic, web } = await start(t, site('r10'), 20);
  const messages = new Set<string>();
  stack.onTick = () => void messages.add(web().update.message);
  traffic.visitors = 3;
  clock.after(35_000, () => void (traffic.visitors = 20));
  assert.match((await stack.deploy(site('r40'))).error?.message ?? '', /requests got a 4xx status/);
  assert.ok([...messages].some((one) => one.startsWith('watching the requests, because more of them get a 4xx')));
});

test('a deploy that times out while 4xx responses are in doubt gives their counts', async (t) => {
  const { stack } = await start(t, site('v1'), 25);
  const { error } = await stack.deploy(site('r80'), { timeoutMs: 30_000 });
  assert.match(
    error?.message ?? '',
    /^not converged: web has 1 of 1 tasks running; [1-9]\d+ of \d+ requests got a 4xx status from the new version, and 0 of \d+ from/,
  );
});

test('a release that fails for its 4xx responses names the log that shows them', async (t) => {
  const { stack } = await start(t, site('v1'), 25);
  const { error } = await stack.deploy(site('r80'), { rollbackOnFailure: true });
  assert.match(error?.message ?? '', /`tsctl service logs --since [\dT:-]{19}Z web`, or set .*domain.access-log/);
  const logged = await stack.deploy(site('r80b', { 'tallship.domain.access-log': 'true' }));
  assert.match(logged.error?.message ?? '', /`tsctl service logs --access --since [\dT:-]{19}Z web \| grep /);
});

test('the baseline outlasts a quiet period and a change of leader', async (t) => {
  const { stack, clock, traffic, elect, update } = await start(t, site('v1'), 25);
  traffic.visitors = 0;
  await clock.advance(300_000);
  await stack.mustDeploy(site('v2'));
  await clock.advance(300_000);
  await elect();
  const resume = (): Promise<void> => clock.advance(10_000).then(() => void (traffic.visitors = 25));
  assert.match(await update('r80', {}, resume), verdicts.r80);
});

test('a release that its deploy failed after its update completed is not the next baseline', async (t) => {
  const { stack, clock, web } = await start(t, site('v1'), 25);
  await acceptBad({ stack, clock });
  const { id, update } = web();
  await stack.cluster.store.update((tx) => tx.patch('SERVICE', id, { update: { ...update, isRejected: true } }));
  assert.match((await stack.deploy(site('r80b'))).error?.message ?? '', verdicts.r80);
});

test('a fault soon after a rollback does not send the next rollback to the release that was undone', async (t) => {
  const started = await start(t, site('v1', {}, { replicas: 2 }));
  const { stack, web, images } = started;
  const { cluster } = stack;
  await stack.mustDeploy(site('v2', {}, { replicas: 2 }));
  await rollBackStack(started);
  const sound = cluster.proxies ?? assert.fail();
  const { id: taskId } = cluster.tasks(web().id).find(isServing) ?? assert.fail();
  const faults = [{ taskId, routes: [route], reason: 'the task responds with HTTP 500' }];
  const status = decode('ProxyStatus', encode('ProxyStatus', { serving: true, tasks: { faults, flaws: faults } }));
  cluster.proxies = () => sound().map((proxy) => ({ ...proxy, status }));
  await stack.deploy(site('bad', {}, { replicas: 2 }), { rollbackOnFailure: true });
  assert.deepEqual(images(), ['v1', 'v1']);
});

test('a revision is dated by the start of its deploy', async (t) => {
  const { stack, clock } = await start(t, site('v1'), 25);
  const startedAtMs = clock.now();
  await stack.deploy(site('r80'), { rollbackOnFailure: true });
  const [, failed, restored] = stack.cluster.store.view().lookup('REVISION', 'stack', 's');
  assert.ok(Number(failed?.summary.createdAtMs) - startedAtMs < 1000);
  assert.ok(Number(restored?.summary.createdAtMs) - startedAtMs > 60_000);
});

test('a scan that has ended does not excuse the next release', async (t) => {
  const { stack, clock, traffic } = await start(t, site('v1'), 25);
  traffic.scanner = 900;
  await clock.advance(20_000);
  traffic.scanner = 0;
  await clock.advance(35_000);
  assert.match((await stack.deploy(site('r80'))).error?.message ?? '', verdicts.r80);
});

for (const [pauseMs, outcome] of [
  [20_000, /^completed$/],
  [70_000, /^update paused: .*its container is paused/],
] as const)
  test(`an update waits for a paused container, but only for a minute: ${pauseMs} ms`, async (t) => {
    const { stack, clock, web, update, images } = await start(t, site('v1'), 5);
    const pause = async (): Promise<void> => {
      await stack.until(() => images().includes('v2'));
      const { id, status } = stack.cluster.tasks(web().id).find(isServing) ?? assert.fail();
      const paused = {
        obstacle: 'OBSTACLE_PAUSED',
        checkFailure: 'CHECK_FAILS',
        error: 'its container is paused',
      } as const;
      await stack.cluster.store.update((tx) =>
        tx.patch('TASK', id, { status: { ...status, ...paused, healthy: false } }),
      );
      await clock.advance(pauseMs);
      await stack.cluster.store.update((tx) => tx.patch('TASK', id, { status }));
    };
    assert.match(await update('v2', {}, pause), outcome);
  });

for (const [name, visitors, scanMs, more] of [
  ['that outnumbers the visitors', 10, 600_000, {}],
  ['that sends a burst after the visitors have left', 0, 25_000, {}],
  ['that the old tasks reject too', 0, 100_000, oneByOne],
] as const)
  test(`a scanner ${name} fails no release`, async (t) => {
    const { stack, clock, traffic } = await start(t, site('v1', {}, more), 10);
    stack.onTick = () => {
      if (traffic.scanner > 0 || stack.services()[0]?.baseline === undefined) return;
      Object.assign(traffic, { visitors, scanner: 900 });
      clock.after(scanMs, () => void (traffic.scanner = 0));
      stack.onTick = () => undefined;
    };
    await stack.mustDeploy(site('v2', {}, more));
    assert.deepEqual(stack.history(), ['deploy healthy', 'deploy healthy']);
  });

for (const [name, own] of [
  ['an update', {}],
  ['a short canary release', { 'tallship.domain.canary': '50%', 'tallship.domain.canary.duration': '30s' }],
] as const)
  test(`${name} whose requests hang fails, and the fix passes`, async (t) => {
    const spec = { replicas: 3, update: { parallelism: 1, order: 'START_FIRST' } } as const;
    const { stack, images } = await start(t, site('v1', own, spec), 30);
    const { error } = await stack.deploy(site('h50', own, spec));
    assert.match(error?.message ?? '', /\d+ of \d+ requests got no complete response from the new version/);
    assert.ok(images().includes('v1'));
    await stack.mustDeploy(site('v2', own, spec));
  });

for (const [event, maxFailureRatio, outcome] of [
  ['crashes', 0, /^update paused: 1 of 3 tasks failed: .*exit \(255\)/],
  ['crashes', 0.5, /^completed$/],
  ['is drained', 0, /^completed$/],
  ['loses power', 0, /^completed$/],
] as const) {
  test(`a new task ${event} after its monitor period while requests are sampled, with a failure ratio of ${maxFailureRatio}`, async (t) => {
    const first = site('v1', {}, { replicas: 3, update: { parallelism: 1, maxFailureRatio } });
    const { stack, clock, web, update, images } = await start(t, first, 3);
    const { agents, store } = stack.cluster;
    const message = await update('v2', {}, async () => {
      await stack.until(() => images().includes('v2'));
      await clock.advance(10_000);
      assert.equal(web().update.state, 'UPDATING');
      const tasks = store.view().list('TASK');
      const { nodeId, status } = tasks.find(({ spec }) => spec.container.image === 'v2') ?? assert.fail();
      const { spec } = store.view().get('NODE', nodeId) ?? assert.fail();
      const { containers } = agents.find((one) => one.nodeId === nodeId) ?? assert.fail();
      if (event !== 'is drained')
        containers.exit(status.containerId, 255, event === 'crashes' ? '' : 'its host went down');
      else await store.update((tx) => void tx.patch('NODE', nodeId, { spec: { ...spec, availability: 'DRAIN' } }));
    });
    assert.match(message, outcome);
    assert.equal(web().update.succeeded === true, event !== 'crashes');
  });
}

test('errors on a quiet site extend a short canary until they fail it, and the old task keeps serving', async (t) => {
  const canary = { 'tallship.domain.canary': '50%', 'tallship.domain.canary.duration': '15s' };
  const startFirst = { update: { order: 'START_FIRST' } } as const;
  const { stack, images } = await start(t, site('v1', canary, startFirst), 4);
  const { error } = await stack.deploy(site('e30', canary, startFirst));
  assert.match(error?.message ?? '', /canary failed: .*failed on the new version/);
  await stack.until(() => images().join() === 'v1');
});

test('a release that repairs hanging requests does not pass their number on as its own standard', async (t) => {
  const { clock, web, update } = await start(t, site('v1'), 20);
  assert.equal(await update('h25', { 'tallship.domain.expect-status': '408' }), 'completed');
  await clock.advance(60_000);
  assert.equal(await update('v2'), 'completed');
  await clock.advance(45_000);
  await update('v3');
  assert.equal(web().lastBaseline?.releases[0]?.openRequests, 0);
});

test('a release that fails as many requests as its predecessor is accepted with a warning', async (t) => {
  const { web, update } = await start(t, site('e30'), 20);
  assert.equal(await update('e30b'), 'completed');
  assert.match(web().update.warning ?? '', /\(30.0%\) failed on the new version, .*\(30.0%\) on the previous one/);
});

test('a release that fails fewer requests than its predecessor gets no warning', async (t) => {
  const { web, update } = await start(t, site('e30'), 20);
  assert.deepEqual([await update('e20'), web().update.warning], ['completed', undefined]);
});

test('a new leader learns from the stored reports that an app has always failed some requests', async (t) => {
  const { clock, traffic, elect, update } = await start(t, site('e50'), 10);
  traffic.visitors = 0;
  await elect();
  const resume = (): Promise<void> => clock.advance(11_000).then(() => void (traffic.visitors = 10));
  await clock.advance(5000);
  assert.equal(await update('e50b', {}, resume), 'completed');
});

/** Starts a site that has been updated to `image`, and whose tasks have then been crashing for 40 seconds. */
async function startOutage(t: TestContext, image: string): Promise<Site> {
  const started = await start(t, site(`${image}first`), 20);
  const { stack, clock, web, update } = started;
  const { cluster } = stack;
  assert.equal(await update(image), 'completed');
  await clock.advance(60_000);
  cluster.fate = ({ spec }) => (spec.container.image === image ? 'FAILED' : 'RUNNING');
  for (const { nodeId, status } of cluster.tasks(web().id).filter(isServing))
    cluster.agents.find((agent) => agent.nodeId === nodeId)?.containers.exit(status.containerId, 137);
  await clock.advance(40_000);
  return started;
}

for (const percent of [30, 100])
  test(`the repair of a release that is down is accepted with a warning if it fails ${percent}% of its requests`, async (t) => {
    const { web, update } = await startOutage(t, 'v2');
    assert.equal(await update(`e${percent}`), 'completed');
    assert.ok(web().update.warning?.includes(`(${percent}.0%) failed on the new version`));
  });

test('the repair of a release that is down may reject as many requests as that release once did', async (t) => {
  const { web, update } = await startOutage(t, 'r30');
  assert.equal(await update('r30b'), 'completed');
  assert.equal(web().update.warning, undefined);
});

test('the repair of a release that is down fails if it rejects its visitors', async (t) => {
  const { update } = await startOutage(t, 'v2');
  assert.match(await update('r80'), verdicts.r80);
});

test('a fix that has yet to serve a request does not pass the errors before it on to a rolling update', async (t) => {
  const { stack, web, update } = await start(t, site('v1', {}, oneByOne), 60);
  const broken = { requests: { requests: 200, errors: 60 }, periodMs: 17_000, specVersion: web().specVersion + 1 };
  const baseline = decode('ReleaseBaseline', encode('ReleaseBaseline', broken));
  await stack.cluster.store.update((tx) => tx.patch('SERVICE', web().id, { baseline }));
  assert.match(await update('e30'), /failed on the new version, and 0 of \d+ requests on the previous one/);
});

test('a canary that got no request is still judged by a whole sample after its trial', async (t) => {
  const canary = { 'tallship.domain.canary': '10%', 'tallship.domain.canary.duration': '2m' };
  const startFirst = { update: { order: 'START_FIRST' } } as const;
  const { stack, clock, web, traffic } = await start(t, site('v1', canary, startFirst), 4);
  traffic.visitors = 0;
  const number = await stack.submit({ desired: site('e30', canary, startFirst) });
  await stack.until(() => web().update.canary?.state === 'CANARY_RUNNING');
  await clock.advance(115_000);
  await stack.until(() => web().update.canary?.state !== 'CANARY_RUNNING');
  traffic.visitors = 4;
  assert.match((await stack.ended(number)).error?.message ?? '', /failed on the new version/);
});
