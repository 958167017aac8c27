import type { VolumeMoveStatus } from '../../../proto/gen/tallship/v1/VolumeMoveStatus.ts';
import { describeSource, type VolumeMove } from '../../../proto/model/index.ts';
import { phaseNames } from '../../../proto/model/data/volume-move.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { describeJobWait, type Transaction, type View } from '../../store/index.ts';
import { descriptionsOf } from '../inventory/node-inventory.ts';
import { strandingWarning } from '../kept/index.ts';
import { hasCleanupOn, hostnameOf, keptSince } from '../replication/state.ts';
import { beginMove, type MoveOptions } from './begin.ts';
import { cleanUpOf } from './mover.ts';
import { isActive, isReady } from './state.ts';
import { cancelMove, jobBlockingMove } from './transitions.ts';

/** Starts or cancels a move, and returns its ID. A repeated request returns the move that is already in progress. */
export function applyMoveRequest(tx: Transaction, request: MoveOptions & { readonly cancel: boolean }): string {
  const { source, from, to } = request;
  const current = tx.view
    .list('VOLUME_MOVE')
    .filter((move) => isActive(move) && move.sources.includes(source))
    .find(({ fromId, toId }) => (from?.id ?? fromId) === fromId && (to?.id ?? toId) === toId);
  if (current !== undefined) {
    if (request.cancel) cancelMove(tx, current.id);
    return current.id;
  }
  if (request.cancel) throw new AppError('notFound', `${describeSource(source)} is not being moved`);
  beginMove(tx, request);
  return request.id;
}

export function moveStatusOf(move: VolumeMove, view: View): VolumeMoveStatus {
  const { id, sources, replicated, error } = move;
  const services = [...new Set(move.members.map(({ serviceName }) => serviceName))];
  const isDemoting = (nodeId: string): boolean =>
    isReady(nodeId, view) && replicated.some((source) => hasCleanupOn(view.get('REPLICATION', source), nodeId));
  const isClean = move.unclean.every((nodeId) => cleanUpOf(move, nodeId, view) === 'wait');
  const settled = !isActive(move) && isClean && ![move.fromId, move.toId].some(isDemoting);
  const [from, to] = [hostnameOf(view, move.fromId), hostnameOf(view, move.toId)];
  const job = jobBlockingMove(move, view);
  const names = {
    ...(job && { jobWait: describeJobWait(job) }),
    checkpointWarnings: isActive(move)
      ? sources.flatMap((source) => strandingWarning(view, move.fromId, source) ?? [])
      : [],
    descriptions: descriptionsOf(sources, view),
    setAside: [...keptSince(replicated, to, move.createdAtMs, view), ...move.setAside],
  };
  return { id, phase: phaseNames[move.phase], error, sources, replicated, services, from, to, settled, ...names };
}
