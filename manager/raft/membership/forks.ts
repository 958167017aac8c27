import type { HistoryTimeline } from '../../../proto/gen/tallship/v1/HistoryTimeline.ts';

/**
 * Whether each of two states has changes that the other can never get. Raft cannot tell if both have used the same term. A state that
 * only lags has not forked, because the other one has passed through its last timeline.
 */
export function haveForked(ours: readonly HistoryTimeline[], theirs: readonly HistoryTimeline[]): boolean {
  return lacksLast(ours, theirs) && lacksLast(theirs, ours);
}

function lacksLast(timelines: readonly HistoryTimeline[], other: readonly HistoryTimeline[]): boolean {
  const [first] = timelines;
  const last = other.at(-1);
  // Only the most recent timelines are kept, so one from before the first is unknown, not missing.
  if (first === undefined || last === undefined || last.afterVersion < first.afterVersion) return false;
  return !timelines.some(({ id }) => id === last.id);
}
