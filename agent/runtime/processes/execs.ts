import { AppError } from '../../../proto/rpc/error.ts';
import { settlesWithin } from '../../host/index.ts';
import { collectOutput } from './collect-output.ts';
import type { Context } from '../context.ts';
import { killExec } from './kill-exec.ts';
import { resizeTerminal } from './resize-terminal.ts';
import { ExecSession, execDirectory, runExec } from './exec.ts';
import type { ExecConfig, ProcessStreams, TerminalSize } from '../runtime-port.ts';
import type { ContainerEntry } from '../container-entry.ts';

/** How long a finished exec can be inspected. */
const keepMs = 5 * 60_000;

export interface CollectOptions {
  readonly timeoutMs?: number;
  readonly maxBytes?: number;
}

export type CollectedOutput = { exitCode: number; output: string };

/** The exec instances of all containers. */
export class Execs {
  readonly #context: Context;
  readonly #sessions = new Map<string, ExecSession>();
  /** When each ended session is forgotten, earliest first. */
  readonly #expiries = new Map<string, number>();

  constructor(context: Context) {
    this.#context = context;
  }

  create(entry: ContainerEntry, config: ExecConfig): ExecSession {
    const { status, name } = entry.container;
    if (status === 'paused')
      throw new AppError('conflict', `container ${name} is paused, unpause the container before exec`);
    if (status !== 'running') throw new AppError('conflict', `container ${entry.id} is not running`);
    if (config.command.length === 0) throw new AppError('invalid', 'No exec command specified');
    const session = new ExecSession(entry, config);
    this.#sessions.set(session.id, session);
    entry.change({ execIds: [...entry.container.execIds, session.id] });
    this.#context.events.emit(entry.container, `exec_create: ${config.command.join(' ')}`, { execID: session.id });
    void session.ended.then(() => this.#retire(session));
    return session;
  }

  #retire(session: ExecSession): void {
    const { entry } = session;
    entry.change({ execIds: entry.container.execIds.filter((id) => id !== session.id) });
    this.#expiries.set(session.id, this.#context.clock.now() + keepMs);
    this.#expire();
  }

  #expire(): void {
    for (const [id, atMs] of this.#expiries) {
      if (atMs > this.#context.clock.now()) return;
      this.#expiries.delete(id);
      this.#sessions.delete(id);
    }
  }

  get(id: string): ExecSession {
    this.#expire();
    const session = this.#sessions.get(id);
    if (session === undefined) throw new AppError('notFound', `No such exec instance: ${id}`);
    return session;
  }

  async start(id: string): Promise<ProcessStreams> {
    const session = this.get(id);
    // Wait if the container is briefly frozen for a copy of its files, because the OCI runtime refuses to enter a frozen cgroup.
    await session.entry.freeze.thawed;
    const { status } = session.entry.container;
    if (status !== 'running') throw new AppError('conflict', `container ${session.entry.id} is not running`);
    return runExec(this.#context, session);
  }

  /** Starts an exec without a client. Its output is read and discarded, because the command would block on a full pipe. */
  async startDetached(id: string): Promise<void> {
    const streams = await this.start(id);
    void collectOutput(streams, 0).finally(() => streams.close());
    const session = this.get(id);
    await session.begun;
    const { error } = session.snapshot;
    if (error !== '') throw new AppError('invalid', `OCI runtime exec failed: ${error}`);
  }

  kill(id: string): void {
    // A session that has expired ended long ago.
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    killExec(this.#context, session).catch((error: unknown) => {
      this.#context.log.warn({ id: session.entry.id, error }, 'failed to kill the processes of an exec');
    });
  }

  resize(id: string, size: TerminalSize): void {
    resizeTerminal(execDirectory(this.#context, this.get(id)), size);
  }

  async collect(
    entry: ContainerEntry,
    config: ExecConfig,
    { timeoutMs = -1, maxBytes }: CollectOptions = {},
  ): Promise<CollectedOutput> {
    await entry.freeze.thawed;
    const session = this.create(entry, { ...config, isKillable: timeoutMs >= 0 });
    const streams = await runExec(this.#context, session);
    streams.stdin.end();
    try {
      const chunks: Buffer[] = [];
      const output = collectOutput(streams, maxBytes, chunks);
      if (await settlesWithin(this.#context.clock, Promise.all([output, session.ended]), timeoutMs))
        return { exitCode: await session.ended, output: (await output) || session.snapshot.error };
      this.kill(session.id);
      // Report the output so far without waiting for its end, because a process in uninterruptible sleep keeps the pipe open.
      const printed = chunks.length === 0 ? '' : `: ${Buffer.concat(chunks).toString()}`;
      return { exitCode: -1, output: `exceeded timeout (${timeoutMs / 1000}s)${printed}` };
    } finally {
      streams.close();
    }
  }
}
