/** Says what `stack rollback --with-data` restores and discards, and asks before it starts. */
import { tsctl } from '../../../proto/base/text/command-line.ts';
import { chooseRevision, type Revisions } from '../../../proto/model/stacks/revisions.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { isTerminal, note } from '../../base/io.ts';
import { askYesNo } from '../../base/prompt.ts';
import type { Context } from '../../context.ts';
import { ago } from '../../output/units.ts';
import { formatTime } from '../backup/list.ts';
import { clusterVersionOf, requireSupported } from '../shared/cluster-version.ts';
import { listRevisions } from './revisions.ts';

export interface DataFlags {
  readonly withData?: boolean;
  readonly only?: string[];
  readonly force?: boolean;
  readonly detach?: boolean;
}

/**
 * Returns the number of the revision to restore, so that the leader restores the one that was shown, and the warnings that came with the
 * question. `asked` is 0 for the default.
 */
export async function confirmCheckpoint(
  context: Context,
  stack: string,
  asked: number,
  flags: DataFlags,
): Promise<{ revision: number; shownWarnings?: readonly string[] }> {
  const { io } = context;
  if (flags.detach) throw new AppError('invalid', '--with-data waits for the data and cannot be used with --detach');
  const [version, revisions = []] = await Promise.all([clusterVersionOf(context), listRevisions(context, stack)]);
  if (version < 5) throw new AppError('unsupported', 'the managers are too old for --with-data; upgrade all of them');
  const choice = chooseRevision(stack, revisions, asked || defaultOf(stack, revisions));
  if ('code' in choice) throw new AppError(choice.code, choice.message);
  const { revision, checkpoint } = choice.target;
  const { only: onlySources } = flags;
  if (onlySources !== undefined) {
    await requireSupported(context, 'SubmitDeploymentRequest', { onlySources });
    note(io, `Rolling stack ${stack} back to revision ${revision}, with only this part of its data:`);
    for (const source of onlySources) note(io, `  ${source}`);
    note(io, 'This discards its writes since the checkpoint, also those of other stacks that mount it.');
    note(io, 'The other data stays as it is, and may not match it.');
  } else if (checkpoint === undefined) {
    // Let the leader refuse a revision without a checkpoint, because it knows why there is none.
    return { revision };
  } else {
    const when = (atMs: number): string => `${formatTime(atMs)} (${ago(atMs, io.clock.now())})`;
    note(io, `Rolling stack ${stack} back to revision ${revision}, with its data:`);
    for (const { subject, hostname, takenAtMs } of checkpoint.parts)
      note(io, `  ${subject} on ${hostname}, as of ${formatTime(takenAtMs)}`);
    note(io, `This discards the writes from ${when(checkpoint.takenAtMs)} until now.`);
  }
  note(io, 'The present data is set aside, and the command that returns to it is printed afterwards.');
  if (flags.force || !isTerminal(io.stdin)) return { revision };
  const shownWarnings = onlySources === undefined ? (checkpoint?.warnings ?? []) : [];
  for (const warning of shownWarnings) note(io, `warning: ${warning}`);
  if (!(await askYesNo(io, 'Continue?'))) throw new AppError('cancelled', 'nothing was rolled back');
  return { revision, shownWarnings };
}

/**
 * The revision to restore if the user names none, or 0 for the default of any rollback. After a rollback with data, it is the revision that
 * was left, whatever its status, so that the command is its own undo. After a plain rollback that has failed, it is that rollback's target.
 * After any other rollback the user may mean either of the two, so this throws instead of guessing which writes to discard.
 */
function defaultOf(stack: string, revisions: Revisions): number {
  const [left, last] = [revisions.at(-2), revisions.at(-1)];
  // A rollback with data that is still running has no revision yet, so the data that it has set aside belongs to the last one.
  if (last?.checkpoint !== undefined && last.checkpoint.expiresAtMs === undefined) return last.revision;
  if (last?.action !== 'rollback') return 0;
  if (left?.checkpoint !== undefined && left.checkpoint.takenAtMs >= last.createdAtMs) return left.revision;
  const target = revisions.find(({ revision }) => revision === last.restored);
  if (last.status === 'failed' || target?.checkpoint === undefined) return last.restored;
  throw new AppError(
    'invalid',
    `stack ${stack} already runs the services of revision ${last.restored}, so name the revision whose data you want; ` +
      `to restore the checkpoint of that revision and set the later writes aside, run: ${tsctl('stack', 'rollback', '--with-data', stack, String(last.restored))}`,
  );
}
