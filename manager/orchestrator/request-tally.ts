import type { Clock } from '../../proto/base/index.ts';
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import { addCounts, countResponses } from '../../proto/model/health/request-health.ts';
import { reportPeriodMs, type NodeReport } from '../../proto/model/health/telemetry.ts';
import { statusClasses } from '../../proto/model/routes/request-stats.ts';

/** How long request counts are kept in memory. That is ample, because the orchestrator adds them to the stored counts within seconds. */
export const retentionMs = 120_000;
/** A service's request rate is averaged over at least this period, so that one page view does not count as heavy traffic. */
const ratePeriodMsMin = 30_000;

export interface RequestSample {
  readonly requests: RequestCounts;
  /** The time in which the service receives that many requests. */
  readonly periodMs: number;
}

interface Entry {
  readonly receivedAtMs: number;
  readonly total: RequestCounts;
  readonly tasks: Readonly<Record<string, RequestCounts>>;
}

/** The requests per millisecond from the first entry until `nowMs`, averaged over at least `periodMsMin`. */
function rateOf(entries: readonly Entry[], nowMs: number, periodMsMin = 0): number {
  const periodMs = nowMs - (entries[0]?.receivedAtMs ?? nowMs) + reportPeriodMs;
  return entries.reduce((sum, { total }) => sum + total.requests, 0) / Math.max(periodMs, periodMsMin);
}

/**
 * Holds the request counts that this leader has received recently. Reports are timestamped on arrival, so the nodes' clocks do not
 * matter.
 */
export class RequestTally {
  readonly startedAtMs: number;
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.startedAtMs = clock.now();
  }

  observe({ requests }: Pick<NodeReport, 'requests'>): void {
    const receivedAtMs = this.#clock.now();
    for (const { serviceId, responses, tasks } of requests) {
      const entries = this.#entries.get(serviceId) ?? [];
      const rejected = responses[statusClasses.indexOf('4xx')] ?? 0;
      entries.push({ receivedAtMs, total: { ...countResponses(responses), rejected }, tasks });
      this.#entries.set(serviceId, entries);
    }
    for (const [serviceId, entries] of this.#entries) {
      while ((entries[0]?.receivedAtMs ?? Infinity) < receivedAtMs - retentionMs) entries.shift();
      if (entries.length === 0) this.#entries.delete(serviceId);
    }
  }

  /**
   * The recent requests to the release that has served alone since `sinceMs`. Earlier reports include the responses of other releases, so
   * only their counts for the tasks `taskIds` are used.
   */
  recent(serviceId: string, taskIds: readonly string[], sinceMs: number): RequestSample {
    const ownOf = ({ receivedAtMs, total, tasks }: Entry): RequestCounts =>
      receivedAtMs >= sinceMs ? total : addCounts(...taskIds.flatMap((id) => tasks[id] ?? []));
    const all = (this.#entries.get(serviceId) ?? []).filter(({ total }) => total.requests > 0);
    const own = all.filter((entry) => ownOf(entry).requests > 0);
    const requests = addCounts(...own.map(ownOf));
    const nowMs = this.#clock.now();
    // The rate comes from the totals, because a release gets only a part of the traffic while it replaces another.
    const perMs = Math.min(rateOf(own, nowMs), rateOf(all, nowMs, ratePeriodMsMin));
    return { requests, periodMs: perMs > 0 ? Math.round(requests.requests / perMs) : 0 };
  }

  /** Pairs of a task ID and counts, from the reports that arrived from `sinceMs` until just before `untilMs`. */
  between(serviceId: string, sinceMs: number, untilMs: number): [string, RequestCounts][] {
    return (this.#entries.get(serviceId) ?? [])
      .filter(({ receivedAtMs }) => receivedAtMs >= sinceMs && receivedAtMs < untilMs)
      .flatMap(({ tasks }) => Object.entries(tasks));
  }
}
