/** Stores a stack's checkpoints in the form that the cluster's format version has for them. */
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { clusterVersion, type Transaction } from '../../store/index.ts';
import { storedCheckpointsIn, withoutLocations } from '../../volumes/kept/index.ts';
import { updateStack } from './stack.ts';

/** Writes only the checkpoints that have changed. New ones must come last. */
export function storeCheckpoints(tx: Transaction, stack: string, checkpoints: readonly Checkpoint[]): void {
  const isInStack = clusterVersion(tx.view) < 7;
  updateStack(tx, stack, () => ({ checkpoints: isInStack ? [...checkpoints] : [] }));
  if (isInStack) return;
  const before = storedCheckpointsIn(tx, stack);
  for (const { id, content } of before)
    if (!checkpoints.some((one) => one.id === content.id)) tx.remove('CHECKPOINT', id);
  const all = [...before, ...tx.view.lookup('CHECKPOINT', 'stack', stack)];
  let number = Math.max(0, ...all.map((one) => one.number));
  for (const content of checkpoints.map(withoutLocations)) {
    const stored = before.find((one) => one.content.id === content.id);
    if (stored === undefined) {
      // Conflict with a concurrent removal of all checkpoints, which would miss this one.
      tx.touch('CHECKPOINT', `${stack}/${number}`);
      number += 1;
      tx.put('CHECKPOINT', { id: `${stack}/${number}`, stack, number, content });
    } else if (!isEqual(stored.content, content)) tx.patch('CHECKPOINT', stored.id, { content });
  }
}
