import type { TLSSocket } from 'node:tls';
import { keepAlive } from './direct.ts';
import { encodeFailure, encodeFrame, frameChunks, FrameReader, type Frame } from './direct-frames.ts';
import { AppError } from './error.ts';
import { Messages } from './messages.ts';
import type { Method } from './protocol.ts';
import { writeTo } from './write.ts';

export interface DirectService {
  readonly method: Method;
  /** Resolves with the response, unless the method writes a stream of them. `signal` is aborted when the call ends. */
  handle(
    stream: AsyncIterable<object> & { write(response: object): Promise<void> },
    signal: AbortSignal,
  ): Promise<object>;
}

/** For a caller to name its method: nothing else is known of it before. */
const opening = { bytesMax: 256, timeoutMs: 10_000 };
/** For the caller to read why its call has ended, before the connection is cut. */
const partingMs = 1000;

/** Serves the one direct call of a connection. `find` throws what the caller is told when there is no such method for it. */
export function serveDirectly(socket: TLSSocket, find: (path: string) => DirectService, requestBytesMax: number): void {
  const requests = new Messages(socket);
  const frames = new FrameReader(opening.bytesMax);
  const gone = new AbortController();
  const timeouts = setTimeout(() => socket.destroy(), opening.timeoutMs).unref();
  let service: DirectService | undefined;
  const sink = {
    write(chunks: readonly Uint8Array[]): boolean {
      socket.cork();
      for (const chunk of chunks) socket.write(chunk);
      socket.uncork();
      return !socket.writableNeedDrain;
    },
    once: socket.once.bind(socket),
  };

  const finish = (answer: Buffer): void => {
    // Read on: a connection that is closed with bytes unread is reset, and the answer may be lost with it.
    socket.off('data', read).resume();
    if (socket.writable) socket.end(answer);
    gone.abort(new AppError('cancelled', 'the call has ended'));
    setTimeout(() => socket.destroy(), partingMs).unref();
  };
  const begin = (found: DirectService): void => {
    service = found;
    frames.bytesMax = requestBytesMax;
    clearTimeout(timeouts);
    const { responseStream, responseSerialize, responseChunks } = found.method;
    const write = async (response: object): Promise<void> =>
      writeTo(sink, frameChunks(responseChunks(response)), gone.signal);
    found.handle({ [Symbol.asyncIterator]: () => requests, write }, gone.signal).then(
      (answer) =>
        finish(
          responseStream ? encodeFrame('end', Buffer.alloc(0)) : encodeFrame('message', responseSerialize(answer)),
        ),
      (error: unknown) => finish(encodeFailure(error)),
    );
  };
  const take = ({ kind, bytes }: Frame): void => {
    if (service === undefined && kind === 'method') begin(find(bytes.toString()));
    else if (service !== undefined && kind === 'message') requests.put(service.method.requestDeserialize(bytes));
    else if (service !== undefined && kind === 'end') requests.end();
    else throw new RangeError(`unexpected frame of type ${kind}`);
  };
  const read = (chunk: Buffer): void => {
    try {
      for (const frame of frames.read(chunk)) take(frame);
    } catch (error) {
      const told = error instanceof AppError ? error : new AppError('invalid', 'malformed request', error);
      requests.end(told);
      finish(encodeFailure(told));
    }
  };

  keepAlive(socket);
  socket.on('data', read);
  socket.on('error', () => undefined);
  socket.on('close', () => {
    const error = new AppError('cancelled', 'the client disconnected');
    gone.abort(error);
    requests.end(error);
  });
}
