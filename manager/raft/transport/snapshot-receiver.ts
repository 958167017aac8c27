import { open, rename, rm, type FileHandle } from 'node:fs/promises';
import type { Cipher } from '../../../proto/base/cipher.ts';
import type { RaftSnapshotChunk } from '../../../proto/gen/tallship/v1/RaftSnapshotChunk.ts';
import type { Snapshot } from '../core/index.ts';
import { finishSnapshot, type SnapshotContent } from '../snapshot-file.ts';
import { StateWriter } from '../snapshot-state.ts';
import type { Reader } from './reader.ts';

export interface ReceiveResult {
  readonly reason: string;
  readonly offset: number;
}

/** Takes the state of one snapshot after the other from the network to a file. */
export class SnapshotReceiver {
  readonly #draft: string;
  readonly #cipher: Cipher | undefined;
  /** The part of a snapshot that has arrived. It stays when the stream breaks. */
  #partial: { readonly key: string; readonly state: StateWriter } | undefined;
  /** Ends the transfer that is under way: a newer one has come. */
  #current: { readonly chunks: Reader<RaftSnapshotChunk>; readonly done: Promise<unknown> } | undefined;

  /** `draft`: where the bytes gather. */
  constructor(draft: string, cipher: Cipher | undefined) {
    this.#cipher = cipher;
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
      await finishSnapshot(file, snapshot, partial);
    } finally {
      await file.close();
    }
    await rename(this.#draft, target);
    return { reason: '', offset: content.stateBytes };
  }

  #find({ metadata }: Snapshot, content: SnapshotContent): StateWriter {
    const key = [metadata.index, metadata.term, content.stateBytes, content.stateCrc].join(' ');
    if (this.#partial?.key !== key) this.#partial = { key, state: new StateWriter(this.#cipher) };
    return this.#partial.state;
  }

  async clear(): Promise<void> {
    this.#current?.chunks.stop();
    await this.#current?.done;
    await rm(this.#draft, { force: true });
  }
}

async function gather(
  file: FileHandle,
  partial: StateWriter,
  content: SnapshotContent,
  chunks: Reader<RaftSnapshotChunk>,
): Promise<void> {
  while (partial.bytes < content.stateBytes) {
    const next = await chunks.next();
    if (next === undefined) return;
    const { offset, data } = next;
    // Not what was asked for: keep what is good.
    if (offset !== partial.bytes || partial.bytes + data.length > content.stateBytes) return;
    await partial.append(file, data);
  }
}
