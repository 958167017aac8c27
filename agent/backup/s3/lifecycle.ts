/** The parts of a bucket's lifecycle rules that delete earlier versions, named as in S3's XML. */
export interface Lifecycle {
  readonly Rule?: readonly Rule[];
}

interface Rule {
  readonly Status?: string;
  readonly Prefix?: string;
  readonly Filter?: { readonly Prefix?: string; readonly And?: { readonly Prefix?: string } };
  readonly NoncurrentVersionExpiration?: { readonly NoncurrentDays?: string };
}

/**
 * How many days the bucket keeps a deleted or overwritten file below `prefix`, at the least. It is `Infinity` if no rule deletes such
 * files, and 0 if a rule keeps only a number of versions. Filters on tags and sizes are taken to match.
 */
export function historyDaysOf({ Rule: rules = [] }: Lifecycle, prefix: string): number {
  const days = rules.flatMap(({ Status, Prefix, Filter, NoncurrentVersionExpiration: expiration }) => {
    const start = Filter?.Prefix ?? Filter?.And?.Prefix ?? Prefix ?? '';
    const applies = Status !== 'Disabled' && (prefix.startsWith(start) || start.startsWith(prefix));
    return applies && expiration ? [Number(expiration.NoncurrentDays) || 0] : [];
  });
  return Math.min(...days);
}
