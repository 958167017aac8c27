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

/** `confChangeV1` and `confChange` hold an encoded `ConfChange` as data, `normal` whatever was proposed. */
export type EntryType = 'normal' | 'confChangeV1' | 'confChange';

/** One place in the replicated log. A `normal` entry with empty data is made by a new leader: apply it as nothing. */
export type Entry = {
  readonly term: number;
  readonly index: number;
  readonly type: EntryType;
  readonly data: Uint8Array;
};

/** What must survive a crash besides the log. Written in one piece, before the messages that promise it are sent. */
export type HardState = {
  readonly term: number;
  /** Who got this node's vote in `term`, or `noNode`. */
  readonly vote: number;
  /** Highest index known to be committed. Losing an advance of it is harmless. */
  readonly commit: number;
};

/** Worth showing, never stored. */
export type SoftState = { readonly leader: number; readonly role: Role };

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** The membership. `votersOutgoing` is filled only while a joint change is under way. All lists ascend. */
export type ConfState = {
  readonly voters: readonly number[];
  readonly votersOutgoing: readonly number[];
  readonly learners: readonly number[];
  /** Voters that become learners when the joint configuration is left. */
  readonly learnersNext: readonly number[];
  /** The leader leaves the joint configuration by itself. */
  readonly autoLeave: boolean;
};

export type ConfChangeOperation = 'addVoter' | 'addLearner' | 'remove' | 'update';

export type ConfChangeStep = { readonly operation: ConfChangeOperation; readonly node: number };

/**
 * `auto`: one step at once where that is safe, otherwise a joint configuration that is left by itself;
 * `jointImplicit`: always joint, left by itself; `jointExplicit`: always joint, left by proposing `leaveJoint`.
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

/** Messages that travel between nodes. Their places in this list are their numbers on the wire: only add at the end. */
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
  /** 0 for `propose` and `readIndex`, which belong to no term. */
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
  /** They overwrite whatever the log holds from `entries[0].index` on. */
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
  /** `entries` and `hardState` must be durable before `messages` may leave. A `snapshot` always must, whatever this says. */
  readonly mustSync: boolean;
  readonly messages: readonly Message[];
  readonly committedEntries: readonly Entry[];
};

/**
 * Why the core did nothing with a message or a request. Counting them by reason tells a broken peer from normal life:
 * `staleTerm`, `unknownPeer`, `ignored`, `noLeader` and the `proposal…` ones occur in healthy clusters, the others never.
 */
export type DropReason =
  /** Not a type that a peer may send. */
  | 'unknownType'
  /** Not addressed to this node, or it claims to come from it. */
  | 'misaddressed'
  /** A field is not a safe integer in range, entries have gaps, a membership makes no sense. */
  | 'malformed'
  /** A term so far ahead that it cannot come from elections. */
  | 'implausibleTerm'
  | 'staleTerm'
  /** A response from a node that is no member. */
  | 'unknownPeer'
  /** It speaks of entries or commits that this log cannot have. */
  | 'beyondLog'
  /** The sender may not do this in this role, or there is nothing to do. */
  | 'ignored'
  | 'noLeader'
  | 'proposalNotMember'
  | 'proposalDuringTransfer'
  | 'proposalQueueFull'
  | 'proposalForwardingDisabled'
  /** Far more reads wait than healthy members ask for. */
  | 'readQueueFull';

export type StepResult = 'accepted' | DropReason;

/**
 * What the core reads from the log on disk. All calls are synchronous and cheap: keep the tail in memory. The core never
 * writes; the loop stores what a `Ready` lists, and these calls must see it before `advance()` (or before the responses
 * of a storage message are delivered).
 */
export type RaftStorage = {
  /** Read once at the start. `confState` is the membership at `RaftConfig.applied`, or else that of the snapshot. */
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
   * The latest snapshot, for the member `receiver`, whose next entries have been compacted away. Its membership must
   * include the receiver, who ignores it otherwise. If there is none, return `undefined` and take one: the core asks again
   * after the receiver's next sign of life.
   */
  snapshot(receiver: number): Snapshot | undefined;
};

/**
 * How reads are confirmed. `safe`: by a round of heartbeats.
 *
 * `leaseBased` (needs `checkQuorum`): such a round also gives the leader a lease of nearly an election timeout, in
 * which it answers at once. Whoever answered elects nobody meanwhile, not even after a restart. This trusts the clocks:
 * reads may be stale if the leader's ticks come slower than those of others, or late because its process stood still.
 * All nodes must have the same mode and `electionTicks`.
 */
export type ReadOnlyMode = 'safe' | 'leaseBased';

export type RaftConfig = {
  readonly id: number;
  readonly storage: RaftStorage;
  /** Numbers in [0, 1), from a seeded generator: they spread the election timeouts. */
  readonly random: () => number;
  /** Ticks without a leader before an election; the real timeout is drawn from [electionTicks, 2 * electionTicks). */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Highest index already applied (after a restart); 0 or absent: the snapshot's. */
  readonly applied?: number;
  readonly asyncStorageWrites?: boolean;
  /** Bytes of entries in one append message. Absent: no limit. */
  readonly messageBytesMax?: number;
  /** Bytes of committed entries in one `Ready`. Absent: like `messageBytesMax`. */
  readonly committedBytesMax?: number;
  /** Bytes of proposals that are not yet committed; more are refused. Absent: no limit. */
  readonly uncommittedBytesMax?: number;
  /** Append messages on their way to one follower. */
  readonly inflightMessagesMax: number;
  /** Bytes on their way to one follower. Absent: no limit. */
  readonly inflightBytesMax?: number;
  /** A leader that has not heard from a majority for an election timeout steps down; followers protect a live leader. */
  readonly checkQuorum?: boolean;
  /** Ask before raising the term, so that a node that comes back does not disturb. */
  readonly preVote?: boolean;
  readonly readOnly?: ReadOnlyMode;
  /** Followers refuse proposals instead of sending them to the leader. */
  readonly disableProposalForwarding?: boolean;
  /** Let membership changes into the log without checking them against the current one. For tests of recovery. */
  readonly disableConfChangeValidation?: boolean;
  /** A leader that a membership change removed or demoted becomes a follower at once, instead of leading without a vote. */
  readonly stepDownOnRemoval?: boolean;
  /**
   * Ask for votes before the own term is on disk. Not safe with `asyncStorageWrites`: a crash may let two leaders share
   * a term. To compare with implementations that do it.
   */
  readonly hastyCandidates?: boolean;
  /** One line for humans per event. Called synchronously; absent: no text is built. */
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
  /** Heard from since the last quorum check. */
  readonly recentActive: boolean;
  readonly paused: boolean;
  readonly inflight: number;
  readonly inflightFull: boolean;
  /** Index of the snapshot on its way, or 0. */
  readonly pendingSnapshot: number;
};

export type Status = {
  readonly id: number;
  readonly hardState: HardState;
  readonly softState: SoftState;
  readonly applied: number;
  readonly lastIndex: number;
  readonly confState: ConfState;
  /** Who shall take over, while a transfer is under way; else `noNode`. */
  readonly leadTransferee: number;
  /** Filled on the leader only, ascending ids. */
  readonly members: readonly MemberStatus[];
};

/** The face of the core. One caller, no re-entrance; no call throws for anything that came from outside. */
export type RaftCore = {
  /** One step of time. `slowdown` multiplies the election timeout, but not the heartbeat interval. Lease reads need it to be 1. */
  tick(slowdown?: number): void;
  /** Takes a message that a peer sent. */
  step(message: Message): StepResult;
  /**
   * Takes a response of a finished storage message that is addressed to this node (`response.to === id`). Responses to
   * other nodes are sent to them. Only with `asyncStorageWrites`, and never with anything that came from a network.
   */
  stepStorageResponse(response: Message): StepResult;

  /** Appends (leader) or forwards (follower). Accepted is not committed: watch `committedEntries`. */
  propose(data: Uint8Array): StepResult;
  /** Several entries in this order, all or none, in one message per follower: much cheaper than one by one. */
  proposeBatch(batch: readonly Uint8Array[]): StepResult;
  /** Like `propose`. A change that is not possible right now is committed as an empty normal entry. */
  proposeConfChange(change: ConfChange): StepResult;
  /**
   * To be called with `decodeConfChange(entry)` for every committed entry of a `confChange` type, when it is applied.
   * Returns the new membership, to be stored with the next snapshot. An application that refuses a change leaves the call
   * out, on every node alike.
   */
  applyConfChange(change: ConfChange): ConfState;

  /**
   * Whether the last quorum for this kind of message, an append or a read's heartbeat, formed without its receiver. Delaying
   * the message then probably delays no commit or read.
   */
  isSpare(message: Message): boolean;

  hasReady(): boolean;
  /** Takes the effects out of the core. Each must be carried out. */
  ready(): Ready;
  /** The last `Ready` has been carried out. Not with `asyncStorageWrites`. */
  advance(): void;

  /** Starts an election now. */
  campaign(): StepResult;
  /** Asks the leader to hand over to `node`. It gives up after an election timeout. */
  transferLeader(node: number): StepResult;
  /** A follower that knows its leader to be dead helps others to win before its own timeout. */
  forgetLeader(): StepResult;
  /** Asks for a linearizable read; the answer comes in `readStates` with the same `context`, or never. */
  readIndex(context: Uint8Array): StepResult;
  /** A message to `node` could not be sent. */
  reportUnreachable(node: number): void;
  /** The snapshot that was sent to `node` arrived and was applied, or failed. */
  reportSnapshot(node: number, result: 'finished' | 'failed'): void;

  status(): Status;
  /** Cheap looks, for every turn of the loop. */
  readonly id: number;
  readonly term: number;
  readonly role: Role;
  readonly leader: number;
  readonly lastIndex: number;
  readonly committed: number;
};
