/**
 * Checks for failed moves and restores, whose client may no longer be there to see the error. A failed promotion of a standby copy is
 * reported as `volume-unavailable`, and a failure to prepare a volume for replication as `copy-late`.
 */
import { wasCancelled } from '../../../proto/model/legacy/error-kinds.ts';
import { describeSource, isEqual } from '../../../proto/model/index.ts';
import { failureListedMs } from '../../../proto/model/data/operations.ts';
import { backupConfigId } from '../../../proto/model/backups/backups.ts';
import { isUnderway, type Restore } from '../../../proto/model/backups/restore.ts';
import { restoreScopeOf } from '../../../proto/model/legacy/restore-scope.ts';
import { describeFault, type Fault } from '../../../proto/model/health/faults/fault.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import { need, suggest, tsctl, type Check, type Verdict } from '../check.ts';
import type { Probes } from '../remedies/index.ts';
import { sourceOfMove } from '../remedies/operations.ts';
import { stepRecheckMs, withStep } from '../remedies/ways.ts';

const over: Verdict = { state: 'removed', cause: 'it was repeated, or is a day old' };
/** How long the alert of a failed restore waits for the test of the repository, on which its remedy depends. */
const doubtMs = 30_000;

/** Whether a change can repair data, or decide whether an operation on it can be repeated. */
function changesData({ kind, object, previous }: ChangeEvent): boolean {
  return kind === 'VOLUME' || (kind === 'NODE' && object.status.state !== previous?.status.state);
}

export const moveFailed = (probes: Probes): Check => ({
  kind: 'move-failed',
  subjects: moveIds,
  affected: (event, view) =>
    event.kind === 'VOLUME_MOVE' ? [event.object.id] : changesData(event) ? moveIds(view) : [],
  judge(view, id, { nowMs }) {
    const move = view.get('VOLUME_MOVE', id);
    if (move?.failedAtMs === undefined || nowMs >= move.failedAtMs + failureListedMs) return over;
    const { sources, members, error, failedAtMs } = move;
    const hostnameOf = (nodeId: string): string => view.get('NODE', nodeId)?.description.hostname ?? nodeId;
    const [from, to] = [hostnameOf(move.fromId), hostnameOf(move.toId)];
    const source = sourceOfMove(view, move);
    const { anonymous } = { ...view.get('VOLUME', source) };
    const absentIds = [move.fromId, move.toId].filter((nodeId) => view.get('NODE', nodeId)?.status.state !== 'READY');
    const fault: Fault = { kind: 'move-failed', params: { id, error, from } };
    const own = {
      object: source,
      title: `the move of ${describeSource(source, anonymous)} to ${to} failed`,
      cause: describeFault(fault),
      remedy: suggest('node ls'),
      needs: [move.fromId, move.toId].map((nodeId) => need('node', nodeId)),
      serviceIds: members.map(({ serviceId }) => serviceId),
      volumes: sources,
    };
    const occurrence = { id, atMs: failedAtMs, end: undefined };
    const expiresAtMs = absentIds.length > 0 ? nowMs + stepRecheckMs : failedAtMs + failureListedMs;
    return { state: 'failing', description: withStep(own, fault, { view, probes }), occurrence, expiresAtMs };
  },
});

export const restoreFailed = (probes: Probes): Check => ({
  kind: 'restore-failed',
  subjects: restoreIds,
  affected: (event, view) =>
    event.kind === 'RESTORE' ? [event.object.id, ...restoreIds(view)] : changesData(event) ? restoreIds(view) : [],
  judge(view, id, { nowMs }) {
    const restore = view.get('RESTORE', id);
    if (restore === undefined || !hasFailed(restore)) return over;
    const expiresAtMs = restore.updatedAtMs + failureListedMs;
    if (nowMs >= expiresAtMs || view.list('RESTORE').some((other) => repeats(other, restore))) return over;
    const retry = view.list('RESTORE').find((other) => isUnderway(other) && covers(other, restore));
    if (retry === undefined && isRepaired(view, restore))
      return { state: 'removed', cause: 'the data was recovered in another way' };
    const { subject, error, items } = restore.status;
    const dismiss = tsctl('status', 'ack', `restore-failed/${id}`);
    const names = items.flatMap(({ claims }) => claims.map(({ service }) => service));
    const own = {
      object: subject,
      title: `the restore of ${subject} failed`,
      cause: `${error}; if the data needs no restore any more, an admin can run \`${dismiss}\``,
      remedy: suggest('operation wait', retry?.id ?? id),
      ...(retry !== undefined && { wait: 'a later restore is running' }),
      needs: [need('repository', backupConfigId)],
      serviceIds: [...new Set(names)].flatMap((name) => view.byName('SERVICE', name)?.id ?? []),
      volumes: items.map(({ data }) => data.source),
    };
    const occurrence = { id, atMs: restore.updatedAtMs, end: undefined };
    const fault: Fault = { kind: 'restore-failed', params: { id, error } };
    const description = retry === undefined ? withStep(own, fault, { view, probes }) : own;
    const doubt = probes.repository() === 'in-doubt' && { delayMs: doubtMs, listDelayMs: 0 };
    return { state: 'failing', description, occurrence, expiresAtMs, ...doubt };
  },
});

/** Whether all the data of a failed restore has since got another current copy, or has come back with the node that was down. */
function isRepaired(view: View, { status, startedAtMs, updatedAtMs, readyNodeIds }: Restore): boolean {
  // A restore that has switched made its own copies current, which is no repair.
  const afterMs = status.isSwitched ? updatedAtMs : startedAtMs;
  const isBack = ({ data, nodeId, previousNodeId }: Restore['status']['items'][number]): boolean => {
    const { copies = [], ownerNodeId = '' } = { ...view.get('VOLUME', data.source) };
    const current = copies.find((copy) => copy.nodeId === ownerNodeId);
    const node = view.get('NODE', ownerNodeId);
    // A node that has gone down since the restore is a new incident. It must not bring back the advice to restore over newer writes.
    const hasBeenUp = node !== undefined && (node.status.state === 'READY' || node.updatedAtMs > updatedAtMs);
    if (current?.state !== 'COPY_PRESENT' || !hasBeenUp) return false;
    const hasReturned = ownerNodeId === previousNodeId && ownerNodeId !== nodeId && !readyNodeIds.includes(ownerNodeId);
    return hasReturned || (current.sinceMs ?? 0) > afterMs;
  };
  return status.items.length > 0 && status.items.every(isBack);
}

function moveIds(view: View): string[] {
  return view.list('VOLUME_MOVE').map(({ id }) => id);
}

function restoreIds(view: View): string[] {
  return view.list('RESTORE').map(({ id }) => id);
}

/** Whether a restore has failed by itself. The failure of a deployment's restore is reported as that of the deployment. */
function hasFailed({ status, deploymentId }: Restore): boolean {
  return deploymentId === undefined && status.phase === 'RESTORE_FAILED' && !wasCancelled(status);
}

/** Whether `later` is a newer restore that has succeeded or failed, and covers all the data of `earlier`. */
function repeats(later: Restore, earlier: Restore): boolean {
  return (later.status.phase === 'RESTORE_DONE' || hasFailed(later)) && covers(later, earlier);
}

function covers(later: Restore, earlier: Restore): boolean {
  if (later.startedAtMs <= earlier.startedAtMs) return false;
  const sources = new Set(later.status.items.map(({ data }) => data.source));
  const wanted = earlier.status.items.map(({ data }) => data.source);
  const isRepeated = later.deploymentId === undefined && isEqual(restoreScopeOf(later), restoreScopeOf(earlier));
  return isRepeated || (wanted.length > 0 && wanted.every((source) => sources.has(source)));
}
