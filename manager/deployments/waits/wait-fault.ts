import type { DeploymentError } from '../../../proto/gen/tallship/v1/DeploymentError.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { releaseFault, taskFaultOf, updateFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { isUpToDate, type Deployment, type Service } from '../../../proto/model/index.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import type { View } from '../../store/index.ts';
import { lackedByRollback } from '../stored/stopped.ts';

interface FailedWait {
  readonly error: DeploymentError;
  /** The services that `error` describes. */
  readonly names?: readonly string[];
  /** Present if the wait has failed for routes that are down. */
  readonly brokenIds?: readonly string[];
  readonly isLate?: boolean;
}

/**
 * Adds the fault to a failed wait. If a rollback lacks a stopped service, the fault names it. A route that is down may work once that
 * service starts, so the rollback then counts as late, and no service's release is rejected.
 */
export function withFault<Failed extends FailedWait>(view: View, deployment: Deployment, failed: Failed): Failed {
  const { kind, params } = faultOfWait(view, failed);
  const stopped = lackedByRollback(view, deployment);
  const error = { ...failed.error, fault: { kind, params: { ...params, ...(stopped !== undefined && { stopped }) } } };
  return { ...failed, error, ...(stopped !== undefined && kind === 'route-down' && { isLate: true, brokenIds: [] }) };
}

/** The fault of the task that the error names, or else that of the first blamed service which has one. */
function faultOfWait(view: View, { error, names = [], brokenIds }: FailedWait): Fault {
  const { code, message: detail, taskId } = error;
  if (error.fault?.kind === 'requests-failed') return { kind: 'requests-failed', params: { detail } };
  if (brokenIds !== undefined) return { kind: 'route-down', params: { detail } };
  const task = view.get('TASK', taskId);
  const services = names.flatMap((name) => view.byName('SERVICE', name) ?? []);
  const source = (task && taskFaultOf(task.status)) ?? services.map((one) => faultOf(view, one)).find(Boolean);
  return releaseFault(detail, source, { isLate: code === 'timeout' });
}

function faultOf(view: View, service: Service): Fault | undefined {
  const current = view.tasksOfService(service.id).filter((task) => isActive(task) && isUpToDate(task, service));
  return updateFaultOf(service.update) ?? current.map(({ status }) => taskFaultOf(status)).find(Boolean);
}
