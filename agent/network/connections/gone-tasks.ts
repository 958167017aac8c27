import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import type { NetworkModel } from '../model.ts';
import { isEncrypted, peersById } from '../namespaces/host-plan.ts';
import { isOverlay } from '../records.ts';
import { uptimeMs, type Departure, type Departures } from './departures.ts';
import type { LostNodes } from './lost-nodes.ts';
import { judgeLostEndpoint, type GoneTask } from './plan.ts';

/** A task that is gone from a network. */
export interface Loss {
  /** Changes whenever more of the task's connections may have to end. */
  readonly key: string;
  readonly networkId: string;
  /** Absent if the task is on a lost node, and so still holds its addresses. */
  readonly departure?: Departure;
}

/** Combines the two kinds of evidence that a task is gone: its address no longer leads to it, or its node is lost. */
export class GoneTasks {
  readonly #model: NetworkModel;
  readonly #departures: Departures;
  readonly #lostNodes: LostNodes;

  constructor(model: NetworkModel, departures: Departures, lostNodes: LostNodes) {
    this.#model = model;
    this.#departures = departures;
    this.#lostNodes = lostNodes;
  }

  list(): Loss[] {
    const departed = this.#departures.list().flatMap((departure) => {
      const { networkId, address, leftAtMs, reusedAtMs } = departure;
      return this.#isOver(departure)
        ? { key: [networkId, address, leftAtMs, reusedAtMs].join(), networkId, departure }
        : [];
    });
    if (this.#lostNodes.isEmpty()) return departed;
    const lost = [...this.#model.states].flatMap(([networkId, index]) =>
      this.#lostIdsOn(networkId)
        .flatMap((nodeId) => index.byNode.get(nodeId))
        .flatMap((endpoint) => {
          const task = judgeLostEndpoint(endpoint, index);
          return task ? { key: [networkId, endpoint.id, task.mayReturn].join(), networkId } : [];
        }),
    );
    return [...departed, ...lost];
  }

  /** The task that is gone from an address, by what is known at this moment. */
  at(networkId: string, address: string): GoneTask | undefined {
    const index = this.#model.states.get(networkId);
    const endpoint = index?.endpoints.get(this.#departures.holderOf(networkId, address) ?? '');
    const lost =
      index && endpoint && this.#isLost(networkId, endpoint) ? judgeLostEndpoint(endpoint, index) : undefined;
    if (lost !== undefined) return lost;
    const departure = this.#departures.at(networkId, address);
    if (departure === undefined || !this.#isOver(departure)) return undefined;
    return departure.reusedAtMs === undefined ? {} : { reusedForMs: uptimeMs() - departure.reusedAtMs };
  }

  /** False while a task may still be stopping gracefully on another node, although its replacement has been given its static address. */
  #isOver({ networkId, endpointId }: Departure): boolean {
    const endpoint = this.#model.states.get(networkId)?.endpoints.get(endpointId);
    const node = endpoint && this.#peerOf(endpoint.nodeId);
    return node === undefined || node.down === true;
  }

  #isLost(networkId: string, { nodeId }: NetworkEndpoint): boolean {
    return this.#peerOf(nodeId)?.down === true && this.#lostIdsOn(networkId).includes(nodeId);
  }

  #peerOf(nodeId: string): NodeAddress | undefined {
    return peersById(this.#model.cluster().peers).get(nodeId);
  }

  #lostIdsOn(networkId: string): string[] {
    const network = this.#model.networks.get(networkId);
    if (network === undefined || !isOverlay(network)) return [];
    return this.#lostNodes.ids(isEncrypted(network, this.#model.cluster()));
  }
}
