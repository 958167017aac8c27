import type { NodeAddress } from '../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../proto/gen/tallship/v1/PublishedService.ts';
import { isEqual } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { isServing } from './readiness.ts';

interface Place {
  readonly serviceId: string;
  readonly nodeId: string;
}

/** What all nodes hear alike: which services answer on published ports and where, and how nodes reach each other. */
export class IngressState {
  /** Replaced, never changed: a session compares it with what it sent last. */
  published: ReadonlyMap<string, PublishedService> = new Map();
  /** The store's version with which `published` came about. It grows across leaders. */
  version = 0;
  nodes: ReadonlyMap<string, NodeAddress> = new Map();
  /** Serving tasks, and how many of them each node has per service: one task more or less costs the same however many there are. */
  readonly #serving = new Map<string, Place>();
  readonly #counts = new Map<string, Map<string, number>>();

  static of(view: View): IngressState {
    const common = new IngressState();
    const idsOf = (kind: 'SERVICE' | 'TASK' | 'NODE'): string[] => view.list(kind).map((object) => object.id);
    common.lookAtPublished(idsOf('SERVICE'), idsOf('TASK'), view);
    common.lookAtNodes(idsOf('NODE'), view);
    return common;
  }

  lookAtPublished(serviceIds: Iterable<string>, taskIds: Iterable<string>, view: View): void {
    const changed = new Set(serviceIds);
    for (const id of taskIds) {
      const task = view.get('TASK', id);
      const before = this.#serving.get(id);
      const isNow = task !== undefined && isServing(task, view.get('NODE', task.nodeId));
      if (isNow === (before !== undefined)) continue;
      const place = before ?? { serviceId: task?.serviceId ?? '', nodeId: task?.nodeId ?? '' };
      if (isNow) this.#serving.set(id, place);
      else this.#serving.delete(id);
      if (this.#count(place, isNow ? 1 : -1)) changed.add(place.serviceId);
    }
    const published = revise(this.published, changed, (id) => this.#describePublished(id, view));
    if (published !== this.published || this.version === 0) this.version = view.version;
    this.published = published;
  }

  lookAtNodes(ids: Iterable<string>, view: View): void {
    this.nodes = revise(this.nodes, ids, (id) => {
      const node = view.get('NODE', id);
      // Without a tunnel end nobody can send anything there.
      if (node === undefined || node.network.vtepAddress === '' || node.network.number === 0) return undefined;
      const { hostname, addresses } = node.description;
      return { nodeId: id, hostname, addresses, network: node.network };
    });
  }

  /** Whether the node began or ceased to serve. */
  #count({ serviceId, nodeId }: Place, by: 1 | -1): boolean {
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

/** The same map when nothing is different. */
function revise<T>(
  known: ReadonlyMap<string, T>,
  ids: Iterable<string>,
  describe: (id: string) => T | undefined,
): ReadonlyMap<string, T> {
  let revised: Map<string, T> | undefined;
  for (const id of ids) {
    const next = describe(id);
    if (isEqual((revised ?? known).get(id), next)) continue;
    revised ??= new Map(known);
    if (next === undefined) revised.delete(id);
    else revised.set(id, next);
  }
  return revised ?? known;
}
