export { type ChangeEvent } from './apply.ts';
export { createMemoryStore } from './memory.ts';
export { Projection, type Model } from './projection.ts';
export { Store, type Proposer, type StoreOptions } from './store.ts';
export { type NewObject, type Transaction } from './transaction.ts';
export { clusterVersion, type View } from './view.ts';
export { type Batch, type Watcher } from './watch.ts';
export { isRecord, RecordTable } from './records.ts';
export { claimedSlots, volumeLocations, type Copy, type VolumeLocation } from './volume-locations.ts';
export {
  encodeRevisionSpecs,
  putRevision,
  removeRevision,
  retainedContainers,
  revisionsOf,
  specsOfRevision,
  type RevisionRecord,
  type RevisionSpecs,
} from './stack-revisions.ts';
