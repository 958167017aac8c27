import { isWanted, type Copy } from '../../../proto/model/index.ts';
import type { Transaction } from '../../store/index.ts';
import { stopUsers } from '../hold.ts';
import { tasksUsing } from '../reconcile.ts';
import { copyOn, Volumes, withCopy, withNoneSuperseded } from '../volumes.ts';

/**
 * Marks a node's copies as rolled back after its host was restored from a disk snapshot. They may lack writes, so no task uses them until a
 * user adopts them.
 */
export function markRolledBack(tx: Transaction, nodeId: string): void {
  const { view } = tx;
  for (const volume of view.lookup('VOLUME', 'node', nodeId)) {
    const before = copyOn(volume, nodeId);
    if (before?.state !== 'COPY_PRESENT') continue;
    const copy: Copy = { ...before, isRolledBack: true };
    new Volumes(view).write(tx, withCopy(withNoneSuperseded(volume), copy));
    // Stop the tasks that are already assigned, because they would start without another check by the scheduler.
    stopUsers(tx, [volume.id], tasksUsing(volume.id, nodeId, view).filter(isWanted));
  }
}
