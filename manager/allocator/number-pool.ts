/** Allocates integers from a range. A released number is reused as late as possible. */
export class NumberPool {
  readonly #first: number;
  readonly #last: number;
  readonly #used = new Set<number>();
  /** The reserved numbers that lie outside the pool's range. */
  readonly #outside = new Set<number>();
  #next: number;

  constructor(first: number, last: number) {
    this.#first = first;
    this.#last = last;
    this.#next = first;
  }

  /** Allocates the next free number. Returns undefined when all numbers are in use. */
  take(): number | undefined {
    if (this.#used.size > this.#last - this.#first) return undefined;
    while (this.#used.has(this.#next)) this.#advance();
    const taken = this.#next;
    this.reserve(taken);
    return taken;
  }

  isUsed(number: number): boolean {
    return this.#used.has(number) || this.#outside.has(number);
  }

  /** Whether `take` could return the number. */
  isFree(number: number): boolean {
    return number >= this.#first && number <= this.#last && !this.#used.has(number);
  }

  /** Marks a stored or explicitly requested number as used. */
  reserve(number: number): void {
    if (number < this.#first || number > this.#last) {
      this.#outside.add(number);
      return;
    }
    if (this.#used.has(number)) return;
    this.#used.add(number);
    // Only move the cursor forward. Moving it back would reuse the most recently released numbers.
    if (number < this.#next) return;
    this.#next = number;
    this.#advance();
  }

  release(number: number): void {
    this.#used.delete(number);
    this.#outside.delete(number);
  }

  get size(): number {
    return this.#last - this.#first + 1;
  }

  get usedCount(): number {
    return this.#used.size;
  }

  #advance(): void {
    this.#next = this.#next === this.#last ? this.#first : this.#next + 1;
  }
}
