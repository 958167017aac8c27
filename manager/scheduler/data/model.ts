import {
  dataMountsOf,
  isBindSource,
  isFinal,
  type Config,
  type Node,
  type Service,
  type Task,
} from '../../../proto/model/index.ts';
import { volumeLocations, type ChangeEvent, type Transaction, type View } from '../../store/index.ts';
import { volumeMoves } from '../move/record.ts';
import { Locations } from './locations.ts';
import { changedEntries, RecordsByNode } from './node-changes.ts';
import type { DataContext } from './pin.ts';
import { adoptTasks, reconcile } from './reconcile.ts';
import { StorageRequests } from './requests.ts';
import { expectedUser, isObsolete, upcomingServices } from './upcoming.ts';
import { Users } from './users.ts';

export type Write = (tx: Transaction) => void;

/** Tracks which location records need attention between scheduling passes. */
export class DataModel {
  readonly #users = new Users();
  readonly #requests = new StorageRequests();
  readonly #dirtyServices = new Set<string>();
  readonly #dirtySources = new Set<string>();
  /** Nodes on which a path may have become data, as a file does when it is first written. */
  readonly #dirtyNodes = new Set<string>();
  readonly #records = new RecordsByNode();

  constructor(view: View) {
    for (const service of view.list('SERVICE')) this.#observeService(service, undefined);
    for (const { name } of upcomingServices.list(view)) this.#dirtyServices.add(name);
    for (const location of volumeLocations.list(view)) {
      this.#records.replace(undefined, location);
      this.#dirtySources.add(location.source);
    }
  }

  /** Returns whether the change may let a waiting task be placed. */
  observe(event: ChangeEvent): boolean {
    if (event.kind === 'CONFIG') return this.#observeRecord(event.object, event.previous, event.action === 'removed');
    if (event.kind === 'TASK') return this.#observeTask(event.object, event.previous, event.action === 'removed');
    if (event.kind === 'SERVICE') return this.#observeService(event.object, event.previous);
    if (event.kind === 'NODE') this.#observeNode(event.object, event.action === 'removed' ? undefined : event.previous);
    return false;
  }

  /** Starts a scheduling pass, with records that reflect the view's tasks and inventories. */
  begin(view: View, nowMs: number): DataContext {
    const locations = new Locations(view);
    const expired = upcomingServices.list(view).filter((upcoming) => isObsolete(upcoming, view, nowMs));
    for (const { serviceName, spec } of [...this.#dirtyNodes].flatMap((id) => view.tasksOfNode(id))) {
      if (spec.container.mounts.some(({ type, readOnly }) => type === 'BIND' && !readOnly))
        this.#dirtyServices.add(serviceName);
    }
    const names = [...this.#dirtyServices, ...expired.map(({ name }) => name)];
    for (const name of names) this.#users.set(name, expectedUser(name, view, nowMs));
    const services = names.flatMap((name) => view.byName('SERVICE', name) ?? []);
    adoptTasks(services, locations);
    for (const { source } of locations.changes()) this.#dirtySources.add(source);
    for (const source of this.#dirtySources) reconcile(source, locations);
    this.#dirtyServices.clear();
    this.#dirtySources.clear();
    this.#dirtyNodes.clear();
    return { locations, users: this.#users, probe: (...request) => this.#requests.probe(...request) };
  }

  /** What must be stored before any assignment of the pass. */
  finish(context: DataContext, nowMs: number): Write[] {
    const { locations } = context;
    const { view } = locations;
    const writes: Write[] = locations.changes().map((location) => (tx) => locations.write(tx, location));
    for (const { nodeId, storageRequest } of this.#requests.takeChanges(context)) {
      writes.push((tx) => tx.patch('NODE', nodeId, { storageRequest }));
    }
    for (const upcoming of upcomingServices.list(view).filter((one) => isObsolete(one, view, nowMs))) {
      writes.push((tx) => {
        if (upcomingServices.get(tx, upcoming.name) === upcoming) upcomingServices.remove(tx, upcoming.name);
      });
    }
    return writes;
  }

  #observeNode(node: Node, previous: Node | undefined): void {
    for (const source of this.#records.affectedBy(node, previous)) this.#dirtySources.add(source);
    if (changedEntries(node, previous).some(isBindSource)) this.#dirtyNodes.add(node.id);
    this.#requests.nodeChanged(node);
  }

  #observeRecord(config: Config, previous: Config | undefined, isRemoved: boolean): boolean {
    const location = volumeLocations.parse(config);
    this.#records.replace(volumeLocations.parse(previous ?? config), isRemoved ? undefined : location);
    const upcoming = upcomingServices.parse(config);
    if (location !== undefined) this.#dirtySources.add(location.source);
    if (upcoming !== undefined) this.#dirtyServices.add(upcoming.name);
    return location !== undefined || upcoming !== undefined || volumeMoves.parse(config) !== undefined;
  }

  #observeService(service: Service, previous: Service | undefined): boolean {
    if (service.removing) this.#requests.serviceRemoved(service.id);
    if (service.removing || service.specVersion !== previous?.specVersion) this.#dirtyServices.add(service.spec.name);
    return service.removing;
  }

  #observeTask(task: Task, previous: Task | undefined, isRemoved: boolean): boolean {
    if (isRemoved || isFinal(task.status.state)) {
      for (const { source } of dataMountsOf(task)) this.#dirtySources.add(source);
    }
    // A project's data file looks like any file of the host, and so is not claimed, until a task has used it.
    const hasStarted = task.status.state === 'RUNNING' && previous?.status.state !== 'RUNNING';
    if (hasStarted && task.spec.container.mounts.some(({ project }) => project?.dataRoot)) {
      this.#dirtyServices.add(task.serviceName);
    }
    return task.nodeId !== (previous?.nodeId ?? '') && this.#users.joining(task.serviceName).length > 0;
  }
}
