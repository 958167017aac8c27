/** Stores a new restore, if no other operation is in its way. */
import { heldSourcesOf, isUnderway, itemsAround, type Restore } from '../../../proto/model/backups/restore.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { explainTurn, requireNoHold } from '../../volumes/hold.ts';
import { restoresOf } from './state.ts';
import { recordAnonymous, sourcesAround } from './transitions.ts';

/** How many restore records are kept, and so how many restores can still be undone. */
const restoresMax = 20;

export function requireNone(view: View): void {
  const running = view.list('RESTORE').find(isUnderway);
  if (running !== undefined) throw new AppError('failedPrecondition', explainTurn(running));
}

export function requireFree(restore: Restore, view: View): void {
  requireNone(view);
  for (const source of [...sourcesAround(restore, view), ...restore.status.items.flatMap(heldSourcesOf)])
    requireNoHold(source, view);
  for (const other of view.list('RESTORE')) {
    const busy = restore.status.items.find(
      ({ nodeId, data }) => other.unclean.includes(nodeId) && itemsAround(other, data.source).length > 0,
    );
    if (busy !== undefined)
      throw new AppError(
        'failedPrecondition',
        `${busy.hostname} is still cleaning up after the previous restore; try again shortly`,
      );
  }
}

export function recordRestore(tx: Transaction, restore: Restore): void {
  const { view } = tx;
  if (tx.get('RESTORE', restore.id) !== undefined) return;
  requireFree(restore, view);
  const earlier = restoresOf(view);
  for (const { id, unclean } of earlier.slice(0, 1 - restoresMax)) if (unclean.length === 0) tx.remove('RESTORE', id);
  tx.create('RESTORE', {
    ...restore,
    status: { ...restore.status, phase: 'RESTORE_STAGING' },
    unclean: [...new Set(restore.status.items.map(({ nodeId }) => nodeId))],
    startedAtMs: Math.floor(Math.max(tx.nowMs, (earlier.at(-1)?.startedAtMs ?? 0) + 1000)),
  });
  recordAnonymous(tx, restore);
  // Touch the cluster and the volumes, so that this transaction conflicts with a concurrent restore or volume move.
  tx.touch('CLUSTER', view.cluster()?.id ?? '');
  for (const source of restore.status.items.flatMap(heldSourcesOf)) tx.touch('VOLUME', source);
}
