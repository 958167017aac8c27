import type { SeenHistory } from '../../proto/gen/tallship/v1/SeenHistory.ts';
import type { HistoryTimeline } from '../../proto/gen/tallship/v1/HistoryTimeline.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { View } from './view.ts';

export interface History {
  readonly epoch: number;
  /** The most recent timelines, oldest first. The last one ends at `version`. */
  readonly timelines: readonly HistoryTimeline[];
  readonly version: number;
}

/**
 * Whether a history has every change that a node has seen. Versions alone cannot tell, because a restored manager counts on from its old
 * version. Here it has reached version 90, but lacks what a node saw at version 50 of timeline A, or at any version of B:
 *
 *     cluster    A: 1 ---------- 60   B: 61 -- 70
 *     restored   A: 1 -- 40   C: 41 ----------------- 90
 */
export function containsSeen({ epoch, timelines, version }: History, { position, formerEpochs }: SeenHistory): boolean {
  // A new epoch is the user's word that going back is intended. Epochs are random, so the higher one need not be the later one.
  if (position.epoch !== epoch) return !formerEpochs.includes(epoch);
  // A timeline that is not listed can only be from before the first listed one.
  const next = timelines[timelines.findIndex(({ id }) => id === position.timelineId) + 1];
  return position.version <= (next?.afterVersion ?? version);
}

/** Throws `historyBehind` if the view lacks a change that the calling node has seen. An older agent sends no `seen`. */
export function requireSeen(view: View, seen: SeenHistory | undefined): void {
  const { epoch = 0, timelines = [] } = view.cluster() ?? {};
  if (seen !== undefined && !containsSeen({ epoch, timelines, version: view.version }, seen)) throw behindError();
}

export function behindError(): AppError {
  return new AppError(
    'historyBehind',
    "the manager's state lacks changes that this node has seen, as after a restore of its disk; run `tsctl status` on that manager",
  );
}
