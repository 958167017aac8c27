import {
  ancestorsOf,
  compareTaskStates,
  isBindSource,
  mountsOf,
  type Copy,
  type Service,
  type Task,
  type Volume,
  type VolumeUser,
} from '../../proto/model/index.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { withoutNewerFields } from '../../proto/gate/marks.ts';
import { isHeldByImport } from '../../proto/model/stacks/image-hold.ts';
import { clusterVersion, type View } from '../store/index.ts';
import { usesSource } from './inventory/data-inventory.ts';
import { discoverAnonymous, withoutObsoletePin } from './inventory/discovery.ts';
import { entryOn, pinsNothing, reportsGone, stateOn, successorOf } from './inventory/node-inventory.ts';
import { currentTasks, isLive, unfinishedTasks } from './tasks.ts';
import { copyOn, currentCopies, discardCopy, emptyVolume, withCopy, withoutCopy, type Volumes } from './volumes.ts';
import type { DataContext } from './placement/pin.ts';
import { needsOneCopy } from './placement/sharing.ts';
import { isSingle, mountsOfTask, slotsOf } from './inventory/users.ts';
import { verify } from './recovery/restored-records.ts';

/** Records which copies are used by tasks that were placed without such a record: by an older leader, or while the data was disposable. */
export function adoptTasks(services: readonly Service[], volumes: Volumes): void {
  const { view } = volumes;
  const found = services
    .filter(({ spec, previousSpec }) => [spec, previousSpec].some((one) => one?.task.container.mounts.length))
    .flatMap((service) =>
      currentTasks(view.tasksOfService(service.id).filter(mayHaveWritten)).map((task) => ({ task, service })),
    );
  // Order the tasks by priority, because the node of the first task that is recorded for a volume becomes the volume's owner.
  const rankOf = ({ task, service }: (typeof found)[number]): number =>
    (task.slot === 0 ? 4 : 0) + (isLive(task) ? 0 : 2) + (isSingle(service) ? 0 : 1);
  for (const { task, service } of found.toSorted((a, b) => rankOf(a) - rankOf(b) || a.task.slot - b.task.slot)) {
    adoptTask(task, service, volumes);
  }
}

function mayHaveWritten(task: Task): boolean {
  const { state, goodSinceMs, exitCode } = task.status;
  return isLive(task) ? compareTaskStates(state, 'ASSIGNED') >= 0 : goodSinceMs > 0 || exitCode !== undefined;
}

function adoptTask(task: Task, service: Service, volumes: Volumes): void {
  const node = volumes.view.get('NODE', task.nodeId);
  if (node === undefined) return;
  for (const mount of mountsOfTask(task, volumes.view)) {
    const volume = volumes.get(mount.source);
    if (copyOn(volume, node.id)?.state === 'COPY_STALE') continue;
    // Skip a task that started on another node before the anonymous database was discovered, because it has a volume of its own.
    if (volume.anonymous !== undefined && copyOn(volume, node.id) === undefined) continue;
    // Skip unverified or stale data, because the task may come from a restored cluster snapshot.
    if (volume.isUnverified || entryOn(volumes.view, node, mount.source)?.mark?.isStale === true) continue;
    const isClaimed = volume.claims.some((claim) => claim.service === task.serviceName && claim.slot === task.slot);
    const isDecided = isClaimed || volume.wasReset || (isSingle(service) && volume.ownerNodeId !== '');
    // A running task overrides the stored claim, which ties its slot to a copy. A task that has ended counts only if nothing else decides
    // which copy the slot uses.
    if (isLive(task) ? !isClaimed || node.status.state === 'READY' : !isDecided) volumes.claim(task, mount, node);
  }
}

/** Updates a volume from what the nodes report. */
export function reconcile(source: string, context: DataContext): void {
  const { volumes } = context;
  const { view } = volumes;
  discoverAnonymous(source, volumes);
  let volume = volumes.get(source);
  for (const copy of volume.copies) volume = followRejoin(volume, copy, view);
  volume = verify(volume, volumes);
  if (volume.isUnverified) return volumes.set(volume);
  for (const copy of volume.copies) volume = reconcileCopy(volume, copy, context);
  volume = withoutObsoletePin(withDatabase(withImages(volume, view), context), volumes, context.users);
  const isGone = volume.copies.length === 0 && !(volume.wasReset && volumes.holdersOf(source).length > 0);
  volumes.set(isGone ? emptyVolume(source) : volume);
}

/**
 * Stores each service's image with its digest in the volume's claims, the entries that tie the service's slots to copies. A claim outlives
 * its service, so a service that holds its image can return to it after `stack rm` or `compose down`.
 */
function withImages(volume: Volume, view: View): Volume {
  if (clusterVersion(view) < 4) return volume;
  const claims = volume.claims.map(({ image: last, isHeldByImport: wasHeld, ...claim }) => {
    const spec = view.byName('SERVICE', claim.service)?.spec;
    const image = spec?.task.container.image ?? last;
    if (!image?.includes('@')) return claim;
    if (!(spec ? isHeldByImport(spec) : wasHeld)) return { ...claim, image };
    // Leave out what the store would drop, because this loop writes a volume again until the stored one is the same.
    return withoutNewerFields('Claim', { ...claim, image, isHeldByImport: true }, clusterVersion(view));
  });
  return { ...volume, claims };
}

/**
 * Updates the volume's database kind and stack. A volume stays a database until its last current copy is gone. After a `forget`, a server
 * database also stays one while a service still mounts it.
 */
function withDatabase(
  { database: known, stack: last, ...volume }: Volume,
  { users, volumes: { view } }: DataContext,
): Volume {
  const current = currentCopies(volume);
  if (clusterVersion(view) < 3) return volume;
  if (current.length === 0 && (known !== 'DATABASE_SERVER' || users.sharing(volume.id).length === 0)) return volume;
  const nodes = current.flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? []);
  const kinds = [known, ...nodes.map((node) => entryOn(view, node, volume.id)?.database)];
  const database = kinds.includes('DATABASE_SERVER') ? 'DATABASE_SERVER' : kinds.find(Boolean);
  if (database === undefined) return volume;
  const stacks = volume.claims.map(({ service }) => view.byName('SERVICE', service)?.spec.labels[stackLabel]);
  const stack = stacks.find(Boolean) ?? last;
  return { ...volume, database, ...(stack !== undefined && { stack }) };
}

/**
 * Whether an existing service would start on this copy. If so, deleting the data leaves the copy in the record, and only `volume forget`
 * gives it up.
 */
function isNeeded(volume: Volume, { nodeId, isGlobal }: Copy, { users, volumes }: DataContext): boolean {
  const { id, anonymous, database, ownerNodeId, claims } = volume;
  // A host directory without a database is not needed once it has disappeared, because it is assumed to have been in /tmp or on a tmpfs.
  if (isBindSource(id) && database === undefined) return false;
  if (ownerNodeId === nodeId && users.sharing(id).length > 0) return true;
  const mounts = (user: VolumeUser, slot: number): boolean => mountsOf(user, slot).some(({ source }) => source === id);
  if (isGlobal && volumes.view.lookup('SERVICE', 'global').some((one) => !one.removing && mounts(one, 0))) return true;
  return claims.some((claim) => {
    const user = claim.nodeId === nodeId ? users.get(claim.service) : undefined;
    if (user === undefined) return false;
    if (user.spec.replicas > 0 && !slotsOf(user, volumes.view).includes(claim.slot)) return false;
    return anonymous !== undefined || mounts(user, claim.slot);
  });
}

function followRejoin(volume: Volume, copy: Copy, view: View): Volume {
  const successor = successorOf(view, copy.nodeId, copy.hostname);
  if (successor === undefined) return volume;
  const moved = copyOn(volume, successor.id) ?? { ...copy, nodeId: successor.id };
  return withCopy(withoutCopy(volume, copy, successor.id), moved);
}

function reconcileCopy(volume: Volume, copy: Copy, context: DataContext): Volume {
  const { view } = context.volumes;
  const node = view.get('NODE', copy.nodeId);
  if (node === undefined) {
    const isOnlyGlobal = copy.isGlobal && !volume.claims.some(({ nodeId }) => nodeId === copy.nodeId);
    return isOnlyGlobal && copy.state !== 'COPY_STALE' ? withoutCopy(volume, copy) : volume;
  }
  if (node.status.state !== 'READY') return volume;
  const state = stateOn(view, node, volume.id);
  if (pinsNothing(state)) return withoutCopy(volume, copy);
  if (copy.state === 'COPY_STALE') return reportsGone(view, node.id, volume.id) ? withoutCopy(volume, copy) : volume;
  const { hostname, storage } = node.description;
  if (state === 'STORAGE_USED') {
    const { isUnchanged: _, ...rest } = copy;
    const isUnchanged = clusterVersion(view) >= 6 && entryOn(view, node, volume.id)?.isUnchanged === true;
    return withCopy(volume, { ...rest, hostname, state: 'COPY_PRESENT', ...(isUnchanged && { isUnchanged }) });
  }
  if (copy.state === 'COPY_PRESENT') {
    return state === 'STORAGE_REMOVED' && !isNeeded(volume, copy, context) ? discardCopy(volume, copy) : volume;
  }
  // An agent reports new data before the status of the task that created it, so a reserved copy that it has not reported holds no data.
  const isUnused =
    copy.state === 'COPY_RESERVED' ? storage !== undefined : state !== undefined && state !== 'STORAGE_FOUND';
  return isUnused && tasksUsing(volume.id, node.id, view).length === 0 ? withoutCopy(volume, copy) : volume;
}

/**
 * Derives a volume's access mode from the services whose slots are tied to its copies. While none of them mounts the volume, the stored
 * mode stays.
 */
export function updateAccessMode(source: string, { volumes, users }: DataContext): void {
  const volume = volumes.get(source);
  const slots = new Map(volume.claims.map(({ service, slot }) => [service, slot]));
  const needs = [...slots].flatMap(([name, slot]) => {
    const user = users.get(name);
    const mount = user && mountsOf(user, slot).find((one) => one.source === source);
    return mount === undefined || user === undefined ? [] : [needsOneCopy(user, mount, { volumes, users })];
  });
  if (needs.length === 0 && !volume.copies.some(({ isGlobal }) => isGlobal)) return;
  volumes.set({ ...volume, accessMode: needs.includes(true) ? 'ACCESS_SINGLE_COPY' : 'ACCESS_COPY_PER_NODE' });
}

/**
 * The volumes and directories whose access mode can depend on these services: those that they mount, and the directories above and below
 * those.
 */
export function sourcesNear(users: readonly VolumeUser[], volumes: Volumes): string[] {
  return users
    .flatMap((user) => mountsOf(user, 1))
    .flatMap(({ source }) => [
      source,
      ...ancestorsOf(source),
      ...volumes.startingWith(`${source}/`).map(({ id }) => id),
    ]);
}

/** Tasks that were assigned to the node, have not ended, and mount the source. */
export function tasksUsing(source: string, nodeId: string, view: View): Task[] {
  return unfinishedTasks(nodeId, view).filter((task) => usesSource(task, source, view));
}
