/**
 * The data that passes between the pure Raft core and the loop around it.
 *
 * Terms, indexes and ids are safe integers. An id is a positive number that is never used again for another
 * node; 0 (`noNode`) means "none". Everything here is a value: whoever receives one must not change it.
 */

/** "No node": the leader while none is known, the vote while none is cast. */
export const noNode = 0;

/** `to`/`from` of the messages between the core and the loop's log writer (async storage writes only). */
export const appendThread = -1;

/** `to`/`from` of the messages between the core and the loop's applier (async storage writes only). */
export const applyThread = -2;

/**
 * The type of a log entry. `confChangeV1` and `confChange` entries hold an encoded `ConfChange`, and `normal` entries hold the proposed
 * data.
 */
export type EntryType = 'normal' | 'confChangeV1' | 'confChange';

/** An entry of the replicated log. A new leader appends a `normal` entry with empty data, which must be applied as a no-op. */
export type Entry = {
  readonly term: number;
  readonly index: number;
  readonly type: EntryType;
  readonly data: Uint8Array;
};

/** The state that must survive a crash, besides the log. It is written atomically, before any message that depends on it is sent. */
export type HardState = {
  readonly term: number;
  /** The node that this node voted for in `term`, or `noNode`. */
  readonly vote: number;
  /** The highest index that is known to be committed. If a crash loses an increase of it, no harm is done. */
  readonly commit: number;
};

/** A node's role and known leader. This state is informational and is never persisted. */
export type SoftState = { readonly leader: number; readonly role: Role };

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** The cluster's membership. `votersOutgoing` is non-empty only in a joint configuration. All lists are sorted in ascending order. */
export type ConfState = {
  readonly voters: readonly number[];
  readonly votersOutgoing: readonly number[];
  readonly learners: readonly number[];
  /** Voters that become learners when the joint configuration is left. */
  readonly learnersNext: readonly number[];
  /** If true, the leader leaves the joint configuration automatically. */
  readonly autoLeave: boolean;
};

export type ConfChangeOperation = 'addVoter' | 'addLearner' | 'remove' | 'update';

export type ConfChangeStep = { readonly operation: ConfChangeOperation; readonly node: number };

/**
 * How a membership change takes effect. `auto` applies a single step directly, and otherwise uses a joint configuration that is left
 * automatically. `jointImplicit` always uses a joint configuration and leaves it automatically. `jointExplicit` always uses one, and the
 * application leaves it by proposing `leaveJoint`.
 */
export type ConfChangeTransition = 'auto' | 'jointImplicit' | 'jointExplicit';

/**
 * A change of the membership. `version` picks the entry type: 1 allows exactly one step and `auto`.
 * `context` is opaque to the core and travels with the change (for example the new node's address).
 */
export type ConfChange = {
  readonly version: 1 | 2;
  readonly transition: ConfChangeTransition;
  readonly steps: readonly ConfChangeStep[];
  readonly context: Uint8Array;
};

/** What a snapshot covers: everything up to `index`, and the membership at that point. */
export type SnapshotMetadata = { readonly index: number; readonly term: number; readonly confState: ConfState };

/** `data` is opaque to the core: the state itself, or only a reference to a file that is streamed separately. */
export type Snapshot = { readonly metadata: SnapshotMetadata; readonly data: Uint8Array };

/** The types of the messages between nodes. A type is encoded as its position in this list, so add new types only at the end. */
export const peerMessageTypes = [
  'propose',
  'append',
  'appendResponse',
  'vote',
  'voteResponse',
  'preVote',
  'preVoteResponse',
  'snapshot',
  'heartbeat',
  'heartbeatResponse',
  'transferLeader',
  'timeoutNow',
  'readIndex',
  'readIndexResponse',
] as const;

export type PeerMessageType = (typeof peerMessageTypes)[number];

/** Messages between the core and the storage threads of its own node. They never leave the process. */
export type StorageMessageType = 'storageAppend' | 'storageAppendResponse' | 'storageApply' | 'storageApplyResponse';

export type MessageType = PeerMessageType | StorageMessageType;

/**
 * One record for all types, so that the hot path sees a single object shape. Fields that a type does not use are 0,
 * false, empty or undefined.
 *
 * | type | fields besides to, from, term |
 * |---|---|
 * | append | `index`, `logTerm` (the entry before `entries`), `entries`, `commit` |
 * | appendResponse | `index` (last matching, or the refused one), `reject`, `rejectHint` and `logTerm` (where to go on) |
 * | vote, preVote | `index`, `logTerm` (the candidate's last entry), `context` (filled: forced by a leader transfer) |
 * | voteResponse, preVoteResponse | `reject` |
 * | snapshot | `snapshot` |
 * | heartbeat, heartbeatResponse | `commit`, `context` (of the read index that it confirms) |
 * | propose | `entries` |
 * | transferLeader | `from` is the node that shall lead |
 * | readIndex, readIndexResponse | `entries[0].data` (the reader's context), `index` |
 * | storageAppend | `entries`, `snapshot`, hard state in `term`, `vote`, `commit` (all 0: unchanged), `responses` |
 * | storageApply | `entries`, `responses` |
 */
export type Message = {
  readonly type: MessageType;
  readonly to: number;
  readonly from: number;
  /** The sender's term. It is 0 for `propose` and `readIndex` messages, which belong to no term. */
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly commit: number;
  readonly vote: number;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | undefined;
  readonly reject: boolean;
  readonly rejectHint: number;
  readonly context: Uint8Array;
  /** Storage messages only: what to deliver once the work is done (and durable), in this order. */
  readonly responses: readonly Message[];
};

/** A read that was asked for with `readIndex(context)` may be answered once `index` has been applied. */
export type ReadState = { readonly index: number; readonly context: Uint8Array };

/**
 * Effects to carry out, in the order of the fields. `undefined` and empty lists mean: nothing to do.
 *
 * Without `asyncStorageWrites`: write `snapshot`, `entries` and `hardState`, make them durable if `mustSync` or if there is
 * a snapshot, then send `messages`, then apply `committedEntries`, then call `advance()`.
 *
 * With `asyncStorageWrites`: only hand out `messages`. Those for `appendThread` and `applyThread` carry the storage
 * work; the other fields are there to look at. Never call `advance()`.
 */
export type Ready = {
  readonly softState: SoftState | undefined;
  readonly readStates: readonly ReadState[];
  readonly snapshot: Snapshot | undefined;
  /** The entries to write. They overwrite the log from `entries[0].index` on. */
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
  /**
   * If true, `entries` and `hardState` must be durable before `messages` are sent. A `snapshot` must always be made durable first,
   * regardless of this flag.
   */
  readonly mustSync: boolean;
  readonly messages: readonly Message[];
  readonly committedEntries: readonly Entry[];
};

/**
 * Why the Raft core dropped a message or a request. Counting drops by reason reveals a faulty peer: `staleTerm`, `unknownPeer`, `ignored`,
 * `noLeader` and the `proposal…` reasons occur in healthy clusters, and the others never do.
 */
export type DropReason =
  /** The message has a type that peers may not send. */
  | 'unknownType'
  /** The message is not addressed to this node, or claims to come from this node. */
  | 'misaddressed'
  /** The message has a number out of range, a gap between its entries, or an invalid membership. */
  | 'malformed'
  /** The message's term is too far ahead to be the result of real elections. */
  | 'implausibleTerm'
  | 'staleTerm'
  /** The message is a response from a node that is not a member. */
  | 'unknownPeer'
  /** The message refers to entries or a commit index beyond the end of this node's log. */
  | 'beyondLog'
  /** The message is from a leader whose log contradicts entries that this node has committed. */
  | 'diverged'
  /** The message does not apply to this node's current role, or requires no action. */
  | 'ignored'
  | 'noLeader'
  | 'proposalNotMember'
  | 'proposalDuringTransfer'
  | 'proposalQueueFull'
  | 'proposalForwardingDisabled'
  /** The leader has far more waiting reads than healthy members would request. */
  | 'readQueueFull';

export type StepResult = 'accepted' | DropReason;

/**
 * What the core reads from the log on disk. All calls are synchronous and cheap: keep the tail in memory. The core never
 * writes; the loop stores what a `Ready` lists, and these calls must see it before `advance()` (or before the responses
 * of a storage message are delivered).
 */
export type RaftStorage = {
  /**
   * Returns the stored state; the core calls this once, at startup. `confState` is the membership at `RaftConfig.applied`, or else the
   * snapshot's membership.
   */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };
  /**
   * Entries in [`low`, `high`), ascending, at most `bytesMax` bytes (`entrySize`), but at least one.
   * `undefined` if `low` has been compacted away.
   */
  entries(low: number, high: number, bytesMax: number): readonly Entry[] | undefined;
  /** Term of the entry at `index` in [firstIndex-1, lastIndex]; `undefined` outside of that. */
  term(index: number): number | undefined;
  /** Index of the last entry, or of the snapshot if there are none. */
  lastIndex(): number;
  /** First index that `entries` can return: one after the snapshot, also when there are no entries. */
  firstIndex(): number;
  /**
   * Returns the latest snapshot, to be sent to the member `receiver`, whose next entries have been compacted. The snapshot's membership
   * must include the receiver, which ignores it otherwise. If there is no such snapshot, return undefined and start taking one. The core
   * asks again after the receiver's next response.
   */
  snapshot(receiver: number): Snapshot | undefined;
};

/**
 * How the leader confirms reads. `safe` uses a round of heartbeats.
 *
 * With `leaseBased`, which requires `checkQuorum`, such a round also gives the leader a lease of nearly one election timeout, during which
 * it answers reads at once. The nodes that responded grant no vote in that time, even after a restart. This mode trusts the clocks: reads
 * may be stale if the leader ticks more slowly than the other nodes, or if its process is paused. All nodes must have the same mode and
 * `electionTicks`.
 */
export type ReadOnlyMode = 'safe' | 'leaseBased';

export type RaftConfig = {
  readonly id: number;
  readonly storage: RaftStorage;
  /** Returns a number in [0, 1) from a seeded generator. It is used to randomize election timeouts. */
  readonly random: () => number;
  /** Ticks without a leader before an election; the real timeout is drawn from [electionTicks, 2 * electionTicks). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** The highest index that was already applied before a restart. If it is 0 or absent, the snapshot's index is used. */
  readonly applied?: number;
  readonly asyncStorageWrites?: boolean;
  /** The most bytes of entries in one append message. The default is no limit. */
  readonly messageBytesMax?: number;
  /** The most bytes of committed entries in one `Ready`. Defaults to `messageBytesMax`. */
  readonly committedBytesMax?: number;
  /** The most bytes of uncommitted proposals; further proposals are refused. The default is no limit. */
  readonly uncommittedBytesMax?: number;
  /** The most unacknowledged append messages per follower. */
  readonly inflightMessagesMax: number;
  /** The most bytes of unacknowledged appends per follower. The default is no limit. */
  readonly inflightBytesMax?: number;
  /**
   * If true, a leader steps down when it has not heard from a majority for an election timeout, and followers ignore vote requests while
   * they have a live leader.
   */
  readonly checkQuorum?: boolean;
  /** If true, a node holds a pre-vote before it raises its term, so that a node returning from a partition does not disrupt the leader. */
  readonly preVote?: boolean;
  readonly readOnly?: ReadOnlyMode;
  /** Followers refuse proposals instead of sending them to the leader. */
  readonly disableProposalForwarding?: boolean;
  /** Let membership changes into the log without checking them against the current one. For tests of recovery. */
  readonly disableConfChangeValidation?: boolean;
  /** A leader that a membership change removed or demoted becomes a follower at once, instead of leading without a vote. */
  readonly stepDownOnRemoval?: boolean;
  /** Asked before each election that this node would start. By default it may. */
  readonly mayCampaign?: () => boolean;
  /**
   * If true, a candidate requests votes before its new term is on disk. This is unsafe with `asyncStorageWrites`, because after a crash a
   * term could have two leaders. The option exists for comparison with implementations that behave this way.
   */
  readonly hastyCandidates?: boolean;
  /** Receives one human-readable line per event, synchronously. If it is omitted, no log text is built. */
  readonly log?: (level: 'debug' | 'info' | 'warn' | 'error', text: string) => void;
};

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** What a leader knows of one member. */
export type MemberStatus = {
  readonly id: number;
  readonly state: ProgressState;
  readonly match: number;
  readonly next: number;
  readonly learner: boolean;
  /** Whether the member has responded since the last quorum check. */
  readonly recentActive: boolean;
  readonly paused: boolean;
  readonly inflight: number;
  readonly inflightFull: boolean;
  /** The index of the snapshot being sent to the member, or 0. */
  readonly pendingSnapshot: number;
};

export type Status = {
  readonly id: number;
  readonly hardState: HardState;
  readonly softState: SoftState;
  readonly applied: number;
  readonly lastIndex: number;
  readonly confState: ConfState;
  /** The target of the leadership transfer in progress, or `noNode`. */
  readonly leadTransferee: number;
  /** The replication progress of each member, sorted by ID. The list is empty except on the leader. */
  readonly members: readonly MemberStatus[];
};

/**
 * The public interface of the Raft core. It expects a single caller and is not re-entrant. No method throws because of input from a peer.
 */
export type RaftCore = {
  /**
   * Advances the logical clock by one tick. `slowdown` multiplies the election timeout, but not the heartbeat interval. It must be 1 with
   * lease-based reads.
   */
  tick(slowdown?: number): void;
  /** Takes a message that a peer sent. */
  step(message: Message): StepResult;
  /**
   * Takes a response of a finished storage message that is addressed to this node (`response.to === id`). Responses to
   * other nodes are sent to them. Only with `asyncStorageWrites`, and never with anything that came from a network.
   */
  stepStorageResponse(response: Message): StepResult;

  /**
   * Proposes an entry, which a leader appends and a follower forwards. An accepted proposal is not yet committed; watch for it in
   * `committedEntries`.
   */
  propose(data: Uint8Array): StepResult;
  /**
   * Proposes several entries atomically and in order. They share one message per follower, which is much cheaper than separate proposals.
   */
  proposeBatch(batch: readonly Uint8Array[]): StepResult;
  /** Proposes a membership change. A change that is not allowed at this time is replaced with an empty normal entry. */
  proposeConfChange(change: ConfChange): StepResult;
  /**
   * Applies a committed membership change. Call this with `decodeConfChange(entry)` when applying each entry of a `confChange` type.
   * Returns the new membership, to be stored with the next snapshot. To reject a change, the application must skip this call on every node.
   */
  applyConfChange(change: ConfChange): ConfState;

  /**
   * Whether the last quorum for this kind of message, an append or a read's heartbeat, formed without its receiver. Delaying
   * the message then probably delays no commit or read.
   */
  isSpare(message: Message): boolean;

  hasReady(): boolean;
  /** Returns the pending effects and removes them from the core. The caller must carry out all of them. */
  ready(): Ready;
  /** Tells the core that the last `Ready` has been carried out. Do not call this with `asyncStorageWrites`. */
  advance(): void;

  /** Starts an election now. */
  campaign(): StepResult;
  /** Asks the leader to transfer leadership to `node`. The leader abandons the transfer after an election timeout. */
  transferLeader(node: number): StepResult;
  /** Makes a follower forget a leader that it knows to be dead, so that it can vote for another node before its own election timeout. */
  forgetLeader(): StepResult;
  /** Asks for a linearizable read; the answer comes in `readStates` with the same `context`, or never. */
  readIndex(context: Uint8Array): StepResult;
  /** Tells the core that a message to `node` could not be sent. */
  reportUnreachable(node: number): void;
  /** Tells the core whether the snapshot sent to `node` was applied or failed. */
  reportSnapshot(node: number, result: 'finished' | 'failed'): void;

  status(): Status;
  /** This and the following properties are cheap to read, so the loop can use them on every iteration instead of `status()`. */
  readonly id: number;
  readonly term: number;
  readonly role: Role;
  readonly leader: number;
  readonly lastIndex: number;
  readonly committed: number;
};
