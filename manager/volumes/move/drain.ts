/** Moves replicated volumes off a drained node automatically, whichever client drained it. */
import { pastTime, sleep } from '../../../proto/base/index.ts';
import { newId } from '../../../proto/base/id.ts';
import type { View } from '../../store/index.ts';
import { settingsOf } from '../settings/labels.ts';
import { beginMove } from './begin.ts';
import type { MoverOptions } from './run.ts';
import { isActive, isReady } from './state.ts';

/**
 * The delay before a move off a drained node is retried. A refused move is retried soon, because another node may become suitable. A failed
 * move waits longer, so that repeated failures do not keep the nodes busy.
 */
const retryMs = { refused: 10_000, failed: 60_000 };

/** The replicated volumes that services use on a drained node that is still up, and that are not being moved yet. */
export function strandedVolumes(view: View): string[] {
  return view.list('REPLICATION').flatMap(({ id }) => {
    const { ownerNodeId = '', claims = [] } = view.get('VOLUME', id) ?? {};
    if (view.get('NODE', ownerNodeId)?.spec.availability !== 'DRAIN' || !isReady(ownerNodeId, view)) return [];
    if (settingsOf(view, id).copies === 1 || !claims.some(({ nodeId }) => nodeId === ownerNodeId)) return [];
    return view.list('VOLUME_MOVE').some((move) => isActive(move) && move.sources.includes(id)) ? [] : id;
  });
}

export async function moveStranded(source: string, options: MoverOptions, signal: AbortSignal): Promise<void> {
  const { store, clock, log, tryPlacement } = options;
  const failed = store
    .view()
    .list('VOLUME_MOVE')
    .filter(({ phase, sources }) => phase === 'MOVE_FAILED' && sources.includes(source));
  const delayMs = Math.max(
    ...failed.map(({ updatedAtMs }) => pastTime(updatedAtMs, clock.now()) + retryMs.failed - clock.now()),
  );
  if (delayMs > 0) await sleep(clock, delayMs, signal);
  try {
    await store.update((tx) => {
      if (strandedVolumes(tx.view).includes(source)) beginMove(tx, { id: newId(), source, tryPlacement });
    });
  } catch (error) {
    log.warn({ err: error, volume: source }, 'cannot move a replicated volume off a drained node; retrying');
    await sleep(clock, retryMs.refused, signal);
  }
}
