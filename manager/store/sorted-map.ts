/** Entries of one leaf before it is split: small enough to copy on every write, large enough to keep the list of leaves short. */
const leafEntriesMax = 64;

interface Leaf<V> {
  readonly keys: readonly string[];
  readonly values: readonly V[];
}

/**
 * An immutable map in the order of its keys. `set` and `delete` give a new map that shares all but one leaf with the old one, so that a
 * snapshot of the store costs nothing and never changes. Equal content iterates equally, however it came about.
 */
export class SortedMap<V> {
  readonly #leaves: readonly Leaf<V>[];
  readonly size: number;

  private constructor(leaves: readonly Leaf<V>[], size: number) {
    this.#leaves = leaves;
    this.size = size;
  }

  static empty<V>(): SortedMap<V> {
    return new SortedMap<V>([], 0);
  }

  get(key: string): V | undefined {
    const leaf = this.#leaves[this.#leafOf(key)];
    if (leaf === undefined) return undefined;
    const at = firstNotBelow(leaf.keys, key);
    return leaf.keys[at] === key ? leaf.values[at] : undefined;
  }

  set(key: string, value: V): SortedMap<V> {
    const index = this.#leafOf(key);
    const leaf = this.#leaves[index] ?? { keys: [], values: [] };
    const at = firstNotBelow(leaf.keys, key);
    if (leaf.keys[at] === key) {
      const changed = { keys: leaf.keys, values: leaf.values.with(at, value) };
      return new SortedMap(this.#leaves.with(index, changed), this.size);
    }
    const grown = { keys: leaf.keys.toSpliced(at, 0, key), values: leaf.values.toSpliced(at, 0, value) };
    return new SortedMap(this.#leaves.toSpliced(index, 1, ...split(grown)), this.size + 1);
  }

  delete(key: string): SortedMap<V> {
    const index = this.#leafOf(key);
    const leaf = this.#leaves[index];
    const at = leaf === undefined ? 0 : firstNotBelow(leaf.keys, key);
    if (leaf === undefined || leaf.keys[at] !== key) return this;
    const shrunk = { keys: leaf.keys.toSpliced(at, 1), values: leaf.values.toSpliced(at, 1) };
    const rest = shrunk.keys.length === 0 ? [] : [shrunk];
    return new SortedMap(this.#leaves.toSpliced(index, 1, ...rest), this.size - 1);
  }

  /** All values in the order of their keys. */
  *values(): Generator<V> {
    for (const leaf of this.#leaves) yield* leaf.values;
  }

  /** Values whose keys begin with `prefix`, in order. */
  *startingWith(prefix: string): Generator<V> {
    for (let index = this.#leafOf(prefix); index < this.#leaves.length; index += 1) {
      const { keys, values } = this.#leaves[index] ?? { keys: [], values: [] };
      for (let at = firstNotBelow(keys, prefix); at < keys.length; at += 1) {
        if (keys[at]?.startsWith(prefix) !== true) return;
        yield values[at] as V;
      }
    }
  }

  /** The last leaf that begins at or before the key; the first one when all begin after it. */
  #leafOf(key: string): number {
    let low = 0;
    let high = this.#leaves.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const first = this.#leaves[middle]?.keys[0] ?? '';
      if (first <= key) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }
}

function firstNotBelow(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

function split<V>(leaf: Leaf<V>): Leaf<V>[] {
  if (leaf.keys.length <= leafEntriesMax) return [leaf];
  const half = leaf.keys.length >>> 1;
  return [
    { keys: leaf.keys.slice(0, half), values: leaf.values.slice(0, half) },
    { keys: leaf.keys.slice(half), values: leaf.values.slice(half) },
  ];
}
