import { closeSync, constants, openSync, rmSync, unlinkSync, writeSync } from 'node:fs';
import { basename, join } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import { createPipe, Descriptor, runOrThrow, spawnProcess, streamOf } from '../host/index.ts';

/** The programs that hold containers, and where they keep their notes. */
export interface Tools {
  readonly conmon: string;
  /** `crun`, or another OCI runtime with its commands. */
  readonly runtime: string;
  readonly runtimeArgs: readonly string[];
  /** The runtime's own notes, one folder per container. */
  readonly stateDirectory: string;
  /** conmon writes one file per ended container here: its id, holding the exit code. */
  readonly exitDirectory: string;
}

export interface Launch {
  readonly id: string;
  readonly bundle: string;
  readonly tty: boolean;
  readonly stdin: boolean;
  /** Stdin outlives the client that was attached to it. */
  readonly keepStdinOpen: boolean;
  /** conmon's `driver:path`. */
  readonly log: string;
}

/**
 * Makes the container under a conmon of its own, up to the point where its first process waits for `startProcess`. conmon is
 * the parent, not the agent: the container outlives us. Gives process 1's number.
 */
export async function launchContainer(tools: Tools, launch: Launch): Promise<number> {
  const notes = ['--exit-dir', tools.exitDirectory, '--persist-dir', launch.bundle, '--log-path', launch.log];
  const args = [...commonArgs(tools, launch), ...notes];
  // conmon 2.0.25 fails if the previous run's pipes or socket still exist.
  for (const name of ['ctl', 'winsz', 'attach']) rmSync(join(launch.bundle, name), { force: true });
  const pipe = createPipe();
  const answer = firstLine(pipe.read);
  try {
    const { exited } = spawnProcess(tools.conmon, args, {
      newSession: true,
      cwd: launch.bundle,
      env: environment({ _OCI_SYNCPIPE: '3' }),
      descriptors: { 3: pipe.write },
    });
    // It goes on as a child of itself, whose number it first notes.
    await exited;
  } finally {
    closeSync(pipe.write);
  }
  return pidOf(await answer, launch.id);
}

/** conmon stamps its logs in local time: with this they are in UTC everywhere. */
export function environment(extra: Readonly<Record<string, string>>): Record<string, string> {
  return { PATH: process.env['PATH'] ?? '/usr/sbin:/usr/bin:/sbin:/bin', TZ: 'UTC', LC_ALL: 'C', ...extra };
}

export function commonArgs(tools: Tools, launch: Omit<Launch, 'log'>): string[] {
  const { id, bundle } = launch;
  const identity = ['--api-version', '1', '--cid', id, '--cuuid', id, '--bundle', bundle, '--full-attach'];
  const runtime = ['--runtime', tools.runtime, ...tools.runtimeArgs.flatMap((arg) => ['--runtime-arg', arg])];
  const numbers = ['--container-pidfile', join(bundle, 'pidfile'), '--conmon-pidfile', join(bundle, 'conmon.pid')];
  const streams = [
    ...(launch.tty ? ['--terminal'] : []),
    ...(launch.stdin ? ['--stdin'] : []),
    ...(launch.keepStdinOpen ? ['--leave-stdin-open'] : []),
  ];
  return [...identity, ...runtime, ...numbers, ...streams, '--no-sync-log', '--log-level', 'error'];
}

/** The text up to the first line's end, or all there is. conmon keeps the pipe open as long as it lives: we do not wait for that. */
export function firstLine(descriptor: number): Promise<string> {
  const stream = streamOf(descriptor, 'read');
  return new Promise((resolve) => {
    let text = '';
    const done = (): void => {
      resolve(text);
      stream.destroy();
    };
    stream.on('data', (chunk: Buffer) => {
      text += chunk.toString('utf8');
      if (text.includes('\n')) done();
    });
    stream.on('end', done);
    stream.on('error', done);
  });
}

export interface MonitorMessage {
  /** A process number or exit code; negative for a failure. */
  readonly data: number;
  readonly message: string;
}

/** conmon says `{"data": 17}` or `{"data": -1, "message": "why"}`. */
export function parseMessage(line: string): MonitorMessage {
  const { data, message }: Record<string, unknown> = Object(line.trim() === '' ? {} : JSON.parse(line));
  return { data: typeof data === 'number' ? data : -1, message: typeof message === 'string' ? message : '' };
}

function pidOf(line: string, id: string): number {
  const { data, message } = parseMessage(line);
  if (data > 0) return data;
  const text = runtimeMessage(message) || `conmon exited before container ${id.slice(0, 12)} started`;
  throw new AppError('invalid', `OCI runtime create failed: ${text}`);
}

/** What crun says where Docker's clients look for other words, to choose an exit code. */
const translations: readonly [RegExp, string][] = [
  [/executable file [`'"](.*?)[`'"] not found in \$PATH.*/, 'exec: "$1": executable file not found in $PATH'],
  [/open executable: Operation not permitted/, 'exec: permission denied'],
  [/the path `(.*)` (?:exists but it is not executable|is not a regular file).*/, 'exec: "$1": permission denied'],
  [/No such file or directory/g, 'no such file or directory'],
  [/Permission denied/g, 'permission denied'],
  [/Is a directory/g, 'is a directory'],
];

/** crun's complaint without its time stamps, in the words that clients know. */
export function runtimeMessage(text: string): string {
  const plain = text
    .split('\n')
    .map((line) => line.replace(/^\d{4}-\d\d-\d\dT[\d:.]+Z?:?\s*/, '').trim())
    .filter(Boolean)
    .join('; ');
  return translations.reduce((message, [pattern, words]) => message.replace(pattern, words), plain);
}

/**
 * Lets process 1 of a launched container go. crun's `start` only writes to the pipe on which that process waits: doing so
 * ourselves saves a program's start. Whatever is unexpected is left to crun, which also has the words for it, and which runs the
 * hooks that come after the start.
 */
export async function startProcess(tools: Tools, id: string, hasHooks: boolean): Promise<void> {
  if (!hasHooks && basename(tools.runtime) === 'crun' && release(join(tools.stateDirectory, id, 'exec.fifo'))) return;
  await runOciCommand(tools, 'start', id);
}

function release(pipe: string): boolean {
  try {
    using fifo = new Descriptor(openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK));
    // Its absence is how crun tells a started container from a created one.
    unlinkSync(pipe);
    return writeSync(fifo.fd, Buffer.of(0)) === 1;
  } catch {
    return false;
  }
}

/** Forgets an ended container: its control groups and the runtime's notes. With `force` it is killed first. */
export async function deleteContainer(tools: Tools, id: string): Promise<void> {
  await runOciCommand(tools, 'delete', '--force', id);
}

export async function runOciCommand({ runtime, runtimeArgs }: Tools, ...args: readonly string[]): Promise<void> {
  await runOrThrow(runtime, [...runtimeArgs, ...args]);
}

/** As in shells: 127 for a missing program, 126 for one that cannot be executed. The OCI runtime reports only a message. */
export function shellExitCode(message: string): number | undefined {
  if (/not found|no such file/i.test(message)) return 127;
  return /permission denied|is a directory/i.test(message) ? 126 : undefined;
}
