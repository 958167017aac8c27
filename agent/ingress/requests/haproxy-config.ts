/** The lines of HAProxy's configuration that measure and log requests. */
import { latencyBoundsMs } from '../../../proto/model/routes/request-stats.ts';
import { knownRequestSections } from './known-requests.ts';

export const latencyTable = 'request-latencies';
/** The name of the socket that receives the access log, in the directory to which the worker is chrooted. */
export const logSocketName = 'log.sock';
/** The size of HAProxy's ring buffer, which holds log lines while the agent is busy or restarting. */
const ringBytes = 4 * 1024 * 1024;
const lineBytesMax = 4096;

export function requestSections({ hasAccessLog }: { readonly hasAccessLog: boolean }): string[] {
  const table = [`backend ${latencyTable}`, '  stick-table type string len 80 size 1m store conn_cnt'];
  const ring = [
    'ring access-log',
    '  format raw',
    `  maxlen ${lineBytesMax}`,
    `  size ${ringBytes}`,
    '  timeout connect 1s',
    '  timeout server 1h',
    `  server agent unix@/${logSocketName}`,
  ];
  return [...table, ...knownRequestSections, ...(hasAccessLog ? ring : [])];
}

/**
 * The frontend's access log settings. Each log line starts with the backend's ID and the time. The query string is omitted, because it
 * often holds a token.
 */
export function frontendLogRules(hasAccessLog: boolean): string[] {
  if (!hasAccessLog) return [];
  const request = '%[var(txn.log_client)] %HM %[var(txn.log_host)]%HPO %ST bytes=%B ms=%Ta';
  const format = `%b %[date(0,ms)] ${request} task=%[var(txn.log_task)] end=%ts agent="%[var(txn.log_agent)]"`;
  return [
    `  log ring@access-log len ${lineBytesMax} format raw local0`,
    `  log-format '${format}'`,
    '  http-request set-log-level silent',
  ];
}

/** The lines of a map from ranges of milliseconds to the buckets of the histogram. */
export const latencyBuckets = [0, ...latencyBoundsMs].map((lowMs, at) => {
  const boundMs = latencyBoundsMs[at];
  return `${lowMs}:${boundMs === undefined ? '' : boundMs - 1} ${at}`;
});

/**
 * The expression for `<backend>/<server>` of the slot that took a request, for the response rules that follow `requestRules`. In a
 * backend's twin, it names the original's slot.
 */
export function slotName(backendId: string): string {
  return `str(${backendId}),concat(/,txn.slot)`;
}

/**
 * The rules that measure and log the requests of a service's backend. `tasksMap` is the file that maps `<backend>/<server>` to a task's ID.
 */
export function requestRules(
  { id, accessLog }: { readonly id: string; readonly accessLog: boolean },
  { tasksMap, bucketsMap }: { readonly tasksMap: string; readonly bucketsMap: string },
): string[] {
  const track = (key: string): string =>
    `  http-response track-sc2 date(0,ms),sub(txn.start_ms),map_int(${bucketsMap},0),concat(/${key}) table ${latencyTable}`;
  const always = [
    '  http-response set-var(txn.slot) srv_name',
    // Count the responses of each latency bucket in a stick table, because HAProxy has no histogram.
    '  http-request set-var(txn.start_ms) date(0,ms)',
    // Only the first rule that matches tracks a response.
    `${track(`${id}/5xx`)} if { status ge 500 }`,
    track(id),
  ];
  if (!accessLog) return always;
  return [
    ...always,
    '  http-request set-log-level info',
    '  http-request set-var(txn.log_client) req.hdr(x-real-ip)',
    '  http-request set-var(txn.log_host) req.hdr(host),field(1,:/)',
    '  http-request set-var(txn.log_agent) req.fhdr(user-agent),bytes(0,200)',
    // Set the slot again, because `http-response` rules do not run for the proxy's own error pages.
    '  http-after-response set-var(txn.slot) srv_name',
    `  http-after-response set-var(txn.log_task) ${slotName(id)},map(${tasksMap})`,
  ];
}
