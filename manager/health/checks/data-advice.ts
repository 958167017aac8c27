/** The next step for data on a node that takes no tasks. No step here gives up a write. */
import { backupTimesOf } from '../../../proto/model/data/recovery-advice.ts';
import { dataMountsOf } from '../../../proto/model/data/data-mounts.ts';
import type { Task } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { nameOf, tsctl } from '../check.ts';

/**
 * The command for data whose node is lost and which has no standby copy. A restore drops the writes since the backup, and the host may yet
 * return, so the command only shows what a restore would do. Without a backup, it shows where the data is.
 */
export function lostDataCommand(view: View, source: string): string {
  // A restore replaces the copies of all replicas, also the healthy ones.
  const isSingle = new Set(view.get('VOLUME', source)?.claims.flatMap(({ nodeId }) => nodeId || [])).size <= 1;
  return isSingle && backupTimesOf(source, view.list('BACKUP_RUN')).length > 0
    ? tsctl('backup', 'restore', '--dry-run', source)
    : tsctl('volume', 'ls', '--cluster');
}

/** The command for a task whose data is on a node that is down, drained or paused. Undefined if the task has no such data. */
export function strandedCommand(view: View, task: Task): string | undefined {
  for (const { source } of dataMountsOf(task)) {
    const { claims = [], ownerNodeId = '' } = { ...view.get('VOLUME', source) };
    const claim = claims.find(({ service, slot }) => service === task.serviceName && slot === task.slot);
    const node = view.get('NODE', claim?.nodeId || ownerNodeId);
    if (node?.status.state === 'DOWN') {
      // `volume-unavailable` has the advice for a volume with a standby copy.
      const hasStandby = view.get('REPLICATION', source)?.standbys.some(({ snapshot }) => snapshot !== undefined);
      return hasStandby === true ? tsctl('volume', 'ls', '--cluster') : lostDataCommand(view, source);
    }
    if (node === undefined || node.spec.availability === 'ACTIVE') continue;
    // Do not undo a drain that is still moving the data away.
    if (view.list('VOLUME_MOVE').some((move) => move.sources.includes(source) && move.failedAtMs === undefined))
      continue;
    return tsctl('node', 'update', '--availability', 'active', nameOf(node));
  }
  return undefined;
}
