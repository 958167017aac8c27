import { crc32 } from 'node:zlib';
import type { AppliedEntry } from '../../../manager/raft/index.ts';
import type { Message } from '../../../manager/raft/core/index.ts';
import { Violation } from '../violation.ts';
import type { Witness } from './witnessed.ts';

interface Place {
  readonly term: number;
  readonly digest: string;
  /** Who applied it first. */
  readonly by: string;
}

/**
 * What an observer who sees everything knows of the one history: who applied what, who led when, who voted for whom.
 * The first one to do something sets what all others have to agree with, in all their lives.
 */
export class Ledger {
  readonly #history = new Map<number, Place>();
  readonly #leaders = new Map<number, number>();
  readonly #votes = new Map<string, number>();
  readonly #entries = new Map<string, string>();
  readonly #states = new Map<number, string>();
  readonly #members = new Map<number, string>();
  /** Members who were told that they would be elected, with the term. */
  readonly #encouraged = new Set<string>();
  readonly #report: (violation: Violation) => void;
  #last = 0;

  constructor(report: (violation: Violation) => void) {
    this.#report = report;
  }

  get count(): number {
    return this.#history.size;
  }

  get lastIndex(): number {
    return this.#last;
  }

  /** The eyes on one member's state machine in one of its lives. */
  witness(name: string): Witness {
    let at = 0;
    return {
      applied: (entry, before) => {
        this.#checkGap(name, at, entry.index);
        at = entry.index;
        return this.#note(name, entry, before);
      },
      restored: (index, digest) => {
        if (index !== 0 && this.#history.get(index)?.digest !== digest) {
          this.#report(new Violation('applied states are equal', `${name} restored an unknown state at ${index}`));
        }
        at = index;
      },
      holds: (index, hash) => {
        const known = this.#states.get(index) ?? hash;
        this.#states.set(index, known);
        if (known === hash) return;
        let offset = 0;
        while (known[offset] === hash[offset]) offset += 1;
        const [found, expected] = [hash, known].map((text) => text.slice(Math.max(offset - 100, 0), offset + 100));
        const message = `the state of ${name} diverges after ${index}: ${found} instead of ${expected}`;
        this.#report(new Violation('applied states are equal', message));
      },
    };
  }

  #checkGap(name: string, from: number, to: number): void {
    for (let index = from + 1; index < to; index += 1) {
      const skipped = this.#history.get(index);
      if (skipped === undefined) continue;
      this.#report(
        new Violation('committed entries are never lost', `${name} has no entry ${index}, which ${skipped.by} applied`),
      );
    }
  }

  #note(name: string, { index, term, data }: AppliedEntry, before: string): string {
    const digest = crc32(data, crc32(`${before} ${index} ${term}`)).toString(16);
    const known = this.#history.get(index);
    if (known === undefined) {
      // Between two that are known there was nothing but Raft's own entries.
      if (index < this.#last) {
        this.#report(
          new Violation('committed entries are never lost', `${name} applies ${index}, which others had without data`),
        );
      }
      this.#history.set(index, { term, digest, by: name });
      this.#last = Math.max(this.#last, index);
    } else if (known.digest !== digest) {
      const terms = `term ${term} against ${known.term}`;
      this.#report(
        new Violation(
          'committed entries are never lost',
          `${name} applies a different entry at ${index} than ${known.by}: ${terms}`,
        ),
      );
    }
    return digest;
  }

  isMember(raftId: number, member: string): void {
    const known = this.#members.get(raftId) ?? member;
    this.#members.set(raftId, known);
    if (known === member) return;
    this.#report(new Violation('IDs are never reused', `${raftId} was the id of ${known}, now of ${member}`));
  }

  /** Every message that a member sends. */
  sent(message: Message): void {
    const { type, from, to, term, reject, context } = message;
    if (type === 'append' || type === 'heartbeat' || type === 'snapshot') this.#checkLeader(from, term);
    if (type === 'voteResponse' && !reject) this.#checkVote(from, to, term);
    if (type === 'append') this.#checkEntries(message);
    if (type === 'preVoteResponse' && !reject) this.#encouraged.add(`${to} ${term}`);
    // With a context: the leader itself asked for it.
    // An answer about the term before may have come late, and counts, too.
    const wasAsked = this.#encouraged.has(`${from} ${term}`) || this.#encouraged.has(`${from} ${term - 1}`);
    if (type === 'vote' && context.length === 0 && !wasAsked) {
      this.#report(
        new Violation(
          'pre-vote precedes every campaign',
          `member ${from} campaigns in term ${term} without a pre-vote`,
        ),
      );
    }
  }

  #checkLeader(id: number, term: number): void {
    const known = this.#leaders.get(term);
    if (known === undefined) this.#leaders.set(term, id);
    else if (known !== id) {
      this.#report(new Violation('one leader per term', `members ${known} and ${id} both lead in term ${term}`));
    }
  }

  #checkVote(from: number, to: number, term: number): void {
    const key = `${from} ${term}`;
    const known = this.#votes.get(key);
    if (known === undefined) this.#votes.set(key, to);
    else if (known !== to) {
      this.#report(new Violation('one vote per term', `member ${from} voted for ${known} and ${to} in term ${term}`));
    }
  }

  /** Entries of one index and term are the same, and so is what is before them. */
  #checkEntries({ entries, logTerm, from }: Message): void {
    let before = logTerm;
    for (const { index, term, type, data } of entries) {
      const key = `${index} ${term}`;
      const content = `${before} ${type} ${crc32(data)}`;
      const known = this.#entries.get(key);
      if (known === undefined) this.#entries.set(key, content);
      else if (known !== content) {
        this.#report(new Violation('log matching', `member ${from} has a conflicting entry ${index} of term ${term}`));
      }
      before = term;
    }
  }
}
