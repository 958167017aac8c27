import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { ingressOverview, setMaintenance } from '../../../manager/routes/index.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { UnansweredRequests, type WaitingRequest } from '../../../proto/model/routes/unanswered.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { chain, labels, service, Stack } from './stack.ts';

/** The requests of one proxy in one report. */
interface Traffic {
  readonly ok?: number;
  readonly slow?: number;
  readonly notFound?: number;
  readonly failed?: number;
  /** The ID of the task that served the failed requests. */
  readonly failedBy?: string;
  /** The requests that begin to wait, and that the service never answers. */
  readonly hanging?: number;
  /** The long polls that begin. The service answers each after 25 seconds. */
  readonly polls?: number;
}

async function start(t: TestContext, replicas = 1) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  await cluster.abdicate();
  cluster.lead();
  await cluster.clock.advance(5000);
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  await stack.mustDeploy(
    chain({ ...service('web', 'v1', { network: 'net' }), replicas, labels: { ...labels, ...domain } }),
  );
  const { id: serviceId } = stack.services()[0] ?? assert.fail();
  const lines = (): string =>
    notified
      .problems()
      .map(({ title, cause }) => `${title}: ${cause}`)
      .join('\n');
  const proxy = new UnansweredRequests();
  let waiting: (WaitingRequest & { readonly takesMs: number })[] = [];
  /** Sends traffic through every proxy. Returns the kinds that were listed, once for each change. */
  const visit = async (
    seconds: number,
    { ok = 0, slow = 0, notFound = 0, failed = 0, failedBy, hanging = 0, polls = 0 }: Traffic,
  ): Promise<string[]> => {
    const seen: string[] = [];
    for (let at = 0; at < seconds; at += 5) {
      await cluster.clock.advance(5000);
      const begun = Array.from({ length: hanging + polls }, (_, index) => ({
        id: `${cluster.clock.now()}/${index}`,
        serviceId,
        taskId: undefined,
        waitedMs: 0,
        takesMs: index < hanging ? Infinity : 25_000,
      }));
      const aged = [...waiting.map((one) => ({ ...one, waitedMs: one.waitedMs + 5000 })), ...begun];
      waiting = aged.filter(({ waitedMs, takesMs }) => waitedMs < takesMs);
      const polled = aged.length - waiting.length;
      const latencies = Array.from(
        { length: 19 },
        (_, bucket) => ({ 5: ok + notFound + failed, 14: slow, 17: polled })[bucket] ?? 0,
      );
      const responses = [0, ok + slow + polled, 0, notFound, failed];
      const tasks = failedBy ? { [failedBy]: { requests: failed, errors: failed } } : {};
      const stats = { serviceId, service: 'web', responses, latencies, tasks };
      const requests = proxy.count([stats], waiting, cluster.clock.now());
      for (const { nodeId } of cluster.agents)
        notified.reportStats(
          decode('NodeReport', encode('NodeReport', { nodeId, endMs: cluster.clock.now(), requests })),
        );
      await cluster.clock.advance(0);
      const kinds = notified
        .problems()
        .map(({ kind }) => kind)
        .join();
      if (kinds !== seen.at(-1)) seen.push(kinds);
    }
    return seen;
  };
  return { cluster, notified, serviceId, lines, visit };
}

test('errors are summed over the proxies, listed within 30 s, and sent once although the leader changes', async (t) => {
  const { cluster, notified, lines, visit } = await start(t);
  const fifth = { ok: 4, failed: 1 };
  assert.deepEqual(await visit(30, fifth), ['', 'requests-failing']);
  assert.match(lines(), /^shop.test is failing many requests: \d+ of \d+ requests \(20%\) in the last .* 5xx status/);
  const { routes } = ingressOverview(cluster.store.view(), [], cluster.clock.now(), notified.problems());
  assert.equal(routes[0]?.health, 'degraded');
  assert.deepEqual(await visit(60, fifth), ['requests-failing']);
  await notified.elect();
  assert.deepEqual(await visit(60, fifth), ['requests-failing']);
  assert.deepEqual(await visit(110, { ok: 5 }), ['requests-failing', '']);
  await notified.expect(0, ['started requests-failing web', 'ended requests-failing web']);
});

test('an entry points to the log of the task that fails the requests', async (t) => {
  const { cluster, notified, serviceId, visit } = await start(t, 2);
  const { id } = cluster.tasks(serviceId).find(isServing) ?? assert.fail();
  await visit(30, { ok: 4, failed: 1, failedBy: id });
  assert.deepEqual(notified.problems()[0]?.logScope?.taskIds, [id]);
});

test('an entry says to wait once its errors have stopped, and does not blame an update of minutes ago', async (t) => {
  const { cluster, notified, serviceId, lines, visit } = await start(t);
  await cluster.update(serviceId, (spec) => ({ ...spec, task: { ...spec.task, container: { image: 'v2' } } }));
  await visit(180, { ok: 5 });
  await visit(40, { ok: 4, failed: 1 });
  assert.doesNotMatch(lines(), /update/);
  assert.equal(notified.problems()[0]?.wait, undefined);
  await visit(35, { ok: 5 });
  assert.match(notified.problems()[0]?.wait ?? '', /answered as usual/);
});

test('errors end soon after the tasks were replaced with working ones', async (t) => {
  const { cluster, serviceId, visit } = await start(t);
  await visit(40, { ok: 8, failed: 2 });
  await cluster.update(serviceId, (spec) => ({
    ...spec,
    update: { ...spec.update, order: 'START_FIRST' },
    task: { ...spec.task, container: { image: 'v2' } },
  }));
  assert.deepEqual(await visit(25, { ok: 10 }), ['requests-failing', '']);
});

test('a site whose requests hang is listed, but not one whose long polls reconnect', async (t) => {
  const { notified, lines, visit } = await start(t);
  await visit(25, { polls: 2 });
  assert.deepEqual(await visit(300, { ok: 10, polls: 2 }), ['']);
  assert.deepEqual([await visit(30, { ok: 10 }), await visit(5, { ok: 10, polls: 10 })], [[''], ['']]);
  assert.deepEqual(await visit(60, { ok: 10, polls: 2 }), ['']);
  assert.deepEqual(await visit(70, { ok: 5, polls: 2, hanging: 5 }), ['', 'requests-failing']);
  assert.match(lines(), /^shop.test is failing many requests: .* waiting for an answer/);
  assert.equal(notified.problems()[0]?.command, 'tsctl service stats --since 1h web');
  assert.deepEqual(await visit(130, { ok: 10, polls: 2 }), ['requests-failing', '']);
});

test('long polls that never get an answer are no problem by day or night, and hide no other failures', async (t) => {
  const { visit } = await start(t);
  for (const traffic of [{ ok: 10, hanging: 5 }, { ok: 30, hanging: 15 }, { hanging: 10 }, { ok: 10, hanging: 5 }])
    assert.deepEqual(await visit(150, traffic), ['']);
  assert.deepEqual(await visit(40, { ok: 7, failed: 3, hanging: 5 }), ['', 'requests-failing']);
  assert.deepEqual(await visit(110, { ok: 10, hanging: 5 }), ['requests-failing', '']);
});

test('a label ends the entry about requests that are meant to get no answer', async (t) => {
  const { cluster, serviceId, visit } = await start(t);
  await visit(120, { ok: 10 });
  assert.deepEqual(await visit(45, { ok: 10, hanging: 5 }), ['', 'requests-failing']);
  const expected = { 'tallship.domain.expect-status': '408' };
  await cluster.update(serviceId, (spec) => ({ ...spec, labels: { ...spec.labels, ...expected } }));
  assert.equal((await visit(60, { ok: 10, hanging: 5 })).at(-1), '');
});

test("a route's state after an update has only the errors of the new release", async (t) => {
  const { cluster, notified, serviceId, visit } = await start(t);
  const route = () => ingressOverview(cluster.store.view(), [], cluster.clock.now(), notified.problems()).routes[0];
  await visit(60, { ok: 1, failed: 1 });
  assert.match(route()?.error ?? '', /50%/);
  await cluster.update(serviceId, (spec) => ({
    ...spec,
    update: { ...spec.update, order: 'START_FIRST' },
    task: { ...spec.task, container: { image: 'v2' } },
  }));
  assert.deepEqual(await visit(25, { ok: 1 }), ['requests-failing']);
  assert.doesNotMatch(route()?.error ?? '', /requests/);
  await visit(10, { failed: 1 });
  const [, failed, all] = /^(\d+) of (\d+) requests/.exec(route()?.error ?? '') ?? [];
  assert.equal(Number(failed), 2 * cluster.agents.length);
  assert.ok(Number(all) <= 6 * cluster.agents.length);
});

test('a new leader compares errors and latency with the past that it reads from the history', async (t) => {
  const { notified, lines, visit } = await start(t);
  await visit(120, { ok: 100 });
  await notified.elect();
  assert.equal((await visit(30, { ok: 65, slow: 30, failed: 5 })).at(-1), 'requests-failing,requests-slow');
  assert.match(lines(), /\(5%\).*, compared with 0% before\nshop.test is slow: .*\(30%\) .* took longer than 0.5s/);
});

test("a scanner's 404s, a short outage and a maintenance page list nothing", async (t) => {
  const { cluster, visit } = await start(t);
  const domains = [{ host: 'shop.test', path: '' }];
  assert.deepEqual(await visit(60, { ok: 1, notFound: 50 }), ['']);
  assert.deepEqual([await visit(15, { failed: 20 }), await visit(60, { ok: 20 })], [[''], ['']]);
  await cluster.store.update((tx) => setMaintenance(tx, { domains, page: '' }));
  assert.deepEqual(await visit(90, { failed: 20 }), ['']);
});

test('a domain that is down is one entry, which ends with the outage', async (t) => {
  const { cluster, serviceId, visit } = await start(t);
  await cluster.update(serviceId, (spec) => ({ ...spec, replicas: 0 }));
  assert.deepEqual(await visit(90, { failed: 20 }), ['', 'domain-failing']);
  await cluster.update(serviceId, (spec) => ({ ...spec, replicas: 1 }));
  assert.deepEqual([(await visit(5, { failed: 20 })).at(-1), await visit(60, { ok: 20 })], ['', ['']]);
});

test('errors are not listed again each time that a domain goes from down to failing in part', async (t) => {
  const { cluster, notified, serviceId, visit } = await start(t, 2);
  const half = { ok: 5, failed: 5 };
  const fault = { routes: ['shop.test'], reason: 'no answer', isUnreachable: true };
  const loseTasks = (count: number): void => {
    const lost = cluster.tasks(serviceId).filter(isServing).slice(0, count);
    const status = { serving: true, tasks: { faults: lost.map(({ id }) => ({ ...fault, taskId: id })) } };
    for (const { nodeId } of cluster.agents)
      notified.reportProxy(nodeId, decode('ProxyStatus', encode('ProxyStatus', status)));
  };
  assert.equal((await visit(30, half)).at(-1), 'requests-failing');
  for (let round = 0; round < 2; round += 1) {
    loseTasks(2);
    assert.equal((await visit(10, half)).at(-1), 'domain-failing');
    loseTasks(1);
    assert.deepEqual(await visit(70, half), ['domain-failing']);
  }
  loseTasks(0);
  assert.equal((await visit(30, half)).at(-1), 'requests-failing');
});

test('errors stay listed through a short time without tasks', async (t) => {
  const { cluster, serviceId, visit } = await start(t);
  const fifth = { ok: 4, failed: 1 };
  await visit(30, fifth);
  await cluster.update(serviceId, (spec) => ({ ...spec, replicas: 0 }));
  assert.deepEqual(await visit(5, { failed: 5 }), ['requests-failing']);
  await cluster.update(serviceId, (spec) => ({ ...spec, replicas: 1 }));
  assert.deepEqual(await visit(60, fifth), ['requests-failing']);
  await cluster.update(serviceId, (spec) => ({ ...spec, replicas: 0 }));
  assert.equal((await visit(30, { failed: 5 })).at(-1), 'domain-failing');
});

test('a site is not down while every proxy reaches a task, or visitors are served', async (t) => {
  const { cluster, notified, serviceId, lines } = await start(t, 3);
  const tasks = cluster.tasks(serviceId).filter(isServing);
  const fault = { routes: ['shop.test'], reason: 'no answer' };
  const linesAfter = async (findingsOf: (nodeId: string, at: number) => object): Promise<string> => {
    for (const [at, { nodeId }] of cluster.agents.entries())
      notified.reportProxy(
        nodeId,
        decode('ProxyStatus', encode('ProxyStatus', { serving: true, tasks: findingsOf(nodeId, at) })),
      );
    await cluster.clock.advance(15_000);
    return lines();
  };
  const all = tasks.map(({ id, nodeId }) => ({ ...fault, taskId: id, nodeId }));
  const unreachable = all.map((one) => ({ ...one, isUnreachable: true }));
  const split = (nodeId: string): object => ({ faults: unreachable.filter((one) => one.nodeId !== nodeId) });
  assert.match(await linesAfter(split), /^shop.test is failing in part: no answer \(seen from/);
  assert.match(await linesAfter(() => ({ faults: unreachable })), /^shop.test is down/);
  // The probed page fails, which only the proxies without visitors take for a fault.
  assert.equal(
    await linesAfter((_, at) => ({ flaws: all, ...(at === 0 ? { servedRoutes: ['shop.test'] } : { faults: all }) })),
    '',
  );
  // One task was ejected, and no visitor has come since.
  const ejected = all.slice(0, 1).map((one) => ({ ...one, failedRequests: 5 }));
  assert.match(await linesAfter(() => ({ faults: ejected, flaws: ejected })), /^shop.test is failing in part: 1 of 3/);
});

test('errors from a broken link are one entry, which does not blame the application, nor an older fault on the link', async (t) => {
  const { cluster, notified, serviceId, visit } = await start(t);
  const task = cluster.store.view().tasksOfService(serviceId).find(isServing) ?? assert.fail();
  const { nodeId } = cluster.agents.find((agent) => agent.nodeId !== task.nodeId) ?? assert.fail();
  const entry = (kind: string) => notified.problems().find((one) => one.kind === kind) ?? assert.fail(kind);
  const reason = 'the proxy cannot connect to port 80: connection timed out';
  const faults = [{ taskId: task.id, routes: ['shop.test'], reason, isUnreachable: true, failedRequests: 0 }];
  const tasks = {
    faults,
    suspects: [],
    servedRoutes: ['shop.test'],
    flaws: [],
    drops: [],
    newTaskIds: [],
    probeRequestIds: [],
  };
  notified.reportProxy(nodeId, { tasks });
  assert.deepEqual(await visit(70, { ok: 4, failed: 2 }), ['domain-failing']);
  assert.match(entry('domain-failing').cause, /connection timed out/);
  assert.equal(entry('domain-failing').command, 'tsctl network trace http://shop.test');

  const paths = [{ peerNodeId: task.nodeId, state: 'down' }];
  notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId, paths })));
  await visit(15, { ok: 4, failed: 2 });
  assert.equal(entry('link-down').severity, 'critical');
  assert.equal(entry('domain-failing').causedBy, undefined);

  notified.reportProxy(nodeId, {});
  assert.deepEqual(await visit(10, { ok: 6 }), ['link-down']);
  await visit(60, { ok: 4, failed: 2 });
  assert.equal(entry('requests-failing').command, 'tsctl service logs --tail 50 web');
});

test('a site whose only task fails every request is not called failing in part while the proxies catch up', async (t) => {
  const { cluster, notified, serviceId, lines } = await start(t);
  const { id: taskId } = cluster.tasks(serviceId).find(isServing) ?? assert.fail();
  const faults = [{ taskId, routes: ['shop.test'], reason: 'HTTP 500', failedRequests: 3 }];
  const linesAfter = async (durationMs: number, ...findings: object[]): Promise<string> => {
    for (const [at, { nodeId }] of cluster.agents.entries())
      notified.reportProxy(nodeId, decode('ProxyStatus', encode('ProxyStatus', { tasks: findings[at] ?? {} })));
    await cluster.clock.advance(durationMs);
    return lines();
  };
  const served = { servedRoutes: ['shop.test'] };
  assert.equal(await linesAfter(7000, { faults }, served), '');
  assert.match(await linesAfter(0, { faults }, { faults }), /^shop.test is down/);
  assert.equal(await linesAfter(60_000, served, served), '');
  assert.match(await linesAfter(11_000, { faults }, served), /^shop.test is failing in part/);
});

for (const [outcome, after, messages] of [
  ['start no alert after its repair', { ok: 6 }, []],
  ['are reported if they continue after its repair', { ok: 4, failed: 2 }, ['started requests-failing web']],
] as const) {
  test(`errors from the time of a broken link ${outcome}`, async (t) => {
    const { cluster, notified, visit } = await start(t);
    const [nodeId = '', peerNodeId = ''] = cluster.agents.map((agent) => agent.nodeId);
    const setLink = (state: string): void =>
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId, paths: [{ peerNodeId, state }] })));
    await visit(60, { ok: 6 });
    await visit(20, { ok: 4, failed: 2 });
    setLink('down');
    assert.match((await visit(20, { ok: 4, failed: 2 })).at(-1) ?? '', /requests-failing/);
    setLink('up');
    await visit(45, after);
    await notified.expect(0, [...messages]);
  });
}

test('a new leader starts no alert for errors that ended before its term', async (t) => {
  const { notified, visit } = await start(t);
  await visit(60, { ok: 6 });
  await visit(40, { ok: 4, failed: 2 });
  await notified.elect();
  assert.deepEqual(await visit(60, { ok: 6 }), ['']);
  await notified.expect(0, []);
});

test('an entry does not compare its errors with a past that was worse', async (t) => {
  const { lines, visit } = await start(t);
  await visit(15, { failed: 200 });
  await visit(90, { ok: 5 });
  await visit(40, { ok: 4, failed: 1 });
  assert.match(lines(), /is failing many requests/);
  assert.doesNotMatch(lines(), /compared with/);
});

test('after the rollback of a release that ran beside the old tasks, its errors are put down to it', async (t) => {
  const { cluster, notified, serviceId, visit } = await start(t, 3);
  await visit(60, { ok: 5 });
  const deploy = (image: string, delayMs = 0): Promise<unknown> =>
    cluster.update(serviceId, (spec) => ({
      ...spec,
      update: { ...spec.update, parallelism: 1, delayMs },
      task: { ...spec.task, container: { ...spec.task.container, image } },
    }));
  await deploy('v2', 600_000);
  await visit(20, { ok: 5 });
  await visit(40, { ok: 4, failed: 1 });
  assert.deepEqual(
    notified.problems().map(({ kind, wait }) => [kind, wait]),
    [['requests-failing', undefined]],
  );
  await deploy('v1');
  await visit(10, { ok: 5 });
  assert.match(notified.problems()[0]?.wait ?? '', /^those requests went to an earlier release/);
});

for (const [name, delayMs, lateReports] of [
  ['whose last errors are reported late', 0, 1],
  ['that begins as soon as the errors do, and takes long', 15_000, 0],
] as const) {
  test(`after a rollback of several replicas ${name}, the errors are put down to the withdrawn release`, async (t) => {
    const { cluster, notified, serviceId, visit } = await start(t, 4);
    const deploy = (image: string, pauseMs: number): Promise<unknown> =>
      cluster.update(serviceId, (spec) => ({
        ...spec,
        update: { ...spec.update, order: 'START_FIRST', parallelism: 1, delayMs: pauseMs },
        task: { ...spec.task, container: { ...spec.task.container, image } },
      }));
    const isBadServing = (): boolean =>
      cluster.tasks(serviceId).some((task) => isServing(task) && task.spec.container.image === 'v2');
    const bad = { ok: 10, failed: 10 };
    await deploy('v2', 0);
    await visit(60, { ok: 20 });
    await visit(delayMs === 0 ? 40 : 0, bad);
    await deploy('v1', delayMs);
    while (isBadServing()) await visit(5, bad);
    await visit(5 * lateReports, bad);
    for (let reports = 0; reports < 4; reports += 1) {
      assert.match(notified.problems()[0]?.wait ?? '', /^those requests went to an earlier release/);
      await visit(5, { ok: 2 });
    }
    await visit(5, bad);
    assert.equal(notified.problems()[0]?.command, 'tsctl service logs --tail 50 web');
  });
}
