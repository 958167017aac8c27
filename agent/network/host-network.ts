import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Network } from '../../proto/gen/tallship/v1/Network.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { hasInactiveEncryption, inactiveEncryptionMessage } from '../../proto/model/encryption.ts';
import type { Observation } from '../../proto/model/index.ts';
import { Netlink, changeLink, deleteNamespace, hasIpv6, removeLink } from '../host/index.ts';
import type { Context } from './context.ts';
import { configureBridgePorts } from './endpoints.ts';
import { Firewall } from './firewall.ts';
import { Forwarding } from './forwarding.ts';
import { firewallState, hostState, ingressDevice, ownsHostLink, ownsTable } from './host-plan.ts';
import { HostPorts } from './host-ports.ts';
import { applyIncrement, planHostPeers, planOverlayPeers, selectPeers } from './increments.ts';
import type { PeerChange } from './increments.ts';
import { Ipv6Fallback } from './ipv6-fallback.ts';
import { NamespaceReconciler } from './namespace-reconciler.ts';
import { readLinks } from './kernel.ts';
import { NetworkModel } from './model.ts';
import { NetworkIndex } from './network-index.ts';
import { Networks } from './networks.ts';
import type { NetworkRequest } from './networks.ts';
import { observeHost } from './observe.ts';
import { Overlays } from './overlays.ts';
import { PathMonitor } from './path-monitor.ts';
import { EndpointAllocator } from './endpoint-allocator.ts';
import { flushNeighbours } from './attach.ts';
import type { AddressPool } from './pool.ts';
import { withoutPrefixLength, gatewayNetworkName, isBridge } from './records.ts';
import type { EndpointRecord, NetworkRecord } from './records.ts';
import type { ResolverSettings } from './resolver-files.ts';
import { Sandboxes } from './sandboxes.ts';
import { bridgeCallsIptables, raiseNeighbourLimits, tuneGatewayBridge } from './sysctl.ts';
import { Underlay } from './underlay.ts';
import { watchUplinks } from './uplinks.ts';
import type { Uplinks } from './uplinks.ts';
import type { Diagnostics } from './diagnostics/index.ts';
import type { PathHealth } from '../../proto/model/path-health.ts';
import type { AttachmentRequest, ContainerNetwork, Endpoint, NameServers, Sandbox, SandboxRequest } from './types.ts';
import { WireguardReconciler, wireguardNamespace } from './wireguard/reconciler.ts';

/** The part of a logger that the network uses; pino's fit. */
export interface NetworkLog {
  warn(details: object, message: string): void;
}

export interface NetworkOptions {
  /** Survives a reboot, e.g. `/var/lib/tallship/agent/network`. */
  readonly stateDirectory: string;
  /** In memory, e.g. `/run/tallship/network`: must not survive a reboot. */
  readonly runDirectory: string;
  readonly nameServers: NameServers;
  /**
   * Blocks from which networks of this host take their subnets, e.g. `{ base: '10.200.0.0/16', size: 24 }`; the usual
   * private ones when empty.
   */
  readonly addressPools?: readonly AddressPool[];
  /** For containers that set nothing else; what is empty here too is the host's. */
  readonly dns?: ResolverSettings;
  /** `ts-wg` when absent. Hosts that share /run need different names, because wireguard-go names its socket after it. */
  readonly wireguardDevice?: string;
  readonly log: NetworkLog;
}

/** A network of this host with who is in it, for `network inspect`. */
export interface NetworkInfo extends NetworkRecord {
  readonly containers: readonly { readonly id: string; readonly name: string; readonly endpoint: Endpoint }[];
}

/** All networks of this host: those of its own, and its share of the cluster's. */
export class HostNetwork implements ContainerNetwork {
  /** Awaited after a container's networks were set up, changed or torn down. It must not reject. */
  onSandboxChange: ((containerId: string) => Promise<void>) | undefined;
  readonly #context: Context;
  readonly #sandboxes: Sandboxes;
  readonly #underlay: Underlay;
  readonly #forwarding: Forwarding;
  readonly #fallback: Ipv6Fallback;
  #uplinkWatch: Disposable | undefined;
  readonly #log: NetworkLog;
  /** Cluster networks that the managers removed while a container was still in them. */
  readonly #doomed = new Set<string>();
  /** By network id: the MAC that each address had last, also while it is nobody's, for containers remember it. */
  readonly #owners = new Map<string, Map<string, string>>();
  /** As the ports of containers are treated now. */
  #bridgeCallsIptables: boolean | undefined;
  /** False until the kernel is known to match the node list, which increments build on. */
  #hasAppliedNodes = false;
  /** By network id: a removal must not overtake a change that is still being made. */
  readonly #lock = new KeyedLock();

  private constructor(options: NetworkOptions) {
    const report = (message: string, details: object): void => options.log.warn(details, message);
    const model = new NetworkModel(options);
    const home = Netlink.open();
    const namespaces = join(options.runDirectory, 'namespaces');
    const restorePort = (port: string): void => {
      this.#sandboxes.restorePort(port).catch((error: unknown) => report('failed to reattach a container', { error }));
    };
    const wireguard = new WireguardReconciler({ ...options, model, report });
    const shared = { home, restorePort, report, wireguardNamespace: (): string => wireguard.openNamespace() };
    const host = new NamespaceReconciler({
      name: 'host',
      path: '',
      ...shared,
      scope: { ownsLink: (name) => model.ownsLink(name), ownsTable },
      desired: () => hostState(model.host()),
      settings: () => this.#tuneHost(),
    });
    this.#log = options.log;
    this.#context = {
      model,
      home,
      host,
      namespaces,
      report,
      wireguard,
      networks: new Networks(model, home, options.addressPools),
      places: new EndpointAllocator(model),
      paths: new PathMonitor(model, wireguard),
      overlays: new Overlays({ ...shared, model, namespaces }),
      hostPorts: new HostPorts(),
      firewall: new Firewall({
        desired: () => ({ ...firewallState(model.host()), restricted: this.#forwarding.restricted() }),
        report,
      }),
      nameServers: options.nameServers,
      dns: options.dns ?? { servers: [], search: [], options: [] },
    };
    this.#sandboxes = new Sandboxes(this.#context);
    this.#underlay = new Underlay(this.#context);
    this.#forwarding = new Forwarding(options.runDirectory);
    this.#fallback = new Ipv6Fallback(this.#context);
  }

  /** Takes over what is there: running containers keep their connections. */
  static async open(options: NetworkOptions): Promise<HostNetwork> {
    const network = new HostNetwork(options);
    await network.#start();
    return network;
  }

  async #start(): Promise<void> {
    const { networks, firewall, model, report } = this.#context;
    this.#raiseNeighbourLimits();
    await this.#pinBridgeMacs();
    await networks.ensurePredefined();
    await this.#underlay.refresh();
    this.#removeStrayNamespaces();
    await this.#enableForwarding();
    await this.#reconcile();
    await this.#sandboxes.adopt();
    await Promise.all([firewall.ensure(), this.#fallback.syncAll()]);
    const follow = (): void => {
      this.#followUplinks().catch((error: unknown) => report('failed to apply a host network change', { error }));
    };
    this.#uplinkWatch = watchUplinks((name) => model.ownsLink(name), follow);
    await this.#followUplinks();
  }

  /** Earlier versions left the MAC to the kernel. Running containers have cached the current one, so it is kept. */
  async #pinBridgeMacs(): Promise<void> {
    const { model, home } = this.#context;
    const links = await readLinks(home);
    const inUse = new Set(links.map(({ masterIndex }) => masterIndex));
    for (const { name, index, mac } of links.filter((link) => inUse.has(link.index) && model.ownsLink(link.name))) {
      model.adoptedMacs.set(name, mac);
      await home.applyAll([changeLink(index, { mac }, name)], ['ENODEV']);
    }
  }

  async #followUplinks(): Promise<void> {
    if (await this.#underlay.refresh()) await this.#reconcile();
  }

  async #reconcile(): Promise<void> {
    const { model, host, overlays, firewall, paths } = this.#context;
    // First, so that nothing delays the removal of a peer.
    await this.#context.wireguard.ensure();
    await this.#avoidNodes(model.nodes);
    // The VXLAN source filter must be in place before the port opens.
    await firewall.ensure();
    await host.ensure();
    await Promise.all([...model.networks.values()].filter(isOverlay).map((network) => overlays.ensure(network)));
    if (model.nodes.length > 0) paths.measure();
  }

  async #avoidNodes(nodes: readonly NodeAddress[]): Promise<void> {
    const { networks, report } = this.#context;
    await networks
      .relocatePredefined(nodes)
      .catch((error: unknown) => report('a built-in bridge overlaps a host network', { error }));
  }

  get model(): Readonly<NetworkModel> {
    return this.#context.model;
  }

  get uplinks(): Uplinks {
    return this.#context.model.uplinks;
  }

  /** Replaces the previous listener. */
  onUplinksChange(listener: () => void): void {
    this.#underlay.onChange = listener;
  }

  /** The WireGuard key to publish in the node's description. */
  publicKey(): string {
    return this.#context.wireguard.keys.publicKey;
  }

  /** Replaces the previous listener. */
  onKeyChange(listener: () => void): void {
    this.#context.wireguard.keys.onChange = listener;
  }

  /** Leaves containers, devices and rules as they are: the next agent takes them over. */
  stop(): void {
    this.#uplinkWatch?.[Symbol.dispose]();
    this.#fallback[Symbol.dispose]();
    this.#context.nameServers.leave();
    this.#sandboxes.close();
    for (const containerId of this.#context.model.sandboxes.keys()) this.#context.hostPorts.release(containerId);
    this.#context.overlays.close();
    this.#context.wireguard[Symbol.dispose]();
    this.#context.paths[Symbol.dispose]();
    this.#context.host[Symbol.dispose]();
    this.#context.firewall[Symbol.dispose]();
    this.#context.home.close();
  }

  /** Takes everything off this host that the network ever made, networks of users included; then stops. */
  async destroy(): Promise<void> {
    const { model, overlays, host, firewall } = this.#context;
    await Promise.all([...model.sandboxes.keys()].map((id) => this.#sandboxes.tearDown(id)));
    model.nodes = [];
    model.published = [];
    await model.saveCluster();
    for (const network of Array.from(model.networks.values())) {
      if (isOverlay(network)) overlays.remove(network.id);
      await this.#dropNetwork(network);
    }
    await host.ensure();
    await firewall.remove();
    this.stop();
  }

  setUp(request: SandboxRequest): Promise<Sandbox> {
    return this.#withFallback(
      request.containerId,
      this.#underlay.whileAttaching(request.containerId, () => this.#sandboxes.setUp(request)),
    );
  }

  async tearDown(containerId: string): Promise<void> {
    await this.#withFallback(containerId, this.#sandboxes.tearDown(containerId));
    await this.#removeDoomed();
  }

  connect(containerId: string, attachment: AttachmentRequest): Promise<Endpoint> {
    return this.#withFallback(
      containerId,
      this.#underlay.whileAttaching(containerId, () => this.#sandboxes.connect(containerId, attachment)),
    );
  }

  async disconnect(containerId: string, network: string): Promise<void> {
    await this.#withFallback(containerId, this.#sandboxes.disconnect(containerId, network));
    await this.#removeDoomed();
  }

  rename(containerId: string, name: string): Promise<void> {
    return this.#sandboxes.rename(containerId, name);
  }

  sandbox(containerId: string): Sandbox | undefined {
    return this.#sandboxes.sandbox(containerId);
  }

  /**
   * Says that a container takes connections to the published ports of a service, or none any more. Settles when the host leads them so:
   * before others hear of the container, and before it is stopped.
   */
  serve(containerId: string, serviceId: string | undefined): Promise<void> {
    return this.#withFallback(
      containerId,
      this.#sandboxes.serve(containerId, serviceId, () => this.#fallback.sync(containerId)),
    );
  }

  async #withFallback<T>(containerId: string, change: Promise<T>): Promise<T> {
    const result = await change;
    await Promise.all([this.#fallback.sync(containerId), this.onSandboxChange?.(containerId)]);
    return result;
  }

  async createNetwork(requested: NetworkRequest): Promise<NetworkInfo> {
    const record = await this.#context.networks.create(requested);
    await this.#context.host.ensure();
    await this.#context.firewall.ensure();
    return this.#info(record);
  }

  /** Removes a network by name or id. One of the cluster that still has containers goes with the last of them. */
  removeNetwork(reference: string): Promise<void> {
    const id = this.#context.model.findNetwork(reference)?.id ?? reference;
    return this.#lock.run(id, () => this.#removeNow(id));
  }

  async #removeNow(reference: string): Promise<void> {
    const { networks, model, overlays, host, firewall } = this.#context;
    const known = model.findNetwork(reference);
    if (known?.scope === 'cluster' && networks.usersOf(known).length > 0) {
      this.#doomed.add(known.id);
      return;
    }
    if (known === undefined && this.#doomed.has(reference)) return;
    const network = networks.removable(reference);
    this.#doomed.delete(network.id);
    if (isOverlay(network)) overlays.remove(network.id);
    await this.#dropNetwork(network);
    await host.ensure();
    await firewall.ensure();
  }

  /** Ids of the networks that the managers have made. */
  clusterNetworks(): string[] {
    return [...this.#context.model.networks.values()].flatMap(({ id, scope }) => (scope === 'cluster' ? [id] : []));
  }

  listNetworks(): NetworkInfo[] {
    return [...this.#context.model.networks.values()].map((record) => this.#info(record));
  }

  /** By name, id, or the beginning of an id. */
  inspectNetwork(reference: string): NetworkInfo | undefined {
    const record = this.#context.model.findNetwork(reference);
    return record === undefined ? undefined : this.#info(record);
  }

  /** Which of the nodes this host is; without it the host is known by its tunnel end among its addresses. */
  async joinCluster(nodeId: string): Promise<void> {
    const { model } = this.#context;
    await this.#followUplinks();
    if (model.nodeId === nodeId) return;
    // A host that rejoins must not use the key of its former entry.
    this.#context.wireguard.keys.discard();
    model.nodeId = nodeId;
    if (model.nodes.length > 0) await this.applyNodes(model.nodes);
  }

  /** All nodes of the cluster with their places in the underlay; none when this host has left it. */
  async applyNodes(nodes: readonly NodeAddress[]): Promise<void> {
    const { model } = this.#context;
    const before = model.cluster();
    const nodeIds = model.setNodes(hasIpv6() ? nodes : nodes.map(withoutIpv6));
    const after = model.cluster();
    // An unchanged list is a retry, or the first of a session.
    const isIncrement =
      this.#hasAppliedNodes && nodeIds.length > 0 && after.self !== undefined && after.self === before.self;
    this.#hasAppliedNodes = false;
    await (isIncrement ? this.#applyPeers({ before, after, nodeIds }) : this.#applyAllNodes());
    this.#hasAppliedNodes = true;
  }

  async #applyPeers(change: PeerChange): Promise<void> {
    const { model, host, overlays, firewall, wireguard, paths } = this.#context;
    const nodes = selectPeers(change.after, change.nodeIds);
    const networks = [...model.networks.values()];
    await Promise.all([
      wireguard.ensure(),
      host.change(planHostPeers(change)),
      ...networks.flatMap(
        (network) => overlays.reconciler(network.id)?.change(planOverlayPeers(network, change)) ?? [],
      ),
      model.saveCluster({ nodeIds: change.nodeIds, nodes }),
      this.#avoidNodes(nodes).then(() => firewall.ensure()),
    ]);
    // A bridge may have moved out of a new node's way.
    if (networks.some((network) => model.networks.get(network.id) !== network)) await host.ensure();
    paths.measure();
  }

  async #applyAllNodes(): Promise<void> {
    const { model } = this.#context;
    await this.#underlay.refresh();
    await model.saveCluster();
    await this.#reconcile();
    if (model.nodes.length === 0) await this.#dropGateway();
  }

  /** One network of the cluster with its complete or incremental state. Settles when this host's kernel has it. */
  applyNetwork(network: Network, state: NetworkState): Promise<void> {
    return this.#lock.run(network.id, () => this.#applyNow(network, state));
  }

  async #applyNow(network: Network, state: NetworkState): Promise<void> {
    const { model, networks, overlays, host, firewall } = this.#context;
    const known = model.networks.get(network.id);
    if (state.incremental && !model.states.has(network.id))
      throw new AppError('failedPrecondition', `network ${network.spec.name} needs its complete state first`);
    const record = await networks.adopt(network);
    if (known === undefined && hasInactiveEncryption(network))
      this.#log.warn({}, inactiveEncryptionMessage(record.name));
    if (known !== undefined && known.encrypted !== record.encrypted) await this.#followUplinks();
    this.#doomed.delete(record.id);
    const index = model.states.get(network.id) ?? new NetworkIndex(network.id);
    const moved = this.#movedAddresses(network.id, [
      ...(state.incremental ? [] : index.endpoints.values()),
      ...state.endpoints,
    ]);
    const isIncrement = state.incremental && model.networks.get(network.id) === known;
    if (!isIncrement) index.apply(state);
    const steps = isIncrement ? applyIncrement(record, index, model.cluster(), state) : [];
    await Promise.all([model.saveState(index, state), overlays.reconciler(record.id)?.change(steps)]);
    if (record.encrypted) await this.#context.wireguard.ensure();
    if (!isIncrement) await (isOverlay(record) ? overlays.ensure(record) : host.ensure());
    await this.#forgetMoved(record, moved);
    await this.#sandboxes.balance(record.id);
    if (!isIncrement) await firewall.ensure();
  }

  /** Services whose ports every node answers on: complete each time. */
  async applyPublished(services: readonly PublishedService[]): Promise<void> {
    const { model, firewall } = this.#context;
    model.published = services;
    await model.saveCluster({ published: services });
    await this.#fallback.syncAll();
    await firewall.ensure();
  }

  /** What this host's kernel really has, with every difference to what it should have. */
  observe(): Promise<Observation> {
    return observeHost(this.#context, () => Promise.all([this.#lock.settled(), this.#sandboxes.settled()]));
  }

  /** The latest measurements of the data path to other nodes. */
  pathHealth(): readonly PathHealth[] {
    return this.#context.paths.health();
  }

  async diagnostics(): Promise<Diagnostics> {
    const module = await import('./diagnostics/index.ts');
    return new module.Diagnostics(this.#context, (sandbox) => this.#sandboxes.forwardTo(sandbox));
  }

  #info(record: NetworkRecord): NetworkInfo {
    const containers = [...this.#context.model.sandboxes.values()].flatMap(({ request, endpoints }) =>
      endpoints
        .filter(({ endpoint }) => endpoint.networkId === record.id)
        .map(({ endpoint }) => ({ id: request.containerId, name: request.containerName, endpoint })),
    );
    return { ...record, containers };
  }

  /** Outside of a cluster nobody needs the way out of overlay networks. */
  async #dropGateway(): Promise<void> {
    const { model, networks, host, firewall } = this.#context;
    const gateway = model.findNetwork(gatewayNetworkName);
    if (gateway === undefined || networks.usersOf(gateway).length > 0) return;
    await this.#dropNetwork(gateway);
    await host.ensure();
    await firewall.ensure();
  }

  /** A bridge with a name of the user's choice is known as ours only by its record, so it must go before that. */
  async #dropNetwork(network: NetworkRecord): Promise<void> {
    const { model, host } = this.#context;
    if (isBridge(network) && !ownsHostLink(network.device))
      await host.alone((netlink) => netlink.applyAll([removeLink(network.device)], ['ENODEV']));
    await model.forgetNetwork(network);
    this.#owners.delete(network.id);
    await this.#context.wireguard.ensure();
  }

  async #removeDoomed(): Promise<void> {
    for (const id of this.#doomed) {
      const network = this.#context.model.networks.get(id);
      if (network === undefined) this.#doomed.delete(id);
      else if (this.#context.networks.usersOf(network).length === 0) await this.removeNetwork(id);
    }
  }

  async #enableForwarding(): Promise<void> {
    await this.#forwarding
      .enable(() => this.#context.firewall.ensure())
      .catch((error: unknown) => this.#log.warn({ error }, 'failed to enable IP forwarding'));
  }

  #raiseNeighbourLimits(): void {
    try {
      raiseNeighbourLimits();
    } catch (error) {
      this.#log.warn({ error }, "failed to raise the neighbour table's limits; many containers may lose packets");
    }
  }

  #tuneHost(): void {
    this.#followBridgeFirewall();
    const bridges = [...this.#context.model.networks.values()].filter(isBridge);
    void this.#enableForwarding();
    try {
      for (const device of [ingressDevice, ...bridges.map((network) => network.device)]) tuneGatewayBridge(device);
    } catch (error) {
      this.#log.warn({ error }, 'failed to set bridge sysctls');
    }
  }

  /** Who has it turned off would else open ways between containers that may not talk. */
  #followBridgeFirewall(): void {
    const calls = bridgeCallsIptables();
    if (calls === this.#bridgeCallsIptables) return;
    this.#bridgeCallsIptables = calls;
    configureBridgePorts(this.#context).catch((error: unknown) =>
      this.#log.warn({ error }, 'failed to reconfigure bridge ports; container isolation may not be enforced'),
    );
  }

  /** A crash between making a namespace and writing it down leaves it behind. */
  #removeStrayNamespaces(): void {
    const { model, namespaces } = this.#context;
    const known = new Set([
      wireguardNamespace,
      ...model.sandboxes.keys(),
      ...[...model.networks.values()].filter(isOverlay).map(({ id }) => `overlay-${id}`),
    ]);
    for (const name of listDirectory(namespaces)) if (!known.has(name)) deleteNamespace(join(namespaces, name));
  }

  /** Those of the endpoints' addresses that had another MAC before. */
  #movedAddresses(networkId: string, endpoints: readonly NetworkEndpoint[]): string[] {
    const owners = this.#owners.get(networkId) ?? new Map<string, string>();
    this.#owners.set(networkId, owners);
    const moved = new Set<string>();
    for (const { ipv4, ipv6, mac } of endpoints)
      for (const address of [ipv4, ipv6].filter(Boolean)) {
        if ((owners.get(address) ?? mac) !== mac) moved.add(address);
        owners.set(address, mac);
      }
    return [...moved];
  }

  /** Containers remember for a while which MAC an address had; a new owner could not be reached. */
  async #forgetMoved(network: NetworkRecord, addresses: readonly string[]): Promise<void> {
    if (addresses.length === 0) return;
    const here = [...this.#context.model.sandboxes.values()].flatMap(({ path, endpoints }) =>
      endpoints.filter(({ endpoint }) => endpoint.networkId === network.id).map((record) => ({ path, record })),
    );
    await Promise.all(here.map(({ path, record }) => this.#forgetOn(path, record, addresses)));
  }

  async #forgetOn(path: string, { endpoint }: EndpointRecord, addresses: readonly string[]): Promise<void> {
    const others = addresses.filter(
      (address) => address !== withoutPrefixLength(endpoint.ipv4) && address !== withoutPrefixLength(endpoint.ipv6),
    );
    await flushNeighbours(path, endpoint.device, others).catch((error: unknown) =>
      this.#log.warn({ error }, 'failed to flush stale neighbour entries in a container'),
    );
  }
}

/** Where the kernel has none, published ports are passed on by IPv4 alone. */
function withoutIpv6(node: NodeAddress): NodeAddress {
  return { ...node, network: { ...node.network, ingressIpv6: '' } };
}

const isOverlay = (network: NetworkRecord): boolean => network.driver === 'overlay';

function listDirectory(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}
