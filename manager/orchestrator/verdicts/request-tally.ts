import type { Clock } from '../../../proto/base/index.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { addCounts, isClearlyWorse, requestsMin } from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs, type NodeReport } from '../../../proto/model/health/telemetry.ts';
import { OpenRequests } from '../../../proto/model/routes/open-requests.ts';
import {
  addLatencies,
  addOpenCounts,
  countRequests,
  statusClasses,
} from '../../../proto/model/routes/request-stats.ts';
import type { Store } from '../../store/index.ts';

/** The new tasks of an update are judged by their requests of this last period. */
export const windowMs = 60_000;
/** A service's request counts are kept for this period before its newest request. */
const retentionMs = 120_000;
/** Older counts are kept too while the service has fewer requests than this, so that a quiet service has a baseline. */
export const sampleRequests = 100;
/** How long the counts of a service without requests are kept. */
const idleMsMax = 7 * 24 * 3600_000;
/** A service's request rate is averaged over at least this period, so that one page view does not count as heavy traffic. */
const ratePeriodMsMin = 30_000;
/** A request rate has risen if it is this many times as high as before. */
const riseFactor = 1.5;

export interface RequestSample {
  readonly requests: RequestCounts;
  /** The time in which the service receives that many requests. */
  readonly periodMs: number;
}

interface Entry {
  readonly receivedAtMs: number;
  readonly total: RequestCounts;
  readonly latencies: readonly number[];
  readonly tasks: Readonly<Record<string, RequestCounts>>;
}

/** Whether `sample` has clearly fewer responses with a 4xx or 5xx status than `reference`. */
export function isClearlyBetter(sample: RequestCounts, reference: RequestCounts): boolean {
  const unserved = ({ requests, errors, rejected = 0 }: RequestCounts): RequestCounts => ({
    requests,
    errors: errors + rejected,
  });
  return isClearlyWorse(unserved(reference), unserved(sample));
}

function hasRequests({ requests, opened = 0 }: RequestCounts): boolean {
  return requests > 0 || opened !== 0;
}

/** The requests per millisecond from the first entry until the last, averaged over at least `periodMsMin`. */
function rateOf(entries: readonly Entry[], periodMsMin = 0): number {
  const periodMs = (entries.at(-1)?.receivedAtMs ?? 0) - (entries[0]?.receivedAtMs ?? 0) + reportPeriodMs;
  return entries.reduce((sum, { total }) => sum + total.requests, 0) / Math.max(periodMs, periodMsMin);
}

/** Drops the oldest entries that are neither recent nor needed for `sampleRequests`. */
function trim(entries: Entry[], nowMs: number): void {
  let newer = 0;
  const lastSurplus = entries.findLastIndex(({ receivedAtMs, total }) => {
    const isSurplus = newer >= sampleRequests && receivedAtMs < nowMs - retentionMs;
    newer += total.requests;
    return isSurplus;
  });
  entries.splice(0, lastSurplus + 1);
}

/**
 * Holds the request counts that this leader has received recently. Reports are timestamped on arrival, so the nodes' clocks do not
 * matter.
 */
export class RequestTally {
  readonly startedAtMs: number;
  readonly open = new OpenRequests();
  readonly #clock: Clock;
  readonly #store: Pick<Store, 'view'> | undefined;
  readonly #entries = new Map<string, Entry[]>();
  readonly #unsubscribe: (() => void) | undefined;

  /** Follows the nodes' statistics in `stats` until `stop` is called. Forgets the services that are removed from `store`. */
  constructor(
    clock: Clock,
    stats?: { subscribe(onReport: (report: NodeReport) => void): () => void },
    store?: Pick<Store, 'view'>,
  ) {
    this.#store = store;
    this.#clock = clock;
    this.startedAtMs = clock.now();
    this.#unsubscribe = stats?.subscribe((report) => this.observe(report));
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.();
  }

  observe({ requests, nodeId = '' }: Pick<NodeReport, 'requests'> & Partial<Pick<NodeReport, 'nodeId'>>): void {
    const receivedAtMs = this.#clock.now();
    this.open.observe(nodeId, requests, receivedAtMs);
    for (const stats of requests) {
      const { serviceId, responses, latencies, tasks } = stats;
      const rejected = responses[statusClasses.indexOf('4xx')] ?? 0;
      const total = { ...countRequests(stats), rejected, ...addOpenCounts(stats) };
      if (![total, ...Object.values(tasks)].some(hasRequests)) continue;
      const entries = this.#entries.get(serviceId) ?? [];
      entries.push({ receivedAtMs, total, latencies, tasks });
      trim(entries, receivedAtMs);
      this.#entries.set(serviceId, entries);
    }
    const view = this.#store?.view();
    for (const [serviceId, entries] of this.#entries) {
      const isRemoved = view !== undefined && view.get('SERVICE', serviceId) === undefined;
      if (isRemoved || (entries.at(-1)?.receivedAtMs ?? 0) < receivedAtMs - idleMsMax) this.#entries.delete(serviceId);
    }
  }

  /**
   * The recent requests to the release that has served alone since `sinceMs`. Earlier reports include the responses of other releases, so
   * only their counts for the tasks `taskIds` are used. If the last part of the time had clearly more traffic or better responses, only
   * that part is used, so that neither a quiet night nor a past outage lowers the standard.
   */
  recent(serviceId: string, taskIds: readonly string[], sinceMs: number): RequestSample {
    const ownOf = ({ receivedAtMs, total, tasks }: Entry): RequestCounts =>
      receivedAtMs >= sinceMs ? total : addCounts(...taskIds.flatMap((id) => tasks[id] ?? []));
    const all = (this.#entries.get(serviceId) ?? []).filter(({ total }) => hasRequests(total));
    const own = all.filter((entry) => hasRequests(ownOf(entry)));
    const lastMs = own.at(-1)?.receivedAtMs ?? 0;
    const sampleOf = (spanMs: number): RequestSample => {
      const isInSpan = ({ receivedAtMs }: Entry): boolean => receivedAtMs > lastMs - spanMs;
      const requests = own.filter(isInSpan).reduce((sum, entry) => addCounts(sum, ownOf(entry)), addCounts());
      // The rate comes from the totals, because a release gets only a part of the traffic while it replaces another.
      const perMs = Math.min(rateOf(own.filter(isInSpan)), rateOf(all.filter(isInSpan), ratePeriodMsMin));
      return { requests, periodMs: perMs > 0 ? Math.round(requests.requests / perMs) : 0 };
    };
    return [Infinity, retentionMs, ratePeriodMsMin].map(sampleOf).reduce((long, short) => {
      const hasRisen = short.requests.requests * long.periodMs >= riseFactor * long.requests.requests * short.periodMs;
      return short.requests.requests >= requestsMin && (hasRisen || isClearlyBetter(short.requests, long.requests))
        ? short
        : long;
    });
  }

  /** The requests that a service has had since `sinceMs`, whichever release or proxy answered them. */
  countSince(serviceId: string, sinceMs: number): RequestCounts {
    return (this.#entries.get(serviceId) ?? [])
      .filter(({ receivedAtMs }) => receivedAtMs >= sinceMs)
      .reduce((sum, { total }) => addCounts(sum, total), addCounts());
  }

  /** A service's latencies since `sinceMs`. Reports that count requests to a task outside `taskIds`, if that is given, are left out. */
  latencies(serviceId: string, sinceMs: number, taskIds?: ReadonlySet<string>): number[] {
    return (this.#entries.get(serviceId) ?? [])
      .filter(({ receivedAtMs }) => receivedAtMs >= sinceMs)
      .filter(({ tasks }) => taskIds === undefined || Object.keys(tasks).every((id) => taskIds.has(id)))
      .reduce<number[]>((sum, { latencies }) => addLatencies(sum, latencies), []);
  }

  /** Pairs of a task ID and counts, from the reports that arrived from `sinceMs` until just before `untilMs`. */
  between(serviceId: string, sinceMs: number, untilMs: number): [string, RequestCounts][] {
    return (this.#entries.get(serviceId) ?? [])
      .filter(({ receivedAtMs }) => receivedAtMs >= sinceMs && receivedAtMs < untilMs)
      .flatMap(({ tasks }) => Object.entries(tasks));
  }
}
