/** Compares how often the new tasks of an update answer with a 4xx status with how often the release before them did. */
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  failingShare,
  isElevated,
  isWorse,
  mayBeWorse,
  requestsMin,
} from '../../../proto/model/health/request-health.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { failedRequestsMin } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { windowMs } from './request-tally.ts';

const countAdmitted = ({ requests, rejected = 0 }: RequestCounts): number => requests - rejected;
/** Leaves out failed requests too, because a release that is down answers a scanner with a 5xx status as well. */
export const countServed = (counts: RequestCounts): number => countAdmitted(counts) - counts.errors;

/** Whether a sample that is too small for a verdict has so many 4xx responses that more requests are worth waiting for. */
export function hintsAtRejection(counts: RequestCounts, reference: RequestCounts): boolean {
  const { requests, rejected = 0 } = counts;
  return rejected > 1 && rejected / requests >= (reference.rejected ?? 0) / reference.requests + failingShare;
}

/** Counts the 4xx responses as errors, so that they are compared as error rates are. */
export const asErrors = ({ requests, rejected = 0 }: RequestCounts): RequestCounts => ({ requests, errors: rejected });

export function compareRejections(counts: RequestCounts, reference: RequestCounts): string {
  return `${counts.rejected ?? 0} of ${counts.requests} requests got a 4xx status from the new version, and ${reference.rejected ?? 0} of ${reference.requests} from the previous one`;
}

/** Whether a release that is accepted has had enough 4xx responses for a warning. */
export function hasNotableRejections(counts: RequestCounts, reference: RequestCounts, found?: Rejection): boolean {
  const [known, usual] = [asErrors(withoutUnknown(counts)), asErrors(reference)];
  return (
    (found !== undefined && isWorse(asErrors(counts), usual)) || (isElevated(known, usual) && mayBeWorse(known, usual))
  );
}

/** Says how to find the requests that got a 4xx status since an update began. Both logs outlast a rollback. */
export function adviseOnLogs(service: Service, startedAtMs: number): string {
  const range = `--since ${new Date(startedAtMs).toISOString().slice(0, 19)}Z ${service.spec.name}`;
  if (domainOf(service)?.accessLog === true)
    return `list them with \`tsctl service logs --access ${range} | grep ' 4.. bytes='\``;
  return `look for them in \`tsctl service logs ${range}\`, or set the label ${label.accessLog.key} to "true" to log every request`;
}

interface Comparison {
  readonly updated: readonly Task[];
  /** The requests that each task of the previous release has had in the window. */
  readonly olds: readonly RequestCounts[];
  /** The requests of the previous release. */
  readonly reference: RequestCounts;
  /** How many requests the updated tasks would have served in the window, at the previous release's rate. */
  readonly usual: number;
  readonly count: (tasks: readonly Task[], sinceMs?: number, untilMs?: number) => RequestCounts;
  readonly nowMs: number;
}

interface Rejection {
  /** Whether the rejected requests are known ones, or the rate of the others has fallen by a comparable share. A scanner causes neither. */
  readonly isDisplacing: boolean;
  /** Whether the rejected requests displace the others, and are numerous and lasting enough for a verdict. */
  readonly isCertain?: boolean;
}

/**
 * Finds new tasks that answer with a 4xx status many of the requests that the previous release served. Any client can cause such a status,
 * and the rates of a few seconds cannot tell a scanner from a broken release, so every finding holds the update for a whole window.
 */
export function findRejection(comparison: Comparison): Rejection | undefined {
  const found = [judgeRejections(comparison, 'all'), judgeRejections(comparison, 'known')];
  return found.find((one) => one?.isCertain) ?? found.find((one) => one?.isDisplacing) ?? found[0];
}

/** Leaves out the rejected requests of a kind that has never worked, such as a scanner's. */
function withoutUnknown({ requests, errors, rejected = 0, rejectedKnown = 0 }: RequestCounts): RequestCounts {
  return { requests: requests - rejected + rejectedKnown, errors, rejected: rejectedKnown };
}

/**
 * Judges either all rejected requests, which count only if they displace others, or the known ones, which count at any request rate. Both
 * are compared with all 4xx responses of the previous release, because a proxy may have known fewer requests at that time.
 */
function judgeRejections(comparison: Comparison, scope: 'all' | 'known'): Rejection | undefined {
  const { updated, reference, usual, nowMs } = comparison;
  const select = (counts: RequestCounts): RequestCounts => (scope === 'known' ? withoutUnknown(counts) : counts);
  const count: Comparison['count'] = (...range) => select(comparison.count(...range));
  const olds = comparison.olds.map(select);
  if (countAdmitted(reference) < failedRequestsMin) return undefined;
  const admittedShare = (counts: RequestCounts): number =>
    counts.requests === 0 ? 1 : countAdmitted(counts) / counts.requests;
  const lostShare = (counts: RequestCounts): number => 1 - admittedShare(counts) / admittedShare(reference);
  const all = count(updated);
  const { rejected = 0 } = all;
  const lost = lostShare(all);
  if (lost < failingShare || !mayBeWorse(asErrors(all), asErrors(reference))) return undefined;
  // If an old task rejects about as many requests at the same time, and more than it did before, the clients are the cause.
  if (olds.some((one) => (one.rejected ?? 0) >= rejected / updated.length / 2 && lostShare(one) >= lost / 2))
    return undefined;
  // A scanner leaves `usual` other responses, and a broken release `usual * (1 - lost)`. Their geometric mean divides the two cases.
  if (scope === 'all' && countAdmitted(all) > usual * Math.sqrt(1 - lost)) return { isDisplacing: false };
  // The number of requests in a window varies by about its square root.
  const hasFallen = usual - countAdmitted(all) >= 2 * Math.sqrt(usual);
  const thirdMs = windowMs / 3;
  const isLasting = [1, 2, 3].every((nth) => {
    const part = count(updated, nowMs - nth * thirdMs, nth === 1 ? Infinity : nowMs - (nth - 1) * thirdMs);
    // Without the evidence of the rates, a quiet third is not excused, or one client's few bad requests could fail a release.
    const isTooQuiet = scope === 'all' && rejected < requestsMin && part.requests < failedRequestsMin;
    return isTooQuiet || lostShare(part) >= lost / 3;
  });
  const isCertain = (scope === 'known' || hasFallen) && isLasting && isWorse(asErrors(all), asErrors(reference));
  return { isDisplacing: true, isCertain };
}
