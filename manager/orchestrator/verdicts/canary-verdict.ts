import type { CanaryStatus } from '../../../proto/gen/tallship/v1/CanaryStatus.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import type { RequestEvidence } from '../../../proto/gen/tallship/v1/RequestEvidence.ts';
import { errorMargin, failsMore, requestsMin } from '../../../proto/model/health/request-health.ts';
import { measures } from '../../../proto/model/health/request-measures.ts';
import { compareErrors } from '../../../proto/model/services/canary.ts';

type Verdict = Pick<CanaryStatus, 'state' | 'message'>;

/** Both versions serve the same visitors at the same time, so a smaller difference than between two releases means something. */
const canaryMargin = errorMargin / 4;

interface Trial {
  readonly isOver: boolean;
  /** The share of the requests that the canary must get; 0 if clients stick to their tasks. */
  readonly percent: number;
  /** Describes the requests that look worse on the canary, if they are too few for a verdict. */
  readonly doubt?: string | undefined;
}

/**
 * Judges a canary by comparing its error rate with the previous version's. A canary can fail at any time, but can pass only when its trial
 * is over. Returns undefined while there is no verdict.
 */
export function judgeCanary(canary: RequestCounts, previous: RequestCounts, trial: Trial): Verdict | undefined {
  const counts = compareErrors(canary, previous);
  if (failsMore(canary, previous, canaryMargin)) return { state: 'CANARY_FAILED', message: counts };
  if (!trial.isOver) return undefined;
  // Fail a canary that received far fewer requests than its share. A proxy sends nothing to a task that refuses connections, so such a
  // canary shows no errors.
  const due = Math.round(((canary.requests + previous.requests) * trial.percent) / 100);
  if (due >= 2 * requestsMin && canary.requests < due / 4) {
    const message = `the new version accepted only ${canary.requests} of the ${due} requests that were its share`;
    return { state: 'CANARY_FAILED', message };
  }
  if (trial.doubt !== undefined) return { state: 'CANARY_INCONCLUSIVE', message: trial.doubt };
  if (Math.min(canary.requests, previous.requests) >= requestsMin) return { state: 'CANARY_PASSED', message: counts };
  const sample =
    canary.errors > 0
      ? counts
      : `the new version got ${canary.requests} requests and the previous one ${previous.requests}`;
  return { state: 'CANARY_INCONCLUSIVE', message: `${sample}, but each needs ${requestsMin}` };
}

/** What to remember of a canary that fails more requests than the previous version: the measure that has most of its errors. */
export function canaryEvidence(canary: RequestCounts, previous: RequestCounts): RequestEvidence | undefined {
  if (!failsMore(canary, previous, canaryMargin)) return undefined;
  const { name, count } = 2 * (canary.unanswered ?? 0) > canary.errors ? measures.unanswered : measures.errors;
  return { measure: name, candidate: count(canary), reference: count(previous) };
}
