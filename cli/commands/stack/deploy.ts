import { Command } from 'commander';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { isUpToDate, isWanted, type Task } from '../../../proto/model/index.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { deniedToReadOnly, isWriteDeniedToReadOnly } from '../../../proto/rpc/rights/read-only.ts';
import { note } from '../../base/io.ts';
import type { Project } from '../../compose/project.ts';
import { problemsIfKnown } from '../shared/problems.ts';
import type { Context } from '../../context.ts';
import { addRegistryAuth, withAuthFlag, type AuthFlags } from '../service/create.ts';
import { checkPorts } from '../service/listeners.ts';
import { awaitStackProxies, describeDown, isBroken, reportUrls } from '../shared/urls.ts';
import { warnOfDeletedVolumes } from '../volume/deleted.ts';
import { loadWithTasks } from './deploy/changes.ts';
import { withFileFlags } from './deploy/content.ts';
import { diffStack } from './diff.ts';
import { deploymentOptionsOf, waitOptionsOf, withRevisionFlags, type RevisionFlags } from './revision-flags.ts';
import { followDeployment, submit } from './follow.ts';
import { deployFromClient } from './legacy/deploy.ts';
import { runsDeployments } from './legacy/version.ts';
import {
  addedServicesOf,
  prepareStack,
  withDataFlags,
  withServiceFlags,
  type PlanFlags,
  type PreparedStack,
} from './deploy/prepare.ts';
import { reportPreview, withPreviewFlags } from './deploy/preview.ts';
import { withComposeFlags } from './read-compose.ts';
import { addRoutes, reporting, type Report } from './report.ts';
import { withResolveFlags } from './deploy/resolve-image.ts';
import { stackArgument } from './select.ts';
import { warnOfMissingData } from './deploy/volume-plan.ts';
import { reportRemainingProblems } from './deploy/remaining-problems.ts';

/** How long an app may answer with errors while it starts. A leader of an earlier release does not wait for a new domain. */
const startMsMax = 90_000;

export interface DeployFlags extends PlanFlags, RevisionFlags, AuthFlags {
  readonly rerunsExited?: boolean;
  /** Called once the images and files are ready, before any service changes. */
  readonly beforeChange?: (project: Project) => Promise<void>;
}

export function deployCommand(context: Context): Command {
  const command = new Command('deploy')
    .alias('up')
    .description('Deploy a new stack or update an existing one')
    .argument(...stackArgument)
    .option('--prune', 'remove services and networks that are not in the file')
    .option('--no-build', 'do not build images; use the deployed or existing ones')
    .option('--force-recreate', 'replace tasks even if their spec is unchanged')
    .option('--dry-run', 'print the plan without changing anything')
    .option(
      '--rollback-on-failure',
      'if the deploy fails, restore the last healthy revision of the stack; any domain that is down fails it',
    );
  return withResolveFlags(
    withAuthFlag(
      withRevisionFlags(withComposeFlags(withFileFlags(withServiceFlags(withPreviewFlags(withDataFlags(command)))))),
    ),
  ).action((stack: string | undefined, flags: DeployFlags) =>
    reporting(context, stack, flags, (report) => (flags.dryRun ? diffStack : deploy)(context, flags, report)),
  );
}

export async function deploy(context: Context, flags: DeployFlags, report: Report): Promise<void> {
  const prepared = await prepareStack(context, flags, report).catch((error: unknown) => {
    if (!isWriteDeniedToReadOnly(toAppError(error))) throw error;
    throw deniedToReadOnly('deploy a stack; to see what a deploy would change, use `tsctl stack diff`');
  });
  const { project, specs, desired, shownWarnings } = prepared;
  // Add registry credentials only after planning. The API never returns them, so the plan would always show them as a change.
  for (const spec of desired.services) addRegistryAuth(context, spec, flags);
  await flags.beforeChange?.(project);
  // If the managers were too old to run deploys when the image builds began, check again, because they may have been upgraded since. A
  // positive answer needs no second check, because a cluster's version never falls.
  if (!prepared.leaderDeploys && !(await runsDeployments(context)))
    return deployFromClient(context, prepared, flags, report);
  const message = flags.message ?? (flags.service === undefined ? '' : `only ${flags.service.join(', ')}`);
  const inspect = (): Promise<Findings> => inspectServices(context, prepared, flags);
  // If nothing changes, there is nothing to wait for, so inspect the services while the deploy is being submitted.
  const early = report.changes.length === 0 ? inspect().catch(() => undefined) : undefined;
  const status = await submit(context, {
    stack: project.name,
    desired,
    options: { ...deploymentOptionsOf({ ...flags, message }), rerunsExited: flags.rerunsExited === true },
  }).catch(async (error: unknown) => {
    // Let the inspection finish before throwing, because it would otherwise add a note about the closed connection.
    await early;
    throw error;
  });
  await reportPreview(context, prepared.desired, status, flags, report);
  try {
    await followDeployment(context, status, { ...flags, shownWarnings }, report);
  } catch (error) {
    if (report.outcome === 'rolled-back') await awaitStackProxies(context, project.name, specs.services);
    throw error;
  } finally {
    // Check for deleted volumes as late as possible, because the nodes take a moment to list the volumes of a stack that has just been
    // removed.
    await warnOfDeletedVolumes(context, addedServicesOf(prepared));
  }
  const before = status.changes.length === 0 ? await early : undefined;
  const { tasks, portNotes, problems } = before?.isSettled ? before : await inspect();
  warnOfMissingData(context, tasks);
  for (const line of portNotes) note(context.io, line);
  if (flags.detach) return;
  await reportRemainingProblems(context, problems, report);
  const recoveryMs = flags.rollbackOnFailure ? Math.min(startMsMax, waitOptionsOf(flags).timeoutMs) : 0;
  const routes = await reportUrls(context, specs.services, { quiet: flags.quiet, recoveryMs });
  addRoutes(report, routes);
  // A leader accepts a deploy with a broken route if no node runs a proxy, or if the leader is of an earlier release.
  if (!flags.rollbackOnFailure || !routes.some(isBroken)) return;
  report.outcome = 'failed';
  throw new AppError('failedPrecondition', `the stack was deployed, but ${describeDown(routes.filter(isBroken))}`);
}

interface Findings {
  readonly tasks: readonly Task[];
  readonly portNotes: readonly string[];
  readonly problems: readonly OpenProblem[];
  /** Whether every service runs in its current version and with its ports open, so that inspecting them later would find the same. */
  readonly isSettled: boolean;
}

async function inspectServices(
  context: Context,
  { project, specs, stored }: PreparedStack,
  flags: DeployFlags,
): Promise<Findings> {
  const control = await context.control();
  const [{ services, tasks }, listed] = await Promise.all([
    loadWithTasks(control, specs.services, stored),
    flags.detach ? [] : problemsIfKnown(context, project.name),
  ]);
  // A failed backup says nothing about whether the services work.
  const problems = listed.filter(({ kind }) => kind !== 'backup-failed');
  const ports = flags.detach ? { notes: [], hasProblems: false } : await checkPorts(context, services, tasks);
  const wanted = Map.groupBy(tasks.filter(isWanted), ({ serviceId }) => serviceId);
  const areRunning = services.every((service) =>
    wanted.get(service.id)?.every((task) => task.status.state === 'RUNNING' && isUpToDate(task, service)),
  );
  return {
    tasks,
    portNotes: ports.notes,
    problems,
    isSettled: areRunning && !ports.hasProblems && problems.length === 0,
  };
}
