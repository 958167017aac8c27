export { databaseIn } from './databases.ts';
/** Volumes: directories and devices of this host that outlive the containers that use them. */
export { backUp, restore } from './archive.ts';
export { singleFileName, type Measurement, type StorageDriver, type Tree } from './driver.ts';
export { SpaceGuard } from './space.ts';
export { openVolumeStore } from './store.ts';
export type * from './types.ts';
