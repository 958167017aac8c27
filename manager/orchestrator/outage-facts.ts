import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import { managedPathOf } from '../../proto/model/content.ts';
import { isWritableProjectFile } from '../../proto/model/data-mounts.ts';
import { dataMountsOf, type Node, type Task } from '../../proto/model/index.ts';
import { outageTimingsOf } from '../../proto/model/outage.ts';
import { volumeLocations, type View, type VolumeLocation } from '../store/index.ts';

/** What decides about an evicted task, apart from its own service. */
export class OutageFacts {
  readonly #view: View;

  constructor(view: View) {
    this.#view = view;
  }

  evictionDelayOf({ status: { evictionPosition } }: Node): number {
    if (evictionPosition === undefined) return 0;
    const { evictionDelayMs, massEvictionIntervalMs } = outageTimingsOf(this.#view.cluster()?.spec);
    return evictionDelayMs + evictionPosition * massEvictionIntervalMs;
  }

  /** A volume or bind directory that ties the task to its node. */
  pinOf(task: Task): string | undefined {
    return this.#locationsOf(task).find(({ copies }) => copies.some(({ nodeId }) => nodeId === task.nodeId))?.source;
  }

  /** The task still owns its addresses, and its data was neither given up nor moved. */
  isIntact(task: Task): boolean {
    const isElsewhere = ({ copies, claims }: VolumeLocation): boolean =>
      copies.some(({ nodeId, state }) => nodeId === task.nodeId && state === 'stale') ||
      claims.some(
        ({ service, slot, nodeId }) =>
          service === task.serviceName && slot === task.slot && nodeId !== task.nodeId && nodeId !== '',
      );
    const hasAddresses = task.endpointIds.every((id) => this.#view.get('ENDPOINT', id)?.released === false);
    return hasAddresses && !this.#locationsOf(task).some(isElsewhere);
  }

  #locationsOf(task: Task): VolumeLocation[] {
    const labels = this.#view.get('SERVICE', task.serviceId)?.spec.labels ?? task.labels;
    const { container } = task.spec;
    const directory = this.#view.get('NODE', task.nodeId)?.description.storage?.projectsDirectory;
    const mounts = container.mounts.flatMap((mount) => asData(mount, directory));
    const spec = { ...task.spec, container: { ...container, mounts } };
    return dataMountsOf({ ...task, labels, spec }).flatMap(
      ({ source }) => volumeLocations.get(this.#view, source) ?? [],
    );
  }
}

/** Once a project file has been written, it has a location record under one of two paths. */
function asData(mount: Mount, projectsDirectory = ''): Mount[] {
  const { project } = mount;
  if (project === undefined || projectsDirectory === '' || !isWritableProjectFile(mount)) return [mount];
  const paths = [mount.source, managedPathOf(projectsDirectory, project.key)];
  return paths.map((dataRoot) => ({ ...mount, project: { ...project, dataRoot } }));
}
