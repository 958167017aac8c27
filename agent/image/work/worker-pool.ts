import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import type { Clock } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { returnFreeMemory } from '../../host/index.ts';
import { liftHeapGrowthLimit } from './heap-growth.ts';
import { fromFailure } from './protocol.ts';
import type { Command, JobName, Jobs, Report } from './protocol.ts';

const threadsMax = Math.min(4, availableParallelism());
/** How long a worker thread may be idle before it exits. It is below the eight seconds after which V8 compacts an idle heap. */
const idleMsMax = 5000;

interface Task {
  readonly resolve: (result: Jobs[JobName]['result']) => void;
  readonly reject: (error: unknown) => void;
  readonly onProgress: ((bytes: number) => void) | undefined;
}

interface Thread {
  readonly worker: Worker;
  readonly tasks: Map<number, Task>;
  /**
   * Whether the thread has finished loading. Until then it keeps the process alive, because terminating a thread inside a native call would
   * crash the process.
   */
  ready: boolean;
  cancelIdleTimer?: () => void;
}

export interface RunOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: (bytes: number) => void;
}

/**
 * A pool of worker threads that download, hash, unpack and pack, so that the agent's main thread never waits for a disk. Threads start on
 * demand. Each runs several jobs at once, because a download mostly waits for the network.
 */
export class WorkerPool {
  readonly #threads: Thread[] = [];
  readonly #clock: Clock;
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs a job in a worker thread. Rejects with the job's error as an `AppError`, or with the signal's reason. */
  async run<Name extends JobName>(
    name: Name,
    input: Jobs[Name]['input'],
    options: RunOptions = {},
  ): Promise<Jobs[Name]['result']> {
    const { signal, onProgress } = options;
    signal?.throwIfAborted();
    const thread = this.#pick();
    const id = ++this.#lastId;
    const send = (command: Command): void => thread.worker.postMessage(command);
    const abort = (): void => send({ kind: 'abort', id });
    signal?.addEventListener('abort', abort, { once: true });
    try {
      return await new Promise((resolve, reject) => {
        thread.tasks.set(id, { resolve: resolve as Task['resolve'], reject, onProgress });
        send({ kind: 'start', id, name, input });
      });
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener('abort', abort);
      thread.tasks.delete(id);
      this.#markIdle(thread);
    }
  }

  /** Starts the threads for `jobCount` jobs in advance, while the caller still waits for something else. */
  warmUp(jobCount: number): void {
    while (this.#threads.length < Math.min(jobCount, threadsMax)) this.#start();
  }

  /** Stops running jobs and resolves when all threads have ended. */
  async close(): Promise<void> {
    const threads = this.#threads.splice(0);
    for (const { worker, tasks } of threads) {
      worker.ref();
      for (const id of tasks.keys()) worker.postMessage({ kind: 'abort', id } satisfies Command);
    }
    await Promise.all(threads.map((thread) => end(thread)));
  }

  #pick(): Thread {
    const idle = this.#threads.find(({ tasks }) => tasks.size === 0);
    const thread = idle ?? (this.#threads.length < threadsMax ? this.#start() : this.#leastBusy());
    thread.cancelIdleTimer?.();
    thread.worker.ref();
    return thread;
  }

  #leastBusy(): Thread {
    return this.#threads.reduce((best, thread) => (thread.tasks.size < best.tasks.size ? thread : best));
  }

  #start(): Thread {
    const entry = import.meta.url.endsWith('.ts') ? './thread.ts' : './image-thread.js';
    // Turn off descriptor tracking, because Node would warn about descriptors that the agent's native system calls opened.
    const worker = new Worker(new URL(entry, import.meta.url), { trackUnmanagedFds: false });
    const loaded = new Promise((resolve) => worker.once('message', resolve).once('exit', resolve));
    const restoreLimit = liftHeapGrowthLimit();
    void loaded.then(restoreLimit);
    const thread: Thread = { worker, tasks: new Map(), ready: false };
    worker.on('message', (report: Report) => {
      if (report.kind !== 'ready') return receive(thread, report);
      thread.ready = true;
      this.#markIdle(thread);
    });
    worker.on('error', (error) => this.#fail(thread, error));
    worker.on('exit', () => this.#fail(thread, new AppError('internal', 'a worker thread exited unexpectedly')));
    this.#threads.push(thread);
    return thread;
  }

  #markIdle(thread: Thread): void {
    if (thread.tasks.size > 0 || !thread.ready || !this.#threads.includes(thread)) return;
    thread.worker.unref();
    thread.cancelIdleTimer?.();
    thread.cancelIdleTimer = this.#clock.after(idleMsMax, () => {
      this.#forget(thread);
      void end(thread);
    });
  }

  #fail(thread: Thread, error: unknown): void {
    this.#forget(thread);
    thread.cancelIdleTimer?.();
    for (const task of thread.tasks.values()) task.reject(error);
  }

  #forget(thread: Thread): void {
    const index = this.#threads.indexOf(thread);
    if (index >= 0) this.#threads.splice(index, 1);
  }
}

/** Asks a thread to exit and waits for it. `terminate` is quicker, but crashes the process if the thread is inside a native call. */
async function end({ worker, cancelIdleTimer }: Thread): Promise<void> {
  cancelIdleTimer?.();
  const exited = new Promise((resolve) => worker.once('exit', resolve));
  worker.postMessage({ kind: 'end' } satisfies Command);
  await exited;
  returnFreeMemory();
}

function receive(thread: Thread, report: Exclude<Report, { kind: 'ready' }>): void {
  const task = thread.tasks.get(report.id);
  if (report.kind === 'progress') task?.onProgress?.(report.bytes);
  else if (report.kind === 'done') task?.resolve(report.result);
  else task?.reject(fromFailure(report.failure));
}
