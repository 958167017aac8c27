/**
 * What the leader asks of agents to replicate volumes. Every step can be repeated, and a crash at any point loses nothing. A step
 * that fails throws a sentence for the user; what the leader must decide on, it learns from `inspect`.
 */
import { label } from './labels/table.ts';
import type { StepProtocol } from './steps.ts';

export const replicationProtocol: StepProtocol<ReplicationStep, ReplicationReply> = { address: 'replication.v1' };

/** On a volume that holds what was replaced or has diverged: the name that it had. No prune deletes such a volume. */
export const keptLabel = label.keptFrom.key;

/** A node remembers the highest generation that it has seen of each volume, and refuses a step with a lower one. */
export interface VolumeGeneration {
  readonly name: string;
  readonly generation: number;
}

/** Changes nothing, and creates no pool. */
interface Inspect {
  readonly type: 'inspect';
  /** If absent, every volume of which the node has snapshots or a generation. */
  readonly names?: readonly string[];
}

/** The steps on the owner. */
type OwnerStep =
  /** Copies a volume into the pool. Without `isFinal` it may be in use and stays as it is; with it, it must be unused, and is switched. */
  | { readonly type: 'convert'; readonly volume: VolumeGeneration; readonly isFinal: boolean }
  /**
   * Takes a snapshot of each volume; of several, while their containers are frozen. A volume that has not changed keeps its newest
   * snapshot instead. `id` is never used twice, and has at most 64 letters, digits, `-` and `_`. With `isFinal`, the volumes must be unused.
   */
  | {
      readonly type: 'snapshot';
      readonly volumes: readonly VolumeGeneration[];
      readonly id: string;
      readonly isFinal?: boolean;
    }
  /** Fails unless the volume is unused, and has not changed since the snapshot. */
  | { readonly type: 'seal'; readonly volume: VolumeGeneration; readonly snapshot: string };

/** `send` is paired with `receive`. With a `parent`, which both nodes must have, only the difference travels. */
export interface TransferStep {
  readonly type: 'send' | 'receive';
  readonly volume: VolumeGeneration;
  readonly snapshot: string;
  readonly parent?: string | undefined;
}

/**
 * `activate` makes a snapshot the node's writable volume; repeated at the same generation, it changes nothing. `demote` takes the
 * writable volume away, and leaves the snapshots; `snapshot` is the one that the current owner started from. Both need the volume to be
 * unused. What the node had is deleted if it is empty or equals that snapshot, or else becomes the volume `keepAs`.
 * `keep` makes the snapshot itself the volume `keepAs`, and leaves the writable volume alone.
 */
export interface RoleStep {
  readonly type: 'activate' | 'demote' | 'keep';
  readonly volume: VolumeGeneration;
  readonly snapshot: string;
  /** The same in every attempt. */
  readonly keepAs: string;
}

type CleanUpStep =
  /** Deletes all other snapshots. */
  | { readonly type: 'prune'; readonly volume: VolumeGeneration; readonly keep: readonly string[] }
  /** Deletes all snapshots and an unfinished conversion, and forgets the generation. A writable volume stays. */
  | { readonly type: 'drop'; readonly volume: VolumeGeneration };

export type ReplicationStep = Inspect | OwnerStep | TransferStep | RoleStep | CleanUpStep;

export interface ReplicaState {
  /** 0 if the node has seen none. It can be above the volume's after a restore of the cluster, or an activation that was given up. */
  readonly generation: number;
  /** The node's writable volume of that name. A `plain` one needs `convert`. */
  readonly volume: 'none' | 'plain' | 'pooled';
  /** Complete and on disk, oldest first. An owner whose pool is almost full deletes its own. */
  readonly snapshots: readonly string[];
  /**
   * The newest unpruned snapshot that the writable volume was taken as or activated from, even if a full pool has deleted it. Absent once
   * the volume was removed, recreated or replaced.
   */
  readonly basis?: string | undefined;
}

export interface ReplicationReply {
  /** Of `inspect`, by name. */
  readonly replicas?: Readonly<Record<string, ReplicaState>>;
  /** Of `inspect`: why the node cannot have a pool, such as a kernel without btrfs. It may then have snapshots that it cannot see. */
  readonly obstacle?: string | undefined;
  /** Of `snapshot`, by name: the snapshot with the volume's present content, which is an older one if nothing has changed. */
  readonly snapshots?: Readonly<Record<string, string>>;
  /** Of `convert`: a backup is reading the volume, so it cannot be switched now. */
  readonly isBusy?: boolean;
  /** Of `send`: the length of the stream. */
  readonly bytes?: number;
  /** Of `activate`, `demote` and `keep`: `keepAs`, if that volume exists now. */
  readonly kept?: string | undefined;
}

/** The best parent for a transfer: the sender's newest snapshot that the receiver has too. */
export function commonSnapshot(sender: ReplicaState, receiver: ReplicaState): string | undefined {
  return sender.snapshots.findLast((id) => receiver.snapshots.includes(id));
}
