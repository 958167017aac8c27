import {
  proxyEndpointId,
  proxyEndpointPrefix,
  ingressNetworkOf,
  runsProxy,
} from '../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../proto/model/routes/ingress-settings.ts';
import { compareTaskStates, isFinal, type Endpoint, type Network, type Node } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import type { Action } from './action.ts';
import type { AllocatorModel } from './model.ts';
import { NetworkAddresses } from './network-addresses.ts';

/** How many of a network's addresses ingress nodes may use. The other half is left for the network's tasks. */
export function proxiesMax({ size }: NetworkAddresses): number {
  return Math.floor(size / 2);
}

export function proxyNodes(view: View): Node[] {
  const settings = ingressSettingsOf(view);
  return view.list('NODE').filter((node) => runsProxy(node, settings));
}

/** The live ingress nodes that get an address on a routed network as soon as one is free. */
export function waitingProxies(view: View, { id, spec, subnets }: Network): Node[] {
  const nodes = proxyNodes(view);
  const lacking = nodes.filter((node) => view.get('ENDPOINT', proxyEndpointId(node.id, id))?.released !== false);
  const isEntitled = nodes.length - lacking.length < proxiesMax(new NetworkAddresses(spec.name, subnets, () => []));
  return isEntitled ? lacking.filter(({ status }) => status.state !== 'DOWN') : [];
}

export interface ProxyPlan {
  /** Releases and reclaims existing endpoints. */
  readonly changes: readonly Action[];
  /** Takes the addresses of the missing endpoints from those that are free by then. */
  readonly allocate: () => Action[];
}

/**
 * Gives each ingress node an endpoint in the network of each routed service. A node keeps its endpoints while it is down, so that it
 * can serve again after a reboot without asking a manager.
 */
export function planProxyEndpoints(view: View, model: AllocatorModel, newMac: () => string): ProxyPlan {
  const { proxies } = model.todo;
  if (!proxies.isStale) return { changes: [], allocate: () => [] };
  const present = view.withIdPrefix('ENDPOINT', proxyEndpointPrefix());
  const { current, former } = routedNetworks(view);
  for (const networkId of new Set(present.flatMap(({ networkId, released }) => (released ? [] : networkId))))
    if (!current.has(networkId) && hasStoppingTasks(view, networkId)) former.add(networkId);
  const networkIds = current.union(former);
  const nodes = networkIds.size === 0 ? [] : proxyNodes(view);
  const nodeIds = new Set(nodes.map(({ id }) => id));
  proxies.isStale = false;
  proxies.waits = networkIds.size > current.size;

  const changes: Action[] = [];
  const held = new Map<string, number>();
  for (const endpoint of present) {
    const { id: endpointId, networkId, nodeId, released } = endpoint;
    const isNeeded = networkIds.has(networkId) && nodeIds.has(nodeId);
    // Release a proxy's endpoint if a service requests its address as a static address. The proxy gets a new address once the old endpoint
    // is freed.
    const isKept = isNeeded && !isAskedFor(endpoint, model);
    proxies.waits ||= isNeeded && !isKept;
    if (isKept) held.set(networkId, (held.get(networkId) ?? 0) + 1);
    if (isKept && released) model.quarantine.delete(endpointId);
    if (isKept === released) changes.push({ type: isKept ? 'reclaim' : 'release', endpointId });
  }
  const allocateOn = (networkId: string): Action[] => {
    const actions: Action[] = [];
    const addresses = model.networks.get(networkId);
    let count = held.get(networkId) ?? 0;
    for (const nodeId of nodeIds) {
      const id = proxyEndpointId(nodeId, networkId);
      if (view.get('ENDPOINT', id) !== undefined) continue;
      const taken = addresses !== undefined && ++count <= proxiesMax(addresses) ? addresses.take() : '';
      if (typeof taken === 'string') proxies.waits = true;
      else actions.push({ type: 'proxy', endpoint: { id, nodeId, networkId, mac: newMac(), ...taken } });
    }
    return actions;
  };
  return { changes, allocate: () => [...networkIds].flatMap(allocateOn) };
}

/**
 * Returns the networks through which the proxy reaches routed services: `current` from the services' specs, and `former` from their live
 * tasks. During an update, tasks may still run on a network that their service has left.
 */
function routedNetworks(view: View): Record<'current' | 'former', Set<string>> {
  const services = view.routedServices();
  const tasks = services.flatMap(({ id }) => view.tasksOfService(id)).filter(({ status }) => !isFinal(status.state));
  return {
    current: new Set(services.flatMap(({ spec }) => ingressNetworkOf(spec.task, view) ?? [])),
    former: new Set(tasks.flatMap(({ spec }) => ingressNetworkOf(spec, view) ?? [])),
  };
}

/** Whether tasks on the network are shutting down. Such tasks may still be finishing requests and closing WebSockets through the proxy. */
function hasStoppingTasks(view: View, networkId: string): boolean {
  return view.endpointsOfNetwork(networkId).some(({ taskId }) => {
    const task = view.get('TASK', taskId);
    if (task === undefined || isFinal(task.status.state)) return false;
    return (
      compareTaskStates(task.desiredState, 'RUNNING') > 0 || view.get('SERVICE', task.serviceId)?.removing !== false
    );
  });
}

function isAskedFor({ ipv4, ipv6 }: Endpoint, model: AllocatorModel): boolean {
  return model.isStatic(ipv4) || model.isStatic(ipv6);
}
