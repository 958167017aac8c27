import { Reconciler, SerialQueue, type Input } from '../../../proto/base/index.ts';
import {
  Netlink,
  neighbourNotice,
  isFloatingAddress,
  multicastGroup,
  linkName,
  type KernelError,
  type Message,
} from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { readNamespace, applySteps, type NetlinkSockets, type Scope } from './kernel.ts';
import { OwnChanges } from './own-changes.ts';
import { planNamespace, type NamespaceState, type Step } from './plan.ts';
import { Timer, kernelChanges, tap, reconcileDelayMs } from '../start-reconciler.ts';
import { repairCounts } from './repair-counts.ts';

export interface NamespaceContext extends BaseContext {
  readonly wireguardNamespace: () => string;
  /** Awaited before the desired state is computed. */
  readonly beforePlan: () => Promise<void>;
  /** Awaited before a VXLAN interface is created. */
  readonly beforeVxlan: () => Promise<unknown>;
}

export interface NamespaceOptions {
  /** The namespace's name in log messages. */
  readonly name: string;
  /** The path of the network namespace, or empty for the host's. */
  readonly path: string;
  readonly scope: Scope;
  readonly desired: () => NamespaceState;
  /** Changes of the desired state that need a full comparison. */
  readonly inputs: readonly Input[];
  /**
   * Subscribes to changes of the desired state that can be applied incrementally. Each change passes its steps to `enqueue`, which returns
   * whether there are any steps.
   */
  readonly increments: (enqueue: (steps: readonly Step[]) => boolean) => readonly Input[];
  /** Called after each read of the kernel, to set the sysctls of new interfaces. */
  readonly onRead: () => void;
}

/**
 * Thrown when the kernel has rejected some steps. The steps are retried, but callers do not see the error, because one bad entry must not
 * stop every container.
 */
class RejectedSteps extends Error {}

const roundsMax = 4;
const unsettledRetryMs = 5000;
/**
 * The extra delay between full comparisons for each neighbour or FDB entry, after a notification and between audits. A comparison takes
 * time in proportion to the entries, so large namespaces are compared less often.
 */
const delayPerEntryMs = { notified: 0.5, audit: 5 };
/**
 * The extra delay after a read for each container that was attached or detached before that read, and its limit. Every attachment causes
 * notifications, so a burst of starts would otherwise read all the other containers' links for each start.
 */
const attachmentDelayMs = { each: 500, max: 2500 };
const linkMessages = { first: 16, last: 19 };
const neighbourMessages = { first: 28, last: 29 };
const tables = [multicastGroup.link, multicastGroup.neighbour, multicastGroup.address4, multicastGroup.address6];
const routing = [multicastGroup.route4, multicastGroup.route6, multicastGroup.rule4, multicastGroup.rule6];
const settings = [multicastGroup.settings4, multicastGroup.settings6];

/** Keeps one network namespace in its desired state, and repairs what others change in it. */
export class NamespaceReconciler {
  readonly path: string;
  readonly #context: NamespaceContext;
  readonly #options: NamespaceOptions;
  readonly #sockets: NetlinkSockets;
  readonly #reconciler: Reconciler;
  readonly #queue = new SerialQueue();
  readonly #ownChanges = new OwnChanges();
  readonly #auditTimer: Timer;
  /** The queued steps of incremental changes since the desired state was last computed. */
  #steps: (readonly Step[])[] = [];
  #needsComparison = true;
  /** The cached state of the kernel, or undefined if it must be read again. */
  #known: NamespaceState | undefined;
  /** Whether the kernel has reported a change, or an audit has become due, since the last read began. */
  #needsRead = true;
  /** The last observed state that matched the desired state. It is cleared when the agent changes the namespace. */
  #settled: NamespaceState | undefined;
  /** Whether a notification has already scheduled a read, so that further notifications need not be parsed. */
  #isReadScheduled = false;
  /** The calls of `exclusive` between the last two reads, and since the last read. */
  #attachments = { beforeRead: 0, sinceRead: 0 };
  #entries = 0;
  #readAtMs = -Infinity;

  constructor(context: NamespaceContext, options: NamespaceOptions) {
    const { clock, report, hostNetlink, wireguardNamespace } = context;
    const { path, scope, name } = options;
    this.path = path;
    this.#context = context;
    this.#options = options;
    this.#sockets = {
      path,
      hostNetlink,
      wireguardNamespace,
      netlink: Netlink.open(path || undefined),
      onFloodingUnsupported: (error) => giveUpFlooding(context, error),
    };
    this.#auditTimer = new Timer(clock);
    const notifications = kernelChanges(clock, {
      namespacePath: path || undefined,
      groups: scope.ownsTable === undefined ? tables : [...tables, ...routing, ...settings],
      matters: (messages) =>
        (this.#isReadScheduled ||=
          messages?.some((each) => this.#concerns(each) && !this.#ownChanges.includes(each)) ?? true),
      delayMs: () => this.#notificationDelayMs(),
    });
    this.#reconciler = new Reconciler({
      clock,
      inputs: [
        ...[tap(notifications, () => (this.#isReadScheduled = false)), this.#auditTimer].map((input) =>
          tap(input, () => (this.#needsRead = this.#needsComparison = true)),
        ),
        ...options.inputs.map((input) => tap(input, () => (this.#needsComparison = true))),
        ...options.increments((steps) => steps.length > 0 && this.#steps.push(steps) > 0),
      ],
      reconcile: (signal) => this.#queue.run(() => this.#reconcile(signal)),
      onError: (error) => report('failed to reconcile a network namespace', { namespace: name, error }),
    });
    this.#reconciler.markDirty();
  }

  async applied(): Promise<void> {
    await this.#reconciler.applied().catch((error: unknown) => {
      if (!(error instanceof RejectedSteps)) throw error;
    });
  }

  /**
   * Runs `work`, such as attaching a container, while the reconciler is held off. Whatever `work` creates must be in the desired state by
   * the time it ends, or the reconciler removes it.
   */
  exclusive<T>(work: (netlink: Netlink) => Promise<T>): Promise<T> {
    return this.#queue.run(() => {
      this.#known = this.#settled = undefined;
      this.#attachments.sinceRead++;
      return work(this.#sockets.netlink);
    });
  }

  /** Applies steps towards the desired state at once, without a comparison, and throws the first error. */
  async change(steps: readonly Step[]): Promise<void> {
    if (steps.length === 0) return;
    const [error] = await this.exclusive(() => applySteps(this.#sockets, steps));
    if (error !== undefined) throw error;
  }

  /** Reads the agent's part of the namespace. */
  observe(): Promise<NamespaceState> {
    return this.#queue.run(() => readNamespace(this.#sockets, this.#options.scope));
  }

  /**
   * Stops reconciling, and closes the socket after the work that is already queued. An overlay can be removed as soon as the last record
   * of an endpoint is gone, while the removal of that endpoint's port still waits in the queue.
   */
  stop(): void {
    void this.#reconciler.stop();
    void this.#queue.run(() => this.#sockets.netlink.close());
  }

  /**
   * How long to wait after a kernel notification, so that reads of the namespace are spaced out. `Math.abs` covers a wall clock that was
   * set back since the last read.
   */
  #notificationDelayMs(): number {
    const burstMs = Math.min(attachmentDelayMs.max, this.#attachments.beforeRead * attachmentDelayMs.each);
    const spacingMs = reconcileDelayMs.long + burstMs + this.#entries * delayPerEntryMs.notified;
    return Math.max(reconcileDelayMs.short, spacingMs - Math.abs(this.#context.clock.now() - this.#readAtMs));
  }

  /**
   * Whether a kernel notification may concern the agent's state. Learned neighbour and FDB entries and floating IP renewals are ignored,
   * because they change all the time.
   */
  #concerns(message: Message): boolean {
    if (message.type >= linkMessages.first && message.type <= linkMessages.last)
      return this.#options.scope.ownsLink(linkName(message));
    if (message.type >= neighbourMessages.first && message.type <= neighbourMessages.last)
      return neighbourNotice(message).permanent;
    return !isFloatingAddress(message);
  }

  async #reconcile(signal: AbortSignal): Promise<number | undefined> {
    try {
      if (!this.#needsComparison && (await this.#applyIncrements())) return undefined;
      if (await this.#compare(signal)) return undefined;
      this.#needsComparison = true;
      return unsettledRetryMs;
    } catch (error) {
      this.#needsComparison = true;
      // Ignore the error if the reconciler has been stopped, because the namespace may have been removed meanwhile.
      if (signal.aborted) return undefined;
      throw error;
    }
  }

  /** Applies the queued incremental steps, and returns false if any of them failed. */
  async #applyIncrements(): Promise<boolean> {
    const steps = this.#steps.splice(0).flat();
    if (steps.length === 0) return true;
    this.#known = undefined;
    this.#ownChanges.expect(steps);
    return (await applySteps(this.#sockets, steps).catch(() => undefined))?.length === 0;
  }

  /** Compares the kernel with the desired state and repairs the differences. Returns whether the kernel has reached the desired state. */
  async #compare(signal: AbortSignal): Promise<boolean> {
    await this.#context.beforePlan();
    this.#auditTimer.start(reconcileDelayMs.audit + this.#entries * delayPerEntryMs.audit);
    this.#ownChanges.clear();
    let errors: readonly Error[] = [];
    for (let round = 0; round < roundsMax; round++) {
      const observed = (this.#needsRead ? undefined : this.#known) ?? (await this.#read());
      signal.throwIfAborted();
      const desired = this.#options.desired();
      [this.#steps, this.#needsComparison] = [[], this.#needsRead];
      const planned = planNamespace(desired, observed);
      for (const step of planned) if (step.do === 'restore port') this.#context.lostPorts.notify(step.name);
      const steps = planned.filter((step) => step.do !== 'restore port');
      if (steps.length === 0) {
        this.#known = this.#settled = observed;
        return true;
      }
      if (this.#hasDrifted(desired, observed)) repairCounts[this.path === '' ? 'host' : 'overlay']++;
      errors = await this.#apply(steps, desired, signal);
    }
    if (errors[0] !== undefined) throw new RejectedSteps(errors[0].message);
    return false;
  }

  /** Whether a difference is due to a change in the kernel, and not in the desired state. */
  #hasDrifted(desired: NamespaceState, observed: NamespaceState): boolean {
    const settled = this.#settled;
    return settled !== undefined && settled !== observed && planNamespace(desired, settled).length === 0;
  }

  async #read(): Promise<NamespaceState> {
    [this.#known, this.#needsRead, this.#readAtMs] = [undefined, false, this.#context.clock.now()];
    this.#attachments = { beforeRead: this.#attachments.sinceRead, sinceRead: 0 };
    const observed = await readNamespace(this.#sockets, this.#options.scope);
    this.#entries = observed.neighbours.length + observed.tunnels.length;
    this.#options.onRead();
    return observed;
  }

  /**
   * Applies the steps and returns their errors. If no step failed and no link was created or removed, the kernel is known to have the
   * desired state and need not be read again.
   */
  async #apply(steps: readonly Step[], desired: NamespaceState, signal: AbortSignal): Promise<readonly Error[]> {
    this.#known = this.#settled = undefined;
    if (steps.some((step) => step.do === 'create link' && step.link.kind === 'vxlan'))
      await this.#context.beforeVxlan();
    signal.throwIfAborted();
    const errors = await applySteps(this.#sockets, steps);
    const changesLinks = steps.some((step) => step.do === 'create link' || step.do === 'remove link');
    if (errors.length === 0 && !changesLinks) this.#known = desired;
    return errors;
  }
}

/**
 * Takes the interface for multicast out of every overlay's desired state. A namespace that cannot reach that state would be compared
 * without pause.
 */
function giveUpFlooding({ model, report }: BaseContext, error: KernelError): void {
  if (model.cannotFlood) return;
  model.setUnderlay({ cannotFlood: true });
  report(
    'multicast and broadcast stay on this host, because its kernel lacks sch_tbf, sch_ingress or cls_bpf; install the module and restart tsagent',
    { error },
  );
}
