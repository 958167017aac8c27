import { join } from 'node:path';
import * as z from 'zod';
import { Notifier } from '../../proto/base/index.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { isEqual } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { hasIpv6 } from '../host/index.ts';
import type { VirtualService } from './balancer/balancer-plan.ts';
import { hostAliasOf } from './gateway/gateway-plan.ts';
import { gatewayEndpointOf, isEncrypted, ownsHostLink, peersById } from './namespaces/host-plan.ts';
import type { Cluster, HostModel } from './namespaces/host-plan.ts';
import { applyIncrement, planNeighbours, selectPeers, type PeerChange } from './namespaces/increments.ts';
import { memoize } from '../../proto/base/memoize.ts';
import { expandPorts, mergePorts } from '../../proto/model/network/port-range.ts';
import { NetworkIndex } from './network-index.ts';
import type { Step } from './namespaces/plan.ts';
import { UsedServices } from './names/used-services.ts';
import type { Detour } from './detours/addressing.ts';
import { noDeadLinks, unreachableNodes, type DeadLinks } from './paths/dead-links.ts';
import { RecordStore } from './record-store.ts';
import { drivers, endpointsOf, isBridge, isOverlay, providesGateway } from './records.ts';
import type { EndpointRecord, NetworkRecord, SandboxRecord } from './records.ts';
import { noUplinks } from './underlay/uplinks.ts';

/** The schemas of the stored records. They only need to detect damage, because the agent itself wrote these files. */
const networkShape = z.looseObject({ id: z.string(), name: z.string(), driver: z.enum(drivers) });
const sandboxShape = z.looseObject({
  request: z.looseObject({ containerId: z.string() }),
  endpoints: z.array(z.unknown()),
});
const clusterShape = z.looseObject({
  nodeId: z.string(),
  nodes: z.array(z.unknown()),
  published: z.array(z.unknown()),
});
const changeShape = clusterShape.partial();
const stateShape = z.looseObject({ networkId: z.string(), endpoints: z.array(z.unknown()) });

const parser =
  <T>(shape: z.ZodType) =>
  (value: unknown): T | undefined => {
    const isRecord = (data: unknown): data is T => shape.safeParse(data).success;
    return isRecord(value) ? value : undefined;
  };

interface ClusterRecord {
  readonly nodeId: string;
  readonly nodes: readonly NodeAddress[];
  readonly published: readonly PublishedService[];
  readonly usesMesh?: boolean;
}

interface ClusterChange {
  /** The IDs of the nodes that joined, changed or left. An ID without an entry in `nodes` is a node that was removed. */
  readonly nodeIds?: readonly string[];
  readonly nodes?: readonly NodeAddress[];
  readonly published?: readonly PublishedService[];
}

function parseCluster(value: unknown, lines: readonly unknown[]): ClusterRecord | undefined {
  const first = parser<ClusterRecord>(clusterShape)(value);
  if (first === undefined) return undefined;
  const changes: ClusterChange[] = [first, ...lines.flatMap((line) => parser<ClusterChange>(changeShape)(line) ?? [])];
  const nodes = new Map<string, NodeAddress>();
  for (const change of changes) {
    for (const id of change.nodeIds ?? []) nodes.delete(id);
    for (const node of change.nodes ?? []) nodes.set(node.nodeId, node);
  }
  const published = changes.findLast((change) => change.published !== undefined)?.published ?? [];
  // `usesMesh` defaults to true, because an older agent always set up the routing mesh, which may still carry connections.
  return {
    nodeId: first.nodeId,
    usesMesh: first.usesMesh ?? true,
    nodes: [...nodes.values()],
    published: withPorts(published, mergePorts),
  };
}

/** Converts between ranges and the single ports in the stored record, which the previous release must be able to read. */
function withPorts(services: readonly PublishedService[], convert: typeof expandPorts): PublishedService[] {
  const converted = <T extends Pick<PublishedService, 'ports'>>(one: T): T => ({ ...one, ports: convert(one.ports) });
  return services.map(({ retained, ...service }) => ({
    ...converted(service),
    ...(retained && { retained: { groups: retained.groups.map(converted) } }),
  }));
}

function parseIndex(value: unknown, lines: readonly unknown[]): NetworkIndex | undefined {
  const parse = parser<NetworkState>(stateShape);
  const first = parse(value);
  return first && new NetworkIndex(first.networkId, first, ...lines.flatMap((line) => parse(line) ?? []));
}

const noServices: readonly VirtualService[] = [];
/** Concatenates two lists, and returns the same object for the same two. A network replaces its list on every change. */
const joined = memoize((first: readonly VirtualService[]) =>
  memoize((second: readonly VirtualService[]) => first.concat(second)),
);

export interface ModelOptions {
  /** The directory for records that survive a reboot, which are the user-defined networks. */
  readonly stateDirectory: string;
  /** The directory for what must not survive a reboot: namespaces and their records. */
  readonly runDirectory: string;
}

export interface StateChange {
  readonly networkId: string;
  /** The steps that apply an incremental change to the overlay's namespace, or undefined if the complete state was replaced. */
  readonly steps: readonly Step[] | undefined;
  readonly movedAddresses: ReadonlySet<string>;
}

/** The model as its users see it. It is read-only, so that every change goes through a method that reports the change. */
export type NetworkModel = Readonly<Model>;

export const loadModel = (options: ModelOptions): NetworkModel => new Model(options);

/**
 * The desired network state of this host, in memory and on disk. Listeners are notified of a change at once, before it is written to disk.
 */
class Model {
  readonly changes = {
    /** Fires when this node's ID or entry changes, or when the node list is replaced as a whole. */
    cluster: new Notifier(),
    /** Fires when only other nodes have joined, left or changed. */
    peers: new Notifier<PeerChange>(),
    underlay: new Notifier(),
    published: new Notifier(),
    deadLinks: new Notifier(),
    detours: new Notifier(),
    /** The ID of a network that was added, changed or removed. */
    network: new Notifier<string>(),
    state: new Notifier<StateChange>(),
    /** Fires when a container's sandbox is saved or removed. `isExposed` is true if the container has or had published ports. */
    sandbox: new Notifier<{ readonly containerId: string; readonly isExposed: boolean }>(),
  };
  readonly #networkStore: RecordStore<NetworkRecord>;
  readonly #clusterNetworkStore: RecordStore<NetworkRecord>;
  readonly #sandboxStore: RecordStore<SandboxRecord>;
  readonly #stateStore: RecordStore<NetworkState>;
  readonly #clusterStore: RecordStore<ClusterRecord>;
  readonly #networks: Map<string, NetworkRecord>;
  readonly #sandboxes: Map<string, SandboxRecord>;
  readonly #states: Map<string, NetworkIndex>;
  readonly networks: ReadonlyMap<string, NetworkRecord>;
  readonly sandboxes: ReadonlyMap<string, SandboxRecord>;
  readonly states: ReadonlyMap<string, NetworkIndex>;
  readonly usedServices: UsedServices;
  nodes: readonly NodeAddress[];
  published: readonly PublishedService[];
  /** Whether the routing mesh is set up on this host; see `Cluster.usesMesh`. */
  usesMesh: boolean;
  /** This host's node ID, or empty if the host is not in a cluster. */
  nodeId: string;
  underlayMtu = 1500;
  localVtep = '';
  uplinks = noUplinks;
  deadLinks = noDeadLinks;
  /** See `Cluster.detours`. */
  detours: readonly Detour[] = [];
  /** See `Cluster.cannotFlood`. */
  cannotFlood = false;
  /** MAC addresses that bridges had when the agent started, by interface name. */
  readonly adoptedMacs = new Map<string, string>();
  /** Increases with each change of `sandboxes`. */
  revision = 0;
  #members: (Pick<ClusterRecord, 'nodeId' | 'nodes'> & Pick<Cluster, 'self' | 'peers'>) | undefined;

  constructor({ stateDirectory, runDirectory }: ModelOptions) {
    const inMemory = (name: string) => ({ directory: join(runDirectory, name), durable: false });
    this.#networkStore = new RecordStore({ directory: join(stateDirectory, 'networks'), durable: true });
    this.#clusterNetworkStore = new RecordStore(inMemory('cluster-networks'));
    this.#sandboxStore = new RecordStore(inMemory('sandboxes'));
    this.#stateStore = new RecordStore(inMemory('states'));
    this.#clusterStore = new RecordStore(inMemory('cluster'));
    this.usedServices = new UsedServices(join(runDirectory, 'used-services'));
    this.networks = this.#networks = new Map([
      ...this.#networkStore.readAll(parser<NetworkRecord>(networkShape)),
      ...this.#clusterNetworkStore.readAll(parser<NetworkRecord>(networkShape)),
    ]);
    this.sandboxes = this.#sandboxes = this.#sandboxStore.readAll(parser<SandboxRecord>(sandboxShape));
    this.states = this.#states = this.#stateStore.readAll(parseIndex);
    const cluster = this.#clusterStore.readAll(parseCluster).get('cluster');
    this.nodeId = cluster?.nodeId ?? '';
    // Default `addresses` to an empty list, because an older agent did not store that field.
    this.nodes = (cluster?.nodes ?? []).map((node) => ({ ...node, addresses: node.addresses ?? [] }));
    this.published = cluster?.published ?? [];
    this.usesMesh = cluster?.usesMesh ?? false;
  }

  /** Finds a network by ID, name or unique ID prefix. */
  findNetwork(reference: string): NetworkRecord | undefined {
    const exact = this.networks.get(reference);
    if (exact !== undefined) return exact;
    const all = [...this.networks.values()];
    const named = all.find(({ name }) => name === reference);
    const matches = all.filter(({ id }) => reference.length >= 4 && id.startsWith(reference));
    return named ?? (matches.length === 1 ? matches[0] : undefined);
  }

  network(reference: string): NetworkRecord {
    const network = this.findNetwork(reference);
    if (network === undefined) throw new AppError('notFound', `network ${reference} not found`);
    return network;
  }

  sandboxesOn(networkId: string): SandboxRecord[] {
    return [...this.sandboxes.values()].filter((sandbox) => endpointsOf(networkId, [sandbox]).length > 0);
  }

  ownsLink(name: string): boolean {
    return ownsHostLink(name) || this.networks.values().some((each) => isBridge(each) && each.device === name);
  }

  /** Whether the host's firewall has rules for the container. */
  isExposed(sandbox: SandboxRecord | undefined): boolean {
    if (sandbox === undefined) return false;
    return sandbox.ports.length > 0 || this.published.some(({ serviceId }) => serviceId === sandbox.serving);
  }

  /** The addresses at which the host reaches a container; empty if it has none. */
  gatewayAddresses(containerId: string): { ipv4: string; ipv6: string } {
    return gatewayEndpointOf(this.sandboxes.get(containerId)?.endpoints ?? [], (id) => {
      const network = this.networks.get(id);
      return network !== undefined && providesGateway(network);
    });
  }

  /** Containers on the same networks get the same list object, so that they share the plan for each change. */
  virtualServices(endpoints: readonly EndpointRecord[]): readonly VirtualService[] {
    return endpoints.reduce(
      (all, { endpoint }) => {
        const own = this.states.get(endpoint.networkId)?.balances();
        return own === undefined ? all : joined(all)(own);
      },
      hostAliasOf(endpoints, this.networks) ?? noServices,
    );
  }

  async saveNetwork(network: NetworkRecord): Promise<void> {
    this.#networks.set(network.id, network);
    this.changes.network.notify(network.id);
    await this.#storeOf(network).write(network.id, network);
  }

  async removeNetwork(network: NetworkRecord): Promise<void> {
    this.#networks.delete(network.id);
    this.#states.delete(network.id);
    this.changes.network.notify(network.id);
    await this.#storeOf(network).remove(network.id);
    await this.#stateStore.remove(network.id);
  }

  /** Reserves addresses and bridge ports while the interfaces are created. `saveSandbox` or `removeSandbox` must follow. */
  reserveSandbox(sandbox: SandboxRecord): void {
    this.revision++;
    this.#sandboxes.set(sandbox.request.containerId, sandbox);
  }

  async saveSandbox(sandbox: SandboxRecord): Promise<void> {
    const { containerId } = sandbox.request;
    const isExposed = this.isExposed(sandbox) || this.isExposed(this.sandboxes.get(containerId));
    this.reserveSandbox(sandbox);
    this.changes.sandbox.notify({ containerId, isExposed });
    await this.#sandboxStore.write(containerId, sandbox);
  }

  async removeSandbox(containerId: string): Promise<void> {
    const isExposed = this.isExposed(this.sandboxes.get(containerId));
    this.revision++;
    this.#sandboxes.delete(containerId);
    this.changes.sandbox.notify({ containerId, isExposed });
    await Promise.all([this.usedServices.forget(containerId), this.#sandboxStore.remove(containerId)]);
  }

  /** Applies a complete or incremental state to a network's index, and stores it. */
  async saveState(network: NetworkRecord, state: NetworkState): Promise<void> {
    const { id: networkId } = network;
    const index = this.states.get(networkId) ?? new NetworkIndex(networkId);
    this.#states.set(networkId, index);
    index.setUnreachable(this.#unreachableOn(network));
    if (!state.incremental) index.apply(state);
    const steps = state.incremental ? applyIncrement(network, index, this.cluster(), state) : undefined;
    this.changes.state.notify({ networkId, steps, movedAddresses: index.movedAddresses });
    if (state.incremental) await this.#stateStore.append(networkId, state, () => index.toState());
    else await this.#stateStore.write(networkId, state);
  }

  /** Reports addresses whose traffic now belongs to another container, or has to return to the right one. */
  moveAddresses(network: NetworkRecord, addresses: readonly string[]): void {
    const index = this.states.get(network.id);
    if (index === undefined || addresses.length === 0) return;
    const steps = planNeighbours(network, index, this.cluster(), addresses);
    this.changes.state.notify({ networkId: network.id, steps, movedAddresses: new Set(addresses) });
  }

  setUnderlay(facts: Partial<Pick<Model, 'uplinks' | 'underlayMtu' | 'localVtep' | 'cannotFlood'>>): void {
    const current = (): unknown[] => [this.uplinks, this.underlayMtu, this.localVtep, this.cannotFlood];
    const before = current();
    Object.assign(this, facts);
    if (!isEqual(before, current())) this.changes.underlay.notify();
  }

  setDeadLinks(links: DeadLinks): void {
    if (links === this.deadLinks) return;
    const isChanged = !isEqual(links, this.deadLinks);
    this.deadLinks = links;
    if (isChanged) this.changes.deadLinks.notify();
    // Visit the networks even if the links are the same, because encryption may have moved a network to the other path.
    for (const [networkId, index] of this.states)
      if (index.setUnreachable(this.#unreachableOn(this.networks.get(networkId))))
        this.changes.state.notify({ networkId, steps: [], movedAddresses: new Set() });
  }

  setDetours(detours: readonly Detour[]): void {
    if (isEqual(detours, this.detours)) return;
    this.detours = detours;
    this.changes.detours.notify();
  }

  /** Only an overlay's packets take the paths that are measured. */
  #unreachableOn(network: NetworkRecord | undefined): readonly string[] {
    if (network === undefined || !isOverlay(network)) return [];
    return unreachableNodes(this.deadLinks, isEncrypted(network, this.cluster()));
  }

  async setNodeId(nodeId: string): Promise<void> {
    if (nodeId === this.nodeId) return;
    this.nodeId = nodeId;
    this.changes.cluster.notify();
    await this.#saveCluster();
  }

  async useMesh(): Promise<void> {
    this.usesMesh = true;
    this.changes.cluster.notify();
    await this.#saveCluster();
  }

  async setPublished(published: readonly PublishedService[]): Promise<void> {
    this.published = published;
    this.changes.published.notify();
    await this.#saveCluster({ published: withPorts(published, expandPorts) });
  }

  async setNodes(nodes: readonly NodeAddress[]): Promise<void> {
    const before = this.cluster();
    const nodeIds = this.#mergeNodes(nodes);
    const after = this.cluster();
    // Treat an unchanged node list as a full update, because it is a retry or the first list of a session.
    const isIncrement = nodeIds.length > 0 && after.self !== undefined && after.self === before.self;
    if (isIncrement) this.changes.peers.notify({ before, after, nodeIds });
    else this.changes.cluster.notify();
    await this.#saveCluster(isIncrement ? { nodeIds, nodes: selectPeers(after, nodeIds) } : undefined);
  }

  /**
   * Replaces the node list, and returns the IDs of the nodes that joined, left or changed. Unchanged nodes keep their objects, because
   * caches use those objects as keys.
   */
  #mergeNodes(nodes: readonly NodeAddress[]): string[] {
    const { self, peers } = this.cluster();
    const [before, byId] = [this.nodes, peersById(peers)];
    const changed: string[] = [];
    let remaining = 0;
    this.nodes = nodes.map((node) => {
      const known = node.nodeId === this.nodeId ? self : byId.get(node.nodeId);
      if (known !== undefined) remaining++;
      // Keep a node's known encryption settings if the update has none. A leader of an earlier version does not send them, and that must
      // not turn encryption off.
      const next =
        node.encryption === undefined && known?.encryption !== undefined
          ? { ...node, encryption: known.encryption }
          : node;
      if (known !== undefined && isEqual(known, next)) return known;
      changed.push(node.nodeId);
      return next;
    });
    if (remaining === before.length) return changed;
    return [...changed, ...before.map(({ nodeId }) => nodeId).filter((id) => !peersById(nodes).has(id))];
  }

  async #saveCluster(change?: ClusterChange): Promise<void> {
    const { nodeId, nodes, published, usesMesh } = this;
    const whole = (): ClusterRecord => ({ nodeId, nodes, published: withPorts(published, expandPorts), usesMesh });
    if (change === undefined) await this.#clusterStore.write('cluster', whole());
    else await this.#clusterStore.append('cluster', change, whole);
  }

  cluster(): Cluster {
    const { nodes, nodeId } = this;
    if (this.#members?.nodes !== nodes || this.#members.nodeId !== nodeId) {
      const self = nodes.find((node) => node.nodeId === nodeId);
      this.#members = { nodes, nodeId, ...(self && { self }), peers: nodes.filter((node) => node !== self) };
    }
    const { self, peers } = this.#members;
    return {
      ...(self && { self }),
      peers,
      published: this.published,
      usesMesh: this.usesMesh,
      cannotFlood: this.cannotFlood,
      states: this.states,
      deadLinks: this.deadLinks,
      detours: this.detours,
      underlayMtu: this.underlayMtu,
      localVtep: this.localVtep,
    };
  }

  host(): HostModel {
    return {
      networks: [...this.networks.values()],
      sandboxes: [...this.sandboxes.values()],
      cluster: this.cluster(),
      uplinkMtu: this.uplinks.mtu,
      hasIpv6: hasIpv6(),
      adoptedMacs: this.adoptedMacs,
    };
  }

  #storeOf({ scope }: NetworkRecord): RecordStore<NetworkRecord> {
    return scope === 'cluster' ? this.#clusterNetworkStore : this.#networkStore;
  }
}
