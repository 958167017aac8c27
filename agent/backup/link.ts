import { Duplex } from 'node:stream';
import type { ByteStreams } from '../host/index.ts';

/** HTTP/2's default of 64 KiB would limit a link to 3 MB/s at a round trip of 20 ms. */
export const windowBytes: number = 8 * 2 ** 20;

/** The default memory limit, in megabytes, would refuse requests while a window is full. */
export const sessionOptions = { settings: { initialWindowSize: windowBytes }, maxSessionMemory: 100 };

/** The streams of a paired step as one socket. Destroying it leaves them open. */
export function duplexOf({ input, write }: ByteStreams): Duplex {
  const duplex = new Duplex({
    // HTTP/2 stops reading while it writes. Room for a whole window keeps two peers that both write from blocking each other.
    readableHighWaterMark: 2 * windowBytes,
    read: () => void input?.resume(),
    write: (data: Buffer, _encoding, done) => void write?.(data).then(() => done(), done),
  });
  input?.on('data', (data: Buffer) => duplex.destroyed || duplex.push(data) || input.pause());
  input?.on('end', () => duplex.push(null));
  return duplex;
}
