import { Command } from 'commander';
import type { LifecycleAction } from '../../../proto/gen/tallship/v1/LifecycleAction.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { withWaitFlags, type WaitFlags } from '../service/create.ts';
import { warnOfDomains } from '../shared/urls.ts';
import { deploymentOptionsOf } from './revision-flags.ts';
import { followDeployment, submit } from './follow.ts';
import { runsDeployments } from './legacy/version.ts';
import { restartNote } from './project-copies.ts';
import { reporting } from './report.ts';
import { selectByArguments, withStackFlags, type StackFlags } from './select.ts';

/** How long a domain may stay down after a start, because the proxies take a moment to notice that it works again. */
const recoveryMs = 10_000;

type LifecycleFlags = StackFlags & WaitFlags & { readonly deps?: boolean };

export function lifecycleCommands(context: Context): Command[] {
  const command = (name: string, action: LifecycleAction, description: string): Command =>
    withStackFlags(withWaitFlags(new Command(name)))
      .description(description)
      .argument('[service...]', 'service names (default: all)')
      .action(async (names: string[], flags: LifecycleFlags) => {
        const options = deploymentOptionsOf(flags);
        const { stack, services, areNamed } = await selectByArguments(context, flags, names);
        if (!(await runsDeployments(context)))
          throw new AppError('failedPrecondition', `the managers are too old to ${name} a stack; upgrade all of them`);
        const unsent = action === 'LIFECYCLE_RESTART' ? restartNote(services.map(({ spec }) => spec)) : undefined;
        if (unsent !== undefined) note(context.io, unsent);
        const named = areNamed ? services.map(({ spec }) => spec.name) : [];
        const lifecycle = { action, services: named, noDependencies: flags.deps === false };
        await reporting(context, stack, {}, async (report) =>
          followDeployment(context, await submit(context, { stack, lifecycle, options }), flags, report),
        );
        if (action !== 'LIFECYCLE_STOP' && !flags.detach)
          await warnOfDomains(context, stack, { isBrief: true, recoveryMs });
      });
  return [
    command('stop', 'LIFECYCLE_STOP', 'Stop services, and keep their data, ports and replica counts'),
    command('start', 'LIFECYCLE_START', 'Start stopped services').option(
      '--no-deps',
      'do not start their dependencies',
    ),
    command('restart', 'LIFECYCLE_RESTART', "Replace services' tasks without changing their specs").option(
      '--no-deps',
      'do not restart the services that depend on them with restart: true',
    ),
  ];
}
