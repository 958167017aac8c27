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
  /** The percentage of requests that failed; see `countRequests`. */
  readonly errorPercent: number | null;
  readonly latencyP50Ms: number | null;
  readonly latencyP95Ms: number | null;
}

/** The pseudo service ID under which a service's access log is stored, in the same way as a service's own log. */
export function accessLogId(serviceId: string): string {
  return `access${serviceId.slice('access'.length)}`;
}

/**
 * Counts a service's requests, and as `errors` those that failed. A request fails if it gets a 5xx status, is broken off, or gets no answer
 * (`unanswered.ts`). A 4xx status is no failure, because any client can cause one. Every view and every verdict counts with this function.
 */
export function countRequests({ responses, total }: Pick<RequestStats, 'responses' | 'total'>): RequestCounts {
  return total ?? { requests: sumOf(responses), errors: responses[statusClasses.indexOf('5xx')] ?? 0 };
}

type OpenCounts = Pick<RequestCounts, 'opened' | 'abandoned'>;

/** Adds up the counts of opened and abandoned requests, and leaves out those that are 0. */
export function addOpenCounts(a: OpenCounts, b: OpenCounts = {}): OpenCounts {
  const opened = (a.opened ?? 0) + (b.opened ?? 0);
  const abandoned = (a.abandoned ?? 0) + (b.abandoned ?? 0);
  return { ...(opened !== 0 && { opened }), ...(abandoned > 0 && { abandoned }) };
}

export function addTwoCounts(a: RequestCounts, b: RequestCounts | undefined): RequestCounts {
  const rejected = (a.rejected ?? 0) + (b?.rejected ?? 0);
  const rejectedKnown = (a.rejectedKnown ?? 0) + (b?.rejectedKnown ?? 0);
  const unanswered = (a.unanswered ?? 0) + (b?.unanswered ?? 0);
  return {
    requests: a.requests + (b?.requests ?? 0),
    errors: a.errors + (b?.errors ?? 0),
    ...(rejected > 0 && { rejected }),
    ...(rejectedKnown > 0 && { rejectedKnown }),
    ...(unanswered > 0 && { unanswered }),
    ...addOpenCounts(a, b),
  };
}

/** Adds up request statistics, and returns one sum for each service. A sum has the `open` of its last part. */
export function sumRequests(all: Iterable<RequestStats>): RequestStats[] {
  const sums = new Map<string, RequestStats>();
  for (const stats of all) {
    const sum = sums.get(stats.serviceId);
    const { responses = [], latencies = [], tasks: before = {} } = sum ?? {};
    const tasks = { ...before };
    for (const [id, counts] of Object.entries(stats.tasks)) tasks[id] = addTwoCounts(counts, tasks[id]);
    const { opened: _opened, abandoned: _abandoned, ...rest } = stats;
    sums.set(stats.serviceId, {
      ...rest,
      ...addOpenCounts(stats, sum),
      ...((stats.total ?? sum?.total) && { total: addTwoCounts(countRequests(stats), sum && countRequests(sum)) }),
      responses: add(responses, stats.responses),
      latencies: add(latencies, stats.latencies),
      tasks,
    });
  }
  return [...sums.values()];
}

/** A service's request rates over all nodes, computed from one report of each node. The reports may cover periods of different lengths. */
export function requestRates(reports: readonly NodeReport[], service: string): RequestRates {
  let [requestsPerSecond, errorsPerSecond] = [0, 0];
  let latencies: number[] = [];
  for (const report of reports) {
    const stats = report.requests.find((one) => one.service === service);
    if (stats === undefined) continue;
    const seconds = Math.max(1, (report.endMs - report.startMs) / 1000);
    const { requests, errors } = countRequests(stats);
    requestsPerSecond += requests / seconds;
    errorsPerSecond += errors / seconds;
    latencies = add(latencies, stats.latencies, 1 / seconds);
  }
  return {
    requestsPerSecond,
    errorPercent: requestsPerSecond === 0 ? null : (100 * errorsPerSecond) / requestsPerSecond,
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
