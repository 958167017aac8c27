import type { NetworkWish } from '../../proto/gen/tallship/v1/NetworkWish.ts';
import {
  formatAddress,
  isGlobal,
  isUpToDate,
  isWanted,
  parseAddress,
  parseCidr,
  type Network,
  type Service,
} from '../../proto/model/index.ts';
import { isSpecChanged } from '../../proto/model/services/up-to-date.ts';
import { ingressNetworkOf } from '../../proto/model/routes/ingress-nodes.ts';
import { domainOf } from '../../proto/model/routes/routes.ts';
import { PortIndex } from '../../proto/model/network/port-index.ts';
import { isSameMapping } from '../../proto/model/network/port-range.ts';
import type { Transaction, View } from '../store/index.ts';
import { describeBounds, limitOf } from './address-pool.ts';
import { declaredTasks, expectedTasks } from './demand.ts';
import { largerNetworkAdvice } from './larger-network.ts';
import { meshSubnet } from './mesh.ts';
import { isCoordinated, NetworkAddresses } from './network-addresses.ts';
import { PortRegistry } from './port-registry.ts';
import { proxiesMax, proxyNodes } from './proxy-endpoints.ts';
import { chooseSubnets, subnetContext } from './subnets.ts';
import { hasVirtualAddress } from './virtual-address.ts';

/** Predicts which allocations would fail after a change. The checks run on trial views that are never stored. */

/** Gives each new network the subnets that the allocator would choose, or the error that the allocator would report. */
export function assumeSubnets(tx: Transaction): void {
  const { view } = tx;
  const cluster = view.cluster();
  const all = view.list('NETWORK');
  const waiting = all.filter((network) => isCoordinated(network) && network.subnets.length === 0);
  if (cluster === undefined) return;
  for (const network of waiting) {
    const networks = all.map((other) => tx.get('NETWORK', other.id) ?? other);
    const subnets = chooseSubnets(network, subnetContext(view, { cluster, networks, mesh: meshSubnet(view) }));
    tx.patch('NETWORK', network.id, typeof subnets === 'string' ? { error: subnets } : { subnets });
  }
}

/**
 * Describes the subnets, ports and static addresses that are new in `after` and cannot be allocated. Conflicts that already exist in
 * `before` are not reported.
 */
export function allocationProblems(before: View, after: View): string[] {
  return [...subnetProblems(before, after.list('NETWORK')), ...portAndAddressProblems(before, after, () => true)];
}

/** The part of `allocationProblems` that certainly keeps a task from starting, because it concerns only services that are meant to run. */
export function blockingProblems(before: View, after: View): string[] {
  const runs: Runs = (service) => expectedTasks(after, service) > 0;
  const failed = after.list('NETWORK').filter(({ id, error }) => error !== '' && after.servicesUsing(id).some(runs));
  // A task that has survived a failed update keeps its fixed address unless it is replaced, even if another service's spec asks for it.
  const running = (service: Service): NetworkWish[] =>
    before
      .tasksOfService(service.id)
      .filter((task) => isWanted(task) && task.status.state === 'RUNNING' && isUpToDate(task, service))
      .flatMap(({ spec }) => spec.networks);
  return [...subnetProblems(before, failed), ...portAndAddressProblems(before, after, runs, running)];
}

/** Whether a service counts as having a task. */
type Runs = (service: Service) => boolean;

function subnetProblems(before: View, networks: readonly Network[]): string[] {
  return networks
    .filter(({ id, error }) => error !== '' && before.get('NETWORK', id) === undefined)
    .map(({ spec, error }) => `network ${spec.name}: ${error}`);
}

/** Judges what a service gains over its spec in `before`, and over the attachments that `alsoHeld` lists. */
function portAndAddressProblems(
  before: View,
  after: View,
  runs: Runs,
  alsoHeld: (service: Service) => NetworkWish[] = () => [],
): string[] {
  const services = after.list('SERVICE').filter(({ removing }) => !removing);
  const changed = services.filter((one) => isSpecChanged(one, before.get('SERVICE', one.id)) && runs(one));
  const ports = new PortRegistry();
  for (const service of services) ports.reserve(service);
  return changed.flatMap((service) => {
    const old = before.get('SERVICE', service.id)?.spec;
    const gained = new PortIndex(old?.ports).outside(service.spec.ports, isSameMapping);
    const attached = [...(old?.task.networks ?? []), ...alsoHeld(service)];
    const problems = [
      ...gained.flatMap((port) => ports.conflict(service.id, port) ?? []),
      ...service.spec.task.networks.flatMap((attachment) => {
        const held = staticAddressesOf(attached, attachment.network);
        const wanted = staticAddressesOf([attachment], attachment.network).filter((one) => !held.includes(one));
        return wanted.flatMap((address) => addressProblem(after, service, attachment.network, address, runs) ?? []);
      }),
    ];
    return problems.map((problem) => `service ${service.spec.name}: ${problem}`);
  });
}

function staticAddressesOf(attachments: readonly NetworkWish[], networkId: string): string[] {
  return attachments
    .flatMap(({ network, ipv4, ipv6 }) => (network === networkId ? [ipv4, ipv6] : []))
    .flatMap((text) => parseAddress(text) ?? [])
    .map(formatAddress);
}

function addressProblem(
  view: View,
  service: Service,
  networkId: string,
  address: string,
  runs: Runs,
): string | undefined {
  const network = view.get('NETWORK', networkId);
  if (network === undefined || network.subnets.length === 0) return undefined;
  const { name } = network.spec;
  if (network.subnets.some(({ gateway }) => gateway === address))
    return `address ${address} is the gateway of network ${name}; choose another one`;
  const request = address.includes(':') ? { ipv4: '', ipv6: address } : { ipv4: address, ipv6: '' };
  const outside = new NetworkAddresses(name, network.subnets, () => []).take(request);
  if (typeof outside === 'string') return outside;
  if (service.spec.replicas === 0) return undefined;
  const isIt = ({ ipv4, ipv6 }: { ipv4: string; ipv6: string }): boolean => ipv4 === address || ipv6 === address;
  const endpoints = view.endpointsOfNetwork(networkId).filter((endpoint) => isIt(endpoint) && !endpoint.released);
  // Whether the service `other` will keep a task at this address. A task that a new spec of `other` replaces does not count, because that
  // task is about to release the address.
  const keepsTask = (other: Service): boolean =>
    endpoints
      .flatMap(({ serviceId, taskId }) => (serviceId === other.id ? (view.get('TASK', taskId) ?? []) : []))
      .some((task) => isUpToDate(task, other)) && staticAddressesOf(other.spec.task.networks, networkId).length === 0;
  const holder = view
    .servicesUsing(networkId)
    .find(
      (other) =>
        other.virtualAddresses.some((one) => one.networkId === networkId && isIt(one)) ||
        (other.id !== service.id &&
          (isGlobal(other.spec.mode) || other.spec.replicas > 0) &&
          (staticAddressesOf(other.spec.task.networks, networkId).includes(address) || keepsTask(other)) &&
          runs(other)),
    );
  return holder && `address ${address} of network ${name} is used by service ${holder.spec.name}; choose another one`;
}

/** What a request does to services. */
export interface Growth {
  readonly before: View;
  readonly after: View;
  /** The written services that may need more room. */
  readonly services: readonly Service[];
  /** The names of the services that the request starts if they are stopped. */
  readonly resumed: readonly string[];
}

/** Counts the tasks that a service has in a view. A written service may get a new task in every slot. */
function taskCounter({ services, resumed }: Growth, view: View): (service: Service) => number {
  return (service) =>
    services.some(({ id }) => id === service.id)
      ? declaredTasks(view, service)
      : expectedTasks(view, service, resumed.includes(service.spec.name));
}

/** Describes the fixed addresses that other services took while one of `services` had no replica, if it has one in `after`. */
export function takenAddresses(growth: Growth): string[] {
  const { before, after, services } = growth;
  const tasksOf = taskCounter(growth, after);
  const runs: Runs = (service) => tasksOf(service) > 0;
  return services.flatMap((service) => {
    const old = before.get('SERVICE', service.id)?.spec;
    if (old?.replicas !== 0 || service.spec.replicas === 0) return [];
    return service.spec.task.networks.flatMap((attachment) =>
      staticAddressesOf([attachment], attachment.network)
        .filter((address) => staticAddressesOf(old.task.networks, attachment.network).includes(address))
        .flatMap((address) => addressProblem(after, service, attachment.network, address, runs) ?? [])
        .map((problem) => `service ${service.spec.name}: ${problem}`),
    );
  });
}

export interface CapacityProblem {
  readonly message: string;
  /** False if the services would not fit even if they had the network to themselves. */
  readonly canEverFit: boolean;
}

/** Describes each network of `services` that needs more addresses in `after` than in `before`, and more than its subnets contain. */
export function capacityProblems(growth: Growth): CapacityProblem[] {
  const { before, after, services } = growth;
  const ids = new Set(services.map(({ id }) => id));
  const networkIds = new Set(services.flatMap(({ spec }) => spec.task.networks.map(({ network }) => network)));
  return [...networkIds].flatMap((networkId) => {
    const network = after.get('NETWORK', networkId);
    if (network === undefined) return [];
    const capacity = capacityOf(network);
    const neededIn = (view: View, tasksOf?: (service: Service) => number): number =>
      addressesNeeded(view, network, view.servicesUsing(networkId), tasksOf) + proxiesOn(view, network);
    // The specs give an upper bound, so the tasks are read only for a network that may be full.
    const declared = neededIn(after);
    const needed = declared <= capacity ? declared : neededIn(after, taskCounter(growth, after));
    if (needed <= capacity) return [];
    // Leave out global services, because their number of tasks changes with the nodes.
    const ownIn = (view: View): Service[] =>
      view.servicesUsing(networkId).filter(({ id, spec }) => ids.has(id) && !isGlobal(spec.mode));
    const own = ownIn(after);
    const canEverFit =
      addressesNeeded(after, network, own) <= Math.max(capacity, addressesNeeded(before, network, ownIn(before)));
    if (canEverFit && needed <= neededIn(before, taskCounter(growth, before))) return [];
    const users = proxiesOn(after, network) > 0 ? 'tasks, virtual IPs and ingress nodes' : 'tasks and virtual IPs';
    const subnets = network.subnets.map(describeBounds).join(', ');
    const isNew = before.get('NETWORK', networkId) === undefined;
    const advice = isNew
      ? `give the network a larger ${limitOf(network.subnets)}`
      : largerNetworkAdvice(after, network, declared);
    const message = `network ${network.spec.name} needs ${needed} addresses for its ${users}, but has ${capacity} in ${subnets}${describeRoom(own, needed - capacity)}; ${advice}`;
    return { message, canEverFit };
  });
}

/** Says how many replicas of the largest service fit, if reducing that service alone is enough to save `excess` addresses. */
function describeRoom(services: readonly Service[], excess: number): string {
  const specs = services.map(({ spec }) => spec).filter(({ mode }) => mode === 'REPLICATED');
  const [largest] = specs.toSorted((a, b) => b.replicas - a.replicas);
  if (largest === undefined || largest.replicas <= excess) return '';
  return `, so service ${largest.name} has room for ${largest.replicas - excess} of its ${largest.replicas} replicas`;
}

/** Tells the user how to replace a network that has no free address. */
export function fullNetworkAdvice(view: View, network: Network): string {
  const [capacity, needed] = [capacityOf(network), addressesNeeded(view, network, view.servicesUsing(network.id))];
  return largerNetworkAdvice(view, network, Math.max(needed, capacity === Infinity ? 0 : capacity));
}

/** The number of IPv4 addresses that the allocator can choose from in a network. Infinity if it has no IPv4 subnet. */
function capacityOf({ spec, subnets }: Network): number {
  const hasIpv4 = subnets.some(({ cidr }) => parseCidr(cidr)?.family === 4);
  return hasIpv4 ? new NetworkAddresses(spec.name, subnets, () => []).size : Infinity;
}

function proxiesOn(view: View, { id: networkId, spec, subnets }: Network): number {
  const isRouted = (service: Service): boolean =>
    domainOf(service) !== undefined && ingressNetworkOf(service.spec.task, view) === networkId;
  if (!view.servicesUsing(networkId).some(isRouted)) return 0;
  return Math.min(proxyNodes(view).length, proxiesMax(new NetworkAddresses(spec.name, subnets, () => [])));
}

/** Counts the addresses that services need on a network for their virtual IPs and tasks. */
function addressesNeeded(
  view: View,
  network: Network,
  services: readonly Service[],
  tasksOf = (service: Service): number => declaredTasks(view, service),
): number {
  // A fixed address normally lies outside a subnet's range, where it takes none of the addresses that `capacityOf` counts.
  const hasRange = network.subnets.some(({ range }) => range !== '');
  const counts = services.map((service) => {
    const virtual = hasVirtualAddress(service, network, view) ? 1 : 0;
    const { networks } = service.spec.task;
    const isOutside = hasRange && networks.some((one) => one.network === network.id && one.ipv4 !== '');
    return isOutside ? virtual : virtual + tasksOf(service);
  });
  return counts.reduce((sum, count) => sum + count, 0);
}
