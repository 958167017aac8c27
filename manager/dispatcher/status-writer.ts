import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { TaskReport } from '../../proto/gen/tallship/v1/TaskReport.ts';
import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import type { Store } from '../store/index.ts';
import { acceptReport } from './report.ts';

interface Waiting {
  readonly nodeId: string;
  readonly taskId: string;
  readonly status: TaskStatus;
}

/** Writes what agents report, the newest status per task, as many in one transaction as came while the last one was on its way. */
export class StatusWriter {
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #waiting = new Map<string, Waiting>();
  readonly #running: Running;
  #wake: (() => void) | undefined;
  #isStopped = false;

  constructor({ store, clock, log }: { readonly store: Store; readonly clock: Clock; readonly log: Log }) {
    this.#store = store;
    this.#clock = clock;
    this.#running = follow({
      source: { next: () => this.#next(), return: () => this.#end() },
      clock,
      onError: (error) => log.warn({ err: error }, 'failed to store task statuses; retrying'),
      follower: { observe: () => undefined, work: () => this.#write() },
    });
  }

  add(nodeId: string, reports: readonly TaskReport[]): void {
    for (const { taskId, status } of reports) {
      // Another node's word about the same task is told apart by its key and refused when it is written.
      this.#waiting.set(`${nodeId} ${taskId}`, { nodeId, taskId, status });
    }
    this.#wake?.();
  }

  async stop(): Promise<void> {
    await this.#running.stop();
  }

  async #next(): Promise<IteratorResult<undefined, undefined>> {
    if (!this.#isStopped) await new Promise<void>((resolve) => (this.#wake = resolve));
    return { done: this.#isStopped, value: undefined };
  }

  #end(): Promise<IteratorResult<undefined, undefined>> {
    this.#isStopped = true;
    this.#wake?.();
    return Promise.resolve({ done: true, value: undefined });
  }

  async #write(): Promise<undefined> {
    const batch = [...this.#waiting];
    await this.#store.updateMany(batch, (tx, [, { nodeId, taskId, status }]) => {
      const accepted = acceptReport(tx.get('TASK', taskId), nodeId, status, this.#clock.now());
      if (accepted !== undefined) tx.patch('TASK', taskId, { status: accepted });
    });
    // A status that came in the meantime stays.
    for (const [key, waiting] of batch) if (this.#waiting.get(key) === waiting) this.#waiting.delete(key);
    return undefined;
  }
}
