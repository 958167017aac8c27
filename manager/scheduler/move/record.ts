import { isWithin } from '../../../proto/model/content.ts';
import type { Task } from '../../../proto/model/index.ts';
import type { MovedData } from '../../../proto/model/volume-move.ts';
import { RecordTable, volumeLocations, type View } from '../../store/index.ts';

export type Member = Pick<Task, 'serviceId' | 'serviceName' | 'slot'>;

export interface VolumeMove extends MovedData {
  readonly fromId: string;
  readonly toId: string;
  /** The slots that stop for the final pass. */
  readonly members: readonly Member[];
  /** The source is authoritative in every phase but `done`. While `stopped`, no task may use it. */
  readonly phase: 'copying' | 'stopped' | 'done' | 'failed';
  readonly error: string;
  readonly force: boolean;
  /** The nodes that have yet to clean up. */
  readonly unclean: readonly string[];
}

export const volumeMoves = new RecordTable<VolumeMove>('move.v1');

export function isActive({ phase }: VolumeMove): boolean {
  return phase === 'copying' || phase === 'stopped';
}

export function isReady(nodeId: string, view: View): boolean {
  return view.get('NODE', nodeId)?.status.state === 'READY';
}

export function overlaps(source: string, other: string): boolean {
  return isWithin(source, other) || isWithin(other, source);
}

export function involves({ sources }: Pick<VolumeMove, 'sources'>, source: string): boolean {
  return sources.some((other) => overlaps(source, other));
}

export function hasMember({ members }: Pick<VolumeMove, 'members'>, { serviceId, slot }: Member): boolean {
  return members.some((member) => member.serviceId === serviceId && member.slot === slot);
}

/** Whether the original has been given up, so that whatever reached the target may be all that is left. */
export function isOriginalLost({ sources, fromId }: VolumeMove, view: View): boolean {
  const copies = sources.flatMap((source) => volumeLocations.get(view, source)?.copies ?? []);
  return (
    view.get('NODE', fromId) === undefined || copies.some(({ nodeId, state }) => nodeId === fromId && state === 'stale')
  );
}

/** Whether a later move has taken the original to a third node. */
export function hasMovedOn({ sources, fromId }: VolumeMove, view: View): boolean {
  return sources.every((source) =>
    volumeLocations.get(view, source)?.copies.some(({ nodeId, isSuperseded }) => nodeId === fromId && isSuperseded),
  );
}

/** Whether the move keeps tasks from using its sources on the node. */
export function blocks(move: VolumeMove, nodeId: string): boolean {
  if (nodeId === move.fromId)
    return move.phase === 'stopped' || (move.phase === 'done' && move.unclean.includes(nodeId));
  return nodeId === move.toId && move.phase !== 'done' && move.unclean.includes(nodeId);
}
