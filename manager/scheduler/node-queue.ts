import type { NodeLoad } from './node-load.ts';

interface Entry {
  rank: number;
  readonly load: NodeLoad;
}

/** Where the next task of a group goes. */
export interface NodeSource {
  /** The best node that still suits; undefined when none does. */
  take(): NodeLoad | undefined;
  /** The node became better by one task (-1), or lost that advantage again (1). */
  adjust(load: NodeLoad, by: 1 | -1): void;
}

export interface QueueOptions {
  /** Lower is better. It only grows while tasks are placed, except through `adjust`. */
  readonly rankOf: (load: NodeLoad) => number;
  /** A node that fails this once is dropped. */
  readonly suits: (load: NodeLoad) => boolean;
}

/**
 * A binary heap of nodes. Ranks are brought up to date only when a node comes to the top, so placing a task costs a few comparisons
 * whatever the number of nodes.
 */
export class NodeQueue implements NodeSource {
  readonly #entries: Entry[];
  readonly #options: QueueOptions;

  constructor(loads: readonly NodeLoad[], options: QueueOptions) {
    this.#options = options;
    // A sorted list is a heap.
    this.#entries = loads.map((load) => ({ load, rank: options.rankOf(load) })).toSorted((a, b) => a.rank - b.rank);
  }

  take(): NodeLoad | undefined {
    for (let top = this.#entries[0]; top !== undefined; top = this.#entries[0]) {
      const rank = this.#options.rankOf(top.load);
      if (rank !== top.rank) {
        top.rank = rank;
        this.#sink();
      } else if (this.#options.suits(top.load)) {
        return top.load;
      } else {
        this.#drop();
      }
    }
    return undefined;
  }

  adjust(load: NodeLoad, by: 1 | -1): void {
    // The old entry is now too deep in the heap; a duplicate for the same node is harmless.
    if (by === -1) this.#push({ load, rank: this.#options.rankOf(load) });
  }

  #push(entry: Entry): void {
    const entries = this.#entries;
    let at = entries.push(entry) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = entries[parent];
      if (above === undefined || above.rank <= entry.rank) break;
      entries[at] = above;
      at = parent;
    }
    entries[at] = entry;
  }

  #drop(): void {
    const last = this.#entries.pop();
    if (last === undefined || this.#entries.length === 0) return;
    this.#entries[0] = last;
    this.#sink();
  }

  #sink(): void {
    const entries = this.#entries;
    const moving = entries[0];
    if (moving === undefined) return;
    let at = 0;
    for (;;) {
      const left = entries[2 * at + 1];
      const right = entries[2 * at + 2];
      const isRight = right !== undefined && left !== undefined && right.rank < left.rank;
      const child = isRight ? right : left;
      if (child === undefined || child.rank >= moving.rank) break;
      entries[at] = child;
      at = 2 * at + (isRight ? 2 : 1);
    }
    entries[at] = moving;
  }
}
