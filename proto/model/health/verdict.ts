/**
 * The one rule that says whether some requests go worse than others: a new release's than its predecessor's, a canary's than the old
 * tasks', one task's than its peers', or the last minute's than the last hours'.
 *
 * It weighs two explanations of the counts. Either the candidate has no higher share of bad requests than the reference, or it spoils at least
 * `worseBy` of the requests that would have gone well. The odds are how much more likely the counts are under the second. The candidate
 * fails once the odds reach 1 / `falseAlarms`, passes once they fall to `passOdds`, and is inconclusive in between. This is a sequential
 * likelihood ratio test, like Wald's, so a caller may ask again after every report. A small reference proves little, because a shared rate
 * that is close to the candidate's then explains both sides.
 */

/** Some requests, of which `errors` were bad in the way that is being measured. */
export interface Sample {
  readonly requests: number;
  readonly errors: number;
}

export type Verdict = 'pass' | 'fail' | 'inconclusive';

/** A pass needs less evidence than a failure, because it only ends a wait, and the health checks keep comparing. */
const passOdds = 1 / 20;
/**
 * A service's share of bad requests varies from hour to hour, however many it has. A reference therefore counts as at most this many times
 * 1 / `worseBy` requests, which is just enough to show a difference of `worseBy`.
 */
const referenceMax = 15;

/** `falseAlarms` is how often a candidate that is no worse may fail. */
export function judge(candidate: Sample, reference: Sample, worseBy: number, falseAlarms = 1 / 1000): Verdict {
  const odds = oddsOfWorse(candidate, reference, worseBy);
  if (odds >= 1 / falseAlarms) return 'fail';
  return odds <= passOdds ? 'pass' : 'inconclusive';
}

/** Whether the counts favour "worse", however slightly. */
export function raisesDoubt(candidate: Sample, reference: Sample, worseBy: number): boolean {
  return candidate.errors > 0 && oddsOfWorse(candidate, reference, worseBy) > 1;
}

function oddsOfWorse(candidate: Sample, reference: Sample, worseBy: number): number {
  const usual = errorShare(reference);
  const requests = Math.min(reference.requests, referenceMax / worseBy);
  const trusted = { requests, errors: usual * requests };
  const shared = errorShare({ requests: candidate.requests + requests, errors: candidate.errors + trusted.errors });
  const worse = Math.max(errorShare(candidate), worseShare(reference, worseBy));
  const ifWorse = logLikelihood(candidate, worse) + logLikelihood(trusted, usual);
  const [own, other] = errorShare(candidate) < usual ? [errorShare(candidate), usual] : [shared, shared];
  const ifNoWorse = logLikelihood(candidate, own) + logLikelihood(trusted, other);
  // "Worse" may choose the share that fits the candidate best. The root of the comparison's size pays for that choice, as in Schwarz's
  // criterion. Without it, repeated looks would sooner or later find a difference by chance.
  const size = 1 / (1 / candidate.requests + 1 / requests);
  return Math.exp(ifWorse - ifNoWorse) / Math.sqrt(size + 1);
}

/** The lowest share of bad requests that counts as worse than the reference's. */
export function worseShare(reference: Sample, worseBy: number): number {
  return errorShare(reference) + worseBy * (1 - errorShare(reference));
}

export function errorShare({ requests, errors }: Sample): number {
  return requests === 0 ? 0 : errors / requests;
}

/** The logarithm of the chance of exactly these results, if each request goes bad with the probability `share`. */
function logLikelihood({ requests, errors }: Sample, share: number): number {
  const term = (count: number, chance: number): number => (count <= 0 ? 0 : count * Math.log(chance));
  return term(errors, share) + term(requests - errors, 1 - share);
}
