export { AgreedDate } from './agreed-date.ts';
export { type ChangeEvent } from './apply.ts';
export { inUseError } from './in-use-error.ts';
export { createMemoryStore } from './memory.ts';
export { Projection, type Model } from './projection.ts';
export { Store, type Proposer, type StoreOptions } from './store.ts';
export { type NewObject, type Transaction } from './transaction.ts';
export { dependenciesOf, healthyOwnersOf, namesService } from './dependencies.ts';
export { clusterVersion, sinceVersion5 } from './encoding.ts';
export { type View } from './view.ts';
export { type Batch, type Watcher } from './watch.ts';
export { claimedSlots } from './claimed-slots.ts';
export { memberServices, requireTurns, takeTurn, turnOf } from './member-groups.ts';
export {
  entriesBySource,
  nodeForAgent,
  projectsDirectories,
  putInventory,
  putStorageRequest,
  storageOf,
} from './node-storage.ts';
export type * from './placement-ports.ts';
export { graphOf, reachedBy, runsOnce, type StackGraph } from './stack-graph.ts';
export { retainedContainers } from './stack-revisions.ts';
export { previewTransaction, viewAfter } from './preview-transaction.ts';
export { claimKeyOf, holderOf, keepsSlots, outgrows, sharedRoom, SlotClaims, type SlotClaim } from './slot-claims.ts';
export { identityOf, restartedTaskOf, saveHostname } from './slot-identity.ts';
export {
  awaitedJobsAmong,
  commandToEnd,
  describeJobWait,
  isJobTask,
  jobBlockingStop,
  jobBlockingUpdate,
  mayUse,
  runningJobs,
  runningJobsOf,
} from './running-jobs.ts';
export { behindError, containsSeen, requireSeen } from './timelines.ts';
export { partsForTask, partsForVolume } from './host-parts.ts';
