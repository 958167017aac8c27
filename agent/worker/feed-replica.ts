import type { FeedPage } from '../../proto/gen/tallship/v1/FeedPage.ts';
import type { FeedUpdate } from '../../proto/gen/tallship/v1/FeedUpdate.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { isEqual } from '../../proto/model/index.ts';
import { asReady, decodeFeedPage } from '../../proto/rpc/feed-page.ts';

/** A service is in the middle of a large scale-up while at least so many of its tasks get traffic, and so many are not ready yet. */
const scaleUpTasksMin = { serving: 8, awaited: 4 };

/**
 * The agent's copy of one feed, which is shared state that the leader streams to agents: a network's state, the node list or the published
 * ports.
 */
export class FeedReplica {
  readonly endpoints = new Map<string, NetworkEndpoint>();
  readonly services = new Map<string, NetworkService>();
  readonly nodes = new Map<string, NodeAddress>();
  readonly published = new Map<string, PublishedService>();
  /** The version of the state that the leader has streamed, or 0 until the first state has arrived. */
  version = 0;
  /** The leader's digest of this state; undefined if the state came from an older leader, which does not stream it. */
  digest: number | undefined;
  #partial: FeedUpdate[] = [];
  /** Endpoints and services that changed since `takeChanges`; undefined when all count as changed. */
  #changedIds: Set<string> | undefined;
  /** Whether every change since `takeChanges` is the start of a task whose endpoint was already known. */
  #hasOnlyStarts = false;
  /** The endpoints that have stopped being ready, because their tasks stop or are unhealthy. A scale-up does not wait for them. */
  readonly #withdrawnIds = new Set<string>();

  /** Applies an update, and returns whether the content changed. Partial updates take effect together with the one that completes them. */
  receive(update: FeedUpdate): boolean {
    this.#partial.push(update);
    if (update.partial) return false;
    const isChanged = update.digest !== this.digest;
    for (const { reset, pages } of this.#partial.splice(0)) {
      if (reset) this.merge({}, true);
      for (const page of pages) this.merge(decodeFeedPage(page, this.endpoints), false);
    }
    this.version = update.version;
    this.digest = update.digest;
    return isChanged;
  }

  /** Drops the incomplete updates, because a new session does not continue those of the previous session. */
  discardPartial(): void {
    this.#partial = [];
  }

  merge(page: Partial<FeedPage>, reset: boolean): void {
    this.digest = undefined;
    if (reset) this.markAllChanged();
    this.#hasOnlyStarts &&=
      !page.removedIds?.length && !page.services?.length && (page.endpoints ?? []).every((one) => this.#isStart(one));
    for (const { id } of [...(page.endpoints ?? []), ...(page.services ?? [])]) this.#changedIds?.add(id);
    for (const id of page.removedIds ?? []) this.#changedIds?.add(id);
    for (const { id, ready } of page.endpoints ?? [])
      if (ready) this.#withdrawnIds.delete(id);
      else if (this.endpoints.get(id)?.ready === true) this.#withdrawnIds.add(id);
    for (const items of [this.endpoints, this.services, this.nodes, this.published, this.#withdrawnIds]) {
      if (reset) items.clear();
      for (const id of page.removedIds ?? []) items.delete(id);
    }
    for (const endpoint of page.endpoints ?? []) this.endpoints.set(endpoint.id, endpoint);
    for (const service of page.services ?? []) this.services.set(service.id, service);
    for (const node of page.nodes ?? []) this.nodes.set(node.nodeId, node);
    for (const service of page.published ?? []) this.published.set(service.serviceId, service);
  }

  #isStart(endpoint: NetworkEndpoint): boolean {
    const known = this.endpoints.get(endpoint.id);
    if (known === undefined || known.ready || this.#withdrawnIds.has(known.id)) return false;
    // Allow added names, because a Compose task gets its container's short ID as a name when it starts.
    const names = endpoint.names.filter((name) => known.names.includes(name));
    return isEqual(asReady(known), asReady({ ...endpoint, names }));
  }

  /** Whether the changes since `takeChanges` only add backends to services that are in the middle of a large scale-up. */
  isOnlyScalingUp(): boolean {
    const changedIds = this.#changedIds;
    if (!this.#hasOnlyStarts || changedIds === undefined || changedIds.size === 0) return false;
    const counts = new Map<string | undefined, { serving: number; awaited: number }>();
    for (const id of changedIds) counts.set(this.endpoints.get(id)?.serviceId, { serving: 0, awaited: 0 });
    for (const { id, serviceId, ready } of this.endpoints.values()) {
      const count = counts.get(serviceId);
      if (count === undefined || this.#withdrawnIds.has(id)) continue;
      if (!ready) count.awaited++;
      else if (!changedIds.has(id)) count.serving++;
    }
    return counts
      .values()
      .every(({ serving, awaited }) => serving >= scaleUpTasksMin.serving && awaited >= scaleUpTasksMin.awaited);
  }

  markAllChanged(): void {
    this.#changedIds = undefined;
  }

  /** The changes since the last call as an incremental state, or else the complete state. */
  takeChanges(networkId: string): NetworkState {
    const ids = this.#changedIds && [...this.#changedIds];
    this.#changedIds = new Set();
    this.#hasOnlyStarts = true;
    const removed = ids?.filter((id) => !this.endpoints.has(id) && !this.services.has(id)) ?? [];
    return {
      networkId,
      version: this.version,
      endpoints: ids?.flatMap((id) => this.endpoints.get(id) ?? []) ?? [...this.endpoints.values()],
      services: ids?.flatMap((id) => this.services.get(id) ?? []) ?? [...this.services.values()],
      incremental: ids !== undefined,
      baseVersion: 0,
      removedEndpointIds: removed,
      removedServiceIds: removed,
    };
  }
}

/** Returns the digest of each copy of the leader's streamed state, which the agent sends in `Hello.feeds` when it connects. */
export function digestsOf(replicas: Iterable<readonly [string, FeedReplica]>): Record<string, number> {
  return Object.fromEntries(
    [...replicas].flatMap(([name, { digest }]) => (digest === undefined ? [] : [[name, digest]])),
  );
}
