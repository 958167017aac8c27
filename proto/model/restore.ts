/** What the leader and the agents share about restores. manager/backups/restore/README.md describes the protocol. */
import type { Restore } from '../gen/tallship/v1/Restore.ts';
import type { RestoreItem } from '../gen/tallship/v1/RestoreItem.ts';
import type { RestoreStatus } from '../gen/tallship/v1/RestoreStatus.ts';
import type { BackupRun, RepositoryKeys } from './backups.ts';
import { isWithin } from './content.ts';
import type { StepProtocol } from './steps.ts';

export type { Restore, RestoreItem, RestoreStatus };

export const restoreProtocol: StepProtocol<RestoreStep, RestoreReply> = { address: 'restore.v1' };

/** One item of a restore, with the name that its source has on the node. */
export interface ItemReference {
  readonly id: string;
  /** Ends the name under which the replaced data is kept. */
  readonly suffix: string;
  readonly item: Pick<RestoreItem, 'data' | 'origin' | 'from' | 'bytes'>;
}

/** These only read the repository, and take no lock in it. */
export type ReadAction =
  /** Lists the runs whose ID starts with `prefix`, apart from the known ones. */
  | { readonly type: 'runs'; readonly prefix: string; readonly knownIds: readonly string[] }
  | { readonly type: 'state'; readonly snapshotId: string }
  | { readonly type: 'content'; readonly snapshotId: string; readonly digests: readonly string[] }
  | ({ readonly type: 'download' } & ItemReference)
  /** Passes a dump to a command in the container of a task. */
  | {
      readonly type: 'load';
      readonly snapshotId: string;
      readonly taskId: string;
      readonly command: readonly string[];
    };

/** Each can be repeated. `clear` makes empty staging for a dump, and `seal` says that the staging is complete. */
export type ItemAction = 'clear' | 'seal' | 'swap' | 'revert' | 'finish';

export type RestoreStep =
  /** `isLinked`: the step is paired with `serve` on the node that has the repository's directory. */
  | (ReadAction & { readonly repository: RepositoryKeys; readonly isLinked: boolean })
  | { readonly type: 'serve'; readonly path: string }
  | ({ readonly type: ItemAction } & ItemReference);

export interface RestoreReply {
  /** Of `runs`; absent if there is no repository. */
  readonly runs?: readonly BackupRun[];
  /** Of `state`: a `SnapshotRecord` in base64, without tasks. */
  readonly state?: string;
  /** Of `clear`. */
  readonly path?: string;
  /** Of `swap`: see `RestoreItem.kept`. */
  readonly kept?: string;
}

export function isUnderway({ status: { phase } }: Pick<Restore, 'status'>): boolean {
  return phase !== 'RESTORE_DONE' && phase !== 'RESTORE_FAILED';
}

export function itemsAround({ status }: Pick<Restore, 'status'>, source: string): RestoreItem[] {
  return status.items.filter(({ data }) => isWithin(source, data.source) || isWithin(data.source, source));
}

/** Whether the restore keeps tasks from using the node's copy of a source. */
export function holdsCopy(restore: Restore, source: string, nodeId: string): boolean {
  const { phase, isSwitched } = restore.status;
  if (isSwitched) return false;
  const items = itemsAround(restore, source);
  if (phase === 'RESTORE_STOPPED') return items.length > 0;
  const own = items.filter((item) => item.nodeId === nodeId && restore.unclean.includes(nodeId));
  return own.some(({ previousNodeId }) => restore.mayHaveSwapped || previousNodeId !== nodeId);
}

/** Whether a restore may still change a copy of the source. Nothing else may move, promote or replicate it meanwhile. */
export function isBeingRestored(restores: readonly Restore[], source: string): boolean {
  return restores.some((one) => isUnderway(one) && !one.status.isSwitched && itemsAround(one, source).length > 0);
}

/** The temporary service that loads a dump, and its volumes, have names that start with this. */
export function loaderPrefix(restoreId: string): string {
  return `restore-${restoreId}-`;
}
