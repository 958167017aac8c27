/**
 * The steps that the leader sends to agents to replicate volumes. Every step is idempotent, and a crash at any point loses nothing. A
 * failed step throws a message for the user. The leader bases its decisions only on the result of `inspect`.
 */
import type { ReplicaReport } from '../../gen/tallship/v1/ReplicaReport.ts';
import type { ReplicationStepRequest as Request } from '../../gen/tallship/v1/ReplicationStepRequest.ts';
import type { ReplicationStepResponse as Response } from '../../gen/tallship/v1/ReplicationStepResponse.ts';
import { label } from '../labels/table.ts';
import type { Fields, StepProtocol } from './steps.ts';

export type { VolumeGeneration } from '../../gen/tallship/v1/VolumeGeneration.ts';

export const replicationProtocol: StepProtocol<ReplicationStep, ReplicationReply> = {
  name: 'replication',
  step: { name: 'ReplicationStepRequest' },
  reply: { name: 'ReplicationStepResponse' },
};

/**
 * The label of a volume in which data was set aside, because a restore replaced it or because it diverged in a failover. Its value is the
 * name of the original volume. No prune deletes such a volume.
 */
export const keptLabel = label.keptFrom.key;

type Step<Type, Name extends keyof Request> = { readonly type: Type } & Fields<Request, Name>;

/** One side of a snapshot transfer. A `send` step on one node is paired with a `receive` step on another. */
export type TransferStep = Step<'send' | 'receive', 'volume' | 'snapshot' | 'parent'>;

/**
 * One side of the transfer of the checkpoint `id`. A `serve` step on one node is paired with a `load` step on another. Both nodes must have
 * `parent`. `snapshot` is a new ID, under which each of them keeps the data during the transfer.
 */
export type CheckpointTransferStep = Step<'serve' | 'load', 'volume' | 'id' | 'snapshot' | 'parent'>;

/**
 * The steps that change a node's role for a replicated volume.
 *
 * `activate` makes a snapshot the node's writable volume. Repeating it with the same generation, the number that rises with each change of
 * the volume's owner, changes nothing. `demote` takes the writable volume away and leaves the snapshots; `snapshot` is the one that the
 * current owner started from. Both need the volume to be unused. The node's previous writable volume is deleted if it is empty or equals
 * that snapshot, and otherwise becomes the volume `keepAs`.
 *
 * `keep` makes the snapshot itself the volume `keepAs`, and leaves the writable volume alone.
 */
export type RoleStep = Step<'activate' | 'demote' | 'keep', 'volume' | 'snapshot' | 'keepAs'>;

export type ReplicationStep =
  /** Reports the node's state of the named volumes. It changes nothing, and does not create the storage pool. */
  | Step<'inspect', 'names' | 'withTwin'>
  /**
   * Converts a plain volume by copying it into the node's btrfs pool, where it can be snapshotted. Without `isFinal`, the volume may be in
   * use and is left unchanged. With `isFinal`, it must be unused, and is switched to the copy in the pool.
   */
  | Step<'convert', 'volume' | 'isFinal'>
  /**
   * Takes a snapshot of each volume. If there are several volumes, their containers are frozen meanwhile. A volume that has not changed
   * keeps its newest snapshot instead. With `isFinal`, the volumes must be unused. With `withoutFreeze`, at most one may have changed.
   */
  | Step<'snapshot', 'volumes' | 'id' | 'isFinal' | 'withoutFreeze'>
  /** Fails unless the volume is unused, and has not changed since the snapshot. */
  | Step<'seal', 'volume' | 'snapshot'>
  | TransferStep
  | CheckpointTransferStep
  | RoleStep
  /** Deletes all of the volume's snapshots except those in `keep`. */
  | Step<'prune', 'volume' | 'keep'>
  /**
   * Stops replicating the volume on this node: deletes its snapshots and any unfinished copy into the btrfs pool, and forgets its
   * generation (the count of owner changes). If the node has the writable volume, that volume and its data are not deleted. `names`
   * are checkpoints to delete as well.
   */
  | (Step<'drop', 'volume'> & Partial<Fields<Request, 'names'>>);

export interface ReplicaState extends Fields<ReplicaReport> {
  readonly volume: 'none' | 'plain' | 'pooled';
}

export interface ReplicationReply extends Partial<Omit<Fields<Response>, 'replicas'>> {
  readonly replicas?: Readonly<Record<string, ReplicaState>>;
}

/** The best parent for an incremental transfer: the sender's newest snapshot that the receiver has too. */
export function commonSnapshot(sender: ReplicaState, receiver: ReplicaState): string | undefined {
  return sender.snapshots.findLast((id) => receiver.snapshots.includes(id));
}
