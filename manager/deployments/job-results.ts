/** Decides whether data that is restored already has the result of a job. */
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isDisposable } from '../../proto/model/data/data-mounts.ts';
import { isWithin } from '../../proto/model/images/content.ts';
import { isHostPath, mountsOf, normalizeSource, optionsOf, type Service, type Task } from '../../proto/model/index.ts';
import { hasCompleted, replacesTasks } from '../orchestrator/index.ts';
import type { View } from '../store/index.ts';
import { mounts } from '../volumes/inventory/spec-mounts.ts';
import { graphOf, reachedBy, runsOnce, type StackGraph } from './data/affected.ts';
import { dataOfRevision } from './data/revision-data.ts';

/** Whether a service is a job without a schedule. That includes an undeclared one, which serves nothing and has exited with code 0. */
export function isOneTimeJob(service: Service, tasks: readonly Task[], graph: StackGraph): boolean {
  const { spec } = service;
  const { healthCheck, exposedPorts } = spec.task.container;
  const serves = (healthCheck ?? optionsOf(spec).domain ?? spec.ports[0] ?? exposedPorts[0]) !== undefined;
  return runsOnce(spec, graph) || (!serves && hasCompleted(service, tasks));
}

export function completedJobsOf(view: View, stack: string): string[] {
  const graph = graphOf(view, stack);
  return graph.services.flatMap((service) => {
    const tasks = view.tasksOfService(service.id);
    return isOneTimeJob(service, tasks, graph) && hasCompleted(service, tasks) ? service.spec.name : [];
  });
}

/** The named volumes and directories that a job writes to. */
export function writtenSources(job: Pick<Service, 'id' | 'spec'>): string[] {
  const slots = Array.from({ length: Math.max(job.spec.replicas, 1) }, (_, at) => at + 1);
  const lasting = slots.flatMap((slot) => mountsOf(job, slot)).filter(({ mount }) => !mount.readOnly);
  return [...lasting.map(({ source }) => source), ...disposableSources(job.spec)];
}

export function disposableSources(job: ServiceSpec): string[] {
  const { disposable, disposableMounts } = optionsOf(job);
  return job.task.container.mounts.flatMap(({ type, source, target, readOnly, volumeLabels }) => {
    const isData = type === 'VOLUME' ? source !== '' : type === 'BIND' && !isHostPath(source);
    const isListed = [source, target].some((one) => disposableMounts.includes(normalizeSource(one)));
    return isData && !readOnly && (disposable || isListed || isDisposable(volumeLabels)) ? normalizeSource(source) : [];
  });
}

/** The services whose data may have a job's result. Undefined if the job shows no sign of any, so that it may use all of its stack. */
export function holdersOfResult(job: ServiceSpec, graph: StackGraph): ServiceSpec[] | undefined {
  const reached = reachedBy(job, graph).map(({ spec }) => spec);
  return reached.length + writtenSources({ id: '', spec: job }).length === 0 ? undefined : [job, ...reached];
}

/** The jobs of a revision that had completed on the data that a rollback restores. A job that fills a disposable volume must run again. */
export function completedOnCheckpoint(view: View, target: Revision, added: StackGraph['dependencies']): string[] {
  const data = dataOfRevision(view, target);
  if (!('saved' in data)) return [];
  const graph = graphOf(view, target.stack, added);
  const isRestored = (source: string): boolean => data.saved.some((one) => isWithin(source, one.data.source));
  return target.services.flatMap((job) => {
    if (!disposableSources(job).every(isRestored)) return [];
    const holders = holdersOfResult(job, graph) ?? target.services;
    // The earliest record decides, because `saved` is in that order, and later ones have only data that no job had touched until then.
    const { record } = { ...data.saved.find((one) => holders.some((spec) => mounts(view, spec, one.data))) };
    if (!record?.completedJobs.includes(job.name)) return [];
    const ran = view
      .get('REVISION', `${target.stack}/${record.revision}`)
      ?.services.find(({ name }) => name === job.name);
    return ran === undefined || replacesTasks(unforced(ran), unforced(job)) ? [] : job.name;
  });
}

function unforced(spec: ServiceSpec): ServiceSpec {
  return { ...spec, task: { ...spec.task, forceUpdate: 0 } };
}
