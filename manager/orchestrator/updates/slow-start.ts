import type { Service, Task } from '../../../proto/model/index.ts';
import { awaitsOtherPort } from '../../../proto/model/routes/routes.ts';
import { monitorOf } from '../../../proto/model/services/monitor-period.ts';
import { isActive, isFailingCheck } from '../../../proto/model/services/task-status.ts';
import { slowStartMs } from './rollout.ts';

/**
 * When an unhealthy task of a new service has had the time that an update would give it, counted from `sinceMs` at the earliest. Infinity
 * if the task is not failing its health check, or has once been healthy.
 */
export function slowStartDeadline(task: Task, service: Service, sinceMs = 0): number {
  const isFailing = isActive(task) && isFailingCheck(task) && !awaitsOtherPort(task, service);
  if (!isFailing || task.status.goodSinceMs !== 0) return Infinity;
  return Math.max(task.status.atMs, sinceMs) + Math.max(slowStartMs, monitorOf(service.spec.update));
}
