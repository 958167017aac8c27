import { isOlderThan } from '../../proto/model/cluster/format-version.ts';
import { unfinishedUpgradeOf } from '../../proto/model/cluster/upgrade-state.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';

/**
 * Refuses the upgrades that a leader of 0.4.0 has planned. That release reloads every service with dump labels, and drops the other files of
 * its volume. It names those services only in the sentences of `dataLines`.
 */
export async function refuseOldUpgrade(
  control: { list(kind: 'NODE'): Promise<readonly Node[]> },
  dataLines: readonly string[],
): Promise<void> {
  const leader = (await control.list('NODE')).find((node) => node.manager?.leader);
  // A node with an unfinished upgrade runs the new release, and reports the format version of the previous one.
  if (leader === undefined || !isOlderThan(leader, 6) || unfinishedUpgradeOf(leader)) return;
  const names = dataLines.flatMap((line) => /^ {2}~ data of (\S+): dump with the old image/.exec(line)?.[1] ?? []);
  if (names.length === 0) return;
  throw new AppError(
    'unsupported',
    `the leader ${leader.description.hostname} is too old to upgrade the data of ${names.join(', ')} without dropping other files; upgrade all managers`,
  );
}
