import { sleep, type Clock } from '../../../proto/base/index.ts';
import { expiryMsOf, standbyLeaseMs } from '../../../proto/model/cluster/outage.ts';
import { uptimeMs } from '../../runtime/index.ts';

/** A standby node's side of renewing leases: until when the tasks of each owner node may be running on its word. */
export class Promises {
  readonly #clock: Clock;
  /** Nothing is stored, so that a renewal does not wait for a disk. The previous agent may have renewed any lease until this one started. */
  readonly #startedMs = uptimeMs();
  /** The uptime of the last renewal, by the owner's ID. */
  readonly #renewedMs = new Map<string, number>();
  readonly #revocations = new Set<{ readonly ownerId: string }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Renews the leases of an owner node's tasks, unless they are being revoked. */
  renew(ownerId: string): boolean {
    if (this.#revocations.values().some((revocation) => revocation.ownerId === ownerId)) return false;
    this.#renewedMs.set(ownerId, uptimeMs());
    return true;
  }

  /**
   * Refuses an owner's renewals until its tasks must have been killed. The refusal need not last longer, because an owner does not renew an
   * expired lease with its standby nodes.
   */
  async revoke(ownerId: string, signal: AbortSignal): Promise<void> {
    const revocation = { ownerId };
    const endMs = (this.#renewedMs.get(ownerId) ?? this.#startedMs) + expiryMsOf(standbyLeaseMs);
    this.#revocations.add(revocation);
    try {
      while (uptimeMs() <= endMs) await sleep(this.#clock, endMs - uptimeMs() + 1, signal);
    } finally {
      this.#revocations.delete(revocation);
    }
  }
}
