import type { LeaseStandby } from '../../../proto/gen/tallship/v1/LeaseStandby.ts';

/** How an owner and its standby nodes reach each other without a manager. */
export interface RenewalPort {
  /** Answers other nodes' requests from now on. `renews` gets the ID of the node that asks. It may be called again. */
  serveRenewals(renews: (ownerId: string) => boolean): void;
  /** Resolves if that node has promised to respect a renewal of this node's leases, and otherwise rejects. */
  requestRenewal(standby: LeaseStandby, signal: AbortSignal): Promise<void>;
}
