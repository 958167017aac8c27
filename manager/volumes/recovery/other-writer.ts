/** Before a volume's ownership leaves an unreachable node, checks that the node's host is not still running and writing to its copy. */
import { renewingSetsOf } from '../../../proto/model/cluster/standby-renewal.ts';
import { occupiesNode, type Task } from '../../../proto/model/index.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { requireHostOff } from '../../../proto/rpc/host-off.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import type { Transaction, View } from '../../store/index.ts';
import { usesSource } from '../inventory/data-inventory.ts';
import { isReady } from '../move/state.ts';

/** Gives each node's latest flow report. Absent once the user has confirmed that the node's containers are stopped. */
export type LatestReports = (() => Iterable<NodeReport>) | undefined;

/** Throws `hostReachable` if the node is down, but its host is still running. */
export function requireOff(nodeId: string, view: View, reports: LatestReports): void {
  const node = view.get('NODE', nodeId);
  if (node === undefined || reports === undefined || isReady(nodeId, view)) return;
  requireHostOff(node, reports(), (id) => isReady(id, view));
}

/**
 * Like `requireOff`, but only if a task may still be writing to the node's copy. It also refuses while standby nodes that the leader cannot
 * reach may be keeping such a task alive.
 */
export function requireNoOtherWriter(source: string, nodeId: string, view: View, reports: LatestReports): void {
  const writers = writersOf(source, nodeId, view);
  if (writers.length === 0 || reports === undefined) return;
  requireOff(nodeId, view, reports);
  const task = writers.find((one) => isBeyondRevocation(one, view));
  if (task === undefined) return;
  const hostname = view.get('NODE', nodeId)?.description.hostname;
  throw new AppError(
    'failedPrecondition',
    `${task.serviceName} may still be running on ${hostname}, because the standby that renews its lease is unreachable too; ` +
      `start one of the two hosts, or switch ${hostname} off and add --tasks-are-stopped`,
  );
}

/** Records the user's word that the tasks on a node's copy have stopped, so that their leases expire without an answer from a standby. */
export function acceptStopped(tx: Transaction, source: string, nodeId: string): void {
  for (const task of writersOf(source, nodeId, tx.view))
    if (isBeyondRevocation(task, tx.view)) tx.patch('TASK', task.id, { standbySets: { sets: [] } });
}

function writersOf(source: string, nodeId: string, view: View): Task[] {
  return view
    .tasksOfNode(nodeId)
    .filter((task) => (occupiesNode(task) || task.status.state === 'ORPHANED') && usesSource(task, source, view));
}

/** Whether a task's node is unreachable together with a whole set of the standby nodes that renew its lease. A removed node is given up. */
function isBeyondRevocation(task: Task, view: View): boolean {
  if (view.get('NODE', task.nodeId) === undefined || isReady(task.nodeId, view)) return false;
  return renewingSetsOf(task).some((nodeIds) => !nodeIds.some((id) => isReady(id, view)));
}
