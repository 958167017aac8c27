/** Before a volume's ownership leaves an unreachable node, checks that the node's host is not still running and writing to its copy. */
import { describeRenewedTask, isBeyondRevocation } from '../../../proto/model/cluster/standby-renewal.ts';
import { occupiesNode, type Task } from '../../../proto/model/index.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { requireHostOff } from '../../../proto/rpc/host-off.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { storageOf, type Transaction, type View } from '../../store/index.ts';
import { usesSource } from '../inventory/data-inventory.ts';
import { isReady } from '../move/state.ts';
import { wantsFailover } from '../replication/fence.ts';

/** Gives each node's latest flow report. Absent once the user has confirmed that the node's containers are stopped. */
export type LatestReports = (() => Iterable<NodeReport>) | undefined;

/** Throws `hostReachable` if the node is down, but its host is still running. */
export function requireOff(nodeId: string, view: View, reports: LatestReports): void {
  const node = view.get('NODE', nodeId);
  if (node === undefined || reports === undefined || isReady(nodeId, view)) return;
  requireHostOff(node, reports(), (id) => isReady(id, view));
}

/** Like `requireOff`, but only if a task may still be writing to the node's copy. It also refuses while a lease cannot be revoked. */
export function requireNoOtherWriter(source: string, nodeId: string, view: View, reports: LatestReports): void {
  if (reports === undefined) return;
  if (writersOf(source, nodeId, view).length > 0) requireOff(nodeId, view, reports);
  requireRevocable([source], nodeId, view, '--tasks-are-stopped');
}

/** Throws if `explainUnrevocable` gives a reason. The error names `flag` as the way to override it. */
export function requireRevocable(sources: readonly string[], nodeId: string, view: View, flag: string): void {
  const { reason, remedy, hostname } = { ...explainUnrevocable(sources, nodeId, view) };
  if (reason !== undefined)
    throw new AppError('failedPrecondition', `${reason}; ${remedy}, or switch ${hostname} off and add ${flag}`);
}

/** Why standby nodes may be keeping a task alive on the node's copy, where the leader cannot stop them. Undefined if none can be doing so. */
export function explainUnrevocable(
  sources: readonly string[],
  nodeId: string,
  view: View,
): Record<'reason' | 'remedy' | 'hostname', string> | undefined {
  const node = view.get('NODE', nodeId);
  if (node === undefined || isReady(nodeId, view)) return undefined;
  const { hostname } = node.description;
  const task = sources
    .flatMap((source) => writersOf(source, nodeId, view))
    .find((one) => isBeyondRevocation(one, (id) => view.get('NODE', id)));
  if (task !== undefined)
    return { reason: describeRenewedTask(task, hostname), remedy: 'start one of the two hosts', hostname };
  // The restored state does not have the tasks that run now.
  const isUnseen = storageOf(view, node).isOutdated === true && view.cluster()?.spec.standbyRenewal === true;
  const source = sources.find((one) => isUnseen && wantsFailover(one, view));
  if (source === undefined) return undefined;
  const reason = `${hostname} has not reconnected since the cluster was restored, and a standby may be keeping its tasks on ${source} running`;
  return { reason, remedy: 'run `tsctl cluster reconnect` on that host', hostname };
}

/** Records the user's word that the tasks on a node's copy have stopped, so that their leases expire without an answer from a standby. */
export function acceptStopped(tx: Transaction, source: string, nodeId: string): void {
  for (const task of writersOf(source, nodeId, tx.view))
    if (isBeyondRevocation(task, (id) => tx.view.get('NODE', id)))
      tx.patch('TASK', task.id, { standbySets: { sets: [] } });
}

function writersOf(source: string, nodeId: string, view: View): Task[] {
  return view
    .tasksOfNode(nodeId)
    .filter((task) => (occupiesNode(task) || task.status.state === 'ORPHANED') && usesSource(task, source, view));
}
