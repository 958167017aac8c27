import { isOlderThan, isOnTrial } from '../../proto/model/cluster/format-version.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';

/**
 * Refuses a plan that upgrades data while a manager still runs 0.4.0, because any manager may come to lead the deploy. That release reloads
 * every service with dump labels, and drops the other files of its volume. `dataLines` are those of the leader's plan.
 */
export async function refuseOldUpgrade(
  control: { list(kind: 'NODE'): Promise<readonly Node[]> },
  dataLines: readonly string[],
): Promise<void> {
  const names = dataLines.flatMap((line) => /^ {2}~ data of (\S+): dump with the old image/.exec(line)?.[1] ?? []);
  if (names.length === 0) return;
  // A node on trial runs the new release, and reports the format version of the previous one.
  const old = (await control.list('NODE')).filter(
    (node) => node.spec.role === 'MANAGER' && isOlderThan(node, 6) && !isOnTrial(node),
  );
  if (old.length === 0) return;
  const hostnames = old.map(({ description }) => description.hostname).join(', ');
  throw new AppError(
    'unsupported',
    `the managers are too old to upgrade the data of ${names.join(', ')} without dropping other files; upgrade ${hostnames}`,
  );
}
