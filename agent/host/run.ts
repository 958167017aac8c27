import { closeSync, readSync } from 'node:fs';
import type { Socket } from 'node:net';
import { AppError } from '../../proto/rpc/error.ts';
import { createPipe, streamOf } from './descriptors.ts';
import { killGroup, spawnProcess } from './spawn.ts';
import type { Child, ChildExit, SpawnOptions } from './spawn.ts';

export interface RunOptions {
  /** Written to the program's standard input, which is then closed; /dev/null when absent. */
  readonly input?: string | Uint8Array;
  /** The program and its group are killed after this time, and the run fails with `timeout`. */
  readonly timeoutMs?: number;
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  /** Path of the network namespace to run in. */
  readonly networkNamespace?: string;
  /** Kills the program and its group, and the run fails with `cancelled`. */
  readonly signal?: AbortSignal;
}

export interface RunResult extends ChildExit {
  readonly stdout: string;
  readonly stderr: string;
}

/** A daemon that the program left behind may hold its pipes forever: this long after the exit they are read empty and closed. */
const orphanedPipeMs = 1000;

/**
 * Runs a program to its end and gives back what it said. Does not throw on a non-zero exit; throws `notFound` when there is no
 * such program, `timeout` and `cancelled` as the options ask.
 */
export async function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  if (options.signal?.aborted === true) throw new AppError('cancelled', `${command} was cancelled`);
  const { child, stdin, stdout, stderr } = spawnPiped(command, args, options);
  if (stdin !== undefined) feed(stdin, options.input ?? '');
  const stop = stopper(child, options);
  const texts = Promise.all([collect(stdout, child), collect(stderr, child)]);
  const exit = await child.exited;
  const [out, err] = await texts;
  const reason = stop();
  if (reason !== undefined) throw new AppError(reason, `${command} ${args.join(' ')} ${endOf[reason]}`);
  return { ...exit, stdout: out, stderr: err };
}

const endOf = { timeout: 'timed out', cancelled: 'was cancelled' };

/** As `run`, but throws `internal` with the command and what it wrote to standard error when it fails. */
export async function runOrThrow(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<RunResult> {
  const result = await run(command, args, options);
  if (result.code === 0) return result;
  const text = (result.stderr.trim() || result.stdout.trim()).slice(-2000);
  throw new AppError('internal', `${command} ${args.join(' ')} failed (${result.code ?? result.signal}): ${text}`);
}

interface PipedChild {
  readonly child: Child;
  readonly stdin: Socket | undefined;
  readonly stdout: PipeEnd;
  readonly stderr: PipeEnd;
}

interface PipeEnd {
  readonly stream: Socket;
  readonly descriptor: number;
}

function spawnPiped(command: string, args: readonly string[], options: RunOptions): PipedChild {
  const opened: number[] = [];
  const pipe = (): { read: number; write: number } => {
    const created = createPipe();
    opened.push(created.read, created.write);
    return created;
  };
  try {
    const input = options.input === undefined ? undefined : pipe();
    const [output, errors] = [pipe(), pipe()];
    const descriptors = { 1: output.write, 2: errors.write, ...(input === undefined ? {} : { 0: input.read }) };
    const child = spawnProcess(command, args, { ...options, descriptors });
    for (const descriptor of Object.values(descriptors)) closeSync(descriptor);
    return {
      child,
      stdin: input === undefined ? undefined : streamOf(input.write, 'write'),
      stdout: { stream: streamOf(output.read, 'read'), descriptor: output.read },
      stderr: { stream: streamOf(errors.read, 'read'), descriptor: errors.read },
    };
  } catch (error) {
    for (const descriptor of opened) closeSync(descriptor);
    throw error;
  }
}

/** A program may end without reading its input: that is its right, not an error. */
function feed(stdin: Socket, input: string | Uint8Array): void {
  stdin.on('error', () => stdin.destroy());
  stdin.end(input);
}

async function collect({ stream, descriptor }: PipeEnd, child: Child): Promise<string> {
  const chunks: Buffer[] = [];
  const ended = new Promise<void>((resolve) => {
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('error', () => resolve());
    stream.on('end', () => resolve());
  });
  void child.exited.then(() => {
    if (stream.readableEnded || stream.destroyed) return;
    const timer = setTimeout(() => {
      chunks.push(...drain(descriptor));
      stream.destroy();
    }, orphanedPipeMs);
    stream.once('close', () => clearTimeout(timer));
  });
  await Promise.race([ended, new Promise<void>((resolve) => stream.once('close', () => resolve()))]);
  return Buffer.concat(chunks).toString('utf8');
}

/** What is in the pipe right now: the stream has set the descriptor to not block. */
function drain(descriptor: number): Buffer[] {
  const chunks: Buffer[] = [];
  const buffer = Buffer.alloc(65536);
  try {
    for (;;) {
      const bytes = readSync(descriptor, buffer);
      if (bytes === 0) return chunks;
      chunks.push(Buffer.from(buffer.subarray(0, bytes)));
    }
  } catch {
    return chunks;
  }
}

/** Arms time limit and abort; the returned function disarms both and says which of them ended the program. */
function stopper(child: Child, options: RunOptions): () => 'timeout' | 'cancelled' | undefined {
  let reason: 'timeout' | 'cancelled' | undefined;
  const stop = (why: 'timeout' | 'cancelled'): void => {
    reason ??= why;
    killGroup(child.pid, 'SIGKILL');
  };
  const cancel = (): void => stop('cancelled');
  const timer = options.timeoutMs === undefined ? undefined : setTimeout(() => stop('timeout'), options.timeoutMs);
  options.signal?.addEventListener('abort', cancel, { once: true });
  const disarm = (): void => {
    clearTimeout(timer);
    options.signal?.removeEventListener('abort', cancel);
  };
  void child.exited.then(disarm);
  return () => reason;
}

/**
 * Starts a program that must outlive the agent (conmon): in a session of its own, with exactly the descriptors given. The
 * agent still learns its end through `exited` while it runs.
 */
export function spawnDetached(
  command: string,
  args: readonly string[],
  options: Omit<SpawnOptions, 'newSession'> = {},
): Child {
  return spawnProcess(command, args, { ...options, newSession: true });
}
