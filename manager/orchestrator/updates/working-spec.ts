import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, isGlobal, isUpToDate, isWanted, type Service, type Task } from '../../../proto/model/index.ts';
import { monitorOf } from '../../../proto/model/services/monitor-period.ts';
import { crashesSinceRelease } from '../../../proto/model/services/release-crashes.ts';
import { isScaledToZero } from '../../../proto/model/services/stop-rule.ts';
import { hasSucceeded } from '../../legacy/status-messages.ts';
import type { View } from '../../store/index.ts';
import { isCanary } from './canary.ts';
import { dirtyCheck } from './dirty.ts';
import { failedEarly } from './rollout.ts';
import { groupSlots, isGood, type FindNode } from '../slot.ts';

/**
 * Returns the spec to store as `previousSpec` when a service's spec is replaced. A spec that never worked does not replace a rollback
 * target that did.
 */
export function rollbackTarget(view: View, service: Service, nowMs: number): ServiceSpec {
  const { spec, previousSpec = spec, update } = service;
  const runsSameTasks = isEqual(spec.task, previousSpec.task) && isEqual(spec.ports, previousSpec.ports);
  const wasRestored = update.state === 'ROLLING_BACK' || update.state === 'ROLLBACK_COMPLETED';
  const neverRuns = isScaledToZero(spec) && isScaledToZero(previousSpec) && service.declaredReplicas === undefined;
  // A failed change of only the domain's labels leaves the tasks running, although its spec does not work.
  if (runsSameTasks && update.state !== 'UPDATING' && lacksAcceptance(view, service)) return previousSpec;
  if (runsSameTasks || wasRestored || neverRuns) return spec;
  return hasWorked(view, service, nowMs) ? spec : previousSpec;
}

/**
 * Whether the current spec has failed the checks of its domains, or has yet to pass them. Its tasks say nothing then, because a task that
 * answers with errors keeps running. An update that was paused by the failure of a task is left to the tasks that have replaced it.
 */
function lacksAcceptance(view: View, service: Service): boolean {
  const { id, update, baseline } = service;
  if (update.isRejected === true) return true;
  if (baseline === undefined || !['UPDATING', 'UPDATE_PAUSED', 'UPDATE_NONE'].includes(update.state)) return false;
  const hasFailed = (task: Task): boolean =>
    task.createdAtMs >= update.startedAtMs && failedEarly(task, service.spec.update) && isUpToDate(task, service);
  return update.state !== 'UPDATE_PAUSED' || !view.tasksOfService(id).some(hasFailed);
}

/**
 * Whether the current spec was rolled out without a failure, or enough of its tasks have outlasted the monitor period. A spec whose domains
 * work worse than before has not worked, and neither has one that has been crashing since its release.
 */
export function hasWorked(view: View, service: Service, nowMs: number): boolean {
  const { id, spec, update, waits } = service;
  if (lacksAcceptance(view, service) || crashesSinceRelease(service, view.tasksOfService(id), nowMs)) return false;
  if (waits || update.succeeded === true || hasSucceeded(update)) return true;
  const findNode: FindNode = (nodeId) => view.get('NODE', nodeId);
  const isDirty = dirtyCheck(service, findNode);
  const works = (task: Task): boolean =>
    task.status.state === 'COMPLETE' || (isGood(task) && nowMs - task.status.goodSinceMs >= monitorOf(spec.update));
  const slots = groupSlots(view.tasksOfService(id).filter(isWanted), findNode);
  const working = slots.filter(({ tasks }) =>
    tasks.some((task) => works(task) && !isCanary(task) && !isDirty(task) && isUpToDate(task, service)),
  );
  const wanted = isGlobal(spec.mode) ? slots.length : spec.replicas;
  return working.length > 0 && wanted - working.length <= spec.update.maxFailureRatio * wanted;
}
