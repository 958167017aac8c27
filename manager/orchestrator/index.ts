export { problemsOfSchedule } from './jobs/schedule.ts';
export { startOrchestrator, type OrchestratorOptions } from './loop.ts';
export { hasWorked, rollbackTarget } from './updates/working-spec.ts';
export { acceptRelease, replacesTasks, retainSettings, runsOldTask, withdrawsSettings } from './updates/retention.ts';
export { beginRecovery, mayRecover } from './updates/recovery.ts';
export { rollBack } from './apply.ts';
export { hasCompleted, markCompleted } from './jobs/completed-job.ts';
export {
  completedJobsOf,
  disposableSources,
  holdersOfResult,
  isOneTimeJob,
  writtenSources,
} from './jobs/job-results.ts';
export { isWatchingRequests } from './updates/rollout.ts';
export { slowStartDeadline } from './updates/slow-start.ts';
export { declareReplicas, scaleService } from './scale.ts';
export { crashPeriodMsMax } from './restart.ts';
export { startTaskDateRepair } from './task-dates.ts';
export { protectionLostBy } from './updates/lost-protection.ts';
export { versionsOf, visitsPerMs } from './verdicts/baseline.ts';
export { compare, type Comparison, type ComparisonBasis } from './verdicts/comparison.ts';
export {
  findRecord,
  goesBetter,
  isSameEvidence,
  outgrowsRecord,
  recordOf,
  rejectedReleaseWarnings,
  releaseOf,
  stackRecordOf,
  withFailedRelease,
} from './verdicts/failed-releases.ts';
export type { Watch } from './verdicts/request-watch.ts';
export {
  failedAtMsOf,
  workingTasksOf,
  newStackBaselines,
  stackChangeOf,
  storeStackBaselines,
  type StackBaselines,
} from './verdicts/stack-baseline.ts';
export { watchStackRelease } from './verdicts/stack-watch.ts';
