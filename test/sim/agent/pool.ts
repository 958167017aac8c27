import { basename, dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import type { ByteStreams, Subvolume } from '../../../agent/host/index.ts';
import type { Pool } from '../../../agent/volume/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { directoryMark, type Disk, type Files } from '../machine/disk.ts';
import type { Machine } from '../machine/machine.ts';
import { requireProcess } from '../machine/process.ts';
import { FakeDriver } from './driver.ts';

/** The content of a subvolume's directory mark, so it follows renames. */
interface Identity {
  readonly uuid: string;
  readonly receivedUuid?: string;
}

/** The first line of a stream. Each other line is a `Change`, and the last is `null`. */
interface Header {
  readonly name: string;
  readonly uuid: string;
  readonly parentUuid: string | undefined;
}

/** Cuts a file to a length, and appends to it. Without a text, deletes it. */
type Change = readonly [name: string, length: number, text?: string];

/** btrfs on the simulated disk. A subvolume is a directory, and a snapshot is a copy of it. */
export class SimulatedPool implements Pool {
  readonly snapshotRoot = `${stateDirectory}/pool`;
  readonly isMounted = true;
  isFull = false;
  /** How much longer each operation takes. */
  delayMs = 0;
  /** The next stream ends early, and neither end gets an error. */
  cutsNextStream = false;
  /** Called after each new subvolume. */
  onCreate: (() => void) | undefined;
  /** The files of every snapshot that was ever taken here, by path. */
  readonly taken = new Map<string, Files>();
  readonly #machine: Machine;
  readonly #disk: Disk;
  /** By UUID, as of the last commit. */
  readonly #changeIds = new Map<string, number>();
  #onFull: (() => void) | undefined;

  constructor(machine: Machine) {
    this.#machine = machine;
    this.#disk = machine.disk;
  }

  async open(): Promise<void> {
    this.#commit();
  }

  async close(): Promise<void> {
    this.#onFull = undefined;
  }

  onFull(listener: () => void): () => void {
    const process = requireProcess();
    this.#onFull = () => process.after(0, listener);
    return () => void this.close();
  }

  fill(durationMs: number): void {
    this.isFull = true;
    this.#onFull?.();
    this.#machine.world.after(durationMs, () => (this.isFull = false));
  }

  async obstacle(): Promise<undefined> {
    return undefined;
  }

  async reserve(): Promise<void> {
    if (this.isFull) throw new AppError('exhausted', 'the pool is full');
  }

  async sync(): Promise<void> {
    await this.#work('sync the pool');
    this.#commit();
  }

  holds(path: string): boolean {
    return this.#identityOf(path) !== undefined;
  }

  inspect(path: string): Subvolume | undefined {
    const { uuid, receivedUuid } = this.#identityOf(path) ?? {};
    if (uuid === undefined) return undefined;
    return { uuid, changeId: String(this.#changeIds.get(uuid) ?? 0), isReceived: receivedUuid !== undefined };
  }

  async create(path: string, origin?: { readonly from: string }): Promise<void> {
    await this.#work(`create subvolume ${path}`);
    this.#create(path, origin === undefined ? [] : this.#filesOf(origin.from));
    if (origin !== undefined) this.#commit();
    this.onCreate?.();
  }

  async makeDirectory(path: string): Promise<void> {
    new FakeDriver(this.#disk).create(path);
  }

  async snapshot(from: string, path: string): Promise<void> {
    await this.create(path, { from });
    this.taken.set(path, this.#filesOf(path));
  }

  async remove(path: string): Promise<void> {
    await this.#work(`remove subvolume ${path}`);
    this.#disk.moveTree(path);
  }

  async send(path: string, parent: string | undefined, { write, signal }: ByteStreams): Promise<void> {
    const before = new Map(parent === undefined ? [] : this.#filesOf(parent));
    const changes = this.#filesOf(path).flatMap(([name, text]): Change[] => {
      const old = before.get(name) ?? '';
      const length = text.startsWith(old) ? old.length : 0;
      const middle = Math.floor((length + text.length) / 2);
      if (before.get(name) === text) return [];
      return [
        [name, length, text.slice(length, middle)],
        [name, middle, text.slice(middle)],
      ];
    });
    const names = new Set(this.#filesOf(path).map(([name]) => name));
    for (const name of before.keys()) if (!names.has(name)) changes.push([name, 0]);
    const header = { name: basename(path), uuid: this.#sentUuid(path), parentUuid: parent && this.#sentUuid(parent) };
    const lines = [header, ...changes, null].slice(0, this.cutsNextStream ? -2 : undefined);
    if (this.cutsNextStream) this.#machine.world.tally.add('streams cut');
    this.cutsNextStream = false;
    for (const part of [lines.slice(0, -2), lines.slice(-2)]) {
      await this.#work(`send ${path}`);
      signal.throwIfAborted();
      await write?.(Buffer.from(part.map((line) => `${JSON.stringify(line)}\n`).join('')));
    }
  }

  /** The simulated pool frees the space of a subvolume at once. */
  async reclaim(): Promise<void> {}

  /** Like `btrfs receive`, it syncs nothing, and takes the end of its input for success. */
  async receive(directory: string, { input, signal }: ByteStreams): Promise<void> {
    const stop = (): unknown => input?.destroy();
    let header: Header | undefined;
    signal.throwIfAborted();
    signal.addEventListener('abort', stop);
    try {
      for await (const chunk of input ?? []) {
        await this.#work(`receive into ${directory}`);
        signal.throwIfAborted();
        if (this.isFull) throw failure('No space left on device');
        for (const line of String(chunk).split('\n').filter(Boolean)) {
          if (header === undefined) header = this.#begin(directory, JSON.parse(line));
          else this.#apply(`${directory}/${header.name}`, header, JSON.parse(line));
        }
      }
    } finally {
      signal.removeEventListener('abort', stop);
    }
  }

  #begin(directory: string, header: Header): Header {
    const paths = this.#disk.list(this.snapshotRoot).map((name) => dirname(`${this.snapshotRoot}/${name}`));
    const parent = paths.find((path) => this.holds(path) && this.#sentUuid(path) === header.parentUuid);
    if (header.parentUuid !== undefined && parent === undefined) throw failure('cannot find parent subvolume');
    this.#create(`${directory}/${header.name}`, parent === undefined ? [] : this.#filesOf(parent));
    return header;
  }

  #apply(path: string, { uuid: receivedUuid }: Header, change: Change | null): void {
    if (change === null)
      return this.#disk.put(`${path}/${directoryMark}`, JSON.stringify({ ...this.#identityOf(path), receivedUuid }));
    const [name, length, text] = change;
    if (text === undefined) return this.#disk.moveTree(`${path}/${name}`);
    const kept = (this.#disk.read(`${path}/${name}`) ?? '').slice(0, length);
    this.#disk.create(`${path}/${name}`).write(0, Buffer.from(kept + text));
  }

  #create(path: string, files: Files): void {
    if (this.#disk.list(path).length > 0) throw failure(`${path} exists`);
    const uuid = `${this.#machine.name}-${this.#machine.world.count}-${basename(path)}`;
    this.#disk.put(`${path}/${directoryMark}`, JSON.stringify({ uuid }));
    for (const [name, text] of files) this.#disk.put(`${path}/${name}`, text);
  }

  #commit(): void {
    this.#disk.syncNames();
    const marks = this.#disk.list(stateDirectory).filter((name) => basename(name) === directoryMark);
    for (const path of marks.map((name) => `${stateDirectory}/${name.slice(0, -2)}`)) {
      const uuid = this.#identityOf(path)?.uuid;
      if (uuid === undefined) continue;
      this.#disk.sync(path);
      this.#changeIds.set(uuid, crc32(JSON.stringify(this.#filesOf(path))));
    }
  }

  #sentUuid(path: string): string {
    const { uuid = '', receivedUuid = uuid } = this.#identityOf(path) ?? {};
    return receivedUuid;
  }

  #identityOf(path: string): Identity | undefined {
    const text = this.#disk.read(`${path}/${directoryMark}`);
    return text ? JSON.parse(text) : undefined;
  }

  #filesOf(path: string): Files {
    if (!this.holds(path)) throw failure(`${path} is not a subvolume`);
    return this.#disk.readTree(path).filter(([name]) => name !== directoryMark);
  }

  #work(effect: string): Promise<void> {
    return requireProcess().perform(effect, () => this.delayMs + this.#machine.world.between(1, 60));
  }
}

function failure(reason: string): AppError {
  return new AppError('failedPrecondition', `btrfs failed: ${reason}`);
}
