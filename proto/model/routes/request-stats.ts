/** The statistics and access logs of the requests that ingress nodes pass to services. */
import type { RequestCounts } from '../../gen/tallship/v1/RequestCounts.ts';
import type { RequestStats } from '../../gen/tallship/v1/RequestStats.ts';
import type { NodeReport } from '../health/telemetry.ts';

export type { RequestStats };

/** The upper bounds of `RequestStats.latencies`; one more bucket holds the rest. Reports are stored, so these never change. */
export const latencyBoundsMs = [1, 2, 3, 5, 10, 20, 30, 50, 100, 200, 300, 500, 1000, 2000, 3000, 5000, 10_000, 30_000];

export const statusClasses = ['1xx', '2xx', '3xx', '4xx', '5xx'] as const;

/** A service's request rate, error rate and latencies. The nullable fields are null if there were no requests. */
export interface RequestRates {
  readonly requestsPerSecond: number;
  /** The percentage of responses with a 5xx status. */
  readonly errorPercent: number | null;
  readonly latencyP50Ms: number | null;
  readonly latencyP95Ms: number | null;
}

/** The pseudo service ID under which a service's access log is stored, in the same way as a service's own log. */
export function accessLogId(serviceId: string): string {
  return `access${serviceId.slice('access'.length)}`;
}

type Unanswered = Pick<RequestCounts, 'opened' | 'abandoned'>;

/** Adds up the counts of unanswered requests, and leaves out those that are 0. */
export function addUnanswered(a: Unanswered, b: Unanswered = {}): Unanswered {
  const opened = (a.opened ?? 0) + (b.opened ?? 0);
  const abandoned = (a.abandoned ?? 0) + (b.abandoned ?? 0);
  return { ...(opened !== 0 && { opened }), ...(abandoned > 0 && { abandoned }) };
}

export function addTwoCounts(a: RequestCounts, b: RequestCounts | undefined): RequestCounts {
  const rejected = (a.rejected ?? 0) + (b?.rejected ?? 0);
  const rejectedKnown = (a.rejectedKnown ?? 0) + (b?.rejectedKnown ?? 0);
  return {
    requests: a.requests + (b?.requests ?? 0),
    errors: a.errors + (b?.errors ?? 0),
    ...(rejected > 0 && { rejected }),
    ...(rejectedKnown > 0 && { rejectedKnown }),
    ...addUnanswered(a, b),
  };
}

/** Adds up request statistics, and returns one sum for each service. A sum has the `open` of its last part. */
export function sumRequests(all: Iterable<RequestStats>): RequestStats[] {
  const sums = new Map<string, RequestStats>();
  for (const stats of all) {
    const { responses = [], latencies = [], tasks: before = {} } = sums.get(stats.serviceId) ?? {};
    const tasks = { ...before };
    for (const [id, counts] of Object.entries(stats.tasks)) tasks[id] = addTwoCounts(counts, tasks[id]);
    const { opened: _opened, abandoned: _abandoned, ...rest } = stats;
    sums.set(stats.serviceId, {
      ...rest,
      ...addUnanswered(stats, sums.get(stats.serviceId)),
      responses: add(responses, stats.responses),
      latencies: add(latencies, stats.latencies),
      tasks,
    });
  }
  return [...sums.values()];
}

/** A service's request rates over all nodes, computed from one report of each node. The reports may cover periods of different lengths. */
export function requestRates(reports: readonly NodeReport[], service: string): RequestRates {
  const perSecond = (key: 'responses' | 'latencies'): number[] =>
    reports.reduce<number[]>((sums, { startMs, endMs, requests }) => {
      const counts = requests.find((one) => one.service === service)?.[key] ?? [];
      const seconds = Math.max(1, (endMs - startMs) / 1000);
      return add(sums, counts, 1 / seconds);
    }, []);
  const [responses, latencies] = [perSecond('responses'), perSecond('latencies')];
  const requestsPerSecond = sumOf(responses);
  return {
    requestsPerSecond,
    errorPercent:
      requestsPerSecond === 0 ? null : (100 * (responses[statusClasses.indexOf('5xx')] ?? 0)) / requestsPerSecond,
    latencyP50Ms: quantile(latencies, 0.5),
    latencyP95Ms: quantile(latencies, 0.95),
  };
}

/** Estimates a latency quantile from a histogram. It interpolates within a bucket, as Prometheus's `histogram_quantile` does. */
export function quantile(buckets: readonly number[], share: number): number | null {
  let rank = share * sumOf(buckets);
  for (const [index, count] of buckets.entries()) {
    const lowMs = latencyBoundsMs[index - 1] ?? 0;
    if (count > 0 && rank <= count) return lowMs + (((latencyBoundsMs[index] ?? lowMs) - lowMs) * rank) / count;
    rank -= count;
  }
  return null;
}

export function addLatencies(a: readonly number[], b: readonly number[]): number[] {
  return add(a, b);
}

function add(a: readonly number[], b: readonly number[], factor = 1): number[] {
  return Array.from({ length: Math.max(a.length, b.length) }, (_, at) => (a[at] ?? 0) + (b[at] ?? 0) * factor);
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

/** The smallest number of failed requests that says anything about the health of a task or a route. */
export const failedRequestsMin = 5;

/** The statuses with which a task fails a probe. They leave out 501, with which some working servers refuse the method `GET`. */
export const failingStatuses: ReadonlySet<number> = new Set([500, 502, 503, 504]);
