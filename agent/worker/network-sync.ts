import { setTimeout as sleep } from 'node:timers/promises';
import { untilAborted, type Log } from '../../proto/base/index.ts';
import type { Assignments } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { FeedUpdate } from '../../proto/gen/tallship/v1/FeedUpdate.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import type { NetworkVersion } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { meshNetworkId, type Network } from '../../proto/model/index.ts';
import { nodesFeed } from '../../proto/rpc/feed-page.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { digestsOf, FeedReplica } from './feed-replica.ts';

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
  /** The complete state, from a leader without feeds; rejects while there is no leader. */
  readonly fetch: (networkId: string) => Promise<NetworkState>;
  /** The kernel has a newer version of a network. */
  readonly onApplied: () => void;
  readonly log: Log;
}

const clearTimeoutMs = 15_000;
const retryMs = { first: 100, max: 5000 };

/** One network of the cluster on this host: the newest state that is known, and the one that the kernel has. */
interface Followed {
  network: Network;
  readonly replica: FeedReplica;
  appliedVersion: number;
  /** The newest version that a leader without feeds has announced. */
  wantedVersion: number;
  working: boolean;
  /** The network or its content has changed since it was last programmed. */
  stale: boolean;
  applied: PromiseWithResolvers<void>;
}

/**
 * Keeps the kernel's view of the cluster's networks up to date from the session's feeds. A leader without feeds announces versions
 * in its heartbeat responses, and the complete state is then fetched.
 */
export class NetworkSync {
  readonly #ports: NetworkSyncPorts;
  readonly #followed = new Map<string, Followed>();
  readonly #nodes = new FeedReplica();
  readonly #published = new FeedReplica();
  /** Queued steps that have not started, and so will see any further change. */
  readonly #waiting = new Set<string>();
  readonly #stopped = new AbortController();
  #meshVersion = 0;
  #hasFeeds = false;
  /** Changes of nodes and published ports follow one another. */
  #queue: Promise<void> = Promise.resolve();

  constructor(ports: NetworkSyncPorts) {
    this.#ports = ports;
  }

  apply(assignments: Assignments): void {
    if (assignments.complete) {
      this.#hasFeeds = assignments.feeds.length > 0;
      for (const { replica } of this.#followed.values()) replica.discardPartial();
    }
    if (!this.#hasFeeds) this.#receiveLists(assignments);
    for (const network of assignments.networks) this.#follow(network);
    for (const update of assignments.feeds) this.#receive(update);
    for (const id of [
      ...assignments.networks.map((network) => network.id),
      ...assignments.feeds.map(({ feed }) => feed),
    ]) {
      const followed = this.#followed.get(id);
      // After a node list in the same message has been handed over: the endpoints refer to it.
      if (followed !== undefined) queueMicrotask(() => void this.#work(followed));
    }
    const present = new Set(assignments.networks.map(({ id }) => id));
    const gone = assignments.complete
      ? [...this.#all()].filter((id) => !present.has(id))
      : assignments.removedNetworkIds;
    for (const id of gone) this.#unfollow(id);
  }

  /** What a new session need not send again. */
  digests(): Record<string, number> {
    const networks = [...this.#followed].map(([id, { replica }]) => [id, replica] as const);
    return digestsOf([[nodesFeed, this.#nodes], [meshNetworkId, this.#published], ...networks]);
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

  #receive(update: FeedUpdate): void {
    const followed = this.#followed.get(update.feed);
    if (followed !== undefined) {
      if (followed.replica.receive(update)) followed.stale = true;
    } else if (update.feed === nodesFeed) {
      if (this.#nodes.receive(update)) this.#applyNodes();
    } else if (update.feed === meshNetworkId) {
      this.#published.receive(update);
      this.#applyPublished();
    }
  }

  #receiveLists({ complete, nodes, removedNodeIds: removedIds, published }: Assignments): void {
    if (complete || nodes.length > 0 || removedIds.length > 0) {
      this.#nodes.merge({ nodes, removedIds }, complete);
      this.#applyNodes();
    }
    if (published === undefined) return;
    this.#published.merge({ published: published.services }, true);
    this.#published.version = published.version;
    this.#applyPublished();
  }

  #applyNodes(): void {
    this.#enqueueOnce('nodes', () => this.#ports.network.applyNodes([...this.#nodes.nodes.values()]));
  }

  #applyPublished(): void {
    this.#enqueueOnce('published ports', async () => {
      const { published, version } = this.#published;
      await this.#ports.network.applyPublished([...published.values()]);
      this.#meshVersion = version;
      this.#ports.onApplied();
    });
  }

  #enqueueOnce(what: string, step: () => Promise<void>): void {
    if (this.#waiting.has(what)) return;
    this.#waiting.add(what);
    this.#enqueue(what, () => {
      this.#waiting.delete(what);
      return step();
    });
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
      return;
    }
    const start = { appliedVersion: 0, wantedVersion: 1, working: false, stale: false };
    const followed: Followed = {
      network,
      ...start,
      replica: new FeedReplica(),
      applied: Promise.withResolvers<void>(),
    };
    this.#followed.set(network.id, followed);
  }

  /** Also networks that only the agent before has followed. */
  #all(): ReadonlySet<string> {
    return new Set([...this.#followed.keys(), ...this.#ports.network.clusterNetworks()]);
  }

  #unfollow(networkId: string): void {
    this.#followed.delete(networkId);
    this.#enqueue(`removal of network ${networkId}`, async () => {
      if (!this.#followed.has(networkId)) await this.#ports.network.removeNetwork(networkId).catch(unlessMissing);
    });
  }

  /** One worker per network: it goes on until the kernel has the newest version. */
  async #work(followed: Followed): Promise<void> {
    if (followed.working) return;
    followed.working = true;
    const { spec } = followed.network;
    try {
      while (this.#isCurrent(followed) && this.#isBehind(followed)) {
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

  #isBehind(followed: Followed): boolean {
    const { replica, stale, appliedVersion } = followed;
    return this.#mustFetch(followed) || (replica.version > 0 && (stale || appliedVersion !== replica.version));
  }

  #mustFetch({ replica, wantedVersion }: Followed): boolean {
    return !this.#hasFeeds && replica.version < wantedVersion;
  }

  async #fetch(followed: Followed): Promise<void> {
    const { wantedVersion, network, replica } = followed;
    const fetched = await this.#ports.fetch(network.id);
    if (this.#hasFeeds) return;
    if (fetched.version < wantedVersion) {
      throw new AppError('unavailable', `the leader has only version ${fetched.version} of the network`);
    }
    replica.merge(fetched, true);
    replica.version = fetched.version;
    followed.stale = true;
  }

  async #bringUp(followed: Followed): Promise<void> {
    if (this.#mustFetch(followed)) await this.#fetch(followed);
    const { network, replica, stale } = followed;
    const { version } = replica;
    // A network that was removed during the fetch would never be removed again.
    if (!this.#isCurrent(followed) || version === 0) return;
    followed.stale = false;
    try {
      if (stale) await this.#ports.network.applyNetwork(network, replica.takeChanges(network.id));
    } catch (error) {
      replica.markAllChanged();
      followed.stale = true;
      throw error;
    }
    followed.appliedVersion = version;
    followed.applied.resolve();
    this.#ports.onApplied();
  }
}

/** A network that was taken away before the leader told its state never came into the kernel. */
function unlessMissing(error: unknown): void {
  if (!(error instanceof AppError) || error.code !== 'notFound') throw error;
}
