/** Compares how often the new tasks of an update fail requests with how often the release before them did. */
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  addCounts,
  errorShare,
  isClearlyWorse,
  isElevated,
  isFailing,
  isWorse,
  mayBeWorse,
  requestsMin,
} from '../../../proto/model/health/request-health.ts';
import { compareErrors } from '../../../proto/model/services/canary.ts';
import type { Finding } from './unanswered.ts';

/** From this error rate on, the new tasks count as having been down. */
const outageShare = 0.9;

export interface Responses {
  /** The requests to the new tasks in three successive periods: before the window, in most of the window, and in its last reports. */
  readonly past: RequestCounts;
  readonly earlier: RequestCounts;
  readonly latest: RequestCounts;
  /** The requests to the previous release before the update, and in the window. */
  readonly before: RequestCounts;
  readonly old: RequestCounts;
}

export interface Errors extends Finding {
  /** Whether the window has such errors. Otherwise they are all older, and waiting is unlikely to bring more. */
  readonly isCurrent: boolean;
}

/** Finds errors that neither the previous release nor the start of the new tasks explains. On a quiet site, one error can be enough. */
export function findErrors({ past, earlier, latest, before, old }: Responses): Errors | undefined {
  const [reference, window] = [addCounts(before, old), addCounts(earlier, latest)];
  // A few good responses can follow occasional errors by chance, but hardly an outage.
  const isTelling = latest.requests >= 2 * requestsMin || errorShare(earlier) >= outageShare;
  if (isTelling && isWorse(earlier, latest) && !isElevated(latest, reference)) return undefined;
  // A quiet site needs several windows for a verdict. The older errors are left out if they were more frequent, as those of a start are.
  const isEnough = isClearlyWorse(window, reference);
  const all = isEnough || isWorse(past, window) ? window : addCounts(past, window);
  // If the old tasks fail about as often at the same time, the cause is elsewhere, such as in a database.
  const isShared = old.requests >= requestsMin && errorShare(old) >= errorShare(all) / 2 && isElevated(old, before);
  if (!isElevated(all, reference) || isShared) return undefined;
  const isCurrent = isElevated(window, reference);
  const isLasting = isCurrent && latest.errors > 0 && (isEnough || !mayBeWorse(past, window));
  // Few or no earlier requests cannot show a difference, but they do not excuse a release that fails visitors for more than a window either.
  const isUnexcused = reference.errors === 0 && past.errors > 0 && isFailing(all);
  const isClear = isLasting && (isClearlyWorse(all, reference) || isUnexcused);
  return { text: compareErrors(all, reference), isCurrent, isClear };
}
