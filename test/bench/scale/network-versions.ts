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
  readonly #bus: Bus;
  readonly #onChange: () => void;
  readonly #announced = new Map<string, number>();
  readonly #fetching = new Set<string>();

  constructor(bus: Bus, onChange: () => void) {
    this.#bus = bus;
    this.#onChange = onChange;
  }

  receive({ assignments, heartbeat }: ManagerMessage, client: DispatcherClient): void {
    if (assignments !== undefined) this.#assign(assignments, client);
    for (const { networkId, version } of heartbeat?.networks ?? []) {
      // The real agent fetches at once. Waiting for one more response keeps this process's own lag from loading the leader.
      if ((this.versions.get(networkId) ?? 0) < (this.#announced.get(networkId) ?? 0))
        void this.#fetch(networkId, client);
      this.#announced.set(networkId, version);
    }
  }

  #assign({ feeds, published, networks, removedNetworkIds, complete }: Assignments, client: DispatcherClient): void {
    if (complete) this.versions.clear();
    for (const id of removedNetworkIds) this.versions.delete(id);
    for (const { feed, version, digest } of feeds.filter(({ partial }) => !partial)) {
      this.digests[feed] = digest;
      if (feed !== nodesFeed) this.#set(feed, version);
    }
    if (nodesFeed in this.digests) return;
    if (published !== undefined) this.#set(meshNetworkId, published.version);
    for (const { id } of networks.filter((network) => !this.#announced.has(network.id))) {
      this.#announced.set(id, 1);
      this.#bus.subscribe(`ts.net.${id}`, (data) => {
        const { version, baseVersion } = versionsOf(data);
        if (baseVersion === this.versions.get(id)) this.#set(id, version);
      });
      void this.#fetch(id, client);
    }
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

/** Fields 2 and 6 of a NetworkState. */
function versionsOf(data: Uint8Array): { version: number; baseVersion: number } {
  const reader = protobuf.Reader.create(data);
  const found = { version: 0, baseVersion: 0 };
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag >>> 3 === 2) found.version = reader.uint32();
    else if (tag >>> 3 === 6) found.baseVersion = reader.uint32();
    else reader.skipType(tag & 7);
  }
  return found;
}
