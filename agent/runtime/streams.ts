import type { Socket } from 'node:net';
import { PassThrough, Writable } from 'node:stream';
import { connectPackets } from '../host/index.ts';
import type { OutputChunk, ProcessStreams } from './port.ts';

/** conmon reads 8 KiB at a time and puts one byte before it that names the stream. */
const packetBytesMax = 8192 + 1 + 1024;
/** conmon reads at most 32 KiB of a packet and drops the rest. */
const inputPacketBytesMax = 16 * 1024;
const queuedBytesMax = 256 * 1024;

/** Output on its way from a process to whoever reads it. A full queue stops the socket, and so in the end the process. */
class OutputQueue implements AsyncIterable<OutputChunk> {
  readonly #chunks: OutputChunk[] = [];
  readonly #onRoom: () => void;
  #bytes = 0;
  #ended = false;
  #wake: (() => void) | undefined;

  constructor(onRoom: () => void) {
    this.#onRoom = onRoom;
  }

  /** False when the reader is behind: then nothing more should come until `onRoom` is called. */
  push(chunk: OutputChunk): boolean {
    this.#chunks.push(chunk);
    this.#bytes += chunk.data.length;
    this.#wake?.();
    return this.#bytes < queuedBytesMax;
  }

  end(): void {
    this.#ended = true;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<OutputChunk> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        this.#bytes -= chunk.data.length;
        if (this.#bytes < queuedBytesMax / 2) this.#onRoom();
        yield chunk;
      } else if (this.#ended) return;
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}

/** Joins the streams of a process by its conmon's socket. Throws a `KernelError` when conmon has gone. */
export function connectStreams(socketPath: string): ProcessStreams {
  let paused = false;
  const queue = new OutputQueue(() => {
    if (!paused) return;
    paused = false;
    socket.resume();
  });
  const socket = connectPackets(socketPath, packetBytesMax, (packet) => {
    // The socket uses its buffer again for the next packet.
    const data = Buffer.from(packet.subarray(1));
    const room = queue.push({ stream: packet[0] === 3 ? 'stderr' : 'stdout', data });
    paused = !room;
    return room;
  });
  const finish = (): void => queue.end();
  socket.on('end', finish).on('close', finish).on('error', finish);
  return { output: queue, stdin: inputOf(socket), close: () => socket.destroy() };
}

/** One packet a write, none of them longer than conmon reads. Ending it tells conmon to close the process's stdin. */
function inputOf(socket: Socket): Writable {
  const send = (data: Buffer): Promise<void> =>
    new Promise((resolve) => {
      // What is written to a process that has gone is lost, as in a pipe; its output tells the reader why.
      if (socket.writable) socket.write(data, () => resolve());
      else resolve();
    });
  return new Writable({
    write(chunk: Buffer, _, done) {
      void sendPieces(chunk, send).then(() => done());
    },
    final(done) {
      if (socket.writable) socket.end(() => done());
      else done();
    },
  });
}

async function sendPieces(chunk: Buffer, send: (piece: Buffer) => Promise<void>): Promise<void> {
  for (let start = 0; start < chunk.length; start += inputPacketBytesMax) {
    await send(chunk.subarray(start, start + inputPacketBytesMax));
  }
}

/**
 * Streams of a container that has not started yet: what is written waits, and what it will say comes when `connect` is called.
 * `docker run` attaches first, so that not one byte is missed.
 */
export class AwaitedStreams implements ProcessStreams {
  readonly #input = new PassThrough();
  readonly #connected = Promise.withResolvers<ProcessStreams | undefined>();
  readonly stdin: Writable = this.#input;
  readonly output: AsyncIterable<OutputChunk> = this.#read();
  #closed = false;

  connect(socketPath: string): void {
    if (this.#closed) return;
    const streams = connectStreams(socketPath);
    this.#input.pipe(streams.stdin);
    this.#connected.resolve(streams);
  }

  close(): void {
    this.#closed = true;
    this.#connected.resolve(undefined);
    void this.#connected.promise.then((streams) => streams?.close());
  }

  async *#read(): AsyncGenerator<OutputChunk> {
    const streams = await this.#connected.promise;
    if (streams !== undefined) yield* streams.output;
  }
}
