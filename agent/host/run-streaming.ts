import { closeSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { untilAborted } from '../../proto/base/index.ts';
import { createPipe, streamOf } from './descriptors.ts';
import { killGroup, spawnProcess, type Child, type SpawnOptions } from './spawn.ts';

export interface ByteStreams {
  readonly input?: Readable;
  /** Takes the standard output. The program blocks until the promise settles. */
  readonly write?: (data: Buffer) => Promise<void>;
  readonly signal: AbortSignal;
}

const stderrCharactersMax = 2000;

/** Like `run`, for input and output of any size. No process of the program's group outlives the call. */
export async function runStreaming(
  command: string,
  args: readonly string[],
  { input, write, signal, ...options }: ByteStreams & Pick<SpawnOptions, 'cwd' | 'env'>,
): Promise<{ code: number | null; stderr: string }> {
  signal.throwIfAborted();
  const pipes = [createPipe(), createPipe(), createPipe()] as const;
  const descriptors = { 0: pipes[0].read, 1: pipes[1].write, 2: pipes[2].write };
  // A program may exit without reading all its input.
  const stdin = streamOf(pipes[0].write, 'write').on('error', () => undefined);
  const [stdout, stderr] = [streamOf(pipes[1].read, 'read'), streamOf(pipes[2].read, 'read')];
  const forward = async (): Promise<void> => {
    for await (const data of stdout as AsyncIterable<Buffer>) await write?.(data);
  };
  let child: Child | undefined;
  try {
    try {
      child = spawnProcess(command, args, { ...options, descriptors });
    } finally {
      for (const descriptor of Object.values(descriptors)) closeSync(descriptor);
    }
    if (input === undefined) stdin.end();
    else input.pipe(stdin);
    const [{ code }, text] = await untilAborted(Promise.all([child.exited, headOf(stderr), forward()]), signal);
    return { code, stderr: text };
  } finally {
    if (child !== undefined) killGroup(child.pid, 'SIGKILL');
    input?.unpipe(stdin);
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
    await child?.exited;
  }
}

async function headOf(stream: AsyncIterable<Buffer>): Promise<string> {
  let text = '';
  for await (const chunk of stream) text = (text + chunk.toString()).slice(0, stderrCharactersMax);
  return text.trim();
}
