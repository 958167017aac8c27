import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, type Io } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { waitUntil } from '../../machine/fleet.ts';
import { nodeProblem } from '../../machine/health.ts';
import type { VmGroup } from '../../machine/vms/vm-group.ts';
import { contextsOf, nodesIfAnswering, vmOf } from './group-clusters.ts';
import { findVms, withPlaceFlags, type PlaceFlags } from './groups.ts';
import { durationOption } from './options.ts';

interface PowerFlags extends PlaceFlags {
  readonly force?: boolean;
  readonly timeout: number;
}

/**
 * How long `machine start` waits for a cluster that does not answer. A manager answers within this time after its boot, unless it lacks a
 * quorum or is locked.
 */
const silenceMsMax = 30_000;

export function startCommand({ io }: Context): Command {
  return withPlaceFlags(new Command('start'))
    .description('Start VMs')
    .argument('<name...>')
    .addOption(durationOption('--timeout', 'time to wait for the boot and the node', '10m'))
    .action(async (references: string[], flags: PowerFlags) => {
      for (const { group, names } of await listedVms(io, references, flags)) {
        const deadlineMs = performance.now() + flags.timeout;
        for (const { name, publicAddress } of await group.start(names, flags.timeout))
          if (group.files !== undefined) note(io, `${name} has the public address ${publicAddress}`);
        for (const cluster of contextsOf(io, group)) await waitForNodes(io, { group, names, cluster }, deadlineMs);
      }
    });
}

export function stopCommand({ io }: Context): Command {
  return withPlaceFlags(new Command('stop'))
    .description('Shut down VMs')
    .argument('<name...>')
    .option('-f, --force', 'power off without a shutdown')
    .addOption(durationOption('--timeout', 'time to wait for the shutdown', '5m'))
    .action(async (references: string[], flags: PowerFlags) => {
      for (const { group, names } of await listedVms(io, references, flags)) {
        for (const cluster of contextsOf(io, group)) await warnOfLostQuorum(io, { group, names, cluster });
        await group.stop(names, { force: flags.force ?? false, timeoutMs: flags.timeout });
        for (const name of names) note(io, `${name}: stopped`);
        if (group.driver.stoppedCost !== '') note(io, group.driver.stoppedCost);
      }
    });
}

interface VmsInCluster {
  readonly group: VmGroup;
  readonly names: readonly string[];
  readonly cluster: string;
}

async function waitForNodes(io: Io, { group, names, cluster }: VmsInCluster, deadlineMs: number): Promise<void> {
  const startMs = performance.now();
  await waitUntil(io, { timeoutMs: deadlineMs - startMs, pollMs: 2000 }, async () => {
    const nodes = await nodesIfAnswering(io, cluster);
    if (nodes !== undefined)
      return nodes
        .filter((node) => vmOf(io, group, names, node))
        .map(nodeProblem)
        .find(Boolean);
    // Stop waiting a second before the deadline, so that a silent cluster gives the note below instead of a timeout from `waitUntil`.
    if (performance.now() < Math.min(startMs + silenceMsMax, deadlineMs - 1000)) return 'the cluster does not answer';
    note(io, `Context "${cluster}" does not answer yet. It may need more managers, or \`tsctl cluster unlock\`.`);
    return undefined;
  });
}

async function warnOfLostQuorum(io: Io, { group, names, cluster }: VmsInCluster): Promise<void> {
  const managers = (await nodesIfAnswering(io, cluster))?.filter(({ spec }) => spec.role === 'MANAGER') ?? [];
  const stopping = managers.flatMap((node) => vmOf(io, group, names, node) ?? []);
  const left = managers.filter((node) => nodeProblem(node) === undefined && !vmOf(io, group, names, node));
  if (stopping.length === 0 || left.length > managers.length / 2) return;
  const effect = `context "${cluster}" accepts no commands, replaces no tasks and may kill fenced ones`;
  note(io, `warning: the quorum needs ${stopping.join(', ')}; until \`tsctl machine start\`, ${effect}`);
}

/** Finds the named VMs, and throws `notFound` for a VM that this computer has a record of but the provider does not list. */
async function listedVms(
  io: Io,
  references: readonly string[],
  flags: PlaceFlags,
): Promise<{ group: VmGroup; names: string[] }[]> {
  const found = await findVms(io, references, flags);
  for (const { group, names } of found) {
    const vms = await group.vms();
    const missing = names.find((name) => !vms.some((vm) => vm.name === name));
    if (missing !== undefined)
      throw new AppError('notFound', `the provider has no VM ${missing} in group ${group.name} for these credentials`);
  }
  return found;
}
