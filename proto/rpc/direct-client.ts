import { connect } from 'node:tls';
import { directProtocol, keepAlive, splitAddress } from './direct.ts';
import { decodeFailure, encodeFrame, FrameReader } from './direct-frames.ts';
import { AppError } from './error.ts';
import { secureContextOf, serverName, type Credentials } from './identity.ts';
import type { Method } from './protocol.ts';
import { writeTo } from './write.ts';

export interface DirectTarget {
  readonly address: string;
  readonly credentials: Credentials;
  readonly signal?: AbortSignal | undefined;
}

export interface DirectCall {
  /** Resolves when there is room for more. */
  write(message: object): Promise<void>;
  end(): void;
  cancel(): void;
  readonly answer: Promise<object>;
}

const answerBytesMax = 1024 * 1024;

/** Begins a direct call (`direct.ts`). What is written before the connection is there waits for it. */
export function callDirectly(method: Method, { address, credentials, signal }: DirectTarget): DirectCall {
  const socket = connect({
    ...splitAddress(address),
    ...secureContextOf(credentials),
    servername: serverName,
    ALPNProtocols: [directProtocol],
  });
  keepAlive(socket);
  const frames = new FrameReader(answerBytesMax);
  const { promise: answer, resolve, reject } = Promise.withResolvers<object>();
  // An answer that nobody waits for must not end the process.
  answer.catch(() => undefined);
  const ended = new AbortController();
  const cancel = (): void => void socket.destroy();
  signal?.addEventListener('abort', cancel, { once: true });
  if (signal?.aborted === true) cancel();

  socket.on('data', (chunk: Buffer) => {
    try {
      for (const { kind, bytes } of frames.read(chunk)) {
        if (kind === 'message') resolve(method.responseDeserialize(bytes));
        else reject(decodeFailure(bytes));
        socket.destroy();
      }
    } catch (error) {
      socket.destroy(new Error('malformed response', { cause: error }));
    }
  });
  socket.on('error', (error) => reject(new AppError('unavailable', error.message, error)));
  socket.on('close', () => {
    const reason = new AppError('unavailable', 'the connection was closed');
    signal?.removeEventListener('abort', cancel);
    reject(reason);
    ended.abort(reason);
  });

  socket.write(encodeFrame('method', Buffer.from(method.path)));
  return {
    answer,
    cancel,
    write: async (message) =>
      writeTo<Buffer>(socket, encodeFrame('message', method.requestSerialize(message)), ended.signal),
    end: () => {
      if (socket.writable) socket.write(encodeFrame('end', Buffer.alloc(0)));
    },
  };
}
