/** Finds the running job that a deployment must wait for, because its steps would interrupt the job or clone its half-written data. */
import type { DeploymentStep } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { WaitProgress } from '../../../proto/gen/tallship/v1/WaitProgress.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isEqual, isJob, optionsOf, type Deployment, type Service, type Task } from '../../../proto/model/index.ts';
import { isRelease } from '../../../proto/model/stacks/deployment.ts';
import { restoredSpec } from '../../../proto/model/stacks/kept-scale.ts';
import { planStack } from '../../../proto/model/stacks/stack-plan.ts';
import { withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import { replacesTasks } from '../../orchestrator/index.ts';
import {
  awaitedJobsAmong,
  describeJobWait,
  isJobTask,
  jobBlockingStop,
  mayUse,
  runningJobs,
  type View,
} from '../../store/index.ts';
import { retriedServices } from '../rollbacks/rollback-jobs.ts';
import { storedStack } from '../stored/stored-stack.ts';

/** The steps that can stop tasks. The steps of `stack stop` and `stack rm` are not among them, because those commands end jobs. */
const replacing: ReadonlySet<string> = new Set([
  'STEP_APPLY',
  'STEP_RELEASE',
  'STEP_RESTORE',
  'STEP_PRUNE',
  'STEP_START',
]);

interface Effects {
  /** The services of which a step stops or replaces tasks. */
  readonly interrupted: readonly Service[];
  /** The specs that a step creates or changes. */
  readonly written: readonly ServiceSpec[];
}

/**
 * The job that holds up the deployment's current step. For a job that is older than the deployment, all remaining steps count, so that the
 * deployment waits before it has changed anything, and before it keeps a checkpoint.
 */
export function awaitedJob(view: View, deployment: Deployment): Task | undefined {
  const { steps, status, startVersion } = deployment;
  const { action = '' } = { ...steps[0] };
  if (action === 'STEP_STOP' && isRelease(deployment)) {
    const ids = steps.flatMap((step) => (step.action === 'STEP_STOP' ? step.ids : []));
    const stopping = jobBlockingStop(
      view,
      ids.flatMap((id) => view.tasksOfService(id)),
    );
    if (stopping !== undefined) return stopping;
    // A one-off command has an image of the present release, and may reach the restored data even if that data's service is down now.
    const oneOff = deployment.isWithData && runningJobs(view, status.stack).find((job) => optionsOf(job).oneOff);
    if (oneOff) return oneOff;
  } else if (!replacing.has(action) && action !== 'STEP_CHECKPOINT') return undefined;
  const jobs = runningJobs(view, status.stack);
  if (jobs.length === 0) return undefined;
  const { services } = storedStack(view, status.stack);
  const all = steps
    .filter(({ action }) => replacing.has(action))
    .map((step) => effectsOf(view, deployment, step, services));
  return jobs.find((job) => {
    const isOlder = job.specVersion <= startVersion;
    // Skip a later scheduled run, or runs that overlap each other would hold the step up for ever. The orchestrator still waits for that
    // run before it replaces a task that the run may be using.
    const isWatched = isOlder || optionsOf(job).schedule === undefined;
    return (isOlder ? all : all.slice(0, 1)).some(
      ({ interrupted, written }) =>
        interrupted.some((service) => service.id === job.serviceId || (isWatched && mayUse(view, job, service))) ||
        (isOlder && !isIncidental(job) && written.some((spec) => startsJob(spec, deployment))),
    );
  });
}

/** Whether a job is a scheduled run or a command on a terminal. Such a job is unlikely to be a migration, so other jobs may run beside it. */
function isIncidental(job: Task): boolean {
  const { schedule, oneOff } = optionsOf(job);
  return schedule !== undefined || (oneOff && job.spec.container.tty);
}

/** Whether writing the spec runs a job. That job could be a running job under a new name, and must not run beside it. */
function startsJob(spec: ServiceSpec, { dependencies }: Deployment): boolean {
  if (isJob(spec.mode)) return optionsOf(spec).schedule === undefined;
  return dependencies.some(({ on }) => on.name === spec.name && on.until === 'UNTIL_COMPLETED');
}

function effectsOf(view: View, deployment: Deployment, step: DeploymentStep, services: readonly Service[]): Effects {
  if (step.action === 'STEP_PRUNE')
    return { interrupted: services.filter(({ id }) => step.ids.includes(id)), written: [] };
  if (step.action === 'STEP_START') {
    const ids = step.taskIds.map((id) => view.get('TASK', id)?.serviceId);
    return { interrupted: services.filter(({ id }) => ids.includes(id)), written: [] };
  }
  const isRestore = step.action === 'STEP_RESTORE';
  const isSkipped = ({ name }: ServiceSpec): boolean => step.services.some((one) => one.name === name);
  const specs = isRestore ? restoredSpecs(view, deployment).filter((spec) => !isSkipped(spec)) : step.services;
  const others = { networks: [], secrets: [], configs: [] };
  const plan = planStack({ ...others, services: specs.map(withoutRegistryAuth) }, { ...others, services }).services;
  const stops = (service: Service): boolean => {
    const own = plan.find(({ name }) => name === service.spec.name);
    if (own?.action === 'extra') return isRestore && !step.ids.includes(service.id) && !isSkipped(service.spec);
    return own?.action === 'update' && stopsTasks(service.spec, own.spec);
  };
  return { interrupted: services.filter(stops), written: plan.flatMap((one) => ('spec' in one ? one.spec : [])) };
}

/** A line of a rollback's plan for each job that its restore steps run again, or write as completed. */
export function describeReruns(view: View, deployment: Deployment, step: DeploymentStep): string[] {
  const { status, targetRevision } = deployment;
  const { services } = storedStack(view, status.stack);
  const { interrupted, written } = effectsOf(view, deployment, { ...step, services: [] }, services);
  const retried = retriedServices(view, deployment);
  const specs = restoredSpecs(view, deployment).filter(
    ({ name }) => retried.includes(name) || written.some((spec) => spec.name === name),
  );
  const recorded = view.get('REVISION', `${status.stack}/${targetRevision}`)?.awaitedJobs;
  const awaited = awaitedJobsAmong(view, status.stack, specs, recorded);
  const runs = ({ name }: ServiceSpec): boolean => {
    const service = services.find(({ spec }) => spec.name === name);
    if (service === undefined || retried.includes(name) || deployment.pausedIds.includes(service.id)) return true;
    return !service.stopped && interrupted.includes(service);
  };
  return specs.flatMap((spec) => {
    const { name } = spec;
    if (step.completedJobs.includes(name))
      return `job ${name} does not run, because it had completed on the restored data`;
    const isRerun = (startsJob(spec, deployment) || awaited.includes(name)) && runs(spec);
    return isRerun ? `job ${name} runs again, with the image and settings of revision ${targetRevision}` : [];
  });
}

export function restoredSpecs(view: View, { status, targetRevision }: Deployment): ServiceSpec[] {
  const revision = view.get('REVISION', `${status.stack}/${targetRevision}`);
  return revision?.services.map((spec) => restoredSpec(spec, revision, view.byName('SERVICE', spec.name))) ?? [];
}

/** Whether a new spec stops running tasks. A scheduled job's new spec applies only to its next run. */
function stopsTasks(before: ServiceSpec, spec: ServiceSpec): boolean {
  if (spec.replicas < before.replicas || !isEqual(before.task.placement, spec.task.placement)) return true;
  return isJob(spec.mode) ? optionsOf(spec).schedule === undefined : replacesTasks(before, spec);
}

/** The wait for a job as clients show it. The advice is a warning, so that quiet and detached clients print it too. */
export function progressOfJob(job: Task): WaitProgress {
  const name = job.serviceName;
  return { name, summary: `${name}: still running`, detail: '', warning: describeJobWait(job) };
}

/** Why a stack's data must not be cloned yet. A clone does not wait for incidental jobs, because the stack may never be without one. */
export function explainJobHold(view: View, stack: string): string | undefined {
  const job = runningJobs(view, stack).find((one) => !isIncidental(one));
  return job && `waiting for job ${job.serviceName} to end`;
}

/** A warning for each job that may have left a stack's data half changed: one that is running, or whose last run did not complete. */
export function unfinishedJobWarnings(view: View, stack: string): string[] {
  const running = runningJobs(view, stack).map(({ serviceName }) => `job ${serviceName} is running`);
  const broken = view.lookup('SERVICE', 'stack', stack).flatMap((service) => {
    const last = view
      .tasksOfService(service.id)
      .filter(({ status }) => ['COMPLETE', 'FAILED', 'SHUTDOWN', 'ORPHANED'].includes(status.state))
      .toSorted((a, b) => a.createdAtMs - b.createdAtMs)
      .at(-1);
    const isBroken = last !== undefined && last.status.state !== 'COMPLETE' && isJobTask(view, service, last);
    return isBroken ? `the last run of job ${service.spec.name} did not complete` : [];
  });
  return [...new Set([...running, ...broken])].map((cause) => `${cause}, so the cloned data may be half changed`);
}
