import { Command } from 'commander';
import { diskAccountType, type DiskAccount } from '../../proto/model/data/disk-account.ts';
import type { Context } from '../context.ts';
import { print, printMessage } from '../base/io.ts';
import { renderTable } from '../output/table.ts';
import { binarySize, decimalSize, shortId } from '../output/units.ts';
import { dialStdioCommand } from './dial-stdio.ts';
import { eventsCommand } from './events.ts';
import { printInspected, withInspectFlags, type InspectFlags } from './shared/inspect.ts';
import { pruneAllCommand } from './shared/prune.ts';
import { deletedVolumesOf } from './volume/deleted.ts';

export function systemCommand(context: Context): Command {
  return new Command('system')
    .description('Show disk usage and remove unused data')
    .addCommand(diskCommand(context))
    .addCommand(dialStdioCommand(context))
    .addCommand(infoCommand(context))
    .addCommand(eventsCommand(context))
    .addCommand(pruneAllCommand(context));
}

interface DiskUsage {
  readonly LayersSize?: number;
  readonly Images?:
    | readonly {
        Id: string;
        Size: number;
        SharedSize: number;
        Containers: number;
        RepoTags?: readonly string[] | null;
      }[]
    | null;
  readonly Containers?: readonly { Id: string; Names: readonly string[]; SizeRw?: number; State: string }[] | null;
  readonly Volumes?: readonly { Name: string; UsageData?: { Size: number; RefCount: number } | null }[] | null;
  readonly BuildCache?: readonly { ID: string; Size: number; InUse: boolean }[] | null;
}

interface DiskRow {
  readonly type: string;
  readonly items: readonly { readonly name: string; readonly size: number; readonly used: boolean }[];
  /** The total disk usage, if it is not the sum of the items' sizes, as with images, which share layers. */
  readonly size?: number;
}

function rowsOf({
  LayersSize: layers = 0,
  Images: images,
  Containers: containers,
  Volumes: volumes,
  BuildCache: cache,
}: DiskUsage): DiskRow[] {
  return [
    {
      type: 'Images',
      size: layers,
      items: (images ?? []).map((image) => ({
        name: image.RepoTags?.[0] ?? shortId(image.Id),
        size: image.Size - Math.max(0, image.SharedSize),
        used: image.Containers > 0,
      })),
    },
    {
      type: 'Containers',
      items: (containers ?? []).map(({ Names: [name = ''], SizeRw: size = 0, State: state }) => ({
        name: name.replace(/^\//, ''),
        size,
        used: state === 'running' || state === 'paused',
      })),
    },
    {
      type: 'Local Volumes',
      items: (volumes ?? []).map(({ Name: name, UsageData: usage }) => ({
        name,
        size: Math.max(0, usage?.Size ?? 0),
        used: (usage?.RefCount ?? 0) > 0,
      })),
    },
    {
      type: 'Build Cache',
      items: (cache ?? []).map(({ ID: name, Size: size, InUse: used }) => ({ name: shortId(name), size, used })),
    },
  ];
}

/** Renders what a file system's space is used for. The rows add up to the used space. */
function diskLines({ MountPoint, UsedBytes, FreeBytes, Parts }: DiskAccount): string[] {
  const rest = Math.max(0, UsedBytes - Parts.reduce((total, { Bytes }) => total + Bytes, 0));
  const rows = [...Parts.toSorted((a, b) => b.Bytes - a.Bytes), { Name: "Not Tallship's", Path: '', Bytes: rest }];
  return [
    '',
    `File system ${MountPoint}: ${decimalSize(UsedBytes)} used, ${decimalSize(FreeBytes)} free`,
    ...renderTable(
      ['USED BY', 'SIZE', 'PATH'],
      rows.map(({ Name, Bytes, Path }) => [Name, decimalSize(Bytes), Path]),
    ),
  ];
}

function diskCommand(context: Context): Command {
  return new Command('df')
    .description('Show disk usage and reclaimable space')
    .option('-v, --verbose', 'list individual objects')
    .action(async ({ verbose = false }: { verbose?: boolean }) => {
      const engine = await context.engine();
      const rows = rowsOf(await engine.json<DiskUsage>('GET', '/system/df'));
      const deleted = (await deletedVolumesOf(engine)).map(({ name, sizeBytes: size }) => ({
        name,
        size,
        used: false,
      }));
      if (deleted.length > 0) rows.push({ type: 'Deleted Volumes', items: deleted });
      const sum = (items: DiskRow['items']): number => items.reduce((total, { size }) => total + size, 0);
      const lines = rows.map(({ type, items, size = sum(items) }) => {
        const unused = sum(items.filter(({ used }) => !used));
        const share = size === 0 ? '' : ` (${Math.round((unused / size) * 100)}%)`;
        return [
          type,
          String(items.length),
          String(items.filter(({ used }) => used).length),
          decimalSize(size),
          decimalSize(unused) + share,
        ];
      });
      for (const line of renderTable(['TYPE', 'TOTAL', 'ACTIVE', 'SIZE', 'RECLAIMABLE'], lines))
        print(context.io, line);
      const query = { type: diskAccountType };
      const { Disks: disks = [] } = await engine.json<{ Disks?: DiskAccount[] }>('GET', '/system/df', { query });
      for (const line of disks.flatMap(diskLines)) print(context.io, line);
      if (!verbose) return;
      for (const { type, items } of rows) {
        print(context.io, `\n${type}`);
        const details = items.map(({ name, size, used }) => [name, decimalSize(size), used ? 'yes' : 'no']);
        for (const line of renderTable(['NAME', 'SIZE', 'IN USE'], details)) print(context.io, line);
      }
    });
}

type Info = Readonly<Record<string, string | number | boolean | readonly string[] | null>>;

const infoLines: readonly (readonly [label: string, key: string])[] = [
  ['Host', 'Name'],
  ['Version', 'ServerVersion'],
  ['Containers', 'Containers'],
  [' Running', 'ContainersRunning'],
  [' Paused', 'ContainersPaused'],
  [' Stopped', 'ContainersStopped'],
  ['Images', 'Images'],
  ['Storage Driver', 'Driver'],
  ['Logging Driver', 'LoggingDriver'],
  ['Cgroup Version', 'CgroupVersion'],
  ['Default Runtime', 'DefaultRuntime'],
  ['Security Options', 'SecurityOptions'],
  ['Kernel Version', 'KernelVersion'],
  ['Operating System', 'OperatingSystem'],
  ['Architecture', 'Architecture'],
  ['CPUs', 'NCPU'],
  ['Total Memory', 'MemTotal'],
  ['Root Dir', 'DockerRootDir'],
];

export function infoCommand(context: Context): Command {
  return withInspectFlags(new Command('info').description('Show host information')).action(
    async (flags: InspectFlags, self: Command) => {
      const info = await (await context.engine()).json<Info>('GET', '/info');
      if (flags.format !== undefined || self.getOptionValueSource('output') === 'cli') {
        await printInspected(context, [info], flags);
        return;
      }
      for (const [label, key] of infoLines) {
        const value = info[key];
        print(context.io, `${label}: ${key === 'MemTotal' ? binarySize(Number(value)) : [value].flat().join(' ')}`);
      }
      const warnings = info['Warnings'];
      for (const warning of Array.isArray(warnings) ? (warnings as string[]) : [])
        printMessage(context.io, `WARNING: ${warning}`);
    },
  );
}
