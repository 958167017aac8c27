/** Decides which standby copies are usable, which must be replaced, and which may be deleted. */
import type { Standby } from '../../../proto/gen/tallship/v1/Standby.ts';
import { pastTime } from '../../../proto/base/index.ts';
import type { Transaction, TryPlacement } from '../../store/index.ts';
import { currentAtMsOf } from './confirmations.ts';
import { obstacleOn, standbyNodesOf, wantsCopies, type Group } from './group.ts';
import {
  edit,
  hasDiverged,
  newStandby,
  standbyOn,
  withDeletedStandby,
  withDivergedStandby,
  withStandby,
} from './state.ts';

/** How long a standby may fail before it is replaced. This is longer than a reboot, because a replacement copies everything again. */
const graceMs = 5 * 60_000;
/** How long a standby that has no snapshot yet may fail before it is replaced. */
const firstCopyGraceMs = 60_000;

/** One node's copies of all the volumes of a group. */
export interface StandbyNode {
  readonly nodeId: string;
  /** The time of the node's snapshots. Undefined unless it has a snapshot of every volume, and all are from the same instant. */
  readonly takenAtMs: number | undefined;
  /** The latest time at which the volumes are known to have had the content of those snapshots. */
  readonly currentAtMs: number;
  readonly isEmpty: boolean;
  /** Why the standby is failing. Empty if it is healthy. */
  readonly reason: string;
  /** The time from which the standby needs a replacement. Infinity while it is healthy. */
  readonly unfitAtMs: number;
  readonly obstacle: string;
  readonly imageError: string;
}

export function standbysOf(group: Group, nowMs: number): StandbyNode[] {
  return standbyNodesOf(group).map((nodeId) => {
    const all = group.records.map((record) => standbyOn(record, nodeId));
    const times = new Set(all.map((standby) => standby?.snapshot?.takenAtMs));
    const currentTimesMs = group.records.map((record) => {
      const snapshot = standbyOn(record, nodeId)?.snapshot;
      return snapshot === undefined ? 0 : currentAtMsOf(group.view, record.id, snapshot);
    });
    const isEmpty = all.every((standby) => standby?.snapshot === undefined);
    const failing = all.find((standby) => standby?.failingSinceMs !== undefined);
    const isGone = (group.view.get('NODE', nodeId)?.spec.availability ?? 'DRAIN') === 'DRAIN';
    const sinceMs = failing?.failingSinceMs === undefined ? Infinity : pastTime(failing.failingSinceMs, nowMs);
    return {
      nodeId,
      takenAtMs: times.size === 1 ? [...times][0] : undefined,
      currentAtMs: Math.min(...currentTimesMs),
      isEmpty,
      reason: failing?.obstacle || failing?.error || '',
      unfitAtMs: isGone ? 0 : sinceMs + (isEmpty ? firstCopyGraceMs : graceMs),
      obstacle: failing?.obstacle ?? '',
      imageError: all[0]?.imageError ?? '',
    };
  });
}

/** Returns the standby with `failingSinceMs` set if it has an error or an obstacle, and cleared otherwise. */
export function withHealth({ failingSinceMs, ...standby }: Standby, nowMs: number): Standby {
  return standby.error === '' && standby.obstacle === ''
    ? standby
    : { ...standby, failingSinceMs: failingSinceMs ?? nowMs };
}

/** Gives all volumes of the group the same standby nodes, and notes on which of them the services could not run. */
export function reviewObstacles(tx: Transaction, group: Group, tryPlacement: TryPlacement): void {
  const known = new Map(group.records.flatMap(({ standbys }) => standbys.map((one) => [one.nodeId, one] as const)));
  // After a restore of the cluster, an unverified volume may still list its owner as a standby. Copying that entry to the group's other
  // volumes, whose review removes it, would make each review trigger the next.
  known.delete(group.ownerId);
  for (const [nodeId, model] of known) {
    const node = group.view.get('NODE', nodeId);
    const obstacle =
      node === undefined
        ? `${model.hostname} was removed from the cluster`
        : (obstacleOn(group, node, tryPlacement) ?? '');
    for (const source of group.sources.filter((one) => wantsCopies(one, group.view))) {
      edit(tx, source, (record) =>
        withStandby(record, withHealth({ ...(standbyOn(record, nodeId) ?? newStandby(model)), obstacle }, tx.nowMs)),
      );
    }
  }
}

/** How many more standby nodes the group needs. */
export function shortageOf(group: Group, nowMs: number): number {
  const standbys = standbysOf(group, nowMs);
  const missing = group.standbysWanted - standbys.filter(({ unfitAtMs }) => unfitAtMs > nowMs).length;
  return Math.max(missing, 0);
}

/** The standby nodes whose copies may be deleted. There are none until enough other standbys are complete and healthy. */
export function surplusOf(group: Group, nowMs: number): string[] {
  const standbys = standbysOf(group, nowMs);
  const good = standbys.filter(
    ({ takenAtMs, reason, unfitAtMs }) => takenAtMs !== undefined && !reason && unfitAtMs > nowMs,
  );
  if (good.length < group.standbysWanted) return [];
  const kept = good.slice(0, group.standbysWanted);
  return standbys.filter((standby) => !kept.includes(standby)).map(({ nodeId }) => nodeId);
}

export function deleteStandbys(tx: Transaction, source: string, nodeIds: readonly string[]): void {
  edit(tx, source, (record) =>
    record.standbys
      .filter(({ nodeId }) => nodeIds.includes(nodeId))
      .reduce(
        (all, one) =>
          hasDiverged(source, one, tx.view) ? withDivergedStandby(all, one) : withDeletedStandby(all, one),
        record,
      ),
  );
}
