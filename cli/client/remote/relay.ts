import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { joinStreams } from '../../../proto/base/streams/join-streams.ts';
import { toAppError, type AppError } from '../../../proto/rpc/error.ts';

/**
 * A private local socket whose connections are forwarded to a manager. It is needed because grpc-js can only dial addresses and cannot be
 * given an open stream.
 */
export interface Relay {
  readonly address: string;
  /** The error of the latest connection attempt, if it failed. gRPC itself only sees the socket close. */
  failure(): AppError | undefined;
  /**
   * Connects to the next endpoint that answers, and passes `isBetter` a local address for it. The open connections keep working meanwhile.
   * They are dropped only if `isBetter` agrees, and gRPC then reconnects to that endpoint. Rejects if no endpoint answers.
   */
  tryNext(isBetter: (address: string) => Promise<boolean>): Promise<void>;
  close(): void;
}

/**
 * The longest temporary directory path that leaves room for the socket's name. Socket paths are limited to 103 bytes on macOS and 107 on
 * Linux.
 */
const temporaryPathBytesMax = 80;

/**
 * Listens on a private socket and relays its connections. The stream `first` serves the first connection, and `dial` opens streams for the
 * later ones.
 */
export async function openRelay(
  first: Promise<Duplex>,
  dial: (isAdditional: boolean) => Promise<Duplex>,
): Promise<Relay> {
  const unused = [first];
  const sockets = new Set<Socket>();
  let failure: AppError | undefined;
  /** Whether `tryNext` has chosen the endpoint of the next connection, so that `dial` must not move on from it. */
  let isChosen = false;
  const accept = async (socket: Socket): Promise<void> => {
    const isAdditional = isChosen || [...sockets].some(({ writable }) => writable);
    isChosen = false;
    sockets.add(socket);
    socket.on('error', () => socket.destroy()).once('close', () => sockets.delete(socket));
    try {
      joinStreams(socket, await (unused.pop() ?? dial(isAdditional)));
      failure = undefined;
    } catch (error) {
      failure = toAppError(error);
      socket.destroy();
    }
  };
  const { path, remove } = privateSocketPath();
  process.once('exit', remove);
  const server = createServer((socket) => void accept(socket));
  await once(server.listen({ path, exclusive: true }), 'listening');
  const disconnect = (): void => {
    for (const socket of sockets) socket.destroy();
    unused
      .pop()
      ?.then((stream) => stream.destroy())
      .catch(() => undefined);
  };
  return {
    address: `unix:${path}`,
    failure: () => failure,
    async tryNext(isBetter) {
      const stream = await dial(false);
      const trial = await openRelay(Promise.resolve(stream), () => Promise.reject(new Error('the connection closed')));
      try {
        if (!(await isBetter(trial.address))) return;
      } finally {
        trial.close();
      }
      isChosen = true;
      disconnect();
    },
    close() {
      server.close();
      disconnect();
      process.off('exit', remove);
      remove();
    },
  };
}

function privateSocketPath(): { path: string; remove: () => void } {
  if (process.platform === 'win32') return { path: `\\\\.\\pipe\\tsctl-${randomUUID()}`, remove: () => undefined };
  const parent = Buffer.byteLength(tmpdir()) > temporaryPathBytesMax ? '/tmp' : tmpdir();
  const directory = mkdtempSync(join(parent, 'tsctl-'));
  return { path: join(directory, 'api.sock'), remove: () => rmSync(directory, { recursive: true, force: true }) };
}
