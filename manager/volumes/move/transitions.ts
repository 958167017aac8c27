/** The phase transitions of a move. Each is one transaction, and rechecks what may have changed while the data was copied. */
import { isEqual, type Node, type Task, type VolumeMove } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import {
  clusterVersion,
  jobBlockingStop,
  requireTurns,
  sinceVersion5,
  type Transaction,
  type TryPlacement,
  type View,
} from '../../store/index.ts';
import { stopUsers } from '../hold.ts';
import { describeData } from '../inventory/node-inventory.ts';
import { noteMoved, noteReplaced } from '../replication/state.ts';
import { unfinishedTasks } from '../tasks.ts';
import { copyOn, newCopy, Volumes, withCopy, withReplacedCopy } from '../volumes.ts';
import { placementObstacle } from './begin.ts';
import { moveGroupOf } from './group.ts';
import { undoActivation } from './replicated.ts';
import { activeMove, hasMember, involves, isActive } from './state.ts';

export function remainingTasks(move: VolumeMove, view: View): Task[] {
  return unfinishedTasks(move.fromId, view).filter((task) => hasMember(move, task));
}

function recheck(view: View, id: string, tryPlacement: TryPlacement): { move: VolumeMove; to: Node } {
  const move = activeMove(view, id);
  const { sources, members } = moveGroupOf(move.sources, move.fromId, new Volumes(view));
  if (!isEqual(sources, move.sources) || members.some(({ slot }) => slot === 0)) {
    throw new AppError('failedPrecondition', 'the mounts of its services changed during the move');
  }
  const to = view.get('NODE', move.toId);
  if (to?.status.state !== 'READY') throw new AppError('failedPrecondition', 'the target node is down');
  const obstacle = move.force ? undefined : placementObstacle(to, members, view, tryPlacement);
  if (obstacle !== undefined) throw new AppError('failedPrecondition', obstacle);
  return { move: { ...move, members }, to };
}

/** Whether a host's shutdown has started the move. */
function isHandOver({ createdAtMs, fromId }: VolumeMove, view: View): boolean {
  return createdAtMs >= (view.get('NODE', fromId)?.status.shutdown?.startedAtMs ?? Infinity);
}

/** The job that must end before the final pass. A shutdown has waited for it already, and cannot wait any longer. */
export function jobBlockingMove(move: VolumeMove, view: View): Task | undefined {
  if (move.phase !== 'MOVE_COPYING' || isHandOver(move, view)) return undefined;
  return jobBlockingStop(view, remainingTasks(move, view));
}

/** Stops the services for the final pass, unless that would interrupt a job. */
export function beginFinalPass(tx: Transaction, id: string, tryPlacement: TryPlacement): void {
  const { move } = recheck(tx.view, id, tryPlacement);
  if (jobBlockingMove(move, tx.view) !== undefined) return tx.put('VOLUME_MOVE', move);
  const tasks = remainingTasks(move, tx.view);
  tx.put('VOLUME_MOVE', { ...move, phase: 'MOVE_STOPPED' });
  requireTurns(tx, tasks);
  stopUsers(tx, move.sources, tasks);
}

/** Makes the target's copies current for all sources in one transaction, and marks the move as done. */
export function switchCopies(tx: Transaction, id: string, tryPlacement: TryPlacement): void {
  const { move, to } = recheck(tx.view, id, tryPlacement);
  const volumes = new Volumes(tx.view);
  for (const source of move.sources) {
    const volume = volumes.get(source);
    const original = copyOn(volume, move.fromId);
    if (original?.state !== 'COPY_PRESENT') {
      throw new AppError('failedPrecondition', `${describeData(source, tx.view)} was removed during the move`);
    }
    const left = withReplacedCopy(volume, { ...original, isSuperseded: true }, to.id);
    volumes.write(tx, withCopy(left, { ...newCopy(volumes.view, to, source), state: 'COPY_PRESENT' }), {
      id,
      cause: 'CAUSE_MOVE',
    });
    if (move.replicated.includes(source)) noteMoved(tx, source, move);
    else noteReplaced(tx, source);
  }
  clearFailures(tx, move);
  tx.put('VOLUME_MOVE', { ...activeMove(tx.view, id), phase: 'MOVE_DONE' });
}

export function cancelMove(tx: Transaction, id: string): void {
  failMove(tx, id, 'the move was cancelled', { isCancelled: true });
}

/** Marks a move as failed, which lets the tasks start on the source node again. Does nothing if the move has already ended. */
export function failMove(tx: Transaction, id: string, error: string, { isCancelled = false } = {}): void {
  const move = tx.get('VOLUME_MOVE', id);
  if (move === undefined || !isActive(move)) return;
  // Do not list a failed move as a problem if a host shutdown started it. Such a move is only an attempt, and the host reports its outcome.
  const isProblem = !isCancelled && !isHandOver(move, tx.view) && clusterVersion(tx.view) >= 4;
  if (isProblem) clearFailures(tx, move);
  tx.put('VOLUME_MOVE', {
    ...move,
    phase: 'MOVE_FAILED',
    error,
    ...(isCancelled && sinceVersion5(tx.view, { isCancelled })),
    ...(isProblem && { failedAtMs: Math.floor(tx.nowMs) }),
  });
  undoActivation(tx, move);
}

/** Clears the failure mark of earlier moves of the same data, because this move's outcome replaces theirs. */
function clearFailures(tx: Transaction, move: VolumeMove): void {
  for (const { failedAtMs, ...earlier } of tx.view.list('VOLUME_MOVE'))
    if (failedAtMs !== undefined && earlier.sources.some((source) => involves(move, source)))
      tx.put('VOLUME_MOVE', earlier);
}
