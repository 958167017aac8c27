import { join } from 'node:path';
import * as z from 'zod';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { isEqual } from '../../proto/model/index.ts';
import { ownsHostLink, peersById } from './host-plan.ts';
import type { Cluster, HostModel } from './host-plan.ts';
import { NetworkIndex } from './network-index.ts';
import { RecordStore } from './record-store.ts';
import { drivers, isBridge } from './records.ts';
import type { NetworkRecord, SandboxRecord } from './records.ts';
import { noUplinks } from './uplinks.ts';

/** Only what tells a record from rubbish: these files are our own. */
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
}

interface ClusterChange {
  /** Those that are not among `nodes` were removed. */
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
  return { nodeId: first.nodeId, nodes: [...nodes.values()], published };
}

function parseIndex(value: unknown, lines: readonly unknown[]): NetworkIndex | undefined {
  const parse = parser<NetworkState>(stateShape);
  const first = parse(value);
  return first && new NetworkIndex(first.networkId, first, ...lines.flatMap((line) => parse(line) ?? []));
}

export interface ModelOptions {
  /** Survives a reboot: networks that users made. */
  readonly stateDirectory: string;
  /** Must not survive a reboot: namespaces and what hangs on them. */
  readonly runDirectory: string;
}

/** What this host should have, in memory and on disk. Whoever changes it brings the kernel in line afterwards. */
export class NetworkModel {
  readonly #networkStore: RecordStore<NetworkRecord>;
  readonly #clusterNetworkStore: RecordStore<NetworkRecord>;
  readonly #sandboxStore: RecordStore<SandboxRecord>;
  readonly #stateStore: RecordStore<NetworkState>;
  readonly #clusterStore: RecordStore<ClusterRecord>;
  readonly networks: Map<string, NetworkRecord>;
  readonly sandboxes: Map<string, SandboxRecord>;
  readonly states: Map<string, NetworkIndex>;
  nodes: readonly NodeAddress[];
  published: readonly PublishedService[];
  /** This host's id in the cluster; empty outside of one. */
  nodeId: string;
  underlayMtu = 1500;
  localVtep = '';
  uplinks = noUplinks;
  /** MAC addresses that bridges had when the agent started, by interface name. */
  readonly adoptedMacs = new Map<string, string>();
  /** Grows with each change of a container's place. */
  revision = 0;
  #members: (Pick<ClusterRecord, 'nodeId' | 'nodes'> & Pick<Cluster, 'self' | 'peers'>) | undefined;

  constructor({ stateDirectory, runDirectory }: ModelOptions) {
    const inMemory = (name: string) => ({ directory: join(runDirectory, name), durable: false });
    this.#networkStore = new RecordStore({ directory: join(stateDirectory, 'networks'), durable: true });
    this.#clusterNetworkStore = new RecordStore(inMemory('cluster-networks'));
    this.#sandboxStore = new RecordStore(inMemory('sandboxes'));
    this.#stateStore = new RecordStore(inMemory('states'));
    this.#clusterStore = new RecordStore(inMemory('cluster'));
    this.networks = new Map([
      ...this.#networkStore.readAll(parser<NetworkRecord>(networkShape)),
      ...this.#clusterNetworkStore.readAll(parser<NetworkRecord>(networkShape)),
    ]);
    this.sandboxes = this.#sandboxStore.readAll(parser<SandboxRecord>(sandboxShape));
    this.states = this.#stateStore.readAll(parseIndex);
    const cluster = this.#clusterStore.readAll(parseCluster).get('cluster');
    this.nodeId = cluster?.nodeId ?? '';
    // An agent from before nodes told their addresses may have written this.
    this.nodes = (cluster?.nodes ?? []).map((node) => ({ ...node, addresses: node.addresses ?? [] }));
    this.published = cluster?.published ?? [];
  }

  /** By id, name, or an id's beginning that fits only one. */
  findNetwork(reference: string): NetworkRecord | undefined {
    const exact = this.networks.get(reference);
    if (exact !== undefined) return exact;
    const all = [...this.networks.values()];
    const named = all.find(({ name }) => name === reference);
    const beginning = all.filter(({ id }) => reference.length >= 4 && id.startsWith(reference));
    return named ?? (beginning.length === 1 ? beginning[0] : undefined);
  }

  ownsLink(name: string): boolean {
    return ownsHostLink(name) || this.networks.values().some((each) => isBridge(each) && each.device === name);
  }

  async saveNetwork(network: NetworkRecord): Promise<void> {
    this.networks.set(network.id, network);
    await this.#storeOf(network).write(network.id, network);
  }

  async forgetNetwork(network: NetworkRecord): Promise<void> {
    this.networks.delete(network.id);
    this.states.delete(network.id);
    await this.#storeOf(network).remove(network.id);
    await this.#stateStore.remove(network.id);
  }

  /** In memory alone: its addresses are taken from now on, while the kernel is still being told. */
  placeSandbox(sandbox: SandboxRecord): void {
    this.revision++;
    this.sandboxes.set(sandbox.request.containerId, sandbox);
  }

  async saveSandbox(sandbox: SandboxRecord): Promise<void> {
    this.placeSandbox(sandbox);
    await this.#sandboxStore.write(sandbox.request.containerId, sandbox);
  }

  async forgetSandbox(containerId: string): Promise<void> {
    this.revision++;
    this.sandboxes.delete(containerId);
    await this.#sandboxStore.remove(containerId);
  }

  /** Stores a complete or incremental state that has been applied to the index. */
  async saveState(index: NetworkIndex, state: NetworkState): Promise<void> {
    this.states.set(state.networkId, index);
    if (state.incremental) await this.#stateStore.append(state.networkId, state, () => index.toState());
    else await this.#stateStore.write(state.networkId, state);
  }

  /** Returns the IDs of the nodes that joined, left or changed. The others keep their objects, which key caches. */
  setNodes(nodes: readonly NodeAddress[]): string[] {
    const { self, peers } = this.cluster();
    const [before, byId] = [this.nodes, peersById(peers)];
    const changed: string[] = [];
    let remaining = 0;
    this.nodes = nodes.map((node) => {
      const known = node.nodeId === this.nodeId ? self : byId.get(node.nodeId);
      if (known !== undefined) remaining++;
      // A leader of an earlier version knows nothing of encryption, which must not turn it off.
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

  async saveCluster(change?: ClusterChange): Promise<void> {
    const whole = { nodeId: this.nodeId, nodes: this.nodes, published: this.published };
    if (change === undefined) await this.#clusterStore.write('cluster', whole);
    else await this.#clusterStore.append('cluster', change, () => whole);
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
      states: this.states,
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
      adoptedMacs: this.adoptedMacs,
    };
  }

  #storeOf({ scope }: NetworkRecord): RecordStore<NetworkRecord> {
    return scope === 'cluster' ? this.#clusterNetworkStore : this.#networkStore;
  }
}
