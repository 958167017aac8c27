import {
  compareTaskStates,
  isFinal,
  type Endpoint,
  type Node,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import type { ChangeEvent, View } from '../store/index.ts';
import type { NetworkStateCache } from './network-state-cache.ts';
import type { IngressState } from './ingress-state.ts';

/** What a batch of changes touches, each thing once however often it changed. */
export class AffectedObjects {
  readonly endpoints = new Set<string>();
  readonly services = new Set<string>();
  /** Nodes whose place in the underlay may be different. */
  readonly places = new Set<string>();
  /** Tasks that may have begun or ceased to serve. */
  readonly tasks = new Set<string>();
  /** Nodes that have to be told something of their own. */
  readonly nodes = new Set<string>();
  readonly networks = new Set<string>();
  readonly secrets = new Set<string>();
  readonly configs = new Set<string>();
  managers = false;
  /** How often agents are to be heard. */
  heartbeats = false;

  note(event: ChangeEvent, view: View, cache: NetworkStateCache): void {
    const { object, action } = event;
    switch (event.kind) {
      case 'TASK':
        return this.#task(event.object, action === 'updated' ? event.previous : undefined);
      case 'ENDPOINT':
        return this.#endpoint(event.object, action, cache);
      case 'SERVICE':
        return this.#service(event.object, event.previous, cache);
      case 'NODE':
        return this.#node(event.object, event.previous, view);
      case 'NETWORK':
        if (action === 'removed') cache.forgetNetwork(object.id);
        else cache.addNetwork(object.id, event.version);
        this.networks.add(object.id);
        return;
      case 'SECRET':
        this.secrets.add(object.id);
        return;
      case 'CONFIG':
        this.configs.add(object.id);
        return;
      case 'CLUSTER':
        this.heartbeats ||= event.previous?.spec.heartbeatPeriodMs !== event.object.spec.heartbeatPeriodMs;
        return;
    }
  }

  /** Looks again at all that was touched. */
  update(view: View, cache: NetworkStateCache, common: IngressState): void {
    for (const id of this.endpoints) cache.lookAtEndpoint(id, view);
    for (const id of this.services) cache.lookAtService(id, view);
    common.lookAtNodes(this.places, view);
    common.lookAtPublished(this.services, this.tasks, view);
  }

  #task(task: Task, previous: Task | undefined): void {
    if (concernsAgent(task, previous)) this.nodes.add(task.nodeId);
    const isUp = [task, previous].some((one) => one?.status.state === 'RUNNING' || one?.status.state === 'STARTING');
    if (!isUp && previous?.nodeId === task.nodeId) return;
    for (const id of task.endpointIds) this.endpoints.add(id);
    this.tasks.add(task.id);
  }

  #endpoint(endpoint: Endpoint, action: ChangeEvent['action'], cache: NetworkStateCache): void {
    this.endpoints.add(endpoint.id);
    if (endpoint.released || action === 'removed') cache.touch(endpoint.networkId, 'endpoints', endpoint.id);
  }

  #service(service: Service, previous: Service | undefined, cache: NetworkStateCache): void {
    this.services.add(service.id);
    for (const { networkId } of previous?.virtualAddresses ?? []) cache.touch(networkId, 'services', service.id);
  }

  #node(node: Node, previous: Node | undefined, view: View): void {
    this.nodes.add(node.id);
    this.places.add(node.id);
    if (node.manager?.address !== previous?.manager?.address) this.managers = true;
    if (node.status.state === previous?.status.state) return;
    for (const task of view.tasksOfNode(node.id)) {
      for (const id of task.endpointIds) this.endpoints.add(id);
      this.tasks.add(task.id);
    }
  }
}

/** Agents hear of what is asked of them; the way of a task up to RUNNING is their own report. */
function concernsAgent(task: Task, previous: Task | undefined): boolean {
  if (task.nodeId === '') return false;
  if (previous === undefined) return true;
  const wasAssigned = compareTaskStates(previous.status.state, 'ASSIGNED') >= 0;
  return (
    !wasAssigned ||
    previous.desiredState !== task.desiredState ||
    previous.evictedAtMs !== task.evictedAtMs ||
    isFinal(previous.status.state) !== isFinal(task.status.state) ||
    task.status.state === 'ORPHANED'
  );
}
