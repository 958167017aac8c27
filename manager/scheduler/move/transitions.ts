/** The changes of phase. Each is one transaction, and rechecks what may have changed while the data was copied. */
import { describeSource, isEqual, type Node, type Task } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { volumeLocations, type Transaction, type View } from '../../store/index.ts';
import { copyOn, Locations, newCopy, withCopy, withoutCopy } from '../data/locations.ts';
import { placementObstacle } from './begin.ts';
import { moveGroupOf, unfinishedTasks } from './group.ts';
import { hasMember, isActive, volumeMoves, type VolumeMove } from './record.ts';

export function activeMove(view: View, id: string): VolumeMove {
  const move = volumeMoves.get(view, id);
  if (move === undefined || !isActive(move)) throw new AppError('failedPrecondition', 'the move has ended');
  return move;
}

export function remainingTasks(move: VolumeMove, view: View): Task[] {
  return unfinishedTasks(move.fromId, view).filter((task) => hasMember(move, task));
}

function recheck(view: View, id: string): { move: VolumeMove; to: Node } {
  const move = activeMove(view, id);
  const { sources, members } = moveGroupOf(move.sources, move.fromId, new Locations(view));
  if (!isEqual(sources, move.sources) || members.some(({ slot }) => slot === 0)) {
    throw new AppError('failedPrecondition', 'the mounts of its services changed during the move');
  }
  const to = view.get('NODE', move.toId);
  if (to?.status.state !== 'READY') throw new AppError('failedPrecondition', 'the target node is down');
  const obstacle = move.force ? undefined : placementObstacle(to, members, view);
  if (obstacle !== undefined) throw new AppError('failedPrecondition', obstacle);
  return { move: { ...move, members }, to };
}

/** Stops the tasks. The orchestrator replaces them, and the scheduler holds the replacements until the move ends. */
export function stopUsers(tx: Transaction, id: string): void {
  const { move } = recheck(tx.view, id);
  volumeMoves.put(tx, id, { ...move, phase: 'stopped' });
  for (const source of move.sources) volumeLocations.touch(tx, source);
  // Without `evictedAtMs`, the orchestrator cannot adopt a task again that a recent outage evicted.
  for (const { evictedAtMs: _evictedAtMs, ...task } of remainingTasks(move, tx.view)) {
    if (task.desiredState !== 'REMOVE') tx.update('TASK', { ...task, desiredState: 'SHUTDOWN' });
  }
}

/** Makes the target authoritative for all sources at once. */
export function switchCopies(tx: Transaction, id: string): void {
  const { move, to } = recheck(tx.view, id);
  const locations = new Locations(tx.view);
  for (const source of move.sources) {
    const location = locations.get(source);
    const original = copyOn(location, move.fromId);
    if (original?.state !== 'present') {
      throw new AppError('failedPrecondition', `${describeSource(source)} was removed during the move`);
    }
    const left = withCopy(withoutCopy(location, original, to.id), { ...original, state: 'stale', isSuperseded: true });
    locations.write(tx, withCopy(left, { ...newCopy(to, source), state: 'present' }));
  }
  volumeMoves.put(tx, id, { ...activeMove(tx.view, id), phase: 'done' });
}

/** Releases the tasks to start on the source again. Does nothing once the move has ended. */
export function failMove(tx: Transaction, id: string, error: string): void {
  const move = volumeMoves.get(tx, id);
  if (move !== undefined && isActive(move)) volumeMoves.put(tx, id, { ...move, phase: 'failed', error });
}
