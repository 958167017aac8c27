import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { askLeader, type Answer } from '../../../proto/base/ask-leader.ts';
import { Reconciler } from '../../../proto/base/index.ts';
import type { Lease } from '../../../proto/gen/tallship/v1/Lease.ts';
import type { Client } from '../../../proto/rpc/index.ts';
import { readDeadline, uptimeMs, writeDeadline } from '../../runtime/index.ts';
import { forgetStandbys, StandbyRenewals, type StandbyRenewalOptions } from './standby-renewals.ts';

type Grantor = Pick<Client<'Dispatcher'>, 'renewLease'>;

export interface FenceOptions extends StandbyRenewalOptions {
  /** The directory for lease files. It must be empty after a reboot, because their deadlines refer to the uptime, which a reboot resets. */
  readonly runDirectory: string;
  /** Returns a client for the leader, or undefined while the agent has no session. */
  readonly leader: () => Grantor | undefined;
  /** Returns a client for each manager. These connections are separate from the session. */
  readonly managerClients: () => readonly Grantor[];
}

const requestTimeoutMs = 4000;
const renewalMsMax = 2000;
const renewalsPerLeaseMin = 5;
const retryMs = 500;
/**
 * With no more than this left on a lease, the agent asks all managers directly, because the lease could expire before the session finds a
 * new leader. A lease that standby nodes may renew is always that short, because a standby can fail together with the leader.
 */
const urgentMs = 7000;
const urgentRetryMs = 250;
/** How long a busy host may take to end a killed container and report its exit. */
const exitReportMsMax = 15_000;
/** The exit code of a process that SIGKILL has ended: 128 + 9. */
const killedExitCode = 137;

/**
 * Maintains the lease file of one fenced task, a task that may run only while its lease keeps being renewed. The watchdogs of the
 * task's containers read the file, and kill the containers when the lease expires.
 */
export class Fence {
  readonly leaseFile: string;
  readonly #taskId: string;
  readonly #options: FenceOptions;
  #renewals: Reconciler | undefined;
  #standbys: StandbyRenewals | undefined;
  /** When the lease was last renewed after its deadline. */
  #lateRenewalMs = -Infinity;

  constructor(taskId: string, options: FenceOptions) {
    this.leaseFile = join(options.runDirectory, 'leases', taskId);
    this.#taskId = taskId;
    this.#options = options;
  }

  /**
   * Whether a container exited because its lease expired. That includes a kill just before a late renewal, which can arrive between the
   * watchdog's kill and the report of the exit.
   */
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

  /** Starts renewing the task's lease, and resolves when the leader first grants it. */
  hold(onRefusal: (reason: string) => void): Promise<void> {
    const granted = Promise.withResolvers<void>();
    this.#standbys = new StandbyRenewals(this.leaseFile, this.#options);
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
    this.#standbys?.stop();
  }

  /** Stops renewing, and moves the deadline to now. */
  expire(): void {
    this.leave();
    writeDeadline(this.leaseFile, uptimeMs());
  }

  /** Stops renewing and deletes the lease file, because the task has ended and its containers must not start again. */
  release(): void {
    this.leave();
    rmSync(this.leaseFile, { force: true });
    forgetStandbys(this.leaseFile);
  }

  /** Renews the lease once, and returns its duration in milliseconds. */
  async #renew(signal: AbortSignal): Promise<number> {
    const { response, sentMs } = await this.#request(signal);
    const { durationMs, refusal, standbys } = response;
    signal.throwIfAborted();
    this.#standbys?.use(standbys);
    if (durationMs <= 0) throw new Error(refusal);
    if (this.#isExpired()) this.#lateRenewalMs = uptimeMs();
    // Count the lease from when the request was sent. The leader counts from a later moment, so a delayed response cannot stretch the
    // lease.
    writeDeadline(this.leaseFile, sentMs + durationMs);
    return durationMs;
  }

  async #request(stopped: AbortSignal): Promise<Answer<Grantor, Lease>> {
    const { managerClients: managers, clock } = this.#options;
    const leader = this.#options.leader();
    const standbySequence = this.#standbys?.sequence;
    const request = { taskId: this.#taskId, ...(standbySequence !== undefined && { standbySequence }) };
    const ask = (manager: Grantor, signal: AbortSignal): Promise<Lease> =>
      manager.renewLease(request, { timeoutMs: requestTimeoutMs, signal });
    const { remainingMs } = this;
    // Ask the managers directly only to renew a lease that is about to expire. The first lease must come through the session with the
    // leader, which a host with a copy of the node's disk does not get.
    if (remainingMs > 0 && remainingMs <= urgentMs)
      return askLeader({ likely: leader, managers, ask, retryMs: urgentRetryMs, uptimeMs, clock }, stopped);
    if (leader === undefined) throw new Error('not connected to the leader');
    const sentMs = uptimeMs();
    return { leader, sentMs, response: await ask(leader, stopped) };
  }
}
