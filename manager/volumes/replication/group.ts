import type { MoveMember } from '../../../proto/gen/tallship/v1/MoveMember.ts';
import type { Node, Replication, Task } from '../../../proto/model/index.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import {
  hasBadDisk,
  hasBadPool,
  poolRefusesWrites,
  isBarred,
  mayHang,
} from '../../../proto/model/health/conditions.ts';
import { intervalMsMinOf } from '../../../proto/model/data/replication-options.ts';
import { pausesForEverySnapshot } from '../../legacy/snapshot-pauses.ts';
import type { Transaction, TryPlacement, View } from '../../store/index.ts';
import { explainHold, holdOn, stopUsers } from '../hold.ts';
import { describeData } from '../inventory/node-inventory.ts';
import { explainUnplaceable, moveGroupOf } from '../move/group.ts';
import { hasMember } from '../move/state.ts';
import { labelsOfVolume, settingsOf } from '../settings/labels.ts';
import { copiesInForce } from '../settings/release.ts';
import { isLive, unfinishedTasks } from '../tasks.ts';
import { isRefillable } from '../inventory/unchanged.ts';
import { mountsOfTask } from '../inventory/users.ts';
import { copyOn, Volumes } from '../volumes.ts';
import { obstacleToRefill } from './refill.ts';
import { ownerProblemOf, reportsNoData, type OwnerProblem } from './state.ts';

/** Replicated volumes that services use together. They share their snapshots, their standby nodes and their failover. */
export interface Group {
  readonly view: View;
  readonly ownerId: string;
  /** The names of the group's volumes, sorted. Never empty. */
  readonly sources: readonly string[];
  readonly records: readonly Replication[];
  /** The task slots that must run on the same node as the volumes. */
  readonly members: readonly MoveMember[];
  /** The other data that those task slots have on the owner node, and that has no standby copy. */
  readonly unreplicated: readonly string[];
  /** The project directories of those slots that another node can fill from the deploy's files. They are not in `unreplicated`. */
  readonly refillable: readonly string[];
  readonly problem: OwnerProblem | undefined;
  /** The number of standby copies to keep: the most that any of the volumes asks for. */
  readonly standbysWanted: number;
  /** The longest time between two rounds, and the shortest between two pauses of the containers. */
  readonly intervalMs: number;
  /** The time between two rounds while they are cheap. */
  readonly intervalMsMin: number;
  /** The strictest `tallship.failover.max-age`. */
  readonly maxAgeMs: number;
  readonly isFast: boolean;
}

export function wantsCopies(source: string, view: View): boolean {
  return copiesInForce(view, source) > 1;
}

/**
 * Whether a volume wants or still has standby copies. Standbys remain after their label is removed for as long as they may be the only
 * copies left.
 */
function isReplicated(source: string, view: View): boolean {
  const record = view.get('REPLICATION', source);
  return record !== undefined && (record.standbys.length > 0 || wantsCopies(source, view));
}

/** The replication group of a volume. Undefined if the volume is not replicated or does not exist yet. */
export function groupOf(source: string, view: View): Group | undefined {
  const volumes = new Volumes(view);
  const { ownerNodeId: ownerId } = volumes.get(source);
  if (!isReplicated(source, view) || copyOn(volumes.get(source), ownerId)?.state !== 'COPY_PRESENT') return undefined;
  const { sources: all, members } = moveGroupOf([source], ownerId, volumes);
  const sources = all.filter((one) => {
    const volume = volumes.get(one);
    return (
      isReplicated(one, view) && volume.ownerNodeId === ownerId && copyOn(volume, ownerId)?.state === 'COPY_PRESENT'
    );
  });
  const others = all.filter((one) => !sources.includes(one));
  const refillable = others.filter((one) => isRefillable(one, ownerId, view));
  const settings = sources.map((one) => settingsOf(view, one));
  const intervalMs = Math.min(...settings.map((one) => one.intervalMs));
  const intervalMsMin = Math.min(
    ...sources.map((one) => intervalMsMinOf(labelsOfVolume(view, one), view.cluster()?.spec)),
  );
  const alwaysPauses = sources.length > 1 && pausesForEverySnapshot(view.get('NODE', ownerId));
  return {
    view,
    ownerId,
    sources,
    records: sources.flatMap((one) => view.get('REPLICATION', one) ?? []),
    members,
    unreplicated: others.filter((one) => !refillable.includes(one)),
    refillable,
    problem: sources.map((one) => ownerProblemOf(one, view)).find(Boolean),
    standbysWanted: Math.max(...sources.map((one) => copiesInForce(view, one))) - 1,
    intervalMs,
    intervalMsMin: alwaysPauses ? intervalMs : intervalMsMin,
    maxAgeMs: Math.min(...settings.map(({ maxAgeMs }) => maxAgeMs)),
    isFast: settings.some(({ isFast }) => isFast),
  };
}

export function standbyNodesOf({ records }: Group): string[] {
  return [...new Set(records.flatMap(({ standbys }) => standbys.map(({ nodeId }) => nodeId)))];
}

/** Why replication must leave the volumes alone for now, such as a move or a restore. Undefined if it may proceed. */
export function explainBusy({ view, sources }: Group): string | undefined {
  for (const source of sources) {
    const hold = holdOn(source, view);
    if (hold?.operation === 'move' || hold?.operation === 'restore') return explainHold(hold);
    if (view.get('VOLUME', source)?.isUnverified)
      return `it is not known which copy of ${describeData(source, view)} is the newest since the cluster was restored`;
  }
  return undefined;
}

/** Whether the owner is asked for snapshots. A failed test of its disks does not end that, because its tasks may still be writing. */
export function canSend({ view, ownerId, problem, sources }: Group): boolean {
  const owner = view.get('NODE', ownerId);
  if (problem !== 'sick' || owner === undefined) return problem === undefined || problem === 'behind';
  return !sources.some((source) => reportsNoData(source, owner, view));
}

/** Whether the owner has the newest data, and can stop its tasks and send all their writes, so that the volumes can move without a loss. */
export function canHandOver(group: Group): boolean {
  const { view, ownerId, problem } = group;
  if (problem !== 'sick') return problem === undefined;
  if (group.records.some(({ isOwnerBehind }) => isOwnerBehind)) return false;
  const owner = view.get('NODE', ownerId);
  return canSend(group) && !hasBadDisk(owner) && !(mayHang(owner) && tasksOf(group).length > 0);
}

/** The time whose writes the standbys need at once: when the owner stopped its tasks for a host shutdown, or fell sick. Otherwise 0. */
export function stoppedAtMsOf({ view, ownerId, problem, records }: Group): number {
  const sickAtMs = problem === 'sick' ? records.map(({ ownerLostAtMs = 0 }) => ownerLostAtMs) : [];
  return Math.max(view.get('NODE', ownerId)?.status.shutdown?.stoppedAtMs ?? 0, ...sickAtMs);
}

/**
 * Whether a service that uses the group's volumes should be running. A service that has never run on the volumes is not among the group's
 * `members`, so it is found by its pending task.
 */
export function isMeantToRun({ view, members, sources }: Group): boolean {
  const services = members.flatMap(({ serviceId }) => view.get('SERVICE', serviceId) ?? []);
  const waits = (task: Task): boolean =>
    isLive(task) && mountsOfTask(task, view).some(({ source }) => sources.includes(source));
  return (
    services.some(({ removing, stopped, spec }) => !removing && !stopped && spec.replicas > 0) ||
    view.tasksOfNode('').some(waits)
  );
}

/** The tasks that use the group's volumes and that the owner node may be running. */
export function tasksOf(group: Group): Task[] {
  return unfinishedTasks(group.ownerId, group.view).filter((task) => hasMember({ members: [...group.members] }, task));
}

/** Whether the owner counts as lost only because it fails a test, while tasks still run on the volumes. */
export function runsWhileSick(group: Group): boolean {
  return group.problem === 'sick' && tasksOf(group).some(({ status }) => status.state === 'RUNNING');
}

/** Whether the owner is sick because its pool's test has had no answer. */
export function ownerHangs({ view, ownerId, problem }: Group): boolean {
  const owner = view.get('NODE', ownerId);
  return problem === 'sick' && owner !== undefined && hasBadPool(owner) && !poolRefusesWrites(owner);
}

/** The owner's tasks that use the group's volumes and have had a container, including those that have ended. */
export function startedTasksOf({ ownerId, view, members }: Group): Task[] {
  return view
    .tasksOfNode(ownerId)
    .filter((task) => task.status.containerId !== '' && hasMember({ members: [...members] }, task));
}

export function stopTasks(tx: Transaction, group: Group): void {
  stopUsers(tx, group.sources, tasksOf(group));
}

/** Why the group's services could not run on the node now; undefined if they could. A move brings their project files along. */
export function obstacleOn(group: Group, node: Node, tryPlacement: TryPlacement, isMove = false): string | undefined {
  const { view, members } = group;
  const { hostname } = node.description;
  if (node.status.state !== 'READY') return `${hostname} is down`;
  if (node.status.shutdown !== undefined) return `${hostname} is shutting down`;
  if (isBarred(node, ['pool'])) return `${hostname} is sick`;
  if (node.spec.availability !== 'ACTIVE')
    return `${hostname} is ${node.spec.availability === 'DRAIN' ? 'drained' : 'paused'}`;
  if (versionOf(node) < 3) return `${hostname} needs an upgrade to hold copies`;
  const isUsed = (source: string): boolean =>
    view.get('VOLUME', source)?.copies.some(({ nodeId, state }) => nodeId === node.id && state !== 'COPY_STALE') ===
    true;
  const used = group.sources.find(isUsed);
  if (used !== undefined) return `${hostname} uses a separate copy of ${describeData(used, view)}`;
  return (isMove ? undefined : obstacleToRefill(group, node)) ?? explainUnplaceable(node, members, view, tryPlacement);
}
