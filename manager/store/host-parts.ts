/** Says which parts of a host a task or a volume needs, so that a broken part bars nothing else. */
import { isDockerSocket } from '../../proto/model/containers/docker-socket.ts';
import { volumeOptionsOf } from '../../proto/model/data/replication-options.ts';
import type { HostPart } from '../../proto/model/health/conditions.ts';
import { dataMountsOf, type Task } from '../../proto/model/index.ts';
import { entriesBySource } from './node-storage.ts';
import type { View } from './view.ts';

type Labels = Readonly<Record<string, string>>;

/** Whether a volume is in a pool, or would be created there. `labels` are those of the mount that would create it. */
function needsPool(source: string, view: View, labels: Labels = {}): boolean {
  const entries = view.get('NODE_STORAGE', view.get('VOLUME', source)?.ownerNodeId ?? '')?.entries;
  if (entries !== undefined && entriesBySource(entries).get(source)?.isPooled === true) return true;
  // A new volume has no entry yet, and an older agent does not say where a volume is.
  const record = view.get('REPLICATION', source);
  if (record === undefined) return volumeOptionsOf(view.get('VOLUME_SETTINGS', source)?.labels ?? labels).copies > 1;
  // A volume that got its label later stays outside the pool until it has been converted.
  return record.pooledNodeId !== '' || record.standbys.some(({ snapshot }) => snapshot !== undefined);
}

export function partsForVolume(source: string, view: View): HostPart[] {
  return needsPool(source, view) ? ['pool'] : [];
}

export function partsForTask(task: Task, view: View): HostPart[] {
  const hasPooledVolume =
    dataMountsOf(task).some(({ source, mount }) => needsPool(source, view, mount.volumeLabels)) ||
    view.lookup('VOLUME', 'anonymous', task.serviceName).some(({ id }) => needsPool(id, view));
  const parts: HostPart[] = hasPooledVolume ? ['pool'] : [];
  const hasSocket = task.spec.container.mounts.some(({ type, source }) => type === 'BIND' && isDockerSocket(source));
  return hasSocket ? [...parts, 'sockets'] : parts;
}
