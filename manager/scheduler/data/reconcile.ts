import { compareTaskStates, isFinal, type Service, type Task } from '../../../proto/model/index.ts';
import type { Copy, View, VolumeLocation } from '../../store/index.ts';
import { pinsNothing, stateOn, successorOf } from './inventory.ts';
import { currentTasks, isLive } from './joins.ts';
import { copyOn, discardCopy, emptyLocation, withCopy, withoutCopy, type Locations } from './locations.ts';
import { isSingle, mountsOfTask } from './users.ts';

/** Records the data of tasks that were placed without a claim: by an older leader, or while the data was disposable. */
export function adoptTasks(services: readonly Service[], locations: Locations): void {
  const { view } = locations;
  const found = services
    .filter(({ spec, previousSpec }) => [spec, previousSpec].some((one) => one?.task.container.mounts.length))
    .flatMap((service) =>
      currentTasks(view.tasksOfService(service.id).filter(mayHaveWritten)).map((task) => ({ task, service })),
    );
  // The first claim makes its copy the primary one.
  const rankOf = ({ task, service }: (typeof found)[number]): number =>
    (task.slot === 0 ? 4 : 0) + (isLive(task) ? 0 : 2) + (isSingle(service) ? 0 : 1);
  for (const { task, service } of found.toSorted((a, b) => rankOf(a) - rankOf(b) || a.task.slot - b.task.slot)) {
    adoptTask(task, service, locations);
  }
}

function mayHaveWritten(task: Task): boolean {
  const { state, goodSinceMs, exitCode } = task.status;
  return isLive(task) ? compareTaskStates(state, 'ASSIGNED') >= 0 : goodSinceMs > 0 || exitCode !== undefined;
}

function adoptTask(task: Task, service: Service, locations: Locations): void {
  const node = locations.view.get('NODE', task.nodeId);
  if (node === undefined) return;
  for (const mount of mountsOfTask(task, locations.view)) {
    const location = locations.get(mount.source);
    if (copyOn(location, node.id)?.state === 'stale') continue;
    const isClaimed = location.claims.some((claim) => claim.service === task.serviceName && claim.slot === task.slot);
    const isDecided = isClaimed || location.wasReset || (isSingle(service) && location.primary !== '');
    // Where a task runs now outweighs the record. Where one ran earlier only fills a gap.
    if (isLive(task) ? !isClaimed || node.status.state === 'READY' : !isDecided) locations.claim(task, mount, node);
  }
}

/** Updates a record from what the nodes report. */
export function reconcile(source: string, locations: Locations): void {
  const { view } = locations;
  let location = locations.get(source);
  for (const copy of location.copies) location = followRejoin(location, copy, view);
  for (const copy of location.copies) location = reconcileCopy(location, copy, view);
  const isGone = location.copies.length === 0 && !(location.wasReset && locations.holdersOf(source).length > 0);
  locations.set(isGone ? emptyLocation(source) : location);
}

function followRejoin(location: VolumeLocation, copy: Copy, view: View): VolumeLocation {
  const successor = successorOf(view, copy.nodeId, copy.hostname);
  if (successor === undefined) return location;
  const moved = copyOn(location, successor.id) ?? { ...copy, nodeId: successor.id };
  return withCopy(withoutCopy(location, copy, successor.id), moved);
}

function reconcileCopy(location: VolumeLocation, copy: Copy, view: View): VolumeLocation {
  const node = view.get('NODE', copy.nodeId);
  if (node === undefined) {
    const isOnlyGlobal = copy.isGlobal && !location.claims.some(({ nodeId }) => nodeId === copy.nodeId);
    return isOnlyGlobal && copy.state !== 'stale' ? withoutCopy(location, copy) : location;
  }
  if (node.status.state !== 'READY') return location;
  const state = stateOn(node, location.source);
  if (pinsNothing(state)) return withoutCopy(location, copy);
  if (copy.state === 'stale') {
    return state === 'STORAGE_ABSENT' || state === 'STORAGE_REMOVED' ? withoutCopy(location, copy) : location;
  }
  const { hostname, storage } = node.description;
  if (state === 'STORAGE_USED') return withCopy(location, { ...copy, hostname, state: 'present' });
  if (copy.state === 'present') return state === 'STORAGE_REMOVED' ? discardCopy(location, copy) : location;
  // An agent reports new data before the status of the task that created it, so its silence means that there is none.
  const isUnused = copy.state === 'reserved' ? storage !== undefined : state !== undefined && state !== 'STORAGE_FOUND';
  return isUnused && tasksUsing(location.source, node.id, view).length === 0 ? withoutCopy(location, copy) : location;
}

/** Tasks that were assigned to the node, have not ended, and mount the source. */
export function tasksUsing(source: string, nodeId: string, view: View): Task[] {
  return view
    .tasksOfNode(nodeId)
    .filter(({ status }) => compareTaskStates(status.state, 'ASSIGNED') >= 0 && !isFinal(status.state))
    .filter((task) => mountsOfTask(task, view).some((mount) => mount.source === source));
}
