export { changesFor, DeploymentUpdate, expectationOf } from './apply.ts';
export { planClones } from './clone-plan.ts';
export { startCloner } from './cloner.ts';
export { describeCheckpoint, startCheckpointer } from './data/checkpointer.ts';
export {
  revisionBeforeFailures,
  revisionsUntilCheckpoint,
  updateCheckpoints,
  wasCarriedOver,
} from './data/checkpoints.ts';
export {
  dataOfRevision,
  earlierFailureWarnings,
  revisionThatLeft,
  summaryOf as checkpointSummaryOf,
} from './data/revision-data.ts';
export { needsOwnRevision, rollbackWithData, versionConflictOf } from './data/replaced.ts';
export { replacementsOf } from './data/replacements.ts';
export { copyConflictOf } from './data/rollback-checks.ts';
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
export { dataChanger, mayHaveChangedData, needsCheckpoint } from './way-back.ts';
export type { RecordOptions, RestoreOptions, StackWriter } from './writer.ts';
export { withServices } from './preview-removal.ts';
export { beginRemoval, planRemoval } from './removal.ts';
export { previewVariablesExpiry, recordInputs, updateStack } from './stack.ts';
export { startVolumeDeleter } from './volume-deleter.ts';
export { probationMs } from './routes.ts';
