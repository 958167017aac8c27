/**
 * A project directory that no container has changed can be filled again from the deploy's files. It ties its tasks to its node like any
 * data, but a failover does not need it.
 */
import type { Mount } from '../../../proto/gen/tallship/v1/Mount.ts';
import { ownerOfSlot, type Copy, type DataMount, type VolumeUser } from '../../../proto/model/index.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { copyOn, currentCopies } from '../volumes.ts';
import { pinningMountsOf } from './users.ts';

/** Whether the services that use a node's copy would get the same files on any other node. */
export function isRefillable(source: string, nodeId: string, view: View): boolean {
  const volume = view.get('VOLUME', source);
  const copy = volume && copyOn(volume, nodeId);
  // A database may be written through `mmap`, which the node does not notice in time.
  if (volume === undefined || copy?.isUnchanged !== true || volume.database !== undefined) return false;
  const mounts = volume.claims.flatMap(({ service, slot }) => {
    const user = view.byName('SERVICE', service);
    const all = user === undefined ? [] : pinningMountsOf(ownerOfSlot(user, slot), view, nodeId);
    return all.filter((one) => one.source === source);
  });
  return mounts.length > 0 && mounts.every(({ mount }) => isSent(mount));
}

/** Whether a mount's data will be refillable once the user's spec, which need not be stored yet, is running. */
export function willBeRefillable(user: VolumeUser, { source, mount }: DataMount, view: View): boolean {
  const { project } = mount;
  const volume = view.get('VOLUME', source);
  if (project === undefined || !isSent(mount) || volume?.database !== undefined || clusterVersion(view) < 6)
    return false;
  const copies = currentCopies(volume ?? { copies: [] }).filter(({ state }) => state !== 'COPY_RESERVED');
  // A new directory that is there for containers to fill is about to be written.
  if (copies.length === 0) return !project.seedOnly;
  const stored = view.byName('SERVICE', user.spec.name)?.spec.task.container.mounts ?? [];
  const isNew = stored.every((one) => one.project?.digest !== project.digest);
  // A new snapshot of the project's own directory has all that is in it.
  return copies.every(({ nodeId, isUnchanged }) => isUnchanged === true || (isNew && nodeId === project.nodeId));
}

/** Whether a mount's data would be refillable if its copies had only the deploy's files. */
export function wasChanged({ source, mount }: DataMount, view: View): boolean {
  const { copies = [] } = { ...view.get('VOLUME', source) };
  const isChanged = ({ state, isUnchanged }: Copy): boolean => state === 'COPY_PRESENT' && isUnchanged !== true;
  return isSent(mount) && clusterVersion(view) >= 6 && copies.some(isChanged);
}

/** Whether the spec says what to fill the mount with: a snapshot, or nothing if the project lacks the directory. */
function isSent({ project, createHostPath }: Mount): boolean {
  return project !== undefined && (project.digest !== '' || (project.seedOnly && createHostPath));
}
