import { PassThrough } from 'node:stream';
import { duplexOf } from '../../../proto/base/streams/duplex.ts';
import type { Io } from '../../base/io.ts';
import { settingsOf } from '../settings.ts';
import type { Link } from './link.ts';
import { serveMultiplexed } from './multiplex.ts';
import { openSocketLink } from './socket-link.ts';

/** Serves the host's end of an SSH link on standard input and output. Returns when the client disconnects. */
export function serveStdio(io: Io, link: Link): Promise<void> {
  const writable = new PassThrough({ signal: io.signal });
  writable.pipe(io.stdout);
  return serveMultiplexed(duplexOf({ readable: io.stdin, writable }), link);
}

/**
 * The fast path of `system dial-stdio`. It loads no command parser, because every remote command waits for it to start. Returns false if
 * the agent is unreachable, so that the regular command reports the error.
 */
export async function tryServeStdio(io: Io): Promise<boolean> {
  const link = await openSocketLink(settingsOf(io).agentSocket, io).catch(() => undefined);
  if (link !== undefined) await serveStdio(io, link);
  return link !== undefined;
}
