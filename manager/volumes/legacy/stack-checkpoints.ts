/** Reads the checkpoints that a cluster before format version 7 stores in its stacks' records. */
import type { Checkpoint } from '../../../proto/gen/tallship/v1/Checkpoint.ts';
import type { View } from '../../store/index.ts';

export function checkpointsInStack(source: Pick<View, 'get'>, stack: string): readonly Checkpoint[] {
  return source.get('STACK', stack)?.checkpoints ?? [];
}

export function stacksWithOlderCheckpoints(view: View): string[] {
  return view.lookup('STACK', 'checkpoints').map(({ id }) => id);
}
