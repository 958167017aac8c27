import { Command, Option } from 'commander';
import type { VolumeInspectInfo as Volume } from 'dockerode';
import { isBindSource } from '../../../proto/model/index.ts';
import type { Context } from '../../context.ts';
import { ifFound } from '../../base/if-found.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { labelText } from '../../output/units.ts';
import { pairsOf } from '../../values/pairs.ts';
import { filtersOf, withFilters, type FilterFlags } from '../shared/filters.ts';
import { inspectCommand } from '../shared/inspect.ts';
import { pruneCommand } from '../shared/prune.ts';
import { repeated } from '../shared/repeated-option.ts';
import { backupCommand, restoreCommand } from './backup.ts';
import {
  adoptCommand,
  forgetCommand,
  locationHint,
  noteVolumesElsewhere,
  printClusterVolumes,
  warnIfStale,
  withLabelsInEffect,
  withLocationHint,
} from './cluster.ts';
import { printDeletedVolumes, removeDeletedVolumes, undeleteCommand } from './deleted.ts';
import { printLeftovers } from './leftover-list.ts';
import { removeLeftovers, warnOfLeftovers } from './leftovers.ts';
import { mergeCommand } from './merge.ts';
import { moveCommand } from './move.ts';
import { promoteCommand } from './promote.ts';
import { removeVolume } from './remove.ts';
import { applyCreationLabels, checkCreationLabels, updateCommand } from './update.ts';
import { refuseProjectPath } from './project-path.ts';

const listing: Listing<Volume> = {
  id: ({ Name: name }) => name,
  fields: { Scope: () => 'local' },
  labels: ({ Labels: labels }) => labels ?? {},
  columns: [
    { title: 'DRIVER', value: ({ Driver: driver }) => driver },
    { title: 'NAME', value: ({ Name: name }) => name },
    { title: 'MOUNTPOINT', wide: true, value: ({ Mountpoint: path }) => path },
    {
      title: 'LABELS',
      wide: true,
      value: ({ Labels: labels }) => labelText(labels ?? {}),
    },
  ],
};

export function volumeCommand(context: Context): Command {
  const inspect = inspectCommand(context, 'volume', async (engine, name) => {
    const volume = await withLocationHint(context, name, engine.json<Volume>('GET', `/volumes/${name}`));
    const [[shown]] = await Promise.all([withLabelsInEffect(context, [volume]), warnIfStale(context, engine, name)]);
    return shown;
  });
  return new Command('volume')
    .description('Manage volumes')
    .addCommand(createCommand(context))
    .addCommand(listCommand(context))
    .addCommand(inspect)
    .addCommand(updateCommand(context))
    .addCommand(removeCommand(context))
    .addCommand(undeleteCommand(context))
    .addCommand(pruneCommand(context, 'volumes'))
    .addCommand(moveCommand(context))
    .addCommand(mergeCommand(context))
    .addCommand(promoteCommand(context))
    .addCommand(backupCommand(context))
    .addCommand(restoreCommand(context))
    .addCommand(forgetCommand(context))
    .addCommand(adoptCommand(context));
}

interface CreateFlags {
  readonly driver: string;
  readonly opt?: string[];
  readonly label?: string[];
}

function createCommand(context: Context): Command {
  return new Command('create')
    .description('Create a volume')
    .argument('[name]', 'volume name (default: random)')
    .option('-d, --driver <driver>', 'volume driver', 'local')
    .addOption(repeated('-o, --opt <key=value>', 'set a driver option'))
    .addOption(repeated('--label <key=value>', 'set a label'))
    .action(async (name: string | undefined, { driver, opt = [], label = [] }: CreateFlags) => {
      const body = {
        Name: name ?? '',
        Driver: driver,
        DriverOpts: pairsOf(opt),
        Labels: pairsOf(label),
      };
      checkCreationLabels(body.Name, body.Labels, { driver, options: body.DriverOpts });
      const volume = await (await context.engine()).json<Volume>('POST', '/volumes/create', { body });
      await applyCreationLabels(context, volume.Name, body.Labels);
      print(context.io, volume.Name);
    });
}

function listCommand(context: Context): Command {
  const list = new Command('ls')
    .alias('list')
    .description('List volumes')
    .option('--cluster', 'list the volumes and bind directories of all nodes')
    .addOption(
      new Option(
        '--deleted',
        'list the anonymous volumes of removed services that can still be undeleted, on all nodes',
      ).conflicts('cluster'),
    )
    .addOption(
      new Option(
        '--leftover',
        'list the set-aside, stale and unused volumes and directories of all nodes, with their origin, age and size',
      ).conflicts('deleted'),
    );
  type Flags = ListFlags & FilterFlags & { cluster?: boolean; deleted?: boolean; leftover?: boolean };
  return withFilters(withListFlags(list)).action(async (flags: Flags) => {
    if (flags.deleted) return printDeletedVolumes(context, flags);
    if (flags.leftover) return printLeftovers(context, flags);
    if (flags.cluster) return printClusterVolumes(context, flags);
    const engine = await context.engine();
    const { Volumes: volumes } = await engine.json<{ Volumes: Volume[] | null }>('GET', '/volumes', {
      query: filtersOf(flags),
    });
    await printList(context.io, listing, volumes ?? [], flags);
    const isTable = !flags.quiet && flags.format === undefined && flags.output !== 'json' && flags.output !== 'yaml';
    if (isTable && isTerminal(context.io.stdout) && (flags.filter ?? []).length === 0)
      await noteVolumesElsewhere(
        context,
        (volumes ?? []).map(({ Name: name }) => name),
      );
  });
}

interface RemoveFlags {
  readonly force?: boolean;
  readonly deleted?: boolean;
  readonly leftover?: boolean;
  readonly yes?: boolean;
}

function removeCommand(context: Context): Command {
  return new Command('rm')
    .description('Remove volumes and their data')
    .argument('[volume...]', 'volume name, or what `tsctl volume ls --leftover` shows as a name')
    .option('-f, --force', 'ignore volumes that do not exist')
    .option('--deleted', 'free the space of volumes that `tsctl volume ls --deleted` lists, on any node')
    .addOption(
      new Option(
        '--leftover',
        'remove what `tsctl volume ls --leftover` lists, on any node; without names, offer to remove all of it',
      ).conflicts('deleted'),
    )
    .option('-y, --yes', 'do not ask before removing leftovers')
    .action(async (names: string[], { force = false, deleted, leftover, yes = false }: RemoveFlags, self: Command) => {
      if (!force && !deleted) for (const name of names) await refuseProjectPath(context, name);
      if (leftover) return removeLeftovers(context, names, { force, yes });
      if (names.length === 0)
        self.error("error: missing required argument 'volume'", { code: 'commander.missingArgument' });
      if (deleted) return removeDeletedVolumes(context, names, force);
      await warnOfLeftovers(
        context,
        names.filter((name) => !isBindSource(name)),
      );
      for (const name of names) {
        if (isBindSource(name)) {
          await removeLeftovers(context, [name], { force, yes });
          continue;
        }
        const removal = removeVolume(context, name);
        if (!force) await withLocationHint(context, name, removal);
        else if ((await ifFound(removal.then(() => true))) === undefined) {
          // With `--force`, a volume that is on another node only causes a warning, because scripts run `rm --force` on each host in turn.
          const hint = await locationHint(context, name);
          if (hint !== undefined) note(context.io, `warning: volume ${name} was not removed; ${hint}`);
        }
        print(context.io, name);
      }
    });
}
