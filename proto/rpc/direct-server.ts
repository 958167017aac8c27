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

/** Limits until the caller has named its method. */
const opening = { bytesMax: 256, timeoutMs: 10_000 };
/** Time for the caller to read the status before the connection is destroyed. */
const lingerMs = 1000;

/** Serves the one direct call of a connection. An error of `find` is sent to the caller. */
export function serveDirectly(socket: TLSSocket, find: (path: string) => DirectService, requestBytesMax: number): void {
  const requests = new Messages(socket);
  const frames = new FrameReader(opening.bytesMax);
  const ended = new AbortController();
  const openingTimer = setTimeout(() => socket.destroy(), opening.timeoutMs).unref();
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
    ended.abort(new AppError('cancelled', 'the call has ended'));
    setTimeout(() => socket.destroy(), lingerMs).unref();
  };
  const begin = (found: DirectService): void => {
    service = found;
    frames.bytesMax = requestBytesMax;
    clearTimeout(openingTimer);
    const { responseStream, responseSerialize, responseChunks } = found.method;
    const write = async (response: object): Promise<void> =>
      writeTo(sink, frameChunks(responseChunks(response)), ended.signal);
    found.handle({ [Symbol.asyncIterator]: () => requests, write }, ended.signal).then(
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
      const failure = error instanceof AppError ? error : new AppError('invalid', 'malformed request', error);
      requests.end(failure);
      finish(encodeFailure(failure));
    }
  };

  keepAlive(socket);
  socket.on('data', read);
  socket.on('error', () => undefined);
  socket.on('close', () => {
    const error = new AppError('cancelled', 'the client disconnected');
    ended.abort(error);
    requests.end(error);
  });
}
