/** Says what is on a disk. That decides which stacks and volumes show the disk's entry, and which failures a full disk explains. */
import { sourceOnNode, writableMountsOf } from '../../proto/model/data/data-mounts.ts';
import type { Task } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';

export interface Disk {
  /** Whether the disk has the writable layer and the log of every container on its node. */
  readonly hasContainers: boolean;
  /** Whether a node keeps its copy of a volume or of a bind directory on the disk. */
  readonly holds: (view: View, source: string, nodeId: string) => boolean;
}

export const poolDisk: Disk = {
  hasContainers: false,
  holds: (view, source) => view.get('REPLICATION', source) !== undefined,
};

/** A node's own disk. Bind directories are left out, because they may be on any file system. */
export const nodeDisk: Disk = {
  hasContainers: true,
  holds: (view, source, nodeId) => !source.startsWith('/') && !poolDisk.holds(view, source, nodeId),
};

export function bindDisk(paths: readonly string[]): Disk {
  return {
    hasContainers: false,
    holds: (view, source, nodeId) =>
      paths.includes(sourceOnNode(source, { nodeId, hostname: view.get('NODE', nodeId)?.description.hostname ?? '' })),
  };
}

/** Whether a task of the disk's node writes to the disk. */
export function writesTo(view: View, task: Task, disk: Disk): boolean {
  return disk.hasContainers || writableMountsOf(task).some(({ source }) => disk.holds(view, source, task.nodeId));
}

/** The volumes that have a copy in use, or a standby copy, on a node's disk. */
export function volumesOn(view: View, nodeId: string, disk: Disk): string[] {
  return view
    .list('VOLUME')
    .filter(
      ({ id, copies }) =>
        copies.some((copy) => copy.nodeId === nodeId && copy.state !== 'COPY_STALE') ||
        view.get('REPLICATION', id)?.standbys.some((standby) => standby.nodeId === nodeId) === true,
    )
    .map(({ id }) => id)
    .filter((source) => disk.holds(view, source, nodeId));
}

/** The IDs of the nodes that send or receive a volume's copies. While it lacks a copy, the node that it failed over from counts too. */
export function copyNodesOf(view: View, source: string): string[] {
  const { standbys = [], shortage = '', lastFailover } = { ...view.get('REPLICATION', source) };
  const former = shortage === '' || lastFailover === undefined ? [] : view.nodesWithHostname(lastFailover.from);
  const ownerId = view.get('VOLUME', source)?.ownerNodeId ?? '';
  return [ownerId, ...standbys.map(({ nodeId }) => nodeId), ...former.map(({ id }) => id)];
}
