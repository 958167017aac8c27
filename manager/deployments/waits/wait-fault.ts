import type { DeploymentError } from '../../../proto/gen/tallship/v1/DeploymentError.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { releaseFault, taskFaultOf, updateFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { isUpToDate, type Service } from '../../../proto/model/index.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import type { View } from '../../store/index.ts';

interface FailedWait {
  readonly error: DeploymentError;
  /** The services that `error` describes. */
  readonly names?: readonly string[];
  /** Present if the wait has failed for routes that are down. */
  readonly brokenIds?: readonly string[];
}

/** Gives the error of a wait step the fault of the task that it names, or else that of the first blamed service which has one. */
export function withFault(view: View, { error, names = [], brokenIds }: FailedWait): DeploymentError {
  const { code, message: detail, taskId } = error;
  if (brokenIds !== undefined) return { ...error, fault: { kind: 'route-down', params: { detail } } };
  const task = view.get('TASK', taskId);
  const services = names.flatMap((name) => view.byName('SERVICE', name) ?? []);
  const source = (task && taskFaultOf(task.status)) ?? services.map((one) => faultOf(view, one)).find(Boolean);
  return { ...error, fault: releaseFault(detail, source, { isLate: code === 'timeout' }) };
}

function faultOf(view: View, service: Service): Fault | undefined {
  const current = view.tasksOfService(service.id).filter((task) => isActive(task) && isUpToDate(task, service));
  return updateFaultOf(service.update) ?? current.map(({ status }) => taskFaultOf(status)).find(Boolean);
}
