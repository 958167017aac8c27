import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { Clock } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { returnFreeMemory } from '../../host/index.ts';
import { fromFailure } from './protocol.ts';
import type { Command, JobName, Jobs, Report } from './protocol.ts';

const threadsMax = Math.min(4, availableParallelism());
/** A thread uses memory, so it exits after being idle for this long. */
const idleMsMax = 10_000;

interface Task {
  readonly resolve: (result: Jobs[JobName]['result']) => void;
  readonly reject: (error: unknown) => void;
  readonly onProgress: ((bytes: number) => void) | undefined;
}

interface Helper {
  readonly worker: Worker;
  readonly tasks: Map<number, Task>;
  /** The process must not exit while a thread loads: terminating it inside a native call would crash the process. */
  ready: boolean;
  cancelIdleTimer?: () => void;
}

export interface RunOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: (bytes: number) => void;
}

/**
 * Threads that download, hash, unpack and pack, so that the agent's own thread never waits for a disk. Started when needed. A
 * thread runs several jobs at once, because a download mostly waits.
 */
export class WorkerPool {
  readonly #helpers: Helper[] = [];
  readonly #clock: Clock;
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Rejects with an `AppError` as the job threw it, or with the signal's reason. */
  async run<Name extends JobName>(
    name: Name,
    input: Jobs[Name]['input'],
    options: RunOptions = {},
  ): Promise<Jobs[Name]['result']> {
    const { signal, onProgress } = options;
    signal?.throwIfAborted();
    const helper = this.#pick();
    const id = ++this.#lastId;
    const send = (command: Command): void => helper.worker.postMessage(command);
    const abort = (): void => send({ kind: 'abort', id });
    signal?.addEventListener('abort', abort, { once: true });
    try {
      return await new Promise((resolve, reject) => {
        helper.tasks.set(id, { resolve: resolve as Task['resolve'], reject, onProgress });
        send({ kind: 'start', id, name, input });
      });
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener('abort', abort);
      helper.tasks.delete(id);
      this.#rest(helper);
    }
  }

  /** Starts threads before the first job, while the caller still waits for something else. */
  warmUp(): void {
    while (this.#helpers.length < threadsMax) this.#start();
  }

  /** Stops running jobs and resolves when all threads have ended. */
  async close(): Promise<void> {
    const helpers = this.#helpers.splice(0);
    for (const { worker, tasks } of helpers) {
      worker.ref();
      for (const id of tasks.keys()) worker.postMessage({ kind: 'abort', id } satisfies Command);
    }
    await Promise.all(helpers.map((helper) => end(helper)));
  }

  #pick(): Helper {
    const idle = this.#helpers.find(({ tasks }) => tasks.size === 0);
    const helper = idle ?? (this.#helpers.length < threadsMax ? this.#start() : this.#leastBusy());
    helper.cancelIdleTimer?.();
    helper.worker.ref();
    return helper;
  }

  #leastBusy(): Helper {
    return this.#helpers.reduce((best, helper) => (helper.tasks.size < best.tasks.size ? helper : best));
  }

  #start(): Helper {
    const entry = import.meta.url.endsWith('.ts') ? './thread.ts' : './image-thread.js';
    // Node would warn about descriptors that our own system calls opened.
    const worker = new Worker(new URL(entry, import.meta.url), { trackUnmanagedFds: false });
    const helper: Helper = { worker, tasks: new Map(), ready: false };
    worker.on('message', (report: Report) => {
      if (report.kind !== 'ready') return receive(helper, report);
      helper.ready = true;
      this.#rest(helper);
    });
    worker.on('error', (error) => this.#lose(helper, error));
    worker.on('exit', () => this.#lose(helper, new AppError('internal', 'a worker thread exited unexpectedly')));
    this.#helpers.push(helper);
    return helper;
  }

  #rest(helper: Helper): void {
    if (helper.tasks.size > 0 || !helper.ready || !this.#helpers.includes(helper)) return;
    helper.worker.unref();
    helper.cancelIdleTimer?.();
    helper.cancelIdleTimer = this.#clock.after(idleMsMax, () => {
      this.#forget(helper);
      void end(helper);
    });
  }

  #lose(helper: Helper, error: unknown): void {
    this.#forget(helper);
    helper.cancelIdleTimer?.();
    for (const task of helper.tasks.values()) task.reject(error);
  }

  #forget(helper: Helper): void {
    const index = this.#helpers.indexOf(helper);
    if (index >= 0) this.#helpers.splice(index, 1);
  }
}

/** Asks a thread to exit and waits for it. `terminate` is quicker, but crashes the process if the thread is inside a native call. */
async function end({ worker, cancelIdleTimer }: Helper): Promise<void> {
  cancelIdleTimer?.();
  const exited = new Promise((resolve) => worker.once('exit', resolve));
  worker.postMessage({ kind: 'end' } satisfies Command);
  await exited;
  returnFreeMemory();
}

function receive(helper: Helper, report: Exclude<Report, { kind: 'ready' }>): void {
  const task = helper.tasks.get(report.id);
  if (report.kind === 'progress') task?.onProgress?.(report.bytes);
  else if (report.kind === 'done') task?.resolve(report.result);
  else task?.reject(fromFailure(report.failure));
}
