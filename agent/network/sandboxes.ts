import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { createNamespace, createOwnedNamespace, deleteNamespace, isNamespace } from '../host/index.ts';
import type { VirtualService } from './balancer-plan.ts';
import { ContainerReconciler } from './container-reconciler.ts';
import type { Context } from './context.ts';
import { repairEndpoints, attachEndpoint, setDefaultRoutes, detachEndpoint } from './endpoints.ts';
import { gatewayEndpointOf } from './host-plan.ts';
import { repairCounts } from './repairs.ts';
import { NameTables } from './name-source.ts';
import { setLoopbackUp } from './attach.ts';
import { withoutPrefixLength, gatewayNetworkName, providesGateway } from './records.ts';
import type { EndpointRecord, NetworkRecord, SandboxRecord } from './records.ts';
import { hostsText, mergeSettings, parseResolvConf, resolvConfText } from './resolver-files.ts';
import type { ResolverSettings } from './resolver-files.ts';
import { setSysctls } from './sysctl.ts';
import type { AttachmentRequest, Endpoint, ForwardServer, Sandbox, SandboxRequest } from './types.ts';

const nameServerAddress = '127.0.0.11';
const defaultSysctls = {
  // As Docker gives them to containers: low ports and ping need no privilege inside.
  'net.ipv4.ip_unprivileged_port_start': '0',
  'net.ipv4.ping_group_range': '0 2147483647',
  // Where something on the way drops large packets without a word, connections get smaller ones after a while (RFC 4821).
  'net.ipv4.tcp_mtu_probing': '1',
};

/** The network side of containers: a namespace each, with devices, routes, names, balancing and published ports. */
export class Sandboxes {
  readonly #context: Context;
  readonly #lock = new KeyedLock();
  readonly #names: NameTables;
  readonly #reconcilers = new Map<string, ContainerReconciler>();
  readonly #settingUp = new Set<string>();
  #turn = 0;
  #gatewayWithRules: NetworkRecord | undefined;

  constructor(context: Context) {
    this.#context = context;
    this.#names = new NameTables(context.model);
  }

  setUp(request: SandboxRequest): Promise<Sandbox> {
    return this.#lock.run(request.containerId, async () => {
      const known = this.#context.model.sandboxes.get(request.containerId);
      if (known !== undefined && JSON.stringify(known.request) === JSON.stringify(request) && isAlive(known))
        return this.#view(known);
      if (known !== undefined) await this.#tearDownNow(known);
      const record = request.mode === 'networks' ? await this.#build(request) : this.#borrowed(request);
      await this.#context.model.saveSandbox(record);
      return this.#view(record);
    });
  }

  tearDown(containerId: string): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const record = this.#context.model.sandboxes.get(containerId);
      if (record !== undefined) await this.#tearDownNow(record);
    });
  }

  connect(containerId: string, attachment: AttachmentRequest): Promise<Endpoint> {
    return this.#lock.run(containerId, async () => {
      const before = this.#live(containerId);
      const network = this.#context.places.network(attachment.network);
      const present = before.endpoints.find(({ endpoint }) => endpoint.networkId === network.id);
      if (present !== undefined) return present.endpoint;
      await this.#prepareGateway([attachment]);
      const added = this.#choose(before.request, [attachment], before.endpoints);
      const after = { ...before, endpoints: [...before.endpoints, ...added] };
      this.#context.model.placeSandbox(after);
      try {
        for (const record of added) await attachEndpoint(this.#context, before.path, record);
        await this.#finishChange(after);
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
      const network = this.#context.places.network(reference);
      const gone = this.#leaving(before, network.id);
      if (gone.length === 0)
        throw new AppError(
          'failedPrecondition',
          `container ${before.request.containerName} is not connected to network ${network.name}`,
        );
      const after = { ...before, endpoints: before.endpoints.filter((record) => !gone.includes(record)) };
      this.#context.model.placeSandbox(after);
      for (const record of gone) await detachEndpoint(this.#context, before.path, record);
      await this.#finishChange(after);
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

  sandbox(containerId: string): Sandbox | undefined {
    const record = this.#context.model.sandboxes.get(containerId);
    return record === undefined ? undefined : this.#view(record);
  }

  /** Whether this container takes connections to the published ports of a service; `undefined` for none. */
  serve(containerId: string, serviceId: string | undefined, beforeRouting: () => Promise<void>): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const record = this.#context.model.sandboxes.get(containerId);
      if (record === undefined || record.serving === serviceId) return;
      const { serving: _, ...rest } = record;
      const { model, firewall } = this.#context;
      await model.saveSandbox(serviceId === undefined ? rest : { ...rest, serving: serviceId });
      if (serviceId !== undefined) await beforeRouting();
      const isPublished = model.published.some((each) => each.serviceId === (serviceId ?? record.serving));
      if (isPublished) await firewall.ensure();
    });
  }

  /** After a restart of the agent: containers run on, their name servers and port reservations do not. */
  async adopt(): Promise<void> {
    await Promise.all(
      [...this.#context.model.sandboxes.values()].map((record) =>
        this.#lock
          .run(record.request.containerId, () => this.#adoptOne(record))
          .catch((error: unknown) => {
            // Those that may change their own network can spoil it; the others must not suffer from that.
            const container = record.request.containerName;
            this.#context.report('failed to restore container network state', { container, error });
          }),
      ),
    );
  }

  /** The tasks behind a network's virtual addresses have changed. A container that cannot be told now is told later. */
  async balance(networkId: string): Promise<void> {
    const members = [...this.#context.model.sandboxes.values()].filter(({ endpoints }) =>
      endpoints.some(({ endpoint }) => endpoint.networkId === networkId),
    );
    await Promise.all(
      members.map((record) =>
        this.#balanceOne(record).catch((error: unknown) => {
          const container = record.request.containerName;
          this.#context.report('failed to update service backends in a container', { container, error });
        }),
      ),
    );
  }

  /** A container's device is gone though the container is not. */
  async restorePort(port: string): Promise<void> {
    const owner = [...this.#context.model.sandboxes.values()].find(({ endpoints }) =>
      endpoints.some((record) => record.port === port),
    );
    // Every comparison misses the ports of all containers that are still being set up.
    if (owner !== undefined && !this.#settingUp.has(owner.request.containerId))
      await this.#repair(owner.request.containerId);
  }

  /** Resolves when the changes that are under way have ended. */
  settled(): Promise<void> {
    return this.#lock.settled();
  }

  /** Leaves containers as they are. */
  close(): void {
    for (const reconciler of this.#reconcilers.values()) reconciler[Symbol.dispose]();
    this.#reconcilers.clear();
  }

  #repair(containerId: string): Promise<void> {
    return this.#lock.run(containerId, async () => {
      const record = this.#context.model.sandboxes.get(containerId);
      if (record === undefined || !isAlive(record)) return;
      const lost = await repairEndpoints(this.#context, record);
      if (lost.length === 0) return;
      repairCounts.container++;
      const container = record.request.containerName;
      this.#context.report('container network configuration has drifted; repairing it', { container, lost });
    });
  }

  async #build(request: SandboxRequest): Promise<SandboxRecord> {
    const { model, hostPorts, firewall, namespaces } = this.#context;
    const path = join(namespaces, request.containerId);
    await this.#prepareGateway(request.attachments);
    const endpoints = this.#choose(request, request.attachments, []);
    const ports = hostPorts.take(request.containerId, request.ports);
    let record: SandboxRecord = { request, path, endpoints, ports };
    model.placeSandbox(record);
    this.#settingUp.add(request.containerId);
    try {
      if (ports.length > 0) this.#requireGateway(record);
      this.#leadPorts(record);
      deleteNamespace(path);
      if (request.idMap === undefined) createNamespace(path);
      else await createOwnedNamespace(path, request.idMap);
      setSysctls(path, { ...defaultSysctls, ...request.sysctls });
      await setLoopbackUp(path);
      await Promise.all(endpoints.map((endpoint) => attachEndpoint(this.#context, path, endpoint)));
      await setDefaultRoutes(record);
      if (endpoints.length > 0) record = await this.#startNames(record, { isNew: true });
      if (ports.length > 0) await firewall.ensure();
      return record;
    } catch (error) {
      await this.#tearDownNow(record);
      throw toAppError(error);
    } finally {
      this.#settingUp.delete(request.containerId);
    }
  }

  /** The host's namespace or another container's: nothing is made, and nothing is taken away later. */
  #borrowed(request: SandboxRequest): SandboxRecord {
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

  #leadPorts(record: SandboxRecord): void {
    const gatewayNetworks = new Set(
      [...this.#context.model.networks.values()].filter(providesGateway).map(({ id }) => id),
    );
    this.#context.hostPorts.lead(record.request.containerId, gatewayEndpointOf(record, gatewayNetworks));
  }

  #requireGateway({ request, endpoints }: SandboxRecord): void {
    const gatewayNetworks = endpoints.filter(({ endpoint }) =>
      providesGateway(this.#context.places.network(endpoint.networkId)),
    );
    if (gatewayNetworks.length > 0) return;
    throw new AppError(
      'failedPrecondition',
      `container ${request.containerName} cannot publish ports: none of its networks is connected to the host`,
    );
  }

  /** Must be done before endpoints are chosen, which may not wait for anything. */
  async #prepareGateway(attachments: readonly AttachmentRequest[]): Promise<void> {
    const { networks, host, firewall } = this.#context;
    // Asked by name it may not be there yet: only the other networks can be looked up.
    const asked = attachments.some(({ network }) => network === gatewayNetworkName);
    if (!asked && !this.#needsGateway(attachments)) return;
    const gateway = await networks.ensureGateway();
    // Without its rules, a new gateway's traffic is dropped.
    await Promise.all([host.ensure(), gateway === this.#gatewayWithRules ? undefined : firewall.ensure()]);
    this.#gatewayWithRules = gateway;
  }

  #needsGateway(attachments: readonly AttachmentRequest[]): boolean {
    return attachments.some((attachment) => this.#isOpenOverlay(attachment));
  }

  #isOpenOverlay({ network }: AttachmentRequest): boolean {
    const { driver, internal } = this.#context.places.network(network);
    return driver === 'overlay' && !internal;
  }

  /**
   * Containers of overlay networks get one device more, for the way out and for published ports. Synchronous up to the record's place in
   * the model: else two containers could get one address.
   */
  #choose(
    request: SandboxRequest,
    attachments: readonly AttachmentRequest[],
    present: readonly EndpointRecord[],
  ): EndpointRecord[] {
    const open = attachments.filter((attachment) => this.#isOpenOverlay(attachment));
    const wanted = [...present.map(({ attachment }) => attachment), ...attachments];
    const hasGateway = wanted.some(({ network }) => network === gatewayNetworkName);
    const gatewayPriority = Math.max(0, ...open.map((attachment) => attachment.gatewayPriority ?? 0));
    const gateway = { network: gatewayNetworkName, aliases: [], gatewayPriority };
    const chosen: EndpointRecord[] = [];
    for (const attachment of open.length > 0 && !hasGateway ? [...attachments, gateway] : attachments) {
      const device = freeDevice([...present, ...chosen]);
      chosen.push(this.#context.places.choose(request, attachment, device, chosen));
    }
    return chosen;
  }

  /** What goes when a container leaves a network: the gateway too, with the last network that needed it. */
  #leaving({ request, endpoints }: SandboxRecord, networkId: string): EndpointRecord[] {
    const gone = endpoints.filter(({ endpoint }) => endpoint.networkId === networkId);
    const left = endpoints.filter((record) => !gone.includes(record)).map(({ attachment }) => attachment);
    const asked = request.attachments.some(({ network }) => network === gatewayNetworkName);
    if (asked || this.#needsGateway(left)) return gone;
    return endpoints.filter((record) => gone.includes(record) || record.endpoint.networkName === gatewayNetworkName);
  }

  async #startNames(record: SandboxRecord, { isNew = false } = {}): Promise<SandboxRecord> {
    const { containerId } = record.request;
    const nameServer = await this.#context.nameServers.start({
      containerId,
      namespace: record.path,
      names: this.#names.sourceFor(containerId),
      forwardTo: () => this.forwardTo(this.#context.model.sandboxes.get(containerId) ?? record),
      ...(record.nameServer === undefined ? {} : { place: record.nameServer }),
    });
    const named = { ...record, nameServer };
    this.#context.model.placeSandbox(named);
    this.#reconcilers.set(
      containerId,
      new ContainerReconciler({
        namespace: record.path,
        isNew,
        nameServer,
        turn: this.#turn++,
        ...(record.request.ownMaster === true ? {} : { onLoss: () => this.#repair(containerId) }),
        report: (error) =>
          this.#context.report('failed to repair a container network', {
            container: record.request.containerName,
            error,
          }),
      }),
    );
    await this.#balanceOne(named);
    return named;
  }

  /** A container that has only internal networks must not reach the world by way of names either. */
  forwardTo({ request, endpoints }: SandboxRecord): ForwardServer[] {
    const isOpen = ({ endpoint }: EndpointRecord): boolean => {
      const network = this.#context.model.networks.get(endpoint.networkId);
      return network !== undefined && !network.internal;
    };
    if (!endpoints.some(isOpen)) return [];
    if (request.dns.servers.length > 0) return request.dns.servers.map((address) => ({ address, inside: true }));
    return this.#hostResolver().servers.map((address) => ({ address, inside: false }));
  }

  async #balanceOne({ request, endpoints }: SandboxRecord): Promise<void> {
    const lists = endpoints.map(({ endpoint }) => this.#context.model.states.get(endpoint.networkId)?.balances() ?? []);
    // Much faster than flat() on long lists.
    const balances = Array.of<VirtualService>().concat(...lists);
    await this.#reconcilers.get(request.containerId)?.balance(balances);
  }

  async #adoptOne(record: SandboxRecord): Promise<void> {
    const { containerId, mode } = record.request;
    if (mode !== 'networks') return;
    if (!isAlive(record)) return this.#tearDownNow(record);
    try {
      this.#context.hostPorts.take(containerId, record.ports);
      this.#leadPorts(record);
    } catch (error) {
      this.#context.report('a published port is in use by another process', { container: containerId, error });
    }
    if (record.endpoints.length === 0) return;
    await this.#context.model.saveSandbox(await this.#startNames(record));
  }

  async #tearDownNow(record: SandboxRecord): Promise<void> {
    const { model, hostPorts, nameServers, firewall } = this.#context;
    const { containerId, mode } = record.request;
    nameServers.stop(containerId, record.nameServer);
    this.#reconcilers.get(containerId)?.[Symbol.dispose]();
    this.#reconcilers.delete(containerId);
    hostPorts.release(containerId);
    await model.forgetSandbox(containerId);
    if (mode !== 'networks') return;
    // The rules go first: else a connection could still be led to an address that the next container gets.
    if (record.ports.length > 0 || record.serving !== undefined) await firewall.ensure();
    // The devices end with the namespace. The kernel takes many down at once, but one by one each costs it a grace
    // period of 20 ms and more; should a process keep the namespace alive, the keepers remove the ports that nobody
    // wants.
    deleteNamespace(record.path);
  }

  async #finishChange(record: SandboxRecord): Promise<void> {
    this.#leadPorts(record);
    await setDefaultRoutes(record);
    const named =
      record.nameServer === undefined && record.endpoints.length > 0 ? await this.#startNames(record) : record;
    await this.#balanceOne(named);
    await this.#context.model.saveSandbox(named);
    await this.#context.firewall.ensure();
  }

  async #revert(before: SandboxRecord, added: readonly EndpointRecord[]): Promise<void> {
    this.#context.model.placeSandbox(before);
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
    const shown = record.endpoints.filter(({ endpoint }) => endpoint.networkName !== gatewayNetworkName);
    const owner = request.mode === 'container' ? this.#context.model.sandboxes.get(request.joins ?? '') : undefined;
    if (owner !== undefined) return { ...this.#view(owner), endpoints: [], ports: [] };
    const host = this.#hostResolver();
    const settings = mergeSettings(request.dns, host);
    const own =
      record.nameServer === undefined
        ? settings
        : { ...settings, servers: [nameServerAddress], options: withDots(settings.options) };
    const addresses = shown.flatMap(({ endpoint }) => [
      withoutPrefixLength(endpoint.ipv4),
      withoutPrefixLength(endpoint.ipv6),
    ]);
    return {
      namespacePath: record.path,
      endpoints: shown.map(({ endpoint }) => endpoint),
      ports: record.ports,
      resolvConf: resolvConfText(own),
      hosts: hostsText(
        request,
        addresses,
        this.#hostGateway(record),
        request.mode === 'host' ? hostsOfHost() : undefined,
      ),
    };
  }

  /** The host's settings, where the agent was given none of its own. */
  #hostResolver(): ResolverSettings {
    return mergeSettings(this.#context.dns, parseResolvConf(readIfThere('/etc/resolv.conf')));
  }

  /** The host as this container sees it: the gateway of its first bridge, or the host itself. */
  #hostGateway({ endpoints, path }: SandboxRecord): string {
    if (path === '') return '127.0.0.1';
    const reachable = endpoints.find(({ endpoint }) => endpoint.gatewayIpv4 !== '');
    return reachable?.endpoint.gatewayIpv4 ?? '';
  }
}

const isAlive = ({ path }: SandboxRecord): boolean => path === '' || isNamespace(path);

/** One-word names are asked for as they are before a search domain is tried: they are mostly services. */
const withDots = (options: readonly string[]): readonly string[] =>
  options.some((option) => option.startsWith('ndots:')) ? options : [...options, 'ndots:0'];

const hostsOfHost = (): string[] => readIfThere('/etc/hosts').trimEnd().split('\n');

function readIfThere(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

function freeDevice(endpoints: readonly EndpointRecord[]): string {
  const taken = new Set(endpoints.map(({ endpoint }) => endpoint.device));
  let number = 0;
  while (taken.has(`eth${number}`)) number++;
  return `eth${number}`;
}
