import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { Netlink, NetlinkNotifications, changedTable, deleteConntrackEntries, noticeGroup } from '../host/index.ts';
import type { Message } from '../host/index.ts';
import { DebounceTimer, reconcileDelayMs } from './debounce-timer.ts';
import { planBalancer, retiredBackends } from './balancer-plan.ts';
import type { VirtualService } from './balancer-plan.ts';
import { balancerRequests, balancerTable } from './balancer-rules.ts';
import { canonical } from './ip.ts';
import { repairCounts } from './repairs.ts';
import type { NameServerHandle } from './types.ts';

export interface BalancerOptions {
  /** Path of the container's network namespace. */
  readonly namespace: string;
  /** The namespace was just created, and has no rules. */
  readonly isNew?: boolean;
  readonly nameServer: NameServerHandle;
  /** Differs from container to container. */
  readonly turn: number;
  readonly report: (error: unknown) => void;
}

/**
 * Keeps the rules of one container's namespace: where its name server is, and which tasks stand behind virtual addresses. The kernel tells
 * of each transaction on our table; when there were more than we made, somebody else has been there, and everything is written anew.
 */
export class Balancer implements Disposable {
  readonly #options: BalancerOptions;
  readonly #notices: NetlinkNotifications;
  readonly #alarm = new DebounceTimer(() => void this.#lock.run('', () => this.#restore()).catch(this.#options.report));
  /** What the namespace holds; undefined when that is not known. */
  #applied: readonly VirtualService[] | undefined;
  #wanted: readonly VirtualService[] = [];
  readonly #lock = new KeyedLock();
  /** Transactions on our table: those of this object, and all that the kernel told of. */
  #made = 0;
  #heard = 0;
  /** The transaction that is being told of concerns our table. */
  #touched = false;
  #isNew: boolean;

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#isNew = options.isNew ?? false;
    this.#notices = new NetlinkNotifications({
      namespacePath: options.namespace,
      protocol: 'netfilter',
      groups: [noticeGroup.netfilter],
      hear: (messages) => this.#hear(messages),
    });
  }

  /** Calls run one after the other. What cannot be written now is tried again later, whatever the caller does. */
  apply(balances: readonly VirtualService[]): Promise<void> {
    return this.#lock.run('', () => this.#applyNow(balances));
  }

  [Symbol.dispose](): void {
    this.#alarm[Symbol.dispose]();
    this.#notices[Symbol.dispose]();
  }

  #hear(messages: readonly Message[] | undefined): void {
    if (messages === undefined) this.#heard = this.#made + 1;
    for (const message of messages ?? []) {
      const table = changedTable(message);
      if (table === undefined && this.#touched) this.#heard++;
      this.#touched = table !== undefined && (this.#touched || table === balancerTable);
    }
    if (this.#heard > this.#made) this.#alarm.within(reconcileDelayMs.soon);
  }

  async #restore(): Promise<void> {
    if (this.#heard <= this.#made) return;
    this.#made = this.#heard;
    this.#applied = undefined;
    await this.#applyNow(this.#wanted);
    repairCounts.balancer++;
  }

  async #applyNow(balances: readonly VirtualService[]): Promise<void> {
    this.#wanted = balances;
    try {
      await this.#write(balances);
    } catch (error) {
      this.#heard = this.#made + 1;
      this.#alarm.within(reconcileDelayMs.unasked);
      throw error;
    }
  }

  async #write(balances: readonly VirtualService[]): Promise<void> {
    const before = this.#applied;
    const { namespace, nameServer, turn } = this.#options;
    const steps = planBalancer(nameServer, before, balances);
    if (steps.length === 0) return;
    // After a failure nobody knows what is there: the next call writes everything.
    this.#applied = undefined;
    const requests = balancerRequests(steps, turn, this.#isNew);
    this.#isNew = false;
    using netlink = Netlink.open(namespace, 'netfilter');
    await netlink.transact(requests);
    this.#made++;
    this.#applied = balances;
    // Else datagrams of a running conversation would go on to the task that is gone.
    const gone = new Set(retiredBackends(before ?? [], balances).map(canonical));
    if (gone.size > 0) await deleteConntrackEntries(netlink, ({ answerer }) => gone.has(answerer));
  }
}
