import { entryDataBytes } from './codec.ts';
import type { Message } from './core/index.ts';
import type { MemberTransport } from './ports.ts';

export interface OutboxOptions extends Pick<MemberTransport, 'send' | 'flush'> {
  /** See `RaftCore.isSpare`. */
  readonly isSpare: (message: Message) => boolean;
}

/** How much longer a commit or a read can take when a follower of the last quorum stops responding. */
export const holdMs = 10;
/** An empty append carries only the commit index, as the next append will. */
export const commitHoldMs = 20;
/** A larger append gains little from growing, and could no longer be written synchronously. */
export const heldBytesMax = 32 * 1024;

/**
 * Delays and merges the leader's messages that nothing waits for: new commit indexes and, under load, entries and read
 * confirmations for followers that a quorum does not need. Raft is safe under any delay and order of messages.
 *
 * A follower that is faster than one in the quorum sooner or later responds first, and takes its place.
 */
export class Outbox {
  readonly #options: OutboxOptions;
  /** At most one of each per follower. */
  readonly #appends = new Map<number, Message>();
  readonly #heartbeats = new Map<number, Message>();
  #holdTimer: NodeJS.Timeout | undefined;
  #commitTimer: NodeJS.Timeout | undefined;
  /** Whether `#holdTimer` was started before the last `flush`. An idle leader sends to all followers at once. */
  #isBusy = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  send(message: Message): void {
    if (message.type === 'append') return this.#sendAppend(message);
    if (message.type === 'heartbeat') return this.#sendHeartbeat(message);
    // For example, a follower's read needs the entries up to its index.
    this.#release(this.#appends, message.to);
    this.#options.send(message);
  }

  #sendAppend(message: Message): void {
    const held = this.#appends.get(message.to);
    const merged = held && merge(held, message);
    if (merged === undefined) this.#release(this.#appends, message.to);
    const append = merged ?? message;
    this.#appends.set(message.to, append);
    if (append.entries.length === 0) return this.#sendCommitLater();
    if (!this.#mayHold(append)) this.#release(this.#appends, message.to);
    this.#startHolding();
  }

  /** A heartbeat confirms the reads of all earlier ones, so it replaces them. */
  #sendHeartbeat(message: Message): void {
    this.#heartbeats.set(message.to, message);
    const confirmsReads = message.context.length > 0;
    if (!confirmsReads || !this.#mayHold(message)) this.#release(this.#heartbeats, message.to);
    if (confirmsReads) this.#startHolding();
  }

  /** A membership change is never held: the link to a removed member closes once it is applied. */
  #mayHold(message: Message): boolean {
    const { entries } = message;
    if (!this.#isBusy || !this.#options.isSpare(message)) return false;
    return entryDataBytes(entries) < heldBytesMax && entries.every(({ type }) => type === 'normal');
  }

  #release(held: Map<number, Message>, to: number): void {
    const message = held.get(to);
    if (message === undefined) return;
    held.delete(to);
    this.#options.send(message);
  }

  flush(): void {
    this.#isBusy = this.#holdTimer !== undefined;
    this.#options.flush();
  }

  #startHolding(): void {
    this.#holdTimer ??= setTimeout(() => {
      this.#holdTimer = undefined;
      const behind = [...this.#appends.values()].filter(({ entries }) => entries.length > 0);
      if (behind.length + this.#heartbeats.size > 0) this.#startHolding();
      for (const { to } of behind) this.#release(this.#appends, to);
      for (const to of this.#heartbeats.keys()) this.#release(this.#heartbeats, to);
      this.flush();
    }, holdMs);
  }

  #sendCommitLater(): void {
    this.#commitTimer ??= setTimeout(() => {
      this.#commitTimer = undefined;
      for (const { to, entries } of this.#appends.values()) if (entries.length === 0) this.#release(this.#appends, to);
      this.flush();
    }, commitHoldMs);
  }

  stop(): void {
    clearTimeout(this.#holdTimer);
    clearTimeout(this.#commitTimer);
  }
}

/** One append with the effect of both. Undefined unless `next` continues `first`. */
function merge(first: Message, next: Message): Message | undefined {
  if (next.term !== first.term || next.index !== first.index + first.entries.length) return undefined;
  if (first.entries.length === 0) return next;
  return { ...first, entries: [...first.entries, ...next.entries], commit: next.commit };
}
