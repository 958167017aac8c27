import { lastWorking, type Revisions } from '../../../../proto/model/stacks/revisions.ts';
import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { exitCodes } from '../../../base/exit-codes.ts';
import { note } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { endingOf, RolloutError, withEnding } from '../../../converge/rollout-error.ts';
import { loadWithTasks } from '../deploy/changes.ts';
import { statusAdvice } from '../follow.ts';
import type { RevisionFlags } from '../revision-flags.ts';
import type { PlanFlags, PreparedStack } from '../deploy/prepare.ts';
import type { Report } from '../report.ts';
import { requireHistory } from '../revisions.ts';
import { warnOfMissingData } from '../deploy/volume-plan.ts';
import { optionalServicesOf, StackApplier } from './apply.ts';
import { prune, removeUnusedData } from './clean-up.ts';
import { recordRevision, tryRecordRevision } from './record.ts';
import { rollBack } from './rollback.ts';

type DeployFlags = PlanFlags & RevisionFlags;

export async function deployFromClient(
  context: Context,
  { project, specs, planned }: PreparedStack,
  flags: DeployFlags,
  report: Report,
): Promise<void> {
  const { detach = false, rollbackOnFailure = false, message = '' } = flags;
  const stack = project.name;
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
    if (rollbackOnFailure) await recover(context, { stack, revisions, failure: error }, flags, report);
    throw error;
  }
  try {
    warnOfMissingData(context, (await loadWithTasks(await context.control(), specs.services)).tasks);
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
  { stack, revisions, failure }: { readonly stack: string; readonly revisions: Revisions; readonly failure: unknown },
  flags: DeployFlags,
  report: Report,
): Promise<void> {
  const target = lastWorking(revisions);
  if (target === undefined)
    return note(context.io, `warning: stack ${stack} has no earlier revision that worked; it is left as it is`);
  const deploy = { message: toAppError(failure).message, log: endingOf(failure)?.log };
  const ending = { deploy, next: statusAdvice(stack) };
  note(context.io, `the deploy failed: ${deploy.message}`);
  try {
    await rollBack(context, { stack, target }, { ...flags, message: '' }, report);
  } catch (error) {
    const { code, message } = toAppError(error);
    report.rollbackError = message;
    throw withEnding(
      new AppError(code, `the rollback to revision ${target.revision} failed too: ${message}`, error),
      ending,
    );
  }
  context.exitCode = exitCodes.rolledBack;
  throw new RolloutError(
    'failedPrecondition',
    `the deploy failed; stack ${stack} was rolled back to revision ${target.revision}`,
    ending,
  );
}
