import type { Stats } from 'node:fs';

/** A range of user or group ids of a container and where it lies on the host. */
export interface IdRange {
  readonly containerId: number;
  readonly hostId: number;
  readonly size: number;
}

/** The ids of a user namespace. */
export interface IdMap {
  readonly uids: readonly IdRange[];
  readonly gids: readonly IdRange[];
}

/** What the kernel shows for ids without a place in the map. */
const overflowId = 65_534;

function toHost(ranges: readonly IdRange[], id: number): number {
  const range = ranges.find(({ containerId, size }) => id >= containerId && id < containerId + size);
  return range === undefined ? overflowId : id - range.containerId + range.hostId;
}

function toContainer(ranges: readonly IdRange[], id: number): number {
  const range = ranges.find(({ hostId, size }) => id >= hostId && id < hostId + size);
  return range === undefined ? overflowId : id - range.hostId + range.containerId;
}

export type Owner = Readonly<Pick<Stats, 'uid' | 'gid'>>;

/** Who owns a file on the host's disk that belongs to these ids in the container. */
export function hostOwner({ uid, gid }: Owner, map: IdMap | undefined): Owner {
  return map === undefined ? { uid, gid } : { uid: toHost(map.uids, uid), gid: toHost(map.gids, gid) };
}

/** Who owns a file in the container that belongs to these ids on the host's disk. */
export function containerOwner({ uid, gid }: Owner, map: IdMap | undefined): Owner {
  return map === undefined ? { uid, gid } : { uid: toContainer(map.uids, uid), gid: toContainer(map.gids, gid) };
}
