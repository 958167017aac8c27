/** Volumes: directories and devices of this host that outlive the containers that use them. */
export { backUp, merge, restore, withData } from './archive.ts';
export { checkpointPrefix } from './checkpoints.ts';
export { LeadsOutError, type DataPaths, type OpenData } from './data-paths.ts';
export {
  isSameFileSystem,
  singleFileName,
  tryRename,
  type FileSystem,
  type Measurement,
  type StorageDriver,
  type Tree,
} from './driver.ts';
export { backupUserPrefix } from './mounts.ts';
export { BtrfsPool } from './pool/btrfs-pool.ts';
export type { Pool } from './pool/port.ts';
export { ignoreHostLabel } from './host-attributes.ts';
export { copyLocally, measureChanges } from './rsync.ts';
export { SpaceGuard, type Room } from './space.ts';
export { openVolumeStore } from './store.ts';
export { inodeOf, Swap, type Journal, type SwapPaths, type SwapState } from './swap.ts';
export { anonymousLabel, markKept, writeVolume } from './volume-file.ts';
export type * from './types.ts';
export { holdWriters } from './pool/hold-writers.ts';
