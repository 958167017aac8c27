/**
 * The one rule that says whether some requests go worse than others: a new release's than its predecessor's, a canary's than the old
 * tasks', one task's than its peers', or the last minute's than the last hours'.
 *
 * It is a sequential likelihood ratio test, like Wald's, so a caller may ask again after every report. It weighs two hypotheses:
 *
 * - No worse: the candidate has no higher share of bad requests than the reference.
 * - Worse: the candidate spoils at least the share `margin` of the requests that would have gone well. With a margin of 2%, that means
 *   2% of bad requests after none, and 21.6% after 20%. A smaller difference is not worth a rollback, and may get either verdict.
 *
 * The odds say how much more likely the counts are under "worse". The candidate fails once the odds reach 1 / `alpha`, passes once they
 * fall to `passOdds`, and is inconclusive in between. So `margin` sets how much worse counts, and `alpha` how sure a failure must be.
 * The smaller either is, the more requests a verdict takes. A small reference proves little, because one rate that is close to the
 * candidate's then explains both sides.
 */

/** Some requests, of which `errors` were bad in the way that is being measured. */
export interface Sample {
  readonly requests: number;
  readonly errors: number;
}

export type Verdict = 'pass' | 'fail' | 'inconclusive';

/** A pass needs less evidence than a failure, because it only ends a wait, and the health checks keep comparing. */
const passOdds = 1 / 20;
/** A doubt costs time, so odds that are barely above even are not enough. On a quiet site, one chance error keeps those up for minutes. */
const doubtOdds = 2;
/**
 * A service's share of bad requests varies from hour to hour, however many it has. A reference therefore counts as at most
 * `referenceMax / margin` requests, such as 750 for a margin of 2%. That is just enough to show a difference of `margin`.
 */
const referenceMax = 15;

/** `alpha` is the significance level: how often a candidate that is no worse may fail. */
export function judge(candidate: Sample, reference: Sample, margin: number, alpha = 1 / 1000): Verdict {
  const odds = oddsOfWorse(candidate, reference, margin);
  if (odds >= 1 / alpha) return 'fail';
  return odds <= passOdds ? 'pass' : 'inconclusive';
}

/** Whether the counts favour "worse", although they may be too few for a verdict. */
export function raisesDoubt(candidate: Sample, reference: Sample, margin: number): boolean {
  return candidate.errors > 0 && oddsOfWorse(candidate, reference, margin) > doubtOdds;
}

function oddsOfWorse(candidate: Sample, reference: Sample, margin: number): number {
  const usual = errorShare(reference);
  const requests = Math.min(reference.requests, referenceMax / margin);
  const capped = { requests, errors: usual * requests };
  // Each hypothesis gets the pair of shares that it allows and that fits the counts best.
  const worse = Math.max(errorShare(candidate), worseShare(reference, margin));
  const ifWorse = logLikelihood(candidate, worse) + logLikelihood(capped, usual);
  const pooled = errorShare({ requests: candidate.requests + requests, errors: candidate.errors + capped.errors });
  const [own, other] = errorShare(candidate) < usual ? [errorShare(candidate), usual] : [pooled, pooled];
  const ifNoWorse = logLikelihood(candidate, own) + logLikelihood(capped, other);
  // "Worse" may choose the share that fits the candidate best. The root of the comparison's size pays for that choice, as in Schwarz's
  // criterion. Without it, repeated looks would sooner or later find a difference by chance.
  const size = 1 / (1 / candidate.requests + 1 / requests);
  return Math.exp(ifWorse - ifNoWorse) / Math.sqrt(size + 1);
}

/** The lowest share of bad requests that counts as worse than the reference's. */
export function worseShare(reference: Sample, margin: number): number {
  return errorShare(reference) + margin * (1 - errorShare(reference));
}

export function errorShare({ requests, errors }: Sample): number {
  return requests === 0 ? 0 : errors / requests;
}

/** The logarithm of the chance of exactly these results, if each request goes bad with the probability `share`. */
function logLikelihood({ requests, errors }: Sample, share: number): number {
  const term = (count: number, chance: number): number => (count <= 0 ? 0 : count * Math.log(chance));
  return term(errors, share) + term(requests - errors, 1 - share);
}
