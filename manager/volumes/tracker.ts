import { isSpecChanged } from '../../proto/model/services/up-to-date.ts';
import type { StorageEntry } from '../../proto/gen/tallship/v1/StorageEntry.ts';
import {
  dataMountsOf,
  isBindSource,
  isEqual,
  isFinal,
  type Node,
  type Replication,
  type Service,
  type Task,
  type VolumeUser,
} from '../../proto/model/index.ts';
import { embeddedStorageOf, type StorageContent } from '../legacy/node-storage.ts';
import {
  entriesBySource,
  clusterVersion,
  putStorageRequest,
  storageOf,
  type ChangeEvent,
  type DataPass,
  type DataRules,
  type View,
  type Write,
} from '../store/index.ts';
import { anonymousBeside, strayTasks } from './inventory/discovery.ts';
import { pendingMarks, stampCopies } from './recovery/marks.ts';
import type { DataContext } from './placement/pin.ts';
import { adoptTasks, reconcile, sourcesNear, updateAccessMode } from './reconcile.ts';
import { StorageRequests } from './placement/storage-requests.ts';
import { LeftVolumes } from './placement/left-volumes.ts';
import { placementOf } from './placement/placement.ts';
import { expectedUser, isObsolete } from './placement/upcoming-services.ts';
import { Users } from './inventory/users.ts';
import { supersededTasks } from './recovery/restored-records.ts';
import { recordStacks } from './stack-ownership.ts';
import { isLive } from './tasks.ts';
import { Volumes } from './volumes.ts';

export function trackVolumes(view: View): DataRules {
  return new VolumeTracker(view);
}

/** Notes which volumes need attention, and updates them at the start of the next scheduling pass. */
class VolumeTracker implements DataRules {
  readonly #users = new Users();
  readonly #requests = new StorageRequests();
  readonly #left = new LeftVolumes();
  readonly #dirtyServices = new Set<string>();
  readonly #dirtySources = new Set<string>();
  /** Nodes whose state or identity has changed. */
  readonly #dirtyNodes = new Set<string>();
  /** The volumes and host paths that have changed in each node's inventory, by node ID. */
  readonly #changedEntries = new Map<string, string[]>();
  #version: number;

  constructor(view: View) {
    this.#version = clusterVersion(view);
    for (const service of view.list('SERVICE')) this.#observeService(service, undefined);
    for (const { id } of view.list('UPCOMING_SERVICE')) this.#dirtyServices.add(id);
    for (const { id } of view.list('VOLUME')) this.#dirtySources.add(id);
    for (const { id } of view.list('NODE_STORAGE')) this.#dirtyNodes.add(id);
  }

  observe(event: ChangeEvent): boolean {
    const { kind, object, previous } = event;
    const isRemoved = event.action === 'removed';
    if (kind === 'TASK') return this.#observeTask(object, previous, isRemoved);
    if (kind === 'SERVICE') return this.#observeService(object, previous);
    if (kind === 'REPLICATION') return this.#observeReplication(object, previous);
    if (kind === 'VOLUME' && !isRemoved) this.#left.volumeChanged(object, previous);
    if (kind === 'NODE') this.#observeNode(object, isRemoved ? undefined : previous);
    else if (kind === 'NODE_STORAGE') this.#observeStorage(object.id, object, isRemoved ? undefined : previous);
    else if (kind === 'VOLUME' || kind === 'VOLUME_SETTINGS') this.#dirtySources.add(object.id);
    else if (kind === 'UPCOMING_SERVICE') this.#dirtyServices.add(object.id);
    else if (kind === 'RESTORE') for (const { data } of object.status.items) this.#dirtySources.add(data.source);
    else if (kind === 'VOLUME_MOVE') for (const source of object.sources) this.#dirtySources.add(source);
    else return kind === 'CLUSTER' && object.formatVersion !== previous?.formatVersion;
    return true;
  }

  begin(view: View, nowMs: number): DataPass {
    const volumes = new Volumes(view);
    const context: DataContext = {
      volumes,
      users: this.#users,
      probe: (...request) => this.#requests.probe(...request),
    };
    const writes = [...this.#followNodes(view), ...this.#left.takeWrites(volumes)];
    for (const upcoming of view.list('UPCOMING_SERVICE').filter((one) => isObsolete(one, view, nowMs))) {
      const { id } = upcoming;
      this.#dirtyServices.add(id);
      writes.push((tx) => tx.get('UPCOMING_SERVICE', id) === upcoming && tx.remove('UPCOMING_SERVICE', id));
    }
    const names = [...this.#dirtyServices];
    const before = this.#withJoined(names);
    for (const name of names) this.#users.set(name, expectedUser(name, view, nowMs));
    const services = names.flatMap((name) => view.byName('SERVICE', name) ?? []);
    adoptTasks(services, volumes);
    for (const { id } of volumes.changes()) this.#dirtySources.add(id);
    const near = [...new Set([...before, ...services, ...this.#withJoined(names)])];
    const anonymous = [...names, ...near.map(({ spec }) => spec.name)].flatMap((name) =>
      view.lookup('VOLUME', 'anonymous', name).map(({ id }) => id),
    );
    const changed = [...this.#dirtySources, ...anonymous, ...sourcesNear(near, volumes)];
    const examined = [...new Set([...changed, ...changed.flatMap((source) => anonymousBeside(source, volumes))])];
    for (const source of examined) reconcile(source, context);
    this.#requests.releaseAnonymous(context);
    this.#dirtyServices.clear();
    this.#dirtySources.clear();
    return { ...placementOf(context), finish: () => [...this.#finish(context, examined, nowMs), ...writes] };
  }

  #withJoined(names: readonly string[]): VolumeUser[] {
    const users = names.flatMap((name) => this.#users.get(name) ?? []);
    return users.flatMap((user) => [user, ...this.#users.groupOf(user, () => false)]);
  }

  #finish(context: DataContext, examined: readonly string[], nowMs: number): Write[] {
    const { volumes } = context;
    for (const source of new Set([...examined, ...volumes.changes().map(({ id }) => id)])) {
      updateAccessMode(source, context);
      recordStacks(source, volumes);
      stampCopies(source, volumes, nowMs);
      this.#requests.setMarks(source, pendingMarks(source, volumes.view));
    }
    const writes: Write[] = volumes.changes().map((volume) => (tx) => volumes.write(tx, volume));
    for (const { id } of [...supersededTasks(volumes), ...strayTasks(volumes, nowMs)])
      writes.push((tx) => tx.patch('TASK', id, { leaving: true }));
    for (const { nodeId, storageRequest } of this.#requests.takeChanges(context)) {
      writes.push((tx) => putStorageRequest(tx, nodeId, storageRequest));
    }
    return writes;
  }

  /**
   * Marks the volumes and services that the changed nodes affect as dirty. Returns the writes that remove the storage reports of removed
   * nodes.
   */
  #followNodes(view: View): Write[] {
    const sourcesOn = (nodeId: string): string[] => view.lookup('VOLUME', 'node', nodeId).map(({ id }) => id);
    if (this.#version !== clusterVersion(view)) {
      // Review everything when the cluster's format version changes, because there may be new fields to fill in, even for volumes whose
      // node was removed.
      for (const { id } of view.list('NODE')) this.#dirtyNodes.add(id);
      for (const { id } of view.list('VOLUME')) this.#dirtySources.add(id);
    }
    this.#version = clusterVersion(view);
    for (const source of [...this.#dirtyNodes].flatMap(sourcesOn)) this.#dirtySources.add(source);
    for (const node of [...this.#dirtyNodes].flatMap((id) => view.get('NODE', id) ?? []))
      for (const { source, anonymous } of storageOf(view, node).entries) if (anonymous) this.#dirtySources.add(source);
    if (this.#dirtyNodes.size > 0) for (const { id } of view.lookup('VOLUME', 'unverified')) this.#dirtySources.add(id);
    for (const [nodeId, changed] of this.#changedEntries) {
      // Always review the node's templated sources, because the inventory lists them under their expanded names.
      const templates = sourcesOn(nodeId).filter((source) => source.includes('{{'));
      for (const source of [...changed, ...templates]) this.#dirtySources.add(source);
      // Review the services with writable bind mounts, because a host path may have become data, as a file does when it is first written.
      for (const { serviceName, spec } of changed.some(isBindSource) ? view.tasksOfNode(nodeId) : []) {
        if (spec.container.mounts.some(({ type, readOnly }) => type === 'BIND' && !readOnly))
          this.#dirtyServices.add(serviceName);
      }
    }
    const removed = [...this.#dirtyNodes].filter((id) => !view.get('NODE', id) && view.get('NODE_STORAGE', id));
    this.#dirtyNodes.clear();
    this.#changedEntries.clear();
    return removed.map((id) => (tx) => tx.remove('NODE_STORAGE', id));
  }

  /** Notes a change of a node. `previous` is undefined if the node was added or removed. */
  #observeNode(node: Node, previous: Node | undefined): void {
    this.#observeStorage(node.id, embeddedStorageOf(node), embeddedStorageOf(previous));
    if (previous !== undefined && isEqual(identityOf(node), identityOf(previous))) return;
    for (const id of [node.id, ...(node.description.storage?.formerNodeIds ?? [])]) this.#dirtyNodes.add(id);
  }

  #observeStorage(nodeId: string, storage: StorageContent, previous: StorageContent | undefined): void {
    const changed = changedSources(storage.entries, previous?.entries ?? []);
    if (changed.length > 0) this.#changedEntries.set(nodeId, changed.concat(this.#changedEntries.get(nodeId) ?? []));
    this.#requests.nodeChanged(storage.request);
    this.#left.entriesChanged(nodeId, changed);
    this.#left.slotsReported(storage.anonymousSlots, previous?.anonymousSlots ?? []);
  }

  #observeService(service: Service, previous: Service | undefined): boolean {
    if (service.removing) this.#requests.serviceRemoved(service);
    if (service.removing || isSpecChanged(service, previous)) this.#dirtyServices.add(service.spec.name);
    return service.removing;
  }

  #observeReplication(record: Replication, previous: Replication | undefined): boolean {
    // Review the volume when its last standby is gone, because the records of related anonymous volumes may exist only for the standbys.
    if (record.standbys.length === 0 && previous?.standbys.length !== 0) this.#dirtySources.add(record.id);
    return !isEqual(placementPartOf(record), previous && placementPartOf(previous));
  }

  #observeTask(task: Task, previous: Task | undefined, isRemoved: boolean): boolean {
    if (isRemoved || isFinal(task.status.state)) {
      for (const { source } of dataMountsOf(task)) this.#dirtySources.add(source);
    }
    if (previous !== undefined && isLive(previous) && !isLive(task)) this.#left.taskEnded(task);
    // Review the service when a task with project data starts. Until a task has used it, a project's data file looks like any other host
    // file, and gets no volume record.
    const hasStarted = task.status.state === 'RUNNING' && previous?.status.state !== 'RUNNING';
    if (hasStarted && task.spec.container.mounts.some(({ project }) => project?.dataRoot)) {
      this.#dirtyServices.add(task.serviceName);
    }
    return task.nodeId !== (previous?.nodeId ?? '') && this.#users.joining(task.serviceName).length > 0;
  }
}

/** The fields of a replication record that can hold a task back. Most changes only record a new snapshot, and need no scheduling pass. */
function placementPartOf({ promotion, convertingNodeId }: Replication): unknown[] {
  return [promotion, convertingNodeId];
}

function identityOf({ status, description: { hostname, storage } }: Node): unknown[] {
  return [status.state, hostname, storage?.formerNodeIds];
}

function changedSources(entries: readonly StorageEntry[], previous: readonly StorageEntry[]): string[] {
  const [after, before] = [entriesBySource(entries), entriesBySource(previous)];
  return [...after.keys(), ...before.keys()].filter((source) => !isEqual(after.get(source), before.get(source)));
}
