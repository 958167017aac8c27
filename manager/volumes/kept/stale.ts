/** Keeps the records of stale and unmounted copies in step with a volume's record. */
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { Copy, Volume } from '../../../proto/model/index.ts';
import type { Transaction } from '../../store/index.ts';
import { operationOf } from './operations.ts';
import { dataOfVolume, isOn, keep, recordsAt } from './table.ts';

/** Call this before `volume` is written. The copies that it makes stale get `operation`. */
export function recordStale(tx: Transaction, volume: Volume, operation?: KeptOperation): void {
  const [before, after] = [staleCopiesOf(tx.get('VOLUME', volume.id)), staleCopiesOf(volume)];
  if (before.length + after.length === 0) return;
  // A copy gets another node ID when its host leaves the cluster and joins again.
  const isSame = (earlier: Pick<Copy, 'nodeId' | 'hostname'>, { nodeId }: Copy): boolean => {
    const node = tx.view.get('NODE', nodeId);
    return node === undefined ? earlier.nodeId === nodeId : isOn(earlier, node);
  };
  for (const record of recordsAt(tx, volume.id))
    if (record.form === 'KEPT_STALE' && !after.some((copy) => isSame(record, copy))) tx.remove('KEPT_COPY', record.id);
  for (const { nodeId, hostname, isSuperseded } of after.filter((copy) => !before.some((one) => isSame(one, copy))))
    keep(tx, {
      nodeId,
      hostname,
      form: 'KEPT_STALE',
      location: volume.id,
      of: dataOfVolume(volume.id, volume),
      operation: operation ?? operationOf(tx, 'CAUSE_UNKNOWN', volume.id),
      keptAtMs: tx.nowMs,
      writesPassedOn: isSuperseded,
    });
}

/** Call this before a move writes `volume`. Unmounted data is the volume itself, so its record follows it to the new owner. */
export function recordMove(tx: Transaction, { id, ownerNodeId }: Volume): void {
  const [from, to] = [tx.get('VOLUME', id)?.ownerNodeId ?? '', ownerNodeId].map((one) => tx.view.get('NODE', one));
  if (from === undefined || to === undefined || from === to) return;
  for (const record of recordsAt(tx, id))
    if (record.form === 'KEPT_UNMOUNTED' && isOn(record, from))
      tx.put('KEPT_COPY', { ...record, nodeId: to.id, hostname: to.description.hostname });
}

function staleCopiesOf(volume: Volume | undefined): Copy[] {
  return volume?.copies.filter(({ state }) => state === 'COPY_STALE') ?? [];
}
