/** Removes the records of copies that are gone. */
import { sleep, type Clock } from '../../../proto/base/index.ts';
import type { Store, Transaction, View } from '../../store/index.ts';
import type { Job } from '../../store/jobs.ts';
import { stateOn } from '../inventory/node-inventory.ts';
import { holderOf } from './presence.ts';
import { checkpointLifeMs, type Kept } from './table.ts';

const periodMs = 24 * 3600_000;

export function sweepJobsOf(
  view: View,
  { store, clock }: { readonly store: Store; readonly clock: Clock },
): [string, Job][] {
  const sweep: Job = async (signal) => {
    await sleep(clock, periodMs, signal);
    await store.update(forgetGone);
  };
  return view.count('KEPT_COPY') === 0 ? [] : [['sweep kept copies', sweep]];
}

export function forgetGone(tx: Transaction): void {
  for (const record of tx.view.list('KEPT_COPY'))
    if (isGone(tx.view, record, tx.nowMs)) tx.remove('KEPT_COPY', record.id);
}

/**
 * A revision gives up its own copies, and a volume its stale ones. A young record stays, because its node may not have reported the copy
 * yet, or may be about to join the cluster again.
 */
function isGone(view: View, copy: Kept, nowMs: number): boolean {
  if (copy.revision !== undefined || copy.form === 'KEPT_STALE' || nowMs < copy.keptAtMs + checkpointLifeMs)
    return false;
  const node = view.get('NODE', holderOf(view, copy));
  if (node === undefined) return true;
  const state = stateOn(view, node, copy.location);
  return node.status.state === 'READY' && (state === 'STORAGE_ABSENT' || state === 'STORAGE_REMOVED');
}
