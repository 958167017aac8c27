/**
 * Lists the volumes and directories that a service writes to. All of them count as data to protect, unless the user has excluded them or
 * the cluster does not manage their storage.
 */
import { command } from '../../../proto/base/text/command-line.ts';
import type { AnonymousMount } from '../../../proto/gen/tallship/v1/AnonymousMount.ts';
import type { MoveMember } from '../../../proto/gen/tallship/v1/MoveMember.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import {
  defaultOptions,
  isGlobal,
  mountsOf,
  normalizeSource,
  optionsOf,
  ownerOfSlot,
} from '../../../proto/model/index.ts';
import type { Node, Service, Task, Volume, VolumeUser } from '../../../proto/model/index.ts';
import { storageOf, type View } from '../../store/index.ts';
import { mountsAnonymous, needsAnonymous } from './anonymous.ts';
import { entryOn } from './node-inventory.ts';
import { hasNewerElsewhere } from './slot-holders.ts';
import { newestFirst } from '../tasks.ts';
import { mountsOfTask, pinningMountsOf, servicesWith, slotsOf } from './users.ts';
import { isStaleOn } from '../volumes.ts';

export interface DataEntry {
  readonly source: string;
  readonly target: string;
  readonly slot: number;
  /** The service, slot and target of the mount, if the source is an anonymous volume. */
  readonly anonymous?: AnonymousMount;
  /**
   * For an anonymous volume that has no record, and so ties no task to a node: the node that has it. Only that node's inventory lists it.
   */
  readonly nodeId?: string;
  /** Why the cluster neither backs up nor replicates this data. Empty if the data is protected. */
  readonly exclusion: string;
}

const disposable = 'it is disposable';
const leftBehind = 'its task has moved to another node';
const slotEntries = new WeakMap<readonly StorageEntry[], ReadonlyMap<string, readonly StorageEntry[]>>();

/**
 * The data of a service: the mounts of each slot, and the anonymous volumes that only the nodes' inventories list. A tmpfs, a network file
 * system or a system path is not included.
 */
export function dataOf(service: Service, view: View): DataEntry[] {
  const slots = isGlobal(service.spec.mode) ? [0] : [...new Set([1, ...slotsOf(service, view)])];
  const recorded = slots.flatMap((slot) => dataOfSlot(service, slot, view));
  const sources = new Set(recorded.map(({ source }) => source));
  const others = view.list('NODE').flatMap(({ id: nodeId }) =>
    slotVolumesOn(nodeId, service, view).flatMap(({ source, slotMount, database }) => {
      if (slotMount === undefined || sources.has(source) || isStaleOn(view.get('VOLUME', source), nodeId)) return [];
      const { slot, target } = slotMount;
      const anonymous = { service: service.spec.name, slot, target };
      const exclusion = explainExcluded(service, source, target) || explainUnused(slot, nodeId, service, view);
      // Omit a database that this service does not use, instead of listing it as excluded. Databases are kept and backed up even if no
      // service uses them.
      const isLeftOver = database !== undefined && exclusion !== '' && exclusion !== disposable;
      return isLeftOver ? [] : { source, target, slot, anonymous, nodeId, exclusion };
    }),
  );
  const listed = [...recorded, ...others];
  return [
    ...listed,
    ...unmountedOf(service, listed, view).filter(({ source }) => !view.get('VOLUME', source)?.database),
  ];
}

/** Like `dataOf`, but also lists the databases that the cluster keeps for the service although no slot mounts them. */
export function keptDataOf(service: Service, view: View): DataEntry[] {
  const entries = dataOf(service, view);
  return [...entries, ...unmountedOf(service, entries, view)];
}

/** The recorded anonymous volumes that are not listed yet, such as that of a replica that was scaled away before a failover. */
function unmountedOf(service: Service, listed: readonly DataEntry[], view: View): DataEntry[] {
  return view.lookup('VOLUME', 'anonymous', service.spec.name).flatMap(({ id: source, anonymous, ownerNodeId }) => {
    if (anonymous === undefined || ownerNodeId === '' || listed.some((entry) => entry.source === source)) return [];
    const { slot, target } = anonymous;
    const exclusion = explainExcluded(service, source, target) || explainUnused(slot, ownerNodeId, service, view);
    return { source, target, slot, anonymous, exclusion };
  });
}

/**
 * The data entries of one slot that can have a volume record, even if the slot was scaled away. If `nodeId` is given, that node's report
 * decides which project files count as written.
 */
export function dataOfSlot(user: VolumeUser, slot: number, view: View, nodeId = ''): DataEntry[] {
  const owner = ownerOfSlot(user, slot);
  const pinning = new Set(pinningMountsOf(owner, view, nodeId).map(({ source }) => source));
  return pinningMountsOf({ ...owner, options: defaultOptions }, view, nodeId).map(({ source, mount }) => {
    const { anonymous } = { ...view.get('VOLUME', source) };
    const exclusion = pinning.has(source) ? '' : disposable;
    return { source, target: normalizeSource(mount.target), slot, exclusion, ...(anonymous && { anonymous }) };
  });
}

/**
 * The named volumes and directories that an anonymous volume is used with: those of its slot, and of the services that must run on the same
 * node.
 */
export function sourcesBeside({ service, slot }: AnonymousMount, view: View): string[] {
  return servicesWith(service, view).flatMap((user) => mountsOf(user, slot).map(({ source }) => source));
}

/**
 * The anonymous volumes that the node keeps for the slots, and that have no record that ties a task to the node. Includes those that are
 * excluded from backups and replication.
 */
export function unpinnedDataOf(slots: readonly MoveMember[], nodeId: string, view: View): DataEntry[] {
  return slots.flatMap(({ serviceId, slot }) => {
    const service = view.get('SERVICE', serviceId);
    const entries = service === undefined ? [] : dataOf(service, view);
    return entries.filter((entry) => entry.nodeId === nodeId && entry.slot === slot);
  });
}

/** The anonymous volumes that are kept for a while after the service is removed, including stale and unused ones. */
export function keptAnonymousOf(service: Service, view: View): [string, AnonymousMount][] {
  const recorded = view.lookup('VOLUME', 'anonymous', service.spec.name).filter(({ database }) => !database);
  return [
    ...recorded.map(({ id, anonymous }) => ({ source: id, anonymous, exclusion: '' })),
    ...(optionsOf(service).oneOff ? [] : dataOf(service, view)),
  ].flatMap(({ source, anonymous, exclusion }) =>
    anonymous === undefined || exclusion === disposable ? [] : [[source, anonymous]],
  );
}

/** Whether the node has a stale copy of an anonymous volume without a database. Such a copy is deleted with its service. */
export function goesWithService(volume: Volume, node: Node, view: View): boolean {
  const database = volume.database ?? entryOn(view, node, volume.id)?.database;
  return volume.anonymous !== undefined && database === undefined && isStaleOn(volume, node.id);
}

/** The anonymous volumes with data that the service's tasks have left on their former nodes. */
export function leftDataOf(service: Service, view: View): (DataEntry & { readonly node: Node })[] {
  return dataOf(service, view).flatMap((entry) => {
    const node = entry.exclusion === leftBehind ? view.get('NODE', entry.nodeId ?? '') : undefined;
    return node && entryOn(view, node, entry.source)?.state === 'STORAGE_USED' ? { ...entry, node } : [];
  });
}

export function hasData(entries: readonly DataEntry[], source: string): boolean {
  return entries.some((entry) => entry.source === source && entry.exclusion === '');
}

/** Why the spec keeps an anonymous volume out of backups and replication, on whichever node it is; empty if it does not. */
export function explainExcluded(service: Service, source: string, target: string): string {
  const { spec } = service;
  if (disposesOf(spec, [source, target])) return disposable;
  if (isGlobal(spec.mode)) return 'it is an anonymous volume of a global service; give it a name';
  if (optionsOf(service).oneOff) return 'it belongs to a one-off command';
  if (!mountsAnonymous(spec.task, target)) return `the service now mounts something else at ${target}`;
  return needsAnonymous(spec, target) ? '' : `the service no longer keeps its data at ${target}`;
}

/**
 * Whether the spec's labels make a mount disposable. `names` are the names that a label may use for the mount: its source and its target.
 */
export function disposesOf(spec: ServiceSpec, names: readonly string[]): boolean {
  const { disposable, disposableMounts } = optionsOf(spec);
  return disposable || names.some((name) => disposableMounts.includes(name));
}

/** The anonymous volumes that a node keeps for the service's slots. */
export function slotVolumesOn(nodeId: string, { id }: VolumeUser, view: View): readonly StorageEntry[] {
  const node = view.get('NODE', nodeId);
  if (node === undefined) return [];
  const { entries } = storageOf(view, node);
  const byService = slotEntries.get(entries) ?? Map.groupBy(entries, ({ slotMount }) => slotMount?.serviceId ?? '');
  slotEntries.set(entries, byService);
  return byService.get(id) ?? [];
}

/** Whether the task mounts the source, which may be an anonymous volume without a record. */
export function usesSource(task: Task, source: string, view: View): boolean {
  const node = view.get('NODE', task.nodeId);
  const mount = node && entryOn(view, node, source)?.slotMount;
  // Check that the task's spec still uses the anonymous volume, because a slot keeps that volume even after another mount takes its target.
  const isOfSlot = mount?.serviceId === task.serviceId && mount.slot === task.slot;
  if (isOfSlot && needsAnonymous({ task: task.spec }, mount.target)) return true;
  return mountsOfTask(task, view).some((one) => one.source === source);
}

function tasksOf({ id }: Service, slot: number, view: View): Task[] {
  return view.tasksOfSlot(id, { slot, nodeId: '' }).filter(({ desiredState }) => desiredState !== 'REMOVE');
}

/** Whether the slot has no task, although its service runs. */
export function isScaledAway(service: Service, slot: number, view: View): boolean {
  return service.spec.replicas > 0 && !service.stopped && tasksOf(service, slot, view).length === 0;
}

function explainUnused(slot: number, nodeId: string, service: Service, view: View): string {
  const hasLeft = (id: string): boolean => hasNewerElsewhere(view, { serviceId: service.id, slot }, id);
  if (hasLeft(nodeId)) return leftBehind;
  if (isScaledAway(service, slot, view)) {
    const scale = command('service', 'scale', `${service.spec.name}=${Math.max(slot, service.spec.replicas + 1)}`);
    return `its replica was scaled away; ${scale} uses it again`;
  }
  const [latest] = newestFirst(tasksOf(service, slot, view).filter((one) => one.nodeId !== '' && !hasLeft(one.nodeId)));
  // To find the slot's node, prefer the node that the volume records tie the slot to over that of its latest task, because a move updates
  // those records even while the slot has no task.
  const homeId = claimedNodeOf(service, slot, view) ?? latest?.nodeId ?? nodeId;
  return homeId === nodeId ? '' : leftBehind;
}

function claimedNodeOf(service: Service, slot: number, view: View): string | undefined {
  return pinningMountsOf(ownerOfSlot(service, slot), view)
    .flatMap(({ source }) => view.get('VOLUME', source)?.claims ?? [])
    .find((claim) => claim.service === service.spec.name && claim.slot === slot && claim.nodeId !== '')?.nodeId;
}
