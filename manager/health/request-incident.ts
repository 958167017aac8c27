/** Pure functions that decide when a service's errors or slow responses begin to be an incident, and when that is over. */
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  addCounts,
  countSlow,
  errorMargin,
  failingShare,
  failsMore,
  isFailing,
  noRequests,
  requestsMin,
  slowMsOf,
  withoutUnanswered,
} from '../../proto/model/health/request-health.ts';
import { errorShare, raisesDoubt } from '../../proto/model/health/verdict.ts';
import { failedRequestsMin } from '../../proto/model/routes/request-stats.ts';
import { detailMs, pastMs, type Bucket } from '../routes/index.ts';

/** Counts the requests that show a symptom as `errors`, and judges such counts against the service's past. */
export interface Measure {
  readonly count: (bucket: Bucket) => RequestCounts;
  readonly isBad: (counts: RequestCounts, durationMs: number) => boolean;
  readonly past: RequestCounts;
  /** For slow responses, the time from which a response is slow. */
  readonly slowMs?: number;
}

interface Window {
  readonly buckets: readonly Bucket[];
  readonly startMs: number;
  readonly periodMs: number;
}

interface RequestPeriod {
  readonly requests: RequestCounts;
  readonly periodMs: number;
}

/** Derives a measure from the buckets that are older than a window. Undefined if they are too few for that. */
export type Symptom = (past: readonly Bucket[], window: Window) => Measure | undefined;

export interface Incident {
  readonly startMs: number;
  /** The measure at the start. It stays fixed, or a long incident would become the service's past, and end by itself. */
  readonly measure: Measure;
  /** The counts that showed the incident. */
  readonly evidence: RequestCounts;
}

/** The short window finds an incident of a busy service quickly. The longer ones collect enough requests of a quiet service. */
const windowsMs = [30_000, 60_000, 5 * 60_000, detailMs];
/** A window is cut into slices. A burst, as when a task restarts, fills fewer than `badMin` of them or spans fewer than `spanMin`. */
const slices = { count: 6, badMin: 4, spanMin: 5 };
/** An incident ends after at least this long without the symptom. */
const recoveryMs = 60_000;
/** On a quiet service, an incident ends only after the time in which this many more bad requests were to be expected. */
const missedErrorsMin = 8;
/** The absence of bad requests says something only if this many were to be expected. */
export const expectedErrorsMin = 3;
/** A shorter past may lack a service's long polls, which count as unanswered only after a wait. */
const pollsShowMs = 60_000;
/** From this share of slow responses on, the 95th percentile is slow. */
const slowShare = 0.05;

export const errors: Symptom = (buckets, window) => {
  const all = ({ counts }: Bucket): RequestCounts => counts;
  const before = { requests: sum(buckets, all), periodMs: periodMsOf(buckets, window.startMs) };
  const now = { requests: sum(window.buckets, all), periodMs: window.periodMs };
  const isUsual = before.periodMs < pollsShowMs || isUsuallyUnanswered(now, before);
  const count = isUsual ? ({ counts }: Bucket): RequestCounts => withoutUnanswered(counts) : all;
  const past = sum(buckets, count);
  return { count, past, isBad: (counts) => isFailing(counts, past) };
};

/**
 * Whether a service's past explains its unanswered requests, because a long poll that its client ends looks like a request that hangs. Such
 * polls may grow with the traffic, or be all that is left at night.
 */
function isUsuallyUnanswered(now: RequestPeriod, past: RequestPeriod): boolean {
  if (past.requests.requests < failedRequestsMin) return true;
  const scale = Math.max(now.requests.requests / past.requests.requests, now.periodMs / past.periodMs);
  return (now.requests.unanswered ?? 0) < 2 * (past.requests.unanswered ?? 0) * scale;
}

export const slowResponses: Symptom = (buckets, { startMs }) => {
  const latencies: number[] = [];
  for (const bucket of buckets)
    for (const [at, count] of bucket.latencies.entries()) latencies[at] = (latencies[at] ?? 0) + count;
  const slowMs = slowMsOf(latencies);
  if (slowMs === undefined) return undefined;
  const past = countSlow(latencies, slowMs);
  const usualPerMs = past.errors / periodMsOf(buckets, startMs);
  return {
    count: (bucket) => countSlow(bucket.latencies, slowMs),
    // Require more slow responses too, and not only a higher share. Long polls are always slow, and at night they are all that is left.
    isBad: (counts, durationMs) =>
      errorShare(counts) >= slowShare && failsMore(counts, past) && counts.errors > 1.5 * usualPerMs * durationMs,
    past,
    slowMs,
  };
};

/** Finds an incident in the requests from `sinceMs` on. Earlier requests count only as the past. */
export function findIncident(
  buckets: readonly Bucket[],
  symptom: Symptom,
  sinceMs: number,
  nowMs: number,
): Incident | undefined {
  for (const windowMs of windowsMs) {
    const startMs = nowMs - windowMs;
    const window = buckets.filter(({ atMs }) => atMs > startMs && atMs >= sinceMs);
    const past = buckets.filter(({ atMs }) => atMs <= startMs);
    const measure = symptom(past, { buckets: window, startMs, periodMs: windowMs });
    if (measure === undefined) continue;
    const evidence = sum(window, measure.count);
    if (!measure.isBad(evidence, windowMs)) continue;
    const byAge = Map.groupBy(window, ({ atMs }) => Math.floor((slices.count * (nowMs - atMs)) / windowMs));
    const bad = [...byAge].filter(([, slice]) => isHigh(sum(slice, measure.count), measure));
    const ages = bad.map(([age]) => age);
    const [newest, oldest] = [Math.min(...ages), Math.max(...ages)];
    if (bad.length < slices.badMin || oldest - newest + 1 < slices.spanMin) continue;
    const times = bad.flatMap(([, slice]) => slice.flatMap((one) => (measure.count(one).errors > 0 ? one.atMs : [])));
    return { startMs: Math.min(...times), measure, evidence };
  }
  return undefined;
}

/** Whether the last requests between two times look like the start of an incident, which needs more time to show. */
export function isSuspected(buckets: readonly Bucket[], symptom: Symptom, sinceMs: number, untilMs: number): boolean {
  const startMs = untilMs - Math.min(...windowsMs);
  const window = buckets.filter(({ atMs }) => atMs > Math.max(startMs, sinceMs) && atMs <= untilMs);
  const past = buckets.filter(({ atMs }) => atMs <= startMs);
  const measure = symptom(past, { buckets: window, startMs, periodMs: untilMs - startMs });
  return (
    measure !== undefined &&
    window.some((bucket) => isHigh(measure.count(bucket), measure)) &&
    sum(window, measure.count).errors > 1
  );
}

/**
 * Whether an incident has ended. That takes more evidence than its start did, so that an entry does not come and go. `replacedAtMs` is
 * when the service's oldest task began to serve. If all tasks are newer than the incident, only their requests count, so a fix shows soon.
 */
export function isOver(
  buckets: readonly Bucket[],
  symptom: Symptom,
  incident: Incident,
  nowMs: number,
  replacedAtMs = 0,
): boolean {
  const { startMs, measure, evidence } = incident;
  const bad = buckets.filter((one) => one.atMs >= startMs && measure.count(one).errors > 0);
  const lastMs = bad.reduce((latest, { atMs }) => Math.max(latest, atMs), startMs);
  const gapMs = (lastMs - startMs) / Math.max(1, sum(bad, measure.count).errors);
  if (nowMs < startMs || nowMs - lastMs > Math.min(detailMs, Math.max(recoveryMs, missedErrorsMin * gapMs)))
    return true;
  // Judge a change that has lasted as long as the whole past against that past, because it has become the service's usual state.
  if (nowMs - startMs > pastMs && findIncident(buckets, symptom, 0, nowMs) === undefined) return true;
  const latest = countSince(buckets, measure, Math.max(nowMs - recoveryMs, replacedAtMs > startMs ? replacedAtMs : 0));
  return latest.requests >= 2 * requestsMin && !isHigh(latest, measure) && failsMore(evidence, latest);
}

/** Whether the latest requests lack the symptom, although the incident's rate would have shown it in them. */
export function hasStopped(buckets: readonly Bucket[], { measure, evidence }: Incident): boolean {
  let latest = noRequests;
  for (const bucket of buckets.toSorted((a, b) => b.atMs - a.atMs)) {
    latest = addCounts(latest, measure.count(bucket));
    const expected = latest.requests * errorShare(evidence);
    if (expected >= expectedErrorsMin) return latest.errors < expected / 4 && !isHigh(latest, measure);
  }
  return false;
}

export function countSince(buckets: readonly Bucket[], { count }: Measure, sinceMs: number): RequestCounts {
  return sum(
    buckets.filter(({ atMs }) => atMs >= sinceMs),
    count,
  );
}

/** Whether counts look like part of an incident, however few they are. */
function isHigh(counts: RequestCounts, { past, slowMs }: Measure): boolean {
  return (
    raisesDoubt(counts, past, errorMargin) ||
    (slowMs === undefined && errorShare(withoutUnanswered(counts)) >= failingShare)
  );
}

function periodMsOf(buckets: readonly Bucket[], untilMs: number): number {
  return untilMs - buckets.reduce((first, { atMs }) => Math.min(first, atMs), untilMs - 1);
}

function sum(buckets: readonly Bucket[], count: Measure['count']): RequestCounts {
  return buckets.reduce((total, bucket) => addCounts(total, count(bucket)), noRequests);
}
