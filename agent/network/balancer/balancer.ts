import type { Clock, Input } from '../../../proto/base/index.ts';
import { Netlink, deleteConntrackEntries } from '../../host/index.ts';
import { changeOf, planBalancer, staleAmong, type VirtualService } from './balancer-plan.ts';
import { balancerRequests, balancerTable } from './balancer-rules.ts';
import { OwnTable } from '../own-table.ts';
import { repairCounts } from '../namespaces/repair-counts.ts';
import type { NameServerHandle } from '../types.ts';

export interface BalancerOptions {
  /** Path of the container's network namespace. */
  readonly namespace: string;
  /** Whether the namespace was just created, and so has no rules yet. */
  readonly isNew: boolean;
  readonly nameServer: NameServerHandle;
  /**
   * The index of the backend at which round robin starts. It differs between containers, so that they do not all connect to the same task
   * first.
   */
  readonly offset: number;
}

/** Writes a container's nftables table, which redirects DNS to its name server and virtual IPs to tasks. */
export class Balancer {
  readonly drift: Input;
  readonly #options: BalancerOptions;
  readonly #table: OwnTable;
  /** The table's content; undefined when it is unknown. */
  #applied: readonly VirtualService[] | undefined;
  #isNew: boolean;

  constructor(clock: Clock, options: BalancerOptions) {
    this.#options = options;
    this.#isNew = options.isNew;
    this.#table = new OwnTable(clock, options.namespace, balancerTable);
    this.drift = this.#table.drift;
  }

  /** Updates the container's table to match `services`. Calls must not overlap. */
  async apply(services: readonly VirtualService[]): Promise<void> {
    if (this.#table.takeDrift()) {
      this.#applied = undefined;
      repairCounts.balancer++;
    }
    const before = this.#applied;
    const { namespace, nameServer, offset } = this.#options;
    const steps = planBalancer(nameServer, before, services);
    if (steps.length === 0) return;
    // Mark the table's content as unknown until the transaction succeeds, so that the next call rewrites the table after a failure.
    this.#applied = undefined;
    const isNew = this.#isNew;
    this.#isNew = false;
    using netlink = Netlink.open(namespace, 'netfilter');
    await netlink.transact(balancerRequests(steps, offset, isNew));
    this.#table.wrote();
    // A UDP flow keeps its first destination for as long as it sends, so delete the conntrack entries of those that lead nowhere.
    if (!isNew) {
      const isStale = before === undefined ? staleAmong(services) : changeOf(before)(services).isStale;
      if (isStale !== undefined) await deleteConntrackEntries(netlink, isStale);
    }
    this.#applied = services;
  }
}
