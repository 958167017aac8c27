/** Plans the steps of a deploy. */
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isJob } from '../../../proto/model/index.ts';
import { keepsScale } from '../../../proto/model/stacks/kept-scale.ts';
import { changesOf, extrasOf, keepInactive } from '../../../proto/model/stacks/stack-changes.ts';
import { planStack } from '../../../proto/model/stacks/stack-plan.ts';
import { withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { preparationFor } from '../../volumes/index.ts';
import { cloneSteps } from '../clones/clone-plan.ts';
import { planDeployData } from '../data/plan.ts';
import { recordStep } from '../record.ts';
import { noRemainder, remainderOf, type Remainder } from '../remainder.ts';
import { pruneSteps, removalSteps } from '../removal/prune.ts';
import {
  changesOfStep,
  completeChange,
  completeStep,
  isWritten,
  nothing,
  type StepOptions,
  type Steps,
} from '../steps.ts';
import { storedStack } from '../stored/stored-stack.ts';
import { runningSteps, unfinished, verifyStep, waitSteps } from '../waits/wait-steps.ts';
import { Handovers, handoverSteps, stopped as stoppedSpec } from './handover.ts';
import { startSteps } from './lifecycle.ts';
import { networkSteps } from './networks.ts';
import { awaitsSuccessor, releaseSteps } from './release.ts';
import { startOrder, type Batch, type StartOrder } from './start-order.ts';
import { exitedTasks } from './write.ts';

/**
 * How long a service is watched after it takes over a route, which is when it gets its first requests. The proxies read their request
 * counters twice in this time.
 */
const takeOverMs = 10_000;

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

/** Whether the deploy must reset a manually scaled service to the replica count in the Compose file, even if the two counts are equal. */
function adoptsScale(view: View, spec: ServiceSpec): boolean {
  return view.byName('SERVICE', spec.name)?.declaredReplicas !== undefined && !keepsScale(spec);
}

/** The services that others depend on only with `required: false`. */
function optionalServicesOf({ groups }: DesiredStack): string[] {
  const byName = Map.groupBy(
    groups.flatMap(({ dependencies }) => dependencies),
    ({ name }) => name,
  );
  return [...byName].filter(([, uses]) => uses.every(({ optional }) => optional)).map(([name]) => name);
}
