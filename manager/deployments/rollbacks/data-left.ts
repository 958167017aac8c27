/** Warns that a user's rollback without data leaves what later releases have done to the data. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { Service } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { hasOtherImage } from '../data/affected.ts';
import { hasOneOffRunSince, oneOffWarningsOf } from '../data/one-off-runs.ts';
import { rollbackWithData } from '../data/replaced.ts';
import { dataOfRevision } from '../data/revision-data.ts';

const dataLeft = 'the rollback leaves the data as it is, with any migration of a later release';

/** A deploy keeps a checkpoint if it may change the data, so one for `target` is the sign, even if it is evicted or out of reach. */
export function dataLeftWarningsOf(view: View, target: Revision): string[] {
  const { stack, summary } = target;
  const data = dataOfRevision(view, target);
  if ('obstacle' in data) {
    if (data.isLost)
      return [`${dataLeft}; the checkpoint of revision ${summary.revision} cannot be restored: ${data.obstacle}`];
    return hasOneOffRunSince(view, target) ? [dataLeft] : [];
  }
  // Do not advise a checkpoint that may have the migration too, or may lack the migrated data.
  if (data.gaps.length > 0 || oneOffWarningsOf(view, target, data.saved).length > 0) return [dataLeft];
  const undo = rollbackWithData(stack, summary.revision);
  return [
    `${dataLeft}; if the earlier version fails on the data, run \`${undo}\`, which returns the whole stack and sets the later writes aside`,
  ];
}

/** Warns for each service that returns to an earlier image, using the checkpoint of the last revision with that image. */
export function dataLeftWarningsOfServices(view: View, restored: readonly Service[]): string[] {
  const warnings = restored.flatMap(({ id, spec }) => {
    const [present, stack] = [view.get('SERVICE', id), stackOf(spec)];
    if (present === undefined || stack === undefined || !hasOtherImage(present.spec, spec)) return [];
    const target = view
      .lookup('REVISION', 'stack', stack)
      .findLast(({ services }) => services.some((one) => one.name === spec.name && !hasOtherImage(one, spec)));
    return target === undefined ? [] : dataLeftWarningsOf(view, target);
  });
  return [...new Set(warnings)];
}
