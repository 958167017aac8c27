import type { Registry } from 'prom-client';
import type { Cipher } from '../../proto/base/cipher.ts';
import type { Log } from '../../proto/base/index.ts';
import type { HistoryTimeline } from '../../proto/gen/tallship/v1/HistoryTimeline.ts';
import type { Credentials, Implementation } from '../../proto/rpc/index.ts';
import type { ProgressState, Role } from './core/index.ts';

/** The public interface of a Raft member. Replicated data is opaque here; the `StateMachine` interprets it. */

/** A committed proposal and its log position. */
export interface AppliedEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}

/** The replicated in-memory state. At startup it is restored from a snapshot and the entries after it. */
export interface StateMachine {
  /**
   * Applies committed entries in order, once per run, omitting Raft's internal entries. Must be synchronous and
   * deterministic. An exception stops the member (`onFailure`).
   */
  apply(entries: readonly AppliedEntry[]): void;
  /**
   * A point-in-time copy of the state, in chunks of up to a few MiB. Concurrent `apply` calls must not affect it. The reader
   * may stop early.
   */
  capture(): AsyncIterable<Uint8Array>;
  /** Replaces the state with the output of any member's `capture`. Chunk boundaries may differ. `apply` is suspended meanwhile. */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Returns the factor, at least 1, by which timeouts are lengthened because a large state causes pauses in the process. */
  slowdown?(): number;
  /** Returns the state's most recent timelines, oldest first. They tell two histories apart even if both have used the same terms. */
  timelines?(): readonly HistoryTimeline[];
  /**
   * Returns the snapshot settings that are part of the replicated state, as in `ClusterSpec`. A value of 0 selects the member's default.
   */
  snapshotSettings?():
    | Readonly<Record<'snapshotInterval' | 'keepOldSnapshots' | 'logEntriesForSlowFollowers', number>>
    | undefined;
}

/**
 * How a member starts. `bootstrap` creates a cluster from the state machine's content, which is empty or a restored snapshot
 * (then `epoch` must exceed that of its source). `join` joins the cluster of `peers` (`host:port`), or restarts if the
 * directory has already joined. `restart` resumes from the directory.
 */
export type RaftStart =
  | { readonly mode: 'bootstrap'; readonly epoch?: number }
  | { readonly mode: 'join'; readonly peers: readonly string[] }
  | { readonly mode: 'restart' };

/** Timer and randomness, replaceable for simulations. */
export interface RaftClock {
  /** Monotonic milliseconds. */
  now(): number;
  /** Calls `tick` about every `periodMs` until the returned function is called. */
  every(periodMs: number, tick: () => void): () => void;
  /** Calls `run` after the pending I/O events have been handled, so that those events are processed as one batch. */
  soon(run: () => void): void;
  /** Returns a random number in [0, 1), which is used to randomize election timeouts. */
  random(): number;
}

/** Optional Raft settings. Their defaults suit managers in one or several data centres. */
export interface RaftTuning {
  /** The duration of a Raft tick. Default: 100 ms. */
  readonly tickMs?: number;
  /** The ticks without a leader before an election, n. The actual timeout is random in [n, 2n). Default: 10. */
  readonly electionTicks?: number;
  /** The ticks between the leader's heartbeats. Default: 3, so that an election requires the loss of at least three heartbeats. */
  readonly heartbeatTicks?: number;
  /** The most bytes of uncommitted proposals in the log; further proposals wait in `propose`. Default: 64 MiB. */
  readonly proposalBytesMax?: number;
  /** The size of one log segment file. Default: 8 MiB. */
  readonly segmentBytes?: number;
  /** How many bytes at the end of the log are cached in memory. Default: 4 MiB. */
  readonly cacheBytes?: number;
  /** How many bytes of entries are applied before the next snapshot is taken. Default: 32 MiB. */
  readonly snapshotLogBytes?: number;
  /** The most bytes of entries that are sent or applied in one batch. Default: 1 MiB. */
  readonly messageBytes?: number;
  /** How many entries before a snapshot are kept for members that lag slightly, up to a total of `snapshotLogBytes`. Default: 10,000. */
  readonly entriesKept?: number;
}

export interface RaftOptions {
  /**
   * Whether the local state lists the node as a manager. A manager certificate stays valid after a demotion, so a peer with an unknown Raft
   * ID is rejected if this returns false, unless this member's state may be outdated. Without this option, the certificate is enough.
   */
  readonly isManager?: (nodeId: string) => boolean;
  /** The directory for this member's log, snapshots and identity file, and for nothing else. It is created if it is missing. */
  readonly directory: string;
  /** Encrypts the log and snapshots, including existing ones. Without it, encrypted files are refused. */
  readonly cipher?: Cipher | undefined;
  readonly clusterId: string;
  /** The node ID in this node's certificate. */
  readonly nodeId: string;
  /** `host:port` at which the other members reach this one's `service`. */
  readonly address: string;
  readonly start: RaftStart;
  readonly stateMachine: StateMachine;
  /** Called for each new connection, to pick up renewed certificates. */
  readonly credentials: () => Credentials;
  readonly log: Log;
  /** Called once on a fatal error, such as a disk failure or a state machine exception. The process should restart. */
  readonly onFailure: (error: Error) => void;
  /**
   * Called once when a peer has proven that this member's disk is from an earlier time, with the addresses of the other managers. The
   * member has stopped and has left its files in place. It can return only by rejoining under a new Raft ID.
   */
  readonly onLogLost?: (managers: readonly string[]) => void;
  /** Whether a leader would take this node back under a new Raft ID. If not, a member that has lost entries waits for the next election. */
  readonly canRejoin?: () => boolean;
  /**
   * Asks whether a peer knows of a later state of this member's disk. Resolves with undefined if the peer does not respond, and never
   * rejects. Provide this option if the disk may have been restored from a snapshot; see "Restored disks" in the README.
   */
  readonly isDiskOutdated?: ((peer: RaftPeer) => Promise<boolean | undefined>) | undefined;
  readonly metrics?: Registry;
  readonly clock?: RaftClock;
  readonly tuning?: RaftTuning;
}

/** A member's identity. Raft IDs are never reused: a node that rejoins gets a new one. */
export interface RaftPeer {
  readonly raftId: number;
  readonly nodeId: string;
  /** The `host:port` of the member's Raft service. */
  readonly address: string;
}

export interface RaftMemberStatus extends RaftPeer {
  readonly voter: boolean;
  /** If true, the member is a learner that is promoted to voter automatically once it has caught up. */
  readonly joining: boolean;
  /** How long ago this manager received a Raft message from the member. It is `Infinity` if it has received none. */
  readonly silentMs: number;
  /** Set if the member's state and this manager's each have changes that the other lacks. */
  readonly hasForked?: true;
  /** Set if the member answers, but has long stored none of the committed entries that it lacks. Only the leader's status has it. */
  readonly isStalled?: true;
  /** The member's replication progress. It is undefined except in the leader's status. */
  readonly progress:
    | {
        readonly state: ProgressState;
        /** The highest log index that is known to be on the member's disk. */
        readonly match: number;
        /** Whether the member has responded within the last election timeout. */
        readonly reachable: boolean;
      }
    | undefined;
}

export interface RaftStatus {
  readonly raftId: number;
  readonly clusterId: string;
  readonly epoch: number;
  readonly term: number;
  readonly role: Role;
  /** True if this member is the leader and has applied all entries of earlier terms, so that it may make decisions. */
  readonly leading: boolean;
  readonly leader: RaftPeer | undefined;
  readonly committed: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  /** True while the Raft log's disk is full. Proposals are rejected in that time. */
  readonly diskFull: boolean;
  /** Set while that disk is full, or a write to it hangs. */
  readonly cannotWrite?: true;
  /**
   * Why a peer rejects this member, for example because it was removed or its epoch predates a recovery. In those cases it must leave and
   * rejoin. Also why this member rejects a leader whose history has diverged from its own.
   */
  readonly refusal: string | undefined;
  readonly members: readonly RaftMemberStatus[];
  /** The voters that do not answer this member. Undefined unless it has had no leader for much longer than an election takes. */
  readonly silentVoters?: readonly RaftPeer[] | undefined;
}

export interface Leadership {
  readonly term: number;
  readonly leading: boolean;
  readonly leader: RaftPeer | undefined;
}

/**
 * A running member. On a follower, leader-only methods reject with `NotLeaderError`, which has the leader's address if
 * known. All promises settle when the member stops.
 */
export interface RaftNode {
  readonly raftId: number;
  /** The Raft RPC service. The caller must serve it over mTLS at the member's `address`. */
  readonly service: Implementation<'RaftTransport'>;

  /**
   * Proposes an entry. Resolves when it is committed and applied on this member, that is, after `StateMachine.apply` has returned.
   *
   * Rejects with `NotLeaderError` if this member is not the leader, in which case nothing was written; with `exhausted` if its disk is
   * full; with `invalid` if the data is too large; and with `unavailable` if leadership was lost meanwhile. The message of that error says
   * whether the entry is lost or may still be committed. An abort rejects with the signal's reason, but an entry that is already in the log
   * may still be committed.
   */
  propose(data: Uint8Array, signal?: AbortSignal): Promise<{ readonly index: number; readonly term: number }>;
  /** Resolves when this member has applied everything committed before the call. Rejects with `unavailable` without a quorum. */
  linearizableRead(signal?: AbortSignal): Promise<void>;
  /**
   * Whether a quorum, asked after this call began, still follows the leader of `term`. Unlike a read, it does not wait until
   * this member has stored and applied what is committed, so a slow disk does not delay it. Rejects as a read does.
   */
  confirmTerm(term: number): Promise<boolean>;

  status(): RaftStatus;
  /** Calls the listener synchronously when the leader or `leading` changes. Returns an unsubscribe function. */
  onLeaderChange(listener: (leadership: Leadership) => void): () => void;
  /** Calls the listener synchronously after each committed change of `status().members`. Returns an unsubscribe function. */
  onMembersChange(listener: () => void): () => void;
  /**
   * Transfers leadership to `raftId`, or by default to the most up-to-date voter. Resolves when this member has stepped down. Only the
   * leader may call this.
   */
  transferLeader(raftId?: number, signal?: AbortSignal): Promise<void>;

  /**
   * Removes a member; only the leader may call this. Unless forced, rejects with `failedPrecondition` if the remaining members could not
   * form a quorum. When removing itself, the leader transfers leadership and rejects with `NotLeaderError`, and the caller must retry on
   * the new leader.
   */
  remove(raftId: number, options?: { readonly force?: boolean; readonly signal?: AbortSignal }): Promise<void>;

  /** Takes a snapshot now and drops the log before it. Resolves when it is on disk. */
  snapshot(): Promise<void>;
  /** Re-encrypts the log and snapshots while the member runs. Until this resolves, a restart needs both keys. */
  useKey(key: string): Promise<void>;
  /** Transfers leadership unless `handOver` is false, flushes pending writes, and closes all streams and timers. */
  stop(options?: { readonly handOver?: boolean }): Promise<void>;
}
