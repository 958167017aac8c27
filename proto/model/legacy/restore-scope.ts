import type { RestoreScope } from '../../gen/tallship/v1/RestoreScope.ts';
import type { Restore } from '../backups/restore.ts';

/** What a restore was asked to restore. Records before format version 6 say that only in the wording of their subject. */
export function restoreScopeOf({ scope, status: { subject } }: Pick<Restore, 'scope' | 'status'>): RestoreScope {
  if (scope !== undefined) return scope;
  const [, source = '', stack = '', name = ''] =
    /^(?:(?:volume|directory) (\S+)|stack (\S+))(?: as (\S+))?$/.exec(subject) ?? [];
  const [, undo = ''] = /^what restore (\S+) replaced$/.exec(subject) ?? [];
  return { source, stack, name, undo, cluster: subject === 'the cluster' };
}
