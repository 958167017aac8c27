import type { PublishedPort } from '../../gen/tallship/v1/PublishedPort.ts';
import type { TaskSpec } from '../../gen/tallship/v1/TaskSpec.ts';
import { isEqual } from '../equal.ts';
import type { Service, Task } from '../objects.ts';
import { isFenced } from '../cluster/outage.ts';
import { withoutVolumeSettings } from '../data/replication-options.ts';
import { mergePorts } from '../network/port-range.ts';
import { holdsOnStop } from './service-options.ts';

/**
 * The service's `mode: host` ports. Each task binds them on its own node, and keeps them as long as it runs. Neighbours are merged as in a
 * stored task, even if the spec lists another port between them.
 */
export function hostPortsOf(service: Pick<Service, 'spec'>): PublishedPort[] {
  return mergePorts(service.spec.ports.filter((port) => port.mode === 'HOST'));
}

/**
 * The part of a task spec that cannot change without recreating the container. The restart policy and the placement are left out because
 * they concern only managers, and registry credentials because renewing them says nothing about the image.
 */
export function runtimePart(spec: TaskSpec): unknown {
  const { restart: _restart, placement: _placement, container, ...rest } = withoutVolumeSettings(spec);
  // Leave out `imageContent`, which only says where to get the image. A label holds the image's ID.
  const { registryAuth: _registryAuth, imageContent: _imageContent, ...runtime } = container;
  // Compare project mounts only by the digest of their files, so that deploying the same files from another machine replaces no task.
  const mounts = runtime.mounts.map((mount) => ({ ...mount, project: mount.project?.digest ?? '' }));
  return { ...rest, container: { ...runtime, mounts } };
}

export function hasSameRuntime(a: TaskSpec, b: TaskSpec): boolean {
  return a === b || isEqual(runtimePart(a), runtimePart(b));
}

/**
 * Whether a task matches its service's current spec. Scaling rewrites the spec but keeps the tasks, so the contents of the specs are
 * compared.
 */
export function isUpToDate(task: Task, service: Service): boolean {
  // A task's spec version can be newer than the service's, if the caller read the service before an update. Such a task is up to date.
  if (task.specVersion >= service.specVersion) return true;
  if (isFenced(task) !== isFenced(service.spec)) return false;
  if (holdsOnStop(task) !== holdsOnStop(service.spec)) return false;
  return hasSameRuntime(task.spec, service.spec.task) && isEqual(task.hostPorts, hostPortsOf(service));
}

/** Whether a write has changed a service's spec. The replica counts are also compared, because scaling does not change `specVersion`. */
export function isSpecChanged(service: Service, previous: Service | undefined): boolean {
  return service.specVersion !== previous?.specVersion || service.spec.replicas !== previous.spec.replicas;
}
