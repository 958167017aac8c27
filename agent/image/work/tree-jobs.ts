import { createHash } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { treeChanges } from '../tree/changes.ts';
import type { TreeChange, TreeForm } from '../tree/changes.ts';
import { adoptImplied } from '../tree/implied.ts';
import { materialize } from '../tree/materialize.ts';
import { packChanges, readContent } from '../tree/pack.ts';
import type { ArchivePart } from '../tree/pack.ts';
import { writeFully } from '../../host/index.ts';
import type { IdMap } from '../../host/index.ts';
import { chunkBytes } from './compression.ts';
import type { JobContext } from './layer.ts';

export interface ChangesJob {
  /** The container's tree. */
  readonly tree: string;
  readonly form: TreeForm;
  /** The image's layers, topmost first. */
  readonly lower: readonly string[];
  readonly idMap?: IdMap | undefined;
}

export interface PackJob extends ChangesJob {
  /** File for the layer's plain archive. */
  readonly blobPath: string;
  readonly latestTime?: number | undefined;
}

export interface PackResult {
  readonly diffId: string;
  readonly size: number;
}

export async function listChanges(job: ChangesJob): Promise<TreeChange[]> {
  return [...treeChanges(job)];
}

/** Bytes of the files that a container changed or added. */
export async function measureChanges(job: ChangesJob): Promise<number> {
  let sum = 0;
  for (const { bytes } of treeChanges(job)) sum += bytes;
  return sum;
}

/** Writes what a container changed as a layer's archive. */
export async function packLayer(job: PackJob, context: JobContext): Promise<PackResult> {
  const output = new ArchiveFile(job.blobPath, context);
  const buffer = Buffer.allocUnsafe(chunkBytes);
  let turnStartedMs = performance.now();
  try {
    for (const part of packChanges(job.tree, treeChanges(job), job)) {
      for (const chunk of bytesOf(part, buffer)) output.add(chunk);
      if (performance.now() - turnStartedMs < turnMsMax) continue;
      await nextTurn();
      context.signal.throwIfAborted();
      turnStartedMs = performance.now();
    }
    return output.finish();
  } finally {
    output.close();
  }
}

/** The thread has other jobs, and must hear of an abort. */
const turnMsMax = 50;

function bytesOf(part: ArchivePart, buffer: Buffer): Iterable<Buffer> {
  return part instanceof Uint8Array ? [part] : readContent(part, buffer);
}

/** Hashes and writes in large steps: archives of small files come in tiny pieces. */
class ArchiveFile {
  readonly #descriptor: number;
  readonly #context: JobContext;
  readonly #hash = createHash('sha256');
  readonly #pending = Buffer.allocUnsafe(chunkBytes);
  #filled = 0;
  #size = 0;

  constructor(path: string, context: JobContext) {
    this.#descriptor = openSync(path, 'wx', 0o600);
    this.#context = context;
  }

  add(chunk: Buffer): void {
    if (this.#filled + chunk.length > this.#pending.length) this.#flush();
    if (chunk.length >= this.#pending.length) return this.#write(chunk);
    chunk.copy(this.#pending, this.#filled);
    this.#filled += chunk.length;
  }

  finish(): PackResult {
    this.#flush();
    return { diffId: `sha256:${this.#hash.digest('hex')}`, size: this.#size };
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #flush(): void {
    if (this.#filled > 0) this.#write(this.#pending.subarray(0, this.#filled));
    this.#filled = 0;
  }

  #write(data: Buffer): void {
    this.#hash.update(data);
    writeFully(this.#descriptor, data);
    this.#size += data.length;
    this.#context.onProgress(this.#size);
  }
}

export interface CopyStackJob {
  /** Topmost first. */
  readonly layers: readonly string[];
  /** An empty directory. */
  readonly target: string;
  readonly idMap?: IdMap | undefined;
}

export async function copyStack({ layers, target, idMap }: CopyStackJob): Promise<void> {
  materialize(layers, target, idMap);
}

export interface ImpliedJob {
  /** A new layer. */
  readonly folder: string;
  readonly implied: readonly string[];
  /** Topmost first. */
  readonly lower: readonly string[];
}

export async function adoptDirectories({ folder, implied, lower }: ImpliedJob): Promise<void> {
  adoptImplied(folder, implied, lower);
}
