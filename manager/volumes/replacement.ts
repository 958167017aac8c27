/** The port through which deployments have restores replace their data. Neither component imports the other for that. */
import type { DataChange } from '../../proto/gen/tallship/v1/DataChange.ts';
import type { RestoreItem } from '../../proto/model/backups/restore.ts';
import type { Transaction, View } from '../store/index.ts';

/** A running deployment's request to replace data. */
export interface Replacement {
  /** The ID of the operation, and of the restore that carries it out. */
  readonly id: string;
  readonly deploymentId: string;
  readonly actor: string;
  readonly change: DataChange;
  /** While it is `preparing`, all services still run. A deployment that was planned before format version 6 is only ever `stopped`. */
  readonly stage: 'preparing' | 'stopping' | 'stopped';
  /** Until when the request waits for its turn. */
  readonly waitsUntilMs: number;
  /** The copies of checkpoints that have the data from before a failed release. */
  readonly evictedLast: readonly string[];
}

/** The methods that write do nothing if the request has ended, except `complete`. */
export interface Replacements {
  list(view: View): Replacement[];
  /** Shows what the request waits for. */
  explainWait(tx: Transaction, id: string, reason: string): void;
  /** Lets the deployment stop its services, because the restore has its turn and its room. */
  proceed(tx: Transaction, id: string): void;
  fail(tx: Transaction, id: string, reason: string): void;
  /**
   * Writes the specs that belong to the new data. Call it in the transaction that makes that data current, so that no task can meet the
   * data of one version with the spec of another. Throws if the request has ended, or if one of its services has run since the stop.
   */
  complete(tx: Transaction, id: string, items: readonly RestoreItem[]): void;
}
