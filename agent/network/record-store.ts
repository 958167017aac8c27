import { mkdirSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { writeFileAtomic } from '../host/index.ts';

export interface RecordStoreOptions {
  readonly directory: string;
  /** Survives a power cut; costs two writes to the disk. Folders in memory need none. */
  readonly durable: boolean;
}

/** One JSON file per record, named by its id. A file is always whole; one that cannot be read is left out. */
export class RecordStore<T> {
  readonly #options: RecordStoreOptions;
  /** Two writes of one record must not share a temporary file, and the later must win. */
  readonly #lock = new KeyedLock();

  constructor(options: RecordStoreOptions) {
    this.#options = options;
    mkdirSync(options.directory, { recursive: true, mode: 0o700 });
  }

  /** All records by id. `parse` gives undefined for what is not one. */
  readAll(parse: (value: unknown) => T | undefined): Map<string, T> {
    const records = new Map<string, T>();
    for (const name of readdirSync(this.#options.directory)) {
      if (!name.endsWith('.json')) {
        // A crash came before the file got its name.
        rmSync(join(this.#options.directory, name), { force: true });
        continue;
      }
      const record = parse(readJson(join(this.#options.directory, name)));
      if (record !== undefined) records.set(name.slice(0, -'.json'.length), record);
    }
    return records;
  }

  write(id: string, record: T): Promise<void> {
    const text = JSON.stringify(record);
    return this.#lock.run(id, () => this.#writeNow(this.#pathOf(id), text));
  }

  remove(id: string): Promise<void> {
    return this.#lock.run(id, () => rm(this.#pathOf(id), { force: true }));
  }

  async #writeNow(path: string, text: string): Promise<void> {
    if (this.#options.durable) return writeFileAtomic(path, text);
    await mkdir(this.#options.directory, { recursive: true });
    const temporary = `${path}.tmp`;
    await writeFile(temporary, text, { mode: 0o600 });
    await rename(temporary, path);
  }

  #pathOf(id: string): string {
    return join(this.#options.directory, `${encodeURIComponent(id)}.json`);
  }
}

function readJson(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}
