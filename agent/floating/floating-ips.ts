import { Reconciler, sleep } from '../../proto/base/index.ts';
import type { FloatingGrants } from '../../proto/gen/tallship/v1/FloatingGrants.ts';
import type { FloatingRenewal } from '../../proto/gen/tallship/v1/FloatingRenewal.ts';
import { AddressHolder, type HolderOptions } from './address-holder.ts';

export interface FloatingIpsOptions extends HolderOptions {
  /** `host:port` of each. */
  readonly managers: () => readonly string[];
  readonly renew: (manager: string, renewal: FloatingRenewal, signal: AbortSignal) => Promise<FloatingGrants>;
}

interface Answer {
  readonly response: FloatingGrants;
  readonly sentMs: number;
}

const handoverMsMax = 3000;
const handoverPeriodMs = 100;
/** A manager that has yet to answer is asked again only after this, because it may be overloaded. */
const unansweredMs = 1500;

/** Renews this node's floating IP leases, and offers it as a holder. It is idle while the cluster has no floating IP. */
export class FloatingIps {
  readonly #options: FloatingIpsOptions;
  readonly #holders = new Map<string, AddressHolder>();
  readonly #renewals: Reconciler;
  #leader: string | undefined;
  #periodMs = 500;
  /** Set while stopping. */
  #handover: PromiseWithResolvers<void> | undefined;

  constructor(options: FloatingIpsOptions) {
    this.#options = options;
    this.#renewals = new Reconciler({
      reconcile: (signal) => this.#renew(signal),
      onError: (err) => options.log.warn({ err }, 'cannot update the floating IPs'),
      backoff: { firstMs: 100, maxMs: 500 },
      clock: options.clock,
    });
  }

  /** The cluster has a floating IP. */
  wake(): void {
    this.#renewals.markDirty();
  }

  /** First hands the addresses over, or gets leases that outlast a restart. */
  async stop(): Promise<void> {
    if (this.#holders.size > 0 && this.#leader !== undefined) {
      this.#handover = Promise.withResolvers();
      const cancel = this.#options.clock.after(handoverMsMax, this.#handover.resolve);
      this.wake();
      await this.#handover.promise;
      cancel();
    }
    await this.#renewals.stop();
    for (const holder of this.#holders.values()) await holder.stop();
  }

  /** The node has left the cluster. */
  async leave(): Promise<void> {
    await this.stop();
    for (const holder of this.#holders.values()) await holder.release();
  }

  async #renew(signal: AbortSignal): Promise<number | undefined> {
    const { response, sentMs } = await this.#askLeader(signal);
    for (const [address, holder] of this.#holders) {
      if (response.grants.some((one) => one.address === address && one.createdAtMs === holder.createdAtMs)) continue;
      await holder.stop();
      await holder.release();
      this.#holders.delete(address);
    }
    for (const grant of response.grants) {
      const holder = this.#holders.get(grant.address) ?? new AddressHolder(grant, this.#options, () => this.wake());
      this.#holders.set(grant.address, holder);
      await holder.apply(grant, sentMs);
    }
    this.#periodMs = response.periodMs;
    if (response.mayStop) this.#handover?.resolve();
    if (this.#holders.size === 0) return undefined;
    const periodMs = this.#handover === undefined ? this.#periodMs : handoverPeriodMs;
    return Math.max(0, sentMs + periodMs - this.#options.uptimeMs());
  }

  /**
   * A leader that has lost power answers nothing, and the session takes longer to notice than a lease lasts. So after a short wait
   * every manager is asked, again and again. Only the first answer is used: a later one could be older.
   */
  async #askLeader(stopped: AbortSignal): Promise<Answer> {
    const { managers, renew, uptimeMs, clock } = this.#options;
    const answered = new AbortController();
    const signal = AbortSignal.any([stopped, answered.signal]);
    let answer: Answer | undefined;
    const pendingSinceMs = new Map<string, number>();
    const ask = async (manager: string): Promise<void> => {
      if (uptimeMs() - (pendingSinceMs.get(manager) ?? -Infinity) < unansweredMs) return;
      const reports = [...this.#holders.values()].flatMap((holder) => holder.report() ?? []);
      const sentMs = uptimeMs();
      pendingSinceMs.set(manager, sentMs);
      const renewal = { reports, stopping: this.#handover !== undefined };
      const response = await renew(manager, renewal, signal).finally(() => pendingSinceMs.delete(manager));
      if (signal.aborted) return;
      answer = { response, sentMs };
      this.#leader = manager;
      answered.abort();
    };
    for (let targets = this.#leader === undefined ? managers() : [this.#leader]; ; targets = managers()) {
      for (const manager of targets) ask(manager).catch(() => undefined);
      await sleep(clock, this.#periodMs / 2, signal).catch(() => undefined);
      stopped.throwIfAborted();
      if (answer !== undefined) return answer;
    }
  }
}
