/** Sets the requests to a new release beside those to the previous one, for one measure. */
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import { noRequests, withPrior } from '../../../proto/model/health/request-health.ts';
import { measures, type Measure } from '../../../proto/model/health/request-measures.ts';
import { judge, raisesDoubt, type Sample, type Verdict } from '../../../proto/model/health/verdict.ts';
import { poolSinceChange, usualVisitsPerMs } from './baseline.ts';

/** What is known of the previous release, and of the service's present traffic. */
export interface ComparisonBasis {
  readonly baseline: Pick<ReleaseBaseline, 'requests' | 'periodMs' | 'openRequests' | 'outage'>;
  readonly visitsPerMs: number;
  /** The number of requests that the whole service has open. */
  readonly open: number;
}

/** The requests of one period: to the new release, and to those tasks of the previous one that were still serving. */
export interface Period {
  readonly next: RequestCounts;
  readonly old?: RequestCounts;
}

export interface Comparison {
  readonly verdict: Verdict;
  readonly isDoubtful: boolean;
  readonly candidate: Sample;
  readonly reference: Sample;
}

export function compare(
  measure: Measure,
  { next, old = noRequests }: Period,
  basis: ComparisonBasis,
  alpha?: number,
): Comparison {
  const { requests, outage, openRequests = 0 } = basis.baseline;
  const usualPerMs = usualVisitsPerMs(basis.baseline);
  const rise = usualPerMs > 0 ? basis.visitsPerMs / usualPerMs : 1;
  // The previous release's long polls and downloads move to the new tasks, and their number grows with the traffic. It
  // varies by about its square root.
  const usualOpen = openRequests * Math.max(1, rise);
  const opened = Math.min(next.opened ?? 0, Math.floor(basis.open - usualOpen - Math.sqrt(usualOpen)));
  const candidate = measure.count({ ...next, opened });
  // Old tasks that fail at the same time, as they do without their database, become the reference. The requests that end as they stop do
  // not make up for those that the previous release had left open.
  const present = { ...old, opened: Math.max(0, old.opened ?? 0) };
  const seen = measure.count(
    poolSinceChange([present, (measure === measures.errors && outage) || requests], [measure]),
  );
  // Long polls go on when visitors leave, and then make up a larger share.
  const errors = measure === measures.unanswered && rise > 0 ? seen.errors / Math.min(1, rise) : seen.errors;
  const reference = withPrior({ requests: seen.requests, errors: Math.min(errors, seen.requests) });
  return {
    verdict: judge(candidate, reference, measure.margin, alpha),
    isDoubtful: raisesDoubt(candidate, reference, measure.margin),
    candidate,
    reference: seen,
  };
}
