/** What `tsctl` reports when visitors get errors, and how soon. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { SimulatedCluster } from './cluster.ts';
import { runWithList } from './run-with-list.ts';
import { site, start } from './routed-site.ts';

const withRollback = ' --rollback-on-failure';
/** The timeout ends the time to start early, which keeps the tests short. */
const strict = `${withRollback} --timeout 30s`;

describe('a deploy with no release to compare with', { concurrency: 4 }, () => {
  /** Reports 8 requests every 5 seconds. The proxy answers with 503 until a task has run for `delayMs`; then the task fails `errors`. */
  function visit({ clock, store, stats }: SimulatedCluster, errors: number, delayMs = 0): void {
    const report = (): void => {
      const serviceId = store.view().byName('SERVICE', 'shop_web')?.id ?? '';
      const task = store
        .view()
        .tasksOfService(serviceId)
        .findLast(({ status }) => status.state === 'RUNNING' && clock.now() >= status.goodSinceMs + delayMs);
      const failed = task === undefined ? 8 : errors;
      const tasks = task === undefined ? {} : { [task.id]: { requests: 8, errors } };
      const requests = [{ serviceId, responses: [0, 8 - failed, 0, 0, failed], tasks }];
      stats.notify(decode('NodeReport', encode('NodeReport', { requests })));
      clock.after(5000, report);
    };
    clock.after(3000, report);
  }
  const warning = /^shop_web: (4 of 8|8 of 16|12 of 24) requests from visitors failed on the new tasks; /;

  for (const flags of ['', withRollback])
    it(`waits for the first report about its tasks, and warns of failed requests${flags}`, async (t) => {
      const { cluster, deploy } = await start(t);
      visit(cluster, 4, 5000);
      const { report, err } = await deploy({ web: site('v1') }, flags);
      assert.deepEqual([report.outcome, report.warnings?.length], ['deployed', 1]);
      assert.match(report.warnings[0], warning);
      assert.ok(err.includes(`warning: ${report.warnings[0]}`), err);
    });

  it('warns once if it gives an existing service its first domain', async (t) => {
    const { cluster, deploy } = await start(t);
    await deploy({ web: { image: 'v1' } });
    visit(cluster, 1, 5000);
    const { report, err } = await deploy({ web: site('v2') });
    assert.equal(report.warnings?.length, 1, err);
    assert.match(report.warnings[0], /^shop_web: .*\d+ of \d+ /);
  });

  it("does not count the proxy's own 503 responses, and waits only if there are visitors", async (t) => {
    for (const isVisited of [true, false]) {
      const { cluster, deploy } = await start(t);
      if (isVisited) visit(cluster, 0, 5000);
      assert.equal((await deploy({ web: site('v1') })).report.warnings, undefined);
      const { createdAtMs, updatedAtMs } = cluster.store.view().list('DEPLOYMENT')[0] ?? assert.fail();
      const seconds = (updatedAtMs - createdAtMs) / 1000;
      assert.ok(isVisited ? seconds >= 11 && seconds < 14 : seconds < 8, `${seconds} s`);
    }
  });
});

describe('a domain that did not work before', { concurrency: 4 }, () => {
  const second = { 'tallship.domain': 'shop.test shop.test/broken' };

  for (const [route, web] of [
    ['shop.test', site('errors')],
    ['shop.test/broken', site('v1', second)],
  ] as const) {
    it(`${route} is named in the last line and in the JSON`, async (t) => {
      const { last, report } = await (await start(t)).deploy({ web });
      assert.equal(last, `warning: visitors of ${route} get errors; see \`tsctl ingress ls\``);
      assert.deepEqual(report.failingRoutes, [{ route, service: 'shop_web', error: 'HTTP 500' }]);
    });

    it(`${route} fails a first deploy with --rollback-on-failure, and its repetition`, async (t) => {
      const { deploy } = await start(t);
      for (let attempts = 0; attempts < 2; attempts += 1) {
        const { outcome, error } = (await deploy({ web }, strict, 1)).report;
        assert.deepEqual([outcome, error], ['failed', `shop_web: ${route} is down: HTTP 500`]);
      }
    });
  }

  it('has time to start, and may be scaled to 0', async (t) => {
    const { deploy } = await start(t);
    assert.equal((await deploy({ web: site('slow') }, withRollback)).report.failingRoutes, undefined);
    await deploy({ web: site('slow', {}, { deploy: { replicas: 0 } }) }, strict);
  });

  it('is rolled back if the deploy added it, but never past a deploy that was accepted with it', async (t) => {
    const { deploy, image } = await start(t);
    const admin = (name: string): object => site(name, { 'tallship.domain': 'admin.test' });
    await deploy({ web: site('v1') }, strict);
    await deploy({ web: site('v2'), admin: admin('errors') }, strict, 6);
    assert.equal(image(), 'v1');
    await deploy({ web: site('v2'), admin: admin('errors') });
    for (const name of ['errors2', 'errors3']) await deploy({ web: site('v3'), admin: admin(name) }, strict, 1);
    assert.equal(image(), 'v3');
    await deploy({ web: site('v3'), admin: admin('v3') }, strict);
  });

  it('fails with --rollback-on-failure if no proxy can serve it', async (t) => {
    const { deploy, proxy } = await start(t);
    proxy.error = 'port 80 is in use';
    assert.match((await deploy({ web: site('v1') }, strict, 1)).report.error, /not known to work: port 80 is in use/);
    const { report } = await (await start(t, { hasProxy: false })).deploy({ web: site('v1') }, strict, 1);
    assert.deepEqual([report.outcome, report.failingRoutes.length], ['failed', 1]);
  });
});

describe('a change of only the labels', { concurrency: 4 }, () => {
  const setPort = (port: number): string => `service update --label-add tallship.domain.port=${port} shop_web`;

  it('fails at once if it breaks the domain, and its correction succeeds', async (t) => {
    const { deploy, run, web } = await start(t);
    await deploy({ web: site('v1') });
    for (const port of [8080, 8081]) {
      const { err, seconds } = await run(setPort(port), 1);
      assert.match(err, /update paused: .*shop.test: connection refused/);
      assert.ok(seconds < 30, `${seconds} s`);
    }
    assert.equal(web().previousSpec?.labels['tallship.domain.port'], '80');
    await run(setPort(80), 0);
    assert.deepEqual([web().update.state, web().baseline], ['UPDATE_COMPLETED', undefined]);
  });

  it('fails a deploy that takes a working domain down, also within a short timeout', async (t) => {
    const { deploy, run } = await start(t);
    const more = { deploy: { update_config: { monitor: '1s' } } };
    await deploy({ web: site('v1', {}, more) });
    const services = { web: site('v1', { 'tallship.domain.port': '81' }, more) };
    const { err } = await run('stack deploy --no-resolve-image --timeout 5s -c - shop', 1, { services });
    assert.match(err, /shop.test is down: connection refused/);
    await run('stack rm shop', 0);
  });

  it('follows failure_action', async (t) => {
    const { deploy, run, web } = await start(t);
    await deploy({ web: site('v1', {}, { deploy: { update_config: { failure_action: 'rollback' } } }) });
    assert.match((await run(setPort(8080), 1)).err, /rolled back .*connection refused/);
    assert.equal(web().spec.labels['tallship.domain.port'], '80');
  });

  it('passes if the domain was down before', async (t) => {
    const { deploy, run } = await start(t);
    await deploy({ web: site('errors') });
    for (const label of ['tallship.domain.port=8080', 'tallship.domain=other.test'])
      assert.match((await run(`service update --label-add ${label} shop_web`, 0)).last ?? '', /get errors/);
  });
});

describe('a release whose tasks are overdue', { concurrency: 4 }, () => {
  const healthcheck = { test: 'true', interval: '1s', start_period: '2m' };
  const release = (image: string, version: string, more: object = {}): object => ({
    web: site(image, {}, more),
    other: { image: version },
  });
  for (const [what, more, isEarly] of [
    ['with one replica', {}, true],
    ['with three replicas', { deploy: { replicas: 3, update_config: { parallelism: 1 } } }, true],
    ['with a start period', { healthcheck }, false],
    ['whose dependency has restarted too', { depends_on: ['other'] }, false],
  ] as const)
    it(`${what} is rolled back ${isEarly ? 'early' : 'only after 90 seconds'}`, async (t) => {
      const { deploy, image } = await start(t);
      await deploy(release('v1', 'v1', more));
      const { seconds } = await deploy(release('overdue', 'v2', more), withRollback, 6);
      assert.deepEqual([seconds < 90, image()], [isEarly, 'v1'], `${seconds} s`);
    });
});

describe('--rollback-on-failure does not fail a first deploy', { concurrency: 4 }, () => {
  it('whose domain has no certificate, on agents of version 0.3.0', async (t) => {
    const { deploy, proxy } = await start(t);
    proxy.isOld = true;
    const { report } = await deploy({ web: site('v1', { 'tallship.domain.https': 'redirect' }) }, strict);
    assert.deepEqual(
      [report.outcome, report.urls, report.failingRoutes],
      ['deployed', ['http://shop.test'], undefined],
    );
  });

  it('whose domain has a password', async (t) => {
    const { cluster, run } = await start(t);
    await cluster.store.update(
      (tx) => void tx.create('SECRET', { spec: { name: 'logins', data: Buffer.from('ann:secret') } }),
    );
    const services = { web: site('v1', { 'tallship.domain.password': 'logins' }) };
    const file = { services, secrets: { logins: { external: true } } };
    assert.doesNotMatch((await run(`stack deploy --no-resolve-image${strict} -c - shop`, 0, file)).err, /get errors/);
  });

  it('of a service that only publishes a TCP port, or is scaled to 0, while no proxy works', async (t) => {
    const { deploy, proxy } = await start(t);
    proxy.error = 'HAProxy is not installed';
    const services = { db: { image: 'v1', ports: ['5432:5432'] }, web: site('v1', {}, { deploy: { replicas: 0 } }) };
    assert.equal((await deploy(services, strict)).report.outcome, 'deployed');
  });

  it('whose app is still starting when a leader that checks no new domain accepts it', async (t) => {
    const { deploy } = await start(t, { version: 3 });
    assert.equal((await deploy({ web: site('slow') }, withRollback)).report.failingRoutes, undefined);
  });

  it('of an app that answers with errors behind the maintenance page', async (t) => {
    const { deploy, run } = await start(t);
    await deploy({ web: site('errors', {}, { deploy: { replicas: 0 } }) }, strict);
    await run('ingress maintenance on shop.test', 0);
    assert.equal((await deploy({ web: site('errors') }, strict)).report.failingRoutes, undefined);
  });
});

describe('the target of a rollback', { concurrency: 4 }, () => {
  it('is a revision whose domain began to work after its deploy', async (t) => {
    const { cluster, deploy, run, proxy, image } = await start(t);
    const history = async (): Promise<string> => (await run('stack history --format {{.Status}} shop', 0)).out;
    const pass = (): Promise<void> => cluster.clock.advance(90_000);
    await deploy({ web: site('errors') });
    await pass();
    assert.equal(await history(), 'unverified\n');
    proxy.isMigrated = true;
    await pass();
    assert.equal(await history(), 'healthy\n');
    const { err } = await run('stack deploy --no-resolve-image -c - shop', 1, { services: { web: site('bad') } });
    assert.match(err, /to roll back, run: tsctl stack rollback shop 1/);
    await run('stack rollback shop', 0);
    assert.equal(image(), 'errors');
  });

  it('is not suggested by stack status if no revision has worked', async (t) => {
    const { cluster, deploy, run } = await start(t);
    await deploy({ web: site('errors') });
    await deploy({ web: site('bad') }, '', 1);
    assert.match((await run('stack rollback shop', 1)).err, /no earlier revision that worked/);
    const [{ next }] = JSON.parse((await runWithList(cluster, 'stack status -o json shop')).out);
    assert.match(next, /^tsctl service logs/);
  });

  const broken = {
    'an update that paused': 'service update --no-resolve-image --image overdue shop_web',
    'a deploy that failed': 'stack deploy --no-resolve-image -c - shop',
  };
  for (const [what, line] of Object.entries(broken))
    it(`is not the image of ${what} because it answered 500`, async (t) => {
      const { deploy, run, image } = await start(t);
      await deploy({ web: site('v1') });
      await run(line, 1, { services: { web: site('overdue') } });
      await run('service update --no-resolve-image --image v2 shop_web', 0);
      await run('service rollback shop_web', 0);
      assert.equal(image(), 'v1');
    });

  it('is the image of a failed deploy once its repetition has succeeded', async (t) => {
    const { deploy, run, proxy, web } = await start(t);
    await deploy({ web: site('v1') });
    await deploy({ web: site('overdue') }, '', 1);
    proxy.isMigrated = true;
    await deploy({ web: site('overdue') });
    await run('service update --no-resolve-image --image v2 shop_web', 0);
    assert.equal(web().previousSpec?.task.container.image, 'overdue');
  });
});

describe('other commands', { concurrency: 4 }, () => {
  it('status lists a second route that ingress ls shows as down', async (t) => {
    const { cluster, deploy, run } = await start(t);
    await deploy({ web: site('v1', { 'tallship.domain': 'shop.test shop.test/broken' }) });
    const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
    const listed = async (): Promise<string[]> => {
      await cluster.clock.advance(20_000);
      return notified.problems().map(({ title, cause }) => `${title}: ${cause}`);
    };
    assert.deepEqual(await listed(), []);
    const { nodeId, status } = cluster.proxies?.()[0] ?? assert.fail();
    notified.reportProxy(nodeId, status);
    assert.deepEqual(await listed(), ['shop.test/broken is down: HTTP 500']);
    assert.match((await run('ingress ls', 0)).out, /shop.test\/broken .* down/);
    notified.reportProxy(nodeId, {});
    assert.deepEqual(await listed(), []);
  });

  it('stack wait warns of a domain that is down, but not after a stop', async (t) => {
    const { deploy, run } = await start(t);
    await deploy({ web: site('errors') }, ' --detach');
    const { out, last } = await run('stack wait -o json shop', 0);
    assert.equal(last, 'warning: visitors of shop.test get errors; see `tsctl ingress ls`');
    assert.deepEqual(JSON.parse(out).failingRoutes, [{ route: 'shop.test', service: 'shop_web', error: 'HTTP 500' }]);
    await run('stack stop -p shop', 0);
    assert.doesNotMatch((await run('stack wait shop', 0)).err, /warning/);
  });

  it('a deploy that leaves a service rolling back names the command that shows the end', async (t) => {
    const { deploy, run } = await start(t);
    const more = { deploy: { update_config: { failure_action: 'rollback' } } };
    await deploy({ web: site('v1', {}, more) });
    const { err } = await deploy({ web: site('errors', {}, more) }, ' --timeout 30s', 1);
    assert.match(err, /to see how the rollback ends, run: tsctl stack status shop\n/);
    assert.match((await run('stack status shop', 0)).out, /^web /m);
  });

  it('stack status does not call a rejected release healthy', async (t) => {
    const { deploy, run, proxy } = await start(t);
    const row = async () => JSON.parse((await run('stack status -o json shop', 0)).out)[0];
    await deploy({ web: site('v1') });
    await deploy({ web: site('errors') }, ' --timeout 30s', 1);
    proxy.isMigrated = true;
    assert.partialDeepStrictEqual(await row(), {
      health: 'degraded',
      cause: 'its deploy failed because visitors got errors',
    });
    await deploy({ web: site('errors') });
    assert.partialDeepStrictEqual(await row(), { health: 'running', cause: '' });
  });

  it('a restart hides neither a failed deploy nor a domain that is down', async (t) => {
    const { deploy, run } = await start(t);
    await deploy({ web: site('v1') });
    await deploy({ web: site('errors') }, ' --timeout 30s', 1);
    const down = /warning: visitors of shop.test get errors/;
    assert.match((await run('stack restart -p shop', 0)).err, down);
    const { out, err } = await run('stack wait -o json shop', 1);
    assert.match(err, down);
    assert.deepEqual([JSON.parse(out).outcome, JSON.parse(out).failingRoutes.length], ['failed', 1]);
    await deploy({ web: site('v1') });
    await run('stack restart -p shop', 0);
    await run('stack wait shop', 0);
  });

  it('stack wait fails a deploy with --rollback-on-failure if no node runs a proxy', async (t) => {
    const { deploy, run } = await start(t, { hasProxy: false });
    await deploy({ web: site('v1') }, ' --detach');
    await run('stack wait shop', 0);
    await deploy({ web: site('v2') }, strict, 1);
    const { outcome, failingRoutes } = JSON.parse((await run('stack wait -o json shop', 1)).out);
    assert.deepEqual([outcome, failingRoutes.length], ['failed', 1]);
  });

  for (const line of ['stack rollback shop', 'service rollback shop_web'])
    it(`${line} ends only when the proxies have the restored routes`, async (t) => {
      const { deploy, run, proxy } = await start(t);
      for (const image of ['v1', 'v2']) await deploy({ web: site(image) });
      proxy.stalePolls = 3;
      await run(line, 0);
      assert.equal(proxy.stalePolls, 0);
    });

  it('an automatic rollback ends only when the proxies have the restored routes', async (t) => {
    const { deploy, proxy } = await start(t);
    await deploy({ web: site('v1') });
    proxy.stalePolls = 3;
    await deploy({ web: site('errors') }, strict, 6);
    assert.equal(proxy.stalePolls, 0);
  });

  it('an automatic rollback ends only when the proxies have a domain that the deploy had removed', async (t) => {
    const { deploy, run, proxy } = await start(t);
    await deploy({ web: site('v1') });
    proxy.stalePolls = 3;
    await deploy({ web: { image: 'bad' } }, strict, 6);
    assert.equal(proxy.stalePolls, 0);
    proxy.stalePolls = 3;
    await run('stack wait shop', 6);
    assert.equal(proxy.stalePolls, 0);
  });

  it('a service follows its failure_action if the stack has no revision to return to', async (t) => {
    const { deploy, web } = await start(t);
    const policy = { deploy: { update_config: { failure_action: 'rollback' } } };
    await deploy({ web: site('v1', {}, policy), worker: { image: 'bad' } }, '', 1);
    const { err, report } = await deploy({ web: site('v1', { 'tallship.domain.port': '8080' }, policy) }, strict, 1);
    assert.equal(report.outcome, 'failed');
    assert.match(err, /shop_web is being rolled back[^]*stack shop is not rolled back/);
    assert.doesNotMatch(JSON.stringify(web().spec), /8080/);
  });

  it('a deploy says why it waits for a domain', async (t) => {
    const { deploy } = await start(t);
    await deploy({ web: site('v1') });
    // The cluster's clock runs fifty times as fast as tsctl's, so a busy machine could miss a shorter wait.
    const { err } = await deploy({ web: site('errors') }, ' --timeout 80s', 1);
    assert.equal(
      err.match(/^waiting in case the app is still starting: shop_web: shop.test .*HTTP 500/gm)?.length,
      1,
      err,
    );
  });

  it('an update says why it waits for a domain', async (t) => {
    const { deploy, run } = await start(t);
    await deploy({ web: site('v1') });
    const { err } = await run('service update --no-resolve-image --image overdue shop_web', 1);
    assert.match(err, /^shop_web: 1\/1 running; waiting in case the app is still starting: shop.test: .*HTTP 500/m);
  });

  it('a deploy and an update end with a warning if they accept clearly more 4xx responses', async (t) => {
    const { cluster, deploy, run, web } = await start(t);
    await deploy({ web: site('v1') });
    // A scanner finds each new release, and goes away once the deploy has ended.
    const report = (): void => {
      const { id, specVersion } = cluster.tasks(web().id).findLast(({ status }) => status.healthy) ?? {};
      const rejected = web().baseline !== undefined && specVersion === web().specVersion ? 50 : 0;
      const tasks = id === undefined ? {} : { [id]: { requests: 25 + rejected, errors: 0, rejected } };
      const requests = [{ serviceId: web().id, responses: [0, 25, 0, rejected, 0], tasks }];
      cluster.stats.notify(decode('NodeReport', encode('NodeReport', { requests })));
      cluster.clock.after(5000, report);
    };
    report();
    await cluster.clock.advance(30_000);
    const deployed = await deploy({ web: site('v2') });
    const warning =
      /\nwarning: (shop_web: \d+ of \d+ requests got a 4xx .* accepted, .*`tsctl service logs .*)\n(http:.*\n)?$/;
    assert.deepEqual(deployed.report.warnings, [warning.exec(deployed.err)?.[1] ?? assert.fail(deployed.err)]);
    await cluster.clock.advance(130_000);
    assert.match((await run('service update --no-resolve-image --image v3 shop_web', 0)).err, warning);
  });

  /** Reports three requests to each task every 5 seconds. Those to the image `flaky` fail. */
  async function startVisited(t: TestContext, replicas: number): ReturnType<typeof start> {
    const started = await start(t);
    const { cluster, deploy, web } = started;
    await deploy({ web: site('v1', {}, { deploy: { replicas } }) });
    const report = (): void => {
      const serving = cluster.tasks(web().id).filter(({ status }) => status.state === 'RUNNING');
      const counts = serving.map(({ id, spec }) => [
        id,
        { requests: 3, errors: spec.container.image === 'flaky' ? 3 : 0 },
      ]);
      const requests = [{ serviceId: web().id, responses: [0, 3 * serving.length], tasks: Object.fromEntries(counts) }];
      cluster.stats.notify(decode('NodeReport', encode('NodeReport', { requests })));
      cluster.clock.after(5000, report);
    };
    report();
    await cluster.clock.advance(30_000);
    return started;
  }

  it('no timeout fails a release while it waits for requests that raise no doubt', async (t) => {
    const { deploy, run, image } = await startVisited(t, 2);
    const deployed = await deploy({ web: site('v2', {}, { deploy: { replicas: 2 } }) }, strict);
    const updated = await run('service update --no-resolve-image --image v3 --timeout 30s shop_web', 0);
    assert.deepEqual([deployed.seconds > 50, updated.seconds > 50, image()], [true, true, 'v3']);
  });

  it('a release watch of 0 neither waits for requests nor judges them', async (t) => {
    const { cluster, deploy } = await startVisited(t, 1);
    const { spec } = cluster.store.view().cluster() ?? assert.fail();
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { spec: { ...spec, releaseWatchMs: 0 } }));
    const { report, seconds } = await deploy({ web: site('flaky') }, withRollback);
    assert.deepEqual([report.outcome, report.warnings], ['deployed', undefined]);
    assert.ok(seconds < 30, `${seconds} s`);
  });

  it('an update fails if another client replaces its image', async (t) => {
    const { cluster, deploy, run, image } = await start(t);
    await deploy({ web: site('v1') });
    const first = run('service update --no-resolve-image --image slow shop_web', 1);
    while (image() !== 'slow') await cluster.clock.advance(500);
    await run('service update --no-resolve-image --image v3 shop_web', 0);
    assert.match((await first).err, /shop_web was changed by another client during the update, and runs v3/);
  });

  for (const [other, status] of [
    ['--env-add MODE=b', 1],
    ['--env-add OTHER=b', 0],
  ] as const)
    it(`an update of MODE exits with ${status} if another client runs ${other}`, async (t) => {
      const { cluster, deploy, run, web } = await start(t);
      await deploy({ web: site('v1') });
      const { specVersion } = web();
      const first = run('service update --force --update-monitor 60s --env-add MODE=a shop_web', status);
      while (web().specVersion === specVersion) await cluster.clock.advance(500);
      await run(`service update --force ${other} shop_web`, 0);
      assert.equal(
        /another client during the update, which overwrote task.container.env\n/.test((await first).err),
        status === 1,
      );
    });

  const tolerant = 'service update --no-resolve-image --update-failure-action continue';

  it('an update that continues after failures fails if its domain is down', async (t) => {
    const { deploy, run } = await start(t);
    await deploy({ web: site('v1') });
    const { last } = await run(`${tolerant} --image overdue shop_web`, 1);
    assert.match(last ?? '', /a domain of shop_web is down: update completed; 1 of 1 tasks failed: .*HTTP 500/);
  });

  for (const [crashes, status] of [
    [1, 0],
    [Infinity, 1],
  ] as const)
    it(`an update that continues exits with ${status} if ${crashes} tasks crash after 4 seconds`, async (t) => {
      const { cluster, deploy, run } = await start(t);
      await deploy({ web: { image: 'v1' } });
      const { store, clock } = cluster;
      const crashed = new Set<string>();
      const crash = (): void => {
        for (const host of cluster.agents)
          for (const {
            id,
            spec,
            status: { containerId },
          } of host.running()) {
            const { goodSinceMs = 0 } = { ...store.view().get('TASK', id)?.status };
            const isDue = spec.container.image === 'v2' && goodSinceMs !== 0 && clock.now() - goodSinceMs >= 4000;
            if (!isDue || crashed.has(id) || crashed.size >= crashes) continue;
            crashed.add(id);
            host.containers.exit(containerId, 1);
          }
        clock.after(250, crash);
      };
      crash();
      const { err } = await run(`${tolerant} --image v2 shop_web`, status);
      assert.match(
        err,
        status === 0 ? /warning: shop_web: update completed; 1 of 1 tasks failed/ : /task shop_web.1 .* failed/,
      );
    });

  it('an update gives a task with a short start period 90 seconds while old tasks serve', async (t) => {
    const { deploy, image } = await start(t);
    const healthcheck = { test: 'true', interval: '1s', start_period: '5s' };
    const more = { healthcheck, deploy: { replicas: 2, update_config: { parallelism: 1 } } };
    await deploy({ web: site('v1', {}, more) });
    await deploy({ web: site('slow-once', {}, more) }, withRollback);
    assert.equal(image(), 'slow-once');
  });
});
