/** Plans the steps of a rollback. */
import type { DeploymentStepInput } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import { optionsOf, type Service } from '../../../proto/model/index.ts';
import { settleMs } from '../../../proto/model/services/wait-rule.ts';
import { restoredSpec } from '../../../proto/model/stacks/kept-scale.ts';
import { extrasOf } from '../../../proto/model/stacks/stack-changes.ts';
import { planStack } from '../../../proto/model/stacks/stack-plan.ts';
import { withoutRegistryAuth } from '../../../proto/model/stacks/stack.ts';
import { awaitedJobsAmong, graphOf, type View } from '../../store/index.ts';
import { stopOrder, usersOfAny } from '../data/affected.ts';
import { sourcesReplacedSince } from '../data/checkpoints.ts';
import { noDataPlan, planRollbackData } from '../data/plan.ts';
import type { RollbackTarget } from '../data/revision-data.ts';
import { recordStep } from '../record.ts';
import { removalSteps } from '../removal/prune.ts';
import { Handovers, handoverSteps } from '../services/handover.ts';
import { startSteps } from '../services/lifecycle.ts';
import { blockingNetworks } from '../services/networks.ts';
import { awaitsSuccessor, mayLinger, releaseSteps } from '../services/release.ts';
import { completeStep, isWritten, nothing, type StepOptions, type Steps } from '../steps.ts';
import { storedStack } from '../stored/stored-stack.ts';
import { unfinished, verifyStep, waitSteps } from '../waits/wait-steps.ts';
import { completedOnCheckpoint } from './job-results.ts';
import { dependenciesOf, isGivenUp, jobBatches, jobsAmong } from './rollback-jobs.ts';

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
    ...unprovenOnData(view, stack),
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

/** The services whose data has been replaced since the last healthy revision, and their clients. They have worked only on other data. */
function unprovenOnData(view: View, stack: string): string[] {
  const healthy = view.lookup('REVISION', 'stack', stack).findLast(({ summary }) => summary.status === 'healthy');
  const sources = sourcesReplacedSince(view, stack, healthy?.summary.revision ?? 0);
  if (sources.length === 0) return [];
  const graph = graphOf(view, stack);
  const users = usersOfAny(view, graph, sources);
  return stopOrder(graph, users).flatMap((group) => group.map(({ spec }) => spec.name));
}
