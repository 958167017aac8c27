import { Duplex } from 'node:stream';
import type { ReadableWritablePair } from 'node:stream/web';

/** Joins two streams into one. Node documents this form of `Duplex.from`, but its type declarations allow it only for web streams. */
export function duplexOf(pair: { readable: AsyncIterable<unknown>; writable: NodeJS.WritableStream }): Duplex {
  return Duplex.from(pair as unknown as ReadableWritablePair);
}
