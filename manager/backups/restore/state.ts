import {
  isBindSource,
  joinedServicesOf,
  normalizeSource,
  occupiesNode,
  type Node,
  type Task,
} from '../../../proto/model/index.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import {
  isUnderway,
  itemsAround,
  type Restore,
  type RestoreItem,
  type RestoreStatus,
} from '../../../proto/model/backups/restore.ts';
import { clusterVersion, describeJobWait, jobBlockingStop, type View } from '../../store/index.ts';
import { usesSource } from '../../volumes/inventory/data-inventory.ts';
import { reportsGone } from '../../volumes/inventory/node-inventory.ts';
import { mountsOfTask } from '../../volumes/inventory/users.ts';
import { describeKeptStandbys } from './standbys.ts';

export function isRestoring(view: View): boolean {
  return view.list('RESTORE').some(isUnderway);
}

/**
 * Whether a restore reads the repository, for which it takes no lock, or is stopping services or replacing data. A deployment's restore
 * does none of that while it stages its data, which can take as long as a dump.
 */
export function blocksBackups(view: View): boolean {
  const isOnlyStaging = ({ status, deploymentId = '' }: Restore): boolean => {
    const deployment = view.get('DEPLOYMENT', deploymentId);
    // An earlier release would restore the temporary services in the saved state, and leave the stopped ones stopped.
    if (deployment === undefined || status.phase !== 'RESTORE_STAGING' || clusterVersion(view) < 7) return false;
    return deployment.pausedIds.length === 0 || deployment.steps[0]?.action === 'STEP_REPLACE_DATA';
  };
  return view.list('RESTORE').some((one) => isUnderway(one) && !isOnlyStaging(one));
}

/** All restore records, oldest first. */
export function restoresOf(view: View): Restore[] {
  return view.list('RESTORE').toSorted((a, b) => a.startedAtMs - b.startedAtMs);
}

export function isUp(node: Node | undefined): node is Node {
  return node?.status.state === 'READY';
}

export function statusOf(restore: Restore, view: View): RestoreStatus {
  const { status, unclean } = restore;
  const job = status.phase === 'RESTORE_STAGING' ? jobBlockingSwap({ status }, view) : undefined;
  return {
    ...status,
    items: status.items.map((item) => withPreviousPresence(item, view)),
    isSettled: !isUnderway({ status }) && !unclean.some((id) => isUp(view.get('NODE', id))),
    keptStandbys: describeKeptStandbys(restore, view),
    ...(restore.deploymentId !== undefined && { isOfDeployment: true }),
    ...(job && { jobWait: describeJobWait(job) }),
  };
}

function withPreviousPresence(item: RestoreItem, view: View): RestoreItem {
  const { data, nodeId, previousNodeId } = item;
  const isPreviousGone = previousNodeId !== nodeId && reportsGone(view, previousNodeId, data.source);
  return { ...item, ...(isPreviousGone && { isPreviousGone }) };
}

/** The job that must end before the restore stops the users of the data. */
export function jobBlockingSwap(restore: Pick<Restore, 'status'>, view: View): Task | undefined {
  return jobBlockingStop(view, usersOf(restore, view));
}

/** The name suffix for the data that a restore replaces, such as `before-restore-20260102-100000`. The time is in UTC. */
export function suffixOf({ startedAtMs }: Pick<Restore, 'startedAtMs'>): string {
  const time = new Date(startedAtMs).toISOString().slice(0, 19);
  return `before-restore-${time.replaceAll(/[-:]/g, '').replace('T', '-')}`;
}

/**
 * The tasks that have not ended and can see a volume or directory that the restore replaces. That includes read-only mounts, and the mounts
 * of a service that the task joins.
 */
export function usersOf(restore: Pick<Restore, 'status'>, view: View): Task[] {
  const sources = restore.status.items.map(({ data }) => data.source);
  const mountsOne = (task: Task): boolean =>
    mountsOfTask(task, view).some(({ source }) => itemsAround(restore, source).length > 0) ||
    sources.some((source) => usesSource(task, source, view)) ||
    task.spec.container.mounts.some(({ source }) =>
      sources.some((one) => (isBindSource(source) ? isWithin(normalizeSource(source), one) : source === one)),
    );
  const tasks = view.list('TASK').filter(occupiesNode);
  const users = new Set(tasks.filter(mountsOne));
  for (const user of users) {
    for (const task of view.tasksOfNode(user.nodeId).filter(occupiesNode))
      if (joinedServicesOf(task.spec.container).includes(user.serviceName)) users.add(task);
  }
  return [...users];
}
