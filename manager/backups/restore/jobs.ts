/** Decides which of the jobs that a restore creates must run. A second run of a migration would damage data that has its result. */
import { command } from '../../../proto/base/text/command-line.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import type { BackupRun } from '../../../proto/model/backups/backups.ts';
import { describeSource, isEqual, type Service, type Task } from '../../../proto/model/index.ts';
import {
  completedJobsOf,
  disposableSources,
  hasCompleted,
  holdersOfResult,
  isOneTimeJob,
  writtenSources,
} from '../../orchestrator/index.ts';
import { clusterVersion, graphOf, type View } from '../../store/index.ts';
import { dependenciesIn, savedServices, stackOf } from './objects.ts';
import type { SavedState } from './repository.ts';

export interface JobsInput {
  readonly view: View;
  readonly run: BackupRun;
  readonly state: SavedState;
  /** The name under which the restore creates a saved service, or undefined if it does not create it. */
  readonly createdName: (saved: string) => string | undefined;
  /** Whether the created services get the data of a saved source, from the backup or because it still exists. */
  readonly hasData: (source: string) => boolean;
}

export interface JobsPlan {
  /** The names of the jobs that are created as completed. */
  readonly completed: readonly string[];
  /** For each job, a sentence that says whether it runs. */
  readonly lines: readonly string[];
}

export function planJobs({ view, run, state, createdName, hasData }: JobsInput): JobsPlan {
  const tasks = Map.groupBy(state.list('task'), ({ serviceId }) => serviceId);
  const stacks = Map.groupBy(savedServices(state, ''), ({ spec }) => stackOf(spec));
  const dependencies = dependenciesIn(state);
  const sourcesOf = (names: readonly string[]): string[] =>
    run.items
      .filter(({ services }) => services.some((name) => names.includes(name)))
      .flatMap(({ sources }) => sources.map(({ source }) => source));
  const reasonToRun = (job: Service, own: readonly Task[], services: readonly Service[]): string | undefined => {
    if (clusterVersion(view) < 5) return 'the managers are too old to restore it as completed';
    if (!hasCompleted(job, own)) return 'it had not completed when the backup was made';
    const listed = [...sourcesOf([job.spec.name]), ...disposableSources(job.spec)];
    const lost = writtenSources(job).find((source) => listed.some((one) => isWithin(source, one)) && !hasData(source));
    if (lost !== undefined) return `it writes to ${describeSource(lost)}, which is not restored`;
    const holders = holdersOfResult(job.spec, { services, dependencies });
    const sources = sourcesOf((holders ?? services.map(({ spec }) => spec)).map(({ name }) => name));
    // A job that shows no use of a service or of data has its result outside the cluster.
    const isOutside = sources.length === 0 && (holders ?? []).length <= 1;
    return isOutside || sources.some(hasData) ? undefined : 'no data of the services that it uses is restored';
  };
  const jobs = [...stacks.values()].flatMap((services) =>
    services.flatMap((service) => {
      const [name, own = []] = [createdName(service.spec.name), tasks.get(service.id)];
      if (name === undefined || !isOneTimeJob(service, own, { services, dependencies })) return [];
      return { name, reason: reasonToRun(service, own, services), when: service.stopped ? ' once it is started' : '' };
    }),
  );
  return {
    completed: jobs.flatMap(({ name, reason }) => (reason === undefined ? name : [])),
    lines: jobs.map(({ name, reason, when }) =>
      reason === undefined
        ? `job ${name} does not run, because it had completed when the backup was made`
        : `job ${name} runs${when}, because ${reason}`,
    ),
  };
}

/**
 * A warning for each job that has completed with another program than the backup's, such as a later migration, and that uses one of
 * the `restored` services or `sources`. The restore does not run such a job, because the job may have caused the damage.
 */
export function laterJobWarnings(
  view: View,
  state: SavedState,
  restored: ReadonlySet<string>,
  sources: readonly string[],
): string[] {
  const saved = savedServices(state, '');
  const programOf = ({ spec }: Service): unknown[] => {
    const { image, imageContent, command: entrypoint, args, env, mounts, configs } = spec.task.container;
    return [image, imageContent, entrypoint, args, env, mounts, configs];
  };
  const stacks = new Set(saved.flatMap(({ spec }) => (restored.has(spec.name) && stackOf(spec)) || []));
  return [...stacks].flatMap((stack) => {
    const [graph, completed] = [graphOf(view, stack), completedJobsOf(view, stack)];
    return graph.services.flatMap((job) => {
      const { name } = job.spec;
      const isSaved = saved.some((old) => old.spec.name === name && isEqual(programOf(old), programOf(job)));
      if (isSaved || !completed.includes(name)) return [];
      const writes = writtenSources(job).some((one) => sources.some((source) => isWithin(one, source)));
      if (!writes && holdersOfResult(job.spec, graph)?.some((one) => restored.has(one.name)) === false) return [];
      return `job ${name} has changed since the backup, and does not run on the restored data; afterwards, roll the stack back if that job has done the damage, or else run it with ${command('service', 'update', '--force', name)}`;
    });
  });
}
