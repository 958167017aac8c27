import type { KnownKind, ObjectOfKind } from '../../proto/model/index.ts';
import { lookupKeysOf, uniqueKeysOf } from './keys.ts';
import { SortedMap } from './sorted-map.ts';

/** All objects of one kind with their indexes. Immutable: a write gives a new table. */
export interface Table<K extends KnownKind> {
  readonly kind: K;
  readonly byId: SortedMap<ObjectOfKind[K]>;
  /** `key + id` -> id. */
  readonly lookup: SortedMap<string>;
  /** `key` -> id. */
  readonly unique: SortedMap<string>;
}

export function emptyTable<K extends KnownKind>(kind: K): Table<K> {
  return { kind, byId: SortedMap.empty(), lookup: SortedMap.empty(), unique: SortedMap.empty() };
}

/** A unique key that the object would take from another; undefined when there is none. */
export function takenKey<K extends KnownKind>(
  table: Table<K>,
  object: ObjectOfKind[K],
): { key: string; owner: string } | undefined {
  for (const key of uniqueKeysOf(table.kind, object)) {
    const owner = table.unique.get(key);
    if (owner !== undefined && owner !== object.id) return { key, owner };
  }
  return undefined;
}

export function put<K extends KnownKind>(table: Table<K>, object: ObjectOfKind[K]): Table<K> {
  const previous = table.byId.get(object.id);
  const { kind } = table;
  return {
    kind,
    byId: table.byId.set(object.id, object),
    lookup: reindex(
      table.lookup,
      object.id,
      previous && lookupKeysOf(kind, previous),
      lookupKeysOf(kind, object),
      true,
    ),
    unique: reindex(
      table.unique,
      object.id,
      previous && uniqueKeysOf(kind, previous),
      uniqueKeysOf(kind, object),
      false,
    ),
  };
}

export function take<K extends KnownKind>(table: Table<K>, id: string): Table<K> {
  const previous = table.byId.get(id);
  if (previous === undefined) return table;
  const { kind } = table;
  return {
    kind,
    byId: table.byId.delete(id),
    lookup: reindex(table.lookup, id, lookupKeysOf(kind, previous), [], true),
    unique: reindex(table.unique, id, uniqueKeysOf(kind, previous), [], false),
  };
}

function reindex(
  index: SortedMap<string>,
  id: string,
  before: readonly string[] = [],
  after: readonly string[],
  shared: boolean,
): SortedMap<string> {
  const entry = (key: string): string => (shared ? key + id : key);
  let changed = index;
  for (const key of before) if (!after.includes(key)) changed = changed.delete(entry(key));
  for (const key of after) if (!before.includes(key)) changed = changed.set(entry(key), id);
  return changed;
}
