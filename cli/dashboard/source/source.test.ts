import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { systemClock } from '../../../proto/base/clock.ts';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import type { TaskInput } from '../../../proto/gen/tallship/v1/Task.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { AppError, decode, encode } from '../../../proto/rpc/index.ts';
import type { Control } from '../../client/control.ts';
import type { Context } from '../../context.ts';
import { hostEndpoint, pathTo } from '../../topology/trace/trace-path.ts';
import { worstHealth } from '../view/health.ts';
import { ClusterSource } from './cluster-source.ts';
import { Feeds } from './feeds.ts';
import { describeObjects, type StoredObjects } from './objects.ts';
import { recentReports } from './streams.ts';
import { describeTrace } from './trace.ts';
import { describeTraffic } from './traffic.ts';
import { deploysOf, withRequests } from './usage.ts';

function objectsWith(...tasks: TaskInput[]): StoredObjects {
  const spec = { name: 'web', replicas: 2, task: { container: { env: ['PASSWORD=hidden'] } } };
  return decode(
    'TopologySnapshot',
    encode('TopologySnapshot', {
      nodes: ['a', 'b'].map((id) => ({ id, description: { hostname: id }, status: { state: 'READY' as const } })),
      services: [{ id: 's', spec }],
      tasks: tasks.map((task, createdAtMs) => ({
        serviceId: 's',
        slot: 2,
        spec: spec.task,
        desiredState: 'RUNNING' as const,
        createdAtMs,
        ...task,
      })),
    }),
  );
}

function report(nodeId: string, startMs: number, fields: NodeReportInput): NodeReport {
  return decode('NodeReport', encode('NodeReport', { nodeId, startMs, endMs: startMs + 5000, ...fields }));
}

const running: TaskInput = { status: { state: 'RUNNING', healthy: true } };

test('a service that is stopped or scaled to 0 is neither healthy nor faulty', () => {
  const objects = objectsWith();
  const [service = assert.fail()] = objects.services;
  const stopped = [
    { ...service, stopped: true },
    { ...service, spec: { ...service.spec, replicas: 0 } },
  ];
  const { services } = describeObjects({ ...objects, services: stopped }, 0);
  assert.deepEqual(
    services.map(({ state, health }) => `${state} ${health}`),
    ['stopped unknown', 'stopped unknown'],
  );
});

test('a starting task is no fault, but a crashing or unschedulable one is, and its service is left to the leader', () => {
  const rate = (...others: TaskInput[]): string => {
    const { services, tasks } = describeObjects(objectsWith({ ...running, slot: 1 }, ...others), 60_000);
    const [{ state, health } = assert.fail()] = services;
    assert.equal(health, state === '2/2 running' ? 'ok' : 'unknown');
    return `${state} ${worstHealth(tasks)}`;
  };
  const failed: TaskInput = { desiredState: 'SHUTDOWN', status: { state: 'FAILED' } };
  assert.equal(rate(failed, running), '2/2 running ok');
  assert.equal(rate(running, { ...failed, slot: 3 }), '2/2 running ok');
  assert.equal(rate({ createdAtMs: 59_000, status: { state: 'PENDING' } }), '1/2 running unknown');
  assert.equal(
    rate({ status: { state: 'PENDING', blocked: true, message: 'no suitable node' } }),
    '1/2 running degraded',
  );
  assert.equal(rate({ status: { state: 'PENDING', blocked: false } }), '1/2 running unknown');
  assert.equal(rate({ createdAtMs: 59_000, status: { state: 'PENDING', blocked: true } }), '1/2 running degraded');
  assert.equal(
    rate({ status: { state: 'PENDING', blocked: true }, storage: { stopFirst: true } }),
    '1/2 running unknown',
  );
  assert.equal(rate(failed, { status: { state: 'STARTING' } }), '1/2 running failed');
  assert.equal(rate(failed), '1/2 running failed');
  assert.equal(rate({ status: { state: 'STARTING' } }), '1/2 running unknown');
  assert.equal(rate({ status: { state: 'STARTING', error: 'it listens on 80' } }), '1/2 running degraded');
  assert.equal(rate({ status: { state: 'RUNNING', checkFailure: 'CHECK_FAILS' } }), '1/2 running degraded');
});

test('a job has its last run, which its last attempt decides, and its next one', () => {
  const hourMs = 3_600_000;
  const jobWith = (...tasks: TaskInput[]): unknown => {
    const objects = objectsWith(...tasks);
    for (const { spec } of objects.services)
      Object.assign(spec, { mode: 'REPLICATED_JOB', labels: { 'tallship.schedule': '0 3 * * *' } });
    const { last, nextAtMs } = describeObjects(objects, 4 * hourMs).services[0]?.job ?? assert.fail();
    assert.equal(nextAtMs, 27 * hourMs);
    return last;
  };
  const ended = (specVersion: number, state: 'FAILED' | 'COMPLETE'): TaskInput => ({
    specVersion,
    desiredState: 'SHUTDOWN',
    status: { state, atMs: 9 },
  });
  assert.equal(jobWith(), undefined);
  assert.deepEqual(jobWith(ended(1, 'COMPLETE'), ended(2, 'FAILED')), {
    state: 'failed',
    startedAtMs: 1,
    endedAtMs: 9,
  });
  assert.deepEqual(jobWith(ended(2, 'FAILED'), ended(2, 'COMPLETE')), {
    state: 'complete',
    startedAtMs: 0,
    endedAtMs: 9,
  });
  assert.deepEqual(jobWith(ended(1, 'FAILED'), { ...running, specVersion: 2 }), { state: 'running', startedAtMs: 1 });
});

test('without a quorum, only what a node has just reported counts as running', async () => {
  const nowMs = Date.now();
  const objects = objectsWith(...['a', 'b'].map((id, slot) => ({ ...running, id, nodeId: id, slot: slot + 1 })));
  const snapshotWith = async (...agesMs: number[]): Promise<unknown> => {
    const reports = ['a', 'b'].map((id, index) =>
      report(id, nowMs - 5000 - (agesMs[index] ?? 0), { stats: {}, containers: [{ taskId: id, service: 'web' }] }),
    );
    const read = async function* (): AsyncGenerator<object> {
      yield { reports, packedReports: [], caughtUp: true };
      await Promise.withResolvers().promise;
    };
    const control = {
      clock: systemClock,
      signal: new AbortController().signal,
      reportFailure: () => undefined,
      api: { list: () => Promise.reject(new AppError('unavailable', 'no leader')) },
      telemetry: { getTopology: async () => ({ ...objects, atMs: nowMs }), readFlows: read, readStats: read },
    };
    const source = new ClusterSource({} as Context, control as unknown as Control);
    const snapshot = await source.snapshot({ atMs: undefined, signal: control.signal });
    assert.deepEqual([snapshot.lacksQuorum, snapshot.warnings], [true, []]);
    assert.deepEqual(
      Object.keys((await source.resources()).hosts),
      snapshot.hosts.filter(({ state }) => state === 'reporting').map(({ id }) => id),
    );
    return [snapshot.hosts, snapshot.tasks, snapshot.services].map((all) => all.map(({ state }) => state).join());
  };
  assert.deepEqual(await snapshotWith(0, 0), ['reporting,reporting', 'running,running', '2/2 running']);
  assert.deepEqual(await snapshotWith(0, 25_000), ['reporting,no contact', 'unknown,running', '1/2 confirmed']);
  assert.deepEqual(await snapshotWith(25_000, 25_000), ['no contact,no contact', 'unknown,unknown', 'unknown']);
});

test('the connection is not lost while a manager answers that it has no leader', async () => {
  const read = async function* (): AsyncGenerator<object> {
    yield { reports: [], packedReports: [], caughtUp: true };
    await Promise.withResolvers().promise;
  };
  const dropped = new AppError('unavailable', 'the connection was closed');
  const copies = [{ ...objectsWith(running), atMs: Date.now() }];
  let answer = new AppError('noLeader', 'the managers have no quorum');
  const control = {
    clock: systemClock,
    signal: new AbortController().signal,
    reportFailure: () => undefined,
    api: { list: () => Promise.reject(answer) },
    telemetry: { getTopology: async () => copies.pop() ?? Promise.reject(dropped), readFlows: read, readStats: read },
  };
  const source = new ClusterSource({} as Context, control as unknown as Control);
  const query = { atMs: undefined, signal: control.signal };
  await source.connect();
  const { lacksQuorum, tasks } = await source.snapshot(query);
  assert.deepEqual([lacksQuorum, tasks.map(({ state }) => state)], [true, ['unknown']]);
  answer = dropped;
  await assert.rejects(source.snapshot(query), dropped);
});

test('a waiting task shows its fact without the stored advice', () => {
  const fact = 'volume data is on h1, which is down';
  const status = { ...running.status, state: 'PENDING' as const, blocked: true, message: `${fact}; give it up`, fact };
  const { tasks } = describeObjects(objectsWith({ ...running, nodeId: '', status }), 0);
  assert.deepEqual(
    tasks.map(({ message }) => message),
    [fact],
  );
});

test('a report that arrives while the snapshot waits for a leader confirms its host', async () => {
  const [waited, delivered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const read = async function* (): AsyncGenerator<object> {
    yield { reports: [], packedReports: [], caughtUp: true };
    await waited.promise;
    yield { reports: [report('a', Date.now() - 5000, { stats: {} })], packedReports: [], caughtUp: true };
    delivered.resolve();
    await Promise.withResolvers().promise;
  };
  const list = async (): Promise<never> => {
    await setImmediate();
    waited.resolve();
    await delivered.promise;
    throw new AppError('unavailable', 'no leader');
  };
  const getTopology = async (): Promise<object> => ({ ...objectsWith(running), atMs: Date.now() });
  const { signal } = new AbortController();
  const telemetry = { getTopology, readFlows: read, readStats: read };
  const control = { clock: systemClock, signal, reportFailure: () => undefined, api: { list }, telemetry };
  const source = new ClusterSource({} as Context, control as unknown as Control);
  const { hosts } = await source.snapshot({ atMs: undefined, signal });
  assert.equal(hosts.find(({ id }) => id === 'a')?.state, 'reporting');
});

test('an overlay network has its layout, and its gateway if it has one', () => {
  const subnets = [{ cidr: '10.0.1.0/24', gateway: '10.0.1.1' }];
  const stored = [
    { subnets, spec: { driver: 'overlay' }, singleInterface: true },
    { subnets, spec: { driver: 'overlay', internal: true }, singleInterface: true },
    { subnets, spec: { driver: 'overlay' } },
    { subnets, spec: { driver: 'macvlan' } },
  ].map((network) => decode('Network', encode('Network', network)));
  const { networks } = describeObjects({ ...objectsWith(), networks: stored }, 0);
  assert.deepEqual(
    networks.map(({ layout, gateways }) => [layout, gateways]),
    [
      ['compose', ['10.0.1.1']],
      ['compose', undefined],
      ['swarm', undefined],
      [undefined, undefined],
    ],
  );
});

test('a range of published ports is one entry', () => {
  const ports = [{ protocol: 'UDP' as const, publishedPort: 49_152, targetPort: 49_152, count: 16_384 }];
  const services = [decode('Service', encode('Service', { ports }))];
  const [service] = describeObjects({ ...objectsWith(), services }, 0).services;
  assert.equal(service?.ports, '49152-65535 → 49152-65535/udp');
});

test('a service has its domains', () => {
  const objects = objectsWith(running);
  for (const { spec } of objects.services) spec.labels['tallship.domain'] = 'A.test,b.test/api';
  assert.deepEqual(describeObjects(objects, 0).services[0]?.domains, ['a.test', 'b.test/api']);
});

test('a sick host is not shown as ready, even without the list', () => {
  const objects = objectsWith();
  objects.nodes[0]?.description.conditions.push({ kind: 'runtime-broken', params: { error: 'no crun' } });
  assert.deepEqual(
    describeObjects(objects, 0).hosts.map(({ state, health }) => `${state} ${health}`),
    ['sick unknown', 'ready ok'],
  );
});

test('a task in a crash loop is shown as such', () => {
  const task: TaskInput = {
    desiredState: 'TASK_READY',
    crashes: 3,
    notBeforeMs: 9000,
    status: { state: 'TASK_READY' },
  };
  assert.deepEqual(
    describeObjects(objectsWith(task), 0).tasks.map(({ state, health, message }) => [state, health, message]),
    [['failing', 'failed', '3 failures in a row; next start in 9s']],
  );
});

test('environment variables do not reach the page', () => {
  assert.doesNotMatch(JSON.stringify(describeObjects(objectsWith(running), 0)), /PASSWORD|hidden/);
});

test('a tunnel has the worse state of its two ends, as of the selected time', () => {
  const reports = [
    report('a', 0, { paths: [{ peerNodeId: 'b', state: 'up' }] }),
    report('b', 0, { paths: [{ peerNodeId: 'a', state: 'down', sinceMs: 1000 }] }),
    report('b', 5000, { paths: [{ peerNodeId: 'a', state: 'up', sinceMs: 8000 }] }),
  ];
  const states = [500, 7000, undefined].flatMap((atMs) => describeTraffic(reports, objectsWith(), atMs).tunnels);
  assert.deepEqual(
    states.map(({ health }) => health),
    ['ok', 'failed', 'ok'],
  );
});

test('flows add up to a rate, the failing one is traced, and missing data is reported', () => {
  const flows = [0, 1].map((refused) => ({
    source: { kind: 'container', service: 'web', name: `web.${refused}` },
    destination: { kind: 'external', address: '2001:db8::1' },
    protocol: 'tcp',
    port: 443,
    bytesSent: 1500,
    refused,
  }));
  const traffic = describeTraffic([report('a', 0, { flows, endMs: 60_000, droppedRecords: 7 })], objectsWith());
  assert.deepEqual(
    traffic.flows.map(({ from, to, bytesPerSecond, trace }) => [from.id, to.id, bytesPerSecond, trace.from, trace.to]),
    [['s', 'outbound', 50, 'web.1', '[2001:db8::1]:443']],
  );
  assert.match(traffic.warnings.join(), /No traffic data from b.*dropped 7 records/);
});

test('a connection lost in the routing mesh is traced along the link that it took', () => {
  const destination = { kind: 'service', service: 'web', nodeId: 'b' };
  const flows = [{ source: { kind: 'external' }, destination, via: 'published', unanswered: 1 }];
  const [flow] = describeTraffic([report('a', 0, { flows })], objectsWith()).flows;
  assert.deepEqual(
    [flow?.from.hostId, flow?.to.hostId, flow?.trace],
    ['a', 'b', { kind: 'tunnel', from: 'a', to: 'b' }],
  );
});

test("a graph marks the deploys of the service's stack, and the service's other updates", () => {
  const { events } = decode(
    'Timeline',
    encode('Timeline', {
      events: [
        { type: 'deploy', stack: 'shop', actor: 'me', title: 'deployed', detail: 'revision 2' },
        { type: 'service', stack: 'shop', updatedServiceId: 's', title: 'a part of that deploy' },
        { type: 'deploy', stack: 'blog', actor: 'me', title: 'of another stack', atMs: 600_000 },
        { type: 'service', stack: 'shop', updatedServiceId: 's', title: 'updated', atMs: 600_000 },
        { type: 'rollback', stack: 'shop', updatedServiceId: 'other', title: 'of another service', atMs: 700_000 },
        { type: 'rollback', stack: 'shop', actor: 'me', title: 'rolled back', atMs: 900_000 },
      ],
    }),
  );
  const texts = (service?: { id: string; stack: string }): string[] =>
    deploysOf(events, service).map(({ text }) => text);
  assert.deepEqual(texts({ id: 's', stack: 'shop' }), ['deployed (revision 2)', 'updated', 'rolled back']);
  assert.deepEqual(texts(), ['deployed (revision 2)', 'of another stack', 'rolled back']);
});

test('a node that reports every 15 seconds stays on the map between reports', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 100_000 });
  const slow = report('slow', 71_000, { endMs: 86_000, containers: [{ service: 'web', memoryBytes: 1 }] });
  const stored = [slow, report('fast', 94_000, {}), report('silent', 70_000, {})];
  const telemetry = {
    async *readFlows({ sinceMs }: { sinceMs: number }): AsyncGenerator<object> {
      yield { reports: stored.filter(({ endMs }) => endMs >= sinceMs), packedReports: [], caughtUp: true };
    },
  } as unknown as Control['telemetry'];
  const window = { endMs: 100_000, spanMs: 13_000, follow: true };
  const [read] = await Array.fromAsync(recentReports({ telemetry }, 'flow', window, t.signal));
  const shown = [0, 15_000, 15_000].map((stepMs) => {
    t.mock.timers.tick(stepMs);
    return read?.().map(({ nodeId }) => nodeId);
  });
  assert.deepEqual(shown, [['slow', 'fast'], ['slow'], []]);
});

test('a reply to the ping sent for a UDP edge does not show the port as healthy', () => {
  const flows = [{ destination: { address: '192.0.2.53' }, protocol: 'udp', port: 53, refused: 1 }];
  const request = describeTraffic([report('a', 0, { flows })], objectsWith()).flows[0]?.trace;
  const way = pathTo({ hosts: [], services: {} }, hostEndpoint('a'), '192.0.2.53');
  const traces = [{ way, tookMs: 1, stations: [] }];
  const [path] = describeTrace({ name: '', addresses: [], port: 0, traces }, request?.untestedPort);
  assert.equal(path?.health, 'unknown');
  assert.match(path.verdict, /^Port 53\/udp was not tested/);
});

test('an unrepaired MTU black hole degrades its tunnel', () => {
  const paths = [{ peerNodeId: 'b', state: 'mtu-blackhole', mtu: 1400 }];
  assert.partialDeepStrictEqual(describeTraffic([report('a', 0, { paths })], objectsWith()).tunnels, [
    { health: 'degraded', blackHole: true, mtu: 1400 },
  ]);
});

test('a feed is shared, reports its failure, reopens, and closes when idle', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const signals: AbortSignal[] = [];
  const feeds = new Feeds(async function* (signal) {
    yield signals.push(signal);
    if (signals.length === 1) throw new Error('lost');
    await once(signal, 'abort');
  });
  assert.deepEqual(await Promise.all([feeds.read(), feeds.read()]), [1, 1]);
  await setImmediate();
  await assert.rejects(feeds.read(), /lost/);
  assert.equal(await feeds.read(), 2);
  t.mock.timers.tick(60_000);
  assert.equal(signals[1]?.aborted, true);
  assert.equal(await feeds.read(), 3);
});

test('a service has the requests of all nodes, also while it has no task', () => {
  const requests = [{ service: 'web', responses: [0, 0, 0, 0, 10] }];
  const reports = ['a', 'b'].map((nodeId) =>
    decode('NodeReport', encode('NodeReport', { nodeId, startMs: 5000, endMs: 10_000, requests })),
  );
  const [service] = withRequests(describeObjects(objectsWith(), 0).services, reports, 10_000);
  assert.deepEqual(service?.requests, { perSecond: 4, count: 20, errors: 20, latencyP95Ms: undefined });
});

test('managers that are too old give an error, and not an empty list of problems or events', async () => {
  const unknown = (): Promise<never> => Promise.reject(new AppError('unsupported', 'unknown method'));
  const control = { service: () => ({ listProblems: unknown }), telemetry: { getTimeline: unknown } };
  const source = new ClusterSource({} as Context, control as unknown as Control);
  await assert.rejects(source.problems(), /the managers are too old to list problems/);
  await assert.rejects(source.timeline(), /the managers are too old to have a timeline/);
});

test('the list of problems keeps its risks, its unchecked subjects and its gap', async () => {
  const list = {
    problems: [{ severity: 'critical' }, { severity: 'warning', causedBy: 'a', wait: 'it restarts' }],
    risks: [{ severity: 'risk' }],
    unchecked: ['the clock of h2 is unknown'],
    gap: 'node h1 has not reported',
  };
  const listProblems = async (): Promise<object> =>
    decode('ListProblemsResponse', encode('ListProblemsResponse', list));
  const source = new ClusterSource({} as Context, { service: () => ({ listProblems }) } as unknown as Control);
  assert.partialDeepStrictEqual(await source.problems(), {
    ...list,
    problems: [{ health: 'failed' }, { health: 'degraded', causedBy: 'a', wait: 'it restarts' }],
    risks: [{ health: 'unknown' }],
  });
});
