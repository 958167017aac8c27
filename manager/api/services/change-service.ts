import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import { isEqual, isJob, isUpToDate, optionsOf, type Service } from '../../../proto/model/index.ts';
import { keepHookScopes } from '../../../proto/model/services/pre-start.ts';
import { autoscaleLabel, clampReplicas } from '../../../proto/model/services/autoscale.ts';
import { isScaling, manualScaleProblem, withReplicas } from '../../../proto/model/stacks/kept-scale.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { problemsOfAutoscale } from '../../../proto/model/services/validate-autoscale.ts';
import { dockerHub, registryOf } from '../../../proto/model/images/registry.ts';
import { isActive, isServing } from '../../../proto/model/services/task-status.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import {
  declareReplicas,
  replacesTasks,
  retainSettings,
  problemsOfSchedule,
  protectionLostBy,
  rollbackTarget,
  scaleService,
} from '../../orchestrator/index.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { followProjectData, keepProjectData } from '../../volumes/index.ts';
import { describeVolumeRollback } from '../../volumes/settings/index.ts';
import { admitSpec } from '../admission/spec-rules.ts';
import { addedProblems } from '../admission/stored-mistakes.ts';
import { refuse, type ObjectChange } from '../objects/object-change.ts';
import { reloadTasks } from './reload-tasks.ts';
import type { References } from '../objects/references.ts';
import { lockedValueWarnings } from '../stacks/variable-locks.ts';

export function createService(tx: Transaction, { object }: ObjectChange<'SERVICE'>, references: References): Service {
  const spec = withinAutoscale(tx, admitSpec(tx.view, object.spec, references));
  keepProjectData(tx, spec);
  return tx.create('SERVICE', { spec, ...planRuns(tx, spec) });
}

/**
 * Validates the autoscale label, and clamps the replica count to its range. A mistake that is already stored does not block other changes.
 */
function withinAutoscale(tx: Transaction, spec: ServiceSpec, before?: ServiceSpec): ServiceSpec {
  refuse(addedProblems(problemsOfAutoscale, spec, before).map((one) => `service ${spec.name}: ${one}`));
  const policy = optionsOf(spec).autoscale;
  if (policy === undefined || problemsOfAutoscale(spec).length > 0) return spec;
  if (clusterVersion(tx.view) >= label.autoscale.since)
    return { ...spec, replicas: clampReplicas(spec.replicas, policy) };
  if (before?.labels[autoscaleLabel] !== undefined) return spec;
  throw new AppError('failedPrecondition', `the label ${autoscaleLabel} needs all managers to be upgraded`);
}

/**
 * Validates a job's schedule and resets its scheduling state. After its creation and after each change, a scheduled job waits for its next
 * scheduled time.
 */
function planRuns(tx: Transaction, spec: ServiceSpec, before?: ServiceSpec): Pick<Service, 'scheduledAtMs' | 'waits'> {
  refuse(addedProblems((one) => problemsOfSchedule(one, tx.nowMs), spec, before));
  return { scheduledAtMs: tx.nowMs, waits: optionsOf(spec).schedule !== undefined };
}

/**
 * Updates a service. Other components write to the same object all the time, so the update conflicts only if the spec or the scale changed
 * since the user read it.
 */
export function updateService(
  tx: Transaction,
  service: Service,
  { object, isDeployed, isAutoscaled }: ObjectChange<'SERVICE'>,
  references: References,
): void {
  if (service.removing) throw new AppError('notFound', `service ${service.spec.name} is being removed`);
  if (object.version !== 0 && object.version < Math.max(service.specVersion, service.scaledVersion ?? 0)) {
    throw new AppError('conflict', `service ${service.spec.name} was modified concurrently; reload it and try again`);
  }
  // Only a file says which replicas run a hook, so any other change keeps that.
  const wanted = keepSecretVariables(
    isDeployed ? object.spec : keepHookScopes(object.spec, service.spec),
    service.spec,
  );
  const requested = keepCredentials(admitSpec(tx.view, wanted, references, service.spec), service.spec);
  // Apply a change of only the replica count as scaling, which leaves the previous spec as it is. The exception is a deploy that sets the
  // count to 0: it may be making way for another service, and a rollback must then start this service again.
  if (clusterVersion(tx.view) >= 3 && isScaling(requested, service.spec) && !(isDeployed && requested.replicas === 0)) {
    // The autoscaler keeps to the range itself, and also asks about one more replica, to leave room for a start-first update.
    const problem = isAutoscaled ? undefined : manualScaleProblem(service.spec, requested.replicas);
    if (problem !== undefined) refuse([problem]);
    return scale(tx, service, requested.replicas);
  }
  const spec = withinAutoscale(tx, requested, service.spec);
  if (spec.name !== service.spec.name) {
    refuse([
      `service ${service.spec.name} cannot be renamed to ${spec.name}; create a new service and remove the old one`,
    ]);
  }
  if (spec.mode !== service.spec.mode) {
    refuse([
      `service ${service.spec.name} is ${service.spec.mode.toLowerCase()} and its mode cannot be changed; remove it and create it again`,
    ]);
  }
  if (isEqual(spec, service.spec)) return;
  keepProjectData(tx, spec, service.spec);
  // Keep the status of a running update if the task spec is unchanged, so that the update is still monitored.
  const continues = service.update.state === 'UPDATING' && isEqual(spec.task, service.spec.task);
  const fresh: UpdateStatus = reroutesTasks(tx.view, service, spec)
    ? { ...noUpdate, state: 'UPDATING', startedAtMs: tx.nowMs }
    : noUpdate;
  replaceSpec(tx, service, { spec, update: continues ? { ...service.update, specVersion: 0 } : fresh });
}

/**
 * Whether a spec changes how visitors reach the service's working tasks, and replaces none of them. The orchestrator finds no outdated task
 * then, so it has to be told to compare the result with the release before it.
 */
function reroutesTasks(view: View, service: Service, spec: ServiceSpec): boolean {
  const [before, after] = [service.spec, spec].map((one) => optionsOf(one).domain);
  if (clusterVersion(view) < 5 || before === undefined || after === undefined || isEqual(before, after)) return false;
  if (service.stopped || isJob(spec.mode) || replacesTasks(service.spec, spec)) return false;
  const tasks = view.tasksOfService(service.id).filter(isActive);
  return tasks.length > 0 && tasks.every((task) => isServing(task) && isUpToDate(task, service));
}

function scale(tx: Transaction, service: Service, replicas: number): void {
  scaleService(tx, service, replicas);
  // Scaling to 0 clears a paused update or rollback, because no task of either version remains.
  if (replicas === 0 && service.update.state.endsWith('_PAUSED')) tx.patch('SERVICE', service.id, { update: noUpdate });
}

/** Restores the service's previous spec. If the current spec has worked, a second rollback returns to it. */
export function rollBackService(tx: Transaction, service: Service, references: References): void {
  const { previousSpec } = service;
  if (previousSpec === undefined || service.removing) {
    throw new AppError('failedPrecondition', `service ${service.spec.name} has no previous spec to roll back to`);
  }
  const spec = followProjectData(tx.view, admitSpec(tx.view, previousSpec, references, service.spec), service.spec);
  replaceSpec(tx, service, { spec, update: rollbackStatus(spec) });
}

/** The protection that a rollback of services removes or keeps. `restored` are the services in their state after the rollback. */
export function rollbackWarnings(view: View, restored: readonly Service[]): string[] {
  const lost = restored.flatMap(({ id, spec }) => {
    const stored = view.get('SERVICE', id);
    return stored === undefined ? [] : protectionLostBy(view, stored, spec);
  });
  const locked = lockedValueWarnings(
    view,
    restored.map(({ spec }) => spec),
  );
  return [...lost, ...describeVolumeRollback(view, restored), ...locked];
}

export const noUpdate: UpdateStatus = {
  state: 'UPDATE_NONE',
  startedAtMs: 0,
  completedAtMs: 0,
  message: '',
  specVersion: 0,
};

/**
 * The update status that makes the orchestrator apply the rollback policy. Jobs get no status, because they have no rollout that would
 * complete it.
 */
export function rollbackStatus({ mode }: ServiceSpec): UpdateStatus {
  return isJob(mode) ? noUpdate : { ...noUpdate, state: 'ROLLING_BACK', message: 'manually requested rollback' };
}

interface NextSpec {
  readonly spec: ServiceSpec;
  readonly update: UpdateStatus;
  /** The signal that makes running tasks reload changed secrets and configs. */
  readonly signal?: string;
}

export function replaceSpec(tx: Transaction, service: Service, { spec, update, signal }: NextSpec): void {
  reloadTasks(tx, service, spec, signal);
  const target = rollbackTarget(tx.view, service, tx.nowMs);
  const endsScaling = service.declaredReplicas !== undefined && spec.replicas !== service.spec.replicas;
  // If this change starts a service that was scaled to 0, give the previous spec the new replica count, so that a rollback does not stop
  // the service again.
  const previous = endsScaling && service.spec.replicas === 0 ? withReplicas(target, spec) : target;
  // The store replaces a `specVersion` of 0 with the version of this transaction.
  tx.patch('SERVICE', service.id, {
    spec,
    specVersion: 0,
    previousSpec: followProjectData(tx.view, previous, spec),
    update,
    ...planRuns(tx, spec, service.spec),
  });
  retainSettings(tx, service);
  if (endsScaling) declareReplicas(tx, service.id);
}

/**
 * Restores the `inEnv` flag of secrets from the stored spec. An older client drops the flag when it edits a spec, and the tasks would then
 * use the placeholder as their password.
 */
function keepSecretVariables(spec: ServiceSpec, before: ServiceSpec): ServiceSpec {
  const targets = before.task.container.secrets.flatMap(({ target, inEnv }) => (inEnv ? target : []));
  const secrets = spec.task.container.secrets.map((one) =>
    targets.includes(one.target) ? { ...one, inEnv: true } : one,
  );
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, secrets } } };
}

/**
 * Carries the stored registry credentials over to a spec without any, if the registry is the same. The API never returns credentials, so a
 * spec that was read and edited lacks them.
 */
function keepCredentials(spec: ServiceSpec, before: ServiceSpec): ServiceSpec {
  const hostOf = (image: string): string => registryOf(image) || dockerHub.name;
  const { image, registryAuth } = spec.task.container;
  const old = before.task.container;
  if (registryAuth !== '' || hostOf(image) !== hostOf(old.image)) return spec;
  return { ...spec, task: { ...spec.task, container: { ...spec.task.container, registryAuth: old.registryAuth } } };
}
