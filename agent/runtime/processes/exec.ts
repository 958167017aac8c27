import { randomBytes } from 'node:crypto';
import { closeSync, mkdirSync, writeFileSync, writeSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { createPipe, hasErrorCode, prepareCgroupMove, spawnProcess, streamOf } from '../../host/index.ts';
import type { ContainerConfig } from '../config.ts';
import type { Context } from '../context.ts';
import { specText, withSecretEnv } from '../bundle.ts';
import { readExitCode } from './exits.ts';
import { monitorEnd } from './liveness.ts';
import {
  commonArgs,
  environment,
  firstLine,
  parseMessage,
  removeMonitorDirectory,
  runtimeMessage,
  shellExitCode,
} from './conmon.ts';
import { buildProcess } from '../oci/build-spec.ts';
import type { OciProcess } from '../oci/spec.ts';
import type { Exec, ExecConfig, ProcessStreams } from '../runtime-port.ts';
import { connectStreams } from './streams.ts';
import { hostnameOf, ownCapabilities, userIn } from '../spec-context.ts';
import type { ContainerEntry } from '../container-entry.ts';

/** An exec instance, from its creation until its result expires. */
export class ExecSession {
  readonly id = randomBytes(32).toString('hex');
  readonly entry: ContainerEntry;
  readonly config: ExecConfig;
  readonly #begun = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<number>();
  #state = { started: false, pid: 0, exitCode: undefined as number | undefined, error: '' };

  constructor(entry: ContainerEntry, config: ExecConfig) {
    this.entry = entry;
    this.config = config;
  }

  get snapshot(): Exec {
    const { pid, exitCode, started, error } = this.#state;
    return {
      id: this.id,
      containerId: this.entry.id,
      config: this.config,
      running: started && exitCode === undefined,
      pid,
      error,
      ...(exitCode === undefined ? {} : { exitCode }),
    };
  }

  /** The environment entry of a killable exec. It identifies processes that have left both the command's session and its process tree. */
  get marker(): string {
    return `TALLSHIP_EXEC_ID=${this.id}`;
  }

  /** Resolves when the command has started or failed to. */
  get begun(): Promise<void> {
    return this.#begun.promise;
  }

  get ended(): Promise<number> {
    return this.#ended.promise;
  }

  /** Marks the session as started, and throws if it has been started before, because an exec runs only once. */
  claim(): void {
    const { started, exitCode } = this.#state;
    if (exitCode !== undefined) throw new AppError('conflict', `exec command ${this.id} has already run`);
    if (started) throw new AppError('conflict', `exec command ${this.id} is already running`);
    this.#state = { ...this.#state, started: true };
  }

  running(pid: number): void {
    this.#state = { ...this.#state, pid };
    this.#begun.resolve();
  }

  end(exitCode: number, error = ''): void {
    if (this.#state.exitCode !== undefined) return;
    this.#state = { ...this.#state, pid: 0, exitCode, error };
    this.#begun.resolve();
    this.#ended.resolve(exitCode);
  }
}

export function execDirectory(context: Context, session: ExecSession): string {
  return join(context.paths.bundle(session.entry.id), 'execs', session.id);
}

const runtimeLog = (directory: string): string => join(directory, 'runtime.log');

/** The host could not launch an exec, for a reason that does not depend on the container. */
export class LaunchError extends AppError {
  constructor(cause: unknown) {
    const { code, message } = toAppError(cause);
    super(code, message, cause);
  }
}

/** Starts the process under its own conmon. The streams are connected first, so that no output is lost. */
export async function runExec(context: Context, session: ExecSession): Promise<ProcessStreams> {
  session.claim();
  prepareCgroupMove();
  const directory = execDirectory(context, session);
  let spec: string | undefined;
  try {
    spec = specText(processOf(context, session));
    // Use synchronous calls, because the run directory is in memory and the thread pool would only add latency.
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeFileSync(join(directory, 'process.json'), spec);
    const monitor = spawnExecMonitor(context, session, directory);
    const streams = await connectFirst(monitor, join(directory, 'attach'));
    monitor.start();
    context.events.emit(session.entry.container, `exec_start: ${session.config.command.join(' ')}`, {
      execID: session.id,
    });
    void follow(context, session, monitor.messages, directory);
    return streams;
  } catch (error) {
    session.end(126);
    await removeMonitorDirectory(directory);
    // Only the spec depends on the container's files. Its limits and its executable matter later, and then give an exit code.
    const isOfHost = spec !== undefined || hasErrorCode(error, 'EMFILE', 'ENFILE');
    throw isOfHost ? new LaunchError(error) : error;
  }
}

async function connectFirst(monitor: ExecMonitor, socketPath: string): Promise<ProcessStreams> {
  try {
    if ((await monitor.ready).trim() === '') throw new AppError('internal', 'conmon exited before the command started');
    return connectStreams(socketPath);
  } catch (error) {
    monitor.abandon();
    throw error;
  }
}

interface ExecMonitor {
  /** Resolves to a line when the attach socket is ready, or to an empty string if conmon failed. */
  readonly ready: Promise<string>;
  start(): void;
  /** Closes the start pipe, which makes conmon exit. */
  abandon(): void;
  /** conmon's messages: the PID, then the exit code. */
  readonly messages: AsyncIterable<Buffer>;
}

function spawnExecMonitor(context: Context, session: ExecSession, directory: string): ExecMonitor {
  const [sync, start, attach] = [createPipe(), createPipe(), createPipe()];
  const { config, entry } = session;
  const launch = {
    id: entry.id,
    bundle: directory,
    tty: config.tty === true,
    stdin: config.openStdin === true || config.attachStdin === true,
    keepStdinOpen: config.tty === true,
  };
  const own = ['--exec', '--exec-attach', '--exec-process-spec', join(directory, 'process.json'), '--log-path', 'none'];
  own.push('--exit-dir', directory, '--runtime-arg', `--log=${runtimeLog(directory)}`);
  const messages = streamOf(sync.read, 'read');
  const ready = firstLine(attach.read);
  try {
    spawnProcess(context.tools.conmon, [...commonArgs(context.tools, launch), ...own], {
      newSession: true,
      cwd: directory,
      env: environment({ _OCI_SYNCPIPE: '3', _OCI_STARTPIPE: '4', _OCI_ATTACHPIPE: '5' }),
      descriptors: { 3: sync.write, 4: start.read, 5: attach.write },
      // Set the container's OOM score here, because `crun exec` sets none and the command would inherit the agent's.
      oomScoreAdj: session.entry.container.config.oomScoreAdj ?? 0,
    });
    // conmon waits on the start pipe twice: before it does anything, and before it runs the command. This write ends the first wait.
    writeSync(start.write, 'x');
  } finally {
    for (const descriptor of [sync.write, start.read, attach.write]) closeSync(descriptor);
  }
  return {
    ready,
    messages,
    start: () => {
      writeSync(start.write, 'x');
      closeSync(start.write);
    },
    abandon: () => {
      closeSync(start.write);
      messages.destroy();
    },
  };
}

async function follow(
  context: Context,
  session: ExecSession,
  messages: AsyncIterable<Buffer>,
  directory: string,
): Promise<void> {
  let text = '';
  let exitCode: number | undefined;
  let failure = '';
  let first = true;
  try {
    for await (const chunk of messages) {
      const lines = (text + chunk.toString('utf8')).split('\n');
      text = lines.pop() ?? '';
      for (const line of lines) {
        const { data, message } = parseMessage(line);
        if (first && data > 0) session.running(data);
        else if (data >= 0) exitCode = data;
        else [exitCode, failure] = [failureCode(data, message), runtimeMessage(message)];
        first = false;
      }
    }
  } catch (error) {
    context.log.warn({ id: session.entry.id, error }, 'failed to wait for the conmon process of an exec');
  }
  if (session.snapshot.pid === 0 && failure === '') {
    // Read the error from the OCI runtime's log, because conmon 2.2 exits without a message when the runtime cannot start the command.
    failure = runtimeMessage(await readFile(runtimeLog(directory), 'utf8').catch(() => ''));
    if (failure !== '') exitCode = failureCode(-1, failure);
  }
  exitCode ??= (await exitCodeInFile(context, session, directory)) ?? 255;
  session.end(exitCode, failure);
  context.events.emit(session.entry.container, 'exec_die', { execID: session.id, exitCode: String(exitCode) });
  await removeMonitorDirectory(directory).catch(() => undefined);
}

/**
 * Waits for an exec's conmon to end, and reads the exit code from its exit file. conmon 2.0.25 closes its pipe before it reports the exit
 * code, but still writes that file.
 */
async function exitCodeInFile(
  context: Context,
  { entry }: ExecSession,
  directory: string,
): Promise<number | undefined> {
  await monitorEnd(context, entry.id, directory);
  return readExitCode(directory, entry.id);
}

/** The exit code for a command that the OCI runtime could not start. */
function failureCode(data: number, message: string): number {
  return shellExitCode(runtimeMessage(message)) ?? (data < -1 ? -data : 126);
}

function processOf(context: Context, { config, entry, marker }: ExecSession): OciProcess {
  const container = entry.container.config;
  const root = `/proc/${entry.container.pid}/root`;
  const user = config.user === undefined || config.user === '' ? (container.user ?? '') : config.user;
  const merged: ContainerConfig = {
    ...container,
    tty: config.tty === true,
    env: [...(container.env ?? []), ...(config.env ?? []), ...(config.isKillable === true ? [marker] : [])],
    workingDir: config.workingDir || container.workingDir || '/',
    ...(config.privileged === true ? { security: { ...container.security, privileged: true } } : {}),
  };
  return buildProcess(withSecretEnv(context.paths.bundle(entry.id), merged), {
    args: config.command,
    user: userIn(root, user, container.groups),
    hostname: hostnameOf(context, entry),
    capabilities: ownCapabilities(),
    appArmorProfile: entry.container.appArmorProfile ?? container.security?.apparmor ?? '',
  });
}
