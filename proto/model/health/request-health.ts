/**
 * The rules that say when a service's requests fail too often or take too long. The canary, the update, the proxies' choice of tasks, the
 * health check and the dashboard all use them, so that they agree.
 */
import type { RequestCounts } from '../../gen/tallship/v1/RequestCounts.ts';
import { label, readLabel } from '../labels/table.ts';
import type { Labels } from '../labels/types.ts';
import { addTwoCounts, failedRequestsMin, latencyBoundsMs, quantile } from '../routes/request-stats.ts';

export const noRequests: RequestCounts = { requests: 0, errors: 0 };

/** The smallest number of requests whose error rate can serve as a reference. */
export const requestsMin = 20;
/**
 * The G statistic from which two error rates count as different. It corresponds to three standard deviations, so equal rates count as
 * different in about 1 of 700 samples.
 */
const gStatisticMin = 9;
/** The G statistic that corresponds to two standard deviations. */
const gStatisticHint = 4;
/** An error rate that is higher than its reference by less than this harms too few visitors to act on. */
const errorShareMargin = 0.02;

export function addCounts(...all: readonly RequestCounts[]): RequestCounts {
  return all.reduce((a, b) => addTwoCounts(a, b), noRequests);
}

/** The value of the label `expect-status` that allows requests to stay unanswered. It is the status Request Timeout. */
export const timeoutStatus = 408;

export function expectsUnanswered(labels: Labels): boolean {
  return readLabel(labels, label.expectStatus) === timeoutStatus;
}

export interface RequestPeriod {
  readonly requests: RequestCounts;
  readonly periodMs: number;
}

/**
 * Whether a service's past explains its unanswered requests, because a long poll that its client ends looks like a request that hangs. Such
 * polls may grow with the traffic, or be all that is left at night, and the `openRequests` of the past may all reconnect at once.
 */
export function isUsuallyUnanswered(
  now: RequestPeriod,
  past: RequestPeriod & { readonly openRequests?: number },
): boolean {
  if (past.requests.requests < failedRequestsMin) return true;
  const scale = Math.max(
    now.requests.requests / past.requests.requests,
    past.periodMs > 0 ? now.periodMs / past.periodMs : 0,
  );
  return (now.requests.unanswered ?? 0) < 2 * ((past.requests.unanswered ?? 0) * scale + (past.openRequests ?? 0));
}

/** The counts for a verdict on a service whose unanswered requests are no fault. */
export function withoutUnanswered({ unanswered = 0, ...counts }: RequestCounts): RequestCounts {
  return { ...counts, requests: counts.requests - unanswered, errors: counts.errors - unanswered };
}

export function errorShare({ requests, errors }: RequestCounts): number {
  return requests === 0 ? 0 : errors / requests;
}

/** Whether `sample` has a higher error rate than `reference`, by so much that chance is an unlikely cause. */
export function isWorse(sample: RequestCounts, reference: RequestCounts): boolean {
  const isHigher = sample.errors * reference.requests > reference.errors * sample.requests;
  return isHigher && sample.errors >= failedRequestsMin && gStatistic(sample, reference) >= gStatisticMin;
}

/** Whether `sample` hints at a higher error rate than `reference`, so that more requests are worth waiting for. */
export function mayBeWorse(sample: RequestCounts, reference: RequestCounts): boolean {
  return errorShare(sample) > errorShare(reference) && gStatistic(sample, reference) >= gStatisticHint;
}

/** Whether the error rate of `sample` is far enough above that of `reference` to matter. Chance may still be the cause. */
export function isElevated(sample: RequestCounts, reference: RequestCounts): boolean {
  const usual = errorShare(reference);
  return errorShare(sample) >= usual + Math.min(usual / 2, 0.1) + errorShareMargin;
}

/**
 * Whether `sample` is worse than `reference`, and by enough to matter. Use it for samples from different times or different clients, whose
 * error rates always differ a little.
 */
export function isClearlyWorse(sample: RequestCounts, reference: RequestCounts): boolean {
  return isElevated(sample, reference) && isWorse(sample, reference);
}

/**
 * Computes the G-test statistic for the difference between two error rates. Unlike the z-test, the G-test stays accurate when errors are
 * rare and one sample is much smaller.
 */
function gStatistic(a: RequestCounts, b: RequestCounts): number {
  const rate = (a.errors + b.errors) / (a.requests + b.requests);
  const term = (seen: number, expected: number): number => (seen === 0 ? 0 : 2 * seen * Math.log(seen / expected));
  const of = ({ requests, errors }: RequestCounts): number =>
    term(errors, requests * rate) + term(requests - errors, requests * (1 - rate));
  return of(a) + of(b);
}

/** From this error rate on, requests count as failing even if the service has always had it. */
export const failingShare = 0.1;

/** Whether a service fails too many requests: a tenth of them, or clearly more than in its `past`. */
export function isFailing(counts: RequestCounts, past: RequestCounts = noRequests): boolean {
  if (counts.errors >= failedRequestsMin && errorShare(counts) >= failingShare) return true;
  return past.requests >= requestsMin && isClearlyWorse(counts, past);
}

/** Rates an error share from 0 to 1, for a view that has neither the counts nor the past. `elevated` is failing if the past was better. */
export function errorLevel(share: number): 'normal' | 'elevated' | 'failing' {
  if (share >= failingShare) return 'failing';
  return share >= errorShareMargin ? 'elevated' : 'normal';
}

/** A faster response never counts as slow. */
export const slowMsMin = 500;
/** A response is slow if it takes this many times as long as the service's median. */
const slowFactor = 4;
/** The number of responses that show how fast a service usually is. */
const latencySampleMin = 100;

/** The time from which a response is slow, given the service's past `RequestStats.latencies`. Undefined if they are too few. */
export function slowMsOf(pastLatencies: readonly number[]): number | undefined {
  if (countSlow(pastLatencies, 0).requests < latencySampleMin) return undefined;
  const lowestMs = Math.max(slowMsMin, slowFactor * (quantile(pastLatencies, 0.5) ?? 0));
  return latencyBoundsMs.find((boundMs) => boundMs >= lowestMs);
}

/** Counts the responses that took `slowMs` or longer as errors, so that latencies are compared as error rates are. */
export function countSlow(latencies: readonly number[], slowMs: number): RequestCounts {
  const isSlow = (at: number): boolean => (latencyBoundsMs[at - 1] ?? 0) >= slowMs;
  return {
    requests: latencies.reduce((sum, count) => sum + count, 0),
    errors: latencies.reduce((sum, count, at) => (isSlow(at) ? sum + count : sum), 0),
  };
}

/** From this share of slow responses on, the 95th percentile is slow. */
const slowShare = 0.05;

/** Whether a service has become slow: a twentieth of its responses are, and clearly more than in its `past`. Both come from `countSlow`. */
export function isSlowed(counts: RequestCounts, past: RequestCounts): boolean {
  return errorShare(counts) >= slowShare && isClearlyWorse(counts, past);
}

/** How the `wait` of a problem with a service's requests begins if the present release has no part in it. */
export const earlierRelease = 'those requests went to an earlier release';
