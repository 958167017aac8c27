import { existsSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { truncate } from 'node:fs/promises';
import { dirname } from 'node:path';
import { AppError } from '../../../proto/rpc/error.ts';
import { fsyncPath, mountInfo, run, runOrThrow, unmount } from '../../host/index.ts';

/**
 * `loop` frees the device with the last unmount. `nodatacow` is `chattr +C` for every file, including received ones, whose attributes
 * no stream carries. A read must not count as a change, and a discard would punch holes into the file.
 */
const mountOptions = 'loop,nodatacow,noatime,nodiscard';

/** A btrfs file system in a preallocated file. A sparse one would turn read-only when the host's disk fills. */
export class PoolFile {
  readonly path: string;
  readonly #mountPoint: string;

  constructor(mountPoint: string) {
    this.#mountPoint = mountPoint;
    this.path = `${mountPoint}.img`;
  }

  get exists(): boolean {
    return existsSync(this.path);
  }

  /** `holes` is what `fstrim` has given back to the host. */
  measure(): { readonly size: number; readonly holes: number } {
    const { size, blocks } = statSync(this.path);
    return { size, holes: Math.max(0, size - blocks * 512) };
  }

  /** The file gets its name when it is complete. */
  async create(bytes: number): Promise<void> {
    const fresh = `${this.path}.new`;
    try {
      writeFileSync(fresh, '', { mode: 0o600 });
      await allocate(fresh, bytes);
      // Two copies of the metadata in one file would double its writes, and protect against little.
      await runOrThrow('mkfs.btrfs', ['-q', '--nodiscard', '--metadata', 'single', fresh]);
      await fsyncPath(fresh);
      renameSync(fresh, this.path);
      await fsyncPath(dirname(this.path));
    } finally {
      rmSync(fresh, { force: true });
    }
  }

  async mount(): Promise<void> {
    mkdirSync(this.#mountPoint, { recursive: true, mode: 0o700 });
    if (this.#device() === undefined) {
      const { code, stderr } = await run('mount', ['-t', 'btrfs', '-o', mountOptions, this.path, this.#mountPoint]);
      if (code !== 0) throw new AppError('failedPrecondition', `cannot mount the pool ${this.path}: ${stderr.trim()}`);
    }
    // Without direct I/O, which some file systems lack, the data is only cached twice.
    await run('losetup', ['--direct-io=on', this.#device() ?? '']);
    // A crash may have interrupted `grow`. Failing that, the pool still works at its old size.
    await this.resize().catch(() => undefined);
  }

  /** Also fills the holes. */
  async grow(bytes: number): Promise<void> {
    const { size } = this.measure();
    await allocate(this.path, size + bytes).catch(async (error: unknown) => {
      await truncate(this.path, size);
      throw error;
    });
    if (bytes === 0) return;
    // btrfs does not mount a device that is shorter than it has recorded.
    await fsyncPath(this.path);
    await this.resize();
  }

  /** Throws while anything has the pool open. */
  remove(): void {
    unmount(this.#mountPoint);
    rmSync(this.path);
  }

  /** Makes the file system fill the file. */
  async resize(): Promise<void> {
    await runOrThrow('losetup', ['--set-capacity', this.#device() ?? '']);
    await runOrThrow('btrfs', ['filesystem', 'resize', 'max', this.#mountPoint]);
  }

  #device(): string | undefined {
    return mountInfo().findLast(({ mountPoint }) => mountPoint === this.#mountPoint)?.source;
  }
}

async function allocate(path: string, bytes: number): Promise<void> {
  const { code, stderr } = await run('fallocate', ['--length', String(bytes), path]);
  if (code !== 0) throw new AppError('exhausted', `cannot preallocate the pool ${path}: ${stderr.trim()}`);
}
