import type { MoveVolumeRequest } from '../../proto/gen/tallship/v1/MoveVolumeRequest.ts';
import type { PlanVolumesRequest } from '../../proto/gen/tallship/v1/PlanVolumesRequest.ts';
import type { VolumeCopyRequest } from '../../proto/gen/tallship/v1/VolumeCopyRequest.ts';
import type { VolumeList } from '../../proto/gen/tallship/v1/VolumeList.ts';
import type { VolumeMoveStatus } from '../../proto/gen/tallship/v1/VolumeMoveStatus.ts';
import type { VolumePlan } from '../../proto/gen/tallship/v1/VolumePlan.ts';
import { describeSource, normalizeSource } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import {
  adoptCopy,
  announceServices,
  beginMove,
  cleanUpOf,
  DataPreview,
  failMove,
  forgetCopy,
  isActive,
  listCopies,
  volumeMoves,
  type VolumeMove,
} from '../scheduler/index.ts';
import type { Store, Transaction, View } from '../store/index.ts';
import { find } from './resolve.ts';

export async function planVolumes(store: Store, { stack, services, dryRun }: PlanVolumesRequest): Promise<VolumePlan> {
  const preview = new DataPreview(store.view(), services);
  const plan = preview.plan();
  if (!dryRun && plan.errors.length === 0) await store.update((tx) => announceServices(tx, stack, preview.grouped()));
  return plan;
}

export async function forgetVolume(store: Store, request: VolumeCopyRequest, actor?: string): Promise<VolumeList> {
  const source = normalizeSource(request.source);
  await store.update((tx) => forgetCopy(tx, source, request.node), actor);
  return copiesOf(store, source);
}

export async function adoptVolume(store: Store, request: VolumeCopyRequest, actor?: string): Promise<VolumeList> {
  const source = normalizeSource(request.source);
  await store.update((tx) => adoptCopy(tx, source, find(tx.view, 'NODE', request.node)), actor);
  return copiesOf(store, source);
}

export async function moveVolume(store: Store, request: MoveVolumeRequest, actor?: string): Promise<VolumeMoveStatus> {
  let { id } = request;
  // Agents use the id in file names.
  if (!/^[0-9a-z]{1,32}$/.test(id))
    throw new AppError('invalid', 'a move needs an id of 1 to 32 lowercase letters and digits');
  await store.update((tx) => {
    if (request.source !== '' && volumeMoves.get(tx, request.id) === undefined) id = applyMoveRequest(tx, request);
  }, actor);
  const move = volumeMoves.get(store.view(), id);
  if (move === undefined) throw new AppError('notFound', `no such move: ${id}; see \`tsctl volume ls --cluster\``);
  return statusOf(move, store.view());
}

/** Returns the id of the move concerned. Repeating a request joins the move that is under way. */
function applyMoveRequest(tx: Transaction, request: MoveVolumeRequest): string {
  const source = normalizeSource(request.source);
  const [from, to] = [request.from, request.node].map((name) =>
    name === '' ? undefined : find(tx.view, 'NODE', name),
  );
  const current = volumeMoves
    .list(tx.view)
    .filter((move) => isActive(move) && move.sources.includes(source))
    .find(({ fromId, toId }) => (from?.id ?? fromId) === fromId && (to?.id ?? toId) === toId);
  if (current !== undefined) {
    if (request.cancel) failMove(tx, current.id, 'the move was cancelled');
    return current.id;
  }
  if (request.cancel) throw new AppError('notFound', `${describeSource(source)} is not being moved`);
  beginMove(tx, { ...request, source, from, to });
  return request.id;
}

function statusOf(move: VolumeMove, view: View): VolumeMoveStatus {
  const { id, phase, error } = move;
  const hostnameOf = (nodeId: string): string => view.get('NODE', nodeId)?.description.hostname ?? nodeId;
  const services = [...new Set(move.members.map(({ serviceName }) => serviceName))];
  const settled = !isActive(move) && move.unclean.every((nodeId) => cleanUpOf(move, nodeId, view) === 'wait');
  const [from, to] = [hostnameOf(move.fromId), hostnameOf(move.toId)];
  return { id, phase, error, sources: [...move.sources], services, from, to, settled };
}

function copiesOf(store: Store, source: string): VolumeList {
  return { copies: listCopies(store.view()).filter((copy) => copy.source === source) };
}
