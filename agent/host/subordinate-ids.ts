import { AppError } from '../../proto/rpc/error.ts';
import { readTextIfReadable } from './files.ts';
import type { IdMap, IdRange } from './id-map.ts';

/** The ID map made of the ranges that /etc/subuid and /etc/subgid give to `user[:group]`. */
export function subordinateIds(name: string): IdMap {
  const [user = '', group = user] = name.split(':');
  return { uids: rangesOf('/etc/subuid', user), gids: rangesOf('/etc/subgid', group) };
}

function rangesOf(file: string, owner: string): IdRange[] {
  let next = 0;
  const ranges = (readTextIfReadable(file) ?? '')
    .split('\n')
    .map((line) => line.split(':'))
    .filter(([name]) => name === owner)
    .map(([, hostId, size]) => {
      const range = { containerId: next, hostId: Number(hostId), size: Number(size) };
      next += range.size;
      return range;
    });
  if (ranges.length > 0 && !Number.isNaN(next)) return ranges;
  throw new AppError(
    'failedPrecondition',
    `${file} has no subordinate IDs for ${owner}: add a line such as ${owner}:100000:65536`,
  );
}
