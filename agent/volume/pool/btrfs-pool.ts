import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { SerialQueue } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import {
  fsyncPath,
  runOrThrow,
  runStreaming,
  subvolumeAt,
  syncFileSystem,
  type ByteStreams,
} from '../../host/index.ts';
import { directoryDriver } from '../directory-driver.ts';
import type { Room } from '../space.ts';
import { makeDirectory } from './make-directory.ts';
import type { Capacity } from './plan.ts';
import { PoolSpace, type PoolSpaceOptions } from './pool-space.ts';
import type { Pool } from './port.ts';

export interface BtrfsPoolOptions extends Pick<PoolSpaceOptions, 'hostReserve' | 'holdWriters' | 'clock' | 'log'> {
  /** The volume store's directory. */
  readonly root: string;
  /** A directory on btrfs that the user has chosen. */
  readonly directory?: string | undefined;
}

const linkTarget = /(?:^|\/)volumes\/subvolume-[0-9a-f]{16}$/;

/**
 * The btrfs pool of replicated volumes. A volume's entry in the store is a symbolic link to its subvolume, so an unmounted pool leaves a
 * dangling link and never an empty directory.
 */
export class BtrfsPool implements Pool {
  readonly snapshotRoot: string;
  readonly inspect = subvolumeAt;
  readonly makeDirectory = makeDirectory;
  readonly #space: PoolSpace;
  readonly #linkRoot: string;
  readonly #syncs = new SerialQueue();
  #nextSync: Promise<void> | undefined;

  constructor({ directory, ...options }: BtrfsPoolOptions) {
    // Resolve symbolic links in the root, because the mount table lists real paths.
    const root = directoryDriver.resolve(options.root);
    const isNeeded = (): boolean =>
      fs.readdirSync(root).some((name) => name[0] !== '.' && this.holds(join(root, name)));
    const isConfigured = directory !== undefined;
    this.#space = new PoolSpace({ ...options, directory: directory ?? join(root, '.pool'), isConfigured, isNeeded });
    this.snapshotRoot = this.#space.snapshotRoot;
    this.#linkRoot = isConfigured ? this.#space.volumeRoot : relative(root, this.#space.volumeRoot);
  }

  get isMounted(): boolean {
    return this.#space.isMounted;
  }

  get isFull(): boolean {
    return this.#space.isFull;
  }

  capacity(): Capacity | undefined {
    return this.#space.capacity();
  }

  open(room: Room): Promise<void> {
    return this.#space.open(room);
  }

  close(): Promise<void> {
    return this.#space.close();
  }

  onFull(listener: () => void): () => void {
    return this.#space.filled.subscribe(listener);
  }

  obstacle(): Promise<string | undefined> {
    return this.#space.obstacle();
  }

  reserve(bytes: number): Promise<void> {
    return this.#space.reserve(bytes);
  }

  /**
   * Syncs the pool's file system. Only one sync runs at a time, so that a slow disk blocks only one thread, and callers share a sync that
   * has not begun yet.
   */
  sync(): Promise<void> {
    return (this.#nextSync ??= this.#syncs.run(() => {
      this.#nextSync = undefined;
      return syncFileSystem(this.#space.volumeRoot);
    }));
  }

  holds(path: string): boolean {
    return targetOf(path) !== undefined;
  }

  async create(path: string, origin?: Parameters<Pool['create']>[1]): Promise<void> {
    const link = join(this.#linkRoot, `subvolume-${randomBytes(8).toString('hex')}`);
    const target = join(this.#space.volumeRoot, basename(link));
    // Create the symbolic link before the subvolume, so that no crash leaves a subvolume that nothing refers to.
    fs.symlinkSync(link, path);
    await fsyncPath(dirname(path));
    if (origin === undefined) await btrfs('subvolume', 'create', target);
    else await btrfs('subvolume', 'snapshot', ...(origin.isReadOnly ? ['-r'] : []), origin.from, target);
    if (origin?.isReadOnly === true) return;
    if (origin === undefined) await runOrThrow('chmod', ['701', target]);
    // Disable copy-on-write for the volume; new files inherit the attribute. That spares databases a copy at each write, and checksum
    // errors with O_DIRECT before Linux 6.15.
    if (!this.#space.hasFile)
      await runOrThrow('chattr', ['+C', target, ...(origin === undefined ? [] : [join(target, '_data')])]);
  }

  async snapshot(from: string, path: string): Promise<void> {
    await btrfs('subvolume', 'snapshot', '-r', from, path);
  }

  async remove(path: string): Promise<void> {
    const target = targetOf(path);
    if (target !== undefined && !fs.existsSync(dirname(target)))
      throw new AppError('failedPrecondition', `cannot delete ${target}, because the pool is not mounted`);
    const real = target ?? path;
    // Fall back to a recursive removal, because the path may be a plain directory or contain subvolumes of its own.
    await btrfs('subvolume', 'delete', real).catch(() => directoryDriver.remove(real));
    if (target === undefined) return;
    await this.sync();
    fs.rmSync(path);
  }

  async reclaim(signal: AbortSignal, { isForced } = { isForced: false }): Promise<void> {
    const { isShort, volumeRoot } = this.#space;
    if (!isShort && !isForced) return;
    // The first command wakes the kernel's cleaner, and the space that the cleaner frees is usable after the next commit.
    await stream(['filesystem', 'sync', volumeRoot], { signal });
    await stream(['subvolume', 'sync', volumeRoot], { signal });
    await this.sync();
  }

  async send(path: string, parent: string | undefined, streams: ByteStreams): Promise<void> {
    await stream(['send', ...(parent === undefined ? [] : ['-p', parent]), path], streams);
  }

  async receive(directory: string, { input, signal }: ByteStreams): Promise<void> {
    await stream(['receive', '--chroot', directory], { ...(input && { input }), signal });
  }
}

function targetOf(path: string): string | undefined {
  if (fs.lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return undefined;
  const link = fs.readlinkSync(path);
  if (!linkTarget.test(link)) return undefined;
  return resolve(dirname(path), link);
}

async function btrfs(...args: string[]): Promise<void> {
  await runOrThrow('btrfs', args);
}

async function stream(args: readonly string[], streams: ByteStreams): Promise<void> {
  const { code, stderr } = await runStreaming('btrfs', args, streams);
  if (code === 0) return;
  const reason = stderr.replace(/^(?:At subvol|Chroot to) .*\n?/gm, '').replaceAll('ERROR: ', '');
  throw new AppError('failedPrecondition', `btrfs ${args[0]} failed: ${reason.replaceAll('\n', '; ') || 'killed'}`);
}
