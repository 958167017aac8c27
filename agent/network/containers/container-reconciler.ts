import { Reconciler } from '../../../proto/base/index.ts';
import { Netlink, isLinkUp, multicastGroup, type Message } from '../../host/index.ts';
import { AddressAnnouncer } from './address-announcer.ts';
import { flushNeighbours } from './attach.ts';
import { Balancer, type BalancerOptions } from '../balancer/balancer.ts';
import { setContainerTimeouts } from '../balancer/conntrack-timeouts.ts';
import type { Context } from '../context.ts';
import { Ipv6Fallback } from '../ports/ipv6-fallback.ts';
import type { StateChange } from '../model.ts';
import { attempted, kernelChanges, startReconciler } from '../start-reconciler.ts';
import { addressesOf, type EndpointRecord, type SandboxRecord } from '../records.ts';

export interface ContainerReconcilerOptions extends Omit<BalancerOptions, 'namespace' | 'nameServer'> {
  /** The container's name server. If it is undefined, the namespace gets no nftables rules, and so tracks no connections. */
  readonly nameServer: BalancerOptions['nameServer'] | undefined;
  /** Restores the container's interfaces, addresses and routes. */
  readonly repair: () => Promise<void>;
  /** Fits the routes' MTUs to interfaces that the container has changed. */
  readonly followLinks: () => Promise<void>;
}

const groups = [
  multicastGroup.link,
  multicastGroup.address4,
  multicastGroup.address6,
  multicastGroup.route4,
  multicastGroup.route6,
];
const newLink = 16;
/** The netlink message types RTM_DELLINK, RTM_DELADDR and RTM_DELROUTE. */
const removals: readonly number[] = [17, 21, 25];

/** Reconciles the inside of a running container's namespace: load balancing, IPv6 relays, interfaces and routes. */
export class ContainerReconciler {
  readonly fallback: Ipv6Fallback;
  readonly announcer: AddressAnnouncer;
  readonly #context: Context;
  readonly #sandbox: SandboxRecord;
  readonly #balancer: Balancer | undefined;
  readonly #services: Reconciler;
  readonly #repairs: Reconciler;
  readonly #links: Reconciler | undefined;
  /** By network ID: addresses that have a new MAC address, while the container may have cached the old one. */
  readonly #movedAddresses = new Map<string, Set<string>>();
  #isStarting = true;

  constructor(shared: Context, sandbox: SandboxRecord, options: ContainerReconcilerOptions) {
    const { model, clock, lostPorts } = shared;
    const { containerId, containerName: container, ownMaster = false } = sandbox.request;
    const context: Context = { ...shared, report: (text, details) => shared.report(text, { container, ...details }) };
    const record = model.changes.sandbox.filter((change) => change.containerId === containerId);
    this.#context = context;
    this.#sandbox = sandbox;
    const { nameServer } = options;
    try {
      if (nameServer !== undefined) setContainerTimeouts(sandbox);
    } catch (error) {
      context.report('failed to set conntrack timeouts in a container', { error });
    }
    this.#balancer = nameServer && new Balancer(clock, { ...options, nameServer, namespace: sandbox.path });
    this.#services = startReconciler(context, 'failed to update service backends in a container', {
      inputs: [
        ...(this.#balancer ? [this.#balancer.drift] : []),
        record,
        model.changes.state.filter((change) => this.#receive(change)),
      ],
      reconcile: (signal) => this.#applyServices(signal),
    });
    this.fallback = new Ipv6Fallback(context, containerId, record);
    this.announcer = new AddressAnnouncer(context, sandbox);
    const matters = (messages: readonly Message[] | undefined): boolean => messages?.some(isLoss) ?? true;
    this.#repairs = new Reconciler({
      clock,
      inputs: [
        // Do not watch for kernel changes in a container with CAP_NET_ADMIN, which is allowed to remove its own addresses and routes.
        ...(ownMaster ? [] : [kernelChanges(clock, { namespacePath: sandbox.path, groups, matters })]),
        lostPorts.filter((name) => this.#endpoints().some(({ port }) => port === name)),
      ],
      reconcile: options.repair,
      onError: (error) => context.report('failed to repair a container network', { error }),
    });
    if (ownMaster)
      this.#links = new Reconciler({
        clock,
        inputs: [kernelChanges(clock, { namespacePath: sandbox.path, groups: [multicastGroup.link] })],
        reconcile: options.followLinks,
        onError: (error) => context.report('failed to update the MTU of a container', { error }),
      });
    // Check an adopted container once, because its network may have changed while the agent was down.
    if (!options.isNew && !ownMaster) this.#repairs.markDirty();
  }

  /**
   * Resolves when the load balancer rules are applied and the IPv6 relays have been attempted. A relay failure is not an error, because the
   * ports still work for IPv4 and for programs that listen on IPv6.
   */
  async applied(): Promise<void> {
    await Promise.all([this.#services.applied(), this.fallback.attempted()]);
  }

  stop(): void {
    void this.#services.stop();
    void this.#repairs.stop();
    void this.#links?.stop();
    this.fallback.stop();
    this.announcer.stop();
  }

  #endpoints(): readonly EndpointRecord[] {
    return this.#context.model.sandboxes.get(this.#sandbox.request.containerId)?.endpoints ?? [];
  }

  /** Records the moved addresses of a network state change, and returns whether the container is on that network. */
  #receive({ networkId, movedAddresses }: StateChange): boolean {
    if (!this.#endpoints().some(({ endpoint }) => endpoint.networkId === networkId)) return false;
    if (movedAddresses.size > 0)
      this.#movedAddresses.set(networkId, movedAddresses.union(this.#movedAddresses.get(networkId) ?? new Set()));
    return true;
  }

  async #applyServices(signal: AbortSignal): Promise<void> {
    const { model, overlays, report } = this.#context;
    const endpoints = this.#endpoints();
    const services = model.virtualServices(endpoints);
    const moved = new Map(this.#movedAddresses);
    this.#movedAddresses.clear();
    // Wait for the overlay update first, so that a new backend gets connections only once it is reachable. The first run skips the wait, so
    // that it does not delay the container's start.
    if (!this.#isStarting) await attempted(overlays.applied(endpoints.map(({ endpoint }) => endpoint.networkId)));
    this.#isStarting = false;
    for (const { endpoint } of endpoints) {
      const addresses = [...(moved.get(endpoint.networkId)?.difference(new Set(addressesOf(endpoint))) ?? [])];
      if (addresses.length === 0 || signal.aborted) continue;
      try {
        using netlink = Netlink.open(this.#sandbox.path);
        await flushNeighbours(netlink, endpoint.device, addresses);
      } catch (error) {
        report('failed to flush stale neighbour entries in a container', { error });
      }
    }
    if (!signal.aborted) await this.#balancer?.apply(services);
  }
}

const isLoss = (message: Message): boolean =>
  removals.includes(message.type) || (message.type === newLink && !isLinkUp(message));
