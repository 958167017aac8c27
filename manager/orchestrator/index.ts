export { problemsOfSchedule } from './schedule.ts';
export { startOrchestrator, type OrchestratorOptions } from './loop.ts';
export { hasWorked, rollbackTarget } from './working-spec.ts';
export { acceptRelease, replacesTasks, retainSettings, runsOldTask, withdrawsSettings } from './retention.ts';
export { beginRecovery, mayRecover } from './recovery.ts';
export { rollBack } from './apply.ts';
export { hasCompleted, markCompleted } from './completed-job.ts';
export { completedJobsOf, disposableSources, holdersOfResult, isOneTimeJob, writtenSources } from './job-results.ts';
export { isWatchingRequests } from './rollout.ts';
export { slowStartDeadline } from './slow-start.ts';
export { declareReplicas, scaleService } from './scale.ts';
export { crashPeriodMsMax } from './restart.ts';
export { startTaskDateRepair } from './task-dates.ts';
export { protectionLostBy } from './lost-protection.ts';
export { versionsOf, visitsPerMs } from './verdicts/baseline.ts';
export { compare, type Comparison } from './verdicts/comparison.ts';
export {
  goesBetter,
  outgrowsRecord,
  recordOf,
  rejectedReleaseWarnings,
  releaseOf,
  withFailedRelease,
} from './verdicts/failed-releases.ts';
