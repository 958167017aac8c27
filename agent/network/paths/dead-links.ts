import type { PathHealth } from '../../../proto/model/index.ts';
import { findDetour, type Detour } from '../detours/addressing.ts';

/**
 * PURE. The nodes that this host cannot reach, by its own measurements. New connections avoid their tasks while a service has others.
 * That never ends or moves a connection, because the link may return before the connection's next packet.
 */
export interface DeadLinks {
  /** The IDs of the nodes that answer no probe over clear VXLAN, sorted. */
  readonly clear: readonly string[];
  /** The same for the probes inside WireGuard. */
  readonly encrypted: readonly string[];
  /**
   * Whether no other node answers, and this host is the likely cause. That takes at least two silent nodes, because a single one may just
   * as well be off.
   */
  readonly isCutOff: boolean;
}

export const noDeadLinks: DeadLinks = { clear: [], encrypted: [], isCutOff: false };

/** Only a path that is `down` is dead. A lossy path still carries connections, and an unknown one is no evidence. */
export function deadLinksOf(paths: readonly Pick<PathHealth, 'nodeId' | 'encrypted' | 'state'>[]): DeadLinks {
  const down = paths.filter(({ state }) => state === 'down');
  if (down.length === 0) return noDeadLinks;
  const nodeIds = (isEncrypted: boolean): string[] =>
    down.flatMap(({ nodeId, encrypted }) => (encrypted === isEncrypted ? nodeId : [])).toSorted();
  const isCutOff = down.length === paths.length && new Set(down.map(({ nodeId }) => nodeId)).size > 1;
  return { clear: nodeIds(false), encrypted: nodeIds(true), isCutOff };
}

/** The nodes that cannot be reached with, or without, encryption. */
export function unreachableNodes(links: DeadLinks, isEncrypted: boolean): readonly string[] {
  return isEncrypted ? links.encrypted : links.clear;
}

/** Whether each dead link to a node has a detour that works. */
export function isBypassed(nodeId: string, links: DeadLinks, detours: readonly Detour[]): boolean {
  return [false, true].every(
    (encrypted) => !unreachableNodes(links, encrypted).includes(nodeId) || findDetour(detours, { nodeId, encrypted }),
  );
}

/** The targets that can be reached. If none can, all are kept, so that a wrong or late measurement refuses no connection. */
export function preferReachable<T>(targets: readonly T[], isReachable: (target: T) => boolean): readonly T[] {
  const reachable = targets.filter(isReachable);
  return reachable.length === 0 || reachable.length === targets.length ? targets : reachable;
}
