import { describeTarget, type Repository } from '../../model/backups/backups.ts';

/** Where a repository is read: its target, and the earlier time if there is one. */
export function describeRepository({ target, asOfMs }: Pick<Repository, 'target' | 'asOfMs'>): string {
  return describeTarget(target) + (asOfMs === undefined ? '' : ` as of ${new Date(asOfMs).toISOString()}`);
}
