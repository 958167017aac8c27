/**
 * Remembers when the leader last found that an idle volume still has the content of a snapshot. Storing that time would cost a write for
 * every check. Without it, as after an election, a standby's snapshot merely counts as older than it is.
 */
import type { ReplicaSnapshot } from '../../../proto/gen/tallship/v1/ReplicaSnapshot.ts';
import type { View } from '../../store/index.ts';

/** The keys are the store's `Volume` objects, so a confirmation ends with any change of its volume, such as another owner. */
const confirmations = new WeakMap<object, { readonly snapshotId: string; readonly atMs: number }>();

export function confirm(view: View, source: string, snapshotId: string, atMs: number): void {
  const volume = view.get('VOLUME', source);
  if (volume !== undefined) confirmations.set(volume, { snapshotId, atMs: Math.floor(atMs) });
}

/** The latest time at which the volume is known to have had the snapshot's content. */
export function currentAtMsOf(view: View, source: string, { id, takenAtMs }: ReplicaSnapshot): number {
  const volume = view.get('VOLUME', source);
  const confirmed = volume && confirmations.get(volume);
  return confirmed?.snapshotId === id ? Math.max(takenAtMs, confirmed.atMs) : takenAtMs;
}
