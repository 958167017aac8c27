import { Command } from 'commander';
import { tsctl } from '../../../proto/base/text/command-line.ts';
import { chooseRevision, type Revisions } from '../../../proto/model/stacks/revisions.ts';
import { listChanges, planLines } from '../../../proto/model/stacks/stack-changes.ts';
import { planStack } from '../../../proto/model/stacks/stack-plan.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, printMessage } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { repeated } from '../shared/repeated-option.ts';
import { awaitStackProxies } from '../shared/urls.ts';
import { loadStack } from './deploy/changes.ts';
import { deploymentOptionsOf, withRevisionFlags, type RevisionFlags } from './revision-flags.ts';
import { followDeployment, submit } from './follow.ts';
import { chooseTarget, rollBack } from './legacy/rollback.ts';
import { runsDeployments } from './legacy/version.ts';
import { reporting, type Report } from './report.ts';
import { listRevisions, resolveRevision } from './revisions.ts';
import { confirmCheckpoint, type DataFlags } from './rollback-data.ts';
import { stackArgument, withStackFlags, type StackFlags } from './select.ts';

export function rollbackCommand(context: Context): Command {
  const command = new Command('rollback')
    .description('Restore an earlier revision of a stack; volumes are kept as they are, unless you add --with-data')
    .argument(...stackArgument)
    .argument('[revision]', 'number from `tsctl stack history` (default: the last earlier one that was healthy)')
    .option('--with-data', "restore the revision's checkpoint too, and set the present data aside")
    .addOption(repeated('--only <source>', 'with --with-data: restore only this volume or directory (repeatable)'))
    .option('-f, --force', 'with --with-data: do not ask for confirmation');
  return withStackFlags(withRevisionFlags(command)).action(
    (first: string | undefined, second: string | undefined, flags: RevisionFlags & StackFlags & DataFlags) =>
      reporting(context, first, flags, async (report) => {
        const { stack, revision: asked } = await resolveRevision(context, flags, [first, second]);
        report.stack = stack;
        if (flags.force && !flags.withData) throw new AppError('invalid', '--force needs --with-data');
        if (flags.only && !flags.withData) throw new AppError('invalid', '--only needs --with-data');
        const { revision: rollbackTo, shownWarnings = [] } = flags.withData
          ? await confirmCheckpoint(context, stack, asked, flags)
          : { revision: asked };
        await using _values = flags.showValues ? await showValuesLater(context, stack, report) : undefined;
        const [leaderDeploys, revisions = []] = await Promise.all([
          runsDeployments(context),
          rollbackTo === 0 ? listRevisions(context, stack) : undefined,
        ]);
        const warning = describeUndoneRollback(stack, revisions);
        if (warning !== undefined) note(context.io, `warning: ${warning}`);
        if (leaderDeploys) {
          const status = await submit(context, {
            stack,
            rollbackTo,
            options: deploymentOptionsOf(flags),
            ...(flags.withData && { withData: true, onlySources: flags.only ?? [] }),
          });
          await followDeployment(context, status, { ...flags, shownWarnings }, report);
          if (!flags.detach) await awaitStackProxies(context, stack);
        } else
          await rollBack(context, { stack, target: await chooseTarget(context, stack, rollbackTo) }, flags, report);
        if (warning !== undefined) note(context.io, `warning: ${warning}`);
      }),
  );
}

/**
 * The warning for a rollback without a revision, if it follows a failed rollback and has another target. The target stays, because scripts
 * undo a failed rollback with a second one, but a user who repeats the failed command expects a retry.
 */
function describeUndoneRollback(stack: string, revisions: Revisions): string | undefined {
  const last = revisions.at(-1);
  const choice = chooseRevision(stack, revisions, 0);
  if (last?.action !== 'rollback' || last.status !== 'failed' || !('target' in choice)) return undefined;
  const { revision } = choice.target;
  if (revision === last.restored) return undefined;
  const left = revisions.findLast(({ action, status }) => action !== 'rollback' || status !== 'failed');
  return (
    `the rollback to revision ${last.restored} failed, and this command does not retry it: it returns to revision ${revision}` +
    `${left?.revision === revision ? ', which that rollback was leaving' : ''}; ` +
    `to retry the failed rollback, run: ${tsctl('stack', 'rollback', stack, String(last.restored))}`
  );
}

/**
 * Implements `--show-values` for a rollback: when the result is disposed, it prints the differences between the stack before and after. The
 * leader's own plan leaves the values out, because that plan is stored in the cluster.
 */
async function showValuesLater(context: Context, stack: string, report: Report): Promise<AsyncDisposable> {
  const control = await context.control();
  const before = await loadStack(control, stack);
  const show = async (): Promise<void> => {
    if (report.restored === null || context.io.signal.aborted) return;
    const services = (await loadStack(control, stack)).services.map(({ spec }) => spec);
    const others = { networks: [], secrets: [], configs: [] };
    const plan = planStack({ ...others, services }, { ...before, ...others });
    report.changes = listChanges(plan, true, true);
    for (const line of [`stack ${stack}: with values`, ...planLines(plan, true, true)]) printMessage(context.io, line);
  };
  return { [Symbol.asyncDispose]: show };
}
