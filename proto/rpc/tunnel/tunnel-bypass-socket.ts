/**
 * The TLS connection of a bypass, which carries a tunnel's bulk data directly between its two ends (`tunnel-bypass.ts`). The side that
 * dials sends a key, which names the transfer and shows that the leader has allowed it. The sender then sends a probe that begins with a
 * name for the connection, and the receiver confirms it with one byte.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import type { BypassGrant } from '../../gen/tallship/v1/BypassGrant.ts';
import { keepAlive } from '../direct/direct.ts';
import { AppError } from '../error.ts';
import { identityOf, secureContextOf, type Credentials } from '../tls/identity.ts';
import { trustAnchorsOf } from '../tls/trust-anchors.ts';

export type Side = 'sender' | 'receiver';

const secretBytes = 32;
export const keyBytes = secretBytes * 2 + 1;
const nameBytes = 16;
/**
 * The size of the probe on a new connection. It is larger than a jumbo frame, so that a path that drops full-size packets is never used.
 */
const probeBytes = 12 * 1024;
/**
 * The size of a socket's buffer in this process. It is small because the kernel has the large buffers, and data that waits in the process
 * outlives minor garbage collections and causes full ones.
 */
export const socketBufferBytes = 64 * 1024;

export function newSecret(): string {
  return randomBytes(secretBytes).toString('hex');
}

/**
 * The key that identifies a bypass connection to its listener. It includes the listener's side, because the leader issues one secret for
 * both directions of a tunnel, and each direction has its own connection.
 */
export function keyOf({ secret }: BypassGrant, listener: Side): string {
  return `${secret}${listener.charAt(0)}`;
}

export function isNode(certificate: Uint8Array | undefined, nodeId: string): boolean {
  const identity = certificate && identityOf(certificate);
  return identity?.nodeId === nodeId && identity.role !== 'operator';
}

export interface DialOptions {
  readonly grant: BypassGrant;
  readonly side: Side;
  readonly port: number;
  /** The node's TLS credentials. Undefined for a client, which has no node certificate. */
  readonly credentials: Credentials | undefined;
  /** Aborting destroys the socket, even after `dialBypass` has returned. */
  readonly signal: AbortSignal;
}

export async function dialBypass({ grant, side, port, credentials, signal }: DialOptions): Promise<TLSSocket> {
  const options = {
    ...(credentials === undefined
      ? { ca: trustAnchorsOf(grant.roots), minVersion: 'TLSv1.3' as const }
      : secureContextOf(credentials)),
    highWaterMark: socketBufferBytes,
    checkServerIdentity: (_name: string, { raw }: { raw: Buffer }) =>
      isNode(raw, grant.peerId) ? undefined : new Error(`another node answers at ${grant.peerAddress}`),
  };
  const socket = connect({ ...options, host: grant.peerAddress, port });
  adopt(socket, signal);
  await once(socket, 'secureConnect', { signal });
  socket.write(keyOf(grant, side === 'sender' ? 'receiver' : 'sender'));
  return socket;
}

/** Destroys the socket when the signal aborts. The socket's errors are left for its reader or writer to notice. */
export function adopt(socket: TLSSocket, signal: AbortSignal): void {
  const destroy = (): void => void socket.destroy();
  socket.on('error', () => undefined).once('close', () => signal.removeEventListener('abort', destroy));
  signal.addEventListener('abort', destroy, { once: true });
  keepAlive(socket);
  if (signal.aborted) destroy();
}

/** Sends the probe on a new connection, and returns the connection's name once the receiver has confirmed it. */
export async function sendProbe(socket: TLSSocket): Promise<string> {
  const name = randomBytes(nameBytes / 2).toString('hex');
  socket.write(name.padEnd(probeBytes));
  await readExactly(socket, 1);
  socket.resume();
  return name;
}

/**
 * Reads and confirms the sender's probe, and returns the connection's name. The receiver sends nothing afterwards, so its TCP keepalive
 * always detects a dead path.
 */
export async function confirmProbe(socket: TLSSocket): Promise<string> {
  const probe = await readExactly(socket, probeBytes);
  socket.write('.');
  return probe.toString('latin1', 0, nameBytes);
}

export async function readExactly(socket: TLSSocket, bytes: number): Promise<Buffer> {
  for (;;) {
    const data: Buffer | null = socket.read(bytes);
    if (data?.length === bytes) return data;
    if (data !== null || socket.destroyed) throw new AppError('unavailable', 'the connection was closed');
    await nextEvent(socket, 'readable');
  }
}

/** Waits for the next `event` of a socket, or for the socket to close. */
export function nextEvent(socket: Socket, event: 'readable' | 'drain' | 'finish'): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      socket.off(event, done).off('close', done);
      resolve();
    };
    if (socket.destroyed) resolve();
    else socket.on(event, done).on('close', done);
  });
}
