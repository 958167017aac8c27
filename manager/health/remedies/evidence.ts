/** The remedies that show why a release has failed, or repair the task that it has failed on. */
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { taskFaults } from '../../../proto/model/health/faults/tasks.ts';
import { taskFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import { byHand, logsRemedy, tasksRemedy } from '../../../proto/model/health/task-advice.ts';
import type { Deployment, Service, Task } from '../../../proto/model/index.ts';
import { hasFailed, isActive, isFailingCheck } from '../../../proto/model/services/task-status.ts';
import { outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import type { View } from '../../store/index.ts';
import { listeningPortOf, portAdvice } from './port-advice.ts';
import type { Advice } from './advice.ts';
import { ofTask } from './tasks.ts';

/** The kind of fault of the task that a release has failed on, or empty. A release's fault lacks it if the adapter has derived it. */
export function causeOf({ params }: Fault, task?: Task): string {
  return ('cause' in params && params.cause) || (task && taskFaultOf(task.status)?.kind) || '';
}

/** The newest task of a service that has a fault of this kind. */
function latestTaskWithFault(view: View, { id }: Service, kind: string): Task | undefined {
  if (!Object.hasOwn(taskFaults, kind)) return undefined;
  const tasks = view.tasksOfService(id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
  return tasks.findLast(({ status }) => taskFaultOf(status)?.kind === kind);
}

/** The advice of the service's own entry, so that one incident has one command. */
function adviceFor(view: View, service: Service, task: Task | undefined): Advice | undefined {
  const [advice] = ofTask(task && taskFaultOf(task.status), { view, service, task });
  if (advice === undefined) return undefined;
  const { insteadOfLog: remedy = advice.remedy, ...rest } = advice;
  return { ...rest, remedy };
}

export function evidenceOfUpdate(fault: Fault, view: View, service: Service): Advice | undefined {
  const isOwn = (task: Task): boolean =>
    (hasFailed(task) || isFailingCheck(task)) && task.createdAtMs >= service.update.startedAtMs;
  const task = latestTaskWithFault(view, service, causeOf(fault)) ?? view.tasksOfService(service.id).find(isOwn);
  return adviceFor(view, service, task);
}

/** The service that a deployment's outcome is about, if it still exists. */
export function culpritOf(view: View, deployment: Deployment): Service | undefined {
  const service = view.byName('SERVICE', outcomeOf(deployment)?.service ?? '');
  return service?.removing === false ? service : undefined;
}

/** Where the cause of a failed deploy shows: in the failed task, in the log of the service that the error names, or in the history. */
export function evidenceOfDeployment(fault: Fault, view: View, deployment: Deployment): Advice {
  const { stack } = deployment.status;
  const { taskId = '' } = { ...outcomeOf(deployment) };
  const logSource = taskId === '' ? {} : { logSource: taskId };
  const service = fault.kind === 'step-failed' ? undefined : culpritOf(view, deployment);
  if (service === undefined) return { remedy: suggest('stack history', '--no-trunc', stack), ...logSource };
  const port = fault.kind === 'route-down' ? listeningPortOf(view, service) : undefined;
  if (port !== undefined) {
    const { remedy, finding } = portAdvice(service, port);
    return byHand(remedy, finding);
  }
  const { id, spec } = service;
  const named = view.get('TASK', taskId);
  const unready = view.tasksOfService(id).filter((task) => isActive(task) && task.status.error !== '');
  // A task that is not ready may only be late, unless it has a fault that its log does not show.
  const own =
    adviceFor(view, service, named) ??
    [latestTaskWithFault(view, service, causeOf(fault)), ...unready]
      .map((task) => adviceFor(view, service, task))
      .find((advice) => advice !== undefined && advice.remedy.kind !== 'service logs');
  if (own !== undefined) return own;
  const hasNoLog = view.tasksOfService(id).some((task) => isActive(task) && task.status.containerId === '');
  // A task that was only late, as when it waited for a node, has logged nothing about that. `stack wait` repeats the deploy's report.
  if (!hasNoLog && taskId === '' && fault.kind === 'not-converged') return { remedy: suggest('stack wait', stack) };
  // A service that the deployment has left alone, such as the project's nginx, only passes on the errors of another one.
  if (!hasNoLog && taskId === '' && service.specVersion <= deployment.startVersion)
    return { remedy: suggest('stack logs', '--tail', '50', '-p', stack) };
  return { remedy: (hasNoLog ? tasksRemedy : logsRemedy)(spec.name), ...logSource };
}
