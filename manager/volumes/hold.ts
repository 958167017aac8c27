/**
 * Determines which operation, such as a move or a restore, has exclusive use of a volume. That operation is said to hold the volume. At
 * most one operation holds a volume, because each calls `holdOn` before it begins, in a transaction that touches the `Volume`. The hold is
 * derived from the operation's own record, so the two cannot disagree.
 */
import { hash } from 'node:crypto';
import type { Task } from '../../proto/model/index.ts';
import { operationAdvice } from '../../proto/model/data/operations.ts';
import { holdsCopy, isBeingRestored, type Restore, type RestoreItem } from '../../proto/model/backups/restore.ts';
import { AppError } from '../../proto/rpc/index.ts';
import type { Transaction, View } from '../store/index.ts';
import { describeData } from './inventory/node-inventory.ts';
import { blocks, involves, isActive } from './move/state.ts';
import { activePromotion, hostnameOf } from './replication/state.ts';

export interface Hold {
  readonly operation: 'move' | 'restore' | 'promotion' | 'conversion';
  /** The operation's ID, as `tsctl operation` accepts it. */
  readonly id: string;
  /** A description for error messages, such as `volume data is being moved`. */
  readonly reason: string;
}

/**
 * The operation ID of a volume's conversion, which moves it into the btrfs pool for replication. A conversion has no record of its own, so
 * the ID is derived from the volume's name.
 */
export function conversionIdOf(source: string): string {
  return hash('sha256', source).slice(0, 25);
}

/**
 * The operation that has exclusive use of a volume or directory, if any. An operation on a directory also covers the directories above and
 * below it. A restore passes `ownRestoreId` to ignore itself.
 */
export function holdOn(source: string, view: View, ownRestoreId = ''): Hold | undefined {
  const what = describeData(source, view);
  const move = view.list('VOLUME_MOVE').find((one) => isActive(one) && involves(one, source));
  if (move !== undefined) return { operation: 'move', id: move.id, reason: `${what} is being moved` };
  const restore = view.list('RESTORE').find((one) => one.id !== ownRestoreId && isBeingRestored([one], source));
  if (restore !== undefined) return { operation: 'restore', id: restore.id, reason: `${what} is being restored` };
  return replicationHoldOn(source, view);
}

/**
 * The promotion of a standby copy, or the conversion into the btrfs pool, that has exclusive use of a volume, if any. Unlike a move or a
 * restore, these keep tasks off the volume for their whole duration, on every node.
 */
export function replicationHoldOn(source: string, view: View): Hold | undefined {
  const record = view.get('REPLICATION', source);
  const promotion = activePromotion(record);
  if (promotion !== undefined) {
    const reason = `${describeData(source, view)} is being promoted on ${hostnameOf(view, promotion.toId)}`;
    return { operation: 'promotion', id: promotion.id, reason };
  }
  if (!record?.convertingNodeId) return undefined;
  const reason = `${describeData(source, view)} is being prepared for replication`;
  return { operation: 'conversion', id: conversionIdOf(source), reason };
}

/** The error message for a command that is refused because another operation has exclusive use of the volume. */
export function explainHold({ operation, id, reason }: Hold): string {
  return `${reason}; ${operationAdvice(id, { canCancel: operation === 'move' || operation === 'restore' })}`;
}

/** Why no other restore can begin while this one is underway. */
export function explainTurn({ id, status }: Restore): string {
  const advice = operationAdvice(id, { canCancel: !status.isSwitched });
  const has = (wanted: RestoreItem['origin']): boolean => status.items.some(({ origin }) => origin === wanted);
  const verb = has('ORIGIN_UPGRADE') ? 'upgraded' : has('ORIGIN_COPY') ? 'copied' : 'restored';
  return `${status.subject} is being ${verb}; ${advice}; only one restore, upgrade or copy runs at a time, in all stacks`;
}

export function requireNoHold(source: string, view: View, ownRestoreId = ''): void {
  const hold = holdOn(source, view, ownRestoreId);
  if (hold !== undefined) throw new AppError('failedPrecondition', explainHold(hold));
}

/**
 * Why no task may start on the node's copy now. A move or a restore lets tasks use the current copy while it stages the new one.
 * It blocks them from the stop until the switch, and on a node that has yet to clean up after it.
 */
export function explainBlocked(source: string, nodeId: string, view: View): string | undefined {
  if (view.list('RESTORE').some((restore) => holdsCopy(restore, source, nodeId)))
    return `${describeData(source, view)} is being restored`;
  if (view.list('VOLUME_MOVE').some((move) => blocks(move, nodeId) && involves(move, source)))
    return `${describeData(source, view)} is being moved`;
  return replicationHoldOn(source, view)?.reason;
}

/**
 * Stops the tasks that use volumes which an operation needs for itself. The orchestrator replaces the tasks, and the scheduler keeps the
 * replacements waiting. An assignment that was decided before this transaction conflicts with it.
 */
export function stopUsers(tx: Transaction, sources: readonly string[], tasks: readonly Task[]): void {
  for (const source of sources) tx.touch('VOLUME', source);
  // Clear `evictedAtMs`, so that the orchestrator does not adopt a task again that was evicted during an outage.
  for (const { evictedAtMs: _, ...task } of tasks)
    if (task.desiredState !== 'REMOVE') tx.update('TASK', { ...task, desiredState: 'SHUTDOWN' });
}
