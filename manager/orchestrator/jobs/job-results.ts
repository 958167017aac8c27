/** Finds the jobs of a stack that run once, and the data that has their results. */
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isDisposable } from '../../../proto/model/data/data-mounts.ts';
import {
  isHostPath,
  mountsOf,
  normalizeSource,
  optionsOf,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { graphOf, reachedBy, runsOnce, type StackGraph, type View } from '../../store/index.ts';
import { hasCompleted } from './completed-job.ts';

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
