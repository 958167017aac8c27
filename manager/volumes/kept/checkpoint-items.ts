/** Reads the copies that a stack's checkpoints list. */
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { CheckpointItem } from '../../../proto/gen/tallship/v1/CheckpointItem.ts';
import type { View } from '../../store/index.ts';
import { mounts } from '../inventory/spec-mounts.ts';
import { inferItem, isAbandoned } from '../legacy/kept-checkpoints.ts';
import { checkpointsOf } from './checkpoint-table.ts';
import { explainLoss } from './presence.ts';
import type { Kept } from './table.ts';

/** The checkpoints from which a rollback to `revision` may take data. */
export function checkpointsSince(view: View, stack: string, revision: number): Checkpoint[] {
  return checkpointsOf(view, stack).filter((one) => one.revision >= revision && !isAbandoned(view, stack, one));
}

/** The copy that an item lists. Undefined if the item has an obstacle, or if its data has been in use again. */
export function copyOfItem(view: View, stack: string, record: Checkpoint, item: CheckpointItem): Kept | undefined {
  if (item.obstacle !== '') return undefined;
  const copy = item.copyId === undefined ? inferItem(view, stack, record, item) : view.get('KEPT_COPY', item.copyId);
  // One service may have kept its mount when another got other data in its place.
  const isInUse =
    copy?.form === 'KEPT_UNMOUNTED' &&
    view.lookup('SERVICE', 'stack', stack).some(({ spec }) => mounts(view, spec, copy.of));
  return isInUse ? undefined : copy;
}

export function copiesOfCheckpoint(view: View, stack: string, record: Checkpoint): Kept[] {
  return record.items.flatMap((item) => copyOfItem(view, stack, record, item) ?? []);
}

/** Whether a deploy has copied a service's volume or directory, or has upgraded its data into another one. */
export function wasCarriedOver(
  view: View,
  stack: string,
  { service, source }: Record<'service' | 'source', string>,
): boolean {
  return checkpointsOf(view, stack).some(
    ({ copiedSources, upgradedImages, items }) =>
      copiedSources.includes(source) ||
      (service in upgradedImages && items.some(({ data, kept }) => data.source === source && kept === '')),
  );
}

/** The revision whose rollback with data would mount a source again that a copy or an upgrade has left unused. */
export function revisionThatLeft(view: View, stack: string, source: string): number | undefined {
  const copies = checkpointsOf(view, stack)
    .map((record) => copiesOfCheckpoint(view, stack, record))
    .findLast((all) => all.some(({ form, location }) => form === 'KEPT_UNMOUNTED' && location === source));
  const revision = copies?.every((copy) => explainLoss(view, copy) === undefined) ? copies[0]?.revision : undefined;
  return view.get('REVISION', `${stack}/${revision}`) && revision;
}
