/** Reads the checkpoints of stacks. Where a copy is, only its `KeptCopy` says. */
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { KeptCopy } from '../../../proto/gen/tallship/v1/KeptCopy.ts';
import type { StoredCheckpoint } from '../../../proto/gen/tallship/v1/StoredCheckpoint.ts';
import type { Transaction, View } from '../../store/index.ts';
import { checkpointsInStack, stacksWithOlderCheckpoints } from '../legacy/stack-checkpoints.ts';

/** Oldest first. */
export function checkpointsOf(view: View, stack: string): readonly Checkpoint[] {
  const stored = inOrder(view.lookup('CHECKPOINT', 'stack', stack));
  const copyOf = (id: string): KeptCopy | undefined => view.get('KEPT_COPY', id);
  return [...checkpointsInStack(view, stack), ...stored.map(({ content }) => withLocations(content, copyOf))];
}

/** Like `checkpointsOf`, as the transaction has left them so far. A copy whose record it has removed keeps its location. */
export function checkpointsIn(tx: Transaction, stack: string): readonly Checkpoint[] {
  const copyOf = (id: string): KeptCopy | undefined => tx.get('KEPT_COPY', id) ?? tx.view.get('KEPT_COPY', id);
  const stored = storedCheckpointsIn(tx, stack).map(({ content }) => withLocations(content, copyOf));
  return [...checkpointsInStack(tx, stack), ...stored];
}

export function storedCheckpointsIn(tx: Transaction, stack: string): StoredCheckpoint[] {
  const stored = tx.view.lookup('CHECKPOINT', 'stack', stack).flatMap(({ id }) => tx.get('CHECKPOINT', id) ?? []);
  return inOrder([...stored, ...tx.created('CHECKPOINT').filter((one) => one.stack === stack)]);
}

export function stacksWithCheckpoints(view: View): string[] {
  return [...new Set([...stacksWithOlderCheckpoints(view), ...view.list('CHECKPOINT').map(({ stack }) => stack)])];
}

/** The form in which a checkpoint is stored. */
export function withoutLocations(checkpoint: Checkpoint): Checkpoint {
  const items = checkpoint.items.map((item) =>
    item.copyId === undefined || item.obstacle !== '' ? item : { ...item, name: '', kept: '' },
  );
  return { ...checkpoint, items };
}

function withLocations(checkpoint: Checkpoint, copyOf: (id: string) => KeptCopy | undefined): Checkpoint {
  const items = checkpoint.items.map((item) => {
    const copy = item.copyId === undefined || item.obstacle !== '' ? undefined : copyOf(item.copyId);
    return copy === undefined ? item : { ...item, ...locationOf(copy) };
  });
  return { ...checkpoint, items };
}

/** The fields of a checkpoint's item that say where its copy is. */
export function locationOf({ form, location }: Pick<KeptCopy, 'form' | 'location'>): Record<'name' | 'kept', string> {
  return { name: form === 'KEPT_CHECKPOINT' ? location : '', kept: form === 'KEPT_SET_ASIDE' ? location : '' };
}

function inOrder(stored: readonly StoredCheckpoint[]): StoredCheckpoint[] {
  return stored.toSorted((a, b) => a.number - b.number);
}
