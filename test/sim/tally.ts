/** Counts what really happened: a kind of trouble that never comes finds nothing. */
export class Tally {
  readonly #counts = new Map<string, number>();

  add(what: string, count = 1): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + count);
  }

  count(what: string): number {
    return this.#counts.get(what) ?? 0;
  }

  addAll(other: Tally): void {
    for (const [what, count] of other.#counts) this.add(what, count);
  }

  /** One line for each kind, the most frequent first. */
  toString(): string {
    const lines = [...this.#counts].toSorted(([, a], [, b]) => b - a);
    return lines.map(([what, count]) => `${String(count).padStart(9)}  ${what}`).join('\n');
  }
}
