/**
 * Decides which requests get no answer. A request is unanswered once it has waited for its response headers longer than its service takes
 * to answer, or if its client gives up a wait that was unusually long. Each proxy's agent decides that, and all views add up the result.
 */
import type { RequestCounts } from '../../gen/tallship/v1/RequestCounts.ts';
import { countSlow } from '../health/request-health.ts';
import { addLatencies, countRequests, latencyBoundsMs, quantile, type RequestStats } from './request-stats.ts';

/** A request that a task has received whole, and whose response headers have not arrived. */
export interface WaitingRequest {
  readonly id: string;
  readonly serviceId: string;
  readonly taskId: string | undefined;
  readonly waitedMs: number;
}

/** The number of responses in one bucket of a service's latencies that are server errors. `msMin` is the bucket's lower bound. */
export interface TimedFailures {
  readonly serviceId: string;
  readonly msMin: number;
  readonly count: number;
}

/** A limit is the latency within which a `share` of the service's answers have come, and at least `msMin`. */
const limits = {
  /** For a request that still waits. The share is so high that a service's long polls and slow reports are within it. */
  overdue: { share: 0.999, msMin: 10_000 },
  /** For a request whose client has left. A visitor who leaves sooner has cancelled it. */
  givenUp: { share: 0.95, msMin: 2000 },
} as const;
/** Stands for the latencies beyond the histogram's last bound. */
const limitMsMax = 120_000;
/** The time constant with which past latencies fade, so that the late answers of an incident do not excuse the next one for long. */
const fadeMs = 3600_000;
const idleMsMax = 7 * 24 * 3600_000;

interface Wait extends WaitingRequest {
  readonly isCounted: boolean;
}

interface ServiceState {
  readonly atMs: number;
  readonly latencies: readonly number[];
  readonly waits: ReadonlyMap<string, Wait>;
}

/** Follows the waiting requests of one proxy from report to report. */
export class UnansweredRequests {
  readonly #services = new Map<string, ServiceState>();
  #isFirst = true;

  /** Adds the unanswered requests to an interval's statistics. `waiting` are the requests that wait at its end. */
  count(
    requests: readonly RequestStats[],
    waiting: readonly WaitingRequest[],
    nowMs: number,
    failures: readonly TimedFailures[] = [],
  ): RequestStats[] {
    const byService = Map.groupBy(waiting, ({ serviceId }) => serviceId);
    if (this.#isFirst) for (const [id, own] of byService) this.#services.set(id, inherit(own, nowMs));
    this.#isFirst = false;
    for (const [id, { atMs }] of this.#services) if (nowMs - atMs > idleMsMax) this.#services.delete(id);
    const failed = Map.groupBy(failures, ({ serviceId }) => serviceId);
    return requests.map((stats) =>
      this.#countService(stats, byService.get(stats.serviceId) ?? [], nowMs, failed.get(stats.serviceId) ?? []),
    );
  }

  #countService(
    stats: RequestStats,
    waiting: readonly WaitingRequest[],
    nowMs: number,
    failures: readonly TimedFailures[],
  ): RequestStats {
    const before = this.#services.get(stats.serviceId);
    const weight = Math.exp(-Math.abs(nowMs - (before?.atMs ?? nowMs)) / fadeMs);
    const ids = new Set(waiting.map(({ id }) => id));
    const gone = [...(before?.waits.values() ?? [])].filter(({ id }) => !ids.has(id));
    const past = before?.latencies.map((count) => count * weight) ?? [];
    const latencies = addLatencies(withoutFailedWaits(stats, failures, gone), past);
    const [overdueMs, givenUpMs] = [limitOf(latencies, limits.overdue), limitOf(latencies, limits.givenUp)];
    const wasCounted = ({ id }: WaitingRequest): boolean => before?.waits.get(id)?.isCounted === true;
    const waits = new Map(
      waiting.map((one) => [one.id, { ...one, isCounted: wasCounted(one) || one.waitedMs >= overdueMs }]),
    );
    this.#services.set(stats.serviceId, { atMs: nowMs, latencies, waits });
    const overdue = [...waits.values()].filter((one) => one.isCounted && !wasCounted(one));
    const ended = gone.filter(({ isCounted, waitedMs }) => isCounted || waitedMs >= givenUpMs);
    if (overdue.length + ended.length === 0) return stats;
    const slowAnswers = countSlow(stats.latencies, Math.min(givenUpMs, Math.max(...latencyBoundsMs))).errors;
    const lateSuccesses = countLateSuccesses(stats, failures, ended);
    const tasks = { ...stats.tasks };
    for (const id of new Set([...overdue, ...ended].flatMap(({ taskId }) => taskId ?? []))) {
      const isOwn = ({ taskId }: Wait): boolean => taskId === id;
      const own = { overdue: overdue.filter(isOwn), ended: ended.filter(isOwn), slowAnswers, lateSuccesses };
      const counts = tasks[id] ?? { requests: 0, errors: 0 };
      tasks[id] = { ...counts, ...settle(counts, counts.abandoned ?? 0, own) };
    }
    return {
      ...stats,
      tasks,
      total: settle(countRequests(stats), stats.abandoned ?? 0, { overdue, ended, slowAnswers, lateSuccesses }),
    };
  }
}

/**
 * The state of a service whose requests wait when the agent starts. They are all that is known of its past, and the previous agent has
 * counted those that are overdue.
 */
function inherit(waiting: readonly WaitingRequest[], atMs: number): ServiceState {
  const buckets = Map.groupBy(waiting, ({ waitedMs }) => latencyBoundsMs.filter((ms) => ms <= waitedMs).length);
  return {
    atMs,
    latencies: [...latencyBoundsMs, 0].map((_, at) => buckets.get(at)?.length ?? 0),
    waits: new Map(waiting.map((one) => [one.id, { ...one, isCounted: one.waitedMs >= limits.overdue.msMin }])),
  };
}

/**
 * The latencies that show how long a service takes to answer. They leave out the slow responses that follow a failure: a task's server
 * error, or another task's answer after the proxy has repeated the request, as it does when a task that hangs is stopped.
 */
function withoutFailedWaits(
  { latencies, tasks }: RequestStats,
  failures: readonly TimedFailures[],
  gone: readonly Wait[],
): number[] {
  const slowMs = limits.givenUp.msMin;
  const failedAttempts = Object.values(tasks).reduce((sum, { errors }) => sum + errors, 0);
  const brokenAttempts = Math.max(0, failedAttempts - countFailures(failures, 0));
  const longWaits = gone.filter(({ waitedMs }) => waitedMs >= slowMs).length;
  const kept = [...latencies];
  for (const { msMin, count } of failures.filter((one) => one.msMin >= slowMs)) {
    const at = latencyBoundsMs.indexOf(msMin) + 1;
    kept[at] = Math.max(0, (kept[at] ?? 0) - count);
  }
  // The proxy does not say which responses were to repeated requests, so the slowest are taken for them.
  let rest = Math.min(brokenAttempts, longWaits);
  for (let at = kept.length - 1; (latencyBoundsMs[at - 1] ?? 0) >= slowMs; at--) {
    const count = kept[at] ?? 0;
    [kept[at], rest] = [Math.max(0, count - rest), Math.max(0, rest - count)];
  }
  return kept;
}

function countFailures(failures: readonly TimedFailures[], fromMs: number): number {
  return failures.reduce((sum, { msMin, count }) => (msMin >= fromMs ? sum + count : sum), 0);
}

function limitOf(latencies: readonly number[], { share, msMin }: (typeof limits)[keyof typeof limits]): number {
  const usualMs = quantile(latencies, share) ?? 0;
  return Math.max(msMin, latencyBoundsMs.find((boundMs) => boundMs > usualMs) ?? limitMsMax);
}

/** The successful responses that are so slow that they belong to overdue requests, and not to long waits that were never counted. */
function countLateSuccesses(
  { latencies }: RequestStats,
  failures: readonly TimedFailures[],
  ended: readonly Wait[],
): number {
  const lateMs = limits.overdue.msMin;
  const failed = countFailures(failures, lateMs);
  const uncounted = ended.filter(({ isCounted, waitedMs }) => !isCounted && waitedMs >= lateMs).length;
  return Math.max(0, countSlow(latencies, lateMs).errors - failed - uncounted);
}

interface Changes {
  /** The requests that have become overdue in the interval. */
  readonly overdue: readonly Wait[];
  /** The long waits that have ended in the interval. */
  readonly ended: readonly Wait[];
  readonly slowAnswers: number;
  readonly lateSuccesses: number;
}

/**
 * Adds the unanswered requests to the responses of an interval, and takes out the responses to requests that were counted earlier, such as
 * the proxy's 504. The proxy does not say how a single wait has ended, so that follows from the interval's aborts, errors and slow answers.
 */
function settle({ requests, errors }: RequestCounts, aborts: number, changes: Changes): RequestCounts {
  const { overdue, ended, slowAnswers, lateSuccesses } = changes;
  const counted = ended.filter(({ isCounted }) => isCounted).length;
  // Successes go first, because their latency ties them to a wait, whereas an abort or an error may be any request's.
  const unexplained = counted - Math.min(counted, lateSuccesses, requests - errors);
  const lateAborts = Math.min(unexplained, aborts);
  const lateErrors = Math.min(unexplained - lateAborts, errors);
  const lateAnswers = Math.min(counted - lateAborts - lateErrors, slowAnswers, requests - errors);
  const givenUp = Math.min(aborts - lateAborts, ended.length - counted - (slowAnswers - lateAnswers));
  const unanswered = overdue.length + Math.max(0, givenUp);
  return {
    requests: requests + unanswered - lateErrors - lateAnswers,
    errors: errors + unanswered - lateErrors,
    ...(unanswered > 0 && { unanswered }),
  };
}
