export { problemsOfSchedule } from './schedule.ts';
export { startOrchestrator, type OrchestratorOptions } from './loop.ts';
export { hasWorked, isScaledToZero, rollbackTarget } from './working-spec.ts';
export { acceptRelease, replacesTasks, retainSettings, runsOldTask, withdrawsSettings } from './retention.ts';
export { rollBack } from './apply.ts';
export { slowStartMs } from './rollout.ts';
export { declareReplicas, scaleService } from './scale.ts';
export { crashPeriodMsMax } from './restart.ts';
export { startTaskDateRepair } from './task-dates.ts';
export {
  commandToEnd,
  describeJobWait,
  isJobTask,
  jobBlockingStop,
  mayUse,
  runningJobs,
  runningJobsOf,
} from './running-jobs.ts';
export { protectionLostBy } from './lost-protection.ts';
