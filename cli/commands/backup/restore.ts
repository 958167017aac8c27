import { Command, Option } from 'commander';
import { newId, sleep } from '../../../proto/base/index.ts';
import type { StartRestoreRequestInput } from '../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import { describeSource, isJob, type Service } from '../../../proto/model/index.ts';
import type { RestoreStatus } from '../../../proto/model/backups/restore.ts';
import { hasStoppedByFailure } from '../../../proto/model/services/convergence.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { askYesNo } from '../../base/prompt.ts';
import { serviceCall } from '../../client/call-service.ts';
import { reopening } from '../../client/watch-live.ts';
import type { Context } from '../../context.ts';
import { shortId } from '../../output/units.ts';
import { endingOf, withEnding } from '../../converge/rollout-error.ts';
import { take } from '../shared/flags.ts';
import { followOperation } from '../shared/follow-operation.ts';
import { tasksAreStoppedOption, untilHostIsOff } from '../shared/host-off.ts';
import { parseUtcTimestamp } from '../shared/timestamp.ts';
import { clusterVersionOf, requireSupported } from '../shared/cluster-version.ts';
import { waitForRestarted } from '../volume/move.ts';
import { waitForPreparation } from '../volume/preparation.ts';
import { keptLines, planLines } from './restore-text.ts';
import { readRecoveryKey, readTarget, refuseOtherFlags, withTargetFlags, type TargetFlags } from './target.ts';
import { refuseProjectPath } from '../volume/project-path.ts';

interface RestoreFlags extends TargetFlags {
  readonly stack?: string;
  readonly cluster?: boolean;
  readonly undo?: string;
  readonly wait?: boolean;
  readonly cancel?: boolean;
  readonly time?: string;
  readonly asOf?: string;
  readonly backup?: string;
  readonly as?: string;
  readonly to?: string;
  readonly from?: string;
  readonly load?: readonly string[];
  readonly skip?: string[];
  readonly withRelated?: boolean;
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly tasksAreStopped?: boolean;
}

const call = serviceCall('Restores', 'to restore backups');
const firstNodePollPeriodMs = 200;
const firstNodePollsMax = 150;

export function restoreCommand(context: Context): Command {
  const choosing = ['time', 'asOf', 'backup', 'as', 'to', 'from', 'load', 'skip', 'withRelated'];
  const collect = (text: string, earlier: string[] = []): string[] => [...earlier, text];
  const command = new Command('restore')
    .description('Restore a volume, a stack or the whole cluster, and keep what that replaces')
    .argument('[volume]', 'volume, absolute path, or item of `backup ls`')
    .option('--stack <name>', "restore a stack's data, and the stack itself if it was removed")
    .option('--cluster', 'restore all data, and every service, network, secret and config that is missing')
    .option('--time <time>', 'use the newest backup at or before this time, such as 2h or 2026-01-02T10:00:00Z')
    .addOption(new Option('--backup <id>', 'use this backup').conflicts('time'))
    .addOption(
      new Option('--as <name>', 'restore under another name, and leave the original alone').conflicts('cluster'),
    )
    .option('--to <node>', 'put the data on this node (default: where it is, or a suitable node if that one is lost)')
    .option('--from <repository>', "read this repository instead of the cluster's own")
    .option(
      '--as-of <time>',
      'S3: read the bucket as it was at this time, before its files were deleted or overwritten',
    )
    .option(
      '--load <service[=command]>',
      "load the service's dump instead of its files, with the saved command or this one (repeatable)",
      collect,
    )
    .option('--skip <name>', 'with --cluster: leave out a volume, path, service or stack (repeatable)', collect)
    .addOption(
      new Option(
        '--with-related',
        'also restore the other volumes and directories that the same tasks write to',
      ).conflicts(['cluster', 'as']),
    )
    .option('--dry-run', 'show what would happen')
    .option('-f, --force', 'do not ask for confirmation')
    .addOption(tasksAreStoppedOption())
    .addOption(new Option('--undo <id>', 'revert a restore; see `operation ls -a`').conflicts(choosing))
    .addOption(new Option('--wait', 'follow the latest restore').conflicts([...choosing, 'dryRun', 'force']))
    .addOption(new Option('--cancel', 'cancel the restore in progress').conflicts([...choosing, 'dryRun', 'force']));
  return withTargetFlags(command).action(async (source: string | undefined, flags: RestoreFlags) => {
    const subjects = [source, flags.stack, flags.cluster, flags.undo, flags.wait, flags.cancel];
    if (subjects.filter((one) => one !== undefined).length !== 1)
      throw new AppError('invalid', 'give one of VOLUME, --stack, --cluster, --undo, --wait and --cancel');
    // Reject empty values. With an unset shell variable, `--as "$NAME"` would otherwise restore over the original data.
    const [empty] = Object.entries({ ...flags, source }).find(([, value]) => value === '') ?? [];
    const flag = command.options.find((option) => option.attributeName() === empty)?.long;
    if (empty !== undefined) throw new AppError('invalid', `${flag ?? 'VOLUME'} is empty`);
    // A slash alone does not show a relative path here, because the name of a backup's item may have one.
    if (source?.startsWith('.')) await refuseProjectPath(context, source);
    const repository = await repositoryOf(context, flags);
    if (flags.cancel) {
      const cancelled = await call(context, (api, options) => api.cancelRestore({}, options));
      const { id, phase } = await settle(context, cancelled);
      if (phase === 'RESTORE_FAILED') note(context.io, 'The restore has ended; no data was replaced.');
      return print(context.io, shortId(id));
    }
    const status = flags.wait
      ? await call(context, (api, options) => api.getRestore({}, options))
      : await start(context, { source: source ?? '', ...(repository && { repository }) }, flags);
    if (status === undefined) return;
    await follow(context, status);
    print(context.io, shortId(status.id));
  });
}

async function repositoryOf({ io }: Context, flags: RestoreFlags): Promise<StartRestoreRequestInput['repository']> {
  if (flags.from === undefined) {
    refuseOtherFlags({}, flags);
    if (flags.keyFile !== undefined) throw new AppError('invalid', '--key-file needs --from');
    return undefined;
  }
  const target = await readTarget(io, flags.from, flags);
  const recoveryKey = await readRecoveryKey(io, flags);
  if (recoveryKey !== undefined) return { target, recoveryKey };
  throw new AppError('invalid', '--from needs the recovery key, in --key-file or TALLSHIP_RECOVERY_KEY');
}

/** Shows the plan, asks for confirmation and starts the restore. Returns undefined after a dry run. */
async function start(
  context: Context,
  given: StartRestoreRequestInput,
  flags: RestoreFlags,
): Promise<RestoreStatus | undefined> {
  const { io } = context;
  const { stack = '', cluster = false, undo = '', backup = '', as: name = '', to: node = '' } = flags;
  const request = {
    ...given,
    id: newId(),
    stack,
    cluster,
    undo,
    name,
    node,
    skip: flags.skip ?? [],
    loadCommands: loadCommandsOf(flags),
    ...(flags.withRelated && { withRelated: true }),
    ...(flags.asOf !== undefined && { asOfMs: pastTimeOf(flags.asOf, io.clock.now()) }),
  };
  const time = flags.time === undefined ? {} : { atMs: take('--time', parseUtcTimestamp(flags.time, io.clock.now())) };
  if (flags.from !== undefined && !context.hasManager) await createCluster(context, flags);
  if (flags.withRelated && (await clusterVersionOf(context)) < 5)
    throw new AppError('unsupported', 'the managers are too old for --with-related; upgrade all of them');
  if (flags.asOf !== undefined) await requireSupported(context, 'StartRestoreRequest', request);
  const plan = await call(context, (api, options) =>
    api.startRestore({ ...request, ...time, backup, dryRun: true }, options),
  );
  for (const line of planLines(plan, io.clock.now())) (flags.dryRun ? print : note)(io, line);
  if (flags.dryRun) return undefined;
  if (!flags.force) await confirm(context, plan);
  // Request the backup that the plan showed by its ID, because a newer backup may have finished while the user was being asked.
  const chosen = { ...request, backup: plan.backupId, ...(flags.tasksAreStopped && { tasksAreStopped: true }) };
  const starting = untilHostIsOff(io, () => call(context, (api, options) => api.startRestore(chosen, options)));
  return starting.catch((error: unknown) => {
    if (io.signal.aborted) note(io, 'Interrupted. `tsctl backup restore --wait` tells whether the restore had begun.');
    throw error;
  });
}

/**
 * Asks the user to confirm the restore. Without a terminal, the restore proceeds, unless it would leave a service's data behind on a node
 * that is up; that needs `--force`.
 */
async function confirm({ io }: Context, { leftBehind }: RestoreStatus): Promise<void> {
  if (isTerminal(io.stdin)) {
    if (!(await askYesNo(io, 'Continue?'))) throw new AppError('cancelled', 'nothing was restored');
  } else if (leftBehind.length > 0) {
    const names = leftBehind.map((mount) => describeSource('', mount)).join(', ');
    const advice = 'choose another backup, restore on the same node, or add --force to start with an empty one';
    throw new AppError('failedPrecondition', `nothing was restored, because the backup lacks ${names}; ${advice}`);
  }
}

/** Parses `--as-of`. A time in the future is refused, because the bucket could still change between the steps of the restore. */
function pastTimeOf(text: string, nowMs: number): number {
  const atMs = Math.floor(take('--as-of', parseUtcTimestamp(text, nowMs)));
  if (atMs > nowMs || atMs <= 0) throw new AppError('invalid', `--as-of: '${text}' is not a time in the past`);
  return atMs;
}

function loadCommandsOf({ load = [] }: RestoreFlags): Record<string, string> {
  const pairs = load.map((text) => {
    const [, service, command = ''] = /^([\w.-]+)(?:=(.+))?$/s.exec(text) ?? [];
    if (service === undefined) throw new AppError('invalid', '--load takes SERVICE=COMMAND or SERVICE');
    return [service, command] as const;
  });
  return Object.fromEntries(pairs);
}

/** Creates a cluster if this host is in none, so that `backup restore` is the only command needed on a new host. */
async function createCluster(context: Context, { dryRun }: RestoreFlags): Promise<void> {
  const { io } = context;
  const engine = await context.engine();
  const { Swarm: swarm } = (await engine.json('GET', '/info')) as { Swarm?: { LocalNodeState?: string } };
  if (swarm?.LocalNodeState !== 'inactive') return;
  if (dryRun) throw new AppError('failedPrecondition', 'a dry run needs a cluster; run `tsctl cluster init` first');
  await engine.json('POST', '/swarm/init', { body: {} }).catch((error: unknown) => {
    throw new AppError('failedPrecondition', `run \`tsctl cluster init\` first: ${toAppError(error).message}`, error);
  });
  note(io, 'This host is now the manager of a new cluster. Hosts that join before the restore share the data.');
  const control = await context.control();
  for (let polls = 0; polls < firstNodePollsMax; polls += 1) {
    if ((await control.list('NODE')).some(({ status }) => status.state === 'READY')) return;
    await sleep(io.clock, firstNodePollPeriodMs, io.signal);
  }
}

export async function followRestoreById(context: Context, id: string): Promise<void> {
  await follow(context, await call(context, (api, options) => api.getRestore({ id }, options)));
}

async function follow(context: Context, started: RestoreStatus): Promise<void> {
  const { io } = context;
  if (started.phase === 'RESTORE_STAGING')
    note(io, 'Preparing the data. If you interrupt this, the restore continues; see `tsctl operation ls`.');
  const status = await settle(context, started);
  const { subject, error, isSwitched, unrestored } = status;
  if (!isSwitched)
    throw new AppError('failedPrecondition', `cannot restore ${subject}: ${error}; no data was replaced`);
  for (const line of keptLines(status, (await clusterVersionOf(context)) >= 6)) note(io, line);
  if (error !== '') throw new AppError('failedPrecondition', `the data is restored, but not every service: ${error}`);
  // Report a partial restore before waiting for the services. A service that lacks its database may never start, and the wait would hide
  // the cause.
  if (unrestored.length > 0)
    throw new AppError('failedPrecondition', `${subject} is only partly restored: ${unrestored.join('\n')}`);
  await waitUntilRunning(context, status).catch((failure: unknown) => {
    if (io.signal.aborted || status.warnings.length === 0) throw failure;
    // Repeat the plan's warnings, because they name what differs from the backup, and have scrolled away by now.
    const causes = status.warnings.map((warning) => `  ${warning}`);
    const next = [
      'the data is restored; these warnings may explain the failure:',
      ...causes,
      endingOf(failure)?.next ?? [],
    ];
    throw withEnding(failure, { next: next.flat().join('\n') });
  });
  note(io, `Restored ${subject}.`);
}

function settle(context: Context, started: RestoreStatus): Promise<RestoreStatus> {
  const { id } = started;
  return followOperation(context.io, started, {
    kind: 'restore',
    id,
    poll: () => call(context, (api, options) => api.getRestore({ id }, options)),
    stageOf({ phase, isSettled }) {
      if (isSettled) return 'ended';
      return phase === 'RESTORE_DONE' || phase === 'RESTORE_FAILED' ? 'cleaning' : 'running';
    },
    progressOf({ phase, stoppedServices, jobWait }) {
      if (jobWait !== undefined) return [`The restore is ${jobWait}.`];
      return phase !== 'RESTORE_STAGING' && stoppedServices.length > 0
        ? [`Stopping ${stoppedServices.join(', ')} for the swap.`]
        : [];
    },
  });
}

/** Waits for the deployment that starts a restored stack. Returns its error, if it has one. */
async function waitForStack(context: Context, stack: string): Promise<string | undefined> {
  const { signal } = context.io;
  const control = await context.control();
  // Start with 0, which means the latest deployment, and then keep its number, so that a reconnect does not follow a later deployment.
  let number = 0;
  for await (const status of reopening(
    control,
    () => control.api.watchDeployment({ stack, number }, { signal }),
    signal,
  )) {
    if (status.state !== 'DEPLOYMENT_RUNNING') return status.error?.message;
    ({ number } = status);
  }
  throw new AppError(
    'cancelled',
    `interrupted; the data is restored, and \`tsctl stack wait ${stack}\` follows the start`,
  );
}

async function waitUntilRunning(
  context: Context,
  { stacks, created, stoppedServices, retriedServices, items }: RestoreStatus,
): Promise<void> {
  const { io } = context;
  const control = await context.control();
  const failures: string[] = [];
  for (const stack of stacks) {
    note(io, `Starting stack ${stack}.`);
    const failure = await waitForStack(context, stack);
    if (failure !== undefined) failures.push(`stack ${stack} did not start: ${failure}`);
    else note(io, `Stack ${stack} is running.`);
  }
  if (failures.length > 0) {
    const advice = 'correct the cause and run `tsctl stack deploy`; another restore would replace the data again';
    throw new AppError('failedPrecondition', `the data is restored, but ${failures.join('; ')}; ${advice}`);
  }
  // Wait until replicated volumes have been converted, which means moved into the node's btrfs pool, because they are restored as plain
  // volumes. The conversion restarts their services.
  await waitForPreparation(context, ({ source }) => items.some(({ data }) => data.source === source));
  // Also wait for the services that use the restored volumes. A service that was waiting for its data had no task to stop, so
  // `stoppedServices` lacks it.
  const { copies } = await control.call((api, options) => api.listVolumes({}, options));
  const users = copies
    .filter((copy) => items.some(({ data, nodeId }) => data.source === copy.source && nodeId === copy.nodeId))
    .flatMap(({ services }) => services);
  const isUser = ({ spec: { name } }: Service): boolean =>
    stoppedServices.includes(name) || users.includes(name) || created.includes(`service ${name}`);
  const isRetried = ({ spec }: Service): boolean => retriedServices.includes(spec.name);
  const services = (await control.list('SERVICE'))
    .filter((one) => isUser(one) || isRetried(one))
    .filter(({ spec, stopped }) => !(stopped || isJob(spec.mode) || stacks.includes(spec.labels[stackLabel] ?? '')));
  if (services.length === 0) return;
  const tasks = await control.list('TASK', { serviceIds: services.map(({ id }) => id) });
  const hasGivenUp = (service: Service): boolean => {
    const own = tasks.filter(({ serviceId }) => serviceId === service.id);
    const isRestarted = isRetried(service) || stoppedServices.includes(service.spec.name);
    return !isRestarted && service.spec.task.restart.condition !== 'RESTART_ANY' && hasStoppedByFailure(own);
  };
  for (const { spec } of services.filter(hasGivenUp))
    note(io, `warning: service ${spec.name} had failed before the restore, and is not run again`);
  const awaited = services.filter((one) => isUser(one) && !hasGivenUp(one));
  if (awaited.length > 0) await waitForRestarted(context, awaited);
  // A service that does not mount the data may have failed for another reason, so it does not fail the restore.
  for (const other of services.filter((one) => !isUser(one)))
    await waitForRestarted(context, [other]).catch((error: unknown) => {
      if (io.signal.aborted) throw error;
      note(io, `warning: ${toAppError(error).message}`);
    });
}
