import { mkdirSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { replaceFileSync, writeFileAtomic, writeSmallFile } from '../host/index.ts';

export interface RecordStoreOptions {
  readonly directory: string;
  /** Whether records are written with fsync, which a directory on tmpfs does not need. */
  readonly durable: boolean;
}

/**
 * Stores each record in a file named after its ID. The file has one line of JSON for the record and one more for each appended change.
 * Unreadable files are skipped.
 */
export class RecordStore<T> {
  readonly #options: RecordStoreOptions;
  /** Serializes the writes of each record, because they share a temporary file and the later write must win. */
  readonly #lock = new KeyedLock();
  /** How many more characters may be appended to a file before it is rewritten. */
  readonly #room = new Map<string, number>();

  constructor(options: RecordStoreOptions) {
    this.#options = options;
    mkdirSync(options.directory, { recursive: true, mode: 0o700 });
  }

  /** Reads all records, by ID. `parse` returns undefined for an invalid record, which is then skipped. */
  readAll<Parsed = T>(parse: (value: unknown, changes: readonly unknown[]) => Parsed | undefined): Map<string, Parsed> {
    const records = new Map<string, Parsed>();
    for (const name of readdirSync(this.#options.directory)) {
      if (!name.endsWith('.json')) {
        // Remove a temporary file that a crash left behind.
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

  /**
   * Appends a change to a record's file, without fsync. Once the changes outgrow the record, the file is rewritten from `whole` instead.
   */
  append(id: string, change: object, whole: () => T): Promise<void> {
    const line = `\n${JSON.stringify(change)}`;
    const room = (this.#room.get(id) ?? 0) - line.length;
    if (room < 0) return this.write(id, whole());
    this.#room.set(id, room);
    return this.#update(id, (path) => writeSmallFile(path, line, { flag: 'a' }));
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
    // Keep the lines read so far. A crash may have truncated the last change, which was then never acknowledged.
  }
  return values;
}
