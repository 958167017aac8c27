/** Finds the mounts that an earlier deploy has changed without `--copy-data`, and says how to copy their data afterwards. */
import { command } from '../../../proto/base/text/command-line.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { downloadCommand } from '../../../proto/model/data/set-aside.ts';
import { describeSource, isBindSource } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { isFoundPath } from '../../volumes/inventory/node-inventory.ts';
import { checkpointsOf, describeCopy } from '../../volumes/kept/index.ts';
import { currentCopies } from '../../volumes/volumes.ts';
import { hasOtherImage } from './affected.ts';
import { changedMountsOf, obstacleOfLayout, type ChangedMount } from './changed-mounts.ts';

export interface MissedCopy {
  readonly message: string;
  /** Whether the stack's last revision has changed the mount. After later ones, the user has probably accepted the new data. */
  readonly isRecent: boolean;
}

/**
 * Each such mount that `specs` keep. The flag cannot copy that data now, because the service may have written to its new
 * mount since.
 */
export function missedCopies(view: View, stack: string, specs: readonly ServiceSpec[]): MissedCopy[] {
  const history = view.lookup('REVISION', 'stack', stack);
  const wasCarried = ({ service, copy }: ChangedMount, { summary }: Revision): boolean =>
    checkpointsOf(view, stack).some(
      ({ revision, items, copiedSources, upgradedImages }) =>
        (revision >= summary.revision && copiedSources.includes(copy.data.source)) ||
        (Object.hasOwn(upgradedImages, service) && items.some(({ data }) => data.source === copy.data.source)),
    );
  return specs.flatMap((spec) => {
    const service = view.byName('SERVICE', spec.name);
    if (service === undefined) return [];
    const pending = changedMountsOf(view, service, spec).map(({ target }) => target);
    const changesSince = ({ services }: Revision): ChangedMount[] =>
      services
        .flatMap((old) => (old.name === spec.name ? changedMountsOf(view, { ...service, spec: old }, spec) : []))
        .filter(({ target }) => !pending.includes(target));
    const at = history.findLastIndex((revision) => changesSince(revision).length > 0);
    const before = history[at];
    if (before === undefined || history[at + 1]?.summary.action === 'rollback') return [];
    const isRecent = at === history.length - 2;
    // Suggest a rollback only if it undoes a single deploy, and starts no earlier image on the present data.
    const isPlain =
      isRecent &&
      specs.every((one) => before.services.some((old) => old.name === one.name && !hasOtherImage(old, one)));
    return changesSince(before)
      .filter((change) => !wasCarried(change, before))
      .map((change) => ({ isRecent, message: describeMissed(view, change, isPlain ? before : undefined) }));
  });
}

/** Warns of a mount that changes without `--copy-data`. A dry run and a real deploy get the same plan, so the advice covers both. */
export function describeUncopied({ service, target, next }: ChangedMount): string {
  return [
    `service ${service} gets ${describeSource(next.source)} at ${target}, without the data that it has there`,
    'only a deploy with --copy-data that itself changes the mount copies that data',
    // Until a task mounts a directory, the cluster may not know that it has files of the host.
    ...(isBindSource(next.source)
      ? []
      : [
          `once the change is deployed without the flag, deploy with the earlier mount, save any new writes with ${downloadCommand(next.source)}, run ${command('volume', 'rm', '--leftover', next.source)}, and deploy the new mount with --copy-data`,
        ]),
  ].join('; ');
}

function describeMissed(
  view: View,
  { service, target, copy, next }: ChangedMount,
  before: Revision | undefined,
): string {
  const subject = describeSource(next.source);
  const problem = `cannot copy ${describeCopy(copy)}, because service ${service} already uses ${subject} in its place; if that has the right data, deploy without --copy-data`;
  const obstacle = obstacleOfLayout(copy, next);
  if (obstacle !== '') return `${problem}; otherwise copy the data yourself, because ${obstacle}`;
  if (isFoundPath(view, next.source))
    return `${problem}; otherwise copy the data yourself, because Tallship has no record of creating ${subject}`;
  if (copy.obstacle !== '')
    return `${problem}; otherwise repeat this deploy when the original can be read again: ${copy.obstacle}`;
  const holders = currentCopies(view.get('VOLUME', next.source) ?? { copies: [] });
  const downloads =
    holders.length > 1
      ? holders.map(({ hostname }) => downloadCommand(next.source, hostname))
      : [downloadCommand(next.source)];
  const back =
    before === undefined
      ? `deploy with the earlier mount at ${target}`
      : `run ${command('stack', 'rollback', before.stack, String(before.summary.revision))}`;
  return [
    `${problem}; to replace it with a copy:`,
    `  1. ${back}`,
    `  2. save what was written meanwhile with ${downloads.join(' and ')}`,
    `  3. run ${command('volume', 'rm', '--leftover', next.source)}`,
    '  4. deploy the new mount with --copy-data',
  ].join('\n');
}
