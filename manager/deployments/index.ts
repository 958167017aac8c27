export { changesFor, DeploymentUpdate, expectationOf } from './apply.ts';
export { planClones } from './clone-plan.ts';
export { startCloner } from './cloner.ts';
export { describeUncovered } from './data/checkpoint-plan.ts';
export { describeCheckpoint, startCheckpointer } from './data/checkpointer.ts';
export { revisionBeforeFailures, revisionsOfCheckpoints, updateCheckpoints } from './data/checkpoints.ts';
export {
  dataOfRevision,
  earlierFailureWarnings,
  lossOf as checkpointLossOf,
  summaryOf as checkpointSummaryOf,
} from './data/revision-data.ts';
export { needsOwnRevision, rollbackWithData, suggestRollbackWithData, versionConflictOf } from './data/replaced.ts';
export { replacementsOf } from './data/replacements.ts';
export { copyConflictOf, hasMovedData } from './data/rollback-checks.ts';
export { returnedSources } from './data/plan.ts';
export { recordMounts, restoreVolumes } from './data/unmounted.ts';
export { unreadableDatabases } from './data/upgrade.ts';
export { stopped } from './handover.ts';
export { awaitedJob } from './job-wait.ts';
export { describeVerifiedLate, isVerifiedLate, lateRevisionOf } from './late.ts';
export { lifecycleSteps } from './lifecycle.ts';
export { startDeployer } from './loop.ts';
export { assess, isOpen, statusOf } from './progress.ts';
export { changesOfStep, deployChanges, deploySteps } from './steps.ts';
export { adaptedStack, lastRelease, namesIn } from './stored-stack.ts';
export { ofKind } from './transitions.ts';
export {
  dataChanger,
  isWrittenByRollback,
  mayHaveChangedData,
  mayNeedCheckpoint,
  needsCheckpoint,
} from './way-back.ts';
export type { RecordOptions, RestoreOptions, StackWriter } from './writer.ts';
export { withServices } from './preview-removal.ts';
export { noRemainder, remainderOf, type Remainder } from './remainder.ts';
export { beginRemoval, planRemoval } from './removal.ts';
export { previewVariablesExpiry, recordInputs, updateStack } from './stack.ts';
export { startVolumeDeleter } from './volume-deleter.ts';
export { probationMs } from './routes.ts';
