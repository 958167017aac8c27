import { join } from 'node:path';
import type { Reconciler } from '../../../proto/base/index.ts';
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import { hasBandwidthLimit, type Bandwidth } from '../../../proto/model/network/bandwidth.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { createNamespace, createOwnedNamespace, deleteNamespace, isNamespace } from '../../host/index.ts';
import { applyLimits, shaperOf } from '../bandwidth/shaper.ts';
import { ContainerReconciler } from './container-reconciler.ts';
import { defaultRoutes } from './container-state.ts';
import type { Context } from '../context.ts';
import { EndpointAllocator } from './endpoint-allocator.ts';
import {
  attachEndpoint,
  detachEndpoint,
  removeMacvlans,
  repairEndpoints,
  requireLimitable,
  shapeEndpoints,
  updateMtus,
} from './endpoints.ts';
import { nameInterfaces } from './interface-names.ts';
import { updateRouteMtus } from './route-mtus.ts';
import { hasMacvlan, updateSourceRoutes } from './source-routes.ts';
import { isEncrypted } from '../namespaces/host-plan.ts';
import { HostPorts } from '../ports/host-ports.ts';
import { readIfExists, type HostResolver } from '../names/host-resolver.ts';
import { attempted, startReconciler, whenChanged } from '../start-reconciler.ts';
import { repairCounts } from '../namespaces/repair-counts.ts';
import { NameTables } from '../names/name-source.ts';
import { configureDevice, setRoutes } from './attach.ts';
import { networksOverlap } from '../networks.ts';
import {
  addressesOf,
  byGatewayPriority,
  endpointsOf,
  gatewayNetworkName,
  isGatewayName,
  isOverlay,
  isRouted,
} from '../records.ts';
import type { EndpointRecord, NetworkRecord, SandboxRecord } from '../records.ts';
import { hostsText, mergeSettings, resolvConfText, type ResolverSettings } from '../names/resolver-files.ts';
import { setSysctls } from '../underlay/sysctl.ts';
import type { AttachmentRequest, Endpoint, ForwardServer, NameServers, Sandbox, SandboxRequest } from '../types.ts';
import { proxySandboxId } from '../types.ts';

const nameServerAddress = '127.0.0.11';
const defaultSysctls = {
  // As in Docker, containers need no privileges to bind low ports or to ping.
  'net.ipv4.ip_unprivileged_port_start': '0',
  'net.ipv4.ping_group_range': '0 2147483647',
  // Lets TCP recover from an MTU black hole (RFC 4821).
  'net.ipv4.tcp_mtu_probing': '1',
};

export interface SandboxesOptions {
  readonly nameServers: NameServers;
  /** The agent's own DNS settings, which override the host's. */
  readonly dns: ResolverSettings;
  readonly resolver: HostResolver;
}

/** The network namespaces of containers, with their interfaces, routes, name servers and published ports. */
export class Sandboxes {
  readonly #context: Context;
  readonly #options: SandboxesOptions;
  /** Serializes the operations on each container, keyed by container ID. */
  readonly #lock = new KeyedLock();
  readonly #nameTables: NameTables;
  readonly #endpointAllocator: EndpointAllocator;
  readonly #hostPorts: HostPorts;
  readonly #reconcilers = new Map<string, ContainerReconciler>();
  readonly #mtus: Reconciler;
  #nextOffset = 0;
  readonly #programmedGateways = new WeakSet<NetworkRecord>();

  constructor(context: Context, options: SandboxesOptions) {
    const { model } = context;
    const { cluster, underlay, network } = model.changes;
    this.#context = context;
    this.#options = options;
    this.#nameTables = new NameTables(model);
    this.#endpointAllocator = new EndpointAllocator(model);
    this.#hostPorts = new HostPorts(context, context.paths.peers);
    const encrypted = (): NetworkRecord[] =>
      [...model.networks.values()].filter((one) => isEncrypted(one, model.cluster()));
    this.#mtus = startReconciler(context, 'failed to update the MTU of a container', {
      inputs: [whenChanged([cluster, underlay, network], () => [model.uplinks.mtu, model.underlayMtu, encrypted()])],
      reconcile: () => this.#updateMtus(),
    });
  }

  setUp(request: SandboxRequest): Promise<Sandbox> {
    return this.#lock.run(request.containerId, async () => {
      const known = this.#context.model.sandboxes.get(request.containerId);
      if (known !== undefined && JSON.stringify(known.request) === JSON.stringify(request) && isAlive(known))
        return this.#view(known);
      if (known !== undefined) await this.#tearDownNow(known);
      if (request.mode === 'networks') return this.#view(await this.#build(request));
      const record = this.#shared(request);
      await this.#context.model.saveSandbox(record);
      return this.#view(record);
    });
  }

  tearDown(containerId: string): Promise<void> {
    return this.#withRecord(containerId, (record) => this.#tearDownNow(record));
  }

  connect(containerId: string, attachment: AttachmentRequest): Promise<Endpoint> {
    return this.#lock.run(containerId, async () => {
      const before = this.#live(containerId);
      const network = this.#context.model.network(attachment.network);
      const present = before.endpoints.find(({ endpoint }) => endpoint.networkId === network.id);
      if (present !== undefined) return present.endpoint;
      this.#context.policies.refuseNetworkChange(before);
      this.#refuseOverlap(before, attachment);
      const attachments = [...before.endpoints.map((record) => record.attachment), attachment];
      const hasGateway = attachments.some(({ network }) => isGatewayName(network));
      const needsBridge = !hasGateway || attachment.network === gatewayNetworkName;
      if (containerId !== proxySandboxId) await this.#prepareGateways(needsBridge ? attachments : [], [attachment]);
      const added = this.#choose(before.request, [attachment], before.endpoints);
      const after = { ...before, endpoints: [...before.endpoints, ...added] };
      this.#context.model.reserveSandbox(after);
      try {
        for (const record of added) await attachEndpoint(this.#context, before, record);
        await this.#commit(after);
      } catch (error) {
        await this.#revert(before, added);
        throw error;
      }
      const [first] = added;
      if (first === undefined) throw new AppError('internal', `container ${containerId} has no endpoint`);
      return first.endpoint;
    });
  }

  disconnect(containerId: string, reference: string): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const before = this.#live(containerId);
      const network = this.#context.model.network(reference);
      this.#context.policies.refuseNetworkChange(before);
      const gone = this.#leaving(before, network.id);
      if (gone.length === 0)
        throw new AppError(
          'failedPrecondition',
          `container ${before.request.containerName} is not connected to network ${network.name}`,
        );
      const after = { ...before, endpoints: before.endpoints.filter((record) => !gone.includes(record)) };
      await this.#context.model.saveSandbox(after);
      for (const record of gone) await detachEndpoint(this.#context, before.path, record);
      await this.#commit(after);
    });
  }

  rename(containerId: string, name: string): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const record = this.#context.model.sandboxes.get(containerId);
      if (record === undefined) return;
      const renamed = (one: string): string => (one === record.request.containerName ? name : one);
      const endpoints = record.endpoints.map((one) => ({
        ...one,
        endpoint: { ...one.endpoint, dnsNames: one.endpoint.dnsNames.map(renamed) },
      }));
      const request = { ...record.request, containerName: name };
      await this.#context.model.saveSandbox({ ...record, request, endpoints });
    });
  }

  limitBandwidth(containerId: string, bandwidth: Bandwidth): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const { model } = this.#context;
      if (!hasBandwidthLimit(bandwidth) && model.sandboxes.get(containerId)?.request.bandwidth === undefined) return;
      const before = this.#live(containerId);
      const after = { ...before, request: { ...before.request, bandwidth } };
      requireLimitable(this.#context, before.endpoints);
      // Apply the limits before saving them, so that the record is unchanged if the kernel cannot enforce limits.
      await applyLimits(before, bandwidth);
      await model.saveSandbox(after);
      await shapeEndpoints(this.#context, after);
    });
  }

  sandbox(containerId: string): Sandbox | undefined {
    const record = this.#context.model.sandboxes.get(containerId);
    return record === undefined ? undefined : this.#view(record);
  }

  isAlive(containerId: string): boolean {
    const record = this.#context.model.sandboxes.get(containerId);
    return record !== undefined && isAlive(record);
  }

  /** Sets the service whose published ports the container serves; `undefined` for none. */
  serve(containerId: string, serviceId: string | undefined, isFallback = false): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const { model, firewall } = this.#context;
      const before = model.sandboxes.get(containerId);
      if (before === undefined) return;
      const { serving, isFallback: wasFallback = false, ...rest } = before;
      const after = serviceId === undefined ? rest : { ...rest, serving: serviceId, ...(isFallback && { isFallback }) };
      if (serving !== serviceId || wasFallback !== isFallback) await model.saveSandbox(after);
      if (model.isExposed(before) || model.isExposed(after)) await firewall.applied();
    });
  }

  /** Restores the name servers and port reservations of the containers that a previous agent set up. */
  async adopt(): Promise<void> {
    await Promise.all(
      [...this.#context.model.sandboxes.values()].map((record) =>
        this.#lock
          .run(record.request.containerId, () => this.#adoptOne(record))
          .catch((error: unknown) => {
            // Report the error and continue, because a container with CAP_NET_ADMIN can break its own network, and that must not affect
            // other containers.
            const container = record.request.containerName;
            this.#context.report('failed to restore container network state', { container, error });
          }),
      ),
    );
  }

  /**
   * Resolves when every container on a network has tried to apply the network's current backends. Failed updates are retried in the
   * background.
   */
  async balanced(networkId: string): Promise<void> {
    const reconcilers = this.#context.model
      .sandboxesOn(networkId)
      .map(({ request }) => this.#reconcilers.get(request.containerId));
    await Promise.allSettled(reconcilers.flatMap((reconciler) => reconciler?.applied() ?? []));
  }

  async relaysAttempted(): Promise<void> {
    await Promise.all(this.#reconcilers.values().map(({ fallback }) => fallback.attempted()));
  }

  async mtusAttempted(): Promise<void> {
    await attempted(this.#mtus.applied());
  }

  /** Resolves when the changes in progress have ended. */
  settled(): Promise<void> {
    return this.#lock.settled();
  }

  /** Stops the reconcilers and name servers and releases the port reservations, but leaves the containers' namespaces as they are. */
  stop(): void {
    void this.#mtus.stop();
    this.#options.nameServers.leave();
    for (const reconciler of this.#reconcilers.values()) reconciler.stop();
    for (const containerId of this.#context.model.sandboxes.keys()) this.#hostPorts.release(containerId);
  }

  /**
   * Updates the MTUs of all containers. Each update takes the container's lock, so that it waits for interfaces that are being created with
   * the old MTU.
   */
  async #updateMtus(): Promise<void> {
    const update = async (record: SandboxRecord): Promise<void> => {
      await updateMtus(this.#context, record);
      await updateRouteMtus(this.#context, record);
    };
    await Promise.all([...this.#context.model.sandboxes.keys()].map((id) => this.#withRecord(id, update)));
  }

  /** Runs `work` under the container's lock, unless the container is gone by then. */
  #withRecord(containerId: string, work: (record: SandboxRecord) => Promise<void>): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const record = this.#context.model.sandboxes.get(containerId);
      if (record !== undefined) await work(record);
    });
  }

  #repair(containerId: string): Promise<void> {
    return this.#withRecord(containerId, async (record) => {
      if (!isAlive(record)) return;
      const lost = await repairEndpoints(this.#context, record);
      if (lost.length === 0) return;
      repairCounts.container++;
      const container = record.request.containerName;
      this.#context.report('container network configuration has drifted; repairing it', { container, lost });
    });
  }

  async #build(request: SandboxRequest): Promise<SandboxRecord> {
    const { model, namespaces } = this.#context;
    const path = join(namespaces, request.containerId);
    await this.#context.policies.expectEndpoints(request.attachments);
    await this.#prepareGateways(request.attachments, request.attachments);
    const endpoints = this.#choose(request, request.attachments, []);
    const ports = this.#hostPorts.reserve(request.containerId, request.ports);
    const record: SandboxRecord = { request, path, endpoints, ports };
    model.reserveSandbox(record);
    try {
      if (ports.length > 0 && model.gatewayAddresses(request.containerId).ipv4 === '') {
        const reason = 'none of its networks is connected to the host';
        throw new AppError('failedPrecondition', `container ${request.containerName} cannot publish ports: ${reason}`);
      }
      deleteNamespace(path);
      if (request.idMap === undefined) createNamespace(path);
      else await createOwnedNamespace(path, request.idMap);
      setSysctls(path, { ...defaultSysctls, ...request.sysctls });
      await configureDevice(path, { device: 'lo', ipv4: '', ipv6: '' });
      if (request.bandwidth !== undefined) await applyLimits(record, request.bandwidth);
      // Attach the endpoints one at a time and in order, because programs announce the address of the first interface that the kernel
      // lists.
      for (const endpoint of endpoints) await attachEndpoint(this.#context, record, endpoint);
      return await this.#commit(record, { isNew: true });
    } catch (error) {
      await this.#tearDownNow(record);
      throw toAppError(error);
    }
  }

  /**
   * Builds the record of a container that uses the host's or another container's network namespace. Nothing is created for it, and nothing
   * is removed later.
   */
  #shared(request: SandboxRequest): SandboxRecord {
    const common = { request, endpoints: [], ports: [] };
    if (request.mode === 'host') return { ...common, path: '' };
    const other = this.#context.model.sandboxes.get(request.joins ?? '');
    if (other === undefined)
      throw new AppError(
        'failedPrecondition',
        `cannot join the network of container ${request.joins}: it is not running`,
      );
    return { ...common, path: other.path };
  }

  /**
   * Creates and programs the gateway bridges for a container's extra endpoint, if its `attachments` need one, and for the outer endpoints
   * of the `added` attachments. Call this before `#choose`, which is synchronous and cannot wait for them.
   */
  async #prepareGateways(
    attachments: readonly AttachmentRequest[],
    added: readonly AttachmentRequest[],
  ): Promise<void> {
    const { model, networks, host, firewall } = this.#context;
    // Compare the name, because the gateway network may not exist yet and cannot be looked up like other networks.
    const isGateway = ({ network }: AttachmentRequest): boolean => network === gatewayNetworkName;
    const routed = added.filter((one) => !isGateway(one) && isRouted(model.network(one.network))).map((one) => [one]);
    const hasExtra = attachments.some(isGateway) || this.#needsGateway(attachments);
    for (const avoided of hasExtra ? [attachments, ...routed] : routed) {
      const gateway = await networks.gateway(avoided);
      if (this.#programmedGateways.has(gateway)) continue;
      // Wait for a new gateway's bridge and firewall rules, because its traffic is dropped until the rules exist.
      await Promise.all([host.applied(), firewall.applied()]);
      this.#programmedGateways.add(gateway);
    }
  }

  /**
   * Throws if the network overlaps the subnet of the container's gateway bridge, because a running container cannot change its gateway
   * bridge.
   */
  #refuseOverlap({ request, endpoints }: SandboxRecord, attachment: AttachmentRequest): void {
    const { model } = this.#context;
    const gateway = endpoints.find(({ endpoint }) => isGatewayName(endpoint.networkName))?.endpoint;
    const network = model.findNetwork(attachment.network);
    if (!gateway || !network || !networksOverlap(network, model.network(gateway.networkId))) return;
    throw new AppError(
      'failedPrecondition',
      `network ${network.name} overlaps ${gateway.networkName}, which container ${request.containerName} is using; stop the container, connect it, and start it again`,
    );
  }

  #needsGateway(attachments: readonly AttachmentRequest[]): boolean {
    return attachments.some((attachment) => this.#needsExtraEndpoint(attachment));
  }

  #needsExtraEndpoint({ network }: AttachmentRequest): boolean {
    const { driver, internal, singleInterface = false } = this.#context.model.network(network);
    return driver === 'overlay' && !internal && !singleInterface;
  }

  /**
   * Allocates the endpoints for the attachments. An overlay network's outside traffic needs an endpoint on a gateway bridge too: an outer
   * endpoint, or with Swarm's layout an extra interface. The caller must reserve the result before it awaits anything, or two containers
   * could get the same address.
   */
  #choose(
    request: SandboxRequest,
    attachments: readonly AttachmentRequest[],
    present: readonly EndpointRecord[],
  ): EndpointRecord[] {
    const { model, networks } = this.#context;
    const open = attachments.filter((attachment) => this.#needsExtraEndpoint(attachment));
    const wanted = [...present.map(({ attachment }) => attachment), ...attachments];
    const needsGateway =
      request.containerId !== proxySandboxId &&
      open.length > 0 &&
      !wanted.some(({ network }) => isGatewayName(network));
    const gatewayPriority = Math.max(0, ...open.map((attachment) => attachment.gatewayPriority ?? 0));
    const gateways = needsGateway ? [{ network: networks.gatewayNameFor(wanted), aliases: [], gatewayPriority }] : [];
    const chosen: EndpointRecord[] = [];
    const devices = present.map(({ endpoint }) => endpoint.device);
    for (const [attachment, device] of nameInterfaces([...attachments, ...gateways], devices)) {
      const record = this.#endpointAllocator.choose(request, attachment, device, chosen);
      const needsOuter = isOverlay(model.network(attachment.network)) && record.endpoint.gatewayIpv4 !== '';
      const bridge = needsOuter ? this.#outerBridgeOf(attachment) : undefined;
      chosen.push(bridge === undefined ? record : this.#endpointAllocator.withOuter(request, record, bridge, chosen));
    }
    return chosen;
  }

  /** All containers of a network share the gateway bridge of the first, because the gateway knows the host by one address. */
  #outerBridgeOf(attachment: AttachmentRequest): string {
    const { model, networks } = this.#context;
    const { id } = model.network(attachment.network);
    const endpoints = model.sandboxes.values().flatMap((sandbox) => endpointsOf(id, [sandbox]));
    const first = endpoints.find(({ outer }) => outer !== undefined)?.outer;
    return first?.endpoint.networkName ?? networks.gatewayNameFor([attachment]);
  }

  /** The endpoints to remove when a container leaves a network. They include the gateway endpoint if no remaining network needs it. */
  #leaving({ request, endpoints }: SandboxRecord, networkId: string): EndpointRecord[] {
    const gone = endpoints.filter(({ endpoint }) => endpoint.networkId === networkId);
    const left = endpoints.filter((record) => !gone.includes(record)).map(({ attachment }) => attachment);
    const asked = request.attachments.some(({ network }) => network === gatewayNetworkName);
    if (asked || this.#needsGateway(left)) return gone;
    return endpoints.filter((record) => gone.includes(record) || isGatewayName(record.endpoint.networkName));
  }

  /** Starts the name server and the reconciler. */
  async #startServices(record: SandboxRecord, { isNew = false } = {}): Promise<SandboxRecord> {
    const { containerId } = record.request;
    const nameServer =
      containerId === proxySandboxId
        ? undefined
        : await this.#options.nameServers.start({
            containerId,
            namespace: record.path,
            names: this.#nameTables.sourceFor(containerId),
            forwardTo: () => this.forwardTo(this.#context.model.sandboxes.get(containerId) ?? record),
            ...(record.nameServer === undefined ? {} : { previous: record.nameServer }),
          });
    const options = {
      isNew,
      nameServer,
      offset: this.#nextOffset++,
      repair: () => this.#repair(containerId),
      followLinks: () => this.#withRecord(containerId, (current) => updateRouteMtus(this.#context, current)),
    };
    this.#reconcilers.set(containerId, new ContainerReconciler(this.#context, record, options));
    return nameServer === undefined ? record : { ...record, nameServer };
  }

  /**
   * Returns the upstream DNS servers for a container. A container that has only internal networks gets none, so that it cannot reach the
   * outside through DNS.
   */
  forwardTo({ request, endpoints }: SandboxRecord): ForwardServer[] {
    const isOpen = ({ endpoint }: EndpointRecord): boolean => {
      const network = this.#context.model.networks.get(endpoint.networkId);
      return network !== undefined && !network.internal;
    };
    if (!endpoints.some(isOpen)) return [];
    if (request.dns.servers.length > 0) return request.dns.servers.map((address) => ({ address, inside: true }));
    return this.#hostResolver().servers.map((address) => ({ address, inside: false }));
  }

  async #adoptOne(record: SandboxRecord): Promise<void> {
    const { containerId, mode } = record.request;
    if (mode !== 'networks') return;
    if (!isAlive(record)) return this.#tearDownNow(record);
    try {
      this.#hostPorts.reserve(containerId, record.ports);
    } catch (error) {
      this.#context.report('a published port is in use by another process', { container: containerId, error });
    }
    if (record.endpoints.length === 0) return;
    await this.#context.model.saveSandbox(await this.#startServices(record));
    await attempted(this.#reconcilers.get(containerId)?.applied());
    // Apply the bandwidth limits again, because the previous agent may have stopped while it was changing them.
    await shapeEndpoints(this.#context, record);
  }

  async #tearDownNow(record: SandboxRecord): Promise<void> {
    const { model, firewall } = this.#context;
    const { containerId, mode } = record.request;
    this.#options.nameServers.stop(containerId, record.nameServer);
    this.#stopReconciler(containerId);
    this.#hostPorts.release(containerId);
    const isExposed = model.isExposed(record);
    await model.removeSandbox(containerId);
    if (mode !== 'networks') return;
    try {
      // Remove the firewall rules first, or a connection could reach the next container that gets the address.
      await Promise.all([isExposed && firewall.applied(), removeMacvlans(record)]);
    } finally {
      // Deleting the namespace removes its other interfaces in one batch. Removing them one by one would cost an RCU grace period of
      // 20 ms or more each. If a process keeps the namespace alive, the namespace reconcilers remove its bridge ports.
      deleteNamespace(record.path);
      if (isNamespace(shaperOf(record.path))) deleteNamespace(shaperOf(record.path));
    }
  }

  #stopReconciler(containerId: string): void {
    this.#reconcilers.get(containerId)?.stop();
    this.#reconcilers.delete(containerId);
  }

  /**
   * Saves a sandbox whose interfaces exist, and waits until its routes, network policies, load balancing and firewall rules are applied.
   */
  async #commit(reserved: SandboxRecord, options?: { isNew: boolean }): Promise<SandboxRecord> {
    const { model, firewall, overlays } = this.#context;
    const { path, endpoints, request } = reserved;
    await setRoutes(path, defaultRoutes(endpoints));
    if (options?.isNew !== true || hasMacvlan(reserved)) await updateSourceRoutes(reserved);
    await updateRouteMtus(this.#context, reserved);
    const isStarted = reserved.nameServer !== undefined || this.#reconcilers.has(request.containerId);
    const record = isStarted || endpoints.length === 0 ? reserved : await this.#startServices(reserved, options);
    await model.saveSandbox(record);
    await this.#context.policies.protect(record, options);
    const routed = endpoints.flatMap(({ endpoint, outer }) => (outer === undefined ? [] : endpoint.networkId));
    await Promise.all([this.#reconcilers.get(request.containerId)?.applied(), overlays.routed(routed)]);
    if (model.isExposed(record)) await firewall.applied();
    // Announce here and not on adoption, because an adopted container's address may have moved to another node in the meantime.
    await this.#reconcilers.get(request.containerId)?.announcer.announce();
    return record;
  }

  async #revert(before: SandboxRecord, added: readonly EndpointRecord[]): Promise<void> {
    const { containerId } = before.request;
    if (before.nameServer === undefined && before.endpoints.length === 0) {
      this.#options.nameServers.stop(containerId);
      this.#stopReconciler(containerId);
    }
    // Ignore a failure to save the record, because the added interfaces must be removed in any case.
    await this.#context.model.saveSandbox(before).catch(() => undefined);
    for (const record of added) await detachEndpoint(this.#context, before.path, record).catch(() => undefined);
  }

  #live(containerId: string): SandboxRecord {
    const record = this.#context.model.sandboxes.get(containerId);
    if (record === undefined) throw new AppError('failedPrecondition', `container ${containerId} is not running`);
    if (record.request.mode !== 'networks')
      throw new AppError(
        'failedPrecondition',
        `container ${record.request.containerName} has no network namespace of its own to change`,
      );
    return record;
  }

  #view(record: SandboxRecord): Sandbox {
    const { request } = record;
    const shown = record.endpoints.filter(({ endpoint }) => !isGatewayName(endpoint.networkName));
    const owner = request.mode === 'container' ? this.#context.model.sandboxes.get(request.joins ?? '') : undefined;
    if (owner !== undefined) return { ...this.#view(owner), endpoints: [], ports: [] };
    const settings = mergeSettings(request.dns, this.#hostResolver());
    const own =
      record.nameServer === undefined
        ? settings
        : { ...settings, servers: [nameServerAddress], options: withDots(settings.options) };
    const addresses = routedFirst(shown).flatMap(({ endpoint }) => addressesOf(endpoint));
    const hostLines = request.mode === 'host' ? readIfExists('/etc/hosts').trimEnd().split('\n') : undefined;
    return {
      namespacePath: record.path,
      endpoints: shown.map(({ endpoint }) => endpoint),
      ports: record.ports,
      resolvConf: resolvConfText(own),
      hosts: hostsText(request, addresses, this.#hostGateway(record), hostLines),
    };
  }

  /** Returns the agent's DNS settings, with the host's resolver settings filling in those that are unset. */
  #hostResolver(): ResolverSettings {
    return mergeSettings(this.#options.dns, this.#options.resolver.settings);
  }

  /** The host's address as this container sees it: the gateway of its first network that has one, or 127.0.0.1 in host network mode. */
  #hostGateway({ endpoints, path }: SandboxRecord): string {
    if (path === '') return '127.0.0.1';
    const reachable = endpoints.find(({ endpoint }) => endpoint.gatewayIpv4 !== '');
    return reachable?.endpoint.gatewayIpv4 ?? '';
  }
}

/**
 * Moves the overlay endpoint with the default route to the front. Published ports arrive there, and a program that listens on its hostname
 * takes the first address in /etc/hosts.
 */
function routedFirst(endpoints: readonly EndpointRecord[]): readonly EndpointRecord[] {
  const routed = byGatewayPriority(endpoints).find(({ endpoint }) => endpoint.gatewayIpv4 !== '');
  return routed?.outer === undefined ? endpoints : [routed, ...endpoints.filter((one) => one !== routed)];
}

const isAlive = ({ path }: SandboxRecord): boolean => path === '' || isNamespace(path);

/**
 * Adds `ndots:0` unless the options set ndots. Single-label names are mostly services, so they should be tried before the search domains.
 */
const withDots = (options: readonly string[]): readonly string[] =>
  options.some((option) => option.startsWith('ndots:')) ? options : [...options, 'ndots:0'];
