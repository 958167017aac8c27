import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Network } from '../../proto/gen/tallship/v1/Network.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { Notifier, type Clock, type Input, type Reconciler } from '../../proto/base/index.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Bandwidth } from '../../proto/model/network/bandwidth.ts';
import { hasInactiveEncryption, inactiveEncryptionMessage } from '../../proto/model/network/encryption.ts';
import type { Observation } from '../../proto/model/index.ts';
import { Netlink, changeLink, deleteNamespace, hasIpv6, removeLink } from '../host/index.ts';
import { shaperOf } from './bandwidth/shaper.ts';
import type { BaseContext } from './base-context.ts';
import { DeadConnections } from './connections/dead-connections.ts';
import type { Context } from './context.ts';
import { ListenerHistory } from './diagnostics/listener-history.ts';
import { detourDevice } from './detours/addressing.ts';
import { Detours } from './detours/detours.ts';
import { hasDetours } from './detours/plan.ts';
import { Transit, transitNamespace } from './detours/transit.ts';
import { ImportedPorts } from './ports/imported-ports.ts';
import { Firewall } from './firewall/firewall.ts';
import { uplinkPortOf } from './gateway/addresses.ts';
import { hostStateWithUplinks } from './gateway/gateway-plan.ts';
import { firewallState, ingressDevice, ownsHostLink, ownsTable } from './namespaces/host-plan.ts';
import { HostResolver } from './names/host-resolver.ts';
import { HostSettings } from './underlay/host-settings.ts';
import { planHostPeers } from './namespaces/increments.ts';
import { readLinks } from './namespaces/kernel.ts';
import { loadModel, type NetworkModel } from './model.ts';
import { NamespaceReconciler, type NamespaceContext } from './namespaces/namespace-reconciler.ts';
import { Networks, type NetworkRequest } from './networks.ts';
import { observeHost, observeKernel } from './diagnostics/observe.ts';
import { Overlays, overlayNamespaceOf } from './namespaces/overlays.ts';
import { PathMonitor } from './paths/path-monitor.ts';
import { Policies } from './policy/policies.ts';
import type { AddressPool } from './address-pool.ts';
import { attempted } from './start-reconciler.ts';
import { endpointsOf, isGatewayName, isBridge, isOverlay, isRouted, type NetworkRecord } from './records.ts';
import type { ResolverSettings } from './names/resolver-files.ts';
import { Sandboxes } from './containers/sandboxes.ts';
import { raiseNeighbourLimits } from './underlay/sysctl.ts';
import { watchUnderlay } from './underlay/underlay.ts';
import type { Uplinks } from './underlay/uplinks.ts';
import type { Diagnostics } from './diagnostics/index.ts';
import type { PathHealth } from '../../proto/model/network/path-health.ts';
import type { AttachmentRequest, ContainerNetwork, Endpoint, NameServers, Sandbox, SandboxRequest } from './types.ts';
import { WireguardReconciler, wireguardNamespace } from './wireguard/reconciler.ts';

/** The part of a pino logger that the network uses. */
export interface NetworkLog {
  warn(details: object, message: string): void;
}

export interface NetworkOptions {
  /** The directory for state that survives a reboot, e.g. `/var/lib/tallship/agent/network`. */
  readonly stateDirectory: string;
  /** An in-memory directory for state that must not survive a reboot, e.g. `/run/tallship/network`. */
  readonly runDirectory: string;
  readonly nameServers: NameServers;
  /** The ranges for local networks, e.g. `{ base: '10.200.0.0/16', size: 24 }`; the default private ranges when empty. */
  readonly addressPools?: readonly AddressPool[];
  /** The default DNS settings for containers. Where a list is empty, the host's setting is used. */
  readonly dns?: ResolverSettings;
  /**
   * The name of the WireGuard interface (default: `ts-wg`). Hosts that share /run need different names, because wireguard-go names its
   * socket after the interface.
   */
  readonly wireguardDevice?: string;
  readonly clock: Clock;
  readonly log: NetworkLog;
}

/** A network with its containers, for `network inspect`. */
export interface NetworkInfo extends NetworkRecord {
  readonly containers: readonly { readonly id: string; readonly name: string; readonly endpoint: Endpoint }[];
}

/** This host's local networks, and its part of the cluster's. Each method changes the model, and waits for the reconcilers. */
export class HostNetwork implements ContainerNetwork {
  /** Awaited after a container's networks were set up, changed or torn down. It must not reject. */
  onSandboxChange: ((containerId: string) => Promise<void>) | undefined;
  /** How often a client has examined this host. The agent then audits the host too, so that the leader learns what the client saw. */
  examinations = 0;
  /** Written by the host's audits. */
  readonly listenerHistory = new ListenerHistory();
  readonly #context: Context;
  readonly #sandboxes: Sandboxes;
  readonly #underlay: Reconciler;
  readonly #hostSettings: HostSettings;
  readonly #importedPorts: ImportedPorts;
  readonly #hostResolver: HostResolver;
  readonly #deadConnections: DeadConnections;
  readonly #detours: Detours;
  readonly #transit: Transit;
  /** Cluster networks that the managers removed while a container was still attached. */
  readonly #pendingRemovals = new Set<string>();
  /** Serializes changes by network ID, so that a removal cannot overtake a change that is in progress. */
  readonly #lock = new KeyedLock();
  #unsubscribeUplinks: (() => void) | undefined;

  /**
   * Opens the host's network and takes over the existing state, so that running containers keep their connections. Only one process per
   * host may do this.
   */
  static async open(options: NetworkOptions): Promise<HostNetwork> {
    const { runDirectory, clock, log } = options;
    const context: BaseContext = {
      model: loadModel(options),
      hostNetlink: Netlink.open(),
      runDirectory,
      namespaces: join(runDirectory, 'namespaces'),
      lostPorts: new Notifier(),
      clock,
      report: (message, details) => log.warn(details, message),
    };
    await prepareHost(context);
    const underlay = watchUnderlay(context);
    const networks = new Networks(context, options.addressPools);
    let network: HostNetwork | undefined;
    try {
      // Complete the model before creating the reconcilers. They start at once, and would undo a previous agent's work if the model were
      // incomplete.
      await underlay.applied();
      await networks.createPredefined();
      network = new HostNetwork({ ...context, networks }, underlay, options);
      await Promise.all([network.#sandboxes.adopt(), network.#applied([...context.model.networks.keys()])]);
      await network.#hostSettings.attempted();
      return network;
    } catch (error) {
      network?.stop();
      await underlay.stop();
      throw error;
    }
  }

  private constructor(base: BaseContext & Pick<Context, 'networks'>, underlay: Reconciler, options: NetworkOptions) {
    const { model } = base;
    const { changes } = model;
    const wireguard = new WireguardReconciler(base, options.wireguardDevice);
    const hostSettings = new HostSettings(base, () => firewall.applied());
    const firewall: Firewall = new Firewall(base, {
      desired: () => ({ ...firewallState(model.host()), restricted: hostSettings.restricted() }),
      devices: () => [
        ...[...model.networks.values()].filter(isBridge).map(({ device }) => device),
        ...[...model.networks.values()].filter(isRouted).map(uplinkPortOf),
        ...(model.cluster().self === undefined ? [] : [ingressDevice]),
        ...(hasDetours(model.cluster()) ? [detourDevice] : []),
      ],
      inputs: [
        changes.cluster,
        changes.peers,
        changes.underlay,
        changes.network,
        changes.published,
        changes.deadLinks.filter(() => model.published.length > 0),
        changes.sandbox.filter(({ isExposed }) => isExposed),
        hostSettings.restrictions,
      ],
      // Before the rules are applied, wait for WireGuard and for the IPv6 relays. Unencrypted VXLAN may be blocked only once WireGuard is
      // up, and a port may be routed to a container only once its relay listens.
      beforeApply: () => Promise.all([wireguard.attempted(), this.#sandboxes.relaysAttempted()]),
    });
    const namespaceContext: NamespaceContext = {
      ...base,
      wireguardNamespace: () => wireguard.openNamespace(),
      beforePlan: () => this.#modelSettled(),
      // Before a VXLAN interface opens its port, wait for the firewall rules that accept VXLAN only from cluster nodes.
      beforeVxlan: () => Promise.all([wireguard.attempted(), firewall.applied()]),
    };
    const host = new NamespaceReconciler(namespaceContext, {
      name: 'host',
      path: '',
      scope: { ownsLink: (name) => name !== detourDevice && model.ownsLink(name), ownsTable },
      desired: () => hostStateWithUplinks(model.host()),
      inputs: [changes.cluster, changes.underlay, changes.network],
      increments: (enqueue) => [changes.peers.filter((change) => enqueue(planHostPeers(change)))],
      onRead: () => hostSettings.onRead(),
    });
    const overlays = new Overlays(namespaceContext, host);
    const { nameServers, dns = { servers: [], search: [], options: [] } } = options;
    const [paths, policies] = [new PathMonitor(base, wireguard), new Policies(base, overlays)];
    this.#context = { ...base, host, overlays, wireguard, firewall, paths, policies };
    this.#detours = new Detours(namespaceContext, { paths, wireguard });
    this.#transit = new Transit(namespaceContext);
    this.#underlay = underlay;
    this.#hostSettings = hostSettings;
    this.#importedPorts = new ImportedPorts(base);
    this.#hostResolver = new HostResolver(base, '/etc/resolv.conf');
    this.#sandboxes = new Sandboxes(this.#context, { nameServers, dns, resolver: this.#hostResolver });
    this.#deadConnections = new DeadConnections(this.#context, (id) => this.#sandboxes.balanced(id));
  }

  /** Waits for the reconcilers that write to the model. */
  async #modelSettled(): Promise<void> {
    await this.#underlay.applied();
    await this.#context.networks.relocated();
  }

  /** Resolves when the host's namespace, and those of the given networks, match the model. */
  async #applied(networkIds: readonly string[]): Promise<void> {
    const { wireguard, firewall, host, overlays, policies } = this.#context;
    await this.#modelSettled();
    await Promise.all([
      wireguard.attempted(),
      firewall.applied(),
      host.applied(),
      overlays.applied(networkIds),
      attempted(overlays.routed(networkIds)),
      policies.attempted(networkIds),
      this.#sandboxes.mtusAttempted(),
    ]);
  }

  /** Reports changes of the host's resolv.conf, from which each `Sandbox` derives its own resolv.conf. */
  get resolverChanges(): Input {
    return this.#hostResolver.changes;
  }

  get model(): NetworkModel {
    return this.#context.model;
  }

  get uplinks(): Uplinks {
    return this.#context.model.uplinks;
  }

  /** Sets the listener that is called when the host's uplinks change, replacing the previous listener. */
  onUplinksChange(listener: () => void): void {
    this.#unsubscribeUplinks?.();
    this.#unsubscribeUplinks = this.model.changes.underlay.subscribe(listener);
  }

  /** The WireGuard key to publish in the node's description. */
  publicKey(): string {
    return this.#context.wireguard.keys.publicKey;
  }

  /** Sets the listener that is called when the WireGuard key changes, replacing the previous listener. */
  onKeyChange(listener: () => void): void {
    this.#context.wireguard.keys.onChange = listener;
  }

  /** Stops all network components, but leaves containers, interfaces and rules in place for the next agent. */
  stop(): void {
    const { networks, overlays, wireguard, paths, host, firewall, policies, hostNetlink } = this.#context;
    const own = [
      this.#importedPorts,
      this.#underlay,
      this.#hostSettings,
      this.#hostResolver,
      this.#sandboxes,
      this.#deadConnections,
      this.#detours,
      this.#transit,
      policies,
    ];
    for (const component of [...own, networks, overlays, wireguard, paths, host, firewall]) void component.stop();
    hostNetlink.close();
  }

  /**
   * Ends the helper processes that keep the network working while no agent runs, and then stops. The containers must already have stopped.
   */
  async endProcesses(): Promise<void> {
    const { model, wireguard } = this.#context;
    await Promise.all([...model.sandboxes.keys()].map((id) => this.#sandboxes.tearDown(id)));
    await wireguard.endProcesses();
    this.stop();
  }

  /** Removes everything that the agent created on this host, including user-defined networks, and stops. */
  async destroy(): Promise<void> {
    const { model, overlays, host, wireguard, firewall, policies } = this.#context;
    await Promise.all([...model.sandboxes.keys()].map((id) => this.#sandboxes.tearDown(id)));
    await Promise.all([model.setNodes([]), model.setPublished([])]);
    await this.#modelSettled();
    for (const network of Array.from(model.networks.values())) await this.#deleteNetwork(network);
    await Promise.all([overlays.applied([]), host.applied(), wireguard.attempted(), policies.attempted([])]);
    await Promise.all([this.#detours.applied(), this.#transit.applied()]);
    await firewall.remove();
    this.stop();
  }

  setUp(request: SandboxRequest): Promise<Sandbox> {
    return this.#announce(request.containerId, this.#sandboxes.setUp(request));
  }

  async tearDown(containerId: string): Promise<void> {
    await this.#announce(containerId, this.#sandboxes.tearDown(containerId));
    await this.#finishRemovals();
  }

  connect(containerId: string, attachment: AttachmentRequest): Promise<Endpoint> {
    return this.#announce(containerId, this.#sandboxes.connect(containerId, attachment));
  }

  async disconnect(containerId: string, network: string): Promise<void> {
    await this.#announce(containerId, this.#sandboxes.disconnect(containerId, network));
    await this.#finishRemovals();
  }

  rename(containerId: string, name: string): Promise<void> {
    return this.#sandboxes.rename(containerId, name);
  }

  limitBandwidth(containerId: string, bandwidth: Bandwidth): Promise<void> {
    return this.#sandboxes.limitBandwidth(containerId, bandwidth);
  }

  sandbox(containerId: string): Sandbox | undefined {
    return this.#sandboxes.sandbox(containerId);
  }

  /** Whether the container has a stored network record and its network namespace exists. */
  isAlive(containerId: string): boolean {
    return this.#sandboxes.isAlive(containerId);
  }

  /** The path at which a container's own network namespace is bind-mounted once it has been set up. */
  namespacePath(containerId: string): string {
    return join(this.#context.namespaces, containerId);
  }

  /**
   * Sets the service whose published ports a container serves, or none. Resolves once the host routes the ports accordingly. Callers must
   * await this before other nodes learn of the container, and before they stop it.
   */
  serve(containerId: string, serviceId: string | undefined, isFallback = false): Promise<void> {
    return this.#announce(containerId, this.#sandboxes.serve(containerId, serviceId, isFallback));
  }

  async #announce<T>(containerId: string, change: Promise<T>): Promise<T> {
    const result = await change;
    await this.onSandboxChange?.(containerId);
    return result;
  }

  async createNetwork(requested: NetworkRequest): Promise<NetworkInfo> {
    const record = await this.#context.networks.create(requested);
    await this.#applied([]);
    return this.#info(record);
  }

  /** Removes a network by name or ID. A cluster network that still has containers is removed with the last of them. */
  removeNetwork(reference: string): Promise<void> {
    const { networks, model } = this.#context;
    const id = model.findNetwork(reference)?.id ?? reference;
    return this.#lock.run(id, async () => {
      const known = model.findNetwork(id);
      if (known?.scope === 'cluster' && model.sandboxesOn(known.id).length > 0)
        return void this.#pendingRemovals.add(id);
      if (known !== undefined || !this.#pendingRemovals.has(id)) await this.#deleteNetwork(networks.removable(id));
      this.#pendingRemovals.delete(id);
      await this.#applied([]);
    });
  }

  /** The IDs of the networks that the managers created. */
  clusterNetworks(): string[] {
    return [...this.#context.model.networks.values()].flatMap(({ id, scope }) => (scope === 'cluster' ? [id] : []));
  }

  listNetworks(): NetworkInfo[] {
    return [...this.#context.model.networks.values()].map((record) => this.#info(record));
  }

  /** Finds a network by name, ID or unique ID prefix. */
  inspectNetwork(reference: string): NetworkInfo | undefined {
    const record = this.#context.model.findNetwork(reference);
    return record === undefined ? undefined : this.#info(record);
  }

  /** Sets this host's node ID. Until the ID is set, the host identifies itself as the node whose VTEP is one of its own addresses. */
  async joinCluster(nodeId: string): Promise<void> {
    const { model, wireguard } = this.#context;
    // Read the host's addresses afresh, because the node is about to report them and the kernel's notifications are debounced.
    await this.#underlay.run();
    if (model.nodeId === nodeId) return;
    // Discard the WireGuard key, because a host that rejoins must not use the key of its former node entry.
    wireguard.keys.discard();
    await model.setNodeId(nodeId);
    if (model.nodes.length > 0) await this.#applied([...model.networks.keys()]);
  }

  /** Applies the list of all cluster nodes with their underlay addresses. The list is empty after this host has left the cluster. */
  async applyNodes(nodes: readonly NodeAddress[]): Promise<void> {
    const { model } = this.#context;
    await model.setNodes(hasIpv6() ? nodes : nodes.map(withoutIpv6));
    // After leaving the cluster, remove the unused gateway bridges, because only overlay networks need them.
    const gateways = nodes.length === 0 ? [...model.networks.values()].filter(({ name }) => isGatewayName(name)) : [];
    for (const gateway of gateways) if (model.sandboxesOn(gateway.id).length === 0) await this.#deleteNetwork(gateway);
    await this.#applied([...model.networks.keys()]);
  }

  /** Applies a cluster network with its complete or incremental state. Resolves once this host's kernel is programmed accordingly. */
  applyNetwork(network: Network, state: NetworkState): Promise<void> {
    const { model, networks, overlays, wireguard, policies, report } = this.#context;
    const { id, spec } = network;
    return this.#lock.run(id, async () => {
      const known = model.networks.get(id);
      if (state.incremental && !model.states.has(id))
        throw new AppError('failedPrecondition', `network ${spec.name} needs its complete state first`);
      const record = await networks.adopt(network);
      if (known === undefined && hasInactiveEncryption(network)) report(inactiveEncryptionMessage(record.name), {});
      this.#pendingRemovals.delete(id);
      await model.saveState(record, state);
      const isIncrement = state.incremental && model.networks.get(id) === known;
      await (isIncrement ? Promise.all([overlays.applied([id]), wireguard.attempted()]) : this.#applied([id]));
      await Promise.all([policies.attempted([id]), this.#sandboxes.balanced(id)]);
    });
  }

  /** Applies the complete list of services that publish ports through the routing mesh. */
  async applyPublished(services: readonly PublishedService[]): Promise<void> {
    const { model, host, firewall } = this.#context;
    // Set up the routing mesh first, because replies need their return route before the first connection is accepted.
    if (services.length > 0 && !model.usesMesh)
      await Promise.all([model.useMesh(), attempted(host.applied()), attempted(firewall.applied())]);
    await model.setPublished(services);
    await firewall.applied();
  }

  /** The kernel's actual state, and how it differs from the desired one. */
  observe(): Promise<Observation> {
    this.examinations += 1;
    return observeHost(this.#context, () => this.#settled());
  }

  /** Like `observe`, but without measuring the paths to other nodes. */
  observeKernel(): Promise<Observation> {
    return observeKernel(this.#context, () => this.#settled());
  }

  #settled(): Promise<unknown> {
    return Promise.all([this.#lock.settled(), this.#sandboxes.settled()]);
  }

  /** Returns the connection attempts that network policies have denied or audited since the last call. */
  takeDenials(): ReturnType<Policies['takeDenials']> {
    return this.#context.policies.takeDenials();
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
    const containers = [...this.#context.model.sandboxes.values()].flatMap((sandbox) => {
      const { containerId: id, containerName: name } = sandbox.request;
      return endpointsOf(record.id, [sandbox]).map(({ endpoint }) => ({ id, name, endpoint }));
    });
    return { ...record, containers };
  }

  /**
   * Deletes a network's record. A bridge with a user-defined name is removed first, because only the record shows that the agent owns that
   * bridge.
   */
  async #deleteNetwork(network: NetworkRecord): Promise<void> {
    const { model, host } = this.#context;
    if (isBridge(network) && !ownsHostLink(network.device))
      await host.exclusive((netlink) => netlink.applyAll([removeLink(network.device)], ['ENODEV']));
    await model.removeNetwork(network);
  }

  async #finishRemovals(): Promise<void> {
    for (const id of this.#pendingRemovals) if (this.model.sandboxesOn(id).length === 0) await this.removeNetwork(id);
  }
}

async function prepareHost({ model, hostNetlink, namespaces, report }: BaseContext): Promise<void> {
  try {
    raiseNeighbourLimits();
  } catch (error) {
    report("failed to raise the neighbour table's limits; many containers may lose packets", { error });
  }
  // Set each bridge that is in use to its current MAC address explicitly, so that the address cannot change, because running containers
  // have cached it. Earlier versions let the kernel choose that address.
  const links = await readLinks(hostNetlink);
  const inUse = new Set(links.map(({ masterIndex }) => masterIndex));
  for (const { name, index, mac } of links.filter((link) => inUse.has(link.index) && model.ownsLink(link.name))) {
    model.adoptedMacs.set(name, mac);
    await hostNetlink.applyAll([changeLink(index, { mac }, name)], ['ENODEV']);
  }
  // Delete the namespaces that have no record. A crash between creating a namespace and saving its record leaves one behind.
  const overlays = [...model.networks.values()].filter(isOverlay).map(({ id }) => overlayNamespaceOf(id));
  const containers = [...model.sandboxes.keys()];
  const known = new Set([
    wireguardNamespace,
    transitNamespace,
    ...containers,
    ...containers.map(shaperOf),
    ...overlays,
  ]);
  const names = existsSync(namespaces) ? readdirSync(namespaces) : [];
  for (const name of names) if (!known.has(name)) deleteNamespace(join(namespaces, name));
}

/** Removes a node's IPv6 ingress address, so that the routing mesh uses only IPv4 on a kernel without IPv6. */
function withoutIpv6(node: NodeAddress): NodeAddress {
  return { ...node, network: { ...node.network, ingressIpv6: '' } };
}
