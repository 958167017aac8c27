import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { judgePort } from '../../../agent/worker/port-wait.ts';
import { faultStatus } from '../../../agent/worker/run-status.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { timelineOf } from '../../../manager/api/health/timeline.ts';
import { maintenanceNotes } from '../../../manager/health/index.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { ingressOverview } from '../../../manager/routes/index.ts';
import type { Transaction } from '../../../manager/store/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsId } from '../../../proto/model/routes/ingress-settings.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import { chain, labels, service, Stack } from './stack.ts';

/** A private authority certifies any name. The simulation does not contact it. */
const directory = 'https://ca.test/';
const listedWithinMs = 30_000;

function site(image: string, more: ServiceSpecInput = {}): ServiceSpecInput {
  const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80' };
  return { ...service('web', image, { network: 'net' }), labels: { ...labels, ...domain }, ...more };
}

/** A healthy cluster that serves `shop.test`. */
const noFindings = {
  faults: [],
  suspects: [],
  servedRoutes: [],
  flaws: [],
  drops: [],
  newTaskIds: [],
  probeRequestIds: [],
};

async function start(t: TestContext) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  // The agents describe themselves to a new leader.
  await cluster.abdicate();
  cluster.lead();
  await cluster.clock.advance(5000);
  await cluster.store.update((tx) =>
    tx.put('INGRESS_SETTINGS', { id: ingressSettingsId, spec: { acmeDirectory: directory } }),
  );
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  await stack.deploy(chain(site('v1')));
  const { id } = cluster.store.view().byName('SERVICE', 'web') ?? assert.fail();
  const [first = '', second = ''] = cluster.agents.map(({ nodeId }) => nodeId);
  const change = (apply: (tx: Transaction) => unknown): Promise<unknown> =>
    cluster.store.update((tx) => void apply(tx));
  const reportTask = (nodeId: string, reason: string, isUnreachable = false, routes = ['shop.test']): void => {
    const faults = cluster
      .tasks(id)
      .map((task) => ({ taskId: task.id, routes, reason, isUnreachable, failedRequests: 0 }));
    notified.reportProxy(nodeId, { tasks: { ...noFindings, faults } });
  };
  const reportErrors = (nodeId: string, list: 'faults' | 'suspects', failedRequests: number): void => {
    const fault = { routes: ['shop.test'], reason: 'errors', isUnreachable: false, failedRequests };
    const faults = cluster.tasks(id).map((task) => ({ ...fault, taskId: task.id }));
    notified.reportProxy(nodeId, { tasks: { ...noFindings, [list]: faults } });
  };
  const lines = (): string =>
    notified
      .problems()
      .map(({ kind, title, cause }) => `${kind}: ${title}: ${cause}`)
      .join('\n');
  const attach = (): ReturnType<typeof attachCli> =>
    attachCli(cluster, { Notifications: notificationsService(cluster.store, () => notified.detector) });
  return { stack, cluster, notified, id, first, second, change, reportTask, reportErrors, lines, attach };
}

type Site = Awaited<ReturnType<typeof start>>;

const faults: Record<string, readonly [plant: (site: Site) => unknown, listed: RegExp]> = {
  'a crash loop': [
    async ({ cluster, id }) => {
      await cluster.update(id, (spec) => ({ ...spec, replicas: 0 }));
      await cluster.clock.advance(2000);
      await cluster.update(id, () => site('bad'));
    },
    /^crash-loop: service web keeps failing, so shop.test is down: a task failed 3 or more times.*$/,
  ],
  'a password whose secret is missing': [
    ({ cluster, id }) =>
      cluster.update(id, (spec) => ({ ...spec, labels: { ...spec.labels, 'tallship.domain.password': 'users' } })),
    /^domain-failing: shop.test is down: secret users.* does not exist.*$/,
  ],
  'a task that no node takes': [
    ({ cluster }) => cluster.create({ name: 'db', replicas: 1, task: { placement: { constraints: ['node.id==x'] } } }),
    /^tasks-failing: service db has 0 of 1 tasks ready: no suitable node.*$/,
  ],
  'a failed job': [
    ({ cluster }) =>
      cluster.create({
        name: 'job',
        mode: 'REPLICATED_JOB',
        replicas: 1,
        task: { container: { image: 'bad' }, restart: { condition: 'RESTART_NONE' } },
      }),
    /^tasks-failing: job job has failed: .+$/,
  ],
  'an image that never arrives': [
    async ({ cluster, id, change }) => {
      const [task = assert.fail()] = cluster.tasks(id);
      await cluster.update(id, (spec) => ({ ...spec, replicas: 0 }));
      await cluster.clock.advance(5000);
      await cluster.abdicate();
      await cluster.update(id, (spec) => ({ ...spec, replicas: 1 }));
      await change((tx) => tx.create('TASK', { ...task, id: 'pulling', status: { state: 'PREPARING' } }));
    },
    /^domain-failing: shop.test is down: 0 of 1 tasks are ready.*$/,
  ],
  'no replicas': [
    ({ cluster, id }) => cluster.update(id, (spec) => ({ ...spec, replicas: 0 })),
    /^domain-failing: shop.test is down: the service has no tasks$/,
  ],
  'a node that is down': [({ cluster }) => cluster.agents[0]?.powerOff(), /^node-down: node node1 is down: .+$/],
  'a missing HAProxy': [
    ({ notified, first }) => notified.reportProxy(first, { error: 'HAProxy is not installed' }),
    /^proxy-failed: the proxy of node node1 fails: HAProxy is not installed$/,
  ],
  'a service that the proxy refuses': [
    ({ notified, first, id }) => notified.reportProxy(first, { refused: { [id]: 'the network is full' } }),
    /^domain-failing: shop.test is down: the proxy refused the service: the network is full$/,
  ],
  'no ingress node': [
    ({ change }) =>
      change((tx) => tx.put('INGRESS_SETTINGS', { id: ingressSettingsId, spec: { constraints: ['node.id==x'] } })),
    /^proxy-failed: no node serves the domains: no node meets the constraints.*$/,
  ],
  'a task that one proxy cannot reach': [
    ({ reportTask, second }) => reportTask(second, 'timed out', true),
    /^domain-failing: shop.test is failing in part: timed out \(seen from node2\)$/,
  ],
  'a blocked task among others that serve': [
    async ({ cluster, notified, id, second }) => {
      await cluster.update(id, (spec) => ({ ...spec, replicas: 3 }));
      await cluster.clock.advance(5000);
      const fault = { routes: ['shop.test'], reason: 'timed out', isUnreachable: true, failedRequests: 0 };
      const faults = [{ ...fault, taskId: cluster.tasks(id)[0]?.id ?? '' }];
      notified.reportProxy(second, { tasks: { ...noFindings, faults, servedRoutes: ['shop.test'] } });
    },
    /^domain-failing: shop.test is failing in part: 1 of 3 tasks fail, .*: timed out \(seen from node2\)$/,
  ],
  'a site whose few visitors all get errors': [
    ({ reportErrors, first, second }) => [first, second].map((nodeId) => reportErrors(nodeId, 'suspects', 3)),
    /^domain-failing: shop.test is down: errors$/,
  ],
  'several tasks that all fail': [
    async ({ cluster, id, reportTask, first }) => {
      await cluster.update(id, (spec) => ({ ...spec, replicas: 2 }));
      await cluster.clock.advance(10_000);
      reportTask(first, 'the task responds with HTTP 500');
    },
    /^domain-failing: shop.test is down: every task responds with HTTP 500$/,
  ],
  'a client that gets errors while another proxy serves visitors': [
    ({ reportErrors, notified, first, second }) => {
      reportErrors(first, 'faults', 5);
      notified.reportProxy(second, { tasks: { ...noFindings, servedRoutes: ['shop.test'] } });
    },
    /^domain-failing: shop.test is failing in part: errors$/,
  ],
  'a certificate that is refused': [
    ({ change }) => change((tx) => tx.put('ISSUANCE', { id: 'shop.test', directory, error: 'rate limited' })),
    /^certificate-failed: the certificate of shop.test cannot be obtained: rate limited$/,
  ],
  'a certificate that expires': [
    ({ change, cluster }) =>
      change((tx) =>
        tx.put('CERTIFICATE', {
          id: 'acme/shop.test',
          names: ['shop.test'],
          expiresAtMs: cluster.clock.now() + 15_000,
        }),
      ),
    /^certificate-expiring: the certificate shop.test expired at .*$/,
  ],
  'a floating IP without a holder': [
    ({ change }) => change((tx) => tx.put('FLOATING_IP', { id: '192.0.2.50' })),
    /^floating-ip-down: no node holds floating IP 192.0.2.50: .+$/,
  ],
  'an unavailable volume': [
    ({ change, cluster }) =>
      cluster.abdicate().then(() =>
        change((tx) => {
          tx.put('VOLUME_SETTINGS', { id: 'data', labels: { 'tallship.copies': '2' } });
          tx.put('REPLICATION', { id: 'data', ownerLostAtMs: tx.nowMs });
        }),
      ),
    /^volume-unavailable: volume data is unavailable: .+$/,
  ],
};

for (const [name, [plant, listed]] of Object.entries(faults))
  test(`${name} is the one problem within 30 s, and stays so`, async (t) => {
    const started = await start(t);
    await plant(started);
    await started.cluster.clock.advance(listedWithinMs);
    for (let checks = 0; checks < 6; checks += 1) {
      assert.match(started.lines(), listed);
      await started.cluster.clock.advance(10_000);
    }
  });

test('deploys, scaling, a completed job, a stop and an election list nothing at any time', async (t) => {
  const { stack, cluster, notified, id, change, lines } = await start(t);
  const wait = async (): Promise<void> => {
    const endMs = cluster.clock.now() + 25_000;
    await stack.until(() => cluster.clock.now() >= endMs);
  };
  stack.onTick = () => assert.equal(lines(), '');
  cluster.fate = ({ spec }) => (spec.container.image === 'job' ? 'COMPLETE' : 'RUNNING');
  for (const order of ['START_FIRST', 'STOP_FIRST'] as const)
    await stack.deploy(chain(site(order.toLowerCase(), { replicas: 3, update: { order } })));
  const renamed = site('renamed', { update: { monitorMs: 25_000 } });
  await stack.deploy(chain({ ...renamed, labels: { ...renamed.labels, 'tallship.domain': 'new.test' } }));
  await cluster.create({ name: 'job', mode: 'REPLICATED_JOB', replicas: 1, task: { container: { image: 'job' } } });
  await cluster.update(id, (spec) => ({ ...spec, replicas: 1 }));
  await notified.elect();
  await wait();
  await change((tx) => tx.patch('SERVICE', id, { stopped: true }));
  await wait();
  assert.deepEqual(notified.payloads(), []);
});

test('occasional errors list nothing', async (t) => {
  const { cluster, notified, first, second, reportErrors, lines } = await start(t);
  reportErrors(first, 'suspects', 1);
  await cluster.clock.advance(listedWithinMs);
  assert.equal(lines(), '');
  notified.reportProxy(second, { tasks: { ...noFindings, servedRoutes: ['shop.test'] } });
  for (const { nodeId } of cluster.agents) if (nodeId !== second) reportErrors(nodeId, 'suspects', 4);
  await cluster.clock.advance(listedWithinMs);
  assert.equal(lines(), '');
});

test('a failing domain reaches the targets and every command, and ends with its tasks', async (t) => {
  const { stack, notified, first, reportTask, attach } = await start(t);
  reportTask(first, 'the task responds with HTTP 500');
  await notified.expect(30_000, ['started domain-failing web']);
  const cli = await attach();
  const [text, json, ofStack] = [
    await cli.tsctl('status'),
    await cli.tsctl('status --format json'),
    await cli.tsctl('stack status s'),
  ];
  await cli.stop();
  assert.deepEqual([text.code, json.code, JSON.parse(json.out).Kind], [1, 1, 'domain-failing']);
  assert.match(
    text.out,
    /^✗ shop.test is down \(.* ago\)\n {2}the task responds with HTTP 500\n {2}run: tsctl service logs --tail 50 web\n\n1 problem found.\n$/,
  );
  assert.match(ofStack.out, /^web +1\/1 +unhealthy [^]*shop.test is down: the task responds with HTTP 500/m);
  assert.deepEqual([notified.problems('s').length, notified.problems('other').length], [1, 0]);
  await stack.deploy(chain(site('v2')));
  await notified.expectListed(0, []);
  await notified.expect(31_000, ['ended domain-failing web']);
});

test('after an election, status waits for the proxies instead of finding no problems', async (t) => {
  const { notified, first, reportTask, attach } = await start(t);
  await notified.elect();
  const cli = await attach();
  const [status] = await Promise.all([
    cli.tsctl('status'),
    notified.asked.promise.then(() => reportTask(first, 'the task responds with HTTP 500')),
  ]);
  await cli.stop();
  assert.match(`${status.code} ${status.out}`, /^1 ✗ shop.test is down/);
});

test('the list is incomplete until every node has reported to the new leader, and its faults are listed', async (t) => {
  const { cluster, notified, first, second } = await start(t);
  const nodeIds = cluster.agents.map(({ nodeId }) => nodeId);
  const gapAfter = async (durationMs: number): Promise<string> => {
    await cluster.clock.advance(durationMs);
    return notified.gap();
  };
  const reportLinks = (state: string): void => {
    for (const nodeId of nodeIds) {
      const paths = nodeId === first ? [{ peerNodeId: second, state }] : [];
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId, paths })));
    }
  };
  for (const state of ['up', 'down']) {
    await notified.elect();
    for (const nodeId of nodeIds) notified.reportProxy(nodeId, {});
    assert.match(await gapAfter(5000), /^node node1 .*not reported/);
    reportLinks(state);
    assert.match(await gapAfter(0), state === 'up' ? /^$/ : /confirming/);
  }
  await notified.expectListed(10_000, ['link-down node1,node2']);
  assert.equal(notified.gap(), '');
  // Link reports need the event bus, so they are not awaited for ever. A proxy's status is.
  await notified.elect();
  assert.match(await gapAfter(60_000), /not reported/);
  for (const nodeId of nodeIds) notified.reportProxy(nodeId, {});
  assert.equal(await gapAfter(0), '');
});

test('a route that only the old version has is a problem once a failed deploy has replaced its tasks', async (t) => {
  const { stack, cluster, notified, lines } = await start(t);
  const renamed = site('v2');
  renamed.labels = { ...renamed.labels, 'tallship.domain': 'new.test' };
  await stack.deploy(chain(renamed, service('db', 'bad')));
  await cluster.clock.advance(listedWithinMs);
  assert.match(lines(), /^domain-failing: shop.test is down: no task of the old version is ready/m);
  await stack.deploy(chain(renamed, service('db', 'v1')));
  await notified.expectListed(listedWithinMs, []);
});

test('a domain in maintenance needs no tasks, and both status commands remind of it', async (t) => {
  const { cluster, notified, id, change, attach } = await start(t);
  await cluster.update(id, (spec) => ({ ...spec, replicas: 0 }));
  await notified.expectListed(listedWithinMs, ['domain-failing web']);
  await change((tx) =>
    tx.patch('INGRESS_SETTINGS', ingressSettingsId, { maintenance: [{ host: 'shop.test', path: '', page: '' }] }),
  );
  await notified.expectListed(0, []);
  const [route] = ingressOverview(cluster.store.view(), [], cluster.clock.now()).routes;
  assert.match(`${route?.health}: ${route?.error}`, /^maintenance: .*`tsctl ingress maintenance off shop.test`/);
  for (const { nodeId } of cluster.agents) notified.reportProxy(nodeId, {});
  const cli = await attach();
  const outcomes = [await cli.tsctl('status'), await cli.tsctl('stack status s')];
  await cli.stop();
  for (const { code, err } of outcomes)
    assert.match(
      `${code} ${err}`,
      /^0 note: shop.test is in maintenance; .*`tsctl ingress maintenance off shop.test`\n$/,
    );
  assert.deepEqual(maintenanceNotes(cluster.store.view(), 'other'), []);
});

test('a problem is as old as the oldest route that still fails, and paths are not counted as domains', async (t) => {
  const { cluster, notified, id, first, reportTask, lines } = await start(t);
  const domains = 'a.test,b.test,c.test,c.test/api';
  await cluster.update(id, (spec) => ({ ...spec, labels: { ...spec.labels, 'tallship.domain': domains } }));
  await cluster.clock.advance(20_000);
  const ageAfter = async (durationMs: number, routes: string): Promise<number> => {
    reportTask(first, 'HTTP 500', false, routes.split(','));
    await cluster.clock.advance(durationMs);
    return Math.round((cluster.clock.now() - (notified.problems()[0]?.sinceMs ?? NaN)) / 1000);
  };
  assert.equal(await ageAfter(45_000, 'a.test'), 45);
  assert.equal(await ageAfter(5000, 'a.test,b.test'), 50);
  assert.match(lines(), /a.test and b.test are down: HTTP 500 \(b.test followed 45s later\)$/);
  assert.equal(await ageAfter(1000, 'b.test'), 6);
  await ageAfter(1000, '');
  assert.equal(await ageAfter(2000, 'a.test'), 2, 'an entry that left the list is as old as its return');
  // The problem that the targets were told of outlasts a short recovery.
  await ageAfter(1000, '');
  assert.equal(await ageAfter(2000, 'c.test'), 2);
  await notified.elect();
  assert.equal(await ageAfter(1000, 'a.test'), 3, 'the next leader knows of the return');
  await ageAfter(1000, 'a.test,b.test,c.test');
  assert.match(lines(), /a.test and 2 more domains are down/);
  await ageAfter(1000, domains);
  assert.match(lines(), /a.test and 3 more routes are down/);
});

test('the next command depends on whether requests reach the application, and on its denied connections', async (t) => {
  const { cluster, notified, first, reportTask, lines } = await start(t);
  const commandAfter = async (durationMs: number): Promise<string | undefined> => {
    await cluster.clock.advance(durationMs);
    return notified.problems()[0]?.command;
  };
  const deny = (audit: boolean): void => {
    const denial = { rule: 'allow-to of web', audit, attempts: 1 };
    const flow = { source: { service: 'web' }, destination: { service: 'db' }, protocol: 'tcp', port: 5432, denial };
    notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId: first, flows: [flow] })));
  };
  const [trace, logs] = ['tsctl network trace https://shop.test', 'tsctl service logs --tail 50 web'];
  reportTask(first, 'the proxy cannot connect to port 80: connection refused', true);
  assert.equal(await commandAfter(1000), trace);
  reportTask(first, 'port 80 speaks HTTPS, not HTTP; set the label tallship.domain.protocol to https');
  assert.equal(await commandAfter(1000), trace);
  reportTask(first, 'the task responds with HTTP 500');
  deny(true);
  assert.equal(await commandAfter(1000), logs);
  deny(false);
  assert.equal(await commandAfter(1000), 'tsctl network flows --filter status=denied --filter source=web');
  assert.match(lines(), /HTTP 500; its connections to db 5432\/tcp are denied by allow-to of web$/);
  assert.equal(await commandAfter(60_000), logs);
});

test('a task that listens on another port than the label says is not referred to its log', async (t) => {
  const { cluster, notified, id, change, attach } = await start(t);
  const [task = assert.fail()] = cluster.tasks(id);
  const { fault } = judgePort(80, [{ port: 81, loopback: false }], 0) ?? assert.fail();
  await change((tx) =>
    tx.patch('TASK', task.id, { status: { ...task.status, ...faultStatus(fault), healthy: false } }),
  );
  await notified.expectListed(5000, ['tasks-failing web']);
  assert.equal(notified.problems()[0]?.command, 'tsctl network trace https://shop.test');
  const cli = await attach();
  const { out } = await cli.tsctl('stack status s');
  await cli.stop();
  assert.match(out, /run: tsctl network trace https:\/\/shop.test/);
});

test('the timeline tells a stop from a start', async (t) => {
  const { cluster, attach } = await start(t);
  const cli = await attach();
  for (const verb of ['restart', 'stop', 'start']) await cli.tsctl(`stack ${verb} -p s`);
  await cli.stop();
  const { events = [] } = await timelineOf(cluster.store, Promise.resolve([]));
  const verbs = events.flatMap(({ type, title = '' }) => (type === 'stack' ? title.replace(/^the | of .*/g, '') : []));
  assert.deepEqual(verbs.toSorted(), ['restart', 'start', 'stop']);
});

test('older managers are named as the reason for no list, and fail no other command', async (t) => {
  const cli = await attachCli((await start(t)).cluster);
  const [status, ofStack] = [await cli.tsctl('status'), await cli.tsctl('stack status s')];
  await cli.stop();
  assert.match(`${status.code} ${status.err}`, /^1 .*the managers are too old to list problems/);
  assert.equal(ofStack.code, 0);
  assert.doesNotMatch(ofStack.err, /problems/);
});
