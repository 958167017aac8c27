import { randomUUID } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { boundDirectoryOf } from '../../proto/model/data/bound-directory.ts';
import { leftoverPath, notCreated, type LeftoverUsage, type PathOwner } from '../../proto/model/data/set-aside.ts';
import { isWithin } from '../../proto/model/images/content.ts';
import { describeSource, isBindSource, isHostPath, normalizeSource } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Runtime } from '../runtime/index.ts';
import { withData, type VolumeStore } from '../volume/index.ts';
import type { FoundPaths, NodeStorage } from '../worker/index.ts';
import { route, type AgentRoute } from './route.ts';

type Storage = Pick<NodeStorage, 'inventory' | 'usedAtMsOf' | 'addSetAside' | 'markRemoved'>;

export interface LeftoverParts {
  readonly stateDirectory: string;
  readonly volumes: VolumeStore;
  readonly runtime: Pick<Runtime, 'list'>;
  readonly node: () => { readonly storage: Storage; readonly foundPaths: Pick<FoundPaths, 'ownerOf'> } | undefined;
}

/** The routes of `volume ls --leftover` and `volume rm --leftover`. They reach only the data that the node reports to the cluster. */
export function leftoverRoutes(parts: LeftoverParts): AgentRoute[] {
  return [
    route('read-only', 'GET', leftoverPath, async (exchange) =>
      exchange.send(200, await describeLeftover(parts, normalizeSource(exchange.text('source')))),
    ),
    route('admin', 'DELETE', leftoverPath, async (exchange) => {
      await removeDirectory(parts, normalizeSource(exchange.text('source')));
      exchange.send(204);
    }),
  ];
}

export async function describeLeftover(parts: LeftoverParts, source: string): Promise<LeftoverUsage> {
  const { volumes } = parts;
  const { storage, keptFrom, owner } = reportOf(parts, source);
  if (owner === 'host') return { containers: [], owner };
  const sizeBytes = isBindSource(source)
    ? await withData(volumes, source, 'place', ({ path }) => volumes.driver.sizeBytes(path))
    : await volumes.size(source);
  const usedAtMs = storage.usedAtMsOf(source);
  return {
    containers: containersOn(parts, source, keptFrom !== undefined),
    owner,
    ...(sizeBytes >= 0 && { sizeBytes }),
    ...(usedAtMs !== undefined && { usedAtMs }),
  };
}

export async function removeDirectory(parts: LeftoverParts, source: string): Promise<void> {
  const { volumes } = parts;
  const { driver } = volumes;
  if (!isBindSource(source)) throw new AppError('invalid', `${source} is not an absolute path`);
  const { storage, keptFrom } = reportOf(parts, source);
  await withData(volumes, source, 'place', async ({ path, hostPath, beside }) => {
    // Rename the directory first, so that a half-deleted one is never mistaken for the data. The node reports the new name, so that what a
    // crash leaves can be removed in the same way.
    const doomed = join(dirname(hostPath), `.tallship-restore-removed-${randomUUID()}`);
    const requireRemovable = (): void => {
      const obstacle = obstacleTo(parts, source, keptFrom !== undefined);
      if (obstacle !== undefined) throw new AppError('conflict', `cannot remove ${source}: ${obstacle}`);
    };
    requireRemovable();
    await storage.addSetAside(doomed, keptFrom ?? source);
    try {
      requireRemovable();
      if (driver.exists(path)) driver.rename(path, beside(doomed));
      await storage.markRemoved(source);
      await driver.remove(beside(doomed));
    } finally {
      if (!driver.exists(beside(doomed))) await storage.markRemoved(doomed);
    }
  });
}

function reportOf(
  { node }: LeftoverParts,
  source: string,
): { readonly storage: Storage; readonly keptFrom: string | undefined; readonly owner: PathOwner } {
  const own = node();
  const entry = own?.storage.inventory().entries.find((one) => one.source === source);
  // A path that the leader has only asked about is found or empty too, but it is not the cluster's data.
  const isData = entry?.state === 'STORAGE_USED' || entry?.keptFrom !== undefined || !isBindSource(source);
  if (own === undefined || entry === undefined || !isData || entry.state === 'STORAGE_UNMOUNTED')
    throw new AppError('failedPrecondition', `this node has no data in ${describeSource(source)}`);
  return { storage: own.storage, keptFrom: entry.keptFrom, owner: own.foundPaths.ownerOf(entry) };
}

function obstacleTo(parts: LeftoverParts, source: string, isSetAside: boolean): string | undefined {
  const { volumes, stateDirectory } = parts;
  const { driver } = volumes;
  const path = driver.resolve(source);
  const isInside = (other: string | undefined): boolean => other !== undefined && isWithin(driver.resolve(other), path);
  const [container] = containersOn(parts, source, isSetAside);
  if (reportOf(parts, source).owner === 'host') return notCreated;
  if (container !== undefined) return `container ${container} mounts it`;
  if (isHostPath(path)) return 'it is a directory of the operating system';
  if (isInside(stateDirectory)) return "it contains the agent's own state";
  if (path !== join(driver.resolve(dirname(source)), basename(source)))
    return `it is a symbolic link to ${path}; delete it on its host`;
  const volume = volumes.list().find((one) => isInside(boundDirectoryOf(one)));
  if (volume !== undefined) return `volume ${volume.name} keeps its data there`;
  const mount = driver.mounts().find(({ mountPoint }) => isWithin(mountPoint, path));
  return mount && `a file system is mounted at ${mount.mountPoint}; delete the files on its host`;
}

/**
 * The containers that mount the data, except those of ended tasks. A mount of a directory above it counts too, unless the data was set
 * aside, as it may be inside the mount point that it came from.
 */
function containersOn({ runtime, volumes }: LeftoverParts, source: string, isSetAside: boolean): string[] {
  const { driver } = volumes;
  const path = isBindSource(source) ? driver.resolve(source) : '';
  const reaches = (other: string): boolean =>
    isWithin(other, path) || (!isSetAside && !isHostPath(other) && isWithin(path, other));
  return runtime
    .list()
    .filter(({ config, status }) => !config.taskId || ['running', 'paused', 'restarting'].includes(status))
    .filter(({ mounts }) =>
      mounts.some(({ type, name, source: from }) => {
        if (path === '') return type === 'volume' && name === source;
        const volume = type === 'volume' ? volumes.find(name) : undefined;
        const directory = type === 'bind' ? from : volume && boundDirectoryOf(volume);
        return directory !== undefined && reaches(driver.resolve(directory));
      }),
    )
    .map(({ name }) => name);
}
