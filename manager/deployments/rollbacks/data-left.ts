/** Warns that a user's rollback without data leaves what later releases have done to the data. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { Service } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { checkpointsSince } from '../../volumes/kept/index.ts';
import { hasOtherImage } from '../data/affected.ts';
import { sourcesReplacedSince } from '../data/checkpoints.ts';
import { hasOneOffRunSince } from '../data/one-off-runs.ts';
import { hasCheckpoint } from '../data/revision-data.ts';

/**
 * The sign is a checkpoint's record, which outlasts its copies. A deploy that plans no checkpoint leaves none, and its plan says so. Only a
 * rollback that has failed advises restoring the data, because that sets writes aside.
 */
export function dataLeftWarningsOf(view: View, target: Revision): string[] {
  const { stack, summary } = target;
  const since = releaseOf(view, stack, summary.revision);
  if (checkpointsSince(view, stack, since).length === 0 && !hasOneOffRunSince(view, stack, since)) return [];
  const hint = hasCheckpoint(view, target)
    ? `; ${command('stack', 'history', stack)} shows the checkpoint of revision ${summary.revision}`
    : '';
  return [`the rollback leaves the data as it is, with any migration of a later release${hint}`];
}

/** Follows rollbacks without data back to the last revision that had both the specs of `revision` and data that was made for them. */
function releaseOf(view: View, stack: string, revision: number): number {
  const restored = view.get('REVISION', `${stack}/${revision}`)?.summary.restored ?? 0;
  const isPlain = restored > 0 && restored < revision && sourcesReplacedSince(view, stack, revision - 1).length === 0;
  return isPlain ? releaseOf(view, stack, restored) : revision;
}

/** Warns for each service that returns to an earlier image, as for a rollback to the last revision with that image. */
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
