import { once } from 'node:events';
import type { Duplex, Writable } from 'node:stream';
import { DetachWatcher, parseDetachKeys } from '../../proto/base/text/detach-keys.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { isTerminal, type Io } from '../base/io.ts';
import type { HijackedStream } from './engine.ts';

export interface ConsoleOptions {
  /** The process has a terminal: output is not multiplexed, and the local terminal is in raw mode. */
  readonly tty: boolean;
  /** Whether the local standard input is forwarded to the process. */
  readonly interactive: boolean;
  /** The key sequence that detaches from the process. The default is `ctrl-p,ctrl-q`. */
  readonly detachKeys?: string | undefined;
  readonly resize: (size: { rows: number; columns: number }) => Promise<unknown>;
}

/** Connects the local terminal or pipes to a process until it exits, or the user types the detach keys. */
export async function attachConsole(
  io: Io,
  { socket, multiplexed }: HijackedStream,
  options: ConsoleOptions,
): Promise<'ended' | 'detached'> {
  const restore = options.tty ? followTerminal(io, options) : () => undefined;
  const left = options.interactive ? forwardInput(io.stdin, socket, options) : new Promise<'detached'>(() => undefined);
  const shown = show(socket, io, multiplexed).then(() => 'ended' as const);
  const interrupted = once(io.signal, 'abort').then(() => {
    throw new AppError('cancelled', 'interrupted', io.signal.reason);
  });
  try {
    return await Promise.race([shown, left, interrupted]);
  } finally {
    restore();
    socket.destroy();
    if (options.interactive) release(io.stdin);
  }
}

/** Stops reading standard input, so that it does not keep tsctl from exiting. */
function release(stdin: NodeJS.ReadableStream): void {
  stdin.removeAllListeners('data');
  stdin.pause();
  if ('unref' in stdin && typeof stdin.unref === 'function') stdin.unref();
}

function followTerminal(io: Io, { interactive, resize }: ConsoleOptions): () => void {
  const { stdin, stdout } = io;
  const sendSize = (): void => {
    if ('rows' in stdout && isTerminal(stdout)) {
      // Ignore a failed resize, because the process may have exited already.
      resize({ rows: stdout.rows, columns: stdout.columns }).catch(() => undefined);
    }
  };
  const raw = interactive && 'setRawMode' in stdin && isTerminal(stdin) ? stdin : undefined;
  raw?.setRawMode(true);
  const events: NodeJS.EventEmitter = stdout;
  events.on('resize', sendSize);
  sendSize();
  return () => {
    raw?.setRawMode(false);
    events.removeListener('resize', sendSize);
  };
}

function forwardInput(
  stdin: NodeJS.ReadableStream,
  socket: Duplex,
  { tty, detachKeys = '' }: ConsoleOptions,
): Promise<'detached'> {
  const { promise, resolve } = Promise.withResolvers<'detached'>();
  const keys = parseDetachKeys(detachKeys);
  if (keys === undefined)
    throw new AppError(
      'invalid',
      `--detach-keys: invalid key sequence ${detachKeys}; expected a list such as ctrl-p,ctrl-q`,
    );
  const watcher = new DetachWatcher(keys);
  stdin.on('data', (chunk: Buffer | string) => {
    const typed = Buffer.from(chunk);
    const { data, detached } = tty ? watcher.feed(typed) : { data: typed, detached: false };
    if (data.length > 0 && socket.writable && !socket.write(data)) {
      stdin.pause();
      socket.once('drain', () => stdin.resume());
    }
    if (detached) resolve('detached');
  });
  // When standard input ends, close only the sending side of the socket, so that the process's remaining output still arrives.
  stdin.on('end', () => socket.end());
  return promise;
}

/** Copies a container's output until it ends. Frames are passed on as they arrive, whatever length they declare. */
export async function show(
  stream: AsyncIterable<Buffer>,
  io: Pick<Io, 'stdout' | 'stderr'>,
  multiplexed: boolean,
): Promise<void> {
  let rest: Buffer = Buffer.alloc(0);
  let target = io.stdout;
  let left = multiplexed ? 0 : Infinity;
  for await (const chunk of stream) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    while (rest.length >= (left === 0 ? frameHeadLength : 1)) {
      if (left === 0) {
        const kind = rest.readUInt32LE(0);
        if (kind > systemError) throw new AppError('internal', "the container's output has an invalid frame header");
        target = kind >= standardError ? io.stderr : io.stdout;
        left = rest.readUInt32BE(4);
        rest = rest.subarray(frameHeadLength);
      }
      const data = rest.subarray(0, left);
      rest = rest.subarray(data.length);
      left -= data.length;
      await write(target, data);
    }
  }
  if (multiplexed && left + rest.length > 0) throw new AppError('unavailable', "the container's output is truncated");
}

/** The size of a frame header in Docker's multiplexed stream: one byte for the stream type, three zero bytes, and four for the length. */
const frameHeadLength = 8;
const standardError = 2;
const systemError = 3;

async function write(target: NodeJS.WritableStream | Writable, data: Buffer): Promise<void> {
  if (!target.write(data)) await once(target, 'drain');
}
