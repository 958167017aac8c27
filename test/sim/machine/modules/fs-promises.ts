import { constants } from 'node:fs';
import type { Disk, Inode } from '../disk.ts';
import { requireProcess, type SimProcess } from '../process.ts';

/** What the production code uses of `node:fs/promises`, on the disk of the machine that it runs on. */

function failure(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code });
}

/** An operation of a process that died before it never comes back. */
async function operate(
  delayOf: (disk: Disk) => number,
  effect?: string,
): Promise<{ readonly disk: Disk; readonly process: SimProcess }> {
  const process = requireProcess();
  const { disk } = process.machine;
  await process.perform(effect, () => delayOf(disk));
  return { disk, process };
}

const quick = (disk: Disk): number => disk.quickMs;

export class SimFileHandle {
  readonly #path: string;
  /** `undefined`: a directory. */
  readonly #inode: Inode | undefined;
  readonly #syncsWrites: boolean;

  constructor(path: string, inode: Inode | undefined, syncsWrites: boolean) {
    this.#path = path;
    this.#inode = inode;
    this.#syncsWrites = syncsWrites;
  }

  get #file(): Inode {
    if (this.#inode === undefined) throw failure('EISDIR', this.#path);
    return this.#inode;
  }

  async writev(buffers: readonly Uint8Array[], position: number): Promise<{ bytesWritten: number }> {
    const process = requireProcess();
    const { disk } = process.machine;
    const file = this.#file;
    const isAlive = process.isAlive;
    if (!process.mayAct()) {
      // It dies in the middle of the write, and leaves its beginning.
      const data = Buffer.concat(buffers);
      if (isAlive) file.write(position, data.subarray(0, process.machine.world.random() * data.length));
      await new Promise(() => undefined);
    }
    if (disk.isReadOnly) throw failure('EROFS', this.#path);
    // What still fits is taken, and only the next write fails.
    const room = disk.isFull ? Math.max(0, file.live.length - position) : Infinity;
    if (room === 0) throw failure('ENOSPC', this.#path);
    const data = Buffer.concat(buffers).subarray(0, room);
    // From here on any part of it may survive.
    file.write(position, data);
    await process.wait(this.#syncsWrites ? disk.syncMs : disk.quickMs);
    if (this.#syncsWrites) file.sync();
    return { bytesWritten: data.length };
  }

  /** Its own descriptor. */
  get fd(): this {
    return this;
  }

  /** Nothing can happen meanwhile, but that the process dies: then it never learns how far it came. */
  writeSync(data: Uint8Array, position: number): number {
    if (!requireProcess().mayAct()) return data.length;
    this.#file.write(position, data);
    if (this.#syncsWrites) this.#file.sync();
    return data.length;
  }

  async writeFile(content: string | Uint8Array): Promise<void> {
    const data = Buffer.from(content);
    const { bytesWritten } = await this.writev([data], 0);
    if (bytesWritten < data.length) throw failure('ENOSPC', this.#path);
  }

  async read(buffer: Buffer, offset: number, length: number, position: number): Promise<{ bytesRead: number }> {
    await operate(quick);
    return { bytesRead: this.#file.live.copy(buffer, offset, position, position + length) };
  }

  async stat(): Promise<{ size: number }> {
    await operate(quick);
    return { size: this.#file.live.length };
  }

  async truncate(bytes: number): Promise<void> {
    await operate(quick);
    this.#file.truncate(bytes);
  }

  async sync(): Promise<void> {
    // A file's content matters only once it has its final name.
    const { disk } = await operate((one) => one.syncMs, this.#inode === undefined ? `sync ${this.#path}` : undefined);
    if (this.#inode === undefined) disk.syncNames();
    else this.#inode.sync();
  }

  async close(): Promise<void> {
    await operate(quick);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

export async function open(path: string, flags: string | number = 'r', _mode?: number): Promise<SimFileHandle> {
  const { disk } = await operate(quick);
  const syncsWrites = typeof flags === 'number' && (flags & constants.O_DSYNC) !== 0;
  const known = disk.find(path);
  if (flags === 'w') {
    if (known === undefined) return new SimFileHandle(path, disk.create(path), false);
    known.truncate(0);
    return new SimFileHandle(path, known, false);
  }
  if (known === undefined && !disk.directories.has(path) && disk.list(path).length === 0) throw failure('ENOENT', path);
  return new SimFileHandle(path, known, syncsWrites);
}

export async function writeFile(path: string, data: string | Uint8Array, options?: { flush?: boolean }): Promise<void> {
  const { disk } = await operate((one) => (options?.flush === true ? one.syncMs : one.quickMs));
  if (disk.isFull) throw failure('ENOSPC', path);
  const inode = disk.create(path);
  inode.write(0, Buffer.from(data));
  if (options?.flush === true) inode.sync();
}

export async function readFile(path: string, encoding?: BufferEncoding): Promise<Buffer | string> {
  const { disk } = await operate(quick);
  const inode = disk.find(path);
  if (inode === undefined) throw failure('ENOENT', path);
  return encoding === undefined ? Buffer.from(inode.live) : inode.live.toString(encoding);
}

export async function readdir(path: string): Promise<string[]> {
  const { disk } = await operate(quick);
  return disk.list(path);
}

export async function mkdir(path: string): Promise<void> {
  const { disk } = await operate(quick);
  disk.directories.add(path);
}

export async function rename(from: string, to: string): Promise<void> {
  const { disk } = await operate(quick, `write ${to}`);
  if (disk.find(from) === undefined) throw failure('ENOENT', from);
  disk.rename(from, to);
}

export async function link(from: string, to: string): Promise<void> {
  const { disk } = await operate(quick);
  const inode = disk.find(from);
  if (inode === undefined) throw failure('ENOENT', from);
  if (disk.find(to) !== undefined) throw failure('EEXIST', to);
  disk.create(to, inode);
}

export async function rm(path: string, { force = false }: { force?: boolean } = {}): Promise<void> {
  const { disk } = await operate(quick, requireProcess().machine.disk.find(path) && `delete ${path}`);
  if (disk.find(path) !== undefined) disk.remove(path);
  else if (!force) throw failure('ENOENT', path);
}

export const copyFile = link;
export const unlink = rm;

export async function stat(
  path: string,
): Promise<{ size: number; ctimeNs: bigint; isFile: () => boolean; isDirectory: () => boolean }> {
  const { disk } = await operate(quick);
  const file = disk.find(path);
  if (disk.numberOf(path) === undefined) throw failure('ENOENT', path);
  return { size: file?.live.length ?? 0, ctimeNs: 1n, isFile: () => file !== undefined, isDirectory: () => !file };
}

export async function statfs(): Promise<{ type: number }> {
  return { type: 0xef53 };
}

export async function mkdtemp(prefix: string): Promise<string> {
  return `${prefix}${requireProcess().machine.world.count}`;
}
