import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { deploymentOptionsOf, withRevisionFlags, type RevisionFlags } from './flags.ts';
import { followDeployment, submit } from './follow.ts';
import { chooseTarget, rollBack } from './legacy/rollback.ts';
import { runsDeployments } from './legacy/version.ts';
import { reporting } from './report.ts';

export function rollbackCommand(context: Context): Command {
  const command = new Command('rollback')
    .description('Restore an earlier revision of a stack; volumes are kept as they are')
    .argument('<stack>')
    .argument('[revision]', 'number from `tsctl stack history` (default: the last earlier one that was healthy)');
  return withRevisionFlags(command).action((stack: string, revision: string | undefined, flags: RevisionFlags) =>
    reporting(context, stack, flags, async (report) => {
      const rollbackTo = parseRevision(stack, revision);
      if (!(await runsDeployments(context)))
        return rollBack(context, { stack, target: await chooseTarget(context, stack, rollbackTo) }, flags, report);
      const status = await submit(context, { stack, rollbackTo, options: deploymentOptionsOf(flags) });
      return followDeployment(context, status, flags, report);
    }),
  );
}

function parseRevision(stack: string, text: string | undefined): number {
  if (text === undefined || /^[1-9]\d{0,8}$/.test(text)) return Number(text ?? 0);
  throw new AppError('invalid', `'${text}' is not a revision number; see \`tsctl stack history ${stack}\``);
}
