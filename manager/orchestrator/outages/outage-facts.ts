import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import { managedPathOf } from '../../../proto/model/images/content.ts';
import { isWritableProjectFile, writableMountsOf } from '../../../proto/model/data/data-mounts.ts';
import {
  dataMountsOf,
  describeSource,
  optionsOf,
  type Node,
  type Task,
  type Volume,
} from '../../../proto/model/index.ts';
import { outageTimingsOf } from '../../../proto/model/cluster/outage.ts';
import type { Data } from '../../../proto/model/health/faults/data.ts';
import { clusterVersion, storageOf, type View } from '../../store/index.ts';

/** Looks up the cluster state, beyond a task's own service, that determines what happens to a task whose node is down. */
export class OutageFacts {
  readonly #view: View;

  constructor(view: View) {
    this.#view = view;
  }

  get clusterVersion(): number {
    return clusterVersion(this.#view);
  }

  evictionDelayOf({ status: { evictionPosition } }: Node): number {
    if (evictionPosition === undefined) return 0;
    const { evictionDelayMs, massEvictionIntervalMs } = outageTimingsOf(this.#view.cluster()?.spec);
    return evictionDelayMs + evictionPosition * massEvictionIntervalMs;
  }

  /** Returns a volume or bind directory that ties the task to its node, if there is one. */
  pinOf(task: Task): Data | undefined {
    const volume = this.#volumesOf(task).find(({ copies }) => copies.some(({ nodeId }) => nodeId === task.nodeId));
    return volume && { source: volume.id, data: describeSource(volume.id, volume.anonymous) };
  }

  /** Whether the task can write data that outlives it. Volumes that the image declares are known only from the node's storage report. */
  mayWriteData(task: Task): boolean {
    if (optionsOf(task).disposable) return false;
    const { mounts, volumesFrom } = task.spec.container;
    const node = this.#view.get('NODE', task.nodeId);
    return (
      writableMountsOf(task).length + volumesFrom.length > 0 ||
      mounts.some(({ type, source }) => type === 'VOLUME' && source === '') ||
      (node !== undefined &&
        storageOf(this.#view, node).anonymousSlots.some((slot) => slot.startsWith(`${task.serviceId}.`)))
    );
  }

  /** Whether an evicted task still owns its addresses, and its data has been neither given up nor moved. */
  isIntact(task: Task): boolean {
    const isElsewhere = ({ copies, claims }: Volume): boolean =>
      copies.some(({ nodeId, state }) => nodeId === task.nodeId && state === 'COPY_STALE') ||
      claims.some(
        ({ service, slot, nodeId }) =>
          service === task.serviceName && slot === task.slot && nodeId !== task.nodeId && nodeId !== '',
      );
    const hasAddresses = task.endpointIds.every((id) => this.#view.get('ENDPOINT', id)?.released === false);
    return hasAddresses && !this.#volumesOf(task).some(isElsewhere);
  }

  #volumesOf(task: Task): Volume[] {
    const service = this.#view.get('SERVICE', task.serviceId);
    const labels = service?.spec.labels ?? task.labels;
    const { container } = task.spec;
    const directory = this.#view.get('NODE', task.nodeId)?.description.storage?.projectsDirectory;
    const mounts = container.mounts.flatMap((mount) => asData(mount, directory));
    const spec = { ...task.spec, container: { ...container, mounts } };
    const named = dataMountsOf({ ...task, labels, spec }, optionsOf(service ?? task)).flatMap(
      ({ source }) => this.#view.get('VOLUME', source) ?? [],
    );
    const databases = this.#view.lookup('VOLUME', 'anonymous', task.serviceName);
    return [...named, ...databases.filter(({ anonymous }) => anonymous?.slot === task.slot)];
  }
}

/**
 * Returns the mounts under which a mount's data may be tracked. A writable project file becomes a volume once it is written, under either
 * its source path or its managed path, so both are returned.
 */
function asData(mount: Mount, projectsDirectory = ''): Mount[] {
  const { project } = mount;
  if (project === undefined || projectsDirectory === '' || !isWritableProjectFile(mount)) return [mount];
  const paths = [mount.source, managedPathOf(projectsDirectory, project.key)];
  return paths.map((dataRoot) => ({ ...mount, project: { ...project, dataRoot } }));
}
