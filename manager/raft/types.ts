import type { Registry } from 'prom-client';
import type { Cipher } from '../../proto/base/cipher.ts';
import type { Log } from '../../proto/base/index.ts';
import type { Credentials, Implementation } from '../../proto/rpc/index.ts';
import type { ProgressState, Role } from './core/index.ts';

/**
 * The public face of a Raft member. Nothing here knows what the bytes mean that it replicates: that is the `StateMachine`'s
 * matter.
 */

/** A committed proposal at its place in the log. */
export interface AppliedEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array;
}

/**
 * The state that all members hold alike. It lives in memory: after a start it is restored from a snapshot and the log
 * behind it.
 */
export interface StateMachine {
  /**
   * Takes committed entries in order, each once per run, without gaps but for Raft's own entries. Synchronous and
   * deterministic: the result depends on nothing but the state and the entries. A throw is a bug and ends the member
   * (`onFailure`).
   */
  apply(entries: readonly AppliedEntry[]): void;
  /**
   * The state of this very moment, as chunks of any size up to some MiB. `apply` goes on while they are read, and must
   * not show in them. The reader may give up early.
   */
  capture(): AsyncIterable<Uint8Array>;
  /**
   * Replaces the whole state by what `capture` gave on some member. Chunks come in order, cut differently. `apply`
   * waits for it.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Snapshot settings that are part of the replicated state, as in `ClusterSpec`. 0 leaves a setting to the member's tuning. */
  snapshotSettings?():
    | Readonly<Record<'snapshotInterval' | 'keepOldSnapshots' | 'logEntriesForSlowFollowers', number>>
    | undefined;
}

/**
 * How a member comes to life. `bootstrap`: the first member of a new cluster, which starts with what its state machine
 * holds already (a restored snapshot, with an `epoch` above that of the cluster it came from, or nothing); `join`:
 * becomes a member of the one that any of `peers` (`host:port`) belongs to; `restart`: goes on with what the directory
 * says. `join` with a directory that has joined already is a restart.
 */
export type RaftStart =
  | { readonly mode: 'bootstrap'; readonly epoch?: number }
  | { readonly mode: 'join'; readonly peers: readonly string[] }
  | { readonly mode: 'restart' };

/** Timer and randomness, replaceable for simulations. */
export interface RaftClock {
  /** Milliseconds that never go back. */
  now(): number;
  /** Calls `tick` about every `periodMs` until the returned function is called. */
  every(periodMs: number, tick: () => void): () => void;
  /** Calls `run` when what is at hand has been dealt with: that much is one batch. */
  soon(run: () => void): void;
  /** A number in [0, 1): spreads election timeouts. */
  random(): number;
}

/** All have defaults that suit managers in one or several data centres. */
export interface RaftTuning {
  /** 100 */
  readonly tickMs?: number;
  /** Ticks without a leader before an election: 10. The real timeout is drawn from [n, 2n). */
  readonly electionTicks?: number;
  /** 3: an election needs the loss of at least three heartbeats. */
  readonly heartbeatTicks?: number;
  /** Bytes of proposals that wait for being committed; more wait in `propose`: 64 MiB. */
  readonly proposalBytesMax?: number;
  /** Bytes of one log file: 8 MiB. */
  readonly segmentBytes?: number;
  /** Bytes of the log's end that stay in memory; what is older is read from disk: 4 MiB. */
  readonly cacheBytes?: number;
  /** Log bytes after which a snapshot is taken: 32 MiB. */
  readonly snapshotLogBytes?: number;
  /** Bytes of entries that travel or are applied in one piece: 1 MiB. */
  readonly messageBytes?: number;
  /** Entries kept behind a snapshot for members that lag a little, but at most `snapshotLogBytes`: 10,000. */
  readonly entriesKept?: number;
}

export interface RaftOptions {
  /**
   * Whether the local state lists the node as a manager. A certificate outlives that role, so other nodes are refused under
   * unknown Raft IDs unless this member may be behind. When absent, the certificate is enough.
   */
  readonly isManager?: (nodeId: string) => boolean;
  /** Log, snapshots and identity of this member; made if missing. Used by nobody else. */
  readonly directory: string;
  /** Encrypts the log and snapshots, including existing ones. Without it, encrypted files are refused. */
  readonly cipher?: Cipher | undefined;
  readonly clusterId: string;
  /** This node's id, as its certificate says. */
  readonly nodeId: string;
  /** `host:port` at which the other members reach this one's `service`. */
  readonly address: string;
  readonly start: RaftStart;
  readonly stateMachine: StateMachine;
  /** Asked for each new connection, so that renewed certificates are used by themselves. */
  readonly credentials: () => Credentials;
  readonly log: Log;
  /**
   * Told once when the member cannot go on: a disk that fails, a state machine that throws. The process should end and
   * start again.
   */
  readonly onFailure: (error: Error) => void;
  readonly metrics?: Registry;
  readonly clock?: RaftClock;
  readonly tuning?: RaftTuning;
}

/** Who a member is. Raft ids are never used twice: a node that leaves and joins again gets a new one. */
export interface RaftPeer {
  readonly raftId: number;
  readonly nodeId: string;
  /** `host:port` */
  readonly address: string;
}

export interface RaftMemberStatus extends RaftPeer {
  readonly voter: boolean;
  /** Becomes a voter by itself when it has caught up. */
  readonly joining: boolean;
  /** The rest is known to the leader only. */
  readonly progress:
    | {
        readonly state: ProgressState;
        /** Highest index known to be on its disk. */
        readonly match: number;
        /** Heard from within the last election timeout. */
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
  /** This member leads and has applied all that its predecessors committed: only now may it decide anything. */
  readonly leading: boolean;
  readonly leader: RaftPeer | undefined;
  readonly committed: number;
  readonly applied: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  /** The disk has no room: this member refuses proposals. */
  readonly diskFull: boolean;
  /**
   * Why another member wants nothing to do with this one: it was removed, or belongs to a time before a recovery. It
   * has to leave and join again.
   */
  readonly refusal: string | undefined;
  readonly members: readonly RaftMemberStatus[];
}

export interface Leadership {
  readonly term: number;
  readonly leading: boolean;
  readonly leader: RaftPeer | undefined;
}

/**
 * One running member. Whatever only the leader can do rejects elsewhere with `NotLeaderError`, which names the leader's
 * address where it is known. All promises settle when the member stops.
 */
export interface RaftNode {
  readonly raftId: number;
  /** To be served, with mTLS, at `address`. */
  readonly service: Implementation<'RaftTransport'>;

  /**
   * Resolves when the entry is committed and applied on this member (that is, after `StateMachine.apply` has returned).
   *
   * Rejects with `NotLeaderError` if this member does not lead, so that nothing was written; with `exhausted` if its
   * disk is full; with `invalid` if the data are too large; with `unavailable` if the lead was lost meanwhile: then the
   * message says whether the entry is lost or may still be committed. An abort rejects with the signal's reason; an
   * entry on its way may be committed all the same.
   */
  propose(data: Uint8Array, signal?: AbortSignal): Promise<{ readonly index: number; readonly term: number }>;
  /**
   * Resolves when this member's state holds all that was committed before the call, on any member. Rejects with
   * `unavailable` without a quorum.
   */
  linearizableRead(signal?: AbortSignal): Promise<void>;

  status(): RaftStatus;
  /** Called, synchronously, on each change of leader or of `leading`. Returns what ends it. */
  onLeaderChange(listener: (leadership: Leadership) => void): () => void;
  /** Called, synchronously, after each change of `status().members` that is committed. Returns what ends it. */
  onMembersChange(listener: () => void): () => void;
  /** Leader only. Without `raftId` the most advanced voter takes over. Resolves when this member leads no more. */
  transferLeader(raftId?: number, signal?: AbortSignal): Promise<void>;

  /**
   * Leader only: takes a member out. Rejects with `failedPrecondition` if the members left could not form a quorum,
   * unless `force`. To remove the leader, it hands over first and rejects with `NotLeaderError`: ask the new one.
   */
  remove(raftId: number, options?: { readonly force?: boolean; readonly signal?: AbortSignal }): Promise<void>;

  /** Takes a snapshot now and drops the log before it. Resolves when it is on disk. */
  snapshot(): Promise<void>;
  /** Re-encrypts the log and snapshots while the member runs. Until this resolves, a restart needs both keys. */
  useKey(key: string): Promise<void>;
  /** Hands over the lead if it has it (unless told not to), writes what waits, and ends all streams and timers. */
  stop(options?: { readonly handOver?: boolean }): Promise<void>;
}
