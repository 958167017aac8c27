import type { DeploymentError } from '../../../proto/gen/tallship/v1/DeploymentError.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { releaseFault, taskFaultOf, updateFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { isUpToDate, type Deployment, type Service } from '../../../proto/model/index.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import { stoppedServicesOf } from '../stored/stored-stack.ts';

interface FailedWait {
  readonly error: DeploymentError;
  /** The services that `error` describes. */
  readonly names?: readonly string[];
  /** Present if the wait has failed for routes that are down. */
  readonly brokenIds?: readonly string[];
  readonly isLate?: boolean;
}

/**
 * Adds the fault to a failed wait. If a rollback's services use a stopped one, the fault names it. A route that is down is then only late,
 * because it may work once that service starts.
 */
export function withFault<Failed extends FailedWait>(view: View, deployment: Deployment, failed: Failed): Failed {
  const services = (failed.names ?? []).flatMap((name) => view.byName('SERVICE', name) ?? []);
  const { kind, params } = faultOfWait(view, failed, services);
  const stopped = stoppedDependencyOf(view, deployment, services);
  const error = { ...failed.error, fault: { kind, params: { ...params, ...(stopped !== undefined && { stopped }) } } };
  return { ...failed, error, ...(stopped !== undefined && kind === 'route-down' && { isLate: true, brokenIds: [] }) };
}

/** The fault of the task that the error names, or else that of the first blamed service which has one. */
function faultOfWait(view: View, { error, brokenIds }: FailedWait, services: readonly Service[]): Fault {
  const { code, message: detail, taskId } = error;
  if (brokenIds !== undefined) return { kind: 'route-down', params: { detail } };
  const task = view.get('TASK', taskId);
  const source = (task && taskFaultOf(task.status)) ?? services.map((one) => faultOf(view, one)).find(Boolean);
  return releaseFault(detail, source, { isLate: code === 'timeout' });
}

function stoppedDependencyOf(view: View, deployment: Deployment, services: readonly Service[]): string | undefined {
  const { status, targetRevision, pausedIds } = deployment;
  const target = view.get('REVISION', `${status.stack}/${targetRevision}`);
  if (target === undefined) return undefined;
  const graph = graphOf(view, status.stack);
  const used = services.flatMap(({ spec }) => reachedBy(spec, graph)).map(({ id }) => id);
  return stoppedServicesOf(view, target).find(({ id }) => used.includes(id) && !pausedIds.includes(id))?.spec.name;
}

function faultOf(view: View, service: Service): Fault | undefined {
  const current = view.tasksOfService(service.id).filter((task) => isActive(task) && isUpToDate(task, service));
  return updateFaultOf(service.update) ?? current.map(({ status }) => taskFaultOf(status)).find(Boolean);
}
