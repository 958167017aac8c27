import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { askLeader, type Answer } from '../../proto/base/ask-leader.ts';
import { Reconciler, type Clock } from '../../proto/base/index.ts';
import type { Lease } from '../../proto/gen/tallship/v1/Lease.ts';
import type { Client } from '../../proto/rpc/index.ts';
import { readDeadline, uptimeMs, writeDeadline } from '../runtime/index.ts';

type Grantor = Pick<Client<'Dispatcher'>, 'renewLease'>;

export interface FenceOptions {
  /** Empty after a reboot, which restarts the clock that deadlines refer to. */
  readonly runDirectory: string;
  /** Undefined while the agent has no session. */
  readonly leader: () => Grantor | undefined;
  /** A connection to each manager, apart from the session. */
  readonly managerClients: () => readonly Grantor[];
  readonly clock: Clock;
}

const requestTimeoutMs = 4000;
const renewalMsMax = 2000;
const renewalsPerLeaseMin = 5;
const retryMs = 500;
/** A lease with no more than this left could expire before the session has found a new leader. */
const urgentMs = 6000;
const urgentRetryMs = 250;
/** How long a busy host may take to end a killed container and report its exit. */
const exitReportMsMax = 15_000;
/** 128 + SIGKILL. */
const killedExitCode = 137;

/** Maintains the lease file of one fenced task, which the watchdogs of its containers read. */
export class Fence {
  readonly leaseFile: string;
  readonly #taskId: string;
  readonly #options: FenceOptions;
  #renewals: Reconciler | undefined;
  /** When the lease was last renewed after its deadline. */
  #lateRenewalMs = -Infinity;

  constructor(taskId: string, options: FenceOptions) {
    this.leaseFile = join(options.runDirectory, 'leases', taskId);
    this.#taskId = taskId;
    this.#options = options;
  }

  /** Whether the lease explains an exit that is reported now. A late renewal can arrive between the watchdog's kill and that report. */
  explains(exitCode: number): boolean {
    if (exitCode === killedExitCode && uptimeMs() < this.#lateRenewalMs + exitReportMsMax) return true;
    return exitCode !== 0 && this.#isExpired();
  }

  #isExpired(): boolean {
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
        const durationMs = await this.#renew(signal);
        granted.resolve();
        return Math.min(renewalMsMax, durationMs / renewalsPerLeaseMin);
      },
      onError: (error) => onRefusal(error instanceof Error ? error.message : String(error)),
      clock: this.#options.clock,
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

  /** Returns the duration of the lease. */
  async #renew(signal: AbortSignal): Promise<number> {
    const { response, sentMs } = await this.#request(signal);
    const { durationMs, refusal } = response;
    signal.throwIfAborted();
    if (durationMs <= 0) throw new Error(refusal);
    if (this.#isExpired()) this.#lateRenewalMs = uptimeMs();
    // The leader counts from a later moment, so a delayed response cannot stretch the lease.
    writeDeadline(this.leaseFile, sentMs + durationMs);
    return durationMs;
  }

  async #request(stopped: AbortSignal): Promise<Answer<Grantor, Lease>> {
    const { managerClients: managers, clock } = this.#options;
    const leader = this.#options.leader();
    const ask = (manager: Grantor, signal: AbortSignal): Promise<Lease> =>
      manager.renewLease({ taskId: this.#taskId }, { timeoutMs: requestTimeoutMs, signal });
    const { remainingMs } = this;
    // A first grant needs the session, which a host with a copy of the node's disk does not get.
    if (remainingMs > 0 && remainingMs <= urgentMs)
      return askLeader({ likely: leader, managers, ask, retryMs: urgentRetryMs, uptimeMs, clock }, stopped);
    if (leader === undefined) throw new Error('not connected to the leader');
    const sentMs = uptimeMs();
    return { leader, sentMs, response: await ask(leader, stopped) };
  }
}
