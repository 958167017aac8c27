/** What managers and the CLI share about long-running operations on data, such as moves, promotions, restores and backups. */
import { command } from '../../base/text/command-line.ts';
import type { Operation } from '../../gen/tallship/v1/Operation.ts';

export type { Operation };

/** The error of a restore, a promotion or a backup that a user has cancelled. */
export const cancelledError = 'it was cancelled';

/** How long a failed move or restore is listed as a problem, unless it is repeated. */
export const failureListedMs = 24 * 3600_000;

export function hasEnded({ phase }: Pick<Operation, 'phase'>): boolean {
  return phase === 'done' || phase === 'failed';
}

/** The end of an error message about a conflicting operation: how to wait for that operation or cancel it. */
export function operationAdvice(id: string, { canCancel }: { readonly canCancel: boolean }): string {
  const suggest = (action: string): string => command('operation', action, id.slice(0, 12));
  return `follow it with ${suggest('wait')}${canCancel ? `, or end it with ${suggest('cancel')}` : ''}`;
}
