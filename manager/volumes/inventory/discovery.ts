/**
 * Creates volume records for the anonymous volumes that nodes report: those with a database, and those that are used with a replicated
 * volume. A move, a restore or an adoption records them too. Only a database keeps its owner permanently, so no other anonymous volume pins
 * a task to a node by itself.
 */
import type { AnonymousMount } from '../../../proto/gen/tallship/v1/AnonymousMount.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { isEqual, type Copy, type Node, type Task, type Volume } from '../../../proto/model/index.ts';
import { clusterVersion, type View } from '../../store/index.ts';
import { recordOn } from '../kept/table.ts';
import { needsAnonymous } from './anonymous.ts';
import { explainExcluded, slotVolumesOn, sourcesBeside } from './data-inventory.ts';
import { explainBlocked, holdOn } from '../hold.ts';
import { entryOn } from './node-inventory.ts';
import { replicatedVolumesOf } from '../settings/labels.ts';
import { isLive } from '../tasks.ts';
import { servicesWith, type Users } from './users.ts';
import {
  copyOn,
  currentCopies,
  isStaleOn,
  newCopy,
  withCopy,
  withoutCopy,
  withoutCurrentCopies,
  type Volumes,
} from '../volumes.ts';

/**
 * When a database is discovered on a node that its slot's new task has just left, the task is sent back only if it is younger than this. An
 * older task stays on its new volumes until it is replaced.
 */
const recallMsMax = 60_000;

/** The other current anonymous volumes that are recorded for the same mount of the same slot. */
export function rivalsOf({ id, anonymous }: Volume, volumes: Volumes): Volume[] {
  if (anonymous === undefined) return [];
  const candidates = [...volumes.view.lookup('VOLUME', 'anonymous', anonymous.service), ...volumes.changes()];
  return [...new Set(candidates.map((volume) => volume.id))]
    .map((source) => volumes.get(source))
    .filter((other) => other.id !== id && other.ownerNodeId !== '' && isEqual(other.anonymous, anonymous));
}

/**
 * Creates a record for an anonymous volume in which a node reports a database. If the mount then has two volumes, the older one becomes
 * stale. If their order is unclear, both stay current.
 */
export function discoverAnonymous(source: string, volumes: Volumes): void {
  const { view } = volumes;
  const stored = volumes.get(source);
  const known = stored.anonymous === undefined || stored.wasReset ? stored.copies : currentCopies(stored);
  if (known.length > 0 || clusterVersion(view) < 3) return;
  const holders = volumes.holdersOf(source).filter(({ id }) => !isStaleOn(stored, id));
  if (discoverReplicated(source, holders, volumes)) return;
  const [found] = holders
    .map((node) => ({ node, ...entryOn(view, node, source) }))
    .filter(({ mark }) => mark?.isStale !== true)
    .toSorted((a, b) => (b.mark?.sinceMs ?? 0) - (a.mark?.sinceMs ?? 0));
  if (found?.anonymous === undefined || found.anonymous.slot === 0) return;
  const { node, anonymous, mark } = found;
  // Record nothing while the task runs on a node with an older agent, which cannot report whether the task's current volume holds a newer
  // database.
  const hosts = liveTasksOf(anonymous, view).flatMap(({ nodeId }) => view.get('NODE', nodeId) ?? []);
  if (hosts.some((host) => versionOf(host) < 3)) return;
  const volume = recordOf(source, anonymous, node, volumes);
  volumes.set(volume);
  for (const rival of rivalsOf(volume, volumes)) {
    const order =
      mark === undefined
        ? Number(runsOn(anonymous, node.id, view)) - Number(runsOn(anonymous, rival.ownerNodeId, view))
        : mark.sinceMs - sinceOf(rival, view);
    if (order !== 0) volumes.set(withoutCurrentCopies(order > 0 ? rival : volumes.get(source)));
  }
}

export function recordOf(source: string, anonymous: AnonymousMount, node: Node, volumes: Volumes): Volume {
  const { mark } = { ...entryOn(volumes.view, node, source) };
  return {
    ...withCopy(volumes.get(source), {
      ...newCopy(volumes.view, node, source),
      ...(mark && { sinceMs: mark.sinceMs }),
    }),
    anonymous,
    ownerNodeId: node.id,
    claims: [{ service: anonymous.service, slot: anonymous.slot, nodeId: node.id }],
  };
}

/**
 * Records an anonymous volume that is used with a replicated volume, and returns whether it did. A volume left from an earlier placement of
 * the slot is skipped, so that it does not compete with the current one.
 */
function discoverReplicated(source: string, holders: readonly Node[], volumes: Volumes): boolean {
  if (volumes.view.count('VOLUME_SETTINGS') === 0 || clusterVersion(volumes.view) < 4) return false;
  for (const node of holders) {
    const anonymous = replicatedMountOf(source, node, volumes);
    const volume = anonymous && recordOf(source, anonymous, node, volumes);
    if (volume === undefined || rivalsOf(volume, volumes).length > 0) continue;
    // Mark the copies on other nodes as stale. Moves before format version 4 left them behind without a record.
    const stale = holders
      .filter((other) => other !== node)
      .map((other): Copy => ({ ...newCopy(volumes.view, other, source), state: 'COPY_STALE', isSuperseded: true }));
    volumes.set(stale.reduce(withCopy, volume));
    return true;
  }
  return false;
}

/** The slot's mount of an anonymous volume, if the slot also has a replicated volume on the same node. Otherwise undefined. */
function replicatedMountOf(source: string, node: Node, volumes: Volumes): AnonymousMount | undefined {
  const { view } = volumes;
  const { serviceId = '', slot = 0, target = '' } = { ...entryOn(view, node, source)?.slotMount };
  const service = view.get('SERVICE', serviceId);
  if (service === undefined || service.removing || explainExcluded(service, source, target) !== '') return undefined;
  const anonymous = { service: service.spec.name, slot, target };
  const isHere = replicatedVolumesOf(anonymous, view).some((one) => volumes.get(one).ownerNodeId === node.id);
  return isHere ? anonymous : undefined;
}

/**
 * Removes the current copy of an anonymous volume without a database from its record, once the slot has no replicated volume on that node.
 * Stale copies stay recorded. A volume that has just arrived keeps its record until its node reports it as the slot's, because until then
 * only the record leads a task to it. `hasEnded` means that its service has just been removed. A database's copy stays recorded
 * until a user deletes it as a leftover.
 */
export function withoutObsoletePin(volume: Volume, volumes: Volumes, users: Users, hasEnded = false): Volume {
  const { id, anonymous, database, ownerNodeId } = volume;
  if (anonymous === undefined || ownerNodeId === '') return volume;
  const isDeleted = isDeletedLeftover(volume, anonymous, volumes.view);
  if (database !== undefined && !isDeleted) return volume;
  // Keep the record if a service mounts the volume by its generated name, because that service is tied to it as to any named volume.
  if (users.sharing(id).length > 0) return volume;
  const isHeld = (holdOn(id, volumes.view) ?? explainBlocked(id, ownerNodeId, volumes.view)) !== undefined;
  if (isHeld || (!hasEnded && !isDeleted && needsRecord(volume, anonymous, volumes))) return volume;
  return { ...currentCopies(volume).reduce((rest, copy) => withoutCopy(rest, copy), volume), wasReset: false };
}

function isDeletedLeftover({ id, ownerNodeId }: Volume, anonymous: AnonymousMount, view: View): boolean {
  const [node, service] = [view.get('NODE', ownerNodeId), view.byName('SERVICE', anonymous.service)];
  if (node === undefined || service === undefined) return false;
  const isUnmounted =
    !needsAnonymous(service.spec, anonymous.target) || recordOn(view, node, id)?.form === 'KEPT_UNMOUNTED';
  return entryOn(view, node, id)?.state === 'STORAGE_REMOVED' && isUnmounted;
}

function needsRecord(volume: Volume, anonymous: AnonymousMount, volumes: Volumes): boolean {
  const { id, ownerNodeId } = volume;
  const node = volumes.view.get('NODE', ownerNodeId);
  // If the owner node was removed, there is no report to check. Keep the record for as long as the slot's named data waits for that node.
  if (node === undefined)
    return sourcesBeside(anonymous, volumes.view).some((source) => volumes.get(source).ownerNodeId === ownerNodeId);
  const { slotMount, mark } = { ...entryOn(volumes.view, node, id) };
  // Keep the record until the node reports that it has stored the copy's current mark, the note on its disk that says whether the copy is
  // current. An earlier mark that calls the copy stale may still be in transit, and only the current mark overrides it.
  if (slotMount === undefined || mark === undefined || mark.sinceMs !== copyOn(volume, node.id)?.sinceMs) return true;
  return replicatedMountOf(id, node, volumes) !== undefined || hasStandbysBeside(anonymous, node, volumes);
}

/**
 * Whether the slot has a named volume on this node with standby copies. Standbys outlast the replication label while the owner is lost, and
 * a promotion must then include the anonymous volume.
 */
function hasStandbysBeside(anonymous: AnonymousMount, node: Node, volumes: Volumes): boolean {
  const service = volumes.view.byName('SERVICE', anonymous.service);
  if (service === undefined || service.removing) return false;
  return sourcesBeside(anonymous, volumes.view).some(
    (source) =>
      volumes.get(source).ownerNodeId === node.id &&
      (volumes.view.get('REPLICATION', source)?.standbys.length ?? 0) > 0,
  );
}

/** The anonymous volumes that are used with this volume, and that therefore need a record while it is replicated. */
export function anonymousBeside(source: string, volumes: Volumes): string[] {
  const { view } = volumes;
  if (view.count('VOLUME_SETTINGS') + view.count('REPLICATION') === 0) return [];
  const { claims, ownerNodeId } = volumes.get(source);
  return [...new Set(claims.map(({ service }) => service))]
    .flatMap((name) => servicesWith(name, view))
    .flatMap((user) => [
      ...slotVolumesOn(ownerNodeId, user, view).map((one) => one.source),
      ...view.lookup('VOLUME', 'anonymous', user.spec.name).map(({ id }) => id),
    ]);
}

/** Since when the owner's copy has been current. A volume that is in use and has no timestamp yet counts as the newest. */
function sinceOf({ copies, ownerNodeId, anonymous }: Volume, view: View): number {
  const sinceMs = copies.find(({ nodeId }) => nodeId === ownerNodeId)?.sinceMs;
  return sinceMs ?? (anonymous !== undefined && runsOn(anonymous, ownerNodeId, view) ? Infinity : 0);
}

/**
 * The tasks that have just been placed on another node than their slot's anonymous database, because that database was discovered only when
 * its container stopped.
 */
export function strayTasks(volumes: Volumes, nowMs: number): Task[] {
  const { view } = volumes;
  return volumes.changes().flatMap(({ id, anonymous, ownerNodeId }) => {
    if (anonymous === undefined || ownerNodeId === '' || view.get('VOLUME', id)?.ownerNodeId) return [];
    return liveTasksOf(anonymous, view).filter(
      ({ nodeId, createdAtMs }) => nodeId !== '' && nodeId !== ownerNodeId && nowMs - createdAtMs < recallMsMax,
    );
  });
}

function runsOn(anonymous: AnonymousMount, nodeId: string, view: View): boolean {
  return liveTasksOf(anonymous, view).some((task) => task.nodeId === nodeId);
}

function liveTasksOf({ service, slot }: AnonymousMount, view: View): Task[] {
  return view.tasksOfSlot(view.byName('SERVICE', service)?.id ?? '', { slot, nodeId: '' }).filter(isLive);
}
