import type { PlanVolumesRequest } from '../../proto/gen/tallship/v1/PlanVolumesRequest.ts';
import type { VolumeCopyRequest } from '../../proto/gen/tallship/v1/VolumeCopyRequest.ts';
import type { VolumeList } from '../../proto/gen/tallship/v1/VolumeList.ts';
import type { VolumePlan } from '../../proto/gen/tallship/v1/VolumePlan.ts';
import { normalizeSource } from '../../proto/model/index.ts';
import { adoptCopy, announceServices, DataPreview, forgetCopy, listCopies } from '../scheduler/index.ts';
import type { Store } from '../store/index.ts';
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

function copiesOf(store: Store, source: string): VolumeList {
  return { copies: listCopies(store.view()).filter((copy) => copy.source === source) };
}
