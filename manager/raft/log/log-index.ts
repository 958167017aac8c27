import type { Cipher } from '../../../proto/base/cipher.ts';
import type { Entry } from '../core/index.ts';
import { readChunkSync } from '../files.ts';
import { readFrame } from './frame.ts';
import { decryptPayload } from './payload.ts';
import { decodeRecords, replaceFrom, type LogRecord } from './record.ts';
import { damaged, type SegmentFormat } from './segment.ts';

/** Where in a segment entries lie. Reading goes from one stretch to the next, so each is of a size that is good for one read. */
interface IndexRange extends SegmentFormat {
  readonly start: number;
  end: number;
  /** Index of the first entry that counts. */
  readonly first: number;
  /** Behind the last one that counts: later stretches may have replaced some. */
  next: number;
}

/** Where a frame lies. */
export type FrameLocation = Omit<IndexRange, 'first' | 'next'>;

const stretchBytes = 256 * 1024;

/** Finds entries on disk again, so that not all of the log must stay in memory. */
export class LogIndex {
  readonly #cipher: Cipher | undefined;
  #logIndex: IndexRange[] = [];

  constructor(cipher: Cipher | undefined) {
    this.#cipher = cipher;
  }

  /** A frame was written, or found at the start. */
  note(place: FrameLocation, records: readonly LogRecord[]): void {
    if (records.some(({ restart }) => restart !== undefined)) this.#logIndex = [];
    const entries = entriesOf(records);
    const first = entries[0]?.index;
    if (first === undefined) return;
    const next = first + entries.length;
    while ((this.#logIndex.at(-1)?.first ?? 0) >= first) this.#logIndex.pop();
    const last = this.#logIndex.at(-1);
    if (last !== undefined && last.path === place.path && place.end - last.start <= stretchBytes) {
      last.end = place.end;
      last.next = next;
      return;
    }
    if (last !== undefined) last.next = Math.min(last.next, first);
    this.#logIndex.push({ ...place, first, next });
  }

  /**
   * The entries from `index` on that one read brings: at least one. Throws `failedPrecondition` if they cannot be read
   * any more.
   */
  read(index: number): readonly Entry[] {
    const stretch = this.#logIndex.findLast(({ first }) => first <= index);
    if (stretch === undefined || index >= stretch.next) throw new Error(`entry ${index} is not in the log index`);
    const entries = readStretch(stretch, this.#cipher);
    const from = index - (entries[0]?.index ?? 0);
    const found = entries.slice(from, from + stretch.next - index);
    if (found[0]?.index !== index) throw damaged(stretch.path, stretch.start, `entry ${index} is missing`);
    return found;
  }

  /** The first index from which on the log takes at most so many bytes. */
  firstWithin(bytes: number): number {
    let index = this.#logIndex.at(-1)?.next ?? 0;
    let room = bytes;
    for (const { first, start, end } of this.#logIndex.toReversed()) {
      room -= end - start;
      if (room < 0) break;
      index = first;
    }
    return index;
  }

  /** Entries up to `index` are wanted no more. */
  forget(index: number): void {
    this.#logIndex = this.#logIndex.filter(({ next }) => next > index + 1);
  }
}

/** What is left of the entries of several records: later ones replace those from their first index on. */
function entriesOf(records: readonly LogRecord[]): Entry[] {
  const entries: Entry[] = [];
  for (const record of records) replaceFrom(entries, record.entries);
  return entries;
}

function readStretch(range: IndexRange, cipher: Cipher | undefined): readonly Entry[] {
  const { path, salt, start, end } = range;
  const bytes = readChunkSync(path, start, end - start);
  const records: LogRecord[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const frame = readFrame(bytes, offset, salt);
    const payload = frame && decryptPayload(frame, range, cipher);
    const found = payload && decodeRecords(payload);
    if (frame === undefined || found === undefined) throw damaged(path, start + offset, 'the stored frame is corrupt');
    for (const record of found) records.push(record);
    offset = frame.end;
  }
  return entriesOf(records);
}
