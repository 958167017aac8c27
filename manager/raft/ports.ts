import type { RaftHistory } from '../../proto/gen/tallship/v1/RaftHistory.ts';
import type { Implementation } from '../../proto/rpc/index.ts';
import type { MemoryStorage, Message, Snapshot, SnapshotMetadata, StepResult } from './core/index.ts';
import type { Roster } from './membership/roster.ts';
import type { RaftPeer } from './types.ts';

/**
 * The interfaces through which a Raft member uses its disk and network. `disk.ts` and `transport/` implement them in production. A
 * simulation supplies its own implementations, clock and state machine, and runs the same `Member`.
 */

/** How much of the log before a snapshot is kept at most, so that members that lag slightly can catch up without the snapshot. */
export interface LogKept {
  /** The number of superseded snapshot files to keep. The default is 0. */
  readonly snapshots?: number;
  readonly entries: number;
  readonly bytes: number;
}

export interface MemberDisk {
  /** The durable state of the log, as the Raft core reads it. */
  readonly memory: MemoryStorage;
  readonly latest: { readonly snapshot: Snapshot; readonly content: { readonly roster: Roster } } | undefined;
  /**
   * Writes `storageAppend` messages durably and in order, and then makes their contents visible in `memory`. Returns whether the disk was
   * synced.
   */
  write(messages: readonly Message[]): Promise<boolean>;
  /**
   * A synchronous `write` of one message. Returns false, having done nothing, if the message cannot be written synchronously. Do not call
   * this while a `write` is in progress.
   */
  tryWriteSync(message: Message): boolean;
  /** Makes a durable write that changes nothing. Do not call this while a `write` is in progress. */
  probe(): Promise<void>;
  /** Stores a snapshot of this member's own state, and compacts the log before it. */
  takeSnapshot(
    metadata: SnapshotMetadata,
    roster: Roster,
    state: AsyncIterable<Uint8Array>,
    kept: LogKept,
  ): Promise<void>;
  /** Reads the state machine's data from the latest snapshot. The iteration throws if the data is corrupt. */
  readState(): AsyncIterable<Uint8Array>;
  /** Re-encrypts the log and the snapshots with a new key. See `RaftNode.useKey`. */
  useKey(key: string): Promise<void>;
  /** Makes current and future writes reject instead of waiting for disk space. */
  stopWaiting(): void;
  /** Closes the log's files. Call this only after the last write has finished. */
  close(): Promise<void>;
}

/** The callbacks through which the transport queries and notifies its Raft member. */
export interface TransportHooks {
  readonly roster: () => Roster;
  /** Returns the elapsed time, excluding stalls of this process. See `Ticker.countedMs`. */
  readonly countedMs: () => number;
  /** Called for each message that arrives. `onBatchEnd` is then called once for all messages that arrived together. */
  readonly step: (message: Message) => StepResult;
  readonly onBatchEnd: () => void;
  /** Called when a manager of this cluster, and of this epoch or a higher one, opens a stream, before its Raft ID is checked. */
  readonly onGreeting: (peer: RaftPeer, epoch: number) => void;
  readonly describeHistory: (askerId: number) => RaftHistory;
  /** Whether this member has already committed the index, so that a snapshot at that index is not needed. */
  readonly hasCommitted: (index: number) => boolean;
  /** Called when a node asks to become a member. Resolves with the node's Raft ID. */
  readonly add: (node: { nodeId: string; address: string }, signal: AbortSignal) => Promise<number>;
  /** Called when the last incoming stream from a member has ended. */
  readonly onStreamLost: (raftId: number) => void;
  /** Called when messages to a member were dropped. */
  readonly onLost: (raftId: number) => void;
  readonly onSnapshotSent: (raftId: number, result: 'finished' | 'failed') => void;
  /** Called when the latest snapshot file turns out to be corrupt. */
  readonly onSnapshotDamaged: () => void;
  /** Called with the reason when another member rejects this member. */
  readonly onRefused: (reason: string) => void;
}

/** A peer's history. It is `unsupported` if the peer is of an earlier release, and undefined if that member has not answered. */
export type HistoryAnswer = RaftHistory | 'unsupported' | undefined;

export interface MemberTransport {
  readonly service: Implementation<'RaftTransport'>;
  /** Queues a message for the next `flush`. It never blocks or throws, and a message that cannot be sent is dropped. */
  send(message: Message): void;
  /** Sends all queued messages immediately. */
  flush(): void;
  /** Connects to every member even without a message to send, so that the members learn that this member is up and at which address. */
  greet(): void;
  /** Returns a member's node ID and address, or undefined if the Raft ID is unknown. */
  find(raftId: number): RaftPeer | undefined;
  /** Never rejects. */
  askHistory(peer: RaftPeer): Promise<HistoryAnswer>;
  /** Records that a message arrived from a member. */
  noteHeard(raftId: number): void;
  noteRoster(roster: Roster): void;
  stop(): Promise<void>;
}
