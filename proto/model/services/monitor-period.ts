import type { UpdatePolicy } from '../../gen/tallship/v1/UpdatePolicy.ts';
import { isJob, isUpToDate, isWanted, type Service, type Task } from '../index.ts';
import { isServing, slotOf } from './task-status.ts';

export const monitorMsDefault = 5000;

export function monitorOf(policy: UpdatePolicy): number {
  return policy.monitorMs ?? monitorMsDefault;
}

/**
 * The time at which the service's running tasks will have outlasted its monitor period (`update_config.monitor`), or 0 if no task needs
 * watching. `sinceMs` is when the wait began. An update applies this rule itself, but no update watches the tasks of a service that is
 * created, started, restarted or scaled. This is a pure function.
 */
export function monitoredUntil(service: Service, tasks: readonly Task[], sinceMs: number): number {
  const { spec, update } = service;
  if (isJob(spec.mode)) return 0;
  const current = tasks.filter((task) => isUpToDate(task, service));
  // Do not watch slots whose program exits with code 0 and is restarted, because it may never run for a whole monitor period.
  const exiting = new Set(current.filter(({ status }) => status.state === 'COMPLETE').map(slotOf));
  const serving = current.filter((task) => isServing(task) && !exiting.has(slotOf(task)));
  const endOf = ({ status }: Task): number => status.goodSinceMs + monitorOf(spec.update);
  const isRolledOut = update.succeeded === true || update.state === 'ROLLBACK_COMPLETED';
  // The spec is known to work if a task that still runs has already outlasted a monitor period or an update. An earlier success is not
  // enough, because the program may depend on something that has changed since the last update.
  const isProven = serving.some(
    (task) => endOf(task) <= sinceMs || (isRolledOut && task.status.goodSinceMs <= update.completedAtMs),
  );
  // If the spec is known to work, watch only the tasks that replace a crashed one. Otherwise, watch all running tasks.
  const watched = isProven ? serving.filter(({ crashes }) => crashes !== undefined) : serving;
  return watched.reduce((latest, task) => Math.max(latest, endOf(task)), 0);
}

/**
 * Since when none of the wanted tasks has started, become ready or ended, or `sinceMs` if that is later. A wait for tasks to settle counts
 * from then, so that it overlaps the monitor period of their update. The result is Infinity while another task is still stopping.
 */
export function unchangedSince(tasks: readonly Task[], sinceMs: number): number {
  if (tasks.some((task) => !isWanted(task) && task.status.state === 'RUNNING')) return Infinity;
  return tasks
    .filter(isWanted)
    .reduce((latest, { status }) => Math.max(latest, status.atMs, status.goodSinceMs), sinceMs);
}
