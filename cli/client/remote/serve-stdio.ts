import { Duplex, PassThrough } from 'node:stream';
import type { Io } from '../../base/io.ts';
import { settingsOf } from '../settings.ts';
import type { Link } from './link.ts';
import { serveMultiplexed } from './multiplex.ts';
import { openSocketLink } from './socket-link.ts';

/** The host's end of an SSH link. Returns when the client disconnects. */
export function serveStdio(io: Io, link: Link): Promise<void> {
  const writable = new PassThrough({ signal: io.signal });
  writable.pipe(io.stdout);
  return serveMultiplexed(Duplex.from({ readable: io.stdin, writable }), link);
}

/** Every remote command waits for this start, so it loads no command parser. False leaves the error to `system dial-stdio`. */
export async function tryServeStdio(io: Io): Promise<boolean> {
  const link = await openSocketLink(settingsOf(io).agentSocket, io.signal).catch(() => undefined);
  if (link !== undefined) await serveStdio(io, link);
  return link !== undefined;
}
