import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomic } from '../host/index.ts';
import type { BuildCacheEntry, BuildImages, CachePruneOptions } from './types.ts';

/** What a finished step left: the image whose layers are the result. */
export interface CachedStep {
  readonly image: string;
  /** RFC 3339. */
  readonly created: string;
  readonly description: string;
  readonly lastUsedMs: number;
}

const weekMs = 7 * 24 * 3600 * 1000;

/** How long something must have been unused to be pruned. */
export function unusedMsOf({ all = false, unusedMs = all ? 0 : weekMs }: CachePruneOptions): number {
  return unusedMs;
}

/**
 * Results of earlier steps by key. A key covers all that decides a step's files, so a hit may come from any build. The cache may
 * be lost at any time: then steps run again.
 */
export class BuildCache {
  readonly #path: string;
  readonly #images: BuildImages;
  readonly #steps = new Map<string, CachedStep>();
  #writing: Promise<void> = Promise.resolve();
  #isWriting = false;
  #changed = false;

  constructor(root: string, images: BuildImages) {
    this.#path = join(root, 'cache.json');
    this.#images = images;
  }

  /** Drops steps without an image, and images of steps that were forgotten. */
  async open(): Promise<void> {
    for (const [key, step] of readSteps(this.#path)) {
      if (this.#images.resolve(step.image) !== undefined) this.#steps.set(key, step);
    }
    const known = new Set([...this.#steps.values()].map(({ image }) => image));
    const forgotten = this.#images.list({ all: true }).filter(({ id, hidden }) => hidden && !known.has(id));
    for (const { id } of forgotten) await this.#images.remove(id, { force: true });
  }

  find(key: string): CachedStep | undefined {
    const step = this.#steps.get(key);
    if (step === undefined || this.#images.resolve(step.image) === undefined) return undefined;
    const used = { ...step, lastUsedMs: Date.now() };
    this.#steps.set(key, used);
    return used;
  }

  put(key: string, step: Omit<CachedStep, 'lastUsedMs'>): void {
    this.#steps.set(key, { ...step, lastUsedMs: Date.now() });
    this.#changed = true;
    if (!this.#isWriting) this.#writing = this.#write();
  }

  /** Resolves when everything is on the disk. */
  async settle(): Promise<void> {
    await this.#writing;
  }

  entries(): BuildCacheEntry[] {
    return [...this.#steps].map(([id, { image, description, created, lastUsedMs }]) => ({
      id,
      description,
      bytes: this.#images.resolve(image)?.layers.at(-1)?.size ?? 0,
      createdMs: Date.parse(created),
      lastUsedMs,
    }));
  }

  async prune(options: CachePruneOptions): Promise<{ removed: string[]; bytesReclaimed: number }> {
    const old = this.#outdated(options);
    const images = new Set(old.map(({ id }) => this.#steps.get(id)?.image ?? ''));
    for (const { id } of old) this.#steps.delete(id);
    for (const { image } of this.#steps.values()) images.delete(image);
    for (const image of images)
      if (this.#images.resolve(image)?.hidden === true) await this.#images.remove(image, { force: true });
    if (old.length > 0) await this.#save();
    return { removed: old.map(({ id }) => id), bytesReclaimed: old.reduce((sum, { bytes }) => sum + bytes, 0) };
  }

  #outdated(options: CachePruneOptions): BuildCacheEntry[] {
    const { keepBytes = 0 } = options;
    const limit = Date.now() - unusedMsOf(options);
    const listed = options.keepShared === true ? this.#images.list() : [];
    const shared = new Set(listed.flatMap(({ layers }) => layers.map(({ chainId }) => chainId)));
    const topLayerOf = (key: string): string =>
      this.#images.resolve(this.#steps.get(key)?.image ?? '')?.layers.at(-1)?.chainId ?? '';
    let kept = 0;
    return this.entries()
      .filter(({ id }) => !shared.has(topLayerOf(id)))
      .toSorted((a, b) => b.lastUsedMs - a.lastUsedMs)
      .filter(({ bytes, lastUsedMs }) => (kept += bytes) >= keepBytes && lastUsedMs <= limit);
  }

  /** Steps that end while the file is being written wait for the next round together. */
  async #write(): Promise<void> {
    this.#isWriting = true;
    try {
      while (this.#changed) await this.#save();
    } catch {
      // A cache that cannot be written (a full disk) only makes the next build slower.
    } finally {
      this.#isWriting = false;
    }
  }

  async #save(): Promise<void> {
    this.#changed = false;
    await writeFileAtomic(this.#path, JSON.stringify([...this.#steps]));
  }
}

function readSteps(path: string): [string, CachedStep][] {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return [];
  }
}
