import type { Log } from '../../proto/base/index.ts';
import type { LogRecordInput } from '../../proto/gen/tallship/v1/LogRecord.ts';
import type { Task } from '../../proto/model/index.ts';
import { encode } from '../../proto/rpc/index.ts';
import type { Runtime } from '../runtime/index.ts';

export interface LogShipperPorts {
  readonly runtime: Pick<Runtime, 'logs'>;
  readonly nodeId: string;
  /** False while the bus is away: the records stay in the agent's own copy and are not sent later. */
  readonly publish: (subject: string, data: Uint8Array) => boolean;
  readonly log: Log;
}

const batchRecordsMax = 500;
const batchBytesMax = 256 * 1024;
/** Lines of a burst travel together; nobody waits longer for a line than this. */
const batchDelayMs = 50;

/**
 * Sends what tasks write to the bus, where it outlives container and node. One follower per running task; it ends with the task's
 * container, and is cancelled before the container is removed.
 */
export class LogShipper {
  readonly #ports: LogShipperPorts;
  readonly #followers = new Map<string, { readonly abort: AbortController; readonly done: Promise<void> }>();

  constructor(ports: LogShipperPorts) {
    this.#ports = ports;
  }

  /** `since` (RFC 3339) leaves out what an agent before has sent already; all when absent. */
  follow(task: Task, since?: string): void {
    if (this.#followers.has(task.id) || task.status.containerId === '') return;
    const abort = new AbortController();
    const done = this.#ship(task, abort.signal, since)
      .catch((error: unknown) => {
        if (!abort.signal.aborted) this.#ports.log.warn({ err: error, task: task.id }, 'failed to forward task logs');
      })
      .finally(() => this.#followers.delete(task.id));
    this.#followers.set(task.id, { abort, done });
  }

  /** Resolves when nothing reads the container's log any more. */
  async stop(taskId: string): Promise<void> {
    const follower = this.#followers.get(taskId);
    follower?.abort.abort();
    await follower?.done;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#followers.keys()].map((taskId) => this.stop(taskId)));
  }

  async #ship(task: Task, signal: AbortSignal, since?: string): Promise<void> {
    const { nodeId, runtime, publish } = this.#ports;
    const subject = `ts.log.${nodeId}.${task.serviceId}.${task.id}`;
    const common = { nodeId, serviceId: task.serviceId, taskId: task.id };
    let batch: LogRecordInput[] = [];
    let bytes = 0;
    let timer: NodeJS.Timeout | undefined;
    const flush = (): void => {
      clearTimeout(timer);
      timer = undefined;
      if (batch.length > 0) publish(subject, encode('LogBatch', { records: batch }));
      batch = [];
      bytes = 0;
    };
    try {
      for await (const { stream, time, data } of runtime.logs(task.status.containerId, {
        follow: true,
        signal,
        ...(since === undefined ? {} : { since }),
      })) {
        const line = data.at(-1) === 0x0a ? data.subarray(0, -1) : data;
        batch.push({ ...common, atMs: Date.parse(time), stream: stream === 'stderr' ? 2 : 1, line });
        bytes += line.length;
        if (batch.length >= batchRecordsMax || bytes >= batchBytesMax) flush();
        else timer ??= setTimeout(flush, batchDelayMs);
      }
    } finally {
      flush();
    }
  }
}
