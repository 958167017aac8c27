import { Notifier, type Clock } from '../../proto/base/index.ts';
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import { addCounts, noRequests } from '../../proto/model/health/request-health.ts';
import { reportPeriodMs, type NodeReport } from '../../proto/model/health/telemetry.ts';
import {
  addLatencies,
  addTwoCounts,
  countRequests,
  type RequestStats,
} from '../../proto/model/routes/request-stats.ts';
import type { Store } from '../store/index.ts';

/** Reads the statistics reports that this manager has stored since a time. */
export type PastReports = (sinceMs: number) => AsyncIterable<NodeReport>;

export interface StatsSource {
  subscribe(onReport: (report: NodeReport) => void): () => void;
  /** Asks a node to send its next report early. */
  flush?(nodeId: string): void;
}

/** One proxy's report about a service. */
export interface Report extends Pick<RequestStats, 'latencies' | 'tasks'> {
  /** The report has the requests from `fromMs` to `atMs`. */
  readonly fromMs: number;
  readonly atMs: number;
  /** The requests that any task or the proxy itself has answered. */
  readonly counts: RequestCounts;
  /** The number of requests that the service had open at that time, through all proxies. */
  readonly open: number;
}

/** A service's requests through all proxies, from `atMs` until the next bucket. */
export interface Bucket {
  readonly atMs: number;
  /** These two leave out the times that were excused. */
  counts: RequestCounts;
  latencies: readonly number[];
  /** The requests by the `specVersion` of the task that got them. */
  readonly releases: Map<number, RequestCounts>;
}

interface ServiceHistory {
  buckets: Map<number, Bucket>;
  reports: Report[];
  excusedAtMs?: number;
}

/** How far back a service's past reaches. */
export const pastMs = 6 * 3600_000;
/** Requests of this last period are kept for each report period. Older ones are merged into buckets of `coarseMs`. */
export const detailMs = 30 * 60_000;
const coarseMs = 10 * 60_000;
/** The reports of this last period are kept as they came, with the counts of each task. */
const reportsMs = 5 * 60_000;
/** If a node has sent no report for this long, its open requests are dropped and its next report is not awaited. */
const staleMs = 3 * reportPeriodMs;

/**
 * The leader's record of each service's requests, by which releases, canaries and health are judged. Reports are timed on arrival, so the
 * nodes' clocks do not matter.
 */
export class RequestHistory {
  readonly startedAtMs: number;
  /** Announces each report that has requests or is awaited, and the end of `isLoading`. */
  readonly changes = new Notifier();
  /** Whether the stored reports are still being read. */
  isLoading = false;
  readonly #clock: Clock;
  readonly #store: Pick<Store, 'view'> | undefined;
  readonly #services = new Map<string, ServiceHistory>();
  /** The open requests in each node's last report, if it had any. */
  readonly #open = new Map<string, { readonly atMs: number; readonly byService: ReadonlyMap<string, number> }>();
  /** When each node's last report arrived. */
  readonly #reportedAtMs = new Map<string, number>();
  /** The nodes that have been asked for a report since their last one. */
  readonly #flushing = new Set<string>();
  readonly #stats: StatsSource | undefined;
  readonly #unsubscribe: (() => void) | undefined;
  #pastReports: PastReports | undefined;
  #compactedAtMs = 0;

  /** Follows the nodes' statistics in `stats` until `stop` is called. Forgets the services that are removed from `store`. */
  constructor(clock: Clock, stats?: StatsSource, store?: Pick<Store, 'view'>, pastReports?: PastReports) {
    this.#clock = clock;
    this.#stats = stats;
    this.#store = store;
    this.#pastReports = pastReports;
    this.startedAtMs = clock.now();
    this.#unsubscribe = stats?.subscribe((report) => this.observe(report));
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
  }

  observe({ requests, nodeId = '' }: Pick<NodeReport, 'requests'> & Partial<Pick<NodeReport, 'nodeId'>>): void {
    const atMs = this.#clock.now();
    const fromMs = Math.max(this.#reportedAtMs.get(nodeId) ?? -Infinity, atMs - reportPeriodMs);
    const isAwaited = this.#flushing.delete(nodeId);
    this.#reportedAtMs.set(nodeId, atMs);
    const own = new Map(requests.flatMap(({ serviceId, open }) => (open ? [[serviceId, open] as const] : [])));
    if (own.size > 0) this.#open.set(nodeId, { atMs, byService: own });
    else this.#open.delete(nodeId);
    for (const stats of requests) {
      const history = this.#record(stats, atMs);
      if (history === undefined) continue;
      const { serviceId, latencies, tasks } = stats;
      history.reports.push({
        fromMs,
        atMs,
        counts: countRequests(stats),
        open: this.openRequests(serviceId),
        latencies,
        tasks,
      });
      while (Math.abs(atMs - (history.reports[0]?.atMs ?? atMs)) > reportsMs) history.reports.shift();
    }
    if (Math.abs(atMs - this.#compactedAtMs) >= coarseMs) this.#compact(atMs);
    if (requests.length > 0 || isAwaited) this.changes.notify();
  }

  /** Starts to read the stored reports, unless that has been done. A cluster without domains never needs them. */
  load(): void {
    if (this.#pastReports !== undefined) void this.#load(this.#pastReports);
  }

  /** A service's buckets, in no order. */
  buckets(serviceId: string): Bucket[] {
    this.load();
    const nowMs = this.#clock.now();
    return [...(this.#services.get(serviceId)?.buckets.values() ?? [])].filter(({ atMs }) => atMs <= nowMs);
  }

  /** The reports that this leader has received since a time, oldest first. They reach back for five minutes. */
  reports(serviceId: string, sinceMs: number): Report[] {
    return this.#services.get(serviceId)?.reports.filter(({ atMs }) => atMs >= sinceMs) ?? [];
  }

  /** The time up to which all of these nodes have reported their requests. A node that has gone silent holds nothing up. */
  reportedUntilMs(nodeIds: readonly string[]): number {
    const nowMs = this.#clock.now();
    const times = nodeIds.map((id) => this.#lastReportMs(id)).filter((atMs) => Math.abs(nowMs - atMs) <= staleMs);
    return Math.min(nowMs, ...times);
  }

  /** Asks for an early report from each of these nodes that has not reported up to a time. */
  flush(nodeIds: readonly string[], untilMs: number): void {
    for (const id of nodeIds) {
      if (this.#lastReportMs(id) >= untilMs || this.#flushing.has(id)) continue;
      this.#flushing.add(id);
      this.#stats?.flush?.(id);
    }
  }

  /** The number of requests that a service has open; see `RequestStats.open`. */
  openRequests(serviceId: string): number {
    const nowMs = this.#clock.now();
    for (const [nodeId, { atMs }] of this.#open) if (Math.abs(nowMs - atMs) > staleMs) this.#open.delete(nodeId);
    return this.#open.values().reduce((sum, { byService }) => sum + (byService.get(serviceId) ?? 0), 0);
  }

  /** Keeps the next two reports out of the buckets' totals, because an outage or maintenance explains them. */
  excuse(serviceId: string): void {
    this.#historyOf(serviceId).excusedAtMs = this.#clock.now();
  }

  forget(serviceId: string): void {
    this.#services.delete(serviceId);
  }

  #lastReportMs(nodeId: string): number {
    return this.#reportedAtMs.get(nodeId) ?? this.startedAtMs;
  }

  async #load(pastReports: PastReports): Promise<void> {
    this.#pastReports = undefined;
    this.isLoading = true;
    try {
      for await (const { endMs, requests } of pastReports(this.#clock.now() - pastMs))
        for (const stats of endMs <= this.startedAtMs ? requests : []) this.#record(stats, endMs);
    } catch {
      // Go on without the stored reports, which need the event bus. The new reports build up a past of their own.
    } finally {
      this.isLoading = false;
      this.changes.notify();
    }
  }

  /** Adds a report to its bucket. Returns undefined for a removed service, whose last requests are reported after its removal. */
  #record(stats: RequestStats, atMs: number): ServiceHistory | undefined {
    const view = this.#store?.view();
    if (view !== undefined && view.get('SERVICE', stats.serviceId) === undefined) {
      this.forget(stats.serviceId);
      return undefined;
    }
    const history = this.#historyOf(stats.serviceId);
    const sinceExcuseMs = atMs - (history.excusedAtMs ?? -Infinity);
    const isExcused = sinceExcuseMs >= 0 && sinceExcuseMs < 2 * reportPeriodMs;
    const releases = Object.entries(stats.tasks).flatMap(([id, counts]) => {
      const task = view?.get('TASK', id);
      return task === undefined ? [] : [[task.specVersion, counts] as const];
    });
    const totals = isExcused
      ? { counts: noRequests, latencies: [] }
      : { counts: countRequests(stats), latencies: stats.latencies };
    this.#add(history, { atMs, ...totals, releases });
    return history;
  }

  #add(
    { buckets }: ServiceHistory,
    more: Omit<Bucket, 'releases'> & { readonly releases: Iterable<readonly [number, RequestCounts]> },
  ): void {
    const sizeMs = this.#clock.now() - more.atMs > detailMs ? coarseMs : reportPeriodMs;
    const atMs = more.atMs - (more.atMs % sizeMs);
    const bucket: Bucket = buckets.get(atMs) ?? { atMs, counts: noRequests, latencies: [], releases: new Map() };
    bucket.counts = addCounts(bucket.counts, more.counts);
    bucket.latencies = addLatencies(bucket.latencies, more.latencies);
    for (const [version, counts] of more.releases)
      bucket.releases.set(version, addTwoCounts(counts, bucket.releases.get(version)));
    buckets.set(atMs, bucket);
  }

  #historyOf(serviceId: string): ServiceHistory {
    const history = this.#services.get(serviceId) ?? { buckets: new Map(), reports: [] };
    this.#services.set(serviceId, history);
    return history;
  }

  #compact(nowMs: number): void {
    this.#compactedAtMs = nowMs;
    for (const [id, atMs] of this.#reportedAtMs) if (nowMs - atMs > reportsMs) this.#reportedAtMs.delete(id);
    for (const [id, history] of this.#services) {
      const buckets = [...history.buckets.values()];
      history.buckets = new Map();
      // Drop what is from the future too, which remains after the clock was set back.
      for (const bucket of buckets)
        if (bucket.atMs <= nowMs && nowMs - bucket.atMs <= pastMs) this.#add(history, bucket);
      history.reports = history.reports.filter(({ atMs }) => atMs <= nowMs && nowMs - atMs <= reportsMs);
      if (history.buckets.size === 0) this.#services.delete(id);
    }
  }
}

/** Adds up the requests to the tasks that `selects` accepts, which also gets the times of the report. */
export function countOfTasks(
  reports: readonly Report[],
  selects: (taskId: string, atMs: number, fromMs: number) => boolean,
): RequestCounts {
  let sum = noRequests;
  for (const { atMs, fromMs, tasks } of reports)
    for (const [id, counts] of Object.entries(tasks)) if (selects(id, atMs, fromMs)) sum = addTwoCounts(sum, counts);
  return sum;
}

/** Adds up the requests to the tasks whose `specVersion` is among `versions`, or to all tasks. */
export function countOfRelease(buckets: readonly Bucket[], versions?: ReadonlySet<number>): RequestCounts {
  let sum = noRequests;
  for (const { releases } of buckets)
    for (const [version, counts] of releases) if (versions?.has(version) ?? true) sum = addTwoCounts(sum, counts);
  return sum;
}
