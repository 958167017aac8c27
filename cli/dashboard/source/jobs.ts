import { timeAfter } from '../../../proto/base/cron.ts';
import { isFinal, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { hasFailed, slotOf } from '../../../proto/model/services/task-status.ts';
import type { Job, JobRun } from '../api.ts';

/** A job's last and next run. `tasks` includes the tasks that have ended. */
export function jobOf(service: Service, tasks: readonly Task[], nowMs: number): Job {
  const { schedule } = optionsOf(service);
  return {
    last: lastRunOf(tasks),
    schedule: schedule && `${schedule.pattern} (${schedule.timezone})`,
    nextAtMs: schedule && service.stopped !== true ? timeAfter(schedule, nowMs) : undefined,
  };
}

/** Each run of a job has its own spec version. The last attempt in each slot decides the run's state. */
function lastRunOf(tasks: readonly Task[]): JobRun | undefined {
  const version = tasks.reduce((newest, { specVersion }) => Math.max(newest, specVersion), 0);
  const run = tasks.filter(({ specVersion }) => specVersion === version).sort((a, b) => a.createdAtMs - b.createdAtMs);
  if (run[0] === undefined) return undefined;
  const startedAtMs = run[0].createdAtMs;
  const attempts = [...new Map(run.map((task) => [slotOf(task), task])).values()];
  if (attempts.some(({ status }) => !isFinal(status.state))) return { state: 'running', startedAtMs };
  const endedAtMs = attempts.reduce((last, { status }) => Math.max(last, status.atMs), startedAtMs);
  if (attempts.every(({ status }) => status.state === 'COMPLETE')) return { state: 'complete', startedAtMs, endedAtMs };
  return { state: attempts.some(hasFailed) ? 'failed' : 'stopped', startedAtMs, endedAtMs };
}
