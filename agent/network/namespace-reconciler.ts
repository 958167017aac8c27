import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { Netlink, NetlinkNotifications, neighbourNotice, noticeGroup, parseLink } from '../host/index.ts';
import type { Message } from '../host/index.ts';
import { DebounceTimer, reconcileDelayMs } from './debounce-timer.ts';
import { readNamespace, takeSteps } from './kernel.ts';
import type { NetlinkSockets, Scope } from './kernel.ts';
import { OwnChanges } from './own-changes.ts';
import { planNamespace } from './plan.ts';
import type { NamespaceState, Step } from './plan.ts';
import { repairCounts } from './repairs.ts';

export interface ReconcilerOptions {
  /** For the log. */
  readonly name: string;
  /** Path of the namespace; empty for the host's own. */
  readonly path: string;
  readonly home: Netlink;
  readonly wireguardNamespace: () => string;
  readonly scope: Scope;
  /** What the namespace must hold now; asked anew for every plan. */
  readonly desired: () => NamespaceState;
  /** A container's port is gone from the kernel. */
  readonly restorePort: (device: string) => void;
  /** Sets right what stands in no table of the kernel (sysctls); called after each look at the kernel, for new devices lack it. */
  readonly settings?: () => void;
  readonly report: (message: string, details: object) => void;
}

const roundsMax = 4;
/** After a refusal the kernel is asked again, not sooner than this, until it agrees. */
const retryMs = 5000;
/** A full comparison takes time in proportion to the entries, so large namespaces get fewer of them. */
const delayPerEntryMs = { apart: 0.5, unasked: 5 };
const linkMessages = { first: 16, last: 19 };
const neighbourMessages = { first: 28, last: 29 };
const tables = [noticeGroup.link, noticeGroup.neighbour, noticeGroup.address4, noticeGroup.address6];
const routing = [noticeGroup.route4, noticeGroup.route6, noticeGroup.rule4, noticeGroup.rule6];
const settings = [noticeGroup.settings4, noticeGroup.settings6];

/**
 * Keeps one network namespace as it is desired: at each request it takes the steps from what it knows to be there; soon after the kernel
 * has reported a change that did not come from `change`, it reads everything again and repairs what differs.
 */
export class NamespaceReconciler implements Disposable {
  readonly #options: ReconcilerOptions;
  readonly #place: NetlinkSockets;
  readonly #notices: NetlinkNotifications;
  /** What the kernel holds as far as we know; undefined when it must be read. */
  #known: NamespaceState | undefined;
  /** The last state that needed no step, unless the agent has changed the namespace since. */
  #settled: NamespaceState | undefined;
  readonly #lock = new KeyedLock();
  #next: Promise<void> | undefined;
  #closed = false;
  readonly #own = new OwnChanges();
  #entries = 0;
  #lookedAt = -Infinity;
  readonly #alarm = new DebounceTimer(() => this.#look());

  constructor(options: ReconcilerOptions) {
    const path = options.path === '' ? undefined : options.path;
    this.#options = options;
    this.#notices = new NetlinkNotifications({
      namespacePath: path,
      groups: options.scope.ownsTable === undefined ? tables : [...tables, ...routing, ...settings],
      hear: (messages) => this.#hear(messages),
    });
    this.#place = { ...options, netlink: Netlink.open(path) };
  }

  get netlink(): Netlink {
    return this.#place.netlink;
  }

  get path(): string {
    return this.#place.path;
  }

  /** Settles when the kernel holds what was desired at the time of the call. Calls that come while one waits share its work. */
  ensure(): Promise<void> {
    this.#next ??= this.#lock.run('', async () => {
      this.#next = undefined;
      try {
        await this.#settle();
      } catch (error) {
        // The namespace was given up meanwhile: there is nothing left to keep.
        if (!this.#closed) throw error;
      }
    });
    return this.#next;
  }

  /** Takes the steps for one change of the desired state, without a comparison. Call it in the same tick as that change. */
  async change(steps: readonly Step[]): Promise<void> {
    if (steps.length === 0) return;
    // A comparison that is requested from now on must run after these steps.
    this.#next = undefined;
    const isDone = await this.#lock.run('', () => {
      this.#known = undefined;
      this.#own.expect(steps);
      return takeSteps(this.#place, steps).then(
        (errors) => errors.length === 0,
        () => false,
      );
    });
    if (!isDone) await this.ensure();
  }

  /**
   * Does work of one's own in this namespace, e.g. plugging in a container, with no plan being made meanwhile. The request for what it
   * creates must be in place when it ends.
   */
  alone<T>(work: (netlink: Netlink) => Promise<T>): Promise<T> {
    return this.#lock.run('', async () => {
      this.#known = this.#settled = undefined;
      return work(this.#place.netlink);
    });
  }

  /** What the kernel holds of ours, read now. */
  observe(): Promise<NamespaceState> {
    return this.#lock.run('', () => readNamespace(this.#place, this.#options.scope));
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#alarm[Symbol.dispose]();
    this.#notices[Symbol.dispose]();
    this.#place.netlink.close();
  }

  #hear(messages: readonly Message[] | undefined): void {
    if (messages !== undefined && !messages.some((message) => this.#concerns(message) && !this.#own.includes(message)))
      return;
    const apartMs = reconcileDelayMs.apart + this.#entries * delayPerEntryMs.apart;
    this.#alarm.within(Math.max(reconcileDelayMs.soon, this.#lookedAt + apartMs - performance.now()));
  }

  #look(): void {
    this.#known = undefined;
    this.ensure().catch((error: unknown) => this.#options.report('failed to reconcile a network namespace', { error }));
  }

  /** What the kernel learns by itself (neighbours, bridge entries) comes and goes all the time. */
  #concerns(message: Message): boolean {
    if (message.type >= linkMessages.first && message.type <= linkMessages.last)
      return this.#options.scope.ownsLink(parseLink(message).name);
    if (message.type >= neighbourMessages.first && message.type <= neighbourMessages.last)
      return neighbourNotice(message).permanent;
    return true;
  }

  async #settle(): Promise<void> {
    const lost = new Set<string>();
    this.#alarm.within(reconcileDelayMs.unasked + this.#entries * delayPerEntryMs.unasked);
    this.#own.clear();
    let agreed = false;
    for (let round = 0; round < roundsMax && !agreed && !this.#closed; round++) {
      const observed = this.#known ?? (await this.#read());
      const desired = this.#options.desired();
      const steps = planNamespace(desired, observed);
      for (const name of lostPorts(steps)) lost.add(name);
      const own = steps.filter((step) => step.do !== 'restore port');
      agreed = own.length === 0;
      if (!agreed && this.#hasDrifted(desired, observed)) repairCounts[this.path === '' ? 'host' : 'overlay']++;
      this.#settled = agreed ? observed : undefined;
      if (agreed) this.#known = observed;
      else await this.#take(own, desired);
    }
    if (!agreed) this.#alarm.within(retryMs);
    for (const name of lost) this.#options.restorePort(name);
  }

  /** Whether a difference is due to a change in the kernel, and not in the desired state. */
  #hasDrifted(desired: NamespaceState, observed: NamespaceState): boolean {
    const settled = this.#settled;
    return settled !== undefined && settled !== observed && planNamespace(desired, settled).length === 0;
  }

  async #read(): Promise<NamespaceState> {
    this.#lookedAt = performance.now();
    const observed = await readNamespace(this.#place, this.#options.scope);
    this.#entries = observed.neighbours.length + observed.tunnels.length;
    this.#options.settings?.();
    return observed;
  }

  /** After steps without a refusal and without a rebuilt link the kernel holds exactly what was desired; else it is read again. */
  async #take(steps: readonly Step[], desired: NamespaceState): Promise<void> {
    this.#known = undefined;
    const errors = await takeSteps(this.#place, steps);
    for (const error of errors) this.#options.report(error.message, { namespace: this.#options.name });
    const rebuilt = steps.some((step) => step.do === 'create link' || step.do === 'remove link');
    if (errors.length === 0 && !rebuilt) this.#known = desired;
  }
}

const lostPorts = (steps: readonly Step[]): string[] =>
  steps.flatMap((step) => (step.do === 'restore port' ? [step.name] : []));
