import type { MergeVolumeRequest } from '../../../proto/gen/tallship/v1/MergeVolumeRequest.ts';
import type { MoveVolumeRequest } from '../../../proto/gen/tallship/v1/MoveVolumeRequest.ts';
import type { PlanVolumesRequest } from '../../../proto/gen/tallship/v1/PlanVolumesRequest.ts';
import type { UpdatedVolume } from '../../../proto/gen/tallship/v1/UpdatedVolume.ts';
import type { UpdateVolumeRequest } from '../../../proto/gen/tallship/v1/UpdateVolumeRequest.ts';
import type { VolumeCopyRequest } from '../../../proto/gen/tallship/v1/VolumeCopyRequest.ts';
import type { VolumeList } from '../../../proto/gen/tallship/v1/VolumeList.ts';
import type { VolumeMerge } from '../../../proto/gen/tallship/v1/VolumeMerge.ts';
import type { VolumeMoveStatus } from '../../../proto/gen/tallship/v1/VolumeMoveStatus.ts';
import type { VolumePlan } from '../../../proto/gen/tallship/v1/VolumePlan.ts';
import { normalizeSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { tryPlacement } from '../../scheduler/index.ts';
import { previewTransaction, type Store, type Transaction } from '../../store/index.ts';
import {
  adoptCopy,
  announceServices,
  applyMoveRequest,
  DataPreview,
  describeGivenUp,
  forgetCopy,
  listCopies,
  mergeCopies,
  moveStatusOf,
  type LatestReports,
} from '../../volumes/index.ts';
import { updateVolumeLabels } from '../../volumes/settings/index.ts';
import { find } from '../../../proto/rpc/objects/find.ts';

export async function planVolumes(
  store: Store,
  { stack, services, dryRun, isRollback }: PlanVolumesRequest,
): Promise<VolumePlan> {
  const preview = new DataPreview(store.view(), services);
  const plan = preview.plan({ isRollback });
  if (!dryRun && plan.errors.length === 0) await store.update((tx) => announceServices(tx, stack, preview.grouped()));
  return plan;
}

export function forgetVolume(
  store: Store,
  request: VolumeCopyRequest,
  actor?: string,
  reports?: LatestReports,
): Promise<VolumeList> {
  return changeCopy(store, request, actor, (tx, source) =>
    forgetCopy(tx, source, request.node, request.tasksAreStopped ? undefined : reports),
  );
}

export function adoptVolume(
  store: Store,
  request: VolumeCopyRequest,
  actor?: string,
  reports?: LatestReports,
): Promise<VolumeList> {
  return changeCopy(store, request, actor, (tx, source) =>
    adoptCopy(tx, source, find(tx.view, 'NODE', request.node), request.tasksAreStopped ? undefined : reports),
  );
}

/**
 * Records the merge of a volume's copies. A request without a token is a dry run, so that the client sees any refusal before it copies a
 * file.
 */
export async function mergeVolume(
  store: Store,
  { source: given, node, token }: MergeVolumeRequest,
  actor?: string,
): Promise<Partial<VolumeMerge>> {
  const source = normalizeSource(given);
  let merge: Partial<VolumeMerge> = {};
  const build = (tx: Transaction): void => {
    merge = mergeCopies(tx, source, node);
    if (token !== '' && token !== merge.token)
      throw new AppError('conflict', `${source} or its services changed during the merge; repeat the command`);
  };
  if (token === '') previewTransaction(store.view(), build);
  else await store.update(build, actor);
  return merge;
}

export async function moveVolume(store: Store, request: MoveVolumeRequest, actor?: string): Promise<VolumeMoveStatus> {
  let { id } = request;
  // Restrict the ID's characters, because agents use it in file names.
  if (!/^[0-9a-z]{1,32}$/.test(id))
    throw new AppError('invalid', 'a move needs an id of 1 to 32 lowercase letters and digits');
  await store.update((tx) => {
    if (request.source === '' || tx.get('VOLUME_MOVE', request.id) !== undefined) return;
    const [from, to] = [request.from, request.node].map((name) =>
      name === '' ? undefined : find(tx.view, 'NODE', name),
    );
    id = applyMoveRequest(tx, { ...request, source: normalizeSource(request.source), from, to, tryPlacement });
  }, actor);
  const move = store.view().get('VOLUME_MOVE', id);
  if (move === undefined) throw new AppError('notFound', `no such move: ${id}; see \`tsctl volume ls --cluster\``);
  return moveStatusOf(move, store.view());
}

export async function updateVolume(store: Store, request: UpdateVolumeRequest, actor?: string): Promise<UpdatedVolume> {
  let warnings: string[] = [];
  await store.update((tx) => {
    warnings = updateVolumeLabels(tx, request);
  }, actor);
  return { warnings };
}

async function changeCopy(
  store: Store,
  request: VolumeCopyRequest,
  actor: string | undefined,
  change: (tx: Transaction, source: string) => void,
): Promise<VolumeList> {
  const source = normalizeSource(request.source);
  let warnings: string[] = [];
  await store.update((tx) => {
    change(tx, source);
    warnings = describeGivenUp(source, tx.view, tx);
  }, actor);
  return { copies: listCopies(store.view(), [source]), anonymous: [], warnings };
}
