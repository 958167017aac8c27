export { requireNoHold } from './hold.ts';
export { adoptCopy, describeGivenUp, forgetCopy, listCopies } from './copies.ts';
export { claimsFormerId, entryOn, hasAnonymousVolumes } from './inventory.ts';
export { leftBehind } from './left-behind.ts';
export { mergeCopies } from './merge.ts';
export { beginMove } from './move/begin.ts';
export { startMover } from './move/mover.ts';
export { applyMoveRequest, moveStatusOf } from './move/request.ts';
export type { LatestReports } from './other-writer.ts';
export { reasonsToStay } from './placement.ts';
export { followProjectData, keepProjectData } from './project-data.ts';
export { changeWarnings, DataPreview } from './preview.ts';
export { anonymousHolders, remoteVolumes, retainedVolumes } from './retention.ts';
export { finishCopies, handOverVolumes, isStandbyOf } from './shutdown.ts';
export { unfinishedTasks } from './tasks.ts';
export { markRolledBack } from './rollback.ts';
export { trackVolumes } from './tracker.ts';
export { announceServices } from './upcoming.ts';
export { projectsDirectories } from './written-files.ts';
export { markRestored } from './verify.ts';
export {
  applyPromoteRequest,
  eventsOf,
  preparationFor,
  retryPreparationFor,
  standbyContainers,
  standbyNeeds,
  startReplicator,
  volumeLeaseMsOf,
} from './replication/index.ts';
