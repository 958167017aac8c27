/**
 * Finds what a service lacks besides the addresses of its tasks. No task shows that, because a change that needs a port, a virtual IP or
 * the addresses of proxies may replace no task. The same facts say whether stopping a task would give its replacement an address.
 */
import { listSome } from '../../proto/base/text/list-some.ts';
import { isEqual, isGlobal, type Network, type Service, type Task } from '../../proto/model/index.ts';
import { ingressNetworkOf } from '../../proto/model/routes/ingress-nodes.ts';
import { domainOf } from '../../proto/model/routes/routes.ts';
import type { View } from '../store/index.ts';
import { fullNetworkAdvice } from './check.ts';
import { fixedAddresses } from './model.ts';
import { isCoordinated, NetworkAddresses, type EndpointAddresses } from './network-addresses.ts';
import { PortRegistry } from './port-registry.ts';
import { waitingProxies } from './proxy-endpoints.ts';
import { hasVirtualAddress } from './virtual-address.ts';

/** The service with its `unallocated` field. A service without replicas lacks nothing, because nothing would answer there. */
export function withUnallocated(view: View, service: Service): Service {
  const { spec, removing } = service;
  if (removing || (spec.replicas === 0 && !isGlobal(spec.mode))) return service;
  const unallocated = lackingPort(view, service) ?? lackingAddress(view, service);
  return unallocated === undefined ? service : { ...service, unallocated };
}

/**
 * Whether a task would get its addresses if only these tasks stopped. Addresses in quarantine count as free, and so does a fixed address,
 * because admission lets only one service ask for it.
 */
export function getsAddressesWithout(view: View, task: Task, stopped: readonly Task[]): boolean {
  const service = view.get('SERVICE', task.serviceId);
  if (service === undefined || lackingPort(view, service) !== undefined) return false;
  const freed = new Set(stopped.flatMap(({ endpointIds }) => endpointIds));
  return task.spec.networks.every((attachment) => {
    const network = view.get('NETWORK', attachment.network);
    if (network === undefined) return false;
    if (!isCoordinated(network)) return true;
    const held = view.endpointsOfNetwork(network.id).filter(({ id, released }) => !released && !freed.has(id));
    const addresses = addressesBeside(view, network, held);
    if (lacksVirtualAddress(view, service, network) && typeof addresses.take() === 'string') return false;
    return network.subnets.length > 0 && addresses.shortage(attachment) === undefined;
  });
}

function lackingPort(view: View, service: Service): string | undefined {
  // Read the other services only if this one does not have all its ports.
  if (isEqual(new PortRegistry().complete(service), service.ports)) return undefined;
  const registry = new PortRegistry();
  for (const other of view.list('SERVICE')) registry.reserve(other);
  const ports = registry.complete(service);
  return typeof ports === 'string' ? ports : undefined;
}

function lackingAddress(view: View, service: Service): string | undefined {
  const { spec } = service;
  const isProxied = domainOf(service)?.routes.some(({ redirectTo }) => redirectTo === undefined) === true;
  for (const network of spec.task.networks.flatMap((attachment) => view.get('NETWORK', attachment.network) ?? [])) {
    if (!isCoordinated(network) || network.subnets.length === 0) continue;
    if (lacksVirtualAddress(view, service, network)) return describeWait(view, network, 'its virtual IP');
    const nodes = isProxied && ingressNetworkOf(spec.task, view) === network.id ? waitingProxies(view, network) : [];
    const names = nodes.map(({ description }) => description.hostname);
    if (names.length > 0) return describeWait(view, network, `its domain's proxy on ${listSome(names, 3)}`);
  }
  return undefined;
}

function lacksVirtualAddress(view: View, service: Service, network: Network): boolean {
  const hasOne = service.virtualAddresses.some(({ networkId }) => networkId === network.id);
  return !hasOne && hasVirtualAddress(service, network, view);
}

/** A network's addresses, with its virtual IPs and these endpoints taken. */
function addressesBeside(
  view: View,
  { id, spec, subnets }: Network,
  endpoints: readonly EndpointAddresses[],
): NetworkAddresses {
  const services = view.servicesUsing(id);
  const fixed = services.flatMap(fixedAddresses);
  const addresses = new NetworkAddresses(spec.name, subnets, () => fixed);
  const virtual = services.flatMap(({ virtualAddresses }) => virtualAddresses.filter((one) => one.networkId === id));
  for (const taken of [...virtual, ...endpoints]) addresses.reserve(taken);
  return addresses;
}

function describeWait(view: View, network: Network, subject: string): string {
  const shortage = addressesBeside(view, network, view.endpointsOfNetwork(network.id)).shortage();
  const why =
    shortage === undefined ? ` on network ${network.spec.name}` : `; ${shortage}; ${fullNetworkAdvice(view, network)}`;
  return `${subject} waits for an address${why}`;
}
