import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { inflateRawSync } from 'node:zlib';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { connect, nanos } from 'nats';
import { createLog, systemClock } from '../../../proto/base/index.ts';
import { VirtualClock } from '../../../proto/base/virtual-clock.ts';
import type { NodeReportInput } from '../../../proto/gen/tallship/v1/NodeReport.ts';
import { reportsPerResend, type NodeReport } from '../../../proto/model/health/telemetry.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { createMemoryStore } from '../../store/index.ts';
import { History } from '../history.ts';
import { historyUser, renderHistory } from '../server-config.ts';
import { ServerProcess } from '../server-process.ts';
import { findFreePorts } from '../testing/free-ports.ts';
import { Archive } from './archive.ts';
import { mergeReports } from './merge-reports.ts';
import { OutageLog } from './outage-log.ts';
import { ReportLog } from './report-log.ts';
import { TopologyEvents } from './topology-events.ts';
import { TopologyLog } from './topology-log.ts';

const log = createLog({ component: 'bus', level: 'error' });
const { signal } = new AbortController();
/** Ten minutes ago, so that both late and timely records are stored. */
const originMs = Date.now() - 600_000;
const at = (seconds: number): number => originMs + seconds * 1000;
let directory: string;
let server: ServerProcess;
let history: History;
let archive: Archive;
let ports: number[];

before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'ts-telemetry-'));
  ports = await findFreePorts(2);
  const [port = 0, leaf = 0] = ports;
  const configFile = join(directory, 'history.conf');
  const plan = { nodeId: 'm1', directory, password: 'secret', ports: { client: 0, route: 0, leaf, history: port } };
  await writeFile(configFile, renderHistory(plan));
  history = new History({ ...plan, port, clock: systemClock, log });
  server = new ServerProcess({
    configFile,
    check: () => history.check(),
    checkPeriodMs: 2000,
    clock: systemClock,
    log,
  });
  archive = new Archive(history, systemClock, log);
  await drained();
});

after(async () => {
  await archive.close();
  await history.close();
  await server.stop();
  await rm(directory, { recursive: true, force: true });
});

let markers = 0;

/** Writes are stored in order. */
async function drained(): Promise<void> {
  const key = `marker${markers++}`;
  archive.write('stat', key, { startMs: 0, endMs: 0 }, Buffer.alloc(0));
  while ((await archive.last('stat', key).catch(() => undefined)) === undefined) await sleep(20);
}

/** A manager's log, and a node with one connection in each report that answers resend requests. */
function connectNode(nodeId: string): {
  reports: ReportLog;
  send: (sequence: number, extra?: NodeReportInput) => Promise<void>;
  read: (from?: number, to?: number) => Promise<NodeReport[]>;
} {
  const requests: number[] = [];
  const publish = (_: string, data: Uint8Array): unknown => requests.push(decode('ResendRequest', data).fromSequence);
  const reports = new ReportLog({ kind: 'flow', archive, now: Date.now, publish, hostnameOf: (id) => id });
  const deliver = (sequence: number, extra: NodeReportInput): Promise<void> => {
    const interval = { startMs: at(5 * sequence - 5), endMs: at(5 * sequence) };
    const report = { nodeId: 'forged', runId: 'r', sequence, oldestSequence: 1, flows: [{ connections: 1 }] };
    return reports.receive(nodeId, encode('NodeReport', { ...report, ...interval, ...extra }));
  };
  return {
    reports,
    async send(sequence, extra = {}) {
      await deliver(sequence, extra);
      for (let from = requests.shift(); from !== undefined; from = requests.shift()) {
        for (let next = from; next <= sequence && next < from + reportsPerResend; next++) await deliver(next, extra);
      }
    },
    async read(from = 0, to = 10_000) {
      const all: NodeReport[] = [];
      for await (const batch of reports.read({ sinceMs: at(from), untilMs: at(to), follow: false }, signal))
        all.push(...batch.reports);
      return all.filter((report) => report.nodeId === nodeId);
    },
  };
}

const connections = (reports: readonly NodeReport[]): number =>
  reports.reduce((total, { flows }) => total + (flows[0]?.connections ?? 0), 0);

test('reports made during a cut arrive once, also across a crash of the manager', async () => {
  const first = connectNode('cut');
  for (const sequence of [1, 2, 2, 200, 199]) await first.send(sequence);
  assert.equal(connections(await first.read()), 200, 'while writes are queued');
  await drained();
  assert.equal(connections(await first.read()), 200);
  const second = connectNode('cut');
  assert.equal(connections(await second.read()), 192);
  await second.send(201);
  assert.equal(connections(await second.read()), 201);
  assert.partialDeepStrictEqual(await second.read(70, 70), [{ startMs: at(60), endMs: at(120) }]);
  assert.equal(connections(await second.read(550, 550)), 12);
});

test('a client that accepts it gets the recent reports as they are kept, in one batch', async () => {
  const { send, read, reports } = connectNode('packed');
  await send(1);
  await send(30);
  const request = { sinceMs: at(0), untilMs: 0, follow: false, acceptsPacked: true };
  const batches = (await Array.fromAsync(reports.read(request, signal))).filter(({ packedReports }) => packedReports);
  assert.deepEqual(
    batches.map(({ packedReports }) => packedReports?.map((bytes) => decode('NodeReport', inflateRawSync(bytes)))),
    [await read()],
  );
});

test('usage counts each report once, whether it is archived, in memory or both', async () => {
  const { send, reports } = connectNode('usage');
  const extra = { requests: [{ serviceId: 's', service: 'web', responses: [0, 9, 0, 0, 1] }] };
  const counts = async (from: ReportLog): Promise<unknown> => {
    const request = { sinceMs: at(0), untilMs: 0, subject: 'USAGE_OF_SERVICES' as const, selected: [] };
    const series = await Array.fromAsync(from.usage(request, signal));
    return series.map(({ key, total }) => [key, Math.round(total.requests), Math.round(total.errors)]);
  };
  await send(1, extra);
  await send(30, extra);
  assert.deepEqual(await counts(reports), [['web', 300, 30]]);
  reports.flush();
  await drained();
  assert.deepEqual(await counts(connectNode('usage').reports), [['web', 300, 30]]);
});

test('reports that the node had to discard are counted', async () => {
  const { send, read } = connectNode('dropping');
  await send(1);
  await send(50, { oldestSequence: 41 });
  await send(2, { runId: 'restarted' });
  const reports = await read();
  assert.equal(connections(reports), 13);
  assert.deepEqual(reports.map(({ droppedReports }) => droppedReports).filter(Boolean), [39]);
});

test('merging keeps the times at which a path failed and recovered', async () => {
  const { send, reports } = connectNode('paths');
  for (const [index, state] of ['up', 'up', 'down', 'down', 'up'].entries())
    await send(index + 1, { paths: [{ state }] });
  reports.flush();
  const merged = (await connectNode('paths').read()).map(({ startMs, paths }) => [startMs, paths[0]?.state]);
  assert.deepEqual(merged, [
    [at(0), 'up'],
    [at(10), 'down'],
    [at(20), 'up'],
  ]);
});

test('a follower gets the latest report and then new ones, until it leaves', async () => {
  const { send, reports } = connectNode('followed');
  await send(3);
  const leave = new AbortController();
  const seen: unknown[] = [];
  for await (const batch of reports.read({ sinceMs: 0, untilMs: 0, follow: true }, leave.signal)) {
    seen.push(batch.caughtUp || batch.reports[0]?.sequence);
    if (seen.length === 1) await send(4);
    if (seen.length === 3) leave.abort();
  }
  assert.deepEqual(seen, [3, true, 4]);
});

test('outages join both directions, name what failed, and stay apart from a dead node', async () => {
  const outages = new OutageLog({
    archive,
    hasTaskOn: (service, id) => service === `on-${id}`,
    now: Date.now,
    hostnameOf: (id) => id,
  });
  const observe = (
    nodeId: string,
    peerNodeId: string,
    end: number,
    state: string,
    since: number,
    unanswered: number = 0,
  ): void => {
    const paths = [
      { peerNodeId, state, sinceMs: at(since) },
      { peerNodeId: 'dead', state: 'down', sinceMs: at(0) },
    ];
    const source = { service: 'web' };
    const flows = [peerNodeId, 'other'].flatMap((id) => [
      { source, destination: { service: `on-${id}`, nodeId: id }, unanswered },
      { source, destination: { service: `on-${id}` }, via: 'vip', refused: 2 * unanswered },
    ]);
    outages.observe(
      decode('NodeReport', encode('NodeReport', { nodeId, startMs: at(end - 5), endMs: at(end), paths, flows })),
    );
  };
  observe('a', 'b', 105, 'down', 100, 3);
  outages.flush(Infinity);
  observe('a', 'b', 110, 'down', 100, 2);
  observe('a', 'b', 135, 'up', 130);
  observe('a', 'b', 140, 'up', 130, 1);
  observe('b', 'a', 106, 'down', 101);
  observe('b', 'a', 136, 'up', 131);
  const [dead, cut, ...others] = await outages.list({ startMs: 0, endMs: Infinity }, signal);
  assert.deepEqual([dead?.endMs, dead?.paths.length, others], [0, 2, []]);
  assert.deepEqual([cut?.startMs, cut?.endMs, cut?.paths.length], [at(100), at(131), 1]);
  assert.deepEqual(cut?.impacts, [{ source: 'web', destination: 'on-b', refused: 12, unanswered: 6, stalled: 0 }]);
  assert.deepEqual(await outages.list({ startMs: at(132), endMs: Infinity }, signal), [dead]);
});

test('the topology of a past moment has the objects of that moment, without their secrets', async (t) => {
  const clock = new VirtualClock(originMs);
  const store = createMemoryStore({ now: () => clock.now() });
  const topology = new TopologyLog({ archive, store, clock, log });
  t.after(() => topology.stop());
  await clock.advance(10_000);
  await store.update((tx) =>
    tx.create('SERVICE', {
      id: 's',
      spec: { name: 'web', task: { container: { env: ['KEY=hunter2'], networkMode: 'service:vpn' } } },
    }),
  );
  await clock.advance(7200_000);
  await store.update((tx) => tx.remove('SERVICE', 's'));
  await clock.advance(10_000);
  const snapshots = await Promise.all([5, 15, 5000, 7215].map((seconds) => topology.at(at(seconds), signal)));
  assert.deepEqual(
    snapshots.map(({ services }) => services[0]?.spec.name),
    [undefined, 'web', 'web', undefined],
  );
  assert.equal(snapshots[1]?.services[0]?.spec.task.container.networkMode, 'service:vpn');
  assert.doesNotMatch(JSON.stringify(snapshots), /hunter2/);
  await assert.rejects(topology.at(at(-1), signal), { code: 'notFound', message: /history begins at/ });
  await drained();
  assert.deepEqual(
    (await new TopologyEvents(archive).list(signal)).map(({ title }) => title),
    ['service web was created', 'service web was removed'],
  );
});

test('an MTU black hole is an outage, and survives merging among many healthy paths', async () => {
  const written = { write: (): boolean => true, async *read(): AsyncGenerator<never> {} };
  const outages = new OutageLog({ archive: written, hasTaskOn: () => false, now: Date.now, hostnameOf: (id) => id });
  const healthy = Array.from({ length: 20 }, (_, index) => ({ peerNodeId: `n${index}`, state: 'up' }));
  const reportOf = (state: string, since: number): NodeReport => {
    const paths = [...healthy, { peerNodeId: 'n0', encrypted: true, state, sinceMs: at(since) }];
    return decode('NodeReport', encode('NodeReport', { nodeId: 'a', paths }));
  };
  outages.observe(reportOf('mtu-blackhole', 10));
  outages.observe(reportOf('up', 70));
  assert.partialDeepStrictEqual(await outages.list({ startMs: 0, endMs: Infinity }, signal), [
    { state: 'mtu-blackhole', startMs: at(10), endMs: at(70) },
  ]);
  const { paths } = mergeReports([], reportOf('mtu-blackhole', 10));
  assert.deepEqual([paths[0]?.state, paths.length], ['mtu-blackhole', 17]);
});

test('the server has the documented limits, and deletes the oldest records beyond either', async (t) => {
  const connection = await connect({ servers: `127.0.0.1:${ports[0]}`, user: historyUser, pass: 'secret' });
  const { streams } = await connection.jetstreamManager();
  const limits = await Promise.all(
    ['FLOW', 'STAT', 'TOPOLOGY', 'OUTAGE'].map(async (name) => (await streams.info(`TELEMETRY_${name}`)).config),
  );
  t.after(async () => {
    await streams.update('TELEMETRY_FLOW', limits[0] ?? {});
    await connection.close();
  });
  assert.deepEqual(
    limits.map((one) => `${one.max_bytes / 2 ** 20} MiB ${one.max_age / nanos(3600_000)} h`),
    ['256 MiB 24 h', '64 MiB 24 h', '56 MiB 25 h', '8 MiB 24 h'],
  );
  const stored = async (): Promise<number[]> =>
    (await Array.fromAsync(archive.read('flow', 'full', { startMs: 0, endMs: Infinity }, signal))).map(
      ({ startMs }) => startMs,
    );
  await streams.update('TELEMETRY_FLOW', { max_bytes: 35_000 });
  for (const atMs of [1, 2, 3, 4, 5])
    archive.write('flow', 'full', { startMs: atMs, endMs: atMs }, randomBytes(10_000));
  await drained();
  assert.deepEqual(await stored(), [3, 4, 5]);
  await streams.update('TELEMETRY_FLOW', { max_age: nanos(100), duplicate_window: nanos(100) });
  while ((await archive.last('flow', 'full')) !== undefined) await sleep(20);
  assert.deepEqual(await stored(), []);
});

test('a process exits after closing a history that never connected, or failed to open a reader', async () => {
  const script = `
    const { History } = await import('${import.meta.resolve('../history.ts')}');
    const { systemClock: clock } = await import('${import.meta.resolve('../../../proto/base/index.ts')}');
    const [reading, connecting] = [${ports.join()}].map((port) => new History({ port, password: 'secret', clock, log: console }));
    while (await reading.last('LOGS', 'ts.log.x').catch(() => true)) await new Promise((resolve) => setTimeout(resolve, 20));
    console.log(await reading.read('LOGS', 'ts.log..invalid', {}).next().catch((error) => error.code));
    await Promise.all([reading.close(), connecting.close()]);`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
    timeout: 60_000,
  });
  assert.equal(stdout, 'unavailable\n');
});
