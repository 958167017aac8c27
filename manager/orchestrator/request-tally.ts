import type { Clock } from '../../proto/base/index.ts';
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  addCounts,
  countResponses,
  errorShare,
  isClearlyWorse,
  noRequests,
  requestsMin,
} from '../../proto/model/health/request-health.ts';
import { reportPeriodMs, type NodeReport } from '../../proto/model/health/telemetry.ts';
import { statusClasses } from '../../proto/model/routes/request-stats.ts';

/** How long request counts are kept in memory. That is ample, because the orchestrator adds them to the stored counts within seconds. */
const retentionMs = 120_000;

interface Entry {
  readonly receivedAtMs: number;
  readonly total: RequestCounts;
  readonly tasks: Readonly<Record<string, RequestCounts>>;
}

function sum(entries: readonly Entry[]): RequestCounts {
  return entries.reduce((counts, { total }) => addCounts(counts, total), noRequests);
}

/** Counts rejected requests as errors, so that both are compared as error rates are. */
function unserved(entries: readonly Entry[]): RequestCounts {
  const { requests, errors, rejected = 0 } = sum(entries);
  return { requests, errors: errors + rejected };
}

/** The index from which the smallest share of the requests went unserved, or 0 if the earlier entries are not clearly worse. */
function recoveryIndex(entries: readonly Entry[], nowMs: number): number {
  let [index, share] = [0, Infinity];
  for (const [at, { receivedAtMs }] of entries.entries()) {
    const later = unserved(entries.slice(at));
    // A shorter period could lack the reports of some proxies.
    if (later.requests < requestsMin || receivedAtMs > nowMs - reportPeriodMs) break;
    if (errorShare(later) < share) [index, share] = [at, errorShare(later)];
  }
  return index > 0 && isClearlyWorse(unserved(entries.slice(0, index)), unserved(entries.slice(index))) ? index : 0;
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
   * A service's recent requests, and the length of their period. If the service has clearly recovered during that period, as after the
   * rollback of a failed release, only the requests since then count.
   */
  recent(serviceId: string): { readonly requests: RequestCounts; readonly periodMs: number } {
    const all = (this.#entries.get(serviceId) ?? []).filter(({ total }) => total.requests > 0);
    const entries = all.slice(recoveryIndex(all, this.#clock.now()));
    const [first] = entries;
    const periodMs = first === undefined ? 0 : Math.round(this.#clock.now() - first.receivedAtMs) + reportPeriodMs;
    return { requests: sum(entries), periodMs };
  }

  /** Pairs of a task ID and counts, from the reports that arrived from `sinceMs` until just before `untilMs`. */
  between(serviceId: string, sinceMs: number, untilMs: number): [string, RequestCounts][] {
    return (this.#entries.get(serviceId) ?? [])
      .filter(({ receivedAtMs }) => receivedAtMs >= sinceMs && receivedAtMs < untilMs)
      .flatMap(({ tasks }) => Object.entries(tasks));
  }
}
