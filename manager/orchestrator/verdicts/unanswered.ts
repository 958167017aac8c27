/** Compares how long visitors wait for the new tasks of an update with how long they waited for the release before them. */
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  countSlow,
  errorShare,
  failingShare,
  isClearlyWorse,
  isElevated,
  mayBeWorse,
  requestsMin,
  slowMsMin,
  withoutUnanswered,
} from '../../../proto/model/health/request-health.ts';
import { latencyBoundsMs } from '../../../proto/model/routes/request-stats.ts';

export interface Waits {
  readonly baseline: Partial<ReleaseBaseline> & { readonly requests: RequestCounts };
  /** The requests to the new tasks in the window, and in its second half. */
  readonly window: RequestCounts;
  readonly latest: RequestCounts;
  /** The number of requests that the new tasks have open. */
  readonly opened: number;
  /** The same number, one report earlier. */
  readonly openedBefore: number;
  /** The requests to the tasks of the previous release in the window. */
  readonly old: RequestCounts;
  /** The number of requests that the whole service has open. */
  readonly open: number;
  /** The latencies of the whole service in the window, and the part of the window that they cover. */
  readonly latencies: readonly number[];
  readonly periodMs: number;
}

export interface Finding {
  readonly text: string;
  /** Whether the requests are enough for a verdict. Otherwise more of them are worth waiting for. */
  readonly isClear: boolean;
}

/** A release is drastically slower if its responses take this many times as long, and at least `drasticMsMin`. */
const drasticFactor = 4;
const drasticMsMin = 1000;

/** Counts the requests that were left open as errors. The unanswered ones are among them. */
function asErrors(counts: RequestCounts): RequestCounts {
  const { requests, opened = 0 } = withoutUnanswered(counts);
  const errors = Math.max(0, opened);
  return { requests: requests + errors, errors };
}

/**
 * The number of the new tasks' open requests that nothing explains. Long polls and downloads were open under the previous release too, so
 * their clients may all reconnect. Requests that are merely slow show as slow responses, of which a window has at least as many as are open.
 */
function countHanging({ baseline, opened, open, latencies, periodMs }: Waits): number {
  const { requests, openRequests = 0, latencies: past = [], periodMs: pastMs = 0 } = baseline;
  const slow = countSlow(latencies, slowMsMin);
  const usualRequests = pastMs > 0 ? (requests.requests * periodMs) / pastMs : 0;
  const usualOpen = openRequests * Math.max(1, usualRequests > 0 ? slow.requests / usualRequests : 1);
  const extraSlow = Math.max(0, slow.errors - usualRequests * errorShare(countSlow(past, slowMsMin)));
  // The number of open requests varies by about its square root.
  return Math.max(0, Math.floor(Math.min(opened, open - usualOpen - 2 * Math.sqrt(usualOpen)) - extraSlow));
}

/**
 * Finds new tasks that leave more requests open than the previous release did. A response that stops after its headers is no failed request,
 * because a stream looks the same, so it shows only in this comparison.
 */
export function findIncomplete(waits: Waits): Finding | undefined {
  const [before, old, latest] = [asErrors(waits.baseline.requests), asErrors(waits.old), asErrors(waits.latest)];
  const all = asErrors({ ...waits.window, opened: countHanging(waits) });
  const isLarge = errorShare(all) >= failingShare;
  const isNotable = all.errors > 1 || (isLarge && mayBeWorse(all, before));
  // If requests hang about as often on the old tasks at the same time, the cause is elsewhere, such as in a database.
  const isShared = old.requests >= requestsMin && errorShare(old) >= errorShare(all) / 2 && isElevated(old, before);
  if (!isNotable || !isElevated(all, before) || isShared) return undefined;
  const text = `${all.errors} of ${all.requests} requests got no complete response from the new version, and ${before.errors} of ${before.requests} from the previous one`;
  // A few requests that got stuck while the app was starting do not fail it.
  return { text, isClear: isClearlyWorse(all, before) && (isLarge || isElevated(latest, before)) };
}

/** The number of open requests may exceed the previous release's peak by this factor without being worth a longer watch. */
const peakFactor = 1.1;

export interface Backlog {
  readonly text: string;
  /** Whether the number of open requests has risen in the second half of the window. */
  readonly isGrowing: boolean;
}

/**
 * Finds open requests that may be too few for a verdict, but that more time would explain: requests that hang accumulate, whereas long polls
 * level off. If the previous release had none open, one that stays open over two reports is enough. A backlog fails no release.
 */
export function findBacklog({ baseline, opened, openedBefore, open, latest }: Waits): Backlog | undefined {
  const { openRequests = 0 } = baseline;
  const isGrowing = (latest.opened ?? 0) > 0;
  if (Math.min(opened, openedBefore) <= 0 || open <= openRequests * peakFactor) return undefined;
  if (openRequests > 0 && !isGrowing) return undefined;
  const subject = open === 1 ? '1 request is' : `${open} requests are`;
  const usual = openRequests === 0 ? 'none' : `at most ${openRequests}`;
  return {
    text: `${subject} still waiting for a complete response, and the previous version had ${usual} open`,
    isGrowing,
  };
}

/** Finds a tenth or more of the responses that take several times as long as they did under the previous release. */
export function findSlowness({ baseline, latencies }: Waits): Finding | undefined {
  const past = baseline.latencies ?? [];
  if (countSlow(past, 0).requests < requestsMin) return undefined;
  const found = latencyBoundsMs.flatMap((slowMs) => {
    const [now, usual] = [countSlow(latencies, slowMs), countSlow(past, slowMs / drasticFactor)];
    if (slowMs < drasticMsMin || errorShare(now) < failingShare || !isElevated(now, usual)) return [];
    const before = countSlow(past, slowMs);
    const text = `${now.errors} of ${now.requests} requests took longer than ${slowMs / 1000}s with the new version, and ${before.errors} of ${before.requests} with the previous one`;
    return mayBeWorse(now, usual) ? [{ text, isClear: isClearlyWorse(now, usual) }] : [];
  });
  return found.findLast(({ isClear }) => isClear) ?? found[0];
}
