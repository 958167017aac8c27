/**
 * Swaps staged data into the place of a volume or directory, and reverts the swap. Each method can be repeated after a crash at any point.
 */
import { hash } from 'node:crypto';
import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isWithin } from '../../../proto/model/images/content.ts';
import { describeSource, isBindSource } from '../../../proto/model/index.ts';
import { keptLabel } from '../../../proto/model/data/replication-steps.ts';
import { parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { withoutSettings, type Labels } from '../../../proto/model/data/replication-options.ts';
import { isCloned, type ItemReference } from '../../../proto/model/backups/restore.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import {
  inodeOf,
  Swap,
  type Journal,
  type OpenData,
  type StorageDriver,
  type SwapState,
  type VolumeStore,
} from '../../volume/index.ts';
import { anonymousLabel, updateVolume, writeVolume } from '../../volume/volume-file.ts';

/** The journal that a node writes to disk before it moves any data. The file exists from the `seal` step until the clean-up. */
export interface RestoreState extends SwapState {
  /** The volume's labels before the swap. */
  readonly labels?: Labels;
}

export type JournalFile = Journal<RestoreState>;

/** The paths of a place are open paths (`OpenData.path`), except `hostPath` and the name of the kept data. */
export interface Place {
  readonly path: string;
  /** The path that containers mount. */
  readonly hostPath: string;
  /** The staging directory, which is hidden and on the same file system as `path`. */
  readonly staging: string;
  /** The path of the restored data that is to replace the data at `path`. */
  readonly incoming: string;
  /** For a volume that is staged from local data: the entry of the store's directory that has `incoming`. It may link into the pool. */
  readonly entry?: string;
  /** Where the previous data is after the swap, and the name under which a user finds it. */
  readonly kept: { readonly name: string; readonly path: string };
  /** Swaps the incoming data in. Returns the name under which the previous data is kept, or an empty string if there was none. */
  swap(journal: JournalFile): Promise<string>;
  revert(journal: JournalFile): Promise<void>;
}

export function keyOf({ id, item }: ItemReference): string {
  return `${id}-${hash('sha256', item.data.source).slice(0, 16)}`;
}

export function refusal({ item }: Pick<ItemReference, 'item'>, reason: string): AppError {
  return new AppError('failedPrecondition', `${describeSource(item.data.source)} ${reason}`);
}

/** Whether the incoming data is what an earlier restore has set aside. An empty directory was not kept, so it is staged like new data. */
export function isFromKept({ item }: ItemReference): boolean {
  return item.origin === 'ORIGIN_KEPT' && parseEmptyKept(item.from) === undefined;
}

function stagingIn(directory: string, reference: ItemReference): string {
  return join(directory, `.tallship-restore-${keyOf(reference)}`);
}

/** The `Place` of a host directory or file. If the path is a mount point, its previous data is kept inside it, on the same file system. */
function pathPlace(reference: ItemReference, data: OpenData, driver: StorageDriver): Place {
  const { path, hostPath } = data;
  const mountPoints = driver.mounts().map(({ mountPoint }) => mountPoint);
  const inner = mountPoints.find((one) => one !== hostPath && isWithin(one, hostPath));
  if (inner !== undefined) throw refusal(reference, `has a file system mounted at ${inner}; restore it with --as`);
  const isMountPoint = mountPoints.includes(hostPath);
  const staging = stagingIn(isMountPoint ? path : dirname(path), reference);
  const incoming = isFromKept(reference) ? data.beside(reference.item.from) : join(staging, 'data');
  const keptName = `${hostPath}${isMountPoint ? '/' : ''}.${reference.suffix}`;
  const kept = data.beside(keptName);
  const paths = { incoming, kept, live: path };
  return {
    path,
    hostPath,
    staging,
    incoming,
    kept: { name: keptName, path: kept },
    async swap(journal) {
      await new Swap(paths, driver, journal).apply();
      return inodeOf(kept) === undefined ? '' : keptName;
    },
    revert: (journal) => new Swap(paths, driver, journal).revert(),
  };
}

/**
 * The `Place` of a volume without driver options. The volume's whole entry in the store is exchanged; for a replicated volume, that entry
 * is a link into the btrfs pool.
 */
function volumePlace(reference: ItemReference, volumes: VolumeStore): Place {
  const { driver } = volumes;
  const { data, origin, from } = reference.item;
  const [name, keptName] = [data.source, `${data.source}-${reference.suffix}`];
  const live = volumes.directoryOf(name);
  const staging = stagingIn(dirname(live), reference);
  const isUndo = isFromKept(reference);
  const entry = isCloned({ origin }) ? `${staging}-volume` : undefined;
  const paths = {
    incoming: isUndo ? volumes.directoryOf(from) : (entry ?? join(staging, 'volume')),
    kept: volumes.directoryOf(keptName),
    live,
  };
  /** Reloads each named volume into the store with the given labels, or removes it if its directory is gone. */
  const register = async (labelsByName: Readonly<Record<string, Labels>>): Promise<void> => {
    for (const [one, labels] of Object.entries(labelsByName)) {
      const directory = volumes.directoryOf(one);
      if (inodeOf(directory) === undefined) await volumes.remove(one);
      else await updateVolume(directory, { name: one, labels }).then(() => volumes.load(one));
    }
  };
  // Drop the anonymous label from the volume that keeps the previous data. No task uses that volume, so it is listed like a named volume.
  const keptLabels = ({ [anonymousLabel]: _anonymous, ...labels }: Labels): Labels => ({
    ...withoutSettings(labels),
    [keptLabel]: name,
  });
  return {
    path: join(live, '_data'),
    hostPath: join(live, '_data'),
    staging,
    incoming: join(paths.incoming, '_data'),
    kept: { name: keptName, path: join(paths.kept, '_data') },
    ...(entry !== undefined && { entry }),
    async swap(journal) {
      if (journal.read().inode === undefined) {
        const known = volumes.find(name);
        const labels = known?.labels ?? data.labels;
        const inode = inodeOf(paths.incoming);
        if (inode === undefined) throw refusal(reference, `cannot be restored, because ${paths.incoming} is gone`);
        const createdAt = known?.createdAt ?? (data.createdAt || statSync(paths.incoming).mtime.toISOString());
        const file = { name, labels: keptLabels(labels), options: {}, createdAt, usedByTask: true };
        if (!isUndo) await writeVolume(paths.incoming, file);
        await journal.write({ inode, labels });
      }
      const { labels = {} } = journal.read();
      await new Swap(paths, driver, journal).apply();
      await register({ [keptName]: keptLabels(labels), [name]: labels, ...(isUndo && { [from]: {} }) });
      return inodeOf(paths.kept) === undefined ? '' : keptName;
    },
    async revert(journal) {
      const { inode, labels = {} } = journal.read();
      if (inode === undefined) return;
      await new Swap(paths, driver, journal).revert();
      await register({ [name]: labels, [keptName]: {}, ...(isUndo && { [from]: keptLabels(labels) }) });
    },
  };
}

/** Finds out where the source's data is on this node, and keeps it mounted during `work`. */
export async function withPlace<T>(
  reference: ItemReference,
  volumes: VolumeStore,
  work: (place: Place) => Promise<T>,
): Promise<T> {
  const { source, labels } = reference.item.data;
  const workAt = async (path: string): Promise<T> => {
    using data = volumes.data.open(path, 'place');
    return await work(pathPlace(reference, data, volumes.driver));
  };
  if (isBindSource(source)) return workAt(source);
  const options = volumes.find(source)?.options ?? reference.item.data.options;
  if (Object.keys(options).length === 0) return work(volumePlace(reference, volumes));
  await volumes.ensure({ name: source, driver: 'local', driverOptions: options, labels });
  const { device = '', o = '' } = options;
  if (/\br?bind\b/.test(o)) return workAt(device);
  const user = `restore-${keyOf(reference)}`;
  try {
    return await workAt(await volumes.mount(source, user));
  } finally {
    await volumes.release(user);
  }
}
