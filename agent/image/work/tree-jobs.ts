import { createHash } from 'node:crypto';
import { openSync } from 'node:fs';
import { treeChanges } from '../tree/changes.ts';
import type { TreeChange, TreeComparison } from '../tree/changes.ts';
import { packChanges, readContent } from '../tree/pack.ts';
import type { ArchivePart } from '../tree/pack.ts';
import { Descriptor, finishDigest, TimeSlice, writeFully } from '../../host/index.ts';
import { chunkBytes } from './compression.ts';
import type { JobContext } from './layer.ts';

export type ChangesJob = TreeComparison;

export interface PackJob extends ChangesJob {
  readonly blobPath: string;
  readonly latestTime?: number | undefined;
}

export interface PackResult {
  readonly diffId: string;
  readonly size: number;
}

export function listChanges(job: ChangesJob): TreeChange[] {
  return [...treeChanges(job)];
}

/** Bytes of the files that a container changed or added. */
export function measureChanges(job: ChangesJob): number {
  return treeChanges(job).reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Writes what a container changed as a layer's archive. */
export async function packLayer(job: PackJob, context: JobContext): Promise<PackResult> {
  using file = new Descriptor(openSync(job.blobPath, 'wx', 0o600));
  const output = new ArchiveFile(file.fd);
  const buffer = Buffer.allocUnsafe(chunkBytes);
  const slice = new TimeSlice();
  for (const part of packChanges(job.tree, treeChanges(job), job)) {
    for (const chunk of bytesOf(part, buffer)) output.add(chunk);
    await slice.yieldIfOver(context.signal);
  }
  return output.finish();
}

function bytesOf(part: ArchivePart, buffer: Buffer): Iterable<Buffer> {
  return part instanceof Uint8Array ? [part] : readContent(part, buffer);
}

/** Buffers hashing and writing, because an archive of small files comes in tiny chunks. */
class ArchiveFile {
  readonly #descriptor: number;
  readonly #hash = createHash('sha256');
  readonly #pending = Buffer.allocUnsafe(chunkBytes);
  #filled = 0;
  #size = 0;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  add(chunk: Buffer): void {
    if (this.#filled + chunk.length > this.#pending.length) this.#flush();
    if (chunk.length >= this.#pending.length) return this.#write(chunk);
    chunk.copy(this.#pending, this.#filled);
    this.#filled += chunk.length;
  }

  finish(): PackResult {
    this.#flush();
    return { diffId: finishDigest(this.#hash), size: this.#size };
  }

  #flush(): void {
    if (this.#filled > 0) this.#write(this.#pending.subarray(0, this.#filled));
    this.#filled = 0;
  }

  #write(data: Buffer): void {
    this.#hash.update(data);
    writeFully(this.#descriptor, data);
    this.#size += data.length;
  }
}
