import type { TaskCounts } from '../../proto/gen/tallship/v1/TaskCounts.ts';
import {
  fieldOfStoredKind,
  type Cluster,
  type Endpoint,
  type StoredKind,
  type ObjectOfKind,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { attachmentPrefix } from '../../proto/model/network/attachable.ts';
import { countersOf, desiredCount, taskCountsOf } from '../../proto/model/services/task-counts.ts';
import { joinKey, slotKey } from './keys.ts';
import { emptyTable, type Table } from './table.ts';

export type Tables = { readonly [K in StoredKind]: Table<K> };

/** The kinds of stored objects, in the order of their numbers in the .proto file. */
export const kinds = Object.keys(fieldOfStoredKind) as readonly StoredKind[];

/**
 * An immutable snapshot of the whole store at one version. Taking a view costs nothing, and planners can keep using it while the store
 * changes. All objects are frozen, and lists are sorted by ID.
 */
export class View {
  readonly version: number;
  /** The raw tables, for the store's own use. Other code uses the query methods. */
  readonly tables: Tables;

  constructor(version: number, tables: Tables) {
    this.version = version;
    this.tables = tables;
  }

  static empty(): View {
    return new View(0, Object.fromEntries(kinds.map((kind) => [kind, emptyTable(kind)])) as unknown as Tables);
  }

  get<K extends StoredKind>(kind: K, id: string): ObjectOfKind[K] | undefined {
    return this.#table(kind).byId.get(id);
  }

  list<K extends StoredKind>(kind: K): ObjectOfKind[K][] {
    return this.#table(kind).byId.toArray();
  }

  count(kind: StoredKind): number {
    return this.tables[kind].byId.size;
  }

  /**
   * Returns an opaque token for the state of one kind. Two views have the same token only if no object of that kind differs between them.
   */
  stamp(kind: StoredKind): object {
    return this.tables[kind];
  }

  /**
   * Returns the objects of a kind that were changed or removed since the view that produced `stamp`. Without a stamp, all objects count as
   * changed.
   */
  changesSince<K extends StoredKind>(kind: K, stamp?: object): { changed: ObjectOfKind[K][]; goneIds: string[] } {
    const before = (stamp as Table<K> | undefined) ?? emptyTable(kind);
    const { changed, goneKeys } = this.#table(kind).byId.changesSince(before.byId);
    return { changed, goneIds: goneKeys };
  }

  /** Returns the objects whose IDs start with `prefix`, such as an ID that a user has abbreviated. */
  withIdPrefix<K extends StoredKind>(kind: K, prefix: string): ObjectOfKind[K][] {
    return this.#table(kind).byId.startingWith(prefix);
  }

  /** Finds an object by its exact name. A service or network that is being removed is not found. */
  byName<K extends 'SERVICE' | 'NETWORK' | 'SECRET' | 'CONFIG'>(kind: K, name: string): ObjectOfKind[K] | undefined {
    const id = this.tables[kind].unique.get(joinKey('name', name));
    return id === undefined ? undefined : this.get(kind, id);
  }

  /** Returns the cluster object. It is undefined only before the first transaction of a new cluster. */
  cluster(): Cluster | undefined {
    return this.tables.CLUSTER.byId.first();
  }

  /** All tasks of a service, also finished ones, ordered by slot. */
  tasksOfService(serviceId: string): Task[] {
    return this.lookup('TASK', 'slot', serviceId);
  }

  /**
   * Returns all tasks of one slot. Pass `{ slot: 3, nodeId: '' }`, or `{ slot: 0, nodeId }` for a global service, or any task of the slot.
   */
  tasksOfSlot(serviceId: string, slot: Pick<Task, 'slot' | 'nodeId'>): Task[] {
    return this.lookup('TASK', 'slot', serviceId, slotKey(slot));
  }

  /** Returns the tasks assigned to a node. An empty `nodeId` returns the tasks that have no node yet. */
  tasksOfNode(nodeId: string): Task[] {
    return this.lookup('TASK', 'node', nodeId);
  }

  endpointsOfNetwork(networkId: string): Endpoint[] {
    return this.lookup('ENDPOINT', 'network', networkId);
  }

  endpointsOfTask(taskId: string): Endpoint[] {
    return this.lookup('ENDPOINT', 'task', taskId);
  }

  /** The endpoints of a node's standalone containers, including released ones. */
  attachmentsOfNode(nodeId: string): Endpoint[] {
    return this.withIdPrefix('ENDPOINT', attachmentPrefix(nodeId));
  }

  taskCounts(service: Service): TaskCounts {
    if (service.spec.mode !== 'GLOBAL')
      return taskCountsOf(service, (counter) => this.tables.TASK.counters.get(joinKey(service.id, counter)) ?? 0);
    // For a global service, count only the tasks on nodes that are not down, because such a task keeps its last state while its node is
    // down.
    const tasks = this.tasksOfService(service.id).filter(
      ({ nodeId }) => this.get('NODE', nodeId)?.status.state !== 'DOWN',
    );
    const counters = [...Map.groupBy(tasks, ({ nodeId }) => nodeId).values()].flatMap((own) => [
      ...new Set(own.flatMap(countersOf)),
    ]);
    const counts = taskCountsOf(service, (counter) => counters.filter((name) => name === counter).length);
    return { ...counts, desired: desiredCount(service, tasks) };
  }

  globalServices(): Service[] {
    return this.lookup('SERVICE', 'global');
  }

  /**
   * Returns the services that have a domain, or only those that claim `host`. Use `activeRoutes` to find which of their routes are served.
   */
  routedServices(host?: string): Service[] {
    return host === undefined ? this.lookup('SERVICE', 'routed') : this.lookup('SERVICE', 'host', host);
  }

  /** Returns the services whose current spec refers to the network, secret or config with this ID, except those that are being removed. */
  servicesUsing(id: string): Service[] {
    return this.lookup('SERVICE', 'uses', id);
  }

  /**
   * Returns the services whose routes are password-protected by this secret. A label refers to the secret by name, so rotating the secret
   * needs no new spec.
   */
  servicesWithPassword(secretName: string): Service[] {
    return this.lookup('SERVICE', 'password', secretName);
  }

  nodesWithHostname(hostname: string): ObjectOfKind['NODE'][] {
    return this.lookup('NODE', 'hostname', hostname);
  }

  /** The nodes that are Raft members. */
  managers(): ObjectOfKind['NODE'][] {
    return this.lookup('NODE', 'manager');
  }

  /** Counts the nodes that are up and have announced no shutdown (`staying`), or those that accept tasks (`accepting`). */
  countNodes(which: 'staying' | 'accepting'): number {
    return this.tables.NODE.counters.get(joinKey(which)) ?? 0;
  }

  /**
   * Returns the objects that have a lookup key defined in `keys.ts`. Passing only the first parts of a key matches every key that starts
   * with them.
   */
  lookup<K extends StoredKind>(kind: K, ...key: readonly string[]): ObjectOfKind[K][] {
    const found: ObjectOfKind[K][] = [];
    const { lookup } = this.tables[kind];
    if (lookup.size === 0) return found;
    for (const id of lookup.startingWith(joinKey(...key))) {
      const object = this.get(kind, id);
      if (object !== undefined) found.push(object);
    }
    return found;
  }

  #table<K extends StoredKind>(kind: K): Table<K> {
    // The cast is needed because TypeScript cannot infer that indexing the mapped type with a generic key gives `Table<K>`.
    return this.tables[kind] as unknown as Table<K>;
  }
}
