/** Computes the requests between two readings of one HAProxy worker's counters. */
import type { IngressService } from '../../../proto/gen/tallship/v1/IngressService.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { serviceIdOfBackend } from '../../../proto/model/routes/ingress-nodes.ts';
import {
  addOpenCounts,
  latencyBoundsMs,
  statusClasses,
  sumRequests,
  type RequestStats,
} from '../../../proto/model/routes/request-stats.ts';
import { streamsTable } from '../proxy/forwarding.ts';
import { noTaskServer, originalOf } from '../proxy/twins.ts';
import type { TimedFailures } from '../../../proto/model/routes/unanswered.ts';
import { latencyTable } from './haproxy-config.ts';
import { knownRejectionsTable } from './known-requests.ts';

/** A backend whose requests are counted. A service can have several backends. */
export type CountedService = Pick<IngressService, 'id' | 'name'>;

interface Backend {
  readonly responses: readonly number[];
  readonly inFlight: number;
  /** Requests that ended without a status. */
  readonly withoutStatus: number;
  /** Requests that a task broke off during the upload or the response. */
  readonly brokenOff: number;
}

/** The counters of one server in a backend. They are totals since the worker started. */
export interface Server {
  readonly backend: string;
  /** The task that last used this server slot. Successive tasks reuse a slot. */
  readonly taskId: string | undefined;
  /** The requests that were sent to this server, whether or not they were answered. */
  readonly started: number;
  readonly inFlight: number;
  /** The part of `inFlight` that is WebSockets and event streams. Absent if there are none. */
  readonly streams?: number | undefined;
  /** The requests that ended because of the client. */
  readonly clientAborts?: number;
  /** The responses whose headers have arrived. */
  readonly answered: number;
  readonly answered4xx: number;
  /** The part of `answered4xx` that went to known requests; see `known-requests.ts`. Absent if there were none. */
  readonly answered4xxKnown?: number | undefined;
  readonly answered5xx: number;
  readonly brokenOff: number;
  /** The sum of connection errors, response errors and retries. HAProxy counts some failures twice; see `attemptsBetween`. */
  readonly failures: number;
  /** `unused` for a slot without a task. Otherwise `up` or `down`, according to HAProxy's connection checks. */
  readonly state: 'up' | 'down' | 'unused';
  /** Why the server is down, such as `connection refused`. Empty in other states. */
  readonly reason: string;
}

export interface Reading {
  readonly pid: number;
  /** Whether a reload has replaced the worker. */
  readonly isStopping: boolean;
  readonly backends: ReadonlyMap<string, Backend>;
  /** The servers' counters, by `<backend>/<server>`. */
  readonly servers: ReadonlyMap<string, Server>;
  /** The number of responses in each latency bucket, by `<bucket>/<backend>`. Server errors are apart, with `/5xx` appended. */
  readonly latencies: ReadonlyMap<string, number>;
}

/** The HAProxy commands that read a worker's counters. In `show stat`, the mask 6 selects backends and servers. */
export function readingCommands(tasksMap: string): string[] {
  return [
    'show info',
    'show stat -1 6 -1',
    `show table ${latencyTable}`,
    `show map ${tasksMap}`,
    `show table ${knownRejectionsTable}`,
    `show table ${streamsTable}`,
  ];
}

/** Parses the answers to `readingCommands`. The columns are described in section 9.1 of HAProxy's management guide. */
export function parseReading(answers: readonly string[]): Reading {
  const [info = '', stat = '', table = '', map = '', known = '', open = ''] = answers;
  const streams = parseCountTable(open);
  const knownRejections = parseCountTable(known);
  const tasks = new Map(Array.from(map.matchAll(/^0x\w+ (\S+) (\S+)$/gm), ([, slot, taskId]) => [slot, taskId]));
  const [header = '', ...rows] = stat.trim().split('\n');
  const columns = new Map(header.split(',').map((name, at) => [name, at]));
  const backends = new Map<string, Backend>();
  const servers = new Map<string, Server>();
  // A twin's row follows the original's, because `show stat` keeps the order of the configuration.
  const pairs = Map.groupBy(
    rows.map((row) => row.split(',')),
    ([backend = '', server]) => `${originalOf(backend)}/${server}`,
  );
  for (const [slot, [cells = [], twinCells = []]] of pairs) {
    const [backend = '', server] = cells;
    if (server === noTaskServer) continue;
    const cell = (name: string): string => cells[columns.get(name) ?? -1] ?? '';
    const count = (name: string): number =>
      (Number(cell(name)) || 0) + (Number(twinCells[columns.get(name) ?? -1]) || 0);
    const responses = statusClasses.map((name) => count(`hrsp_${name}`));
    const common = { inFlight: count('scur'), brokenOff: count('srv_abrt') };
    if (server === 'BACKEND') {
      backends.set(backend, { ...common, responses, withoutStatus: count('hrsp_other') });
      continue;
    }
    servers.set(slot, {
      backend,
      taskId: tasks.get(slot),
      ...common,
      // Take the larger counter, because `stot` omits connections that fail at once, and `lbtot` omits sticky requests.
      started: Math.max(count('stot'), count('lbtot')),
      streams: streams.get(slot),
      clientAborts: count('cli_abrt'),
      answered: responses.reduce((sum, one) => sum + one),
      answered4xx: count('hrsp_4xx'),
      answered4xxKnown: knownRejections.get(slot),
      answered5xx: count('hrsp_5xx'),
      failures: count('econ') + count('eresp') + count('wretr') + count('wredis'),
      ...checkState(cell),
    });
  }
  return {
    pid: Number(/^Pid: (\d+)/m.exec(info)?.[1]),
    isStopping: /^Stopping: 1/m.test(info),
    backends,
    servers,
    latencies: parseCountTable(table),
  };
}

function parseCountTable(table: string): Map<string, number> {
  const entries = table.matchAll(/ key=(\S+) .*conn_(?:cnt|cur)=(\d+)/g);
  return new Map(Array.from(entries, ([, key = '', count]) => [key, Number(count)]));
}

function checkState(cell: (name: string) => string): Pick<Server, 'state' | 'reason'> {
  if (cell('status').startsWith('MAINT')) return { state: 'unused', reason: '' };
  if (!cell('status').startsWith('DOWN')) return { state: 'up', reason: '' };
  if (cell('check_status').endsWith('L4TOUT')) return { state: 'down', reason: 'connection timed out' };
  // Keep only the operating system's error from the check result, and drop the details that HAProxy appends.
  const [error = ''] = (cell('last_chk') || cell('check_desc')).replaceAll('"', '').split(/ at | \(/);
  return { state: 'down', reason: error.replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase()) };
}

/**
 * Returns each service's requests between two readings, and omits services that had none. `before` is undefined for a worker that has just
 * started.
 */
export function requestsBetween(
  before: Reading | undefined,
  after: Reading,
  services: readonly CountedService[],
): RequestStats[] {
  const all = new Map<string, RequestStats>();
  for (const { id, name: service } of services) {
    const backend = after.backends.get(id);
    const responses = backend === undefined ? [] : responsesBetween(before?.backends.get(id), backend);
    const serviceId = serviceIdOfBackend(id);
    all.set(id, { serviceId, service, responses, latencies: [...latencyBoundsMs, 0].fill(0), tasks: {} });
  }
  for (const [key, count] of after.latencies) {
    const [bucket, backend = ''] = key.split('/');
    const at = Number(bucket);
    const latencies = all.get(backend)?.latencies;
    if (latencies) latencies[at] = (latencies[at] ?? 0) + growth(before?.latencies.get(key), count);
  }
  for (const [slot, server] of after.servers) {
    const { backend, taskId } = server;
    const earlier = before?.servers.get(slot);
    const counts = attemptsBetween(earlier, server);
    // Attribute the requests to the task only if it had the slot in both readings. Otherwise some may belong to the slot's previous task.
    const isOwn = (earlier?.taskId ?? taskId) === taskId;
    const tasks = all.get(backend)?.tasks;
    const rejected = growth(earlier?.answered4xx, server.answered4xx);
    // The two counters are read at different moments, so the part could otherwise exceed the whole.
    const rejectedKnown = Math.min(rejected, growth(earlier?.answered4xxKnown, server.answered4xxKnown ?? 0));
    const open = openCountsBetween(earlier, server);
    const stats = all.get(backend);
    if (stats) all.set(backend, { ...stats, opened: 0, ...addOpenCounts(stats, open) });
    if (tasks && taskId !== undefined && isOwn && (counts.requests > 0 || Object.keys(open).length > 0))
      tasks[taskId] = {
        ...counts,
        ...open,
        ...(rejected > 0 && { rejected }),
        ...(rejectedKnown > 0 && { rejectedKnown }),
      };
  }
  return sumRequests(
    [...all.values()].filter(({ responses, latencies, tasks, opened, abandoned }) =>
      [...responses, ...latencies, Object.keys(tasks).length, opened, abandoned].some(Boolean),
    ),
  );
}

/** Returns the server errors between two readings that the tasks have sent themselves, and so have a latency. */
export function failuresBetween(before: Reading | undefined, after: Reading): TimedFailures[] {
  return [...after.latencies].flatMap(([key, total]) => {
    const [bucket, backend = '', status] = key.split('/');
    const count = status === undefined ? 0 : growth(before?.latencies.get(key), total);
    const msMin = latencyBoundsMs[Number(bucket) - 1] ?? 0;
    return count > 0 ? { serviceId: serviceIdOfBackend(backend), msMin, count } : [];
  });
}

/** The requests that wait for a server's response, or for the rest of it. Streams are left out, because they are meant to stay open. */
export function countOpen(server: Server | undefined): number {
  return Math.max(0, (server?.inFlight ?? 0) - (server?.streams ?? 0));
}

/** Returns the open requests in the readings of all workers, for each service that has some. */
export function openRequests(readings: readonly Reading[], services: readonly CountedService[]): RequestStats[] {
  const servers = Map.groupBy(
    readings.flatMap((reading) => [...reading.servers.values()]),
    ({ backend }) => serviceIdOfBackend(backend),
  );
  const names = new Map(services.map(({ id, name }) => [serviceIdOfBackend(id), name]));
  return [...names].flatMap(([serviceId, service]) => {
    const open = (servers.get(serviceId) ?? []).reduce((sum, server) => sum + countOpen(server), 0);
    return open > 0 ? [{ serviceId, service, responses: [], latencies: [], tasks: {}, open }] : [];
  });
}

/** Counts by how many a server's open requests have grown between two readings, and how many their clients have aborted. */
function openCountsBetween(before: Server | undefined, after: Server): Pick<RequestCounts, 'opened' | 'abandoned'> {
  // A client that ends a stream, or leaves during a prompt response, has not given up waiting.
  const waiting = countOpen(before) + growth(before?.started, after.started) - attemptsBetween(before, after).requests;
  const abandoned = Math.min(growth(before?.clientAborts, after.clientAborts ?? 0), Math.max(0, waiting));
  return addOpenCounts({ opened: countOpen(after) - countOpen(before), abandoned });
}

/**
 * Counts a backend's responses by status class between two readings. A request that a task aborted counts as a 5xx; if it already had a
 * status, it is subtracted from the 2xx count.
 */
function responsesBetween(before: Backend | undefined, after: Backend): number[] {
  const [informational = 0, successful = 0, redirects = 0, clientErrors = 0, serverErrors = 0] = after.responses.map(
    (count, at) => growth(before?.responses[at], count),
  );
  const brokenOff = growth(before?.brokenOff, after.brokenOff);
  const uploads = Math.min(brokenOff, growth(before?.withoutStatus, after.withoutStatus));
  const truncated = Math.min(brokenOff - uploads, successful);
  return [informational, successful - truncated, redirects, clientErrors, serverErrors + uploads + truncated];
}

/**
 * Counts the attempts to get a response from one server between two readings. A failed attempt counts even if another task then answered
 * the request.
 */
export function attemptsBetween(before: Server | undefined, after: Server): RequestCounts {
  const added = (name: 'started' | 'answered' | 'answered5xx' | 'brokenOff' | 'failures'): number =>
    growth(before?.[name], after[name]);
  const unansweredMax = Math.max(0, (before?.inFlight ?? 0) + added('started') - added('answered'));
  const unanswered = Math.min(added('failures'), unansweredMax);
  const requests = added('answered') + unanswered;
  const errors = added('answered5xx') + Math.min(added('failures'), unanswered + added('brokenOff'));
  return { requests, errors: Math.min(requests, errors) };
}

/** Returns how much a counter has grown. A counter that went down was reset, so its whole value counts. */
function growth(before: number | undefined, after: number): number {
  return before === undefined || after < before ? after : after - before;
}
