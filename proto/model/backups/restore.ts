/** What the leader and the agents share about restores. manager/backups/restore/README.md describes the protocol. */
import type { DumpCommand } from '../../gen/tallship/v1/DumpCommand.ts';
import type { Restore } from '../../gen/tallship/v1/Restore.ts';
import type { RestoreItem } from '../../gen/tallship/v1/RestoreItem.ts';
import type { RestoreStatus } from '../../gen/tallship/v1/RestoreStatus.ts';
import type { RestoreStepRequest as Request } from '../../gen/tallship/v1/RestoreStepRequest.ts';
import type { RestoreStepResponse as Response } from '../../gen/tallship/v1/RestoreStepResponse.ts';
import type { RepositoryKeys } from './backups.ts';
import { isWithin } from '../images/content.ts';
import type { Fields, StepProtocol } from '../data/steps.ts';

export type { Restore, RestoreItem, RestoreStatus };

export const restoreProtocol: StepProtocol<RestoreStep, RestoreReply> = {
  name: 'restore',
  step: { name: 'RestoreStepRequest' },
  reply: {
    name: 'RestoreStepResponse',
    pack: (reply) => ({ ...reply, hasRepository: reply.runs !== undefined }),
    unpack: ({ hasRepository, runs, ...reply }: Response) => ({ ...reply, ...(hasRepository && { runs }) }),
  },
};

/** One item of a restore, with the volume name or host path that it has on the node. */
export interface ItemReference extends Fields<Request, 'id' | 'suffix'>, Partial<Fields<Request, 'evictedLast'>> {
  readonly item: Pick<RestoreItem, 'data' | 'origin' | 'from' | 'bytes' | 'fromSubpath'>;
}

type Step<Type, Name extends keyof Request = never> = { readonly type: Type } & Fields<Request, Name>;

/** The restore steps that only read the repository. They take no repository lock. */
export type ReadAction =
  /** Lists the backup runs whose ID starts with `prefix`, except those in `knownIds`. */
  | Step<'runs', 'prefix' | 'knownIds' | 'skipsLost'>
  | Step<'state', 'snapshotId'>
  | Step<'content', 'snapshotId' | 'digests'>
  | (Step<'download'> & ItemReference)
  /** Passes a dump to a command in the container of a task. */
  | Step<'load', 'snapshotId' | 'taskId' | 'command'>;

/**
 * The steps on one item of a restore. Each is idempotent. `clear` prepares an item: it protects a checkpoint from eviction, or else creates
 * an empty staging area, with room for the item's live data. `seal` marks the staged data as complete. `clone` stages a copy of data that
 * the node has; for an upgrade, it adds the old data to the cleared staging area.
 */
export type ItemAction = 'clear' | 'clone' | 'seal' | 'swap' | 'revert' | 'finish';

/** The steps that run commands in the temporary tasks of an upgrade. `pipe` passes the output of `dump` to a command in another task. */
export type CommandAction = (Step<'probe'> | Step<'pipe', 'taskId' | 'command'>) & {
  readonly dump: Fields<DumpCommand>;
};

export type RestoreStep =
  | (ReadAction & Fields<Request, 'isLinked'> & { readonly repository: RepositoryKeys })
  | Step<'serve', 'path'>
  | CommandAction
  /** Reads the last lines of a temporary task's log. */
  | Step<'log', 'taskId'>
  | (Step<ItemAction> & ItemReference);

/** An agent's reply to a restore step. `runs` is absent if the repository does not exist. */
export type RestoreReply = Partial<Omit<Fields<Response>, 'hasRepository'>>;

export function isFromRepository({ origin }: Pick<RestoreItem, 'origin'>): boolean {
  return origin === 'ORIGIN_FILES' || origin === 'ORIGIN_DUMP';
}

/** Whether the `clone` step stages the whole item, from data that its node has. */
export function isCloned({ origin }: Pick<RestoreItem, 'origin'>): boolean {
  return origin === 'ORIGIN_CHECKPOINT' || origin === 'ORIGIN_COPY' || origin === 'ORIGIN_KEPT_COPY';
}

/** Whether the item is made from data that services may be writing to, so that it can be staged only after they have stopped. */
export function readsLiveData({ origin, from, data }: Pick<RestoreItem, 'origin' | 'from' | 'data'>): boolean {
  return (
    origin === 'ORIGIN_COPY' || origin === 'ORIGIN_UPGRADE' || (origin === 'ORIGIN_KEPT_COPY' && from === data.source)
  );
}

/** The volumes and directories that must stay where they are for an item: the one that it replaces, and the one that it is made from. */
export function heldSourcesOf(item: RestoreItem): string[] {
  return [item.data.source, ...(readsLiveData(item) ? [item.from] : [])];
}

export function isUnderway({ status: { phase } }: Pick<Restore, 'status'>): boolean {
  return phase !== 'RESTORE_DONE' && phase !== 'RESTORE_FAILED';
}

export function itemsAround({ status }: Pick<Restore, 'status'>, source: string): RestoreItem[] {
  return status.items.filter(({ data }) => isWithin(source, data.source) || isWithin(data.source, source));
}

/** Whether a restore keeps tasks from using the node's copy of a volume or host path. */
export function holdsCopy(restore: Restore, source: string, nodeId: string): boolean {
  const { phase, isSwitched } = restore.status;
  if (isSwitched) return false;
  const items = itemsAround(restore, source);
  if (phase === 'RESTORE_STOPPED') return items.length > 0;
  const own = items.filter((item) => item.nodeId === nodeId && restore.unclean.includes(nodeId));
  return own.some(({ previousNodeId }) => restore.mayHaveSwapped || previousNodeId !== nodeId);
}

/**
 * Whether a restore may still change or read a copy of this volume or host path. While it may, nothing else may move, promote or replicate that
 * data.
 */
export function isBeingRestored(restores: readonly Restore[], source: string): boolean {
  return restores
    .filter((one) => isUnderway(one) && !one.status.isSwitched)
    .flatMap(({ status }) => status.items.flatMap(heldSourcesOf))
    .some((held) => isWithin(source, held) || isWithin(held, source));
}

/** The name prefix of the temporary service that loads a dump, and of that service's volumes. */
export function loaderPrefix(restoreId: string): string {
  return `restore-${restoreId}-`;
}

/** Whether a name is that of a temporary service of one of the restores, or of such a service's volume. */
export function isOfLoader(restores: readonly Pick<Restore, 'id'>[], name: string): boolean {
  return restores.some(({ id }) => name.startsWith(loaderPrefix(id)));
}
