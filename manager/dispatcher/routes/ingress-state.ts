import type { Steps } from '../../../proto/base/sliced-work.ts';
import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { PortGroup } from '../../../proto/gen/tallship/v1/PortGroup.ts';
import { meshNetworkId, occupiesNode, type Node, type Service, type Task } from '../../../proto/model/index.ts';
import { ingressPorts } from '../../../proto/model/routes/ingress-settings.ts';
import { policyInForce, retainedPortsOf } from '../../../proto/model/services/retained-settings.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { nodesFeed } from '../../../proto/rpc/feed-page.ts';
import { blocksOf, PortIndex } from '../../../proto/model/network/port-index.ts';
import { fixedPorts, mergePorts } from '../../../proto/model/network/port-range.ts';
import type { View } from '../../store/index.ts';
import { Feed } from '../network/feed.ts';
import { nodeEncryption } from '../network/node-encryption.ts';
import { isServing, isStarting } from './readiness.ts';

interface Placement {
  readonly serviceId: string;
  readonly nodeId: string;
  readonly tier: Tier;
}

/**
 * A task's priority for published ports. `fallback` tasks belong to a Compose service and are running but not healthy. They get traffic
 * only while the service has no `healthy` task.
 */
type Tier = 'healthy' | 'fallback';

/**
 * The two feeds that every node receives: `published` lists the services with published ports and the nodes that serve them, and `nodes`
 * lists the addresses of all nodes.
 */
export class IngressState {
  readonly published = new Feed(meshNetworkId, 0);
  readonly nodes = new Feed(nodesFeed, 0);
  /**
   * The serving tasks, by task ID. `#counts` holds their number per service and node, so that adding or removing a task takes constant
   * time.
   */
  readonly #serving = new Map<string, Placement>();
  readonly #counts: Record<Tier, Map<string, Map<string, number>>> = { healthy: new Map(), fallback: new Map() };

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

  /** Updates the published ports feed for the given services and tasks. Returns whether the feed changed. */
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

  /** Updates the given nodes' entries in the nodes feed. Returns whether the feed changed. */
  updateNodes(ids: Iterable<string>, view: View): boolean {
    return [...ids].filter((id) => this.nodes.set('nodes', id, describeNode(view.get('NODE', id), view))).length > 0;
  }

  /**
   * Updates the count of serving tasks for one task. Returns the task's service ID if the set of nodes that serve it changed, or if the
   * service is autoscaled, because its connections are then weighted by each node's task count.
   */
  #updateTask(id: string, task: Task | undefined, view: View): string | undefined {
    const before = this.#serving.get(id);
    const now = task && placementOf(task, view.get('NODE', task.nodeId));
    if (now?.tier === before?.tier) return undefined;
    if (now === undefined) this.#serving.delete(id);
    else this.#serving.set(id, now);
    const hasLeft = before !== undefined && this.#count(before, -1);
    const hasJoined = now !== undefined && this.#count(now, 1);
    const serviceId = (now ?? before)?.serviceId ?? '';
    const isSpread = view.get('SERVICE', serviceId)?.options?.autoscale !== undefined;
    return hasLeft || hasJoined || isSpread ? serviceId : undefined;
  }

  /** Adjusts a node's count of serving tasks for a service. Returns true if the node gained its first such task or lost its last. */
  #count({ serviceId, nodeId, tier }: Placement, by: 1 | -1): boolean {
    const counts = this.#counts[tier].get(serviceId) ?? new Map<string, number>();
    const count = (counts.get(nodeId) ?? 0) + by;
    if (count === 0) counts.delete(nodeId);
    else counts.set(nodeId, count);
    if (counts.size === 0) this.#counts[tier].delete(serviceId);
    else this.#counts[tier].set(serviceId, counts);
    return count === 0 || (count === 1 && by === 1);
  }

  #describePublished(id: string, view: View): PublishedService | undefined {
    const service = view.get('SERVICE', id);
    if (service === undefined || service.removing || service.importing !== undefined) return undefined;
    const ports = service.ports.filter((port) => port.mode === 'INGRESS');
    const groups = describeRetained(service, view);
    if (ports.length + groups.length === 0) return undefined;
    const counts = this.#counts.healthy.get(id) ?? this.#counts.fallback.get(id);
    const nodeIds = [...(counts?.keys() ?? [])].toSorted();
    const spread = service.options?.autoscale && {
      taskCounts: nodeIds.map((nodeId) => counts?.get(nodeId) ?? 0),
      keepsSources: policyInForce(service)?.allowFrom?.rules.some(({ kind }) => kind === 'PEER_SUBNET') === true,
    };
    const stack = stackOf(service.spec);
    return {
      serviceId: id,
      name: service.spec.name,
      ports,
      nodeIds,
      ...(groups.length > 0 && { retained: { groups } }),
      ...(spread && { spread }),
      ...(stack !== undefined && { stack }),
      ...(policyInForce(service)?.allowFrom && { hasPolicy: true }),
    };
  }
}

/**
 * Groups a service's old tasks by the published ports that they retain from an earlier spec. A port that another service or the proxy has
 * taken over is omitted.
 */
function describeRetained(service: Service, view: View): PortGroup[] {
  if (service.retained.every(({ ports }) => ports.length === 0)) return [];
  const tasks = view.tasksOfService(service.id).filter(occupiesNode);
  const groups = Map.groupBy(tasks, (task) => retainedPortsOf(task, service));
  groups.delete(undefined);
  if (groups.size === 0) return [];
  return [...groups].map(([ports = [], old]) => ({
    ports: withoutTakenOver(ports, service, view),
    containerIds: old.flatMap(({ status }) => status.containerId || []).toSorted(),
    nodeIds: [
      ...new Set(old.flatMap((task) => (placementOf(task, view.get('NODE', task.nodeId)) ? task.nodeId : []))),
    ].toSorted(),
  }));
}

function withoutTakenOver(ports: readonly PublishedPort[], service: Service, view: View): PublishedPort[] {
  const blocks = new Set(ports.flatMap((port) => blocksOf(port)));
  const holders = new Set([...blocks].flatMap((block) => view.lookup('SERVICE', 'published', block)));
  const ofProxy = view.routedServices().length > 0 ? ingressPorts : [];
  const taken = [
    ...fixedPorts([...holders].flatMap((holder) => holder.ports)),
    ...ofProxy.map((port) => ({ protocol: 'TCP', publishedPort: port, targetPort: port })),
  ];
  const own = new PortIndex(service.ports.filter(({ mode }) => mode === 'INGRESS'));
  return mergePorts(new PortIndex(own.outside(taken)).outside(ports));
}

function placementOf(task: Task, node: Node | undefined): Placement | undefined {
  const { serviceId, nodeId, options } = task;
  if (isServing(task, node)) return { serviceId, nodeId, tier: 'healthy' };
  return options?.compose === true && isStarting(task, node) ? { serviceId, nodeId, tier: 'fallback' } : undefined;
}

function describeNode(node: Node | undefined, view: View): NodeAddress | undefined {
  // Omit a node that has no VXLAN tunnel endpoint (VTEP) address or node number yet, because it is unreachable.
  if (node === undefined || node.network.vtepAddress === '' || node.network.number === 0) return undefined;
  const { hostname, addresses, dataPathMtu } = node.description;
  return {
    nodeId: node.id,
    hostname,
    addresses,
    network: node.network,
    encryption: nodeEncryption(node, view.cluster()),
    ...(node.status.state === 'DOWN' && { down: true }),
    ...(view.cluster()?.spec.dataPathDetours === true && { detours: true }),
    ...(dataPathMtu !== undefined && { dataPathMtu }),
  };
}
