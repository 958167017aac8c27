/** The next step for data that was deleted, or is on a node that takes no tasks. No step here gives up a write. */
import { backupTimesOf } from '../../../proto/model/data/recovery-advice.ts';
import { dataMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { hasSuitableNode, releaseOf, restoreStepsOf } from '../../../proto/model/data/restore-steps.ts';
import { isUnderway, itemsAround } from '../../../proto/model/backups/restore.ts';
import type { Node, Task } from '../../../proto/model/index.ts';
import { repositoryHostOf } from '../../protection/index.ts';
import type { View } from '../../store/index.ts';
import { entryOn, isMissing } from '../../volumes/index.ts';
import { nameOf, suggest, type Description, type Remedy } from '../check.ts';

/**
 * The command for data whose node is lost and which has no standby copy. A restore drops the writes since the backup, and the host may yet
 * return, so the command only shows what a restore would do. Without a backup, it shows where the data is.
 */
export function lostDataRemedy(view: View, source: string): Remedy {
  if (!canRestore(view, source)) return suggest('volume ls', '--cluster');
  const services = view.get('VOLUME', source)?.claims.flatMap(({ service }) => view.byName('SERVICE', service) ?? []);
  return suggest('backup restore --dry-run', ...restoreStepsOf(source, services ?? [], view.list('NODE')).restore);
}

/** The command for a service whose data is on `holder`, while its constraints allow only nodes that are down, as after `restore --to`. */
function releaseRemedy(view: View, task: Task, holder: Node): Remedy | undefined {
  const service = view.get('SERVICE', task.serviceId);
  const nodes = view.list('NODE');
  if (service === undefined || hasSuitableNode([service], nodes)) return undefined;
  const isTied = nodes.some((node) => node.status.state === 'DOWN' && releaseOf(service, node) === undefined);
  const words = isTied ? releaseOf(service, holder) : undefined;
  return words && suggest('service update', ...words.slice(2));
}

/** The node that has the backup directory, if that node is down. */
export function lostRepositoryHost(view: View): Node | undefined {
  const node = repositoryHostOf(view)?.node;
  return node?.status.state === 'DOWN' ? node : undefined;
}

/** The node that has a task's copy of the data. */
function holderOf(view: View, task: Task, source: string): Node | undefined {
  const { claims = [], ownerNodeId = '' } = { ...view.get('VOLUME', source) };
  const claim = claims.find(({ service, slot }) => service === task.serviceName && slot === task.slot);
  return view.get('NODE', claim?.nodeId || ownerNodeId);
}

function canRestore(view: View, source: string): boolean {
  // A restore replaces the copies of all replicas, also the healthy ones.
  const isSingle = new Set(view.get('VOLUME', source)?.claims.flatMap(({ nodeId }) => nodeId || [])).size <= 1;
  return (
    isSingle && lostRepositoryHost(view) === undefined && backupTimesOf(source, view.list('BACKUP_RUN')).length > 0
  );
}

/** Whether the advice for a task that waits for its data can name a restore. */
export function mayOfferRestore(view: View, task: Task): boolean {
  const anonymous = view.lookup('VOLUME', 'anonymous', task.serviceName).map(({ id }) => id);
  return [...dataMountsOf(task).map(({ source }) => source), ...anonymous].some((source) => canRestore(view, source));
}

/** Whether data has been deleted from its node, and a backup is its only other copy. A restore then overwrites nothing. */
function isRestorableLoss(view: View, node: Node, source: string): boolean {
  return isGone(view, node, source) && !hasStandby(view, source) && canRestore(view, source);
}

function isGone(view: View, node: Node, source: string): boolean {
  const copy = view.get('VOLUME', source)?.copies.find(({ nodeId }) => nodeId === node.id);
  // The data of a file system that is not mounted still exists.
  return isMissing(view, node, source, copy) && entryOn(view, node, source)?.state !== 'STORAGE_UNMOUNTED';
}

/** Whether a node that is up reports that its copy of the data is gone, although no command removed it. */
export function isDeleted(view: View, node: Node, source: string): boolean {
  return (
    node.status.state === 'READY' &&
    isGone(view, node, source) &&
    entryOn(view, node, source)?.state !== 'STORAGE_REMOVED'
  );
}

/** The next step for data that was deleted from `node`. */
export function deletedDataAdvice(view: View, node: Node, source: string): Pick<Description, 'remedy' | 'wait'> {
  const restore = view.list('RESTORE').find((one) => isUnderway(one) && itemsAround(one, source).length > 0);
  if (restore !== undefined) return { remedy: suggest('operation wait', restore.id), wait: 'a restore is running' };
  return {
    remedy: isRestorableLoss(view, node, source)
      ? suggest('backup restore', source)
      : suggest('volume ls', '--cluster'),
  };
}

function hasStandby(view: View, source: string): boolean {
  return view.get('REPLICATION', source)?.standbys.some(({ snapshot }) => snapshot !== undefined) === true;
}

/** The command for a task whose data was deleted, or is on a node that is down, drained or paused. Undefined if the task has no such data. */
export function strandedRemedy(view: View, task: Task): Remedy | undefined {
  for (const { source } of dataMountsOf(task)) {
    const node = holderOf(view, task, source);
    if (node?.status.state === 'DOWN') {
      // `volume-unavailable` has the advice for a volume with a standby copy.
      return hasStandby(view, source) ? suggest('volume ls', '--cluster') : lostDataRemedy(view, source);
    }
    if (node !== undefined && isRestorableLoss(view, node, source)) return suggest('backup restore', source);
    const release = node && releaseRemedy(view, task, node);
    if (release !== undefined) return release;
    if (node === undefined || node.spec.availability === 'ACTIVE') continue;
    // Do not undo a drain that is still moving the data away.
    if (view.list('VOLUME_MOVE').some((move) => move.sources.includes(source) && move.failedAtMs === undefined))
      continue;
    return suggest('node update', '--availability', 'active', nameOf(node));
  }
  return undefined;
}
