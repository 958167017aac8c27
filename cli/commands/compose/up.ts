import { Option, type Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { parseCount } from '../../values/quantity.ts';
import { take } from '../shared/flags.ts';
import { repeated } from '../shared/repeated-option.ts';
import { withUnsupported } from '../shared/unsupported.ts';
import { deploy, type DeployFlags } from '../stack/deploy.ts';
import { diffStack } from '../stack/diff.ts';
import { reporting, showValuesOption, type ValuesFlags } from '../stack/report.ts';
import { pullFlagsOf } from '../stack/deploy/resolve-image.ts';
import { abortsOnExit, runAttached, type AttachFlags, type Deploy } from './attached.ts';
import { overrideStopTimeout, timeoutOption } from './stop-timeout.ts';
import { verb } from './translate.ts';

export interface WaitTimeoutFlags {
  readonly waitTimeout?: string;
}

export const waitTimeoutOption = ['--wait-timeout <seconds>', 'maximum time to wait (default: 600)'] as const;

export function timeoutOf({ waitTimeout = '0' }: WaitTimeoutFlags): string | undefined {
  return take('--wait-timeout', parseCount(waitTimeout)) === 0 ? undefined : `${waitTimeout}s`;
}

interface UpFlags extends AttachFlags, WaitTimeoutFlags, ValuesFlags {
  readonly detach?: boolean;
  readonly wait?: boolean;
  readonly dryRun?: boolean;
  readonly build?: boolean;
  readonly deps: boolean;
  readonly forceRecreate?: boolean;
  readonly removeOrphans?: boolean;
  readonly scale?: string[];
  readonly pull?: string;
  readonly withRegistryAuth?: boolean;
}

function deployFlagsOf(names: string[], flags: UpFlags): DeployFlags {
  const { detach: _, timeout: __, ...shared } = flags;
  const timeout = timeoutOf(flags);
  return {
    ...shared,
    ...(timeout && { timeout }),
    ...(names.length > 0 && { service: names }),
    build: flags.build !== false,
    keepsBuildArgs: flags.build !== true,
    prune: flags.removeOrphans === true,
    ...pullFlagsOf(flags.pull),
    rerunsExited: true,
  };
}

async function up(context: Context, names: string[], flags: UpFlags): Promise<void> {
  const isDetached = flags.detach || flags.wait;
  if (isDetached && abortsOnExit(flags))
    throw new AppError('invalid', '--exit-code-from and --abort-on-container-* cannot be used with --detach or --wait');
  const options = deployFlagsOf(names, flags);
  if (flags.dryRun) return reporting(context, undefined, options, (report) => diffStack(context, options, report));
  const run: Deploy = async (inner, onReady) => {
    await using held = new AsyncDisposableStack();
    const beforeChange: DeployFlags['beforeChange'] = async (project) => {
      held.use(await overrideStopTimeout(context, project.name, [], flags));
      await onReady?.(project);
    };
    await reporting(inner, undefined, options, (report) => deploy(inner, { ...options, beforeChange }, report));
  };
  return isDetached ? run(context) : runAttached(context, names, flags, run);
}

export function upCommand(context: Context): Command {
  const command = verb<UpFlags>('up', 'Deploy the project, and show its logs until Ctrl-C stops it', (names, flags) =>
    up(context, names, flags),
  )
    .option('-d, --detach', 'return once the services are running and healthy')
    .option('--wait', 'the same as --detach')
    .option(...waitTimeoutOption)
    .option(...timeoutOption)
    .option('--abort-on-container-exit', 'stop the services when a container exits, and end with its exit code')
    .option('--abort-on-container-failure', 'the same, but only when a container fails')
    .option('--exit-code-from <service>', "like --abort-on-container-exit, but end with this service's exit code")
    .option('--build', 'build images, even those from `build --build-arg`')
    .option('--no-build', 'use the deployed or existing images')
    .option('--no-deps', 'do not deploy the dependencies of the named services')
    .option('--force-recreate', 'replace containers even if nothing has changed')
    .option('--remove-orphans', 'remove services that are not in the file')
    .addOption(repeated('--scale <SERVICE=N>', "override a service's number of replicas"))
    .addOption(
      new Option(
        '--pull <when>',
        'always follows all tags, and missing none (default: only those of services without data)',
      ).choices(['always', 'missing']),
    )
    .option('--quiet-pull', 'hide pull progress, which is the default')
    .option('--with-registry-auth', 'send your registry credentials to the nodes')
    .option('--dry-run', 'print the plan without changing anything')
    .option(...showValuesOption)
    .option('-y, --yes', 'do not ask, which is the default')
    .addOption(repeated('--attach <service>', 'show only the logs of this service'))
    .option('--no-color', 'do not color the logs')
    .option('--no-log-prefix', 'do not prefix the logs with names')
    .option('--timestamps', 'show timestamps in the logs');
  return withUnsupported(
    command,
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
