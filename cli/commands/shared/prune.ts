import { Command } from 'commander';
import { AppError } from '../../../proto/rpc/error.ts';
import { readLine } from '../../base/prompt.ts';
import type { Engine } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { isTerminal, print, type Io } from '../../base/io.ts';
import { decimalSize } from '../../output/units.ts';
import { filtersOf, withFilters, type FilterFlags } from './filters.ts';

interface PruneFlags extends FilterFlags {
  readonly force?: boolean;
  readonly all?: boolean;
  readonly volumes?: boolean;
}

interface Kind {
  readonly path: string;
  readonly warning: string;
  /** The response field that lists the deleted objects. */
  readonly deleted: string;
  readonly withAll?: string;
}

const kinds = {
  containers: { path: '/containers/prune', warning: 'all stopped containers', deleted: 'ContainersDeleted' },
  images: {
    path: '/images/prune',
    warning: 'dangling images',
    deleted: 'ImagesDeleted',
    withAll: 'remove all unused images, including tagged ones',
  },
  volumes: {
    path: '/volumes/prune',
    warning: 'anonymous volumes that no container uses',
    deleted: 'VolumesDeleted',
    withAll: 'include named volumes',
  },
  networks: { path: '/networks/prune', warning: 'networks that no container uses', deleted: 'NetworksDeleted' },
  builds: {
    path: '/build/prune',
    warning: 'the build cache',
    deleted: 'CachesDeleted',
    withAll: 'include recently used entries',
  },
} as const satisfies Readonly<Record<string, Kind>>;

type KindName = keyof typeof kinds;

/** Confirms a deletion. Without a terminal, `--force` is required. */
async function confirm(io: Io, what: string): Promise<void> {
  if (!isTerminal(io.stdin)) throw new AppError('invalid', `this removes ${what}: confirm with --force`);
  const answer = await readLine(io, `This removes ${what}. Continue? [y/N] `);
  if (!/^y(es)?$/i.test(answer.trim())) throw new AppError('cancelled', 'nothing was removed');
}

function allFilter(kind: KindName, all: boolean): string[] {
  if (kind === 'images') return [`dangling=${!all}`];
  return kind === 'volumes' && all ? ['all=true'] : [];
}

async function prune(engine: Engine, kind: KindName, flags: PruneFlags): Promise<{ removed: string[]; bytes: number }> {
  const { path, deleted } = kinds[kind];
  const filter = [...(flags.filter ?? []), ...allFilter(kind, flags.all ?? false)];
  const query = { ...filtersOf({ filter }), ...(kind === 'builds' ? { all: flags.all ?? false } : {}) };
  const answer = await engine.json<Record<string, unknown>>('POST', path, { query });
  const items = answer[deleted];
  const removed = Array.isArray(items) ? items.map(nameOf) : [];
  return { removed, bytes: Number(answer['SpaceReclaimed'] ?? 0) };
}

/** Images are listed as `{Deleted}` or `{Untagged}`, other objects by ID or name. */
function nameOf(item: unknown): string {
  if (typeof item !== 'object' || item === null) return String(item);
  return 'Untagged' in item ? `untagged: ${String(item.Untagged)}` : `deleted: ${String(Reflect.get(item, 'Deleted'))}`;
}

export function pruneCommand(context: Context, kind: KindName): Command {
  const { warning, withAll }: Kind = kinds[kind];
  const command = new Command('prune')
    .description(`Remove ${warning}`)
    .option('-f, --force', 'skip the confirmation prompt');
  if (withAll !== undefined) command.option('-a, --all', withAll);
  return withFilters(command).action(async (flags: PruneFlags) => {
    if (!flags.force) await confirm(context.io, warning);
    const { removed, bytes } = await prune(await context.engine(), kind, flags);
    for (const name of removed) print(context.io, name);
    print(context.io, `Total reclaimed space: ${decimalSize(bytes)}`);
  });
}

/** `system prune` removes all unused objects, but volumes only with `--volumes`. */
export function pruneAllCommand(context: Context): Command {
  const command = new Command('prune')
    .description('Remove stopped containers, unused networks, images and the build cache')
    .option('-f, --force', 'skip the confirmation prompt')
    .option('-a, --all', 'remove all unused images, including tagged ones')
    .option('--volumes', 'include anonymous volumes');
  return withFilters(command).action(async (flags: PruneFlags) => {
    const order: KindName[] = [
      'containers',
      'networks',
      ...(flags.volumes ? (['volumes'] as const) : []),
      'images',
      'builds',
    ];
    if (!flags.force) await confirm(context.io, order.map((kind) => kinds[kind].warning).join(', '));
    const engine = await context.engine();
    let total = 0;
    for (const kind of order) {
      // Volumes that have names are removed only by `volume prune --all`.
      const { removed, bytes } = await prune(engine, kind, kind === 'volumes' ? { ...flags, all: false } : flags);
      for (const name of removed) print(context.io, `${kind}: ${name}`);
      total += bytes;
    }
    print(context.io, `Total reclaimed space: ${decimalSize(total)}`);
  });
}
