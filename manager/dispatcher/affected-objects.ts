import {
  compareTaskStates,
  isEqual,
  isFinal,
  type Endpoint,
  type Node,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { isProxyEndpoint } from '../../proto/model/routes/ingress-nodes.ts';
import { awaitsHooks } from '../../proto/model/services/pre-start.ts';
import type { ChangeEvent, View } from '../store/index.ts';
import type { Feed } from './network/feed.ts';
import type { NetworkStateCache } from './network/network-state-cache.ts';
import type { IngressState } from './routes/ingress-state.ts';

/** Collects the IDs of the objects that a batch of store changes affects, without duplicates. */
export class AffectedObjects {
  readonly endpoints = new Set<string>();
  readonly services = new Set<string>();
  readonly deployments = new Set<string>();
  /** Nodes whose underlay addresses may have changed. */
  readonly nodeAddresses = new Set<string>();
  /** Tasks that may have started or stopped serving. */
  readonly tasks = new Set<string>();
  /** Nodes whose own object or assignments have changed. */
  readonly nodes = new Set<string>();
  /** The IDs of changed networks, secrets and configs, which tasks may depend on. */
  readonly dependencies = new Set<string>();
  /** True if every node is affected, because the managers or the selection of ingress nodes changed. */
  allNodes = false;
  networks = false;
  /** True if the cluster's heartbeat period changed. */
  heartbeats = false;

  note(event: ChangeEvent, view: View, cache: NetworkStateCache): void {
    const { object, action } = event;
    switch (event.kind) {
      case 'TASK':
        return this.#task(event.object, action === 'updated' ? event.previous : undefined);
      case 'ENDPOINT':
        return this.#endpoint(event.object, action, cache);
      case 'SERVICE':
        return this.#service(event.object, event.previous, view);
      case 'DEPLOYMENT':
        this.deployments.add(object.id);
        return;
      case 'NODE':
        return this.#node(event.object, event.previous, view);
      case 'NODE_STORAGE':
        this.nodes.add(object.id);
        return;
      case 'NETWORK':
        this.networks = true;
        if (action === 'removed') cache.forgetNetwork(object.id);
        else cache.addNetwork(object.id, event.version);
        this.dependencies.add(object.id);
        return;
      case 'INGRESS_SETTINGS':
        this.allNodes = true;
        return;
      case 'SECRET':
      case 'CONFIG':
        this.dependencies.add(object.id);
        return;
      case 'CLUSTER':
        // Refresh every node's address entry, because those entries include the cluster's settings for the data path.
        for (const { id } of view.list('NODE')) this.nodeAddresses.add(id);
        this.allNodes ||= event.previous?.delegated?.stacks.length !== event.object.delegated?.stacks.length;
        this.heartbeats ||= event.previous?.spec.heartbeatPeriodMs !== event.object.spec.heartbeatPeriodMs;
        return;
      default:
        return;
    }
  }

  /** Updates the feeds, which are the shared state that the leader streams to agents, and returns those that changed. */
  update(view: View, cache: NetworkStateCache, ingress: IngressState): Feed[] {
    // After any service or task change, refresh the services that keep settings of an earlier spec in force for their old tasks. Those
    // settings depend on the service's own tasks, and are dropped where another service has taken the port or alias.
    if (this.services.size + this.tasks.size > 0) for (const id of cache.retainingServiceIds) this.services.add(id);
    for (const id of this.endpoints) cache.updateEndpoint(id, view);
    for (const id of this.services) cache.updateService(id, view);
    for (const id of this.deployments) cache.updateDeployment(id, view);
    const changed = cache.takeChanged();
    if (ingress.updateNodes(this.nodeAddresses, view)) changed.push(ingress.nodes);
    if (ingress.updatePublished(this.services, this.tasks, view)) changed.push(ingress.published);
    return changed;
  }

  #service(service: Service, previous: Service | undefined, view: View): void {
    this.services.add(service.id);
    // Refresh the service's endpoints only if its network policy changed, or the settings that it retains from earlier specs. With retained
    // settings, the spec version counts too, because it determines which tasks are old.
    const inputsOf = (one?: Service): unknown => [
      one?.options?.policy,
      one?.retained.length ? [one.retained, one.specVersion] : [],
    ];
    if (isEqual(inputsOf(service), inputsOf(previous))) return;
    for (const task of view.tasksOfService(service.id)) for (const id of task.endpointIds) this.endpoints.add(id);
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
    if (endpoint.containerName !== '' || isProxyEndpoint(endpoint)) this.nodes.add(endpoint.nodeId);
    if (endpoint.released || action === 'removed') cache.removeEndpoint(endpoint);
  }

  #node(node: Node, previous: Node | undefined, view: View): void {
    this.nodes.add(node.id);
    this.nodeAddresses.add(node.id);
    if (node.manager?.address !== previous?.manager?.address) this.allNodes = true;
    if (node.status.state === previous?.status.state) return;
    for (const task of view.tasksOfNode(node.id)) {
      for (const id of task.endpointIds) this.endpoints.add(id);
      this.tasks.add(task.id);
    }
  }
}

/**
 * Whether a task change must be sent to the task's agent. Agents receive desired states, and need not be told of a task's progress up to
 * RUNNING, which they report themselves.
 */
function concernsAgent(task: Task, previous: Task | undefined): boolean {
  if (task.nodeId === '') return false;
  if (previous === undefined) return true;
  const wasAssigned = compareTaskStates(previous.status.state, 'ASSIGNED') >= 0;
  return (
    !wasAssigned ||
    previous.desiredState !== task.desiredState ||
    previous.evictedAtMs !== task.evictedAtMs ||
    awaitsHooks(previous) !== awaitsHooks(task) ||
    previous.reload?.sequence !== task.reload?.sequence ||
    isFinal(previous.status.state) !== isFinal(task.status.state) ||
    task.status.state === 'ORPHANED'
  );
}
