/**
 * Stops, starts and restarts services without changing their specs, so that these actions create no revision and no rollback undoes them.
 */
import type { DeploymentStep, DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { LifecycleRequest } from '../../../proto/gen/tallship/v1/LifecycleRequest.ts';
import type { ServiceDependency } from '../../../proto/gen/tallship/v1/ServiceDependency.ts';
import {
  compareTaskStates,
  isFinal,
  isJob,
  isWanted,
  optionsOf,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { hasFailed, isActive, isHeld, isServing, slotOf } from '../../../proto/model/services/task-status.ts';
import { settleMs } from '../../../proto/model/services/wait-rule.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { awaitedJobsAmong, memberServices, type Transaction, type View } from '../../store/index.ts';
import { completeStep } from '../steps.ts';
import { storedStack } from '../stored/stored-stack.ts';

/** The maximum number of batches in a rolling restart, which limits the deployment's steps. */
const batchesMax = 20;

export interface LifecycleSteps {
  readonly services: readonly Service[];
  readonly steps: readonly DeploymentStep[];
  readonly warnings: readonly string[];
}

/** Plans the steps of a stop, start or restart, without side effects. Dependencies start first and stop last. */
export function lifecycleSteps(
  view: View,
  stack: string,
  request: LifecycleRequest,
  dependencies: readonly ServiceDependency[],
): LifecycleSteps {
  const services = select(storedStack(view, stack).services, request, dependencies);
  if (services.length === 0) throw new AppError('notFound', `no such stack: ${stack}`);
  const names = new Set(services.map(({ spec }) => spec.name));
  const edges = dependencies.filter(({ service, on }) => names.has(service) && names.has(on.name));
  const groups = startGroups(services, edges);
  if (request.action === 'LIFECYCLE_STOP')
    return { services: [], warnings: [], steps: stopSteps(groups.toReversed()).map(completeStep) };
  const batches = new Map(services.map((service) => [service, batchesOf(view, service, request, dependencies)]));
  // A service with a paused update may not have worked before, and a scheduled job runs on its own schedule, so neither holds up its
  // dependents. If the request starts or replaces tasks of a paused service, those tasks still have to come up.
  const ignored = services.filter((one) => isPaused(one) || isScheduled(one));
  const unjudged = ignored.filter((one) => isScheduled(one) || (!one.stopped && batches.get(one)?.flat().length === 0));
  const isOptional = (name: string): boolean =>
    !request.services.includes(name) &&
    edges.some(({ on }) => on.name === name) &&
    edges.every(({ on }) => on.name !== name || on.optional);
  const wait = (
    conditions: readonly Partial<ServiceDependency['on']>[],
    settles: boolean,
    skipped: readonly Service[],
  ): DeploymentStepInput[] => {
    const all = conditions.map((one) => ({ ...one, unchanged: skipped.some(({ spec }) => spec.name === one.name) }));
    return all.length === 0 ? [] : [{ action: 'STEP_WAIT', conditions: all, settleMs: settles ? settleMs : 0 }];
  };
  const jobs = awaitedJobsAmong(
    view,
    stack,
    services.map(({ spec }) => spec),
  );
  const healthy = (some: readonly Service[]): DeploymentStepInput[] =>
    wait(
      some.map(({ spec: { name } }) => ({
        name,
        optional: isOptional(name),
        ...(jobs.includes(name) && { until: 'UNTIL_COMPLETED' as const }),
      })),
      true,
      unjudged,
    );
  const steps = groups.flatMap((group) => {
    const needs = edges.filter(({ service }) => group.some(({ spec }) => spec.name === service)).map(({ on }) => on);
    const rounds = Math.max(...group.map((service) => batches.get(service)?.length ?? 1));
    return [
      // For a restart, let the dependencies settle. That gives the orchestrator time to replace a global service's tasks, whose absence
      // would otherwise go unnoticed.
      ...wait(
        [...new Map(needs.map((on) => [JSON.stringify(on), on])).values()],
        request.action === 'LIFECYCLE_RESTART',
        ignored,
      ),
      ...Array.from({ length: rounds }, (_, round): DeploymentStepInput[] => {
        const due = group.filter((service) => batches.get(service)?.[round] !== undefined);
        const taskIds = idsOf(due.flatMap((service) => batches.get(service)?.[round] ?? []));
        return [...healthy(round === 0 ? [] : due), { action: 'STEP_START', ids: idsOf(due), taskIds }];
      }).flat(),
    ];
  });
  const warnings = services
    .filter(
      (service) =>
        isScheduled(service) && request.action === 'LIFECYCLE_RESTART' && request.services.includes(service.spec.name),
    )
    .map(({ spec }) => `${spec.name} runs only on its schedule; to run it now, use \`tsctl service run ${spec.name}\``);
  const reruns = services
    .filter((one) => (isJob(one.spec.mode) || jobs.includes(one.spec.name)) && batches.get(one)?.flat().some(hasFailed))
    .map(({ spec }) => `job ${spec.name} has failed, and runs again`);
  const held = services
    .filter((one) => batches.get(one)?.flat().some(isHeld))
    .map(
      ({ spec }) =>
        `${spec.name} had a stopped container, and gets a new one; repeat any backup that was copying its files`,
    );
  return {
    services,
    warnings: [...warnings, ...reruns, ...held],
    steps: [...steps, ...healthy(services)].map(completeStep),
  };
}

/**
 * The services that a request affects. As in Compose, a start includes dependencies, and a restart includes the dependents that have
 * `restart: true`.
 */
function select(all: readonly Service[], request: LifecycleRequest, edges: readonly ServiceDependency[]): Service[] {
  const missing = request.services.find((name) => !all.some(({ spec }) => spec.name === name));
  if (missing !== undefined) throw new AppError('notFound', `no such service: ${missing}`);
  const names = new Set(request.services);
  for (const name of request.noDependencies ? [] : names) {
    for (const { service, on, restart } of edges) {
      if (request.action === 'LIFECYCLE_START' && service === name) names.add(on.name);
      // Do not restart a dependent that was stopped on purpose.
      const follows = restart && on.name === name && all.some(({ spec, stopped }) => spec.name === service && !stopped);
      if (request.action === 'LIFECYCLE_RESTART' && follows) names.add(service);
    }
  }
  return all.filter(({ spec }) => names.size === 0 || names.has(spec.name));
}

/**
 * Orders services into groups by their dependencies. Services that wait for a dependency to be healthy or complete go last, because the
 * dependency may need the other services to get there.
 */
function startGroups(services: readonly Service[], edges: readonly ServiceDependency[]): Service[][] {
  const left = new Map(services.map((service) => [service.spec.name, service]));
  const needs = Map.groupBy(edges, ({ service }) => service);
  const every = ({ spec }: Service, test: (edge: ServiceDependency) => boolean): boolean =>
    (needs.get(spec.name) ?? []).every(test);
  const groups: Service[][] = [];
  while (left.size > 0) {
    const ready = [...left.values()].filter((service) => every(service, ({ on }) => !left.has(on.name)));
    const eager = ready.filter((service) => every(service, ({ on }) => on.until === 'UNTIL_STARTED'));
    // If no service is ready, the dependencies have a cycle, which deploys of single services can leave behind. Start all remaining
    // services together.
    const group = [eager, ready].find(({ length }) => length > 0) ?? [...left.values()];
    for (const { spec } of group) left.delete(spec.name);
    groups.push(group);
  }
  return groups;
}

/** The steps that stop the groups in order. The last wait covers all groups, because clients show its progress and warnings at the end. */
function stopSteps(groups: readonly Service[][]): DeploymentStepInput[] {
  return groups.flatMap((group, at): DeploymentStepInput[] => {
    const awaited = at === groups.length - 1 ? groups.flat() : group;
    return [
      { action: 'STEP_STOP', ids: idsOf(group) },
      {
        action: 'STEP_WAIT',
        conditions: awaited.map(({ id, spec }) => ({ id, name: spec.name, until: 'UNTIL_STOPPED' })),
      },
    ];
  });
}

/**
 * The tasks that a start or restart replaces, in at least one batch. Completed tasks and running jobs are replaced only if the request
 * names their service. A start also replaces held tasks, as Compose starts a stopped container.
 */
function batchesOf(
  view: View,
  service: Service,
  request: LifecycleRequest,
  edges: readonly ServiceDependency[],
): Task[][] {
  const { id, spec } = service;
  if (isScheduled(service)) return [[]];
  const isNamed = request.services.includes(spec.name);
  const tasks = view.tasksOfService(id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
  const active = tasks.filter(isActive);
  const busy = new Set(active.map(slotOf));
  const ended = [...new Map(tasks.map((task) => [slotOf(task), task])).values()].filter(
    (task) => !busy.has(slotOf(task)) && isWanted(task) && (hasFailed(task) || isNamed),
  );
  const isOneShot = isJob(spec.mode) || edges.some(({ on }) => on.name === spec.name && on.until === 'UNTIL_COMPLETED');
  if (request.action === 'LIFECYCLE_START' || (isOneShot && !isNamed)) return [[...ended, ...active.filter(isHeld)]];
  const serving = isOneShot ? [] : active.filter(isServing);
  const size = Math.max(spec.update.parallelism || serving.length, Math.ceil(serving.length / batchesMax), 1);
  const [first = [], ...rest] = Array.from({ length: Math.ceil(serving.length / size) }, (_, index) =>
    serving.slice(index * size, (index + 1) * size),
  );
  const idle = [...ended, ...active.filter((task) => isOneShot || !isServing(task))];
  // Replace the tasks that are not serving first, so that the other tasks keep serving until those are back.
  return idle.length === 0 ? [first, ...rest] : [idle, ...(first.length === 0 ? [] : [first]), ...rest];
}

/** Carries out a deployment step that stops or starts services (STEP_STOP or STEP_START). */
export function performLifecycle(tx: Transaction, step: DeploymentStep): Service[] {
  const { action, services, taskIds } = step;
  const ids = [...step.ids, ...services.flatMap(({ name }) => tx.view.byName('SERVICE', name)?.id ?? [])];
  for (const id of ids) {
    if (action === 'STEP_START') resume(tx, id);
    else stop(tx, id);
  }
  for (const task of taskIds.flatMap((id) => tx.get('TASK', id) ?? [])) {
    // Skip tasks that are already unwanted or have no node yet. No agent would report that a task without a node has stopped.
    if (!isWanted(task) || compareTaskStates(task.status.state, 'ASSIGNED') < 0) continue;
    // Tell the task to stop, and the orchestrator replaces it whatever the restart policy says. A serving task of a member group only gets
    // the `restarts` flag, because the group's members must stop one at a time.
    const takesTurn = isServing(task) && memberServices(tx.view, tx.get('SERVICE', task.serviceId)).length > 0;
    tx.patch('TASK', task.id, takesTurn ? { restarts: true } : { desiredState: 'SHUTDOWN' });
    const mode = tx.get('SERVICE', task.serviceId)?.spec.mode;
    if (mode === undefined) continue;
    tx.patch('SERVICE', task.serviceId, { restartedAtMs: tx.nowMs });
    if (isJob(mode) && isFinal(task.status.state) && !hasFailed(task))
      tx.patch('SERVICE', task.serviceId, { specVersion: 0 });
  }
  return ids.flatMap((id) => tx.get('SERVICE', id) ?? []);
}

function stop(tx: Transaction, id: string): void {
  const stored = tx.get('SERVICE', id);
  if (stored === undefined) return;
  const { awaitedDeployment: _, ...service } = stored;
  tx.update('SERVICE', { ...service, stopped: true });
}

/** Lets a stopped service run again. Scheduled times that it has missed are skipped. */
export function resume(tx: Transaction, id: string): void {
  const stored = tx.get('SERVICE', id);
  if (stored?.stopped !== true) return;
  const { stopped: _, awaitedDeployment: __, ...service } = stored;
  tx.update('SERVICE', { ...service, scheduledAtMs: tx.nowMs });
}

function isScheduled(service: Service): boolean {
  return optionsOf(service).schedule !== undefined;
}

export function isPaused({ update }: Service): boolean {
  return update.state === 'UPDATE_PAUSED' || update.state === 'ROLLBACK_PAUSED';
}

function idsOf(objects: readonly { readonly id: string }[]): string[] {
  return objects.map(({ id }) => id);
}

/** The step that starts services again which were stopped for STEP_REPLACE_DATA. */
export function startSteps(services: readonly Service[]): DeploymentStepInput[] {
  return services.length === 0 ? [] : [{ action: 'STEP_START', ids: services.map(({ id }) => id) }];
}
