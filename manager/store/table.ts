import type { StoredKind, ObjectOfKind } from '../../proto/model/index.ts';
import { counterKeysOf, hasSameLookupKeys, lookupKeysOf, uniqueKeysOf } from './keys.ts';
import { SortedMap, type Edit } from './sorted-map.ts';

/** All objects of one kind with their indexes. A write returns a new table, and leaves those of earlier edits unchanged. */
export interface Table<K extends StoredKind> {
  readonly kind: K;
  readonly byId: SortedMap<ObjectOfKind[K]>;
  /** The non-unique index, which maps a lookup key followed by an object's ID to that ID. */
  readonly lookup: SortedMap<string>;
  /** The unique index, which maps each unique key to the ID of the object that has it. */
  readonly unique: SortedMap<string>;
  /** Maps each counter key to the number of objects that have it. */
  readonly counters: SortedMap<number>;
}

export function emptyTable<K extends StoredKind>(kind: K): Table<K> {
  return { kind, byId: new SortedMap(), lookup: new SortedMap(), unique: new SortedMap(), counters: new SortedMap() };
}

/** Returns a unique key of the object that another object already has, or undefined if there is none. */
export function takenKey<K extends StoredKind>(table: Table<K>, object: ObjectOfKind[K]): string | undefined {
  return uniqueKeysOf(table.kind, object).find((key) => (table.unique.get(key) ?? object.id) !== object.id);
}

export function put<K extends StoredKind>(table: Table<K>, object: ObjectOfKind[K], edit: Edit): Table<K> {
  return replace(table, object.id, object, edit);
}

export function take<K extends StoredKind>(table: Table<K>, id: string, edit: Edit): Table<K> {
  return replace(table, id, undefined, edit);
}

function replace<K extends StoredKind>(
  table: Table<K>,
  id: string,
  object: ObjectOfKind[K] | undefined,
  edit: Edit,
): Table<K> {
  const { kind } = table;
  let { lookup, unique, counters } = table;
  const previous = table.byId.get(id);
  const reindex = (keysOf: typeof lookupKeysOf, change: (key: string, isAdded: boolean) => void): void => {
    const before = previous === undefined ? [] : keysOf(kind, previous);
    const after = object === undefined ? [] : keysOf(kind, object);
    for (const key of before) if (!after.includes(key)) change(key, false);
    for (const key of after) if (!before.includes(key)) change(key, true);
  };
  if (previous === undefined || object === undefined || !hasSameLookupKeys(kind, previous, object))
    reindex(lookupKeysOf, (key, isAdded) => {
      // Unlike `+`, `join` makes a flat string, which is smaller and faster to compare.
      const entry = [key, id].join('');
      lookup = isAdded ? lookup.set(entry, id, edit) : lookup.delete(entry, edit);
    });
  reindex(uniqueKeysOf, (key, isAdded) => {
    unique = isAdded ? unique.set(key, id, edit) : unique.delete(key, edit);
  });
  reindex(counterKeysOf, (key, isAdded) => {
    const count = (counters.get(key) ?? 0) + (isAdded ? 1 : -1);
    counters = count === 0 ? counters.delete(key, edit) : counters.set(key, count, edit);
  });
  const byId = object === undefined ? table.byId.delete(id, edit) : table.byId.set(id, object, edit);
  return { kind, byId, lookup, unique, counters };
}
