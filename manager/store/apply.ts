import type { StoreAction } from '../../proto/gen/tallship/v1/StoreAction.ts';
import type { ObjectOfKind, Service, StoredKind } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { PortIndex } from '../../proto/model/network/port-index.ts';
import { formatPorts } from '../../proto/model/network/port-range.ts';
import { heldMeshPorts } from '../../proto/model/network/held-ports.ts';
import { fromStored } from './encoding.ts';
import { inUseError } from './in-use-error.ts';
import { publishedKeys } from './keys.ts';
import type { Edit } from './sorted-map.ts';
import { put, take, takenKey, type Table } from './table.ts';
import { View, type Tables } from './view.ts';

/** A change to one stored object, as a watcher receives it. For a removal, `object` is the object's last state. */
export type ChangeEvent = {
  [K in StoredKind]: {
    readonly version: number;
    readonly action: 'created' | 'updated' | 'removed';
    /** The user who requested the change. It is absent if the cluster made the change by itself. */
    readonly actor?: string;
    readonly kind: K;
    readonly object: ObjectOfKind[K];
    /** The object before the change, or undefined for `created`. */
    readonly previous: ObjectOfKind[K] | undefined;
  };
}[StoredKind];

export interface Applied {
  readonly view: View;
  readonly events: readonly ChangeEvent[];
}

/**
 * Applies a committed transaction atomically. Throws `conflict` if an object has changed since the proposer read it, and `alreadyExists` if
 * a name or port is taken. It uses no clock or randomness, so every manager reaches the same result.
 */
export function applyActions(view: View, actions: readonly StoreAction[]): Applied {
  const version = view.version + 1;
  const tables: Record<StoredKind, unknown> = { ...view.tables };
  const edit = Symbol('transaction');
  const events: ChangeEvent[] = [];
  for (const action of actions) {
    const content = fromStored(action.object);
    if (content === undefined) throw new AppError('invalid', 'a transaction action has no object');
    const table = tables[content.kind] as Table<StoredKind>;
    if (action.kind === 'STORE_EXPECT') {
      expectPresent(table, content.object.id);
      continue;
    }
    const step = applyOne(table, action.kind, content.object, { version, edit });
    tables[content.kind] = step.table;
    events.push(step.event);
  }
  const after = new View(version, tables as Tables);
  for (const event of events) refuseWhenUsed(after, event);
  return { view: after, events };
}

function expectPresent(table: Table<StoredKind>, id: string): void {
  const object = table.byId.get(id);
  if (object === undefined || ('removing' in object && object.removing)) {
    throw new AppError('conflict', `${table.kind.toLowerCase()} ${id} was removed concurrently`);
  }
}

/**
 * Rejects the removal of a network, secret or config that a service uses. The API checks this too, but a service may have been created
 * while the removal was being committed.
 */
function refuseWhenUsed(view: View, { action, kind, object }: ChangeEvent): void {
  if (action !== 'removed' || (kind !== 'NETWORK' && kind !== 'SECRET' && kind !== 'CONFIG')) return;
  const guarded = kind === 'SECRET' ? view.servicesWithPassword(object.spec.name) : [];
  const users = [...new Set([...view.servicesUsing(object.id), ...guarded])].map((service) => service.spec.name);
  if (users.length > 0) throw inUseError(kind, object.spec.name, users);
}

function applyOne(
  table: Table<StoredKind>,
  action: StoreAction['kind'],
  wanted: ObjectOfKind[StoredKind],
  { version, edit }: { readonly version: number; readonly edit: Edit },
): { table: Table<StoredKind>; event: ChangeEvent } {
  const previous = table.byId.get(wanted.id);
  expectVersion(table.kind, action, wanted, previous);
  if (action === 'STORE_REMOVE') {
    const event = { version, action: 'removed', kind: table.kind, object: previous, previous } as ChangeEvent;
    return { table: take(table, wanted.id, edit), event };
  }
  const object = stamp(wanted, version);
  const taken = takenKey(table, object);
  if (taken !== undefined) throw takenError(table, taken);
  if (table.kind === 'SERVICE') refuseTakenPort(table as Table<'SERVICE'>, object as Service);
  const kind = previous === undefined ? 'created' : 'updated';
  return {
    table: put(table, object, edit),
    event: { version, action: kind, kind: table.kind, object, previous } as ChangeEvent,
  };
}

function expectVersion(
  kind: StoredKind,
  action: StoreAction['kind'],
  wanted: ObjectOfKind[StoredKind],
  previous: ObjectOfKind[StoredKind] | undefined,
): void {
  const name = `${kind.toLowerCase()} ${wanted.id}`;
  if (action === 'STORE_CREATE') {
    if (previous !== undefined) throw new AppError('alreadyExists', `${name} already exists`);
  } else if (previous === undefined) {
    throw new AppError('conflict', `${name} was removed concurrently`);
  } else if (previous.version !== wanted.version) {
    throw new AppError('conflict', `${name} was modified concurrently; reload it and try again`);
  }
}

/** Sets an object's version to the transaction's version. A `specVersion` of 0 marks a new spec, and is set to that version too. */
function stamp(wanted: ObjectOfKind[StoredKind], version: number): ObjectOfKind[StoredKind] {
  const specVersion = 'specVersion' in wanted && wanted.specVersion === 0 ? { specVersion: version } : {};
  return Object.freeze({ ...wanted, version, ...specVersion });
}

function takenError({ kind }: Table<StoredKind>, key: string): AppError {
  const [, name] = key.split('\0');
  return new AppError('nameTaken', `a ${kind.toLowerCase()} with the name ${name} already exists`);
}

function refuseTakenPort({ lookup, byId }: Table<'SERVICE'>, service: Service): void {
  const own = heldMeshPorts(service);
  if (own.length === 0) return;
  const index = new PortIndex(own);
  for (const id of new Set(publishedKeys(service).flatMap((key) => [...lookup.startingWith(key)]))) {
    const other = id === service.id ? undefined : byId.get(id);
    const [taken] = other === undefined ? [] : index.inside(heldMeshPorts(other));
    if (taken === undefined) continue;
    const port = `${formatPorts(taken, 'publishedPort')}/${taken.protocol.toLowerCase()}`;
    throw new AppError(
      'portTaken',
      `port ${port} is already published by service ${other?.spec.name}; choose another one`,
    );
  }
}
