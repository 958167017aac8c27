/**
 * Says who may touch a volume now. At most one operation holds a volume: each asks `holdOn` before it begins, in a transaction that
 * touches the `Volume`. The hold is derived from the operation's own record, so the two cannot disagree.
 */
import { describeSource, type Task } from '../../proto/model/index.ts';
import { holdsCopy, isBeingRestored } from '../../proto/model/restore.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { Transaction, View } from '../store/index.ts';
import { blocks, involves, isActive } from './move/state.ts';
import { activePromotion, hostnameOf } from './replication/state.ts';

export interface Hold {
  readonly operation: 'move' | 'restore' | 'promotion' | 'conversion';
  /** Such as `volume data is being moved`. */
  readonly reason: string;
}

const advice: Readonly<Record<Hold['operation'], string>> = {
  move: 'wait, or use `tsctl volume move --cancel`',
  restore: 'wait, or use `tsctl backup restore --cancel`',
  promotion: 'try again shortly',
  conversion: 'try again shortly',
};

/** `ownRestoreId` names a restore that asks about its own data. A directory is also held through those above and below it. */
export function holdOn(source: string, view: View, ownRestoreId = ''): Hold | undefined {
  const what = describeSource(source);
  if (view.list('VOLUME_MOVE').some((move) => isActive(move) && involves(move, source)))
    return { operation: 'move', reason: `${what} is being moved` };
  const restores = view.list('RESTORE').filter(({ id }) => id !== ownRestoreId);
  if (isBeingRestored(restores, source)) return { operation: 'restore', reason: `${what} is being restored` };
  return replicationHoldOn(source, view);
}

/** These holds keep tasks off the volume from beginning to end, on every node. */
export function replicationHoldOn(source: string, view: View): Hold | undefined {
  const record = view.get('REPLICATION', source);
  const promotion = activePromotion(record);
  if (promotion !== undefined)
    return {
      operation: 'promotion',
      reason: `volume ${source} is being promoted on ${hostnameOf(view, promotion.toId)}`,
    };
  if (!record?.convertingNodeId) return undefined;
  return { operation: 'conversion', reason: `volume ${source} is being prepared for replication` };
}

export function requireNoHold(source: string, view: View, ownRestoreId = ''): void {
  const hold = holdOn(source, view, ownRestoreId);
  if (hold !== undefined) throw new AppError('failedPrecondition', `${hold.reason}; ${advice[hold.operation]}`);
}

/**
 * Why no task may start on the node's copy now. A move or a restore lets tasks use the current copy while it stages the new one.
 * It blocks them from the stop until the switch, and on a node that has yet to clean up after it.
 */
export function explainBlocked(source: string, nodeId: string, view: View): string | undefined {
  if (view.list('RESTORE').some((restore) => holdsCopy(restore, source, nodeId)))
    return `${describeSource(source)} is being restored`;
  if (view.list('VOLUME_MOVE').some((move) => blocks(move, nodeId) && involves(move, source)))
    return `${describeSource(source)} is being moved`;
  return replicationHoldOn(source, view)?.reason;
}

/**
 * Stops the tasks of held volumes. The orchestrator replaces them, and the scheduler keeps the replacements waiting. An assignment that
 * was decided before this transaction conflicts with it.
 */
export function stopUsers(tx: Transaction, sources: readonly string[], tasks: readonly Task[]): void {
  for (const source of sources) tx.touch('VOLUME', source);
  // Without `evictedAtMs`, the orchestrator cannot adopt a task again that an outage evicted.
  for (const { evictedAtMs: _, ...task } of tasks)
    if (task.desiredState !== 'REMOVE') tx.update('TASK', { ...task, desiredState: 'SHUTDOWN' });
}
