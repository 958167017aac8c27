/** PURE. Items by any number of keys each. A removal moves only one other item, so the rest keep their positions. */
export class MultiIndex<T> {
  readonly #items = new Map<string, T[]>();
  readonly #keysOf: (item: T) => readonly string[];

  /** Empty keys are left out. */
  constructor(keysOf: (item: T) => readonly string[]) {
    this.#keysOf = keysOf;
  }

  get(key: string): readonly T[] {
    return this.#items.get(key) ?? [];
  }

  has(key: string): boolean {
    return this.#items.has(key);
  }

  keys(): MapIterator<string> {
    return this.#items.keys();
  }

  replace(before: T | undefined, after: T | undefined): void {
    if (before !== undefined) for (const key of this.#keysOf(before)) this.#remove(key, before);
    if (after !== undefined) for (const key of this.#keysOf(after)) this.#add(key, after);
  }

  #add(key: string, item: T): void {
    const items = this.#items.get(key);
    if (items !== undefined) items.push(item);
    else if (key !== '') this.#items.set(key, [item]);
  }

  #remove(key: string, item: T): void {
    const items = this.#items.get(key) ?? [];
    const last = items.pop();
    if (last !== undefined && last !== item) items[items.indexOf(item)] = last;
    if (items.length === 0) this.#items.delete(key);
  }
}
