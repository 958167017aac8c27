import { Notifier, Reconciler, untilAborted, type Clock, type Log } from '../../proto/base/index.ts';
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

/** The part of the host's network that the cluster drives. Each call resolves once the kernel has the given state. */
export interface ClusterNetwork {
  /** The IDs of the cluster networks on this host, including those that a previous agent set up. */
  clusterNetworks(): readonly string[];
  applyNodes(nodes: readonly NodeAddress[]): Promise<void>;
  applyNetwork(network: Network, state: NetworkState): Promise<void>;
  removeNetwork(networkId: string): Promise<void>;
  applyPublished(services: readonly PublishedService[]): Promise<void>;
}

export interface NetworkSyncPorts {
  readonly network: ClusterNetwork;
  /** Fetches a network's complete state from an older leader, which does not stream it. Rejects while there is no leader. */
  readonly fetch: (networkId: string) => Promise<NetworkState>;
  /** Called when a newer version of a network has been programmed into the kernel. */
  readonly onApplied: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** Why a network cannot be programmed into the kernel. */
export type NetworkFailure = Readonly<Record<'network' | 'error', string>>;

const clearTimeoutMs = 15_000;
/**
 * The pause between two updates that only add backends during a large scale-up, because each update rewrites the rules of every container
 * on the network. Any other change ends the pause.
 */
const scaleUpPauseMs = 2000;
const backoff = { firstMs: 100, maxMs: 5000 };

/** A cluster network on this host: its newest known state, and the version that the kernel has. */
interface AssignedNetwork {
  network: Network;
  readonly replica: FeedReplica;
  appliedVersion: number;
  /** When the last change was programmed into the kernel. It is -Infinity if the leader has sent the network itself since. */
  appliedAtMs: number;
  /** The newest version of the network that an older leader, which does not stream the state, has announced. */
  wantedVersion: number;
  readonly reconciler: Reconciler;
  /** Whether the network or its state has changed since it was last programmed into the kernel. */
  stale: boolean;
  readonly firstApplied: PromiseWithResolvers<void>;
  /** Why the network has not been programmed yet. It is undefined once `firstApplied` has resolved. */
  failure: NetworkFailure | undefined;
  readonly failureChanged: Notifier;
}

/**
 * Keeps the kernel's view of the cluster's networks up to date from the state that the leader streams over the session (its feeds). An
 * older leader without feeds announces versions in its heartbeat responses, and the complete state is then fetched.
 */
export class NetworkSync {
  readonly #ports: NetworkSyncPorts;
  readonly #assigned = new Map<string, AssignedNetwork>();
  readonly #nodes = new FeedReplica();
  readonly #published = new FeedReplica();
  readonly #removedIds = new Set<string>();
  readonly #nodesReconciler: Reconciler;
  readonly #publishedReconciler: Reconciler;
  readonly #removalReconciler: Reconciler;
  #meshVersion = 0;
  #hasFeeds = false;
  #isStopped = false;

  constructor(ports: NetworkSyncPorts) {
    this.#ports = ports;
    this.#nodesReconciler = this.#reconciler('nodes', () => ports.network.applyNodes([...this.#nodes.nodes.values()]));
    this.#publishedReconciler = this.#reconciler('published ports', () => this.#applyPublished());
    this.#removalReconciler = this.#reconciler('the removal of a network', () => this.#applyRemovals());
  }

  apply(assignments: Assignments): void {
    if (this.#isStopped) return;
    if (assignments.complete) {
      this.#hasFeeds = assignments.feeds.length > 0;
      for (const { replica } of this.#assigned.values()) replica.discardPartial();
    }
    if (!this.#hasFeeds) this.#receiveLists(assignments);
    for (const network of assignments.networks) this.#assign(network);
    for (const update of assignments.feeds) this.#receive(update);
    // Reconcile the networks last, so that a node list in the same message is applied first, because their endpoints refer to the nodes.
    for (const { id } of assignments.networks) this.#assigned.get(id)?.reconciler.markDirty();
    for (const { feed } of assignments.feeds) this.#assigned.get(feed)?.reconciler.markDirty();
    const present = new Set(assignments.networks.map(({ id }) => id));
    const gone = assignments.complete
      ? [...this.#all()].filter((id) => !present.has(id))
      : assignments.removedNetworkIds;
    for (const id of gone) this.#unassign(id);
  }

  /**
   * Returns the digests of the network state that this node has received, so that the leader need not send that state again in a new
   * session.
   */
  digests(): Record<string, number> {
    const networks = [...this.#assigned].map(([id, { replica }]) => [id, replica] as const);
    return digestsOf([[nodesFeed, this.#nodes], [meshNetworkId, this.#published], ...networks]);
  }

  /** Records the newest network versions that the leader has announced, and fetches the networks that are behind. */
  observe(versions: readonly NetworkVersion[]): void {
    for (const { networkId, version } of versions) {
      const assigned = this.#assigned.get(networkId);
      if (assigned === undefined || version <= assigned.wantedVersion) continue;
      assigned.wantedVersion = version;
      assigned.reconciler.markDirty();
    }
  }

  /** The network versions that this host's kernel has. The leader waits for them before it reuses an address or stops a task. */
  acknowledged(): readonly { networkId: string; version: number }[] {
    const networks = [...this.#assigned].map(([networkId, { appliedVersion }]) => ({
      networkId,
      version: appliedVersion,
    }));
    return [...networks, { networkId: meshNetworkId, version: this.#meshVersion }].filter(({ version }) => version > 0);
  }

  /**
   * Resolves when the networks are programmed and containers may join. Meanwhile, `onFailure` gets each change of the failure that delays
   * them, and undefined when there is none any more.
   */
  async ready(
    networkIds: readonly string[],
    onFailure: (failure: NetworkFailure | undefined) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const networks = networkIds.flatMap((id) => this.#assigned.get(id) ?? []);
    let reported: NetworkFailure | undefined;
    const report = (): void => {
      const failure = networks.find((one) => one.failure !== undefined)?.failure;
      if (failure !== reported) onFailure(failure);
      reported = failure;
    };
    report();
    const subscriptions = networks.map(({ failureChanged }) => failureChanged.subscribe(report));
    try {
      await untilAborted(Promise.all(networks.map(({ firstApplied }) => firstApplied.promise)), signal);
    } finally {
      for (const unsubscribe of subscriptions) unsubscribe();
    }
  }

  /** Stops reconciling, and leaves everything in the kernel as it is. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    // Do not wait for the networks' reconcilers to stop, because they may be waiting for the leader.
    for (const { reconciler } of this.#assigned.values()) void reconciler.stop();
    await Promise.all([this.#nodesReconciler.stop(), this.#publishedReconciler.stop(), this.#removalReconciler.stop()]);
  }

  /** Removes the cluster's state from the kernel after the node has left. It gives up after a while, so that leaving ends. */
  async clear(): Promise<void> {
    const { network, clock } = this.#ports;
    await this.stop();
    for (const id of this.#all()) this.#unassign(id);
    const done = Promise.withResolvers<void>();
    const cancelTimeout = clock.after(clearTimeoutMs, done.resolve);
    const reconciler = this.#reconciler("the removal of the cluster's networks", async () => {
      await this.#applyRemovals();
      await network.applyPublished([]);
      await network.applyNodes([]);
      done.resolve();
    });
    reconciler.markDirty();
    await done.promise;
    cancelTimeout();
    await reconciler.stop();
  }

  #reconciler(
    what: string,
    reconcile: (signal: AbortSignal) => Promise<number | void>,
    onFailure?: (error: unknown) => void,
  ): Reconciler {
    const { clock, log } = this.#ports;
    const onError = (err: unknown): void => {
      log.warn({ err }, `failed to apply ${what}; retrying`);
      onFailure?.(err);
    };
    return new Reconciler({ reconcile, clock, backoff, onError });
  }

  #receive(update: FeedUpdate): void {
    const assigned = this.#assigned.get(update.feed);
    if (assigned !== undefined) {
      if (assigned.replica.receive(update)) assigned.stale = true;
    } else if (update.feed === nodesFeed) {
      if (this.#nodes.receive(update)) this.#nodesReconciler.markDirty();
    } else if (update.feed === meshNetworkId) {
      this.#published.receive(update);
      this.#publishedReconciler.markDirty();
    }
  }

  #receiveLists({ complete, nodes, removedNodeIds: removedIds, published }: Assignments): void {
    if (complete || nodes.length > 0 || removedIds.length > 0) {
      this.#nodes.merge({ nodes, removedIds }, complete);
      this.#nodesReconciler.markDirty();
    }
    if (published === undefined) return;
    this.#published.merge({ published: published.services }, true);
    this.#published.version = published.version;
    this.#publishedReconciler.markDirty();
  }

  async #applyPublished(): Promise<void> {
    const services = [...this.#published.published.values()];
    const { version } = this.#published;
    // Wait for the node list first. Published ports are forwarded to nodes, so their version may be acknowledged only once the kernel has
    // the nodes too.
    await this.#nodesReconciler.applied();
    await this.#ports.network.applyPublished(services);
    this.#meshVersion = version;
    this.#ports.onApplied();
  }

  async #applyRemovals(): Promise<void> {
    for (const id of this.#removedIds) {
      // Take the ID off the list before the removal, because the network may be assigned and removed again meanwhile.
      this.#removedIds.delete(id);
      try {
        await this.#ports.network.removeNetwork(id);
      } catch (error) {
        // Ignore `notFound`, because a network that was removed before its state arrived was never created in the kernel.
        if (error instanceof AppError && error.code === 'notFound') continue;
        if (!this.#assigned.has(id)) this.#removedIds.add(id);
        throw error;
      }
    }
  }

  #assign(network: Network): void {
    this.#removedIds.delete(network.id);
    const assigned: AssignedNetwork = this.#assigned.get(network.id) ?? {
      network,
      replica: new FeedReplica(),
      appliedVersion: 0,
      appliedAtMs: -Infinity,
      wantedVersion: 1,
      reconciler: this.#reconciler(
        `network ${network.spec.name}`,
        (signal) => this.#applyNetwork(assigned, signal),
        (error) => noteFailure(assigned, error),
      ),
      stale: true,
      firstApplied: Promise.withResolvers<void>(),
      failure: undefined,
      failureChanged: new Notifier(),
    };
    assigned.appliedAtMs = -Infinity;
    assigned.network = network;
    assigned.stale = true;
    this.#assigned.set(network.id, assigned);
  }

  /** The IDs of all cluster networks on this host, including those that were assigned only to a previous agent. */
  #all(): ReadonlySet<string> {
    return new Set([...this.#assigned.keys(), ...this.#ports.network.clusterNetworks()]);
  }

  #unassign(networkId: string): void {
    void this.#assigned.get(networkId)?.reconciler.stop();
    this.#assigned.delete(networkId);
    this.#removedIds.add(networkId);
    this.#removalReconciler.markDirty();
  }

  async #fetch(assigned: AssignedNetwork): Promise<void> {
    const { wantedVersion, network, replica } = assigned;
    const fetched = await this.#ports.fetch(network.id);
    if (this.#hasFeeds) return;
    if (fetched.version < wantedVersion) {
      throw new AppError('unavailable', `the leader has only version ${fetched.version} of the network`);
    }
    replica.merge(fetched, true);
    replica.version = fetched.version;
    assigned.stale = true;
  }

  /** Programs a network's changes, or returns how long they are to wait. */
  async #applyNetwork(assigned: AssignedNetwork, signal: AbortSignal): Promise<number | void> {
    if (!this.#hasFeeds && assigned.replica.version < assigned.wantedVersion) await this.#fetch(assigned);
    const { network, replica, stale } = assigned;
    const { version } = replica;
    // Stop if the network was unassigned during the fetch, because nothing would remove it again. Also stop if there is nothing new to
    // apply.
    if (signal.aborted || version === 0 || (!stale && version === assigned.appliedVersion)) return;
    // `Math.abs` bounds the pause if the wall clock was set back.
    const pauseMs = scaleUpPauseMs - Math.abs(this.#ports.clock.now() - assigned.appliedAtMs);
    if (pauseMs > 0 && replica.isOnlyScalingUp()) return pauseMs;
    assigned.stale = false;
    try {
      if (stale) await this.#ports.network.applyNetwork(network, replica.takeChanges(network.id));
    } catch (error) {
      replica.markAllChanged();
      assigned.stale = true;
      throw error;
    }
    assigned.appliedVersion = version;
    if (stale && assigned.network === network) assigned.appliedAtMs = this.#ports.clock.now();
    assigned.failure = undefined;
    assigned.failureChanged.notify();
    assigned.firstApplied.resolve();
    this.#ports.onApplied();
  }
}

function noteFailure(assigned: AssignedNetwork, error: unknown): void {
  // No task waits for a network that has been programmed once.
  if (assigned.appliedVersion > 0) return;
  const message = error instanceof Error ? error.message : String(error);
  assigned.failure = { network: assigned.network.spec.name, error: message };
  assigned.failureChanged.notify();
}
