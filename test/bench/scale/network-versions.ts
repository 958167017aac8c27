import protobuf from 'protobufjs';
import type { Bus, DispatcherClient } from '../../../agent/session/index.ts';
import type { Assignments } from '../../../proto/gen/tallship/v1/Assignments.ts';
import type { ManagerMessage } from '../../../proto/gen/tallship/v1/ManagerMessage.ts';
import { meshNetworkId } from '../../../proto/model/index.ts';
import { nodesFeed } from '../../../proto/rpc/feed-page.ts';

/**
 * Receives and acknowledges every network change: from feeds, or from the bus under a leader without them. Increments are not
 * decoded, because one process could not do that for every host.
 */
export class NetworkVersions {
  readonly versions = new Map<string, number>();
  readonly digests: Record<string, number> = {};
  /** Feeds of which an update has begun to arrive. */
  readonly partial = new Set<string>();
  readonly #bus: Bus;
  readonly #onChange: () => void;
  readonly #subscribed = new Set<string>();
  readonly #fetching = new Set<string>();

  constructor(bus: Bus, onChange: () => void) {
    this.#bus = bus;
    this.#onChange = onChange;
  }

  receive({ assignments, heartbeat }: ManagerMessage, client: DispatcherClient): void {
    if (assignments !== undefined) this.#assign(assignments, client);
    for (const { networkId, version } of heartbeat?.networks ?? []) {
      // A real agent that is behind fetches the whole network again. Decoding that for every host would stall this process.
      if (this.versions.has(networkId)) this.#set(networkId, version);
      else void this.#fetch(networkId, client);
    }
  }

  #assign({ feeds, published, networks, removedNetworkIds, complete }: Assignments, client: DispatcherClient): void {
    if (complete) this.versions.clear();
    for (const id of removedNetworkIds) this.versions.delete(id);
    for (const { feed, version, digest, partial } of feeds) {
      this.partial.add(feed);
      if (partial) continue;
      this.partial.delete(feed);
      this.digests[feed] = digest;
      if (feed !== nodesFeed) this.#set(feed, version);
    }
    if (nodesFeed in this.digests) return;
    if (published !== undefined) this.#set(meshNetworkId, published.version);
    for (const { id } of networks.filter((network) => !this.#subscribed.has(network.id))) {
      this.#subscribed.add(id);
      this.#bus.subscribe(`ts.net.${id}`, (data) => {
        if (this.versions.has(id)) this.#set(id, versionOf(data));
      });
    }
    for (const { id } of networks) if (!this.versions.has(id)) void this.#fetch(id, client);
  }

  async #fetch(networkId: string, client: DispatcherClient): Promise<void> {
    if (this.#fetching.has(networkId)) return;
    this.#fetching.add(networkId);
    const state = await client.getNetworkState({ networkId }).catch(() => undefined);
    this.#fetching.delete(networkId);
    if (state !== undefined) this.#set(networkId, state.version);
  }

  #set(networkId: string, version: number): void {
    if (version <= (this.versions.get(networkId) ?? 0)) return;
    this.versions.set(networkId, version);
    this.#onChange();
  }
}

/** Field 2 of a NetworkState. */
function versionOf(data: Uint8Array): number {
  const reader = protobuf.Reader.create(data);
  for (let tag = reader.uint32(); tag >>> 3 !== 2; tag = reader.uint32()) reader.skipType(tag & 7);
  return reader.uint32();
}
