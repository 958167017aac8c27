import { closeSync, constants, openSync, rmSync, unlinkSync, writeSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { AppError } from '../../../proto/rpc/error.ts';
import { createPipe, Descriptor, runOrThrow, spawnProcess, streamOf } from '../../host/index.ts';

/** The paths of conmon, the OCI runtime and their state. */
export interface Tools {
  readonly conmon: string;
  /** `crun`, or a compatible OCI runtime. */
  readonly runtime: string;
  readonly runtimeArgs: readonly string[];
  /** The OCI runtime's state, with one directory per container. */
  readonly stateDirectory: string;
  /** conmon writes each exit code here, in a file named after the container's ID. */
  readonly exitDirectory: string;
}

export interface Launch {
  readonly id: string;
  readonly bundle: string;
  readonly tty: boolean;
  readonly stdin: boolean;
  /** Keep stdin open after the attached client disconnects. */
  readonly keepStdinOpen: boolean;
  /** The value of conmon's `--log-path`, in the form `driver:path`. */
  readonly log: string;
}

/**
 * Creates a container, whose main process then waits for `startProcess`. Its parent is conmon, so it outlives the agent. Returns
 * the PID.
 */
export async function launchContainer(tools: Tools, launch: Launch): Promise<number> {
  const stateArgs = ['--exit-dir', tools.exitDirectory, '--persist-dir', launch.bundle, '--log-path', launch.log];
  const args = [...commonArgs(tools, launch), ...stateArgs];
  // Remove the previous run's FIFOs and attach socket, because conmon 2.0.25 fails if they still exist.
  for (const name of ['ctl', 'winsz', 'attach']) rmSync(`${launch.bundle}/${name}`, { force: true });
  const pipe = createPipe();
  const reply = firstLine(pipe.read);
  try {
    const { exited } = spawnProcess(tools.conmon, args, {
      newSession: true,
      cwd: launch.bundle,
      env: environment({ _OCI_SYNCPIPE: '3' }),
      descriptors: { 3: pipe.write },
    });
    // Wait for conmon's first process. conmon daemonizes, and that process exits after writing the PID file.
    await exited;
  } finally {
    closeSync(pipe.write);
  }
  return pidOf(await reply, launch.id);
}

/**
 * The environment for conmon and other helper processes. It sets the time zone to UTC, because conmon writes log timestamps in local time.
 */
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

/**
 * Reads the first line from a pipe, or everything up to EOF. It does not wait for EOF, because conmon keeps the pipe open while it runs.
 */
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
  /** A PID or an exit code; negative for a failure. */
  readonly data: number;
  readonly message: string;
}

/** Parses a message from conmon's sync pipe, such as `{"data": 17}` or `{"data": -1, "message": "why"}`. */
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

/** Rewrites crun's error messages in runc's wording, because Docker's clients choose their exit code by runc's phrases. */
const translations: readonly [RegExp, string][] = [
  [/executable file [`'"](.*?)[`'"] not found in \$PATH.*/, 'exec: "$1": executable file not found in $PATH'],
  [/open executable: Operation not permitted/, 'exec: permission denied'],
  [/the path `(.*)` (?:exists but it is not executable|is not a regular file).*/, 'exec: "$1": permission denied'],
  [/No such file or directory/g, 'no such file or directory'],
  [/Permission denied/g, 'permission denied'],
  [/Is a directory/g, 'is a directory'],
];

/** The OCI runtime's error without timestamps, in the phrases that clients expect. */
export function runtimeMessage(text: string): string {
  const plain = text
    .split('\n')
    .map((line) => line.replace(/^\d{4}-\d\d-\d\dT[\d:.]+Z?:?\s*/, '').trim())
    .filter(Boolean)
    .join('; ');
  return translations.reduce((message, [pattern, words]) => message.replace(pattern, words), plain);
}

/**
 * Starts the main process of a created container. `crun start` only writes to the exec FIFO, so doing that here saves a process.
 * Poststart hooks and any failure are left to the OCI runtime.
 */
export async function startProcess(tools: Tools, id: string, hasHooks: boolean): Promise<void> {
  if (!hasHooks && basename(tools.runtime) === 'crun' && release(join(tools.stateDirectory, id, 'exec.fifo'))) return;
  await runOciCommand(tools, 'start', id);
}

function release(pipe: string): boolean {
  try {
    using fifo = new Descriptor(openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK));
    // Remove the FIFO, because crun treats a container as started once its FIFO is gone.
    unlinkSync(pipe);
    return writeSync(fifo.fd, Buffer.of(0)) === 1;
  } catch {
    return false;
  }
}

/** Kills a container if needed, and deletes its cgroups and OCI runtime state. */
export async function deleteContainer(tools: Tools, id: string): Promise<void> {
  await runOciCommand(tools, 'delete', '--force', id);
}

export async function runOciCommand({ runtime, runtimeArgs }: Tools, ...args: readonly string[]): Promise<void> {
  await runOrThrow(runtime, [...runtimeArgs, ...args]);
}

/**
 * Derives a shell-style exit code from the OCI runtime's error message: 127 for a missing program, and 126 for one that cannot be executed.
 */
export function shellExitCode(message: string): number | undefined {
  if (/not found|no such file/i.test(message)) return 127;
  return /permission denied|is a directory/i.test(message) ? 126 : undefined;
}

/**
 * Removes a conmon's directory, with retries. conmon writes its last files after it has reported an exit, and an exec's conmon can outlive
 * the container. A file that appears during the removal makes it fail with ENOTEMPTY.
 */
export function removeMonitorDirectory(directory: string): Promise<void> {
  return rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 10 });
}
