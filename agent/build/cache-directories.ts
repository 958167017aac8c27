import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { run } from '../host/index.ts';
import type { CacheRecord } from './types.ts';

type DirectoryRecord = Omit<CacheRecord, 'inUse'>;
type DirectoryType = Exclude<CacheRecord['type'], 'regular'>;

const kinds = {
  'exec.cachemount': { parent: 'mounts', description: 'cached mount' },
  'source.local': { parent: 'files', description: 'local source for context' },
} as const;

/** A file beside a cache mount describes it. Directories of older releases have none. */
const noteSuffix = '.json';
const noteSchema = z.object({ description: z.string(), usageCount: z.number() });

/** The parts of the build cache that are plain directories: cache mounts and uploaded contexts. */
export class CacheDirectories {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  /** Records the use of a cache mount, and returns its ID. */
  use(path: string, description: string): string {
    const note = `${path}${noteSuffix}`;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(note, JSON.stringify({ description, usageCount: (readNote(note)?.usageCount ?? 0) + 1 }));
    return basename(path);
  }

  async measure(): Promise<DirectoryRecord[]> {
    return [...(await this.#measureAll('exec.cachemount')), ...(await this.#measureAll('source.local'))];
  }

  /** The directory is gone before the first wait, so no build finds half of it. */
  async remove({ id, type }: DirectoryRecord): Promise<void> {
    if (type === 'regular') return;
    const path = join(this.#root, kinds[type].parent, id);
    if (!existsSync(path)) return;
    // The builder empties `tmp` when it starts.
    const trash = join(this.#root, 'tmp', randomUUID());
    mkdirSync(dirname(trash), { recursive: true });
    renameSync(path, trash);
    rmSync(`${path}${noteSuffix}`, { force: true });
    await rm(trash, { recursive: true, force: true });
  }

  async #measureAll(type: DirectoryType): Promise<DirectoryRecord[]> {
    const parent = join(this.#root, kinds[type].parent);
    const records: DirectoryRecord[] = [];
    for (const id of await readdir(parent).catch(() => [])) {
      const path = join(parent, id);
      const directory = await stat(path).catch(() => undefined);
      if (directory?.isDirectory() !== true) continue;
      const noted = await stat(`${path}${noteSuffix}`).catch(() => undefined);
      // A build links the uploaded files that it uses, which changes their ctime. Files may vanish meanwhile.
      const { stdout } = await run('du', ['-sb', '--time=ctime', '--time-style=+%s.%N', path]);
      const [bytes = 0, changed = 0] = stdout.split('\t', 2).map(Number);
      records.push({
        id,
        type,
        ...(readNote(`${path}${noteSuffix}`) ?? { description: kinds[type].description, usageCount: 1 }),
        bytes,
        createdMs: Math.floor(directory.birthtimeMs || directory.ctimeMs),
        lastUsedMs: Math.floor(Math.max(changed * 1000, noted?.mtimeMs ?? 0)),
        shared: false,
      });
    }
    return records;
  }
}

function readNote(path: string): z.infer<typeof noteSchema> | undefined {
  try {
    return noteSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
  } catch {
    return undefined;
  }
}
