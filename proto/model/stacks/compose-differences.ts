/** The differences between two specs for people to read: in the keys and the syntax of a Compose file. */
import { composeKeyOf, type ComposeKey } from './compose-keys.ts';
import { isEqual } from '../equal.ts';
import { isHiddenPath } from './hidden-values.ts';

interface Place {
  /** The dotted path of the value in the spec. `key` is the corresponding path in the Compose file. */
  readonly path: string;
  readonly key: string;
  readonly field: string;
  readonly showsValues: boolean;
}

type Table = Readonly<Record<string, unknown>>;

/** One line for each key that differs, such as `healthcheck.interval: 10s -> 5s` or `environment.PASSWORD: changed`. */
export function composeDifferences(before: object, after: object, showsValues: boolean): string[] {
  return ofMessage(before, after, { path: '', key: '', field: 'task' in after ? '' : 'spec', showsValues });
}

function ofMessage(before: unknown, after: unknown, parent: Place, written: readonly string[] = []): string[] {
  return changedEntries(before, after).flatMap(([field, from, to]) => {
    const entry = composeKeyOf(parent.field, field);
    // When a whole message was added or removed, list only those of its fields that are set.
    if (entry.isDerived || written.includes(field) || (!(before && after) && !from && !to)) return [];
    return ofField(from, to, entry, { ...below(parent, field, entry.key), field });
  });
}

function ofField(before: unknown, after: unknown, entry: ComposeKey, place: Place): string[] {
  const { text, hasZero, pair, isMapping } = entry;
  if (pair !== undefined || isMapping) {
    const [from, to] = [before, after].map((value) =>
      pair ? Object.fromEntries(itemsOf(value).map((item) => pair(item))) : value,
    );
    return changedEntries(from, to).map(([key, ...values]) =>
      lineOf(below(place, key, key), ...values.map((value) => (value === '' ? '(empty)' : (value as string)))),
    );
  }
  if (text === undefined && Array.isArray(before ?? after))
    return ofList(itemsOf(before), itemsOf(after), entry, place);
  if (text === undefined && typeof (before ?? after) === 'object') return ofMessage(before, after, place);
  const isUnset = (value: unknown): boolean =>
    [undefined, '', ...(text && !hasZero ? [0, false, []] : [])].some((one) => isEqual(one, value));
  const texts = [before, after].map((value) => (isUnset(value) ? undefined : (text ?? String)(value as never)));
  return texts[0] === texts[1] ? [] : [lineOf(place, ...texts)];
}

/** The differences between two lists. Items with a short syntax are matched by that syntax, and other messages by their position. */
function ofList(before: readonly never[], after: readonly never[], entry: ComposeKey, place: Place): string[] {
  const isNumbered = entry.item === undefined && typeof (before[0] ?? after[0]) === 'object';
  const lists = entry.split ? [entry.split(before, after), entry.split(after, before)].map(itemsOf) : [before, after];
  const [from = {}, to = {}] = lists.map((items): Table =>
    Object.fromEntries(items.map((item, index) => [isNumbered ? index : (entry.item ?? String)(item), item])),
  );
  const changed = changedEntries(from, to);
  if (changed.length === 0) return before.length + after.length === 0 ? [] : [`${place.key}: reordered`];
  return changed.flatMap(([name, old, item]) =>
    isNumbered || (old !== undefined && item !== undefined)
      ? ofMessage(old, item, { ...place, key: `${place.key}[${name}]` }, entry.written)
      : [`${place.key}: ${item === undefined ? '-' : '+'} ${name}`],
  );
}

function lineOf({ path, key, showsValues }: Place, ...[before, after]: (string | undefined)[]): string {
  if (showsValues || !isHiddenPath(path)) return `${key}: ${before ?? '(none)'} -> ${after ?? '(none)'}`;
  return `${key}: ${before === undefined ? 'added' : after === undefined ? 'removed' : 'changed'}`;
}

function below(place: Place, field: string, key: string): Place {
  const join = (...names: string[]): string => names.filter(Boolean).join('.');
  return { ...place, path: join(place.path, field), key: join(place.key, key) };
}

function changedEntries(before: unknown, after: unknown): [name: string, before: unknown, after: unknown][] {
  const [from, to] = [new Map(Object.entries(before ?? {})), new Map(Object.entries(after ?? {}))];
  return [...new Set([...from.keys(), ...to.keys()])]
    .filter((name) => !isEqual(from.get(name), to.get(name)))
    .map((name) => [name, from.get(name), to.get(name)]);
}

function itemsOf(list: unknown): readonly never[] {
  return (list ?? []) as never[];
}
