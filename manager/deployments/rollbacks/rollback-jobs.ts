/** Decides which jobs a rollback runs again, and what each of them waits for. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceDependency } from '../../../proto/gen/tallship/v1/ServiceDependency.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { WaitCondition } from '../../../proto/gen/tallship/v1/WaitCondition.ts';
import { isJob, optionsOf, type Deployment } from '../../../proto/model/index.ts';
import { hasStoppedByFailure } from '../../../proto/model/services/convergence.ts';
import { mayBeGivenUp } from '../../../proto/model/stacks/adapt-stack.ts';
import { isRollback } from '../../../proto/model/stacks/deployment.ts';
import { clusterVersion, type View } from '../../store/index.ts';

/** Jobs that a rollback restores together, once the conditions are met. */
export interface JobBatch {
  readonly names: readonly string[];
  readonly conditions: readonly WaitCondition[];
}

/** The names of the jobs that run when they are written: those in a job mode without a schedule, and the `awaited` ones. */
export function jobsAmong(specs: readonly ServiceSpec[], awaited: readonly string[]): string[] {
  return specs
    .filter((spec) => optionsOf(spec).schedule === undefined && (isJob(spec.mode) || awaited.includes(spec.name)))
    .map(({ name }) => name);
}

/** Whether a service has failed, and no restart policy or schedule starts it again. */
export function isGivenUp(view: View, name: string): boolean {
  const service = view.byName('SERVICE', name);
  if (service === undefined || service.stopped || optionsOf(service).schedule !== undefined) return false;
  return mayBeGivenUp(service) && hasStoppedByFailure(view.tasksOfService(service.id));
}

/** The failed services that a rollback must run again, because its remaining steps wait for them. */
export function retriedServices(view: View, { steps, failedServices }: Deployment): string[] {
  const awaited = steps.flatMap(({ conditions }) => conditions.filter(({ id, unchanged }) => id === '' && !unchanged));
  return [...new Set(awaited.map(({ name }) => name))].filter(
    (name) =>
      !failedServices.includes(name) &&
      isGivenUp(view, name) &&
      !steps.some(({ completedJobs }) => completedJobs.includes(name)),
  );
}

/**
 * The dependencies of a revision's services, by service name. A revision does not store them, so they are read from the deploy that
 * recorded the revision.
 *
 * That deploy may be gone, because a stack keeps only its last deployments. Each service then gets its dependencies from the newest stored
 * deployment that lists any for it. The last deployment alone is not enough, because it does not list a job that was removed earlier and
 * that the rollback creates again.
 */
export function dependenciesOf(view: View, { stack, summary }: Revision): Map<string, ServiceDependency[]> {
  const oldestFirst = view.lookup('DEPLOYMENT', 'stack', stack);
  // If a rollback recorded the revision, look for the deploy of the revision that it restored.
  const deployed = summary.restored || summary.revision;
  const own = oldestFirst.findLast((one) => !isRollback(one) && one.status.revision === deployed);
  const byService = new Map<string, ServiceDependency[]>();
  for (const { dependencies } of own === undefined ? oldestFirst : [own])
    for (const [name, list] of Map.groupBy(dependencies, ({ service }) => service)) byService.set(name, list);
  return byService;
}

/**
 * Orders the `judged` jobs that depend, directly or not, on another `judged` service. Empty below format version 5, because an earlier
 * manager cannot leave a service out of a restore step. The `completed` jobs do not run, so they wait for nothing.
 */
export function jobBatches(
  view: View,
  revision: Revision,
  jobs: readonly string[],
  judged: ReadonlySet<string>,
  optionalServices: readonly string[],
  completed: readonly string[],
): JobBatch[] {
  if (clusterVersion(view) < 5) return [];
  const edges = dependenciesOf(view, revision);
  const conditionsOf = (job: string): WaitCondition[] => {
    const reached = new Set([job]);
    const conditions: WaitCondition[] = [];
    for (const service of reached)
      for (const { on } of edges.get(service) ?? []) {
        const { name, until, optional } = on;
        if (reached.has(name)) continue;
        reached.add(name);
        if (!judged.has(name)) continue;
        // A dependency that is not a job in the restored revision never completes.
        const goal = until === 'UNTIL_COMPLETED' && !jobs.includes(name) ? 'UNTIL_STARTED' : until;
        conditions.push({ ...on, until: goal, optional: optional || optionalServices.includes(name) });
      }
    return conditions;
  };
  const held = new Set(
    jobs.filter((name) => judged.has(name) && !completed.includes(name) && conditionsOf(name).length > 0),
  );
  const batches: JobBatch[] = [];
  while (held.size > 0) {
    const ready = [...held].filter((job) => !conditionsOf(job).some(({ name }) => held.has(name)));
    // The dependencies of different deploys can form a cycle, whose jobs are restored together.
    const names = ready.length > 0 ? ready : [...held];
    const conditions = names.flatMap(conditionsOf).filter(({ name }) => !held.has(name));
    batches.push({ names, conditions: [...new Map(conditions.map((one) => [JSON.stringify(one), one])).values()] });
    for (const name of names) held.delete(name);
  }
  return batches;
}
