import type { MemberStatus, RaftCore } from './core/index.ts';

/** A follower is stalled after this many election timeouts, which is when its agent gives up on a test of the disk. */
const stalledTimeouts = 30;

/** The leader's view of which followers are of use to it. It is empty on any other member. */
export class Followers {
  readonly #core: Pick<RaftCore, 'id' | 'role' | 'status'>;
  readonly #isHeard: (raftId: number) => boolean;
  readonly #electionTicks: number;
  /** For each follower that lacks committed entries: its match index, and the ticks for which that has not changed. */
  #behind = new Map<number, { readonly match: number; readonly ticks: number }>();

  constructor(
    core: Pick<RaftCore, 'id' | 'role' | 'status'>,
    isHeard: (raftId: number) => boolean,
    electionTicks: number,
  ) {
    this.#core = core;
    this.#isHeard = isHeard;
    this.#electionTicks = electionTicks;
  }

  /** The other voters that answer. */
  voters(): MemberStatus[] {
    return this.#answering().filter(({ learner }) => !learner);
  }

  /** The default target of a leadership transfer: the voter with the longest log. */
  successor(): number | undefined {
    return this.voters().toSorted((a, b) => b.match - a.match)[0]?.id;
  }

  /** Whether a follower answers heartbeats, but has long stored none of the entries that it lacks. Its disk hangs or is full. */
  isStalled(raftId: number): boolean {
    return (this.#behind.get(raftId)?.ticks ?? 0) > stalledTimeouts * this.#electionTicks;
  }

  tick(committed: number): void {
    const before = this.#behind;
    this.#behind = new Map();
    for (const { id, match } of this.#answering()) {
      const known = before.get(id);
      if (match < committed) this.#behind.set(id, { match, ticks: known?.match === match ? known.ticks + 1 : 0 });
    }
  }

  #answering(): MemberStatus[] {
    if (this.#core.role !== 'leader') return [];
    return this.#core.status().members.filter(({ id }) => id !== this.#core.id && this.#isHeard(id));
  }
}
