import { NetlinkNotifications, noticeGroup, parseLink } from '../host/index.ts';
import type { Message } from '../host/index.ts';
import { DebounceTimer, reconcileDelayMs } from './debounce-timer.ts';
import { Balancer } from './balancer.ts';
import type { BalancerOptions } from './balancer.ts';
import type { VirtualService } from './balancer-plan.ts';

export interface ContainerReconcilerOptions extends BalancerOptions {
  /** Called when the container may have lost a device, an address or a route; absent where it may take them away itself. */
  readonly onLoss?: () => Promise<void>;
}

const groups = [
  noticeGroup.link,
  noticeGroup.address4,
  noticeGroup.address6,
  noticeGroup.route4,
  noticeGroup.route6,
] as const;
const newLink = 16;
/** Of links, addresses and routes. */
const removals: readonly number[] = [17, 21, 25];

/** Keeps the inside of a running container's namespace: its rules, and by its owner's help its devices and routes. */
export class ContainerReconciler implements Disposable {
  readonly #balancer: Balancer;
  readonly #alarm: DebounceTimer;
  readonly #notices: NetlinkNotifications | undefined;

  constructor(options: ContainerReconcilerOptions) {
    const { namespace, onLoss, report } = options;
    this.#balancer = new Balancer(options);
    this.#alarm = new DebounceTimer(() => void onLoss?.().catch(report));
    if (onLoss === undefined) return;
    this.#notices = new NetlinkNotifications({
      namespacePath: namespace,
      groups,
      hear: (messages) => {
        if (messages === undefined || messages.some(isLoss)) this.#alarm.within(reconcileDelayMs.soon);
      },
    });
  }

  balance(balances: readonly VirtualService[]): Promise<void> {
    return this.#balancer.apply(balances);
  }

  [Symbol.dispose](): void {
    this.#alarm[Symbol.dispose]();
    this.#notices?.[Symbol.dispose]();
    this.#balancer[Symbol.dispose]();
  }
}

const isLoss = (message: Message): boolean =>
  removals.includes(message.type) || (message.type === newLink && !parseLink(message).up);
