import { open, rename, rm, type FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import type { RaftSnapshotChunk } from '../../../proto/gen/tallship/v1/RaftSnapshotChunk.ts';
import type { Snapshot } from '../core/index.ts';
import { writeAll } from '../files.ts';
import { finishSnapshot, type SnapshotContent } from '../snapshot-file.ts';
import type { Reader } from './reader.ts';

/** What of a snapshot is here. It stays when the stream breaks. */
interface Partial {
  readonly key: string;
  bytes: number;
  crc: number;
}

export interface ReceiveResult {
  readonly reason: string;
  readonly offset: number;
}

/** Takes the state of one snapshot after the other from the network to a file. */
export class SnapshotReceiver {
  readonly #draft: string;
  #partial: Partial | undefined;
  /** Ends the transfer that is under way: a newer one has come. */
  #current: { readonly chunks: Reader<RaftSnapshotChunk>; readonly done: Promise<unknown> } | undefined;

  /** `draft`: where the bytes gather. */
  constructor(draft: string) {
    this.#draft = draft;
  }

  /** Resolves with an empty reason once the snapshot is complete, checked, durable and called `target`. */
  async receive(
    snapshot: Snapshot,
    content: SnapshotContent,
    offset: number,
    chunks: Reader<RaftSnapshotChunk>,
    target: string,
  ): Promise<ReceiveResult> {
    const before = this.#current;
    before?.chunks.stop();
    const done = (async () => {
      await before?.done;
      return this.#receive(snapshot, content, offset, chunks, target);
    })();
    this.#current = { chunks, done: done.catch(() => undefined) };
    return done;
  }

  async #receive(
    snapshot: Snapshot,
    content: SnapshotContent,
    offset: number,
    chunks: Reader<RaftSnapshotChunk>,
    target: string,
  ): Promise<ReceiveResult> {
    const partial = this.#find(snapshot, content);
    if (offset !== partial.bytes) return { reason: 'resume from the offset', offset: partial.bytes };
    const file = await open(this.#draft, partial.bytes === 0 ? 'w' : 'r+', 0o600);
    try {
      await gather(file, partial, content, chunks);
      if (partial.bytes < content.stateBytes) return { reason: 'incomplete snapshot', offset: partial.bytes };
      this.#partial = undefined;
      if (partial.crc !== content.stateCrc) return { reason: 'snapshot corrupted in transit', offset: 0 };
      await finishSnapshot(file, snapshot, content.stateBytes);
    } finally {
      await file.close();
    }
    await rename(this.#draft, target);
    return { reason: '', offset: content.stateBytes };
  }

  #find({ metadata }: Snapshot, content: SnapshotContent): Partial {
    const key = [metadata.index, metadata.term, content.stateBytes, content.stateCrc].join(' ');
    if (this.#partial?.key !== key) this.#partial = { key, bytes: 0, crc: 0 };
    return this.#partial;
  }

  async clear(): Promise<void> {
    this.#current?.chunks.stop();
    await this.#current?.done;
    await rm(this.#draft, { force: true });
  }
}

async function gather(
  file: FileHandle,
  partial: Partial,
  content: SnapshotContent,
  chunks: Reader<RaftSnapshotChunk>,
): Promise<void> {
  while (partial.bytes < content.stateBytes) {
    const next = await chunks.next();
    if (next === undefined) return;
    const { offset, data } = next;
    // Not what was asked for: keep what is good.
    if (offset !== partial.bytes || partial.bytes + data.length > content.stateBytes) return;
    await writeAll(file, [data], partial.bytes);
    partial.crc = crc32(data, partial.crc);
    partial.bytes += data.length;
  }
}
