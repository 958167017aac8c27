import { Reconciler, sleep, type Clock, type Log } from '../../proto/base/index.ts';
import { Pace } from '../../proto/base/pace.ts';
import type { TaskReport } from '../../proto/gen/tallship/v1/TaskReport.ts';
import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import { sinceVersion5, type Store } from '../store/index.ts';
import { acceptReport, blameSickHost } from './report.ts';

const retryDelayMs = 200;

interface Report {
  readonly nodeId: string;
  readonly taskId: string;
  readonly status: TaskStatus;
}

/** Stores the newest reported status of each task. Reports that arrive during one write are batched into the next. */
export class StatusWriter {
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #reports = new Map<string, Report>();
  readonly #reconciler: Reconciler;
  /** Limits the rate of writes, because each write wakes every manager and every node on the task's networks. */
  readonly #pace = new Pace(100);

  constructor({ store, clock, log }: { readonly store: Store; readonly clock: Clock; readonly log: Log }) {
    this.#store = store;
    this.#clock = clock;
    this.#reconciler = new Reconciler({
      reconcile: (signal) => this.#write(signal),
      clock,
      backoff: { firstMs: retryDelayMs, maxMs: retryDelayMs },
      onError: (error) => log.warn({ err: error }, 'failed to store task statuses; retrying'),
    });
  }

  add(nodeId: string, reports: readonly TaskReport[]): void {
    for (const { taskId, status } of reports) {
      // The key includes the node, so that another node's report, which will be refused, cannot displace this one.
      this.#reports.set(`${nodeId} ${taskId}`, { nodeId, taskId, status });
    }
    this.#reconciler.markDirty();
  }

  stop(): Promise<void> {
    return this.#reconciler.stop();
  }

  async #write(signal: AbortSignal): Promise<void> {
    if (this.#reports.size === 0) return;
    const nowMs = this.#clock.now();
    const dueMs = this.#pace.next(nowMs);
    if (dueMs > nowMs) await sleep(this.#clock, dueMs - nowMs, signal);
    const batch = [...this.#reports];
    await this.#store.updateMany(batch, (tx, [, { nodeId, taskId, status }]) => {
      const { obstacle, ...rest } = status;
      const report = { ...rest, ...(obstacle && sinceVersion5(tx.view, { obstacle })) };
      const task = tx.get('TASK', taskId);
      const blamed = task === undefined ? report : blameSickHost(task, report, tx.view);
      const accepted = acceptReport(task, nodeId, blamed, this.#clock.now());
      if (accepted !== undefined) tx.patch('TASK', taskId, { status: accepted });
    });
    // Remove only the reports that were written, and keep any that arrived during the write.
    for (const [key, report] of batch) if (this.#reports.get(key) === report) this.#reports.delete(key);
  }
}
