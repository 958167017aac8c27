import { tryPlacement } from '../../../manager/scheduler/index.ts';
import { beginMove, listCopies } from '../../../manager/volumes/index.ts';
import type { UserAction } from './users.ts';

export const moveVolume: UserAction = async ({ store, world }) => {
  const view = store.view();
  const copy = world.pick(listCopies(view).filter(({ status }) => status === 'active'));
  const to = world.pick(view.list('NODE').filter(({ id, spec }) => spec.role === 'WORKER' && id !== copy?.nodeId));
  if (copy === undefined || to === undefined) return undefined;
  const id = `m${Math.floor(world.random() * 1e9)}`;
  await store.update((tx) =>
    beginMove(tx, { id, source: copy.source, from: view.get('NODE', copy.nodeId), to, tryPlacement }),
  );
  return `${copy.source} moved from ${copy.nodeId} to ${to.id}`;
};
