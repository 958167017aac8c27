import type { Steps } from '../../proto/base/steps.ts';
import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { meshNetworkId, type Node, type Task } from '../../proto/model/index.ts';
import { nodesFeed } from '../../proto/rpc/feed-page.ts';
import type { View } from '../store/index.ts';
import { Feed } from './feed.ts';
import { nodeEncryption } from './node-encryption.ts';
import { isServing } from './readiness.ts';

interface Placement {
  readonly serviceId: string;
  readonly nodeId: string;
}

/** What every node receives: the services with published ports and their nodes, and all nodes' addresses. */
export class IngressState {
  readonly published = new Feed(meshNetworkId, 0);
  readonly nodes = new Feed(nodesFeed, 0);
  /** Serving tasks, and how many of them each node has per service: one task more or less costs the same however many there are. */
  readonly #serving = new Map<string, Placement>();
  readonly #counts = new Map<string, Map<string, number>>();

  static *build(view: View): Steps<IngressState> {
    const state = new IngressState();
    const idsOf = (kind: 'SERVICE' | 'NODE'): string[] => view.list(kind).map((object) => object.id);
    for (const task of view.list('TASK')) {
      state.#updateTask(task.id, task, view);
      yield;
    }
    state.updatePublished(idsOf('SERVICE'), [], view);
    state.updateNodes(idsOf('NODE'), view);
    for (const feed of [state.published, state.nodes]) {
      feed.version = view.version;
      feed.seal();
    }
    return state;
  }

  /** Returns whether the feed changed. */
  updatePublished(serviceIds: Iterable<string>, taskIds: Iterable<string>, view: View): boolean {
    const changed = new Set(serviceIds);
    for (const id of taskIds) {
      const serviceId = this.#updateTask(id, view.get('TASK', id), view);
      if (serviceId !== undefined) changed.add(serviceId);
    }
    return (
      [...changed].filter((id) => this.published.set('published', id, this.#describePublished(id, view))).length > 0
    );
  }

  /** Returns whether the feed changed. */
  updateNodes(ids: Iterable<string>, view: View): boolean {
    return [...ids].filter((id) => this.nodes.set('nodes', id, describeNode(view.get('NODE', id), view))).length > 0;
  }

  /** Returns the task's service if its set of serving nodes has changed. */
  #updateTask(id: string, task: Task | undefined, view: View): string | undefined {
    const before = this.#serving.get(id);
    const isNow = task !== undefined && isServing(task, view.get('NODE', task.nodeId));
    if (isNow === (before !== undefined)) return undefined;
    const placement = before ?? { serviceId: task?.serviceId ?? '', nodeId: task?.nodeId ?? '' };
    if (isNow) this.#serving.set(id, placement);
    else this.#serving.delete(id);
    return this.#count(placement, isNow ? 1 : -1) ? placement.serviceId : undefined;
  }

  /** Returns whether the node started or stopped serving. */
  #count({ serviceId, nodeId }: Placement, by: 1 | -1): boolean {
    const counts = this.#counts.get(serviceId) ?? new Map<string, number>();
    const count = (counts.get(nodeId) ?? 0) + by;
    if (count === 0) counts.delete(nodeId);
    else counts.set(nodeId, count);
    if (counts.size === 0) this.#counts.delete(serviceId);
    else this.#counts.set(serviceId, counts);
    return count === 0 || (count === 1 && by === 1);
  }

  #describePublished(id: string, view: View): PublishedService | undefined {
    const service = view.get('SERVICE', id);
    const ports = service?.ports.filter((port) => port.mode === 'INGRESS') ?? [];
    if (service === undefined || service.removing || ports.length === 0) return undefined;
    const nodeIds = [...(this.#counts.get(id)?.keys() ?? [])].toSorted();
    return { serviceId: id, name: service.spec.name, ports, nodeIds };
  }
}

function describeNode(node: Node | undefined, view: View): NodeAddress | undefined {
  // A node without a VTEP is unreachable.
  if (node === undefined || node.network.vtepAddress === '' || node.network.number === 0) return undefined;
  const { hostname, addresses } = node.description;
  return {
    nodeId: node.id,
    hostname,
    addresses,
    network: node.network,
    encryption: nodeEncryption(node, view.cluster()),
  };
}
