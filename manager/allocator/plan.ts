import { pastTime, type Random } from '../../proto/base/index.ts';
import { runAtOnce } from '../../proto/base/sliced-work.ts';
import type { NetworkWish } from '../../proto/gen/tallship/v1/NetworkWish.ts';
import type { VirtualAddress } from '../../proto/gen/tallship/v1/VirtualAddress.ts';
import {
  compareTaskStates,
  ingressIpv6,
  isEqual,
  isFinal,
  type Endpoint,
  type Network,
  type Service,
  type Task,
} from '../../proto/model/index.ts';
import { networksInForce } from '../../proto/model/services/retained-settings.ts';
import { claimKeyOf, type View } from '../store/index.ts';
import type { Action, NewEndpoint } from './action.ts';
import { fullNetworkAdvice } from './check.ts';
import { IdleAddresses } from './kept-addresses.ts';
import { meshSubnet, nthAddress, planMeshMove } from './mesh.ts';
import type { AllocatorModel } from './model.ts';
import { isCoordinated, type EndpointAddresses } from './network-addresses.ts';
import { planProxyEndpoints, type ProxyPlan } from './proxy-endpoints.ts';
import { chooseSubnets, subnetContext } from './subnets.ts';
import { hasVirtualAddress } from './virtual-address.ts';

/** Returns the highest version of a network that all nodes using the network have applied, or Infinity if no node uses it. */
export type AcknowledgedVersion = (networkId: string) => number;

export interface AllocatorInput {
  /**
   * The allocator's index of allocations. Planning marks addresses as used in the model, so the model must be rebuilt if a plan is not
   * stored.
   */
  readonly model: AllocatorModel;
  readonly view: View;
  readonly acknowledged: AcknowledgedVersion;
  readonly random: Random;
  readonly nowMs: number;
}

interface Pass extends AllocatorInput {
  readonly idle: IdleAddresses;
}

/** An unreachable host may still run the container of an abandoned task, so its addresses are quarantined for this long. */
const downRestMs = 5 * 60_000;
/**
 * How long addresses stay quarantined after their node reconnects. The node then stops the containers of abandoned tasks, and this time
 * covers their stop grace period.
 */
const returnRestMs = 30_000;
/** How long a recreated service waits for its previous virtual IP to leave the quarantine, counted from the release of that address. */
const formerAddressWaitMs = 3000;

/** The most task actions that one pass plans. A longer pass would block the event loop and overflow the store watch's queue. */
export const passActionsMax = 2000;

/**
 * The actions planned for one object. `waits` means that the object cannot be allocated yet and stays pending; its actions report or remove
 * the obstacle.
 */
type Planned = readonly Action[] | { readonly waits: readonly Action[] };

const later: Planned = { waits: [] };

/** Plans everything in the model's `todo` that can be allocated now, in dependency order. */
export function planAllocation(input: AllocatorInput): Action[] {
  const { todo, meshSubnet: known } = input.model;
  const mesh = known ?? meshSubnet(input.view);
  input.model.meshSubnet = mesh;
  runAtOnce(input.model.refreshClaims(input.view));
  const pass: Pass = { ...input, idle: new IdleAddresses(input.view, input.model.claims) };
  // Plan the proxy endpoints before freeing quarantined endpoints, because a proxy may reclaim an endpoint from the quarantine.
  const proxies = planProxyEndpoints(input.view, input.model, () => newMac(input.model, input.random));
  return [
    ...(known === undefined ? planMeshMove(input.view, mesh) : []),
    ...proxies.changes,
    ...planFreeing(input),
    ...drain(todo.ended, (id) => planRelease(id, input), passActionsMax),
    ...drain(todo.goneNodes, (id) => planNodeRelease(id, input)),
    ...drain(todo.nodes, (id) => planNode(id, mesh, input)),
    ...drain(todo.networks, (id) => planNetwork(id, input)),
    ...drain(todo.services, (id) => planService(id, pass)),
    ...planTasksAndProxies(pass, proxies),
  ];
}

/** Gives free addresses first to replacements, then to proxies, and last to new slots. */
function planTasksAndProxies(pass: Pass, proxies: ProxyPlan): Action[] {
  const { tasks } = pass.model.todo;
  const plan = (id: string): Planned => planTask(id, pass);
  const successors = waitingSuccessors(pass);
  const first = drain(tasks, plan, passActionsMax, successors);
  const others = tasks.values().filter((id) => !successors.has(id));
  return [...first, ...proxies.allocate(), ...drain(tasks, plan, passActionsMax - first.length, others)];
}

/**
 * The waiting tasks of vacant slots, followed by those that replace a running task. If several slots ask for one fixed address, the slot
 * that has run last gets it.
 */
function waitingSuccessors({ model: { todo, claims }, view }: AllocatorInput): Set<string> {
  const first = [...todo.tasks]
    .flatMap((id) => {
      const task = view.get('TASK', id);
      const claim = task && claims.of(task);
      return claim?.successor?.id === id ? { id, claim } : [];
    })
    .toSorted(({ claim: a }, { claim: b }) => Number(b.isVacant) - Number(a.isVacant) || b.heldUntilMs - a.heldUntilMs);
  return new Set(first.map(({ id }) => id));
}

/** Plans each ID and removes it from the set, up to `actionsMax` actions. IDs that have to wait stay in the set for the next pass. */
function drain(
  ids: Set<string>,
  plan: (id: string) => Planned,
  actionsMax = Infinity,
  order: Iterable<string> = ids,
): Action[] {
  const actions: Action[] = [];
  for (const id of order) {
    if (actions.length >= actionsMax) break;
    const planned = plan(id);
    if (!('waits' in planned)) ids.delete(id);
    for (const action of 'waits' in planned ? planned.waits : planned) actions.push(action);
  }
  return actions;
}

/** Ends the quarantine of addresses that no host still associates with their old endpoint. */
function planFreeing({ model, view, acknowledged, nowMs }: AllocatorInput): Action[] {
  const versions = new Map<string, number>();
  const reached = (networkId: string, version: number): boolean => {
    const known = versions.get(networkId) ?? acknowledged(networkId);
    versions.set(networkId, known);
    return known >= version;
  };
  return [...model.quarantine].flatMap(([endpointId, networkId]) => {
    const endpoint = view.get('ENDPOINT', endpointId);
    if (endpoint?.released === false) return [];
    const isFree =
      endpoint !== undefined && reached(networkId, endpoint.version) && quarantineEndMs(endpoint, view, nowMs) <= nowMs;
    return isFree ? [{ type: 'free' as const, endpointId }] : [];
  });
}

function quarantineEndMs(endpoint: Endpoint, view: View, nowMs: number): number {
  const node = view.get('NODE', endpoint.nodeId);
  if (node === undefined) return 0;
  const changedAtMs = pastTime(node.updatedAtMs, nowMs);
  if (node.status.state === 'DOWN') return changedAtMs + downRestMs;
  return changedAtMs > endpoint.updatedAtMs ? changedAtMs + returnRestMs : 0;
}

function planRelease(taskId: string, { view }: AllocatorInput): Action[] {
  const task = view.get('TASK', taskId);
  if (task !== undefined && !isFinal(task.status.state)) return [];
  return view.endpointsOfTask(taskId).flatMap((endpoint): Action[] => {
    if (endpoint.released) return [];
    // Free an endpoint that has no node without quarantine, because no host has ever received it.
    return [{ type: endpoint.nodeId === '' ? 'free' : 'release', endpointId: endpoint.id }];
  });
}

function planNodeRelease(nodeId: string, { view }: AllocatorInput): Action[] {
  if (view.get('NODE', nodeId)?.status.state === 'READY') return [];
  return view
    .attachmentsOfNode(nodeId)
    .flatMap(({ id, released }) => (released ? [] : { type: 'release', endpointId: id }));
}

function planNode(id: string, mesh: string, { view, model, random }: AllocatorInput): Planned {
  const cluster = view.cluster();
  const node = view.get('NODE', id);
  if (node === undefined || node.network.number !== 0) return [];
  const number = cluster === undefined ? undefined : model.nodeNumbers.take();
  if (cluster === undefined || number === undefined) return later;
  const ingress = { ipv4: nthAddress(mesh, number), ipv6: nthAddress(ingressIpv6(cluster.id), number) };
  return [{ type: 'node', id, number, ingress, mac: newMac(model, random) }];
}

/**
 * Allocates a random, unused MAC address. It is never derived from the IP address, because a host with a stale FDB entry would then send a
 * new endpoint's frames to the node of the address's previous endpoint.
 */
export function newMac(model: AllocatorModel, random: Random): string {
  for (;;) {
    // The first byte, 0x02, marks the MAC address as locally administered and unicast.
    const bytes = [0x02, ...Array.from({ length: 5 }, () => Math.floor(random() * 256))];
    const mac = bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(':');
    if (model.macs.has(mac)) continue;
    model.macs.add(mac);
    return mac;
  }
}

function planNetwork(id: string, { view, model }: AllocatorInput): Planned {
  const cluster = view.cluster();
  const network = view.get('NETWORK', id);
  if (network === undefined) return [];
  if (cluster === undefined) return later;
  if (network.removing || !isCoordinated(network) || network.subnets.length > 0) return [];
  // Take subnets from the model, because those chosen earlier in this plan are not in the view yet.
  const networks = view
    .list('NETWORK')
    .map((other) => ({ ...other, subnets: [...(model.networks.get(other.id)?.subnets ?? other.subnets)] }));
  const subnets = chooseSubnets(network, subnetContext(view, { cluster, networks, mesh: meshSubnet(view) }));
  if (typeof subnets === 'string') {
    return subnets === network.error ? later : { waits: [{ type: 'networkError', id, error: subnets }] };
  }
  const vni = network.spec.driver === 'overlay' ? model.vnis.take() : 0;
  if (vni === undefined) return later;
  model.openNetwork({ id, spec: network.spec, subnets });
  return [{ type: 'network', id, vni, subnets }];
}

function planService(id: string, input: Pass): Planned {
  const { view, model } = input;
  const service = view.get('SERVICE', id);
  model.blocked.delete(id);
  if (service === undefined) return [];
  const { ports: published, virtualAddresses: present } = service;
  if (service.removing)
    return present.length === 0 ? [] : [{ type: 'service', id, ports: published, virtualAddresses: [] }];
  const ports = model.ports.complete(service);
  if (typeof ports === 'string') return block(id, ports, model);
  if (awaitsFormerAddress(service, input)) return later;
  const virtualAddresses = chooseVirtualAddresses(service, input);
  if (typeof virtualAddresses === 'string') return block(id, virtualAddresses, model);
  model.ports.reserve({ ...service, ports });
  if (isEqual(ports, published) && isEqual(virtualAddresses, present)) return [];
  return [{ type: 'service', id, ports, virtualAddresses }];
}

function block(serviceId: string, reason: string, model: AllocatorModel): Planned {
  model.blocked.set(serviceId, reason);
  return later;
}

/**
 * Chooses a service's virtual IP on each of its networks, or returns an error message. An existing virtual IP is kept while the service is
 * attached to the network, even in `dnsrr` mode.
 */
function chooseVirtualAddresses(service: Service, pass: Pass): VirtualAddress[] | string {
  const { view, model } = pass;
  const chosen: VirtualAddress[] = [];
  const taken: VirtualAddress[] = [];
  for (const network of coordinatedNetworks(networksInForce(service), view)) {
    const present = service.virtualAddresses.find(({ networkId }) => networkId === network.id);
    if (!hasVirtualAddress(service, network, view)) continue;
    const addresses = present ?? takeFormer(service, network, model) ?? takeAddresses(network, pass);
    if (typeof addresses === 'string') {
      for (const one of taken) model.networks.get(one.networkId)?.release(one);
      return addresses;
    }
    const address = { networkId: network.id, ipv4: addresses.ipv4, ipv6: addresses.ipv6 };
    if (present === undefined) taken.push(address);
    chosen.push(address);
  }
  return chosen;
}

/**
 * Allocates the virtual IP that a removed service of the same name had, if that address is free. This keeps proxies working that resolve
 * the service's name only once.
 */
function takeFormer({ spec }: Service, { id }: Network, model: AllocatorModel): EndpointAddresses | undefined {
  const addresses = model.networks.get(id);
  const former = addresses?.formerVirtual(spec.name);
  if (former === undefined || model.isStatic(former.ipv4) || model.isStatic(former.ipv6)) return undefined;
  const taken = addresses?.take(former);
  return typeof taken === 'string' ? undefined : taken;
}

function awaitsFormerAddress({ spec, virtualAddresses }: Service, { view, model, nowMs }: AllocatorInput): boolean {
  return spec.task.networks.some(({ network }) => {
    const former = model.networks.get(network)?.formerVirtual(spec.name);
    if (former === undefined || virtualAddresses.some(({ networkId }) => networkId === network)) return false;
    return model.quarantine.entries().some(([id, networkId]) => {
      if (networkId !== network) return false;
      const endpoint = view.get('ENDPOINT', id);
      // Keep waiting if the store has deleted the quarantined endpoint, because the model has not seen that event and still counts the
      // address as used.
      if (endpoint === undefined) return true;
      return endpoint.ipv4 === former.ipv4 && Math.abs(nowMs - endpoint.updatedAtMs) < formerAddressWaitMs;
    });
  });
}

function coordinatedNetworks(requests: readonly NetworkWish[], view: View): Network[] {
  const networks = new Set(requests.map((attachment) => view.get('NETWORK', attachment.network)));
  return [...networks].filter((network) => network !== undefined).filter(isCoordinated);
}

function takeAddresses(
  network: Network,
  { view, model }: AllocatorInput,
  attachment?: EndpointAddresses,
  slot?: string,
): EndpointAddresses | string {
  const addresses = model.networks.get(network.id);
  if (addresses === undefined) return network.error || `network ${network.spec.name} has no subnet yet`;
  const taken = addresses.take(attachment, slot);
  const shortage = typeof taken === 'string' ? addresses.shortage(attachment, slot) : undefined;
  if (shortage === undefined) return taken;
  const remedy = model.advice.get(network.id) ?? fullNetworkAdvice(view, network);
  model.advice.set(network.id, remedy);
  return `${shortage}; ${remedy}`;
}

function planTask(id: string, pass: Pass): Planned {
  const { view, model } = pass;
  const task = view.get('TASK', id);
  if (task === undefined || task.status.state !== 'NEW' || compareTaskStates(task.desiredState, 'RUNNING') > 0)
    return [];
  // Defer the task until its service has been given its virtual IPs.
  if (model.todo.services.has(task.serviceId) && !model.blocked.has(task.serviceId)) return later;
  const endpoints = model.blocked.get(task.serviceId) ?? planEndpoints(task, pass);
  if (typeof endpoints !== 'string') return [{ type: 'task', id, endpoints }];
  const left = [
    ...task.spec.networks.flatMap((attachment) => planHandOver(attachment, view)),
    ...planPreemption(task, pass),
  ];
  if (left.length > 0) return { waits: left };
  return endpoints === task.status.message ? later : { waits: [{ type: 'wait', id, message: endpoints }] };
}

/** Gets a replacement the addresses that it lacks from new slots that have no use for them. */
function planPreemption(task: Task, { view, model, idle }: Pass): Action[] {
  if (model.claims.of(task) === undefined || model.blocked.has(task.serviceId)) return [];
  const isFull = ({ id }: Network): boolean => {
    const request = task.spec.networks.find(({ network }) => network === id);
    return model.networks.get(id)?.shortage(request, claimKeyOf(task)) !== undefined;
  };
  const full = coordinatedNetworks(task.spec.networks, view).filter(isFull);
  // A task that also waits for a static address would leave the freed address to the next new task, again and again.
  const isDynamic = task.spec.networks.every(
    ({ network, ipv4, ipv6 }) => ipv4 + ipv6 === '' && view.get('NETWORK', network)?.error === '',
  );
  return isDynamic ? idle.take(full).map(({ id }) => ({ type: 'preempt', id })) : [];
}

/**
 * Frees an endpoint that holds a requested static address, without quarantine, if its node is down and its task has been told to stop. If
 * that node is only partitioned, all other nodes send their traffic to the new task.
 */
function planHandOver(attachment: NetworkWish, view: View): Action[] {
  const isAskedFor = ({ ipv4, ipv6 }: EndpointAddresses): boolean =>
    (attachment.ipv4 !== '' && attachment.ipv4 === ipv4) || (attachment.ipv6 !== '' && attachment.ipv6 === ipv6);
  const isLeft = ({ nodeId, taskId }: Endpoint): boolean => {
    const task = view.get('TASK', taskId);
    const isOver = task === undefined || compareTaskStates(task.desiredState, 'RUNNING') > 0;
    return isOver && view.get('NODE', nodeId)?.status.state === 'DOWN';
  };
  if (attachment.ipv4 === '' && attachment.ipv6 === '') return [];
  const held = view
    .endpointsOfNetwork(attachment.network)
    .filter((endpoint) => isAskedFor(endpoint) && isLeft(endpoint));
  return held.map(({ id: endpointId }) => ({ type: 'free', endpointId }));
}

function planEndpoints(task: Task, pass: Pass): NewEndpoint[] | string {
  const { view, model, random } = pass;
  const missing = task.spec.networks.find((attachment) => view.get('NETWORK', attachment.network) === undefined);
  if (missing !== undefined) return `network ${missing.network} no longer exists; update the service`;
  const endpoints: NewEndpoint[] = [];
  for (const network of coordinatedNetworks(task.spec.networks, view)) {
    const requests = task.spec.networks.filter((attachment) => attachment.network === network.id);
    const addresses = takeAddresses(network, pass, requests[0], claimKeyOf(task));
    if (typeof addresses === 'string') {
      releaseAddresses(endpoints, model);
      return addresses;
    }
    const aliases = [...new Set(requests.flatMap((attachment) => attachment.aliases))];
    // Use a fixed MAC address only on macvlan networks. Overlays forward by MAC address, so a task and its replacement cannot share a MAC
    // address there.
    const fixedMac = network.spec.driver === 'macvlan' ? requests[0]?.mac.toLowerCase() : undefined;
    endpoints.push({ networkId: network.id, ...addresses, mac: fixedMac || newMac(model, random), aliases });
  }
  model.settleClaim(task);
  return endpoints;
}

/** Releases the addresses of a plan that was not stored. */
export function releaseAddresses(endpoints: readonly NewEndpoint[], model: AllocatorModel): void {
  for (const endpoint of endpoints) {
    model.networks.get(endpoint.networkId)?.release(endpoint);
    model.macs.delete(endpoint.mac);
  }
}
