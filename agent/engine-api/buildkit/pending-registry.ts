import { untilAborted } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';

const waitMs = 10_000;

/** Things by the id that a client gave them. Its calls overtake each other: one may name what is only on its way. */
export class PendingRegistry<Thing> {
  readonly #what: string;
  readonly #expected = new Map<string, PromiseWithResolvers<Thing>>();
  readonly #present = new Set<string>();

  /** `what`: for errors, e.g. `session`. */
  constructor(what: string) {
    this.#what = what;
  }

  /** Throws `conflict` for an id that is taken. */
  add(id: string, thing: Thing): void {
    if (this.#present.has(id)) throw new AppError('conflict', `${this.#what} ${id} already exists`);
    this.#present.add(id);
    this.#expect(id).resolve(thing);
  }

  remove(id: string): void {
    this.#present.delete(id);
    this.#expected.delete(id);
  }

  /** Waits some seconds for it; then throws `notFound`. */
  async get(id: string, signal: AbortSignal): Promise<Thing> {
    const limit = AbortSignal.timeout(waitMs);
    try {
      return await untilAborted(this.#expect(id).promise, AbortSignal.any([signal, limit]));
    } catch (error) {
      if (!this.#present.has(id)) this.#expected.delete(id);
      if (!limit.aborted) throw error;
      throw new AppError('notFound', `no active ${this.#what} for ${id}`, error);
    }
  }

  #expect(id: string): PromiseWithResolvers<Thing> {
    const known = this.#expected.get(id) ?? Promise.withResolvers<Thing>();
    this.#expected.set(id, known);
    return known;
  }
}
