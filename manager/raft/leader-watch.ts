import { noNode, type Message, type RaftCore } from './core/index.ts';

/**
 * A leader whose process dies closes its connections at once: no need to wait for an election timeout. Followers then
 * forget it, and one after the other asks for votes. Pre-votes make this harmless when only a connection broke: members
 * that still hear the leader refuse.
 */
export class LeaderWatch {
  readonly #core: RaftCore;
  readonly #timeoutTicks: number;
  #suspect = noNode;
  #ticks = 0;
  #term = 0;

  constructor(core: RaftCore, timeoutTicks: number) {
    this.#core = core;
    this.#timeoutTicks = timeoutTicks;
  }

  /** The stream from a member has broken. */
  noteLost(raftId: number): void {
    if (raftId !== this.#core.leader || raftId === this.#core.id) return;
    this.#suspect = raftId;
    this.#ticks = 0;
    this.#term = this.#core.term;
  }

  /** A message came from a member. */
  noteHeard({ type, from, index }: Message): void {
    if (from === this.#suspect) this.#suspect = noNode;
    // A follower that the last commits did not need lacks entries. It cannot win, so the rest of its turn would be wasted.
    const isAhead = type === 'preVote' && index < this.#core.lastIndex;
    if (isAhead && this.#suspect !== noNode && this.#core.role === 'follower') this.#core.campaign();
  }

  tick(): void {
    if (this.#suspect === noNode) return;
    const { role, leader } = this.#core;
    const isOver = role === 'leader' || (leader !== noNode && leader !== this.#suspect);
    if (isOver || this.#ticks >= this.#timeoutTicks) {
      // From here on the usual timeouts do their work.
      this.#suspect = noNode;
      return;
    }
    if (this.#core.term === this.#term) this.#ticks += 1;
    else {
      // Somebody has begun an election: the same turn goes on for as long again.
      this.#term = this.#core.term;
      this.#ticks -= 1;
    }
    this.#core.forgetLeader();
    // The first tick is for all to forget; then somebody's turn begins with every second one, so that an election can
    // end on a busy machine too.
    const turn = this.#ticks / 2 - 1;
    const voters = this.#core.status().confState.voters.filter((id) => id !== this.#suspect);
    if (voters[turn % voters.length] === this.#core.id) this.#core.campaign();
  }
}
