/** Fencing: decides when no task can be writing to the owner's copy, even though the owner is unreachable. */
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { isFinal, isJob, joinedServicesOf, mountsOf, type Task } from '../../../proto/model/index.ts';
import {
  expiryMsOf,
  failoverLeaseMsOf,
  holdsLease,
  isFenced,
  leaseMsOf,
  needsLease,
  standbyLeaseMs,
} from '../../../proto/model/cluster/outage.ts';
import type { Transaction, View } from '../../store/index.ts';
import { settingsOf } from '../settings/labels.ts';
import { isLive } from '../tasks.ts';
import { mountsOfTask } from '../inventory/users.ts';
import { hasMember } from '../move/state.ts';
import { tasksOf, type Group } from './group.ts';
import { edit } from './state.ts';

/**
 * The minimum number of managers for automatic failover. Fenced tasks are killed when the quorum is lost, and with fewer managers a single
 * host failure loses it.
 */
export const managersMin = 3;

/** The lease for `tallship.failover: fast`. It must outlast the time between two renewals and an election with a split vote. */
export const fastLeaseMs = 6000;

export function hasEnoughManagers(view: View): boolean {
  return view.managers().filter(({ manager }) => manager?.voter).length >= managersMin;
}

export function wantsFailover(source: string, view: View): boolean {
  const { failover, copies } = settingsOf(view, source);
  return failover === 'auto' && copies > 1;
}

/**
 * Whether a volume's tasks must keep needing a lease for automatic failover. Managers without a vote count here, so that a manager that is
 * rejoining does not cause task restarts.
 */
function keepsFence(source: string, view: View): boolean {
  return wantsFailover(source, view) && view.managers().length >= managersMin;
}

/** Whether a volume's fenced tasks must stay fenced. */
function needsFence(source: string, view: View): boolean {
  return keepsFence(source, view) || isLeasedOnStaleCopy(source, view);
}

/** The volumes and directories that a task can write to, including those that it gets through `volumes_from`. */
function sourcesOf(task: Task, view: View): string[] {
  const { container } = task.spec;
  const lenders = joinedServicesOf({ ...container, networkMode: '', pidMode: '', ipcMode: '' });
  const borrowed = lenders
    .flatMap((name) => view.byName('SERVICE', name) ?? [])
    .flatMap((one) => mountsOf(one, task.slot));
  return [...mountsOfTask(task, view), ...borrowed].map(({ source }) => source);
}

/**
 * Whether a node's agent supports the short lease of a fast failover. An older agent renews only through its session, and would miss a
 * short lease when the leader loses power.
 */
export function supportsFastFailover(nodeId: string, view: View): boolean {
  const node = view.get('NODE', nodeId);
  return node !== undefined && versionOf(node) >= 4;
}

/** The lease duration of a task with a volume that fails over fast. Undefined for any other task. */
function fastLeaseMsOf(task: Task, view: View): number | undefined {
  if (view.count('VOLUME_SETTINGS') === 0 || !supportsFastFailover(task.nodeId, view)) return undefined;
  return sourcesOf(task, view).some((source) => settingsOf(view, source).isFast) ? fastLeaseMs : undefined;
}

/** Whether a node takes part in the renewal of leases by standby nodes, as an owner or as a standby. */
export function mayRenew(nodeId: string, view: View): boolean {
  const node = view.get('NODE', nodeId);
  return view.cluster()?.spec.standbyRenewal === true && node !== undefined && versionOf(node) >= 7;
}

/**
 * What a task's volumes ask of its lease: a duration in place of the cluster's, and the sorted IDs of the nodes that may renew it. Those are
 * all standby nodes or none, so that the target of any promotion can revoke the lease.
 */
export function volumeLeaseOf(task: Task, view: View): { durationMs: number | undefined; standbyIds: string[] } {
  const fastMs = fastLeaseMsOf(task, view);
  // The outage policy `fence` replaces a task on any node, and must not wait for a standby to do so.
  if (isFenced(task) || !mayRenew(task.nodeId, view)) return { durationMs: fastMs, standbyIds: [] };
  const standbys = sourcesOf(task, view).flatMap((source) => view.get('REPLICATION', source)?.standbys ?? []);
  const ids = [...new Set(standbys.map(({ nodeId }) => nodeId))].filter((id) => view.get('NODE', id) !== undefined);
  return {
    durationMs: fastMs ?? failoverLeaseMsOf(view.cluster()?.spec),
    standbyIds: ids.every((id) => mayRenew(id, view)) ? ids.toSorted() : [],
  };
}

/**
 * Whether a task is fenced with a lease as short as its volumes ask for. A granted lease is never shortened, so only a new task can get a
 * shorter one.
 */
function hasWantedFence(task: Task, view: View): boolean {
  return needsLease(task) && leaseMsOf(task) <= (fastLeaseMsOf(task, view) ?? Infinity);
}

/** Returns whether a task must be fenced by a lease. Call it in the transaction that assigns the task. */
export function fenceAssignment(tx: Transaction, task: Task): boolean {
  const { view } = tx;
  if (view.count('VOLUME_SETTINGS') + view.count('REPLICATION') === 0) return false;
  const sources = sourcesOf(task, view).filter((source) => view.get('VOLUME', source) !== undefined);
  // Touch the replicated volumes, so that this assignment conflicts with `reviewFence` and no task without a lease starts after the volume
  // is marked as fenced.
  for (const source of sources) if (view.get('REPLICATION', source) !== undefined) tx.touch('VOLUME', source);
  return sources.some(
    (source) =>
      view.get('REPLICATION', source)?.isFenced ||
      (wantsFailover(source, view) && hasEnoughManagers(view)) ||
      isLeasedOnStaleCopy(source, view),
  );
}

/**
 * Whether a fenced task may still run on a copy that a restore or a user has replaced. A new task then needs a lease even without automatic
 * failover, because only a request for a lease waits for that task's end.
 */
function isLeasedOnStaleCopy(source: string, view: View): boolean {
  const stale = view.get('VOLUME', source)?.copies.filter(({ state }) => state === 'COPY_STALE') ?? [];
  return stale
    .flatMap(({ nodeId }) => view.tasksOfNode(nodeId))
    .some((task) => holdsLease(task) && task.storage?.isFenced === true && sourcesOf(task, view).includes(source));
}

function writersOf(group: Group, source: string): Task[] {
  return tasksOf(group).filter((task) => sourcesOf(task, group.view).includes(source));
}

/**
 * Sets `isFenced` once every task that writes to the volume needs a lease. Replaces the tasks that run without a lease, or with a longer
 * one than the volume asks for.
 */
export function reviewFence(tx: Transaction, group: Group): void {
  const { view } = group;
  // Change nothing while the owner node is down or lacks the newest data, because only its task reports can show that no task runs without
  // a lease.
  if (group.problem !== undefined) return;
  for (const { id, isFenced: wasFenced, pooledNodeId } of group.records) {
    const writers = writersOf(group, id);
    const isWanted = wantsFailover(id, view) && hasEnoughManagers(view);
    const isArmed = isWanted && writers.every(needsLease);
    if (isArmed !== wasFenced) {
      edit(tx, id, (record) => ({ ...record, isFenced: isArmed }));
      tx.touch('VOLUME', id);
    }
    // Replace the tasks that lack the wanted lease only once the volume is in the btrfs pool, because moving it there restarts them anyway.
    if (isWanted && pooledNodeId === group.ownerId)
      replace(
        tx,
        writers.filter((task) => !hasWantedFence(task, view)),
      );
  }
}

/** Whether tasks are about to be replaced so that they run with a lease, with a shorter lease, or without a lease. */
export function awaitsFence(group: Group, source: string): boolean {
  const { view } = group;
  const writers = writersOf(group, source).filter((task) => isReplaceable(task, view));
  if (keepsFence(source, view)) return hasEnoughManagers(view) && !writers.every((task) => hasWantedFence(task, view));
  return writers.some((task) => task.storage?.isFenced && !sourcesOf(task, view).some((one) => needsFence(one, view)));
}

/** Replaces the fenced tasks of a volume that cannot fail over any more with unfenced ones, so that they survive a loss of quorum. */
export function releaseFence(tx: Transaction, source: string): void {
  const { view } = tx;
  const isNeeded = (one: string): boolean => needsFence(one, view) || view.get('REPLICATION', one)?.isFenced === true;
  if (isNeeded(source)) return;
  const fenced = view
    .tasksOfNode(view.get('VOLUME', source)?.ownerNodeId ?? '')
    .filter(({ storage }) => storage?.isFenced);
  replace(
    tx,
    fenced.filter((task) => sourcesOf(task, view).includes(source) && !sourcesOf(task, view).some(isNeeded)),
  );
}

/** Whether a task may be replaced to add, shorten or remove its lease. A job's task is never interrupted. */
function isReplaceable(task: Task, view: View): boolean {
  const service = view.get('SERVICE', task.serviceId);
  return isLive(task) && service !== undefined && !isJob(service.spec.mode);
}

function replace(tx: Transaction, tasks: readonly Task[]): void {
  for (const task of tasks)
    if (isReplaceable(task, tx.view) && !task.leaving) tx.patch('TASK', task.id, { leaving: true });
}

export function isBehindFence({ records }: Group): boolean {
  return records.every((record) => record.isFenced);
}

/**
 * Whether no task can still write to the owner's copy. A reachable owner reports the end of its tasks. For an unreachable one, every lease
 * must have expired, and either every writer needed a lease or the user has confirmed that the host is off.
 */
export function hasNoWriter(group: Group, isConfirmed: boolean): boolean {
  const tasks = tasksOf(group);
  // A fenced task that hangs on a sick owner before it has a lease never ends, and `denyLeases` keeps it from getting one.
  if (group.problem === 'sick') return tasks.every((task) => needsLease(task) && !holdsLease(task));
  if (group.problem !== 'down' && group.problem !== 'removed') return tasks.length === 0;
  return !tasks.some(holdsLease) && (isConfirmed || isBehindFence(group));
}

/** Until when a task on the owner has held a lease, and so could write behind the fence. */
export function lastLeaseMs({ view, ownerId, members }: Group, nowMs: number): number {
  const leased = view.tasksOfNode(ownerId).filter((task) => leaseMsOf(task) > 0);
  const ends = members.flatMap((member) => {
    const own = leased.filter((task) => hasMember({ members: [member] }, task));
    // Ended tasks may have been removed from the history, and then nothing says when they ended.
    return own.length === 0 ? nowMs : own.map(({ status }) => (isFinal(status.state) ? status.atMs : nowMs));
  });
  return ends.length === 0 ? nowMs : Math.max(...ends);
}

/**
 * Until when standby nodes may have kept a task on the owner alive, apart from the time that it takes to end such a lease. It is later than
 * the owner's failure if the leader could not reach them. It is 0 if they may renew no task's lease.
 */
export function lastStandbyRenewalMs({ view, ownerId, members }: Group, nowMs: number): number {
  const renewed = view
    .tasksOfNode(ownerId)
    .filter((task) => task.standbySets && hasMember({ members: [...members] }, task));
  const endMsOf = ({ status }: Task): number => (isFinal(status.state) ? status.atMs : nowMs);
  return Math.max(
    0,
    ...renewed.map((task) => endMsOf(task) - expiryMsOf(leaseMsOf(task)) - expiryMsOf(standbyLeaseMs)),
  );
}

/**
 * Shuts down the fenced tasks that never got a lease. This write conflicts with a concurrent lease grant, because a grant is stored before
 * it is sent.
 */
export function denyLeases(tx: Transaction, group: Group): void {
  for (const { id, status } of tasksOf(group).filter(needsLease))
    tx.patch('TASK', id, {
      status: { ...status, state: 'SHUTDOWN', message: 'fenced', healthy: false, atMs: tx.nowMs },
    });
}
