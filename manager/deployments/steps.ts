import type { Change, ChangeInput } from '../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentStep, DeploymentStepInput } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { DesiredStack } from '../../proto/gen/tallship/v1/DesiredStack.ts';
import type { NetworkSpec } from '../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { WaitConditionInput } from '../../proto/gen/tallship/v1/WaitCondition.ts';
import {
  isFinal,
  isJob,
  isWanted,
  optionsOf,
  subnetsOverlap,
  type Network,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { stableRunMs } from '../../proto/model/services/crash-loop.ts';
import { hasFailed, isActive } from '../../proto/model/services/task-status.ts';
import { settleMs } from '../../proto/model/services/wait-rule.ts';
import { keepsScale, restoredSpec } from '../../proto/model/stacks/kept-scale.ts';
import { canShare, releaseNetwork } from '../../proto/model/network/shared-network.ts';
import { changesOf, extrasOf, filesOf, keepInactive } from '../../proto/model/stacks/stack-changes.ts';
import { planStack, type StackPlan, type Step } from '../../proto/model/stacks/stack-plan.ts';
import { withoutRegistryAuth } from '../../proto/model/stacks/stack.ts';
import { withDefaults } from '../../proto/rpc/index.ts';
import { awaitedJobsAmong, clusterVersion, type View } from '../store/index.ts';
import { preparationFor } from '../volumes/index.ts';
import { noDataPlan, planDeployData, planRollbackData, type DataPlan } from './data/plan.ts';
import type { RollbackTarget } from './data/revision-data.ts';
import { Handovers, stopped as stoppedSpec, type Handover } from './services/handover.ts';
import { awaitsSuccessor, mayLinger, releaseSteps } from './services/release.ts';
import { noRemainder, remainderOf, type Remainder } from './remainder.ts';
import { completedOnCheckpoint } from './rollbacks/job-results.ts';
import { dependenciesOf, isGivenUp, jobBatches, jobsAmong } from './rollbacks/rollback-jobs.ts';
import { startOrder, type Batch, type StartOrder } from './services/start-order.ts';
import { storedStack, type ViewedStack } from './stored/stored-stack.ts';

/**
 * How long a service is watched after it takes over a route, which is when it gets its first requests. The proxies read their request
 * counters twice in this time.
 */
const takeOverMs = 10_000;

const nothing = { services: [], networks: [], secrets: [], configs: [] };

export interface StepOptions {
  readonly detach: boolean;
  readonly rerunsExited?: boolean;
  /** For a rollback: whether it restores the revision's checkpoint too. */
  readonly withData?: boolean;
  /** The services whose current spec has not been seen to work. The deployment verifies them even if it does not change them. */
  readonly unverified: readonly string[];
  /** For a dry run: the tags of the images that a deploy would build. */
  readonly builds?: readonly string[];
}

export interface Steps {
  readonly plan: StackPlan;
  /** The changes to secrets and configs. They are applied on submission, so that a Deployment never holds their data. */
  readonly data: readonly Change[];
  readonly steps: readonly DeploymentStep[];
  /** What those steps do with existing volumes and directories. */
  readonly dataPlan: DataPlan;
  readonly optionalServices: readonly string[];
}

/** Plans the steps that turn the stored stack into the desired one, without side effects. */
export function deploySteps(view: View, stack: string, desired: DesiredStack, options: StepOptions): Steps {
  const stored = storedStack(view, stack);
  const specs = { ...desired, services: desired.services.map(withoutRegistryAuth) };
  const plan = keepInactive(planStack(specs, stored), desired.inactiveServices);
  const changed = new Set(plan.services.filter(isWritten).map(({ name }) => name));
  const dataPlan = planDeployData(
    view,
    stack,
    desired,
    desired.services.filter(({ name }) => changed.has(name)),
    options.builds,
  );
  const paused = dataPlan.paused.flat();
  for (const { spec } of paused) changed.add(spec.name);
  const pausedOthers = paused.filter(({ spec }) => !desired.services.some(({ name }) => name === spec.name));
  for (const { spec, update, stopped } of stored.services)
    if (stopped || update.state === 'UPDATE_PAUSED') changed.add(spec.name);
  for (const { id, spec } of stored.services) {
    const service = view.get('SERVICE', id);
    if (service !== undefined && !isJob(spec.mode) && preparationFor(service, view) !== undefined)
      changed.add(spec.name);
  }
  for (const service of options.rerunsExited ? stored.services : [])
    if (exitedTasks(view, service).length > 0) changed.add(service.spec.name);
  // Write unchanged services too if they have registry credentials to store or a scale to reset. Any write runs a job again, so a written
  // job counts as changed.
  const written = desired.services.filter(
    (spec) => changed.has(spec.name) || spec.task.container.registryAuth !== '' || adoptsScale(view, spec),
  );
  for (const { name, mode } of written) if (isJob(mode)) changed.add(name);
  const prunedIds = desired.prune ? extrasOf(plan.services) : [];
  const optionalServices = optionalServicesOf(desired);
  const jobs = desired.dependencies.flatMap(({ on }) => (on.until === 'UNTIL_COMPLETED' ? on.name : []));
  const judged = new Set([...changed, ...options.unverified, ...unfinished(view, jobs)]);
  const verify = verifyStep(desired.services, judged, optionalServices, jobs);
  const unchanged = desired.services
    .filter(({ name, mode }) => !judged.has(name) && !isJob(mode))
    .flatMap(({ name }) => view.byName('SERVICE', name) ?? []);
  // A service that is paused for its data holds nothing until its turn.
  const pending = written.flatMap(({ name }) => (paused.some(({ spec }) => spec.name === name) ? [] : name));
  const handovers = new Handovers(view, [...stored.services, ...stored.removing], specs.services, prunedIds, pending);
  // Use the newer kinds of steps only if all managers are upgraded, because any manager may have to resume the deployment.
  const isUpgraded = clusterVersion(view) >= 4;
  const order = startOrder(view, desired, written, new Set(isUpgraded ? unchanged.map(({ spec }) => spec.name) : []));
  const writes = writeSteps(order, handovers, (some) => verifyStep(some, judged, optionalServices)).map((step) =>
    step.action === 'STEP_APPLY' && clusterVersion(view) >= 5
      ? { ...step, completedJobs: desired.completedJobs }
      : step,
  );
  const required = unchanged.filter(({ spec }) => !optionalServices.includes(spec.name));
  const prune = pruneSteps(prunedIds);
  const release = releaseSteps(view, stored.services, specs.services, prunedIds);
  const omitted = stored.services.filter(
    ({ spec, retained }) => retained.length > 0 && desired.omittedServices.includes(spec.name),
  );
  const [prunedFirst, prunedLast] = options.detach && release.length === 0 ? [prune, []] : [[], prune];
  const handsOver = stored.services.some(
    (one) => prunedIds.includes(one.id) && awaitsSuccessor(view, one, specs.services),
  );
  const steps = [
    ...cloneSteps(view, stack, desired),
    ...networkSteps(view, plan.networks),
    ...dataPlan.preparation,
    ...dataPlan.steps,
    ...(options.detach && isUpgraded ? detachedSteps(view, writes, handovers) : writes),
    ...startSteps(pausedOthers.filter(({ id }) => !prunedIds.includes(id))),
    ...prunedFirst,
    ...(options.detach ? [recordStep('unverified')] : []),
    verify,
    ...release,
    ...prunedLast,
    // Until the pruned services are gone, a port or an address that a service lacks may still be freed, and a route has not moved.
    ...(prunedLast.length > 0 ? [{ ...verify, settleMs: handsOver && !options.detach ? takeOverMs : 0 }] : []),
    { ...recordStep('healthy'), ids: omitted.map(({ id }) => id) },
    ...removalSteps(stored, prunedIds),
    ...pruneSteps(desired.prune ? extrasOf(plan.networks) : []),
    { action: 'STEP_CLEAN_UP', ids: extrasOf([...plan.secrets, ...plan.configs]) } as const,
    ...(isUpgraded ? runningSteps(view, required) : []),
  ];
  const data = changesOf({ ...nothing, secrets: plan.secrets, configs: plan.configs }).map(completeChange);
  return { plan, data, dataPlan, steps: steps.map(completeStep), optionalServices };
}

/**
 * Rearranges the steps for a detached deploy. A detached client returns at the first wait step, so every service and the revision must
 * exist by then. New services that come after that step are created stopped, and started in order. A service that takes over a port,
 * domain, volume or address from another service gets its full spec only when its turn comes.
 */
function detachedSteps(view: View, writes: DeploymentStepInput[], handovers: Handovers): DeploymentStepInput[] {
  const firstWait = writes.findIndex(({ action }) => action === 'STEP_WAIT');
  if (firstWait === -1) return writes;
  const later = writes.slice(firstWait).map(completeStep);
  const added = later.flatMap(({ services }) => services).filter(({ name }) => !view.byName('SERVICE', name));
  const complete = new Set(added.filter((spec) => !handovers.isContested(spec)));
  return [
    ...writes.slice(0, firstWait),
    { action: 'STEP_CREATE_STOPPED', services: added.map((spec) => (complete.has(spec) ? spec : stoppedSpec(spec))) },
    recordStep('unverified'),
    ...later.flatMap((step): DeploymentStepInput[] => {
      // For a service that was created stopped with its full spec, only start it. Writing the spec again would undo any scaling since its
      // creation.
      const started = step.services.filter((spec) => complete.has(spec));
      if (started.length === 0) return [step];
      return [
        { ...step, services: step.services.filter((spec) => !complete.has(spec)) },
        { action: 'STEP_START', services: started.map(({ name }) => ({ name })) },
      ];
    }),
  ];
}

/** The wait step that fails the deploy if an unchanged service is down. It comes last, so that it holds up no other step. */
function runningSteps(view: View, unchanged: readonly Service[]): DeploymentStepInput[] {
  const watchMs = unchanged.reduce((most, { id }) => Math.max(most, watchMsOf(view.tasksOfService(id))), 0);
  const conditions = unchanged.map(({ id, spec: { name } }) => ({ id, name, until: 'UNTIL_ANY_RUNNING' as const }));
  return waitSteps(conditions).map((step) => ({ ...step, settleMs: watchMs }));
}

/**
 * How long to watch an unchanged service, or 0 if it is not crashing. A service that keeps crashing counts as running only once a task has
 * outlived those that crashed.
 */
function watchMsOf(tasks: readonly Task[]): number {
  if (!tasks.some((task) => isWanted(task) && task.crashes)) return 0;
  const runsMs = tasks.filter(hasFailed).map(({ status: { atMs, goodSinceMs } }) => goodSinceMs && atMs - goodSinceMs);
  return settleMs + runsMs.reduce((most, ms) => (ms < stableRunMs ? Math.max(most, ms) : most), 0);
}

export function isRunningCheck(step: DeploymentStep | undefined): boolean {
  return step?.conditions[0]?.until === 'UNTIL_ANY_RUNNING';
}

/** Whether the deploy must reset a manually scaled service to the replica count in the Compose file, even if the two counts are equal. */
function adoptsScale(view: View, spec: ServiceSpec): boolean {
  return view.byName('SERVICE', spec.name)?.declaredReplicas !== undefined && !keepsScale(spec);
}

/**
 * The tasks that have ended and that no restart policy or schedule replaces. Jobs are excluded, because they run once for each spec
 * version.
 */
export function exitedTasks(view: View, service: Service): Task[] {
  const { mode, task } = service.spec;
  if (isJob(mode) || task.restart.condition === 'RESTART_ANY' || optionsOf(service).schedule !== undefined) return [];
  return view.tasksOfService(service.id).filter((one) => isWanted(one) && isFinal(one.status.state));
}

/**
 * Plans the steps that restore a revision, without side effects. All services are written together, except the jobs that must wait for
 * their dependencies.
 */
export function rollbackSteps(view: View, revision: RollbackTarget, options: StepOptions): Steps {
  const { stack, services, networks, summary } = revision;
  const stored = storedStack(view, stack);
  const specs = services.map((spec) =>
    restoredSpec(withoutRegistryAuth(spec), revision, view.byName('SERVICE', spec.name)),
  );
  const plan = planStack({ ...nothing, services: specs }, { ...nothing, services: stored.services });
  const changed = plan.services.filter(isWritten).map(({ name }) => name);
  const addedIds = extrasOf(plan.services);
  const missing = networks.filter(({ name }) => view.byName('NETWORK', name) === undefined);
  const { optionalServices } = summary;
  const release = releaseSteps(view, stored.services, specs, addedIds);
  // Keep some added services until a last restore step: those that the outgoing tasks may still need, and a renamed service, which keeps
  // serving its routes. A rollback with data keeps none, because they would start again on the restored data if it failed.
  const isNeeded = (one: Service): boolean =>
    optionsOf(one.spec).domain === undefined ? release.length > 0 : awaitsSuccessor(view, one, specs);
  const lingering = stored.services.filter(
    (one) => !options.withData && addedIds.includes(one.id) && isNeeded(one) && mayLinger(one, specs),
  );
  const jobs = awaitedJobsAmong(view, stack, specs, revision.awaitedJobs);
  const allJobs = jobsAmong(specs, jobs);
  const failed = allJobs.filter((name) => isGivenUp(view, name));
  const names = specs.map(({ name }) => name);
  const dataPlan = options.withData ? planRollbackData(view, revision, specs) : noDataPlan;
  const stays = ({ spec }: Service): boolean => names.includes(spec.name);
  const paused = dataPlan.paused.map((group) => group.filter(stays));
  const outgoing = dataPlan.outgoing?.filter(stays) ?? [];
  const resumed = [...outgoing, ...paused.flat()].map(({ spec }) => spec.name);
  const judged = new Set([
    ...changed,
    ...options.unverified,
    ...unfinished(view, jobs),
    ...failed,
    ...resumed,
  ]).intersection(new Set(names));
  const completedJobs = options.withData
    ? completedOnCheckpoint(view, revision, [...dependenciesOf(view, revision).values()].flat())
    : [];
  const batches = jobBatches(view, revision, allJobs, judged, optionalServices, completedJobs);
  const held = batches.flatMap((batch) => batch.names);
  const restoreExcept = (skipped: readonly string[]): DeploymentStepInput[] => [
    {
      action: 'STEP_RESTORE',
      ids: lingering.map(({ id }) => id),
      services: skipped.map((name) => ({ name })),
      completedJobs,
    },
    ...(options.detach ? [recordStep('unverified')] : []),
  ];
  // Only once the lingering services are gone is it final whether a server lacks a port or an address.
  const servers = specs.filter(({ name }) => !allJobs.includes(name));
  const verifyServers = { ...verifyStep(servers, judged, optionalServices), settleMs: 0 };
  const steps = [
    ...waitSteps(blockingNetworks(view, missing)),
    ...dataPlan.preparation,
    ...handoverSteps(new Handovers(view, [...stored.services, ...stored.removing], specs, addedIds).before(specs)),
    ...dataPlan.steps,
    // A stopped job gets its earlier spec when the data is replaced, and stays stopped until its batch.
    ...restoreExcept(held.filter((name) => !resumed.includes(name))),
    ...startSteps(outgoing.filter(({ spec }) => !held.includes(spec.name))),
    ...paused.flatMap((group, at) => [
      ...waitSteps(
        (paused[at - 1] ?? []).map(({ spec: { name } }) => ({ name, optional: optionalServices.includes(name) })),
      ),
      ...startSteps(group),
    ]),
    ...batches.flatMap((batch) => [
      ...waitSteps(batch.conditions),
      ...restoreExcept(names.filter((name) => !batch.names.includes(name))),
      ...startSteps(outgoing.filter(({ spec }) => batch.names.includes(spec.name))),
    ]),
    { ...verifyStep(specs, judged, optionalServices, jobs), settleMs },
    ...release,
    ...(lingering.length > 0 ? [{ action: 'STEP_RESTORE' as const, completedJobs }, verifyServers] : []),
    recordStep('healthy'),
    ...removalSteps(stored, addedIds),
  ];
  return { plan, data: [], dataPlan, steps: steps.map(completeStep), optionalServices };
}

/**
 * The transactions of a whole deploy, in order, computed without side effects. Between them, the allocator frees ports and removed objects
 * disappear.
 */
export function deployChanges(
  view: View,
  stack: string,
  desired: DesiredStack,
  { data, steps } = deploySteps(view, stack, desired, { detach: false, unverified: [] }),
): { changes: readonly Change[]; remainder: Remainder }[] {
  const all = steps.map((step, at) => ({
    changes: step.action === 'STEP_CLEAN_UP' ? [] : changesOfStep(view, stack, step),
    remainder: remainderOf(view, stack, steps.slice(at + 1)),
  }));
  return [{ changes: data, remainder: noRemainder }, ...all].filter(({ changes }) => changes.length > 0);
}

/** What a step writes, given the state in `view`. An update names no version, because the step has just read the object. */
export function changesOfStep(view: View, stack: string, step: DeploymentStep): Change[] {
  return changeInputsOf(view, stack, step).map(completeChange);
}

function changeInputsOf(view: View, stack: string, { action, services, networks, ids }: DeploymentStep): ChangeInput[] {
  switch (action) {
    case 'STEP_CREATE_STOPPED':
    case 'STEP_APPLY': {
      const stored = storedStack(view, stack);
      const unversioned = stored.services.map((service) => ({ ...service, version: 0 }));
      const own = networks.filter((spec) => !canShare(view.byName('NETWORK', spec.name), stack, spec));
      return changesOf(planStack({ ...nothing, services, networks: own }, { ...stored, services: unversioned }));
    }
    case 'STEP_RELEASE':
      return services.flatMap((spec): ChangeInput[] => {
        const id = view.byName('SERVICE', spec.name)?.id;
        return id === undefined ? [] : [{ action: 'UPDATE', object: { service: { id, spec } } }];
      });
    case 'STEP_PRUNE':
      return ids.flatMap((id): ChangeInput[] => {
        if (view.get('SERVICE', id)?.removing === false) return [{ action: 'DELETE', object: { service: { id } } }];
        const network = view.get('NETWORK', id);
        return network?.removing === false
          ? releaseNetwork(network, view.servicesUsing(id), view.endpointsOfNetwork(id))
          : [];
      });
    case 'STEP_CLEAN_UP':
      return unusedData(view, stack, ids);
    case 'STEP_WAIT':
    case 'STEP_RESTORE':
    case 'STEP_RECORD':
    case 'STEP_STOP':
    case 'STEP_START':
    case 'STEP_REMOVE':
    case 'STEP_DELETE_VOLUMES':
    case 'STEP_DELETE_FILES':
    case 'STEP_CLONE_DATA':
    case 'STEP_CHECKPOINT':
    case 'STEP_PREPARE_DATA':
    case 'STEP_REPLACE_DATA':
      return [];
  }
}

function unusedData(view: View, stack: string, ids: readonly string[]): ChangeInput[] {
  if (ids.length === 0) return [];
  const specs = view.list('SERVICE').flatMap(({ spec, previousSpec }) => [spec, previousSpec ?? spec]);
  // Collect both IDs and names, because services refer to secrets and configs by ID, and revisions by name.
  const revisions = view.lookup('REVISION', 'stack', stack).flatMap(({ services }) => services);
  const used = new Set([...specs, ...revisions].flatMap(filesOf));
  return ids.flatMap((id): ChangeInput[] => {
    const secret = view.get('SECRET', id);
    const name = (secret ?? view.get('CONFIG', id))?.spec.name;
    if (name === undefined || used.has(id) || used.has(name)) return [];
    if (secret !== undefined && view.servicesWithPassword(name).length > 0) return [];
    return [{ action: 'DELETE', object: secret === undefined ? { config: { id } } : { secret: { id } } }];
  });
}

/**
 * The step that clones data. A deploy that clones nothing also gets it if an earlier deploy left unfinished clones, so that they are
 * discarded before services start on them.
 */
function cloneSteps(view: View, stack: string, { dataFrom }: DesiredStack): DeploymentStepInput[] {
  if (dataFrom) return [{ action: 'STEP_CLONE_DATA', dataFrom }];
  return view.get('STACK', stack)?.unfinishedClones.length ? [{ action: 'STEP_CLONE_DATA' }] : [];
}

function networkSteps(view: View, plan: StackPlan['networks']): DeploymentStepInput[] {
  const created = plan.flatMap((step) => (step.action === 'create' ? [step.spec] : []));
  const networks = plan.flatMap((step) => ('spec' in step ? [step.spec] : []));
  if (networks.length === 0) return [];
  return [...waitSteps(blockingNetworks(view, created)), { action: 'STEP_APPLY', networks }];
}

/** The wait conditions for networks that are being removed, and still occupy the name or a subnet of a new network on the nodes. */
function blockingNetworks(view: View, created: readonly NetworkSpec[]): WaitConditionInput[] {
  const blocks = (old: Network, { name, subnets }: NetworkSpec): boolean =>
    old.spec.name === name || subnets.some(({ cidr }) => old.subnets.some((other) => subnetsOverlap(cidr, other.cidr)));
  return view
    .list('NETWORK')
    .filter((old) => old.removing && created.some((spec) => blocks(old, spec)))
    .map(({ id, spec }) => ({ id, name: spec.name, until: 'UNTIL_NETWORK_REMOVED' }));
}

/**
 * The steps that write the services. The `first` batches are verified before the `held` batches wait for an unchanged dependency to
 * recover, so that a broken new version in the first batches still fails as usual.
 */
function writeSteps(
  { first, held }: StartOrder,
  handovers: Handovers,
  verify: (specs: readonly ServiceSpec[]) => DeploymentStepInput,
): DeploymentStepInput[] {
  const stepsOf = ({ services, conditions }: Batch): DeploymentStepInput[] => [
    ...waitSteps(conditions),
    ...handoverSteps(handovers.before(services)),
    { action: 'STEP_APPLY', services: [...services] },
  ];
  const others = held.length === 0 ? [] : first.flatMap(({ services }) => services);
  return [...first.flatMap(stepsOf), ...(others.length === 0 ? [] : [verify(others)]), ...held.flatMap(stepsOf)];
}

function handoverSteps({ specs, conditions }: Handover): DeploymentStepInput[] {
  return [
    ...(specs.length === 0 ? [] : [{ action: 'STEP_RELEASE' as const, services: [...specs] }]),
    ...waitSteps(conditions),
  ];
}

/** The jobs that have a run in progress. A deployment waits for them even if it does not change them, because the run may still fail. */
function unfinished(view: View, jobs: readonly string[]): string[] {
  return jobs.filter((name) => view.tasksOfService(view.byName('SERVICE', name)?.id ?? '').some(isActive));
}

/** The wait for the `judged` services to be healthy. Those among `jobs` must complete, even if no service that waits for them has changed. */
function verifyStep(
  specs: readonly ServiceSpec[],
  judged: ReadonlySet<string>,
  optional: readonly string[],
  jobs: readonly string[] = [],
): DeploymentStepInput {
  const conditions = specs.map(({ name }) => ({
    name,
    optional: optional.includes(name),
    unchanged: !judged.has(name),
    ...(judged.has(name) && jobs.includes(name) && { until: 'UNTIL_COMPLETED' as const }),
  }));
  return { action: 'STEP_WAIT', conditions, settleMs: conditions.some(({ unchanged }) => !unchanged) ? settleMs : 0 };
}

function removalSteps({ services }: ViewedStack, ids: readonly string[]): DeploymentStepInput[] {
  const removed = services.filter(({ id }) => ids.includes(id));
  return waitSteps(removed.map(({ id, spec }) => ({ id, name: spec.name, until: 'UNTIL_REMOVED' })));
}

export function waitSteps(conditions: readonly WaitConditionInput[]): DeploymentStepInput[] {
  return conditions.length === 0 ? [] : [{ action: 'STEP_WAIT', conditions: [...conditions] }];
}

/** The step that starts services again which were stopped for STEP_REPLACE_DATA. */
function startSteps(services: readonly Service[]): DeploymentStepInput[] {
  return services.length === 0 ? [] : [{ action: 'STEP_START', ids: services.map(({ id }) => id) }];
}

function pruneSteps(ids: string[]): DeploymentStepInput[] {
  return ids.length === 0 ? [] : [{ action: 'STEP_PRUNE', ids }];
}

function recordStep(status: 'healthy' | 'unverified'): DeploymentStepInput {
  return { action: 'STEP_RECORD', status };
}

/** The services that others depend on only with `required: false`. */
function optionalServicesOf({ groups }: DesiredStack): string[] {
  const byName = Map.groupBy(
    groups.flatMap(({ dependencies }) => dependencies),
    ({ name }) => name,
  );
  return [...byName].filter(([, uses]) => uses.every(({ optional }) => optional)).map(([name]) => name);
}

function isWritten({ action }: Step<unknown>): boolean {
  return action === 'create' || action === 'update';
}

export function completeStep(step: DeploymentStepInput): DeploymentStep {
  return withDefaults('DeploymentStep', step);
}

export function completeChange(change: ChangeInput): Change {
  return withDefaults('Change', change);
}
