import type { StackRevision } from '../../../../proto/gen/tallship/v1/StackRevision.ts';
import { chooseRevision } from '../../../../proto/model/stacks/revisions.ts';
import { listChanges, planLines } from '../../../../proto/model/stacks/stack-changes.ts';
import { planStack } from '../../../../proto/model/stacks/stack-plan.ts';
import { AppError, toAppError } from '../../../../proto/rpc/error.ts';
import { exitCodes } from '../../../base/exit-codes.ts';
import { note, printMessage } from '../../../base/io.ts';
import type { Context } from '../../../context.ts';
import { withEnding } from '../../../converge/rollout-error.ts';
import { waitForServices } from '../../../converge/wait.ts';
import { loadStack } from '../deploy/changes.ts';
import { waitOptionsOf, type RevisionFlags } from '../revision-flags.ts';
import { waitUntilGone } from '../../shared/remove-objects.ts';
import type { Report } from '../report.ts';
import { requireHistory } from '../revisions.ts';
import { retryAdvice } from './next-steps.ts';
import { recordRevision, tryRecordRevision } from './record.ts';

/** Finds the revision that a rollback restores. If `number` is 0, that is the last earlier revision that worked. */
export async function chooseTarget(context: Context, stack: string, number: number): Promise<StackRevision> {
  const revisions = requireHistory(await recordRevision(context, { stack, action: 'untracked', keep: number }));
  const choice = chooseRevision(stack, revisions, number);
  if ('target' in choice) return choice.target;
  throw new AppError(choice.code, choice.message);
}

interface Rollback {
  readonly stack: string;
  readonly target: StackRevision;
}

/** Restores a revision, waits for its services and records the result. */
export async function rollBack(
  context: Context,
  { stack, target }: Rollback,
  flags: RevisionFlags,
  report: Report,
): Promise<void> {
  const { revision: restored, optionalServices, images } = target;
  const options = waitOptionsOf(flags);
  const control = await context.control();
  const record = async (status: string, error = ''): Promise<void> => {
    const request = {
      stack,
      action: 'rollback',
      status,
      error,
      restored,
      optionalServices,
      message: flags.message ?? '',
    };
    report.revision = (await tryRecordRevision(context, request))?.at(-1)?.revision ?? null;
  };
  // Set the failure outcome until the end of this function, so that every error counts as a failed rollback.
  report.outcome = 'rollback-failed';
  context.exitCode = exitCodes.rollbackFailed;
  const removedIds = await restore(context, { stack, target }, report);
  if (!flags.detach) {
    try {
      const names = Object.keys(images).filter((name) => !optionalServices.includes(name));
      const { services } = await loadStack(control, stack);
      await waitForServices(
        context.io,
        control,
        services.filter(({ spec }) => names.includes(spec.name)),
        options,
      );
      await waitUntilGone(context, removedIds);
    } catch (error) {
      if (context.io.signal.aborted) throw error;
      await record('failed', toAppError(error).message);
      throw withEnding(error, { next: retryAdvice(stack, restored) });
    }
  }
  await record(flags.detach ? 'unverified' : 'healthy');
  report.outcome = flags.detach ? 'submitted' : 'rolled-back';
  context.exitCode = exitCodes.done;
}

/** Restores a revision's specs and prints what changed. Returns the IDs of the services that the restore removed. */
async function restore(context: Context, { stack, target: { revision } }: Rollback, report: Report): Promise<string[]> {
  const control = await context.control();
  const before = await loadStack(control, stack);
  const { warnings } = await control.call((api, options) => api.restoreStackRevision({ stack, revision }, options));
  report.restored = revision;
  const after = await loadStack(control, stack);
  const others = { networks: [], secrets: [], configs: [] };
  const plan = planStack({ ...others, services: after.services.map(({ spec }) => spec) }, { ...before, ...others });
  // List the rollback's changes only for an explicit rollback. After a failed deploy, the report keeps the changes of that deploy.
  if (report.error === null) report.changes = listChanges(plan, true);
  printMessage(context.io, `stack ${stack}: rolling back to revision ${revision}`);
  for (const line of planLines(plan, true)) printMessage(context.io, line);
  for (const warning of warnings) note(context.io, `warning: ${warning}`);
  return plan.services.flatMap((step) => (step.action === 'extra' ? [step.stored.id] : []));
}
