import { setTimeout as sleep } from 'node:timers/promises';
import { untilAborted, type Log } from '../../proto/base/index.ts';
import type { Assignments } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import type { NetworkVersion } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { meshNetworkId, type Network } from '../../proto/model/index.ts';
import { AppError, decode } from '../../proto/rpc/index.ts';
import { mergeNetworkState } from './network-state.ts';

/** The part of the host's network that the cluster drives. Every call brings the kernel to the given state, or throws why not. */
export interface ClusterNetwork {
  /** Ids of the cluster's networks that this host has, also from the agent before. */
  clusterNetworks(): readonly string[];
  applyNodes(nodes: readonly NodeAddress[]): Promise<void>;
  applyNetwork(network: Network, state: NetworkState): Promise<void>;
  removeNetwork(networkId: string): Promise<void>;
  applyPublished(services: readonly PublishedService[]): Promise<void>;
}

export interface NetworkSyncPorts {
  readonly network: ClusterNetwork;
  /** The leader's complete state; rejects while there is no leader. */
  readonly fetch: (networkId: string) => Promise<NetworkState>;
  /** Calls back with what the bus says of a network, until the result is called. */
  readonly subscribe: (networkId: string, listener: (data: Uint8Array) => void) => () => void;
  /** The kernel has a newer version of a network. */
  readonly onApplied: () => void;
  readonly log: Log;
}

const clearTimeoutMs = 15_000;
const retryMs = { first: 100, max: 5000 };

/** One network of the cluster on this host: the newest state that is known, and the one that the kernel has. */
interface Followed {
  network: Network;
  known?: NetworkState;
  appliedVersion: number;
  /** Newest version that anybody has told of. */
  wantedVersion: number;
  working: boolean;
  /** The network's own wishes (subnets, options) changed since the last programming. */
  stale: boolean;
  unsubscribe: () => void;
  applied: PromiseWithResolvers<void>;
}

/**
 * Keeps the kernel's view of the cluster's networks up to date. The bus brings changes at once; versions in the leader's heartbeats
 * tell when one was missed, and then the complete state is fetched.
 */
export class NetworkSync {
  readonly #ports: NetworkSyncPorts;
  readonly #followed = new Map<string, Followed>();
  readonly #nodes = new Map<string, NodeAddress>();
  readonly #stopped = new AbortController();
  #meshVersion = 0;
  /** Changes of nodes and published ports follow one another. */
  #queue: Promise<void> = Promise.resolve();

  constructor(ports: NetworkSyncPorts) {
    this.#ports = ports;
  }

  apply(assignments: Assignments): void {
    if (assignments.complete) this.#nodes.clear();
    for (const node of assignments.nodes) this.#nodes.set(node.nodeId, node);
    for (const id of assignments.removedNodeIds) this.#nodes.delete(id);
    if (assignments.complete || assignments.nodes.length > 0 || assignments.removedNodeIds.length > 0) {
      const nodes = [...this.#nodes.values()];
      this.#enqueue('nodes', () => this.#ports.network.applyNodes(nodes));
    }
    if (assignments.published !== undefined) {
      const { services, version } = assignments.published;
      this.#enqueue('published ports', async () => {
        await this.#ports.network.applyPublished(services);
        this.#meshVersion = version;
        this.#ports.onApplied();
      });
    }
    for (const network of assignments.networks) this.#follow(network);
    const present = new Set(assignments.networks.map(({ id }) => id));
    const gone = assignments.complete
      ? [...this.#all()].filter((id) => !present.has(id))
      : assignments.removedNetworkIds;
    for (const id of gone) this.#unfollow(id);
  }

  /** The leader's newest versions: whoever is behind fetches. */
  observe(versions: readonly NetworkVersion[]): void {
    for (const { networkId, version } of versions) {
      const followed = this.#followed.get(networkId);
      if (followed !== undefined && version > followed.wantedVersion) followed.wantedVersion = version;
      if (followed !== undefined) void this.#work(followed);
    }
  }

  /** What this host's kernel has: others wait for it before they use addresses again, or stop who served. */
  acknowledged(): readonly { networkId: string; version: number }[] {
    const networks = [...this.#followed].map(([networkId, { appliedVersion }]) => ({
      networkId,
      version: appliedVersion,
    }));
    return [...networks, { networkId: meshNetworkId, version: this.#meshVersion }].filter(({ version }) => version > 0);
  }

  /** Resolves when the networks are programmed and containers may join. */
  async ready(networkIds: readonly string[], signal: AbortSignal): Promise<void> {
    const applied = networkIds.flatMap((id) => this.#followed.get(id)?.applied.promise ?? []);
    await untilAborted(Promise.all(applied), signal);
  }

  /** Leaves everything in the kernel as it is. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    for (const { unsubscribe } of this.#followed.values()) unsubscribe();
    await this.#queue;
  }

  /** The node has left the cluster: nothing of it stays in the kernel. */
  async clear(): Promise<void> {
    for (const id of this.#all()) this.#unfollow(id);
    this.#enqueue('published ports', () => this.#ports.network.applyPublished([]));
    this.#enqueue('nodes', () => this.#ports.network.applyNodes([]));
    // Steps are repeated until they succeed; leaving must end all the same.
    const timeouts = setTimeout(() => this.#stopped.abort(), clearTimeoutMs);
    await this.#queue;
    clearTimeout(timeouts);
    await this.stop();
  }

  #enqueue(what: string, step: () => Promise<void>): void {
    this.#queue = this.#queue.then(() => this.#persist(what, step));
  }

  /** The kernel must get there: a step is tried until it succeeds or the agent stops. */
  async #persist(what: string, step: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopped;
    for (let delayMs = retryMs.first; !signal.aborted; delayMs = Math.min(delayMs * 2, retryMs.max)) {
      try {
        await step();
        return;
      } catch (error) {
        this.#ports.log.warn({ err: error }, `failed to apply ${what}; retrying`);
        await sleep(delayMs, undefined, { signal }).catch(() => undefined);
      }
    }
  }

  #follow(network: Network): void {
    const known = this.#followed.get(network.id);
    if (known !== undefined) {
      known.network = network;
      known.stale = true;
      void this.#work(known);
      return;
    }
    const unsubscribe = this.#ports.subscribe(network.id, (data) => this.#hear(network.id, data));
    const start = { appliedVersion: 0, wantedVersion: 1, working: false, stale: false };
    const followed: Followed = { network, ...start, unsubscribe, applied: Promise.withResolvers<void>() };
    this.#followed.set(network.id, followed);
    void this.#work(followed);
  }

  /** Also networks that only the agent before has followed. */
  #all(): ReadonlySet<string> {
    return new Set([...this.#followed.keys(), ...this.#ports.network.clusterNetworks()]);
  }

  #unfollow(networkId: string): void {
    this.#followed.get(networkId)?.unsubscribe();
    this.#followed.delete(networkId);
    this.#enqueue(`removal of network ${networkId}`, async () => {
      if (!this.#followed.has(networkId)) await this.#ports.network.removeNetwork(networkId).catch(unlessMissing);
    });
  }

  #hear(networkId: string, data: Uint8Array): void {
    const followed = this.#followed.get(networkId);
    if (followed === undefined) return;
    const change = decode('NetworkState', data);
    if (change.networkId !== networkId) return;
    followed.wantedVersion = Math.max(followed.wantedVersion, change.version);
    if (followed.known !== undefined) followed.known = mergeNetworkState(followed.known, change) ?? followed.known;
    void this.#work(followed);
  }

  /** One worker per network: it goes on until the kernel has the newest version. */
  async #work(followed: Followed): Promise<void> {
    if (followed.working) return;
    followed.working = true;
    const { spec } = followed.network;
    try {
      while (this.#isCurrent(followed) && (followed.appliedVersion < followed.wantedVersion || followed.stale)) {
        await this.#persist(`network ${spec.name}`, async () => {
          if (this.#isCurrent(followed)) await this.#bringUp(followed);
        });
      }
    } finally {
      followed.working = false;
    }
  }

  #isCurrent(followed: Followed): boolean {
    return this.#followed.get(followed.network.id) === followed && !this.#stopped.signal.aborted;
  }

  async #bringUp(followed: Followed): Promise<void> {
    const { id } = followed.network;
    if (followed.known === undefined || followed.known.version < followed.wantedVersion) {
      const fetched = await this.#ports.fetch(id);
      // Its removal came first: nobody would remove it again.
      if (!this.#isCurrent(followed)) return;
      if (fetched.version < followed.wantedVersion && followed.wantedVersion > 1) {
        throw new AppError('unavailable', `the leader has only version ${fetched.version} of the network`);
      }
      if (followed.known === undefined || fetched.version > followed.known.version) followed.known = fetched;
    }
    const state = followed.known;
    followed.stale = false;
    await this.#ports.network.applyNetwork(followed.network, state);
    followed.appliedVersion = state.version;
    followed.wantedVersion = Math.max(followed.wantedVersion, state.version);
    followed.applied.resolve();
    this.#ports.onApplied();
  }
}

/** A network that was taken away before the leader told its state never came into the kernel. */
function unlessMissing(error: unknown): void {
  if (!(error instanceof AppError) || error.code !== 'notFound') throw error;
}
