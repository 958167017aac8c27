import { Command } from 'commander';
import { inStack } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import { getIngress } from '../../client/ingress.ts';
import type { Context } from '../../context.ts';
import { describeDown, isBroken, reportUrls } from '../shared/urls.ts';
import { followDeployment, latestDeployment, type FollowFlags } from './follow.ts';
import { runsDeployments } from './legacy/version.ts';
import { addRoutes, reporting, withReportFlag, type Report, type ReportFlags } from './report.ts';
import { resolveStack, stackArgument, withStackFlags, type StackFlags } from './select.ts';

export function waitCommand(context: Context): Command {
  const command = new Command('wait')
    .description("Follow a stack's latest deploy or rollback, and exit with its outcome")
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
  if (latest.state !== 'DEPLOYMENT_RUNNING' && !flags.quiet)
    note(context.io, `the deployment has already ended; for the present state, run: tsctl stack status ${stack}`);
  await followDeployment(context, latest, flags, report);
  // A stop, start, restart or removal records no revision, and reports on no domain.
  if (report.revision === null) return;
  const specs = (await (await context.control()).list('SERVICE', inStack(stack))).map(({ spec }) => spec);
  const routes = await reportUrls(context, specs, { quiet: true, skipsCertificates: true });
  addRoutes(report, routes);
  if (!latest.needsWorkingRoutes || !routes.some(isBroken)) return;
  // The leader has judged the routes unless no node runs a proxy. A route that went down afterwards does not change the deploy's outcome.
  if ((await getIngress(await context.control())).nodes.some(({ state }) => !['unsupported', 'down'].includes(state)))
    return;
  report.outcome = 'failed';
  throw new AppError('failedPrecondition', `the stack was deployed, but ${describeDown(routes.filter(isBroken))}`);
}
