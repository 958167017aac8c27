import type { Status } from './core/index.ts';

/**
 * Finds the followers that answer the leader's heartbeats, but store none of the committed entries that they lack. Their disks hang or are
 * full, so they are of no use to the quorum.
 */
export class StalledFollowers {
  readonly #ticksMax: number;
  /** For each follower that is behind: its match index, and the ticks for which that has not changed. */
  #behind = new Map<number, { readonly match: number; readonly ticks: number }>();

  constructor(ticksMax: number) {
    this.#ticksMax = ticksMax;
  }

  /** `followers` are those that answer. It is empty unless this member leads. */
  tick(followers: Status['members'], committed: number): void {
    const before = this.#behind;
    if (before.size === 0 && followers.every(({ match }) => match >= committed)) return;
    this.#behind = new Map();
    for (const { id, match } of followers) {
      const known = before.get(id);
      if (match < committed) this.#behind.set(id, { match, ticks: known?.match === match ? known.ticks + 1 : 0 });
    }
  }

  has(raftId: number): boolean {
    return (this.#behind.get(raftId)?.ticks ?? 0) > this.#ticksMax;
  }
}
