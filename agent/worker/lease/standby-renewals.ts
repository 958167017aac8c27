import { rmSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { Reconciler, timeoutSignal, type Clock, type Log } from '../../../proto/base/index.ts';
import type { LeaseStandbys } from '../../../proto/gen/tallship/v1/LeaseStandbys.ts';
import { readJsonIfValid, replaceFileSync } from '../../host/index.ts';
import { readDeadline, uptimeMs, writeDeadline } from '../../runtime/index.ts';
import type { RenewalPort } from './renewal-port.ts';

export interface StandbyRenewalOptions {
  readonly renewalPort: Pick<RenewalPort, 'requestRenewal'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** The age of the last renewal from which the standby nodes are asked. The leader's renewals are at most two seconds apart. */
const overdueMs = 2500;
const requestTimeoutMs = 2000;
const retryMs = 250;

/** An owner node's side of renewing one task's lease with the standby nodes, whenever the leader's renewal is overdue. */
export class StandbyRenewals {
  readonly #leaseFile: string;
  /** Keeps the standby nodes for the next agent, which may start while there is no leader. */
  readonly #file: string;
  readonly #options: StandbyRenewalOptions;
  readonly #renewals: Reconciler;
  #standbys: LeaseStandbys | undefined;

  constructor(leaseFile: string, options: StandbyRenewalOptions) {
    this.#leaseFile = leaseFile;
    this.#file = fileOf(leaseFile);
    this.#options = options;
    this.#standbys = readJsonIfValid<LeaseStandbys>(this.#file);
    this.#renewals = new Reconciler({
      reconcile: (signal) => this.#renew(signal),
      onError: (err) => options.log.warn({ err }, 'neither the leader nor the standby nodes have renewed a lease'),
      clock: options.clock,
      backoff: { firstMs: retryMs, maxMs: retryMs },
    });
    this.#renewals.markDirty();
  }

  /** Tells the leader that no earlier set of standby nodes is in use any more. */
  get sequence(): number | undefined {
    return this.#standbys?.sequence;
  }

  /** Takes the standby nodes from the leader's latest response. The lease's deadline is read only once the caller has returned. */
  use(standbys: LeaseStandbys | undefined): void {
    if (!isDeepStrictEqual(standbys, this.#standbys)) {
      // Save them first, because the next agent must not return to a set that this one has reported as replaced.
      if (standbys === undefined) forgetStandbys(this.#leaseFile);
      else replaceFileSync(this.#file, JSON.stringify(standbys));
      this.#standbys = standbys;
    }
    if (standbys !== undefined) this.#renewals.markDirty();
  }

  stop(): void {
    void this.#renewals.stop();
  }

  /** Returns the time until the next renewal is due. */
  async #renew(stopped: AbortSignal): Promise<number | undefined> {
    const { renewalPort, clock } = this.#options;
    const standbys = this.#standbys;
    const sentMs = uptimeMs();
    const remainingMs = readDeadline(this.#leaseFile) - sentMs;
    if (standbys === undefined || standbys.nodes.length === 0 || remainingMs <= 0) return undefined;
    const dueInMs = remainingMs - (standbys.durationMs - overdueMs);
    if (dueInMs > 0) return dueInMs;
    const signal = AbortSignal.any([stopped, timeoutSignal(clock, requestTimeoutMs)]);
    await Promise.all(standbys.nodes.map((node) => renewalPort.requestRenewal(node, signal)));
    stopped.throwIfAborted();
    const deadlineMs = readDeadline(this.#leaseFile);
    // The leader may have given the volume away once the lease has expired, and no longer asks the nodes of a set that was replaced.
    if (deadlineMs > uptimeMs() && standbys === this.#standbys)
      writeDeadline(this.#leaseFile, Math.max(deadlineMs, sentMs + standbys.durationMs));
    return 0;
  }
}

export function forgetStandbys(leaseFile: string): void {
  rmSync(fileOf(leaseFile), { force: true });
}

function fileOf(leaseFile: string): string {
  return `${leaseFile}.standbys`;
}
