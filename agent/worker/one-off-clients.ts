import { finished } from 'node:stream/promises';
import { promisify } from 'node:util';
import { untilAborted, type Clock } from '../../proto/base/index.ts';
import { compareTaskStates, isFinal, type Task } from '../../proto/model/index.ts';
import { keepaliveTimeoutMs, needsClient } from '../../proto/model/stacks/one-off.ts';
import type { Runtime } from '../runtime/index.ts';

interface Client {
  readonly attached: PromiseWithResolvers<void>;
  readonly cancelTimeout: () => void;
}

/**
 * Ends a command's input. A terminal cannot be closed, so it gets Ctrl-D, which ends a shell once that shell has finished its command.
 */
export async function endInput(runtime: Pick<Runtime, 'attach'>, { spec, status }: Task): Promise<void> {
  const streams = await runtime.attach(status.containerId);
  try {
    if (spec.container.tty) await promisify(streams.stdin.write.bind(streams.stdin, '\x04', 'utf8'))();
    else await finished(streams.stdin.end());
  } finally {
    streams.close();
  }
}

export interface OneOffTasks {
  find(taskId: string): Task | undefined;
  stop(task: Task): void;
  endInput(task: Task): void;
}

/**
 * Ties each task of `tsctl stack run` to the client that started it. The command starts only once the client has attached, so that no output
 * is lost. If the client goes away, a command that has started gets the end of its input and runs to its end, because it may be a migration.
 */
export class OneOffClients {
  readonly #clock: Clock;
  readonly #tasks: OneOffTasks;
  readonly #clients = new Map<string, Client>();

  constructor(clock: Clock, tasks: OneOffTasks) {
    this.#clock = clock;
    this.#tasks = tasks;
  }

  /** Resolves when the client has attached to the task's container. */
  async admit(task: Task, signal: AbortSignal): Promise<void> {
    if (needsClient(task)) await untilAborted(this.#renew(task.id).attached.promise, signal);
  }

  /** Starts the keepalive timeout for a task that the previous agent may have started. */
  adopt(task: Task): void {
    const { state } = task.status;
    if (needsClient(task) && compareTaskStates(state, 'TASK_READY') >= 0 && !isFinal(state)) this.#renew(task.id);
  }

  keepAlive(taskId: string): void {
    if (this.#clients.has(taskId)) this.#renew(taskId).attached.resolve();
  }

  close(): void {
    for (const { cancelTimeout } of this.#clients.values()) cancelTimeout();
    this.#clients.clear();
  }

  #expire(taskId: string): void {
    const task = this.#tasks.find(taskId);
    if (task?.status.state === 'RUNNING') {
      // Repeat after each timeout, because each Ctrl-D ends only one of several nested shells.
      this.#renew(taskId);
      return this.#tasks.endInput(task);
    }
    this.#clients.delete(taskId);
    if (task !== undefined) this.#tasks.stop(task);
  }

  #renew(taskId: string): Client {
    const known = this.#clients.get(taskId);
    known?.cancelTimeout();
    const cancelTimeout = this.#clock.after(keepaliveTimeoutMs, () => this.#expire(taskId));
    const client = { attached: known?.attached ?? Promise.withResolvers<void>(), cancelTimeout };
    this.#clients.set(taskId, client);
    return client;
  }
}
