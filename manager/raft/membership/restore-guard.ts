import type { Message, MessageType } from '../core/index.ts';
import type { RaftOptions, RaftPeer } from '../types.ts';

export type LogEnd = Pick<Message, 'index' | 'logTerm'>;

export interface RestoreGuardOptions {
  readonly isDiskOutdated: NonNullable<RaftOptions['isDiskOutdated']>;
  /** The Raft IDs of the voters, without this member's. */
  readonly otherVoters: () => readonly number[];
  readonly find: (raftId: number) => RaftPeer | undefined;
  readonly logEnd: () => LogEnd;
}

const requestTypes: ReadonlySet<MessageType> = new Set(['preVote', 'vote']);
const responseTypes: ReadonlySet<MessageType> = new Set(['preVoteResponse', 'voteResponse']);

/**
 * Filters the election messages of a member whose disk may have been restored from a snapshot. Such a member has forgotten entries that it
 * acknowledged, so its vote could elect a leader that lacks them. The member therefore exchanges no votes with a peer until it has asked
 * that peer whether its disk is outdated.
 *
 * Once a peer reports the disk as outdated, the member supports only the candidate with the longest log of all voters, which has every
 * entry that still exists. Refusing all votes would deadlock a cluster of two voters, or one whose voters were all restored.
 */
export class RestoreGuard {
  readonly #options: RestoreGuardOptions;
  /**
   * The end of each peer's log, by Raft ID, taken from its latest vote request. Every voter sends vote requests while there is no leader.
   */
  readonly #logEnds = new Map<number, LogEnd>();
  readonly #asking = new Set<number>();
  readonly #asked = new Set<number>();
  readonly #answered = new Set<number>();
  #isOutdated = false;

  constructor(options: RestoreGuardOptions) {
    this.#options = options;
  }

  /**
   * Asks the peers whether this member's disk is outdated. Call this periodically while there is no leader, because a peer may start later.
   */
  askPeers(): void {
    const { isDiskOutdated, otherVoters, find } = this.#options;
    if (this.#isOutdated) return;
    // Ask the candidates as well as the known voters, because a candidate may have joined after this disk's snapshot was taken.
    for (const raftId of new Set([...otherVoters(), ...this.#logEnds.keys()]).difference(this.#asking)) {
      const peer = find(raftId);
      if (peer === undefined) continue;
      this.#asking.add(raftId);
      void isDiskOutdated(peer).then((isOutdated) => {
        this.#isOutdated ||= isOutdated === true;
        if (isOutdated !== undefined) this.#answered.add(raftId);
        this.#asked.add(raftId);
        this.#asking.delete(raftId);
      });
    }
  }

  /** Whether a peer's message may be passed to the Raft core. */
  admits({ type, from, index, logTerm }: Message): boolean {
    const { otherVoters, logEnd } = this.#options;
    const isRequest = requestTypes.has(type);
    if (!isRequest && !responseTypes.has(type)) return true;
    if (isRequest) this.#logEnds.set(from, { index, logTerm });
    if (!this.#isOutdated) return this.#answered.has(from) && otherVoters().every((id) => this.#asked.has(id));
    const candidate = isRequest ? { index, logTerm } : logEnd();
    return otherVoters().every((id) => covers(candidate, this.#logEnds.get(id)));
  }
}

export function covers(log: LogEnd, other: LogEnd | undefined): boolean {
  return other !== undefined && (log.logTerm - other.logTerm || log.index - other.index) >= 0;
}
