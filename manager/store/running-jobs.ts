/**
 * The rule that a running job is not interrupted: no change replaces the job, or a service that the job may be using, until the job has
 * ended. Every job counts, because one without any mount can still change a database over the network.
 */
import { tsctl } from '../../proto/base/text/command-line.ts';
import { compareTaskStates, isFinal, isJob, isWanted, optionsOf } from '../../proto/model/index.ts';
import type { Deployment, Service, Task } from '../../proto/model/index.ts';
import { stackOfLabels } from '../../proto/model/services/service-options.ts';
import { isOnNode, isServing, slotOf } from '../../proto/model/services/task-status.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { awaitsHooks } from '../../proto/model/services/pre-start.ts';
import { dependenciesOf, namesService } from './dependencies.ts';
import type { View } from './view.ts';

/** Whether a task is meant to run to completion, unlike a server, which runs until it is stopped. */
export function isJobTask(view: View, service: Service, task: Task): boolean {
  if (isJob(service.spec.mode)) return true;
  return (
    task.spec.restart.condition !== 'RESTART_ANY' && (isAwaited(view, task) || followsCompletion(view, service, task))
  );
}

/**
 * Whether another service waited for the task's service with `service_completed_successfully` when the task was created. A later deploy may
 * have removed that dependency.
 */
function isAwaited(view: View, { labels, serviceName, createdAtMs }: Task): boolean {
  const deployments = view.lookup('DEPLOYMENT', 'stack', labels[stackLabel] ?? '');
  const deployment = deployments.findLast((one) => one.createdAtMs <= createdAtMs) ?? deployments[0];
  return awaitedJobsOf(view, deployment).includes(serviceName);
}

/** The services that others wait for with `service_completed_successfully`, in a deployment or in the revision that it restores. */
function awaitedJobsOf(view: View, deployment: Deployment | undefined): string[] {
  if (deployment === undefined) return [];
  const { dependencies, status, targetRevision } = deployment;
  const own = dependencies.flatMap(({ on }) => (on.until === 'UNTIL_COMPLETED' ? on.name : []));
  return [...own, ...(view.get('REVISION', `${status.stack}/${targetRevision}`)?.awaitedJobs ?? [])];
}

/**
 * The names of the awaited jobs among a stack's specs: those of the stack's last deployment, and those that a revision has `recorded`. A
 * spec that always restarts is not a job, whatever another release made of that service.
 */
export function awaitedJobsAmong(
  view: View,
  stack: string,
  specs: readonly Service['spec'][],
  recorded: readonly string[] = [],
): string[] {
  const awaited = [...recorded, ...awaitedJobsOf(view, view.lookup('DEPLOYMENT', 'stack', stack).at(-1))];
  return specs.flatMap(({ name, task }) =>
    task.restart.condition !== 'RESTART_ANY' && awaited.includes(name) ? name : [],
  );
}

/** Whether the service serves nothing, and the slot's previous task exited by itself with code 0. */
function followsCompletion(view: View, service: Service, task: Task): boolean {
  const { healthCheck, exposedPorts } = task.spec.container;
  if ((healthCheck ?? optionsOf(service).domain ?? service.spec.ports[0] ?? exposedPorts[0]) !== undefined)
    return false;
  const previous = view
    .tasksOfService(service.id)
    .filter((one) => slotOf(one) === slotOf(task) && one.createdAtMs < task.createdAtMs && isFinal(one.status.state))
    .toSorted((a, b) => a.createdAtMs - b.createdAtMs)
    .at(-1);
  return previous?.status.state === 'COMPLETE' && isWanted(previous);
}

/**
 * Whether a task runs or may start at any moment. A task that its node is preparing counts unless it reports an obstacle, because the
 * leader learns of the start too late to prevent it.
 */
function isRunning(view: View, task: Task): boolean {
  const { desiredState, status, nodeId } = task;
  return (
    desiredState === 'RUNNING' &&
    isOnNode(task) &&
    !awaitsHooks(task) &&
    (status.error === '' || compareTaskStates(status.state, 'STARTING') >= 0) &&
    (view.get('NODE', nodeId)?.status.state ?? 'DOWN') !== 'DOWN'
  );
}

/** The running job tasks of one service. */
export function runningJobsOf(view: View, service: Service): Task[] {
  const { id, spec, previousSpec = spec, removing, stopped } = service;
  const isServer =
    !isJob(spec.mode) && [spec, previousSpec].every(({ task }) => task.restart.condition === 'RESTART_ANY');
  if (isServer || removing || stopped) return [];
  return view.tasksOfService(id).filter((task) => isRunning(view, task) && isJobTask(view, service, task));
}

/** The running job tasks of a stack, including those of `stack run`. */
export function runningJobs(view: View, stack: string): Task[] {
  const oneOffs = view.lookup('SERVICE', 'one-off').filter(({ spec }) => stackOfLabels(spec.labels) === stack);
  return [...view.lookup('SERVICE', 'stack', stack), ...oneOffs].flatMap((service) => runningJobsOf(view, service));
}

/**
 * Whether a job may be using another service of its stack that is up: the job depends on the service, names it in its command or
 * environment, or the service stores data.
 */
export function mayUse(view: View, job: Task, service: Service): boolean {
  const { name, labels } = service.spec;
  if (service.id === job.serviceId || !view.tasksOfService(service.id).some(isServing)) return false;
  const origin = optionsOf(job).oneOffService ?? job.serviceName;
  if ([...(job.dependsOn?.names ?? []), ...dependenciesOf(view, { serviceName: origin, labels })].includes(name))
    return true;
  if (dependenciesOf(view, { serviceName: name, labels }).includes(origin)) return false;
  if (namesService(job.spec, service)) return true;
  // A one-off job mounts the data of the service that it was made from, so it does not need that service's tasks to reach the data.
  return name !== origin && storesData(view, service);
}

function storesData(view: View, { spec: { name, task } }: Service): boolean {
  return (
    task.container.mounts.some(({ type, readOnly }) => (type === 'VOLUME' || type === 'BIND') && !readOnly) ||
    view.lookup('VOLUME', 'anonymous', name).length > 0
  );
}

/**
 * The job that an update of the service must wait for: one of the service's own outdated tasks, or a job that may be using the service. A
 * job that is no older than the update does not hold it up, because that job may need the new version.
 */
export function jobBlockingUpdate(view: View, service: Service, isOld: (task: Task) => boolean): Task | undefined {
  const stack = service.spec.labels[stackLabel];
  return (
    runningJobsOf(view, service).find(isOld) ??
    (stack === undefined || isJob(service.spec.mode) ? [] : runningJobs(view, stack)).find(
      (job) => job.specVersion < service.specVersion && mayUse(view, job, service),
    )
  );
}

/**
 * The job that a drain, a shutdown or an operation on volumes must wait for before it stops these tasks: one of the tasks, or a job that
 * may be using one of their services. A scheduled run counts only if it is among the tasks, because a stack may never be without one.
 */
export function jobBlockingStop(view: View, tasks: readonly Task[]): Task | undefined {
  for (const [serviceId, own] of Map.groupBy(tasks, (task) => task.serviceId)) {
    const service = view.get('SERVICE', serviceId);
    if (service === undefined || service.removing || service.stopped) continue;
    const stack = service.spec.labels[stackLabel];
    const isUp = own.some((task) => isServing(task) && isRunning(view, task) && !isJobTask(view, service, task));
    const job =
      runningJobsOf(view, service).find(({ id }) => own.some((task) => task.id === id)) ??
      (stack !== undefined && isUp ? runningJobs(view, stack) : []).find(
        (one) => optionsOf(one).schedule === undefined && mayUse(view, one, service),
      );
    if (job !== undefined) return job;
  }
  return undefined;
}

/** The command that ends a job. */
export function commandToEnd(job: Task): string {
  const stack = job.labels[stackLabel];
  return stack === undefined
    ? tsctl('service', 'rm', job.serviceName)
    : tsctl('stack', 'stop', '-p', stack, job.serviceName);
}

export function describeJobWait(job: Task): string {
  return `waiting for job ${job.serviceName} to end; if it hangs, end it with \`${commandToEnd(job)}\``;
}
