import { pastTime } from '../../../proto/base/index.ts';
import { optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { blocksSpec } from '../../../proto/model/services/pre-start.ts';
import { attemptsUntil } from '../../../proto/model/services/restart-policy.ts';
import type { Plan } from '../action.ts';
import { crashesUntil, restartTime } from '../restart.ts';
import { timeAfter } from './schedule.ts';
import { isDrained, type FindNode, type Slot } from '../slot.ts';

interface Job {
  readonly service: Service;
  readonly findNode: FindNode;
  /** The slots that must wait for their node to return or for a lease to expire; see `planOutage`. */
  readonly held: ReadonlySet<Slot>;
  readonly nowMs: number;
  readonly plan: Plan;
}

/** Gives each slot a task until one has completed under the current spec, with at most `maxConcurrent` running. */
export function planJob(slots: readonly Slot[], job: Job): void {
  keepSchedule(slots, job);
  if (job.service.waits) return;
  // End the run, because its other tasks would wait for the failed hooks forever.
  if (slots.some(({ ended }) => ended.some((task) => blocksSpec(task, job.service)))) {
    for (const { id } of slots.flatMap(({ runners }) => runners))
      job.plan.add({ type: 'stop', taskId: id, desiredState: 'SHUTDOWN' });
    return;
  }
  for (const slot of slots) stopOthers(slot, job);
  const open = slots.filter((slot) => !hasCompleted(slot, job));
  const idle = open.filter((slot) => slot.runners.length === 0 && slot.stopping.length === 0 && !job.held.has(slot));
  const { maxConcurrent } = job.service.spec;
  const free = maxConcurrent === 0 ? idle.length : Math.max(0, maxConcurrent - (open.length - idle.length));
  const due = idle.filter((slot) => isDue(slot, job));
  for (const { number, nodeId, ended } of due.slice(0, free)) {
    const last = ended[0];
    const history =
      last === undefined || isOld(last, job)
        ? { attemptsAtMs: [], crashes: 0 }
        : { attemptsAtMs: attemptsUntil(last, job.service.spec.task.restart), crashes: crashesUntil(last) };
    job.plan.add({ type: 'start', slot: number, nodeId, waits: false, notBeforeMs: 0, likeTaskId: '', ...history });
  }
}

/** Plans a run when a job's schedule is due. Several scheduled times that were missed while there was no leader result in a single run. */
function keepSchedule(slots: readonly Slot[], { service, held, nowMs, plan }: Job): void {
  const { schedule } = optionsOf(service);
  if (schedule === undefined) return;
  const nextMs = timeAfter(schedule, pastTime(service.scheduledAtMs, nowMs));
  const skips = held.size > 0 || slots.some(({ runners, stopping }) => runners.length + stopping.length > 0);
  if (nextMs !== undefined && plan.isDue(nextMs, nowMs)) plan.add({ type: 'run', skips });
}

/** Whether a task belongs to an earlier run of the job. Each spec version runs the job once, even if the spec's content is unchanged. */
function isOld(task: Task, { service }: Job): boolean {
  return task.specVersion !== service.specVersion;
}

function hasCompleted(slot: Slot, job: Job): boolean {
  return slot.ended.some((task) => task.status.state === 'COMPLETE' && !isOld(task, job));
}

/** Stops a job slot's extra tasks. The slot keeps one task of the current spec, or none once it has completed. */
function stopOthers(slot: Slot, job: Job): void {
  const mayStay = (task: Task): boolean => !isOld(task, job) && !isDrained(task, job.findNode);
  const current = hasCompleted(slot, job) ? undefined : slot.runners.find(mayStay);
  for (const task of slot.runners) {
    if (task !== current) job.plan.add({ type: 'stop', taskId: task.id, desiredState: 'SHUTDOWN' });
  }
}

/**
 * Whether a job slot may start a task now. After a failure, the restart policy delays or forbids the next attempt. Failures under an older
 * spec do not count.
 */
function isDue(slot: Slot, job: Job): boolean {
  const { service, nowMs, plan } = job;
  // A one-off job gets a single task, because a command such as a migration must not run again by itself. A task on a silent node has not
  // ended, and may be running whatever its last reported state is.
  if (optionsOf(service).oneOff) return slot.tasks.length === 0;
  const last = slot.ended[0];
  const dueMs =
    last === undefined || isOld(last, job) ? 0 : restartTime(slot, service.spec.task.restart, crashesUntil(last));
  return dueMs !== undefined && plan.isDue(dueMs, nowMs);
}
