export { applyDecision } from './apply.ts';
export { changesFor, DeploymentDraft, expectationOf } from './draft.ts';
export { beginRollback } from './failure.ts';
export { supersede } from './supersede.ts';
export { planClones } from './clones/clone-plan.ts';
export { startCloner } from './clones/cloner.ts';
export { describeUncovered } from './data/checkpoint-plan.ts';
export { describeCheckpoint, startCheckpointer } from './data-steps/checkpointer.ts';
export {
  revisionBeforeFailures,
  revisionsOfCheckpoints,
  sourcesReplacedSince,
  updateCheckpoints,
} from './data/checkpoints.ts';
export { dataOfRevision, lossOf as checkpointLossOf, withWhatIsLeft } from './data/revision-data.ts';
export { earlierFailureWarnings, summaryOf as checkpointSummaryOf } from './data/revision-summary.ts';
export { needsOwnRevision, rollbackWithData, suggestRollbackWithData, versionConflictOf } from './data/replaced.ts';
export { replacementsOf } from './data-steps/replacements.ts';
export { copyConflictOf, hasMovedData } from './data/rollback-checks.ts';
export { recordOneOffRuns } from './data/one-off-runs.ts';
export { returnedSources } from './data/plan.ts';
export { recordMounts, restoreVolumes } from './data/unmounted.ts';
export { unreadableDatabases } from './data/upgrade.ts';
export { stopped } from './services/handover.ts';
export { awaitedJob } from './waits/job-wait.ts';
export { describeVerifiedLate, isVerifiedLate, lateRevisionOf } from './waits/late.ts';
export { lifecycleSteps } from './services/lifecycle.ts';
export { startDeployer } from './loop.ts';
export { assess, isOpen, statusOf } from './waits/progress.ts';
export { deployChanges, deploySteps } from './services/deploy-steps.ts';
export { changesOfStep } from './steps.ts';
export { stoppedDependenciesOf } from './stored/stopped.ts';
export { adaptedStack, lastRelease, namesIn, writerOf } from './stored/stored-stack.ts';
export { ofKind } from './transitions.ts';
export {
  dataChanger,
  isWrittenByRollback,
  mayHaveChangedData,
  mayNeedCheckpoint,
  needsCheckpoint,
} from './rollbacks/way-back.ts';
export { dataLeftWarningsOf, dataLeftWarningsOfServices } from './rollbacks/data-left.ts';
export type { RecordOptions, RestoreOptions, StackWriter } from './writer.ts';
export { withServices } from './removal/preview-removal.ts';
export { noRemainder, remainderOf, type Remainder } from './remainder.ts';
export { beginRemoval, planRemoval } from './removal/removal.ts';
export { previewVariablesExpiry, recordInputs, updateStack } from './stored/stack.ts';
export { startVolumeDeleter } from './removal/volume-deleter.ts';
export { probationMs } from './routes/routes.ts';
