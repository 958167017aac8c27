import type { Inflights } from './inflights.ts';
import type { ProgressState } from './types.ts';

/**
 * What the leader knows about one member's log, and how fast it may send.
 *
 * - `probe`: the follower's log is unknown behind `match`; one append at a time, until one is accepted.
 * - `replicate`: appends are sent ahead of their answers, bounded by `inflights`.
 * - `snapshot`: the follower needs entries that are gone; nothing is sent until it reports back.
 *
 * Always `match < next`: `match` is known to be there, `next` is what is sent next.
 */
export class Progress {
  readonly id: number;
  learner: boolean;
  state: ProgressState = 'probe';
  match = 0;
  next: number;
  /** Index of the snapshot on its way; 0 in all other states. */
  pendingSnapshot = 0;
  /** The follower was heard from since the last quorum check. */
  recentActive: boolean;
  /** A probe, or a message that filled `inflights`, is out: wait for any answer before the next append. */
  flowPaused = false;
  /** The last commit did not wait for this member. */
  spareForCommits = false;
  /** The last read was confirmed without this member. */
  spareForReads = false;
  readonly inflights: Inflights;
  /** Highest commit index told to the follower; it may never have arrived. */
  #sentCommit = 0;

  constructor(options: { id: number; next: number; learner: boolean; recentActive: boolean; inflights: Inflights }) {
    this.id = options.id;
    this.next = options.next;
    this.learner = options.learner;
    this.recentActive = options.recentActive;
    this.inflights = options.inflights;
  }

  get paused(): boolean {
    return this.state === 'snapshot' || this.flowPaused;
  }

  becomeProbe(): void {
    // A snapshot that is known to have been applied moves the start of the probing up.
    const applied = this.state === 'snapshot' ? this.pendingSnapshot : 0;
    this.#enter('probe');
    this.next = Math.max(this.match, applied) + 1;
    this.#sentCommit = Math.min(this.#sentCommit, this.next - 1);
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#enter('snapshot');
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.#sentCommit = index;
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.flowPaused = false;
    this.pendingSnapshot = 0;
    this.inflights.reset();
  }

  /** An append with `count` entries of `bytes` payload was sent. */
  sentEntries(count: number, bytes: number): void {
    if (this.state === 'probe') {
      if (count > 0) this.flowPaused = true;
      return;
    }
    if (count > 0) {
      this.next += count;
      this.inflights.add(this.next - 1, bytes);
    }
    this.flowPaused = this.inflights.full;
  }

  sentCommit(commit: number): void {
    this.#sentCommit = commit;
  }

  /** Telling the follower `commit` may move it on: it has (or will have) entries that it does not know as committed. */
  canBumpCommit(commit: number): boolean {
    return commit > this.#sentCommit && this.#sentCommit < this.next - 1;
  }

  /** The follower holds everything up to `index`. False if that is old news. */
  acknowledge(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.flowPaused = false;
    return true;
  }

  /**
   * The follower refused an append after `refused` and suggests to go on after `hint`. False if the refusal is older
   * than what is known by now; then nothing changes.
   */
  retreat(refused: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (refused <= this.match) return false;
      this.next = this.match + 1;
    } else {
      // A probe is answered before the next one is sent, so an answer to anything else is old.
      if (this.next - 1 !== refused) return false;
      this.next = Math.max(Math.min(refused, hint + 1), this.match + 1);
      this.flowPaused = false;
    }
    this.#sentCommit = Math.min(this.#sentCommit, this.next - 1);
    return true;
  }
}
