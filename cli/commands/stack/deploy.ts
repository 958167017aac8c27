import { Command } from 'commander';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { exitCodes } from '../../base/exit-codes.ts';
import { note } from '../../base/io.ts';
import { addRegistryAuth, withAuthFlag, type AuthFlags } from '../service/create.ts';
import { optionalServicesOf, StackApplier } from './apply.ts';
import { prune, removeUnusedData } from './clean-up.ts';
import { withFileFlags } from './content.ts';
import { diffStack } from './diff.ts';
import { prepareStack, type PlanFlags } from './prepare.ts';
import { withComposeFlags } from './read.ts';
import { reporting, type Report } from './report.ts';
import { withResolveFlags } from './resolve-image.ts';
import { lastWorking, recordRevision, requireHistory, tryRecordRevision, type Revisions } from './revisions.ts';
import { rollBack, withRevisionFlags, type RevisionFlags } from './rollback.ts';
import { warnOfMissingData } from './volume-plan.ts';

interface DeployFlags extends PlanFlags, RevisionFlags, AuthFlags {
  readonly rollbackOnFailure?: boolean;
}

export function deployCommand(context: Context): Command {
  const command = new Command('deploy')
    .alias('up')
    .description('Deploy a new stack or update an existing one')
    .argument('[stack]', 'stack name (default: the Compose project name)')
    .option('--prune', 'remove services and networks that are not in the file')
    .option('--no-build', 'do not build images; use the deployed or existing ones')
    .option('--dry-run', 'print the plan without changing anything')
    .option('--rollback-on-failure', 'if the deploy fails, restore the last healthy revision of the stack');
  return withResolveFlags(withAuthFlag(withRevisionFlags(withComposeFlags(withFileFlags(command))))).action(
    (stack: string | undefined, flags: DeployFlags) =>
      reporting(context, stack, flags, (report) => (flags.dryRun ? diffStack : deploy)(context, flags, report)),
  );
}

async function deploy(context: Context, flags: DeployFlags, report: Report): Promise<void> {
  const { detach = false, rollbackOnFailure = false, message = '' } = flags;
  if (detach && rollbackOnFailure)
    throw new AppError('invalid', '--rollback-on-failure waits for the tasks and cannot be used with --detach');
  const { project, specs, planned } = await prepareStack(context, flags, report);
  const stack = project.name;
  // After the plan: the API never returns credentials, so they would always show as a change.
  for (const spec of specs.services) addRegistryAuth(context, spec, flags);
  const baseline = { stack, action: 'untracked' };
  const before = rollbackOnFailure
    ? requireHistory(await recordRevision(context, baseline))
    : await tryRecordRevision(context, baseline);
  const record = async (status: string, error = ''): Promise<Revisions | undefined> => {
    const details = {
      message,
      optionalServices: optionalServicesOf(project),
      keep: lastWorking(before ?? [])?.revision ?? 0,
    };
    const revisions = await tryRecordRevision(context, { stack, action: 'deploy', status, error, ...details });
    report.revision = revisions?.at(-1)?.revision ?? null;
    return revisions;
  };
  report.outcome = 'failed';
  try {
    await new StackApplier(context, project, specs).apply(flags, (before?.at(-1)?.status ?? 'healthy') === 'healthy');
  } catch (error) {
    if (context.io.signal.aborted) throw error;
    report.error = toAppError(error).message;
    const revisions = (await record('failed', report.error)) ?? before ?? [];
    if (rollbackOnFailure) await recover(context, { stack, revisions }, flags, report);
    throw error;
  }
  try {
    await warnOfMissingData(context, specs.services);
    if (flags.prune) await prune(context, await planned(), detach);
  } finally {
    if (!context.io.signal.aborted) await record(detach ? 'unverified' : 'healthy');
  }
  if (!detach) await removeUnusedData(context, stack, await planned());
  report.outcome = successOutcome(report, detach);
}

function successOutcome({ changes }: Report, detach: boolean): Report['outcome'] {
  if (detach) return 'submitted';
  return changes.length > 0 ? 'deployed' : 'unchanged';
}

/** Rolls back a failed deploy and throws the result. Returns only when there is no revision to restore. */
async function recover(
  context: Context,
  { stack, revisions }: { readonly stack: string; readonly revisions: Revisions },
  flags: DeployFlags,
  report: Report,
): Promise<void> {
  const target = lastWorking(revisions);
  if (target === undefined)
    return note(context.io, `warning: stack ${stack} has no earlier revision that worked; it is left as it is`);
  note(context.io, `the deploy failed: ${report.error}`);
  try {
    await rollBack(context, { stack, target }, { ...flags, message: '' }, report);
  } catch (error) {
    const { code, message } = toAppError(error);
    report.rollbackError = message;
    throw new AppError(code, `the rollback to revision ${target.revision} failed too: ${message}`, error);
  }
  context.exitCode = exitCodes.rolledBack;
  throw new AppError(
    'failedPrecondition',
    `the deploy failed; stack ${stack} was rolled back to revision ${target.revision}`,
  );
}
