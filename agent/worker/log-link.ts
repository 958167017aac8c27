import { setTimeout as sleep } from 'node:timers/promises';
import { untilAborted, type Log } from '../../proto/base/index.ts';
import type { LogBatchInput } from '../../proto/gen/tallship/v1/LogBatch.ts';
import type { LogCursor } from '../../proto/gen/tallship/v1/LogCursor.ts';
import { connect, toAppError, type Client, type Credentials } from '../../proto/rpc/index.ts';

export interface LogLinkPorts {
  readonly credentials: () => Credentials;
  readonly log: Log;
}

interface Queued {
  readonly batch: LogBatchInput;
  readonly resolve: (cursor: LogCursor) => void;
}

/** A request can exceed this by one batch, and managers accept 4 MiB from a worker. */
const requestBytesMax = 1024 * 1024;
const requestBatchesMax = 200;
const recordOverheadBytes = 40;
/** After a request smaller than this the link pauses, so that a trickle of lines does not cost a call each. */
const backlogBytes = 32 * 1024;
const pauseMs = 25;
const retryDelayMs = { first: 200, max: 2000 } as const;
const probePeriodMs = 10_000;
const timeoutMs = 20_000;

/** Sends the batches of all tasks to one manager, one request at a time, and repeats each until it is acknowledged. */
export class LogLink {
  /** The manager predates the LogStore service. */
  isLegacy = false;
  readonly #address: string;
  readonly #ports: LogLinkPorts;
  readonly #queue = new Set<Queued>();
  #client: Client<'LogStore'> | undefined;
  #isSending = false;
  #failures = 0;
  #epoch: string | undefined;
  #sentMs = performance.now();
  #hasRestarted = false;

  constructor(address: string, ports: LogLinkPorts) {
    this.#address = address;
    this.#ports = ports;
  }

  /** Resolves with the end of the task's log on this manager. Rejects only when the signal aborts. */
  async append(batch: LogBatchInput, signal: AbortSignal): Promise<LogCursor> {
    signal.throwIfAborted();
    const { promise, resolve } = Promise.withResolvers<LogCursor>();
    const queued = { batch, resolve };
    this.#queue.add(queued);
    if (!this.#isSending) void this.#drain();
    return untilAborted(promise, signal).finally(() => this.#queue.delete(queued));
  }

  /**
   * Whether the manager's log store has restarted since the last call. It does not sync every write, so it may have lost lines that it
   * acknowledged. Call regularly: an idle link finds out with an empty request.
   */
  pollRestart(): boolean {
    const isIdle = !this.#isSending && performance.now() - this.#sentMs > probePeriodMs;
    if (isIdle && this.#epoch !== undefined) void this.#drain();
    const hasRestarted = this.#hasRestarted;
    this.#hasRestarted = false;
    return hasRestarted;
  }

  disconnect(): void {
    this.#client?.close();
    this.#client = undefined;
  }

  async #drain(): Promise<void> {
    this.#isSending = true;
    do await this.#send().catch((error: unknown) => this.#backOff(error));
    while (this.#queue.size > 0);
    this.#isSending = false;
  }

  async #send(): Promise<void> {
    const sent: Queued[] = [];
    let bytes = 0;
    for (const queued of this.#queue) {
      sent.push(queued);
      for (const { line = '' } of queued.batch.records ?? []) bytes += line.length + recordOverheadBytes;
      if (bytes >= requestBytesMax || sent.length >= requestBatchesMax) break;
    }
    this.#client ??= connect('LogStore', { address: this.#address, credentials: this.#ports.credentials() });
    const { cursors, epoch } = await this.#client.append({ batches: sent.map(({ batch }) => batch) }, { timeoutMs });
    this.#hasRestarted ||= epoch !== (this.#epoch ?? epoch);
    this.#epoch = epoch;
    this.#sentMs = performance.now();
    this.isLegacy = false;
    this.#failures = 0;
    for (const queued of sent) this.#queue.delete(queued);
    cursors.forEach((cursor, index) => sent[index]?.resolve(cursor));
    if (bytes < backlogBytes) await sleep(pauseMs);
  }

  async #backOff(error: unknown): Promise<void> {
    const { code, message } = toAppError(error);
    this.isLegacy ||= code === 'unsupported';
    if (this.#failures === 0 && !this.isLegacy) {
      this.#ports.log.warn({ manager: this.#address, reason: message }, 'cannot send task logs; retrying');
    }
    // The next connection picks up a renewed certificate.
    this.disconnect();
    await sleep(Math.min(retryDelayMs.first * 2 ** this.#failures++, retryDelayMs.max), undefined, { ref: false });
  }
}
