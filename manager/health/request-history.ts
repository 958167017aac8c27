import { addCounts, noRequests } from '../../proto/model/health/request-health.ts';
import { reportPeriodMs, type NodeReport } from '../../proto/model/health/telemetry.ts';
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import { countRequests, type RequestStats } from '../../proto/model/routes/request-stats.ts';

/** Reads the statistics reports that this manager has stored since a time. */
export type PastReports = (sinceMs: number) => AsyncIterable<NodeReport>;

/** A service's requests through all proxies, from `atMs` until the next bucket. */
export interface Bucket {
  readonly atMs: number;
  counts: RequestCounts;
  readonly latencies: number[];
}

/** How far back a service's past reaches. */
export const pastMs = 6 * 3600_000;
/** Requests of this last period are kept for each report period. Older ones are merged into buckets of `coarseMs`. */
export const detailMs = 30 * 60_000;
const coarseMs = 10 * 60_000;

/** Sums each service's requests over all proxies. Reports are timed on arrival, so the nodes' clocks do not matter. */
export class RequestHistory {
  readonly #services = new Map<string, Map<number, Bucket>>();
  #pastReports: PastReports | undefined;
  #firstReportAtMs = Infinity;
  #compactedAtMs = 0;
  /** Whether the stored reports are still being read. */
  isLoading = false;

  constructor(pastReports: PastReports | undefined) {
    this.#pastReports = pastReports;
  }

  add(requests: readonly RequestStats[], nowMs: number): void {
    this.#firstReportAtMs = Math.min(this.#firstReportAtMs, nowMs);
    for (const stats of requests) this.#add(stats.serviceId, nowMs, nowMs, countRequests(stats), stats.latencies);
    if (Math.abs(nowMs - this.#compactedAtMs) >= coarseMs) this.#compact(nowMs);
  }

  /** A service's buckets, in no order. The first call starts to read the stored reports, so a cluster without domains never does. */
  of(serviceId: string, nowMs: number): Bucket[] {
    if (this.#pastReports !== undefined) void this.#load(this.#pastReports, nowMs);
    return [...(this.#services.get(serviceId)?.values() ?? [])].filter(({ atMs }) => atMs <= nowMs);
  }

  forget(serviceId: string): void {
    this.#services.delete(serviceId);
  }

  async #load(pastReports: PastReports, nowMs: number): Promise<void> {
    const untilMs = Math.min(nowMs, this.#firstReportAtMs - 1);
    this.#pastReports = undefined;
    this.isLoading = true;
    try {
      for await (const { endMs, requests } of pastReports(nowMs - pastMs))
        for (const stats of endMs <= untilMs ? requests : [])
          this.#add(stats.serviceId, endMs, nowMs, countRequests(stats), stats.latencies);
    } catch {
      // Go on without the stored reports, which need the event bus. The new reports build up a past of their own.
    } finally {
      this.isLoading = false;
    }
  }

  #add(serviceId: string, timeMs: number, nowMs: number, counts: RequestCounts, latencies: readonly number[]): void {
    const sizeMs = nowMs - timeMs > detailMs ? coarseMs : reportPeriodMs;
    const atMs = timeMs - (timeMs % sizeMs);
    const buckets = this.#services.get(serviceId) ?? new Map<number, Bucket>();
    const bucket = buckets.get(atMs) ?? { atMs, counts: noRequests, latencies: [] };
    bucket.counts = addCounts(bucket.counts, counts);
    for (const [at, count] of latencies.entries()) bucket.latencies[at] = (bucket.latencies[at] ?? 0) + count;
    this.#services.set(serviceId, buckets.set(atMs, bucket));
  }

  #compact(nowMs: number): void {
    const services = [...this.#services];
    this.#compactedAtMs = nowMs;
    this.#services.clear();
    // Drop buckets from the future too, which remain after the clock was set back.
    for (const [id, buckets] of services)
      for (const { atMs, counts, latencies } of buckets.values())
        if (atMs <= nowMs && nowMs - atMs <= pastMs) this.#add(id, atMs, nowMs, counts, latencies);
  }
}
