import { text } from 'node:stream/consumers';
import type { ByteStreams } from '../../../agent/host/index.ts';
import type { StorageDriver, Tree } from '../../../agent/volume/index.ts';
import { untilAborted } from '../../../proto/base/index.ts';
import { ancestorsOf } from '../../../proto/model/index.ts';
import type { CopyPass } from '../../../proto/model/data/volume-move.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { directoryMark, type Disk } from '../machine/disk.ts';
import { requireProcess } from '../machine/process.ts';

export { directoryMark };

/** Keeps volumes on the simulated disk, where a power failure may undo the latest changes. */
export class FakeDriver implements StorageDriver {
  /** File system types by mount point. */
  readonly mountTable = new Map([['/', 'ext4']]);
  /** The factor on the time that receiving a copy takes. */
  slowness = 1;
  readonly #disk: Disk;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  exists(path: string): boolean {
    return this.contentOf(path) !== 'missing';
  }

  contentOf(path: string): ReturnType<StorageDriver['contentOf']> {
    if (this.#disk.find(path) !== undefined) return 'file';
    if (this.list(path).length > 0) return 'filled';
    return this.#disk.find(`${path}/${directoryMark}`) === undefined ? 'missing' : 'empty';
  }

  list(directory: string): string[] {
    const names = this.#disk.list(directory).map((path) => path.replace(/\/.*/, ''));
    return [...new Set(names)].filter((name) => name !== directoryMark);
  }

  sample(directory: string, count: number): ReturnType<StorageDriver['sample']> {
    const names = this.list(directory).slice(0, count);
    return names.map((name) => ({ name, isDirectory: this.#disk.find(`${directory}/${name}`) === undefined }));
  }

  readStart(path: string, bytes: number): Buffer {
    return Buffer.from(this.#disk.read(path)?.slice(0, bytes) ?? '');
  }

  resolve(path: string): string {
    return path;
  }

  pin(path: string): ReturnType<StorageDriver['pin']> {
    return { path, [Symbol.dispose]: () => undefined };
  }

  confine(path: string): ReturnType<StorageDriver['confine']> {
    return this.pin(path);
  }

  /** The simulated disk has no links, so nothing is mounted to hold a path. */
  releaseAll(): void {}

  mounts(): ReturnType<StorageDriver['mounts']> {
    return [...this.mountTable].map(([mountPoint, type]) => ({ mountPoint, type }));
  }

  async sizeBytes(path: string): Promise<number> {
    return this.#serialize(path).length;
  }

  async measure(path: string): ReturnType<StorageDriver['measure']> {
    const isEmpty = this.contentOf(path) === 'empty';
    return { bytes: await this.sizeBytes(path), inodes: 1, isEmpty, isSpecial: false };
  }

  spaceOf(): undefined {
    return undefined;
  }

  async fingerprint({ root }: Tree): Promise<string> {
    await work();
    return this.#serialize(root);
  }

  create(directory: string): void {
    if (this.exists(directory) || !requireProcess().mayAct(`create ${directory}`)) return;
    for (const path of [directory, ...ancestorsOf(directory)])
      if (this.#disk.find(`${path}/${directoryMark}`) === undefined) this.#disk.put(`${path}/${directoryMark}`, '');
  }

  async remove(...paths: string[]): Promise<void> {
    for (const path of paths.filter((one) => this.exists(one))) {
      await work(`remove ${path}`);
      this.#disk.moveTree(path);
    }
  }

  rename(from: string, to: string): void {
    if (!requireProcess().mayAct(`rename ${from}`)) return;
    if (!this.exists(from)) throw new Error(`ENOENT: ${from}`);
    if (this.contentOf(to) === 'filled') throw new Error(`ENOTEMPTY: ${to}`);
    this.#disk.moveTree(from, to);
  }

  exchange(first: string, second: string): boolean {
    if (!requireProcess().mayAct(`exchange ${second}`)) return true;
    this.#disk.exchange(first, second);
    return true;
  }

  exportArchive(directory: string, streams: ByteStreams): Promise<void> {
    return this.send({ root: directory }, streams);
  }

  async importArchive(directory: string, streams: ByteStreams): Promise<'directory'> {
    await this.receive({ root: directory }, 'final', streams);
    return 'directory';
  }

  requireCopy(): Promise<void> {
    return work();
  }

  async scan(tree: Tree, _pass: CopyPass, { write }: ByteStreams): Promise<void> {
    await work(`scan ${tree.root}`);
    const [before, list] = [this.#disk.read(`${tree.work}/list`), this.#serialize(tree.root)];
    this.#disk.put(`${tree.work}/list`, list);
    if (before !== undefined && before !== list) await write?.(Buffer.from('changed'));
  }

  async invalidate(_tree: Tree, streams: ByteStreams): Promise<void> {
    await readAll(streams);
  }

  async send({ root }: Pick<Tree, 'root'>, { write }: ByteStreams): Promise<void> {
    await work();
    await write?.(Buffer.from(this.#serialize(root)));
  }

  async receive({ root }: Pick<Tree, 'root'>, pass: CopyPass, streams: ByteStreams): Promise<void> {
    const received = await readAll(streams);
    if (pass === 'verify') return requireSame(received, this.#serialize(root), 'the copy differs from the original');
    const files: [string, string][] = JSON.parse(received);
    await work(`receive ${root}`, this.slowness);
    const mark = this.#disk.find(`${root}/${directoryMark}`);
    this.#disk.moveTree(root);
    for (const [name, content] of files) this.#disk.put(`${root}/${name}`, content);
    if (mark !== undefined && mark.live.length > 0) this.#disk.create(`${root}/${directoryMark}`, mark);
    this.#disk.syncNames();
  }

  async requireUnchanged(tree: Tree): Promise<void> {
    await work();
    requireSame(this.#disk.read(`${tree.work}/list`), this.#serialize(tree.root), 'another program wrote to the data');
  }

  /** The mark of a subvolume holds its identity, which is not copied. */
  #serialize(root: string): string {
    return JSON.stringify(this.#disk.readTree(root).map(([name, text]) => [name, name === directoryMark ? '' : text]));
  }
}

function work(effect?: string, slowness = 1): Promise<void> {
  const process = requireProcess();
  return process.perform(effect, () => slowness * process.machine.world.between(1, 40));
}

async function readAll({ input, signal }: ByteStreams): Promise<string> {
  return input === undefined ? '' : untilAborted(text(input), signal);
}

function requireSame(first: string | undefined, second: string, message: string): void {
  if (first !== second) throw new AppError('failedPrecondition', message);
}
