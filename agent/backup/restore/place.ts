/** Puts staged data in the place of a source, and takes that back. Each method can be repeated after a crash at any point. */
import { hash } from 'node:crypto';
import { chmodSync, chownSync, lstatSync, rmdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isWithin } from '../../../proto/model/content.ts';
import { describeSource, isBindSource } from '../../../proto/model/index.ts';
import { keptLabel } from '../../../proto/model/replication-steps.ts';
import { settingLabels, type Labels } from '../../../proto/model/replication-options.ts';
import type { ItemReference } from '../../../proto/model/restore.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { exchangePaths, fsyncPath } from '../../host/index.ts';
import type { StorageDriver, VolumeStore } from '../../volume/index.ts';
import { anonymousLabel, updateVolume, writeVolume } from '../../volume/volume-file.ts';

/** What a node notes on its disk before it moves anything. The file exists from `seal` until the clean-up. */
export interface Journal {
  /** Of the directory entry with the restored data, which tells on which side of an exchange it is. */
  readonly inode?: string;
  /** Of the volume before the swap. */
  readonly labels?: Labels;
  /** In a mount point: the old entries are moving out, or the new ones in. */
  readonly moving?: 'out' | 'in';
}

export interface JournalFile {
  read(): Journal;
  write(journal: Journal): Promise<void>;
}

export interface Place {
  /** What containers mount. */
  readonly path: string;
  /** A hidden directory on the same file system. */
  readonly staging: string;
  /** The data that is to replace the source's. */
  readonly incoming: string;
  /** Returns the name of what it has replaced, if anything. */
  swap(journal: JournalFile): Promise<string>;
  revert(journal: JournalFile): Promise<void>;
}

export function keyOf({ id, item }: ItemReference): string {
  return `${id}-${hash('sha256', item.data.source).slice(0, 16)}`;
}

export function refusal({ item }: ItemReference, reason: string): AppError {
  return new AppError('failedPrecondition', `${describeSource(item.data.source)} ${reason}`);
}

function inodeOf(path: string): string | undefined {
  return lstatSync(path, { bigint: true, throwIfNoEntry: false })?.ino.toString();
}

function stagingIn(directory: string, reference: ItemReference): Pick<Place, 'staging' | 'incoming'> {
  const staging = join(directory, `.tallship-restore-${keyOf(reference)}`);
  return { staging, incoming: reference.item.origin === 'ORIGIN_KEPT' ? reference.item.from : join(staging, 'data') };
}

/** The source never stops existing, and what it had gets its final name in the same system call. */
async function exchange(from: string, to: string, driver: StorageDriver): Promise<void> {
  if (inodeOf(to) === undefined) driver.rename(from, to);
  else exchangePaths(from, to);
  await fsyncPath(dirname(to));
}

/** Moves the entry with the journal's inode from `incoming` over `kept` to `live`. */
async function advance(
  { incoming, kept, live }: Readonly<Record<'incoming' | 'kept' | 'live', string>>,
  inode: string | undefined,
  driver: StorageDriver,
): Promise<void> {
  if (inodeOf(incoming) === inode && inodeOf(kept) === undefined) driver.rename(incoming, kept);
  if (inodeOf(kept) === inode) await exchange(kept, live, driver);
  if (inodeOf(live) !== inode) throw new AppError('failedPrecondition', `cannot move the restored data to ${live}`);
}

async function retreat(
  { incoming, kept, live }: Readonly<Record<'incoming' | 'kept' | 'live', string>>,
  inode: string,
  driver: StorageDriver,
): Promise<void> {
  if (inodeOf(live) === inode) await exchange(live, kept, driver);
  if (inodeOf(kept) === inode) await exchange(kept, incoming, driver);
}

/** A host directory or file. */
export function pathPlace(reference: ItemReference, path: string, driver: StorageDriver): Place {
  const { staging, incoming } = stagingIn(dirname(path), reference);
  const paths = { incoming, kept: `${path}.${reference.suffix}`, live: path };
  return {
    path,
    staging,
    incoming,
    async swap(journal) {
      if (journal.read().inode === undefined) await journal.write({ inode: requireInode(reference, incoming) });
      await advance(paths, journal.read().inode, driver);
      return inodeOf(paths.kept) === undefined ? '' : paths.kept;
    },
    async revert(journal) {
      const { inode } = journal.read();
      if (inode !== undefined) await retreat(paths, inode, driver);
    },
  };
}

function requireInode(reference: ItemReference, path: string): string {
  const inode = inodeOf(path);
  if (inode === undefined) throw refusal(reference, `cannot be restored, because ${path} is gone`);
  return inode;
}

/** A volume without driver options. Its whole entry in the store is exchanged, which for a replicated one is a link into the pool. */
export function volumePlace(reference: ItemReference, volumes: VolumeStore): Place {
  const { driver } = volumes;
  const { data, origin, from } = reference.item;
  const [name, keptName] = [data.source, `${data.source}-${reference.suffix}`];
  const live = volumes.directoryOf(name);
  const { staging } = stagingIn(dirname(live), reference);
  const isUndo = origin === 'ORIGIN_KEPT';
  const paths = {
    incoming: isUndo ? volumes.directoryOf(from) : join(staging, 'volume'),
    kept: volumes.directoryOf(keptName),
    live,
  };
  /** Makes the store see what is now at each name. */
  const register = async (labelsByName: Readonly<Record<string, Labels>>): Promise<void> => {
    for (const [one, labels] of Object.entries(labelsByName)) {
      const directory = volumes.directoryOf(one);
      if (inodeOf(directory) === undefined) await volumes.remove(one);
      else await updateVolume(directory, { name: one, labels }).then(() => volumes.load(one));
    }
  };
  // No slot uses the kept copy of an anonymous volume, so it is listed like a named one.
  const keptLabels = ({ [anonymousLabel]: _anonymous, ...labels }: Labels): Labels => ({
    ...Object.fromEntries(Object.entries(labels).filter(([key]) => !settingLabels.includes(key))),
    [keptLabel]: name,
  });
  return {
    path: join(live, '_data'),
    staging,
    incoming: join(paths.incoming, '_data'),
    async swap(journal) {
      if (journal.read().inode === undefined) {
        const known = volumes.find(name);
        const labels = known?.labels ?? data.labels;
        const inode = requireInode(reference, paths.incoming);
        const createdAt = known?.createdAt ?? (data.createdAt || statSync(paths.incoming).mtime.toISOString());
        const file = { name, labels: keptLabels(labels), options: {}, createdAt, usedByTask: true };
        if (!isUndo) await writeVolume(paths.incoming, file);
        await journal.write({ inode, labels });
      }
      const { inode, labels = {} } = journal.read();
      await advance(paths, inode, driver);
      await register({ [keptName]: keptLabels(labels), [name]: labels, ...(isUndo && { [from]: {} }) });
      return inodeOf(paths.kept) === undefined ? '' : keptName;
    },
    async revert(journal) {
      const { inode, labels = {} } = journal.read();
      if (inode === undefined) return;
      await retreat(paths, inode, driver);
      await register({ [name]: labels, [keptName]: {}, ...(isUndo && { [from]: keptLabels(labels) }) });
    },
  };
}

/** A mount point cannot be renamed, so its entries move one by one, and the old ones stay on its file system. */
export function mountPlace(reference: ItemReference, path: string, driver: StorageDriver): Place {
  const { staging, incoming } = stagingIn(path, reference);
  const kept = join(path, `.${reference.suffix}`);
  const move = async (from: string, to: string): Promise<void> => {
    const names = driver
      .list(from)
      .filter((name) => !/^(lost\+found$|\.tallship-restore-|\.before-restore-)/.test(name));
    for (const name of names) driver.rename(join(from, name), join(to, name));
    for (const directory of [from, to]) await fsyncPath(directory);
  };
  const copyOwner = (from: string, to: string): void => {
    const { uid, gid, mode } = statSync(from);
    chownSync(to, uid, gid);
    chmodSync(to, mode);
  };
  return {
    path,
    staging,
    incoming,
    async swap(journal) {
      requireInode(reference, incoming);
      if (journal.read().moving === undefined) {
        driver.create(kept, 0o700);
        copyOwner(path, kept);
        await journal.write({ moving: 'out' });
      }
      if (journal.read().moving === 'out') {
        await move(path, kept);
        await journal.write({ moving: 'in' });
      }
      await move(incoming, path);
      copyOwner(incoming, path);
      return kept;
    },
    async revert(journal) {
      if (journal.read().moving === 'in') {
        await move(path, incoming);
        await journal.write({ moving: 'out' });
      }
      if (journal.read().moving === undefined || !driver.exists(kept)) return;
      await move(kept, path);
      copyOwner(kept, path);
      rmdirSync(kept);
    },
  };
}

/** Finds out where the source's data is on this node, and keeps it mounted during `work`. */
export async function withPlace<T>(
  reference: ItemReference,
  volumes: VolumeStore,
  work: (place: Place) => Promise<T>,
): Promise<T> {
  const { driver } = volumes;
  const { source, labels } = reference.item.data;
  const placeAt = (path: string): Place => {
    const mountPoints = driver.mounts().map(({ mountPoint }) => mountPoint);
    const inner = mountPoints.find((one) => one !== path && isWithin(one, path));
    if (inner !== undefined) throw refusal(reference, `has a file system mounted at ${inner}; restore it with --as`);
    return (mountPoints.includes(path) ? mountPlace : pathPlace)(reference, path, driver);
  };
  if (isBindSource(source)) return work(placeAt(driver.resolve(source)));
  const options = volumes.find(source)?.options ?? reference.item.data.options;
  if (Object.keys(options).length === 0) return work(volumePlace(reference, volumes));
  await volumes.ensure({ name: source, driver: 'local', driverOptions: options, labels });
  const { device = '', o = '' } = options;
  if (/\br?bind\b/.test(o)) return work(placeAt(driver.resolve(device)));
  const user = `restore-${keyOf(reference)}`;
  try {
    return await work(placeAt(driver.resolve(await volumes.mount(source, user))));
  } finally {
    await volumes.release(user);
  }
}
