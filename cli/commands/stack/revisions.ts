import type { RecordStackRevisionRequestInput } from '../../../proto/gen/tallship/v1/RecordStackRevisionRequest.ts';
import type { StackRevision } from '../../../proto/gen/tallship/v1/StackRevision.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { note } from '../../base/io.ts';
import { callIfSupported, noStackHistory } from '../../legacy/managers.ts';

/** Oldest first. */
export type Revisions = readonly StackRevision[];

/** Undefined when the managers predate stack history. */
export async function listRevisions(context: Context, stack: string): Promise<Revisions | undefined> {
  return (await callIfSupported(await context.control(), 'listStackRevisions', { stack }))?.revisions;
}

/** Returns the new history; undefined when the managers predate it. */
export async function recordRevision(
  context: Context,
  request: RecordStackRevisionRequestInput,
): Promise<Revisions | undefined> {
  return (await callIfSupported(await context.control(), 'recordStackRevision', request))?.revisions;
}

/** Only warns of a failure, which must not hide the outcome that was to be recorded. */
export async function tryRecordRevision(
  context: Context,
  request: RecordStackRevisionRequestInput,
): Promise<Revisions | undefined> {
  try {
    return await recordRevision(context, request);
  } catch (error) {
    if (context.io.signal.aborted || toAppError(error).code === 'forbidden') throw error;
    note(context.io, `warning: cannot record the stack's history: ${toAppError(error).message}`);
    return undefined;
  }
}

export function requireHistory(revisions: Revisions | undefined): Revisions {
  if (revisions !== undefined) return revisions;
  throw new AppError('failedPrecondition', noStackHistory);
}

/** The newest healthy revision, or else the newest that is not known to have failed. */
export function lastWorking(revisions: Revisions): StackRevision | undefined {
  return (
    revisions.findLast(({ status }) => status === 'healthy') ??
    revisions.findLast(({ status }) => status === 'unverified')
  );
}

/** What `stack rollback` restores by default. The last revision describes the stack as it is. */
export function defaultTarget(revisions: Revisions): StackRevision | undefined {
  const last = revisions.at(-1);
  // Services may have rolled themselves back from a failed deploy; the stack must not go back a second step then.
  const mustDiffer = last?.status !== 'failed' && last?.action !== 'untracked';
  const isRedundant = ({ current, revision }: StackRevision): boolean => current || revision === last?.restored;
  return lastWorking(revisions.slice(0, -1).filter((one) => !mustDiffer || !isRedundant(one)));
}
