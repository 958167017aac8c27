import { Command } from 'commander';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import { outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { inStack } from '../../../proto/model/stacks/stack.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import { getIngress } from '../../client/ingress.ts';
import type { Context } from '../../context.ts';
import { problemsIfKnown } from '../shared/problems.ts';
import { awaitStackProxies, describeDown, isBroken, warnOfDomains } from '../shared/urls.ts';
import { reportRemainingProblems } from './deploy/remaining-problems.ts';
import { followDeployment, getDeployment, latestDeployment, type FollowFlags } from './follow.ts';
import { runsDeployments } from './legacy/version.ts';
import { addRoutes, reporting, withReportFlag, type Report, type ReportFlags } from './report.ts';
import { listRevisions } from './revisions.ts';
import { resolveStack, stackArgument, withStackFlags, type StackFlags } from './select.ts';

export function waitCommand(context: Context): Command {
  const command = new Command('wait')
    .description(
      "Follow a stack's latest deploy or rollback, and any stop, start or restart after it; fail if either failed",
    )
    .argument(...stackArgument)
    .option('-q, --quiet', 'do not print progress');
  return withStackFlags(withReportFlag(command)).action(
    (given: string | undefined, flags: FollowFlags & ReportFlags & StackFlags) =>
      reporting(context, given, flags, async (report) => {
        report.stack = await resolveStack(context, flags, given);
        await wait(context, report.stack, flags, report);
      }),
  );
}

async function wait(context: Context, stack: string, flags: FollowFlags, report: Report): Promise<void> {
  if (!(await runsDeployments(context)))
    throw new AppError('failedPrecondition', 'the managers are too old to carry out deploys; upgrade all of them');
  const latest = await latestDeployment(context, stack);
  if (latest.state !== 'DEPLOYMENT_RUNNING') await warnIfRemoved(context, stack);
  if (latest.state !== 'DEPLOYMENT_RUNNING' && !flags.quiet) {
    const subject = latest.revision === 0 ? 'the deployment' : `the deployment of revision ${latest.revision}`;
    note(context.io, `${subject} has already ended; for the present state, run: tsctl stack status ${stack}`);
  }
  if (latest.failedBefore !== undefined) {
    const failed = await getDeployment(context, stack, latest.failedBefore);
    if (latest.state === 'DEPLOYMENT_RUNNING') await followLifecycle(context, latest, flags, report);
    note(
      context.io,
      'the deploy or rollback before the latest stop, start or restart failed; deploy again to repair it',
    );
    addRoutes(report, await warnOfDomains(context, stack));
    return followDeployment(context, failed, { ...flags, isOutdated: await checkOutdated(context, failed) }, report);
  }
  try {
    await followDeployment(context, latest, { ...flags, isOutdated: await checkOutdated(context, latest) }, report);
  } catch (error) {
    if (report.outcome === 'rolled-back') await awaitStackProxies(context, stack);
    throw error;
  }
  await reportRemainingProblems(context, await problemsIfKnown(context, stack), report);
  const routes = await warnOfDomains(context, stack);
  addRoutes(report, routes);
  if (!latest.needsWorkingRoutes || !routes.some(isBroken)) return;
  // The leader has judged the routes unless no node runs a proxy. A route that went down afterwards does not change the deploy's outcome.
  if ((await getIngress(await context.control())).nodes.some(({ state }) => !['unsupported', 'down'].includes(state)))
    return;
  report.outcome = 'failed';
  throw new AppError('failedPrecondition', `the stack was deployed, but ${describeDown(routes.filter(isBroken))}`);
}

/** Whether the stack has been changed since a deploy or rollback failed. If so, it prints a note. */
async function checkOutdated(context: Context, status: DeploymentStatus): Promise<boolean> {
  if (status.state !== 'DEPLOYMENT_FAILED' || !outcomeOf({ status })?.wayBack.revision) return false;
  const revision = (await listRevisions(context, status.stack))?.find((one) => one.revision === status.revision);
  if (revision?.current !== false) return false;
  note(context.io, `stack ${status.stack} has been changed since this deploy failed`);
  return true;
}

/** Warns if the stack has been removed, because the record of its last deployment outlives it. */
async function warnIfRemoved(context: Context, stack: string): Promise<void> {
  const services = await (await context.control()).list('SERVICE', inStack(stack));
  if (services.every(({ removing }) => removing))
    note(context.io, `warning: stack ${stack} has been removed since its last deploy`);
}

/** Shows a stop, start or restart until it has ended. Its failure is only a warning, because the failed deploy before it is the outcome. */
async function followLifecycle(
  context: Context,
  status: DeploymentStatus,
  flags: FollowFlags,
  report: Report,
): Promise<void> {
  try {
    await followDeployment(context, status, flags, { ...report });
  } catch (error) {
    if (context.io.signal.aborted) throw error;
    note(context.io, `warning: ${toAppError(error).message}`);
  }
}
