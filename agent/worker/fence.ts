import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Reconciler, type Clock } from '../../proto/base/index.ts';
import type { Client } from '../../proto/rpc/index.ts';
import { readDeadline, uptimeMs, writeDeadline } from '../runtime/index.ts';

export interface FenceOptions {
  /** Empty after a reboot, which restarts the clock that deadlines refer to. */
  readonly runDirectory: string;
  /** Undefined while the agent has no session. */
  readonly leader: () => Pick<Client<'Dispatcher'>, 'renewLease'> | undefined;
  readonly clock: Clock;
}

const requestTimeoutMs = 4000;
const renewalMs = 2000;
const retryMs = 500;

/** Maintains the lease file of one fenced task, which the watchdogs of its containers read. */
export class Fence {
  readonly leaseFile: string;
  readonly #taskId: string;
  readonly #options: FenceOptions;
  #renewals: Reconciler | undefined;

  constructor(taskId: string, options: FenceOptions) {
    this.leaseFile = join(options.runDirectory, 'leases', taskId);
    this.#taskId = taskId;
    this.#options = options;
  }

  get hasExpired(): boolean {
    const deadlineMs = readDeadline(this.leaseFile);
    return deadlineMs > 0 && deadlineMs <= uptimeMs();
  }

  get remainingMs(): number {
    return readDeadline(this.leaseFile) - uptimeMs();
  }

  /** Starts renewing the lease, and resolves at the first grant. */
  hold(onRefusal: (reason: string) => void): Promise<void> {
    const granted = Promise.withResolvers<void>();
    this.#renewals = new Reconciler({
      reconcile: async (signal) => {
        await this.#renew(signal);
        granted.resolve();
      },
      onError: (error) => onRefusal(error instanceof Error ? error.message : String(error)),
      clock: this.#options.clock,
      periodMs: renewalMs,
      backoff: { firstMs: retryMs, maxMs: retryMs },
    });
    this.#renewals.markDirty();
    return granted.promise;
  }

  /** Stops renewing. The container runs on until the deadline, which the next agent can extend. */
  leave(): void {
    void this.#renewals?.stop();
  }

  /** The task has ended, and its containers must not start again. */
  release(): void {
    this.leave();
    rmSync(this.leaseFile, { force: true });
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const leader = this.#options.leader();
    if (leader === undefined) throw new Error('not connected to the leader');
    // The leader counts from a later moment, so a delayed response cannot stretch the lease.
    const sentMs = uptimeMs();
    const { durationMs, refusal } = await leader.renewLease({ taskId: this.#taskId }, { timeoutMs: requestTimeoutMs });
    signal.throwIfAborted();
    if (durationMs <= 0) throw new Error(refusal);
    writeDeadline(this.leaseFile, sentMs + durationMs);
  }
}
