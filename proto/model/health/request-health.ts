/** Counts a service's failed and slow requests, and says when they are too many. `verdict.ts` has the rule that compares two counts. */
import type { RequestCounts } from '../../gen/tallship/v1/RequestCounts.ts';
import { label, readLabel } from '../labels/table.ts';
import type { Labels } from '../labels/types.ts';
import { addTwoCounts, failedRequestsMin, latencyBoundsMs, quantile } from '../routes/request-stats.ts';
import { errorShare, judge, type Sample } from './verdict.ts';

export const noRequests: RequestCounts = { requests: 0, errors: 0 };

/** The smallest number of requests whose error rate can serve as a reference. */
export const requestsMin = 20;
/** An error rate that is higher than its reference by less than this harms too few visitors to act on. */
export const errorMargin = 0.02;

export function addCounts(...all: readonly RequestCounts[]): RequestCounts {
  return all.reduce((a, b) => addTwoCounts(a, b), noRequests);
}

/** The value of the label `expect-status` that allows requests to stay unanswered. It is the status Request Timeout. */
export const timeoutStatus = 408;

export function expectsUnanswered(labels: Labels): boolean {
  return readLabel(labels, label.expectStatus) === timeoutStatus;
}

/** The counts for a verdict on a service whose unanswered requests are no fault. */
export function withoutUnanswered({ unanswered = 0, ...counts }: RequestCounts): RequestCounts {
  return { ...counts, requests: counts.requests - unanswered, errors: counts.errors - unanswered };
}

/** Applies the rule to requests that are judged at once. A few errors are not enough then, because one page view can cause them all. */
export function failsMore(sample: Sample, reference: Sample, margin = errorMargin): boolean {
  return sample.errors >= failedRequestsMin && judge(sample, reference, margin) === 'fail';
}

const priorRequests = 50;

/** Presumes that a service works: a reference without a bad request counts as at least 50 good ones, so that a short past excuses nothing. */
export function withPrior(reference: Sample): Sample {
  return reference.errors === 0 && reference.requests < priorRequests
    ? { requests: priorRequests, errors: 0 }
    : reference;
}

/** From this error rate on, requests count as failing even if the service has always had it. */
export const failingShare = 0.1;

/** Whether a service fails too many requests: a tenth of them, or clearly more than in its `past`. */
export function isFailing(counts: Sample, past: Sample = noRequests): boolean {
  if (counts.errors >= failedRequestsMin && errorShare(counts) >= failingShare) return true;
  return past.requests >= requestsMin && failsMore(counts, past);
}

/** Rates an error share from 0 to 1, for a view that has neither the counts nor the past. `elevated` is failing if the past was better. */
export function errorLevel(share: number): 'normal' | 'elevated' | 'failing' {
  if (share >= failingShare) return 'failing';
  return share >= errorMargin ? 'elevated' : 'normal';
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

/** How the `wait` of a problem with a service's requests begins if the present release has no part in it. */
export const earlierRelease = 'those requests went to an earlier release';
