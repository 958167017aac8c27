import { Option, type Command } from 'commander';
import { sleep, systemClock } from '../../../proto/base/clock.ts';
import { isFinal, type Task } from '../../../proto/model/index.ts';
import { exitCodes } from '../../base/exit-codes.ts';
import { note } from '../../base/io.ts';
import { watchLive } from '../../client/live.ts';
import type { Context } from '../../context.ts';
import { parseCount } from '../../values/quantity.ts';
import { take } from '../shared/flags.ts';
import { repeated } from '../shared/repeated.ts';
import { withUnsupported, type UnsupportedFlag } from '../shared/unsupported.ts';
import { resolveStack, shortName, type StackFlags } from '../stack/select.ts';
import { deployedServices, runStack, verb, withIo } from './translate.ts';

export const stopTimeout: UnsupportedFlag = ['-t, --timeout <seconds>', "set the service's stop_grace_period instead"];

export interface WaitTimeoutFlags {
  readonly waitTimeout?: string;
}

export const waitTimeoutOption = ['--wait-timeout <seconds>', 'maximum time to wait (default: 600)'] as const;

export function timeoutOf({ waitTimeout = '0' }: WaitTimeoutFlags): string | undefined {
  return take('--wait-timeout', parseCount(waitTimeout)) === 0 ? undefined : `${waitTimeout}s`;
}

interface UpFlags extends StackFlags, WaitTimeoutFlags {
  readonly detach?: boolean;
  readonly wait?: boolean;
  readonly dryRun?: boolean;
  readonly build?: boolean;
  readonly deps: boolean;
  readonly forceRecreate?: boolean;
  readonly removeOrphans?: boolean;
  readonly scale?: string[];
  readonly pull?: string;
  readonly attach?: string[];
  readonly withRegistryAuth?: boolean;
  readonly color: boolean;
  readonly logPrefix: boolean;
  readonly timestamps?: boolean;
}

/** Covers the gap between a task's end and its restart, and lets its last lines arrive. */
const settleMs = 1500;

export function upCommand(context: Context): Command {
  const command = verb<UpFlags>(
    'up',
    'Deploy the project, then show its logs until Ctrl-C stops it',
    async (names, flags) => {
      const since = new Date().toISOString();
      await runStack(context, 'deploy', flags, {
        '--profile': flags.profile,
        '--service': names,
        '--no-deps': !flags.deps && names.length > 0,
        '--no-build': flags.build === false,
        '--force-recreate': flags.forceRecreate,
        '--prune': flags.removeOrphans,
        '--scale': flags.scale,
        '--resolve-image': flags.pull === 'missing' ? 'changed' : undefined,
        '--with-registry-auth': flags.withRegistryAuth,
        '--timeout': timeoutOf(flags),
        '--dry-run': flags.dryRun,
      });
      if (!flags.detach && !flags.wait && !flags.dryRun) await attach(context, names, flags, since);
    },
  )
    .option('-d, --detach', 'return once the services are running and healthy')
    .option('--wait', 'the same as --detach')
    .option(...waitTimeoutOption)
    .option('--build', 'build images, which is the default')
    .option('--no-build', 'use the deployed or existing images')
    .option('--no-deps', 'do not deploy the dependencies of the named services')
    .option('--force-recreate', 'replace containers even if nothing has changed')
    .option('--remove-orphans', 'remove services that are not in the file')
    .addOption(repeated('--scale <SERVICE=N>', "override a service's number of replicas"))
    .addOption(
      new Option('--pull <when>', 'always (the default) follows tags; missing keeps the deployed digests').choices([
        'always',
        'missing',
      ]),
    )
    .option('--quiet-pull', 'hide pull progress, which is the default')
    .option('--with-registry-auth', 'send your registry credentials to the nodes')
    .option('--dry-run', 'print the plan without changing anything')
    .option('-y, --yes', 'do not ask, which is the default')
    .addOption(repeated('--attach <service>', 'show only the logs of this service'))
    .option('--no-color', 'do not color the logs')
    .option('--no-log-prefix', 'do not prefix the logs with names')
    .option('--timestamps', 'show timestamps in the logs');
  const useRun = 'use `tsctl compose run SERVICE`, which starts its dependencies and ends with its exit code';
  return withUnsupported(
    command,
    stopTimeout,
    ['--abort-on-container-exit', useRun],
    ['--abort-on-container-failure', useRun],
    ['--exit-code-from <service>', useRun],
    ['--always-recreate-deps', 'use --force-recreate, and name the dependencies too'],
    ['--attach-dependencies', 'name each service with --attach'],
    ['--no-attach <service>', 'name the other services with --attach'],
    ['--no-recreate', 'use `tsctl compose start`, or name the new services and add --no-deps'],
    ['--no-start', 'use `tsctl compose build` and `tsctl compose pull`'],
    ['--quiet-build', 'redirect the standard output instead'],
    ['-V, --renew-anon-volumes', 'use `tsctl compose down SERVICE` first'],
    ['-w, --watch', 'run `tsctl compose up -d` after each change'],
    ['--menu', 'use Ctrl-C to stop the services'],
  );
}

/** Shows the logs until all containers have exited. Ctrl-C or SIGTERM stops the services, but a closed terminal does not. */
async function attach(context: Context, names: string[], given: UpFlags, since: string): Promise<void> {
  const flags = { projectName: await resolveStack(context, given) };
  const { stack, services } = await deployedServices(context, flags, names);
  const over = new AbortController();
  let received: NodeJS.Signals | undefined;
  const release = context.io.takeSignals((signal) => {
    received = signal;
    over.abort();
  });
  const options = {
    '--follow': true,
    '--since': since,
    '--no-color': !given.color,
    '--no-log-prefix': !given.logPrefix,
    '--timestamps': given.timestamps,
  };
  note(
    context.io,
    `Attaching to ${services.map(({ spec }) => shortName(stack, spec.name)).join(', ')}; Ctrl-C stops them`,
  );
  try {
    await Promise.race([
      withIo(context, { signal: over.signal }, (inner) =>
        runStack(inner, 'logs', flags, options, given.attach ?? names),
      ),
      untilExited(
        context,
        services.map(({ id }) => id),
        over.signal,
      ),
    ]);
  } catch (error) {
    if (received === undefined) throw error;
  } finally {
    over.abort();
    release();
  }
  if (received === undefined) return;
  if (received === 'SIGINT' || received === 'SIGTERM') await runStack(context, 'stop', flags, {}, names);
  context.exitCode = exitCodes.interrupted;
}

async function untilExited(context: Context, serviceIds: string[], signal: AbortSignal): Promise<void> {
  const control = await context.control();
  const haveEnded = (tasks: Iterable<Task>): boolean => [...tasks].every(({ status }) => isFinal(status.state));
  for await (const live of watchLive(control, { kinds: ['TASK'], serviceIds }, signal)) {
    if (!haveEnded(live.TASK.values())) continue;
    await sleep(systemClock, settleMs, signal);
    if (haveEnded(await control.list('TASK', { serviceIds }))) return;
  }
}
