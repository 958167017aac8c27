import type { TLSSocket } from 'node:tls';
import { AppError } from './error.ts';
import { raftStreamPath } from './protocol.ts';

/**
 * Direct calls: a stream of requests and one answer, as gRPC has them, with the same methods, messages and errors, but
 * on a TLS connection of their own and without HTTP/2. They are for streams of many small messages that somebody waits
 * for: of the time that such a message takes from one process to another, grpc-js takes the most. The connection's
 * protocol (ALPN, RFC 7301) tells a server what it is, so both share one port. `direct-frames.ts` says what passes on it.
 */
export const directProtocol = 'tallship-direct';

/** Whether clients call this method so. */
export function isDirect(path: string): boolean {
  return path === raftStreamPath;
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
