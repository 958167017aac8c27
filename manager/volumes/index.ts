export { requireNoHold } from './hold.ts';
export { adoptCopy, describeGivenUp, forgetCopy, listCopies } from './inventory/copies.ts';
export { claimsFormerId, entryOn, hasAnonymousVolumes, isMissing } from './inventory/node-inventory.ts';
export { leftBehind } from './changes/left-behind.ts';
export { mergeCopies } from './recovery/merge.ts';
export { beginMove } from './move/begin.ts';
export { startMover } from './move/mover.ts';
export { applyMoveRequest, moveStatusOf } from './move/request.ts';
export type { LatestReports } from './recovery/other-writer.ts';
export { waitFaultOf } from './legacy/wait-fault.ts';
export { reasonsToStay } from './placement/placement.ts';
export { followProjectData, keepProjectData } from './changes/project-data.ts';
export { changeWarnings, DataPreview } from './changes/data-preview.ts';
export { anonymousHolders, remoteVolumes, retainedVolumes } from './inventory/prune-retention.ts';
export { finishCopies, handOverVolumes, isStandbyOf } from './shutdown.ts';
export { existingEntries, existingEntryOf, stacksOfCopy, stacksOfVolume, withStacks } from './stack-ownership.ts';
export type { Replacement, Replacements } from './replacement.ts';
export { unfinishedTasks } from './tasks.ts';
export { markRolledBack } from './recovery/rolled-back-host.ts';
export { trackVolumes } from './tracker.ts';
export { announceServices } from './placement/upcoming-services.ts';
export { markRestored } from './recovery/restored-records.ts';
export {
  applyPromoteRequest,
  eventsOf,
  preparationFor,
  retryPreparationFor,
  standbyContainers,
  standbyNeeds,
  startReplicator,
  volumeLeaseOf,
} from './replication/index.ts';
