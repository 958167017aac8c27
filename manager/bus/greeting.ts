import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Clock } from '../../proto/base/index.ts';
import { AppError, serverName } from '../../proto/rpc/index.ts';
import type { BusFiles } from './server-config.ts';

const silenceMsMax = 5000;

/**
 * Connects to a nats-server on this host, and rejects if the server does not send its greeting. The kernel accepts connections for a frozen
 * process, so a connection alone proves nothing.
 * Pass `files` if the port uses TLS.
 */
export function awaitGreeting(clock: Clock, host: string, port: number, files?: BusFiles): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port }).unref();
    const onTimeout = (): void => {
      reject(new AppError('timeout', `nats-server does not answer on port ${port}`));
      socket.destroy();
    };
    const cancelTimeout = clock.after(silenceMsMax, onTimeout, 'deadline');
    socket.on('error', reject);
    socket.once('close', () => {
      cancelTimeout();
      reject(new AppError('unavailable', `nats-server has closed the connection on port ${port}`));
    });
    socket.once('data', () => {
      resolve();
      if (files === undefined) socket.destroy();
      else closeAfterHandshake(socket, files);
    });
  });
}

/** Completes the TLS handshake before closing, because the server logs an error for each connection that ends without one. */
function closeAfterHandshake(socket: Socket, { certificateFile, keyFile, rootFile }: BusFiles): void {
  try {
    const [cert, key, ca] = [certificateFile, keyFile, rootFile].map((path) => readFileSync(path));
    const secure = connectTls({ socket, cert, key, ca, servername: serverName }, () => secure.end());
    secure.on('error', () => socket.destroy()).resume();
  } catch {
    // The server has answered, so unusable certificate files do not fail the check.
    socket.destroy();
  }
}
