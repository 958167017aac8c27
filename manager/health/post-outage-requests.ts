import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import { addCounts, isFailing, withoutUnanswered } from '../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import { countRequests, type RequestStats } from '../../proto/model/routes/request-stats.ts';

/** How long after an outage the requests are judged here. By then, the service's history has enough of them to show an incident. */
const watchMs = 75_000;
/** Errors that begin later than this after an outage are not its continuation. */
const startMs = 3 * reportPeriodMs;
/** A shorter outage, such as a restart, is not listed itself, and so needs no continuation. */
const outageMsMin = 30_000;
export const postOutageWindowMs = 2 * reportPeriodMs;

interface Watched {
  /** When the outage was first and last seen. */
  readonly outageSinceMs: number;
  readonly outageAtMs: number;
  reports: { readonly atMs: number; readonly counts: RequestCounts }[];
  hasFailed: boolean;
}

/**
 * Judges a service's requests right after its outage. The requests of an outage are left out of the history, so without this a service that
 * comes back only in part would look healthy until the history has filled again.
 */
export class PostOutageRequests {
  readonly #services = new Map<string, Watched>();

  noteOutage(serviceId: string, nowMs: number): void {
    const known = this.#services.get(serviceId);
    const outageSinceMs = known !== undefined && nowMs - known.outageAtMs <= startMs ? known.outageSinceMs : nowMs;
    this.#services.set(serviceId, { outageSinceMs, outageAtMs: nowMs, reports: [], hasFailed: false });
  }

  forget(serviceId: string): void {
    this.#services.delete(serviceId);
  }

  add(requests: readonly RequestStats[], nowMs: number): void {
    for (const stats of requests) {
      const { serviceId } = stats;
      const watched = this.#services.get(serviceId);
      if (watched === undefined) continue;
      if (Math.abs(nowMs - watched.outageAtMs) > (watched.hasFailed ? watchMs : startMs)) this.forget(serviceId);
      // Only the service's past can tell whether its unanswered requests are a fault.
      else watched.reports.push({ atMs: nowMs, counts: withoutUnanswered(countRequests(stats)) });
    }
  }

  /** The latest requests, if the service answers some of them and still fails many. Once that has ended, it does not start again. */
  failingCounts(serviceId: string, nowMs: number): RequestCounts | undefined {
    const watched = this.#services.get(serviceId);
    if (watched === undefined || watched.outageAtMs - watched.outageSinceMs < outageMsMin) return undefined;
    watched.reports = watched.reports.filter(({ atMs }) => nowMs - atMs < postOutageWindowMs);
    const counts = addCounts(...watched.reports.map((report) => report.counts));
    if (watched.hasFailed ? counts.errors > 0 : counts.errors < counts.requests && isFailing(counts)) {
      watched.hasFailed = true;
      return counts;
    }
    if (watched.hasFailed) this.forget(serviceId);
    return undefined;
  }
}
