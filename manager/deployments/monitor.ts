import { isJob, isUpToDate, type Service, type Task } from '../../proto/model/index.ts';
import { isServing, slotOf } from '../../proto/model/task-status.ts';
import { monitorOf } from '../orchestrator/index.ts';

/**
 * Pure. When the service's running tasks will have outlasted its monitor period; 0 if none has to. An update applies this rule
 * itself, but no update watches the tasks of a new service. `sinceMs` is when the wait began.
 */
export function monitoredUntil(service: Service, tasks: readonly Task[], sinceMs: number): number {
  const { spec, update } = service;
  if (isJob(spec.mode)) return 0;
  const current = tasks.filter((task) => isUpToDate(task, service));
  // A program that exits with code 0 and is restarted may never run for that long.
  const exiting = new Set(current.filter(({ status }) => status.state === 'COMPLETE').map(slotOf));
  const serving = current.filter((task) => isServing(task) && !exiting.has(slotOf(task)));
  const endOf = ({ status }: Task): number => status.goodSinceMs + monitorOf(spec.update);
  const isProven =
    update.succeeded === true ||
    update.state === 'ROLLBACK_COMPLETED' ||
    serving.some((task) => endOf(task) <= sinceMs);
  // Further replicas of a spec that works are watched only after a crash.
  const watched = isProven ? serving.filter(({ crashes }) => crashes !== undefined) : serving;
  return watched.reduce((latest, task) => Math.max(latest, endOf(task)), 0);
}
