import type { TLSSocket } from 'node:tls';
import { AppError } from './error.ts';
import { raftStreamPath } from './protocol.ts';

/**
 * A direct call has gRPC's methods, messages and errors, but runs on its own TLS connection, without HTTP/2. It is for long-lived
 * streams of small messages, most of whose cost would be in grpc-js. ALPN (RFC 7301) lets both share one port.
 * `direct-frames.ts` has the wire format.
 */
export const directProtocol = 'tallship-direct';

/** Whether servers accept direct calls of this method, as well as gRPC calls. */
export function allowsDirect(path: string): boolean {
  return path === raftStreamPath || path === '/tallship.v1.Dispatcher/Session';
}

/** After so long a silence the kernel asks whether the other side lives; some ten seconds later it ends the connection if not. */
const keepAliveMs = 10_000;

export function keepAlive(socket: TLSSocket): void {
  socket.setNoDelay(true);
  socket.setKeepAlive(true, keepAliveMs);
}

/** Takes `host:port` apart, as servers write their addresses: those of IPv6 stand in brackets. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } {
  const [, host, port] = /^\[?(.+?)\]?:(\d+)$/.exec(address) ?? [];
  if (host === undefined) throw new AppError('invalid', `invalid address "${address}": expected host:port`);
  return { host, port: Number(port) };
}
