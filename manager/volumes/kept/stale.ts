/** Keeps the records of stale copies in step with a volume's record. */
import type { KeptOperation } from '../../../proto/gen/tallship/v1/KeptOperation.ts';
import type { Copy, Volume } from '../../../proto/model/index.ts';
import type { Transaction } from '../../store/index.ts';
import { operationOf } from './operations.ts';
import { dataOfVolume, keep, recordsAt } from './table.ts';

/** Call this before `volume` is written. The copies that it makes stale get `operation`. */
export function recordStale(tx: Transaction, volume: Volume, operation?: KeptOperation): void {
  const [before, after] = [staleCopiesOf(tx.get('VOLUME', volume.id)), staleCopiesOf(volume)];
  if (before.length + after.length === 0) return;
  for (const record of recordsAt(tx, volume.id).filter(({ form }) => form === 'KEPT_STALE')) {
    const copy = after.find((one) => isSameHost(one, record));
    if (copy === undefined) tx.remove('KEPT_COPY', record.id);
    else if (copy.isSuperseded !== record.writesPassedOn)
      tx.patch('KEPT_COPY', record.id, { writesPassedOn: copy.isSuperseded });
  }
  for (const { nodeId, hostname, isSuperseded } of after.filter((copy) => !before.some((one) => isSameHost(one, copy))))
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

function staleCopiesOf(volume: Volume | undefined): Copy[] {
  return volume?.copies.filter(({ state }) => state === 'COPY_STALE') ?? [];
}

/** A copy gets another node ID when its host leaves the cluster and joins again. */
function isSameHost(first: Pick<Copy, 'nodeId' | 'hostname'>, second: typeof first): boolean {
  return first.nodeId === second.nodeId || first.hostname === second.hostname;
}
