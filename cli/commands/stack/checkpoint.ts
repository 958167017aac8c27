import { Command } from 'commander';
import type { DeletedCheckpoints } from '../../../proto/gen/tallship/v1/DeletedCheckpoints.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { askYesNo } from '../../base/prompt.ts';
import type { Context } from '../../context.ts';
import { callOrRefuse } from '../../legacy/managers.ts';
import { printableCell } from '../../output/table.ts';
import { loadStack } from './deploy/changes.ts';
import { resolveRevision } from './revisions.ts';
import { noStack, stackArgument, withStackFlags, type StackFlags } from './select.ts';

interface RemoveFlags extends StackFlags {
  readonly all?: boolean;
  readonly yes?: boolean;
}

export function checkpointCommand(context: Context): Command {
  const remove = new Command('rm')
    .alias('remove')
    .description("Delete a revision's checkpoint, and free its space on the nodes")
    .argument(...stackArgument)
    .argument('[revision]', 'number from `tsctl stack history`')
    .option('-a, --all', 'delete the checkpoints of all revisions')
    .option('-y, --yes', 'do not ask for confirmation');
  withStackFlags(remove).action((first: string | undefined, second: string | undefined, flags: RemoveFlags) =>
    removeCheckpoints(context, [first, second], flags),
  );
  return new Command('checkpoint')
    .description('Manage the checkpoints that `tsctl stack history` shows')
    .addCommand(remove);
}

async function removeCheckpoints(
  context: Context,
  given: readonly [string | undefined, string | undefined],
  flags: RemoveFlags,
): Promise<void> {
  const { io } = context;
  const { stack, revision } = await resolveRevision(context, flags, given);
  if ((revision !== 0) === (flags.all === true)) throw new AppError('invalid', 'give either a revision or --all');
  const control = await context.control();
  const send = (revisions: number[], dryRun: boolean): Promise<DeletedCheckpoints> =>
    callOrRefuse(control, 'deleteCheckpoints', { stack, revisions, dryRun });
  const { revisions, subjects, affectedRevisions } = await send(flags.all ? [] : [revision], true);
  if (revisions.length === 0) {
    if ((await loadStack(control, stack)).services.length === 0) throw await noStack(context, flags, stack);
    return note(io, `stack ${stack} has no checkpoint to delete`);
  }
  note(io, printableCell(`${flags.yes ? 'deleting' : 'this deletes'} the copies of ${subjects.join(', ')}`));
  if (affectedRevisions.length > 0)
    note(io, `warning: a rollback to revision ${affectedRevisions.join(' or ')} can then no longer restore that data`);
  if (!flags.yes) {
    if (!isTerminal(io.stdin)) throw new AppError('failedPrecondition', 'nothing was deleted; confirm with --yes');
    if (!(await askYesNo(io, 'Continue?'))) throw new AppError('cancelled', 'nothing was deleted');
  }
  for (const deleted of (await send([...revisions], false)).revisions) print(io, String(deleted));
}
