import { mkdirSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { appendFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { replaceFileSync, writeFileAtomic } from '../host/index.ts';

export interface RecordStoreOptions {
  readonly directory: string;
  /** Uses fsync, which a directory on tmpfs does not need. */
  readonly durable: boolean;
}

/** One file per record, named by its id: a line of JSON, and one more for each appended change. An unreadable file is left out. */
export class RecordStore<T> {
  readonly #options: RecordStoreOptions;
  /** Two writes of one record must not share a temporary file, and the later must win. */
  readonly #lock = new KeyedLock();
  /** How many more characters may be appended to a file before it is rewritten. */
  readonly #room = new Map<string, number>();

  constructor(options: RecordStoreOptions) {
    this.#options = options;
    mkdirSync(options.directory, { recursive: true, mode: 0o700 });
  }

  /** All records by ID. `parse` returns undefined for an invalid one. */
  readAll<Parsed = T>(parse: (value: unknown, changes: readonly unknown[]) => Parsed | undefined): Map<string, Parsed> {
    const records = new Map<string, Parsed>();
    for (const name of readdirSync(this.#options.directory)) {
      if (!name.endsWith('.json')) {
        // A temporary file that a crash left behind.
        rmSync(join(this.#options.directory, name), { force: true });
        continue;
      }
      const [first, ...changes] = readLines(join(this.#options.directory, name));
      const record = parse(first, changes);
      if (record !== undefined) records.set(name.slice(0, -'.json'.length), record);
    }
    return records;
  }

  write(id: string, record: T): Promise<void> {
    const text = JSON.stringify(record);
    this.#room.set(id, text.length);
    return this.#update(id, (path) => this.#writeNow(path, text));
  }

  /** Stores a change, without fsync. Once the changes outgrow the record, `whole` is written instead. */
  append(id: string, change: object, whole: () => T): Promise<void> {
    const line = `\n${JSON.stringify(change)}`;
    const room = (this.#room.get(id) ?? 0) - line.length;
    if (room < 0) return this.write(id, whole());
    this.#room.set(id, room);
    return this.#update(id, (path) => appendFile(path, line));
  }

  async #update(id: string, write: (path: string) => Promise<void>): Promise<void> {
    try {
      await this.#lock.run(id, () => write(this.#pathOf(id)));
    } catch (error) {
      this.#room.delete(id);
      throw error;
    }
  }

  remove(id: string): Promise<void> {
    this.#room.delete(id);
    return this.#lock.run(id, () => rm(this.#pathOf(id), { force: true }));
  }

  async #writeNow(path: string, text: string): Promise<void> {
    if (this.#options.durable) return writeFileAtomic(path, text);
    mkdirSync(this.#options.directory, { recursive: true });
    replaceFileSync(path, text);
  }

  #pathOf(id: string): string {
    return join(this.#options.directory, `${encodeURIComponent(id)}.json`);
  }
}

function readLines(path: string): unknown[] {
  const values: unknown[] = [];
  try {
    for (const line of readFileSync(path, 'utf8').split('\n')) values.push(JSON.parse(line));
  } catch {
    // A crash may have cut the last change short. It was never acknowledged.
  }
  return values;
}
