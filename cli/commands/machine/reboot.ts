import { Command } from 'commander';
import { isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import type { Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { askYesNo } from '../../base/prompt.ts';
import type { Context } from '../../context.ts';
import { callOrRefuse } from '../../legacy/managers.ts';
import { Fleet } from '../../machine/fleet.ts';
import { RebootHost } from '../../machine/rolling/reboot-host.ts';
import { pausesOf } from '../../machine/rolling/reboot-pauses.ts';
import { RebootProgress } from '../../machine/rolling/reboot-progress.ts';
import { RollingReboot, type RebootTarget } from '../../machine/rolling/rolling-reboot.ts';
import { lossesWithout, warnOfLeftCheckpoints } from '../shared/departure.ts';
import { requireCluster } from './add.ts';
import { clusterOf, findNode, withLogins } from './nodes.ts';
import { durationOption, monitorOption } from './options.ts';

interface RebootFlags {
  readonly all?: boolean;
  readonly ifRequired?: boolean;
  readonly updateCommand?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly timeout: number;
  readonly monitor: number;
}

export function rebootCommand(context: Context): Command {
  return new Command('reboot')
    .description('Reboot machines one at a time, and wait for the cluster to recover after each')
    .argument('[machine...]', 'hostnames, node IDs or SSH destinations')
    .option('-a, --all', 'reboot every node')
    .option('--if-required', 'skip machines on which no installed update needs a reboot')
    .option('--update-command <command>', 'shell command to run as root on each machine before its reboot')
    .option('--dry-run', 'only list the machines and the services that would pause')
    .option('-y, --yes', 'do not ask on a terminal before services pause')
    .addOption(monitorOption())
    .addOption(durationOption('--timeout', 'time to wait for a machine to boot, or for the cluster to recover', '15m'))
    .action((references: string[], flags: RebootFlags) => reboot(context, references, flags));
}

async function reboot(context: Context, references: readonly string[], flags: RebootFlags): Promise<void> {
  const { io } = context;
  const nodes = await chooseNodes(context, references, flags);
  await using fleet = new Fleet(io);
  const targets = (await withLogins(context, nodes)).map(({ node, login }) => new RebootHost(node, fleet.add(login)));
  const progress = new RebootProgress(io, [
    nodes.map(({ id }) => id).toSorted(),
    flags.ifRequired,
    flags.updateCommand,
  ]);
  const options = { ...flags, progress, timeoutMs: flags.timeout, stableMs: flags.monitor };
  const rolling = new RollingReboot(io, clusterOf(context), targets, options);
  const planned = await rolling.plan();
  const hasPauses = await showPauses(context, planned, flags);
  if (flags.dryRun) return;
  if (hasPauses && !flags.yes && isTerminal(io.stdin) && !(await askYesNo(io, 'Continue?')))
    throw new AppError('cancelled', 'no host was rebooted');
  await rolling.run(planned);
}

async function chooseNodes(context: Context, references: readonly string[], { all }: RebootFlags): Promise<Node[]> {
  if (all ? references.length > 0 : references.length === 0)
    throw new AppError('invalid', 'either name the machines to reboot, or pass --all');
  const nodes = await (await requireCluster(context)).list('NODE');
  const named = await Promise.all(references.map((reference) => findNode(context, reference)));
  const chosen = all ? nodes : nodes.filter(({ id }) => named.some((node) => node.id === id));
  const old = nodes.find((node) => (node.manager !== undefined || chosen.includes(node)) && isOlderThan(node, 4));
  if (old === undefined) return chosen;
  throw new AppError(
    'failedPrecondition',
    `${old.description.hostname} is too old to hand over work at a shutdown; run \`tsctl machine upgrade\` first`,
  );
}

/** Prints the services that each reboot would pause, and returns whether there are any. */
async function showPauses(context: Context, targets: readonly RebootTarget[], flags: RebootFlags): Promise<boolean> {
  const control = await context.control();
  const [nodes, services, tasks] = await Promise.all([
    control.list('NODE'),
    control.list('SERVICE'),
    control.list('TASK'),
  ]);
  const volumes = await callOrRefuse(control, 'listVolumes', { serviceIds: services.map(({ id }) => id) });
  const show = (line: string): void => (flags.dryRun ? print : note)(context.io, line);
  const plans = await Promise.all(
    targets.map(async ({ name, node }) => {
      const departure = await lossesWithout(context, node);
      return { name, node, departure, pauses: pausesOf(node, { nodes, services, tasks, volumes, departure }) };
    }),
  );
  for (const { name, node, departure, pauses } of plans) {
    for (const pause of pauses.length > 0 ? pauses : ['no service pauses']) show(`${name}: ${pause}`);
    const moving = volumes.copies.filter(({ nodeId, protection }) => nodeId === node.id && protection?.standbys.length);
    const following = departure.unpinned.filter(({ mount }) =>
      moving.some((one) => one.services.includes(mount.service)),
    );
    warnOfLeftCheckpoints(context, departure, [...moving, ...following]);
  }
  const hasPauses = plans.some(({ pauses }) => pauses.length > 0);
  if (hasPauses && targets.length > 1) show('A service that moves to a later machine pauses there again.');
  return hasPauses;
}
