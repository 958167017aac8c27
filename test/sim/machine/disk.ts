import type { Tally } from '../tally.ts';
import type { World } from './world.ts';

/** A write that the disk may still lose. */
interface LateWrite {
  readonly position: number;
  readonly data: Uint8Array;
}

const sectorBytes = 512;

/** The simulated disk has only files, so this one marks a directory. */
export const directoryMark = '.';

/** The names and contents of the files below a directory. */
export type Files = readonly (readonly [string, string])[];

/** A file's content: as programs read it, and as it would be after a power failure at its worst. */
export class Inode {
  live: Buffer = Buffer.alloc(0);
  /**
   * The last write that changed anything: only what is before it may rot, because damage at the end cannot always be told from a
   * write that was torn.
   */
  lastWriteAt = 0;
  #safe: Buffer = Buffer.alloc(0);
  #late: LateWrite[] = [];

  write(position: number, data: Uint8Array): void {
    this.#late.push({ position, data: Buffer.from(data) });
    if (!this.live.subarray(position, position + data.length).equals(data)) this.lastWriteAt = position;
    this.live = overwrite(this.live, position, data);
  }

  truncate(bytes: number): void {
    const cut = Buffer.alloc(bytes);
    this.live.copy(cut);
    this.live = cut;
    // Of a size nothing is ever half written.
    this.#syncAll();
  }

  /** Copies only the late writes if the size is the same, because a segment of the Raft log is large. */
  sync(): void {
    if (this.#safe.length !== this.live.length) return this.#syncAll();
    for (const { position, data } of this.#late.splice(0)) this.#safe.set(data, position);
  }

  #syncAll(): void {
    this.#safe = Buffer.from(this.live);
    this.#late = [];
  }

  /** Each sector that was not synced is there or not. */
  losePower(keeps: () => boolean, tally: Tally): void {
    for (const { position, data } of this.#late) {
      let sectors = 0;
      let kept = 0;
      for (let at = 0; at < data.length; sectors += 1) {
        const end = Math.min(data.length, at + sectorBytes - ((position + at) % sectorBytes));
        if (keeps()) {
          this.#safe = overwrite(this.#safe, position + at, data.subarray(at, end));
          kept += 1;
        }
        at = end;
      }
      if (kept < sectors) tally.add(kept === 0 ? 'writes lost' : 'writes torn');
    }
    this.live = this.#safe;
    this.#syncAll();
  }

  flipBit(at: number, bit: number): void {
    this.live[at] = (this.live[at] ?? 0) ^ (1 << bit);
    this.#syncAll();
  }
}

function overwrite(content: Buffer, position: number, data: Uint8Array): Buffer {
  const end = position + data.length;
  const room = end <= content.length ? content : Buffer.concat([content, Buffer.alloc(end - content.length)]);
  room.set(data, position);
  return room;
}

type Names = Map<string, Inode>;

/** The files of one machine. A sync makes content safe, a sync of the directory makes names safe, and nothing else does. */
export class Disk {
  /** No write may make a file larger. */
  isFull = false;
  /** Writes to an open file fail. */
  isReadOnly = false;
  /** No operation that begins before this time ends before it. */
  hangsUntilMs = 0;
  /** Factor on all times. */
  slowness = 1;
  /** Created by `mkdir`. Other directories exist as long as they hold a file. */
  readonly directories = new Set<string>();
  readonly #world: World;
  readonly #live: Names = new Map();
  #safe: Names = new Map();
  #late: ((names: Names) => void)[] = [];
  readonly #numbers = new Map<Inode, number>();

  constructor(world: World) {
    this.#world = world;
  }

  find(path: string): Inode | undefined {
    return this.#live.get(path);
  }

  list(directory: string): string[] {
    const prefix = `${directory}/`;
    const names = [...this.#live.keys()].filter((path) => path.startsWith(prefix));
    return names.map((path) => path.slice(prefix.length)).toSorted();
  }

  /** With an existing inode, this makes a hard link. */
  create(path: string, inode = new Inode()): Inode {
    this.#change((names) => names.set(path, inode));
    return inode;
  }

  rename(from: string, to: string): void {
    const inode = this.#live.get(from);
    if (inode === undefined) throw new Error(`no file ${from}`);
    this.#change((names) => {
      names.delete(from);
      names.set(to, inode);
    });
  }

  remove(path: string): void {
    this.#change((names) => names.delete(path));
  }

  /** Renames a file or a directory in one step. Without `to`, removes it. */
  moveTree(from: string, to?: string): void {
    const moved = [...this.#live].filter(([path]) => path === from || path.startsWith(`${from}/`));
    this.#change((names) => {
      for (const [path] of moved) names.delete(path);
      if (to !== undefined) for (const [path, inode] of moved) names.set(to + path.slice(from.length), inode);
    });
  }

  exchange(first: string, second: string): void {
    const moves = [
      [first, second],
      [second, first],
    ].flatMap(([from = '', to]) =>
      this.list(from).map((name) => ({
        from: `${from}/${name}`,
        to: `${to}/${name}`,
        inode: this.find(`${from}/${name}`),
      })),
    );
    this.#change((names) => {
      for (const { from } of moves) names.delete(from);
      for (const { to, inode } of moves) if (inode !== undefined) names.set(to, inode);
    });
  }

  /** The inode number of a file or directory. */
  numberOf(path: string): number | undefined {
    const inode = this.find(path) ?? this.find(`${path}/${directoryMark}`);
    if (inode !== undefined && !this.#numbers.has(inode)) this.#numbers.set(inode, this.#numbers.size + 1);
    return inode && this.#numbers.get(inode);
  }

  readTree(root: string): Files {
    return this.list(root).map((name) => [name, this.read(`${root}/${name}`) ?? '']);
  }

  /** Replaces a directory, and syncs nothing. */
  writeTree(root: string, files: Files): void {
    this.moveTree(root);
    for (const [name, text] of files) this.create(`${root}/${name}`).write(0, Buffer.from(text));
  }

  /** Makes the files below a directory durable, and all names. */
  sync(root: string): void {
    for (const name of this.list(root)) this.find(`${root}/${name}`)?.sync();
    this.syncNames();
  }

  /** Replaces a file. Its content is durable at once, and its name after the next `syncNames`. */
  put(path: string, text: string): void {
    const inode = new Inode();
    inode.write(0, Buffer.from(text));
    inode.sync();
    this.create(path, inode);
  }

  read(path: string): string | undefined {
    return this.find(path)?.live.toString();
  }

  #change(change: (names: Names) => unknown): void {
    change(this.#live);
    this.#late.push(change);
  }

  syncNames(): void {
    this.#safe = new Map(this.#live);
    this.#late = [];
  }

  /** Copies all files as a VM snapshot does. The result puts the disk back into this state. */
  takeImage(): () => void {
    const files = [...this.#live].map(([path, { live }]) => [path, Buffer.from(live)] as const);
    return () => {
      this.wipe();
      for (const [path, content] of files) {
        const inode = this.create(path);
        inode.write(0, content);
        inode.sync();
      }
      this.syncNames();
    };
  }

  wipe(): void {
    this.#live.clear();
    this.syncNames();
  }

  /** A bit changes by itself, somewhere in what was safe. Returns where, if there is anything. */
  rot(): string | undefined {
    const { random } = this.#world;
    const files = [...this.#live].filter(([, { lastWriteAt }]) => lastWriteAt > 0);
    const [path, inode] = files[Math.floor(random() * files.length)] ?? [];
    if (path === undefined || inode === undefined) return undefined;
    const at = Math.floor(random() * inode.lastWriteAt);
    inode.flipBit(at, Math.floor(random() * 8));
    this.#world.tally.add('bits flipped');
    return `${path}, byte ${at}`;
  }

  /** Names change in order, as journals keep them; contents do not. */
  losePower(): void {
    const { random } = this.#world;
    for (const change of this.#late.slice(0, Math.floor(random() * (this.#late.length + 1)))) change(this.#safe);
    this.#live.clear();
    for (const [path, inode] of this.#safe) this.#live.set(path, inode);
    this.syncNames();
    const share = [0, 1, 0.5, 0.9][Math.floor(random() * 4)] ?? 0;
    for (const inode of new Set(this.#live.values())) inode.losePower(() => random() < share, this.#world.tally);
  }

  /** Time of a small operation. */
  get quickMs(): number {
    return this.#world.between(0.01, 0.1) * this.slowness + this.hangMs;
  }

  /** Time until data are on the platter. */
  get syncMs(): number {
    return this.#world.between(0.2, 4) * this.slowness + this.hangMs;
  }

  /** Time until the disk answers again. */
  get hangMs(): number {
    return Math.max(0, this.hangsUntilMs - this.#world.nowMs);
  }
}
