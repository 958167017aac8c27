import { exhaustedResource, type Fullness } from '../../../proto/base/free-space.ts';
import { isExpectedBack, rebootMsMax } from '../../../proto/model/cluster/shutdown.ts';
import {
  conditionsOf,
  isBarred,
  isInconclusive,
  isSick,
  describeConditions,
  hasBadDisk,
  isOfDisk,
  managerFailureOf,
  sicknessOf,
} from '../../../proto/model/health/conditions.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import type { Node } from '../../../proto/model/index.ts';
import { isReachable, type RaftMemberStatus, type RaftNode } from '../../raft/index.ts';
import type { View } from '../../store/index.ts';
import {
  covered,
  endWithAdvice,
  flapMs,
  nameOf,
  need,
  nodeFlapMs,
  suggest,
  unknown,
  type Check,
  type Description,
  type Remedy,
  type Verdict,
} from '../check.ts';
import { nodeDisk, poolDisk, type Disk } from '../disks.ts';
import type { ProblemKind } from '../kinds.ts';
import type { Facts } from '../facts/index.ts';
import { reportMsMax, type StatsReport } from '../facts/node-reports.ts';
import { bytesText } from '../risks/risk.ts';
import { inodeShortage, spaceAdvice } from '../risks/space.ts';

/** Returns a node, or undefined once it has left the cluster or was removed. */
export function memberOf(view: View, nodeId: string): Node | undefined {
  const node = view.get('NODE', nodeId);
  return node?.status.hasLeft === true ? undefined : node;
}

const nodeRemoved: Verdict = { state: 'removed', cause: 'the node is no longer in the cluster' };

const ofNodes: Pick<Check, 'subjects' | 'affected'> = {
  subjects: (view) => view.list('NODE').map(({ id }) => id),
  affected: ({ kind, object }) => (kind === 'NODE' ? [object.id] : []),
};

export const nodeDown: Check = {
  ...ofNodes,
  kind: 'node-down',
  delayMs: nodeFlapMs,
  // List the problem at once, because the dispatcher has already waited for several heartbeats.
  listDelayMs: 0,
  judge(view, nodeId) {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.status.state === 'READY') return { state: 'ok', cause: 'the node is ready again' };
    if (node.status.state !== 'DOWN') return unknown;
    const object = nameOf(node);
    const cause = node.status.message || 'it sends no heartbeats';
    const remedy = suggest('node ps', object);
    const title = `node ${object} is down`;
    const description = { object, title, cause, remedy, nodeIds: [nodeId], needs: [need('sessions', nodeId)] };
    // A host that was shut down has handed its work over. Whatever it could not hand over is a problem of its own, and so is a
    // manager's vote: scripts wait for the status before they reboot the next manager.
    if (isExpectedBack(node))
      return {
        state: 'failing',
        description: { ...description, isRisk: node.manager === undefined },
        delayMs: rebootMsMax + flapMs,
      };
    return { state: 'failing', description: { ...description, isCritical: true } };
  },
};

export const hostSick: Check = {
  ...ofNodes,
  kind: 'host-sick',
  delayMs: () => flapMs,
  // List the problem at once, because the agent reports only a test that has failed twice.
  listDelayMs: 0,
  judge(view, nodeId) {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.status.state !== 'READY') return node.status.state === 'DOWN' ? covered : unknown;
    const conditions = isSick(node) ? sicknessOf(node) : conditionsOf(node).filter(isInconclusive);
    const [first] = conditions;
    if (first === undefined) return { state: 'ok', cause: 'the node passes its tests again' };
    const object = nameOf(node);
    const { remedy, repair } = adviceFor(first, object);
    const description = {
      object,
      title: `node ${object} ${describeSickness(node)}`,
      cause: endWithAdvice(describeConditions(conditions), repair),
      remedy,
      nodeIds: [nodeId],
    };
    return { state: 'failing', description };
  },
};

function describeSickness(node: Node): string {
  if (isBarred(node)) return 'is sick, and takes no tasks';
  return isSick(node) ? 'is sick, and takes no tasks that need the broken part' : 'may be sick, but still takes tasks';
}

/** `repair` is the step that follows a remedy which only shows the cause. */
function adviceFor(condition: Fault, hostname: string): { remedy: Remedy; repair?: string } {
  if (condition.kind === 'socket-dead') return { remedy: restartAgent(hostname) };
  if (isInconclusive(condition)) return { remedy: suggest('doctor', hostname) };
  if (!isOfDisk(condition))
    return { remedy: suggest('doctor', hostname), repair: 'once that is repaired, the node takes tasks again' };
  // Only the kernel's log says whether the disk is broken, or merely needs the file system check of a reboot.
  const remedy = suggest('machine ssh', hostname, 'sudo', 'journalctl', '--dmesg', '--priority=warning', '--no-pager');
  return { remedy, repair: 'repair the disk and reboot the host, or drain the node' };
}

function restartAgent(hostname: string): Remedy {
  return suggest('machine ssh', hostname, 'sudo', 'systemctl', 'restart', 'tsagent');
}

/** How often the other managers are judged for the notification targets, because Raft has no event for a member that falls silent. */
const reachabilityPeriodMs = 2000;

function explainAbsence(member: RaftMemberStatus | undefined): string {
  return member?.isStalled === true
    ? 'it stores no changes, so it does not count toward the quorum; its disk may hang or be full'
    : 'it does not answer the leader, so it does not count toward the quorum; a frozen manager is restarted after a minute';
}

export function managerUnreachable(raft: Pick<RaftNode, 'status'> | undefined): Check {
  return {
    ...ofNodes,
    kind: 'manager-unreachable',
    subjects: (view) => view.managers().map(({ id }) => id),
    delayMs: nodeFlapMs,
    // Scripts wait for the status before they restart the next manager, so it must never lag behind.
    listDelayMs: 0,
    isJudgedOnRead: true,
    judge(view, nodeId, { nowMs }) {
      const node = memberOf(view, nodeId);
      if (node === undefined) return nodeRemoved;
      if (node.manager === undefined) return { state: 'removed', cause: 'the node is no longer a manager' };
      if (raft === undefined) return unknown;
      const [status, { raftId, voter }] = [raft.status(), node.manager];
      const again = raftId !== status.raftId && { expiresAtMs: nowMs + reachabilityPeriodMs };
      if (isReachable(status, raftId)) return { state: 'ok', cause: 'the leader reaches it again', ...again };
      const failure = managerFailureOf(node);
      // `node-down` has a dead host's manager, and `manager-not-voting` one that is still joining.
      if (node.status.state === 'DOWN' || (!voter && failure === '')) return { ...covered, ...again };
      const object = nameOf(node);
      const description = {
        object,
        title: `the manager on node ${object} is unreachable`,
        cause: failure || explainAbsence(status.members.find((member) => member.raftId === raftId)),
        remedy: suggest('doctor'),
        nodeIds: [nodeId],
        needs: hasBadDisk(node) ? [need('node', nodeId)] : [],
      };
      return { state: 'failing', description, ...again };
    },
  };
}

interface Usage extends Fullness {
  /** What a prune would free, if that would end the pressure. */
  readonly prunableBytes?: number | undefined;
  /** The directory whose file system has `freeInodes`. */
  readonly inodesPath?: string | undefined;
}

type Shortage = Pick<Description, 'cause' | 'remedy'> & { readonly state: string; readonly isFull: boolean };

function shortageOf(hostname: string, pressure: string, usage: Usage = { usedBytes: 0, totalBytes: 0 }): Shortage {
  const { usedBytes, totalBytes, prunableBytes, inodesPath = '/' } = usage;
  const isFull = exhaustedResource(usage) !== undefined;
  const inodes = inodeShortage(hostname, usage, { paths: [inodesPath, '/'], filesMin: 1000 });
  if (inodes !== undefined) return { ...inodes, cause: `${pressure}; ${inodes.cause}`, isFull };
  const freeBytes = Math.max(0, totalBytes - usedBytes);
  const figures = totalBytes === 0 ? '' : `; ${bytesText(freeBytes)} of ${bytesText(totalBytes)} are free`;
  const cause = (isFull ? pressure.replace('is low on space', 'is full') : pressure) + figures;
  return { state: isFull ? 'full' : 'filling up', ...spaceAdvice(hostname, cause, prunableBytes), isFull };
}

function spaceCheck(
  { nodes }: Facts,
  kind: ProblemKind,
  what: string,
  disk: Disk,
  causeOf: (description: Node['description']) => string | undefined,
  usageOf: (stats: StatsReport['stats']) => Usage,
): Check {
  const judge = (view: View, nodeId: string, { nowMs }: { nowMs: number }): Verdict => {
    const node = memberOf(view, nodeId);
    if (node === undefined) return nodeRemoved;
    if (node.status.state !== 'READY') return unknown;
    const pressure = causeOf(node.description);
    if (pressure === undefined) return { state: 'ok', cause: `the ${what} has enough space again` };
    const object = nameOf(node);
    const last = nodes.freshStatsOf(nodeId, nowMs);
    const { state, isFull, ...advice } = shortageOf(object, pressure, last && usageOf(last.value.stats));
    const title = `the ${what} of node ${object} is ${state}`;
    return {
      state: 'failing',
      description: {
        object,
        title,
        ...advice,
        nodeIds: [nodeId],
        disk: { ...disk, isFull },
      },
      ...(last !== undefined && { expiresAtMs: last.atMs + reportMsMax }),
    };
  };
  return {
    ...ofNodes,
    kind,
    delayMs: () => flapMs,
    judge,
    affectedByStats(view, { report: { nodeId } }) {
      const node = memberOf(view, nodeId);
      return node === undefined || causeOf(node.description) === undefined ? [] : [nodeId];
    },
  };
}

export function diskLow(facts: Facts): Check {
  return spaceCheck(
    facts,
    'disk-low',
    'disk',
    nodeDisk,
    ({ diskPressure }) => diskPressure && `${diskPressure}, so the node takes no new tasks`,
    ({ diskBytes = 0, diskTotalBytes = 0, prunableBytes, inodesPath, inodesFree }) => ({
      inodesPath,
      freeInodes: inodesFree,
      usedBytes: diskBytes,
      totalBytes: diskTotalBytes,
      prunableBytes,
    }),
  );
}

export function poolLow(facts: Facts): Check {
  return spaceCheck(
    facts,
    'pool-low',
    'volume pool',
    poolDisk,
    ({ poolPressure }) => poolPressure,
    ({ poolBytes = 0, poolTotalBytes = 0 }) => ({ usedBytes: poolBytes, totalBytes: poolTotalBytes }),
  );
}
