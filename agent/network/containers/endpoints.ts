import { problemsOfLimitedNetwork } from '../../../proto/model/network/bandwidth.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { Netlink, changeLink, changePort, isNamespace, removeLink, type PortChange } from '../../host/index.ts';
import { applyLimits, attachShaped, detachShaped, unshapedEndpoints } from '../bandwidth/shaper.ts';
import type { BaseContext } from '../base-context.ts';
import type { Context } from '../context.ts';
import { mtuOf, overlayMtu } from '../namespaces/host-plan.ts';
import { containerNetworkDrift, missingRoutes, readInside } from './container-state.ts';
import type { NamespaceReconciler } from '../namespaces/namespace-reconciler.ts';
import { readLinks } from '../namespaces/kernel.ts';
import { overlayBridge } from '../namespaces/overlay-plan.ts';
import { configureDevice, limitDevice, attachMacvlan, attachVeth, flushNeighbours, setRoutes } from './attach.ts';
import { rateOf } from './rate-option.ts';
import { updateRouteMtus } from './route-mtus.ts';
import { hasMacvlan, updateSourceRoutes } from './source-routes.ts';
import {
  addressesOf,
  isBridge,
  isIccEnabled,
  isOverlay,
  type EndpointRecord,
  type NetworkRecord,
  type SandboxRecord,
} from '../records.ts';
import { innerOf } from '../gateway/addresses.ts';
import { bridgeCallsIptables } from '../underlay/sysctl.ts';

export async function attachEndpoint(context: Context, sandbox: SandboxRecord, record: EndpointRecord): Promise<void> {
  const { path, request } = sandbox;
  const { endpoint, port, attachment } = record;
  if (request.bandwidth !== undefined) requireLimitable(context, [record]);
  const network = context.model.network(endpoint.networkId);
  const rate = rateOf(attachment);
  const config = { namespace: path, device: endpoint.device, mac: endpoint.mac };
  if (network.driver === 'macvlan') {
    const mode = macvlanMode(network);
    if (rate !== undefined)
      throw new AppError('unsupported', `network ${network.name}: the macvlan driver does not support rate limits`);
    await attachMacvlan(context.hostNetlink, { ...config, parent: network.device, mode, mtu: network.mtu });
  } else {
    const [bridge, portOptions] = isOverlay(network) ? [overlayBridge] : [network.device, portOptionsOf(network)];
    const reconciler = await namespaceOf(context, network);
    await reconciler.exclusive(async (netlink) => {
      const veth = { ...config, port, bridge, portOptions, mtu: endpointMtu(context, network) };
      await (request.bandwidth ? attachShaped(netlink, veth, request.bandwidth) : attachVeth(netlink, veth));
      if (rate !== undefined) await limitDevice(netlink, port, rate);
      // Flush the bridge's neighbour entries for these addresses. The host or the gateway may have cached another container's MAC address,
      // and would send packets for published ports there for half a minute.
      if (isBridge(network) || record.outer !== undefined)
        await flushNeighbours(netlink, bridge, addressesOf(innerOf(record)));
    });
  }
  await configureDevice(path, innerOf(record));
  if (rate === undefined) return;
  using inside = Netlink.open(path);
  await limitDevice(inside, endpoint.device, rate);
}

export function requireLimitable({ model }: BaseContext, endpoints: readonly EndpointRecord[]): void {
  const [problem] = endpoints.flatMap(({ endpoint }) => problemsOfLimitedNetwork(model.network(endpoint.networkId)));
  if (problem !== undefined) throw new AppError('unsupported', problem);
}

/**
 * Applies a container's bandwidth limits, and returns the endpoints that had to be attached to its shaper, the namespace that enforces
 * those limits.
 */
export async function shapeEndpoints(context: Context, sandbox: SandboxRecord): Promise<EndpointRecord[]> {
  if (sandbox.request.bandwidth === undefined) return [];
  await applyLimits(sandbox, sandbox.request.bandwidth);
  const unshaped = await unshapedEndpoints(sandbox);
  for (const record of unshaped) await attachEndpoint(context, sandbox, record);
  return unshaped;
}

function macvlanMode({ name, options }: NetworkRecord): 'private' | 'vepa' | 'bridge' | 'passthru' {
  const wanted = options['macvlan_mode'] ?? 'bridge';
  const mode = (['private', 'vepa', 'bridge', 'passthru'] as const).find((each) => each === wanted);
  if (mode === undefined) throw new AppError('invalid', `network ${name}: unknown macvlan mode ${wanted}`);
  return mode;
}

/**
 * Returns the bridge port options for a network's containers. If iptables sees bridged frames, a connection to a published port stays on
 * the bridge and needs hairpin mode, and firewall rules isolate the containers. Otherwise port isolation separates the containers, and
 * published ports are routed through the host.
 */
function portOptionsOf(network: NetworkRecord): PortChange {
  return { hairpin: true, isolated: !isIccEnabled(network) && !bridgeCallsIptables() };
}

/** Reconfigures all ports after a change of bridge-nf-call-iptables. */
export async function configureBridgePorts({ model, hostNetlink }: BaseContext): Promise<void> {
  const endpoints = [...model.sandboxes.values()].flatMap((sandbox) => sandbox.endpoints);
  const changes = endpoints.flatMap(({ endpoint, port }) => {
    const network = model.networks.get(endpoint.networkId);
    return network === undefined || !isBridge(network) ? [] : [changePort(port, portOptionsOf(network))];
  });
  await hostNetlink.applyAll(changes, ['ENODEV']);
}

function endpointMtu({ model }: BaseContext, network: NetworkRecord): number {
  return isOverlay(network) ? overlayMtu(network, model.cluster()) : mtuOf(network, model.uplinks.mtu);
}

/** Returns the reconciler of the namespace that contains the network's bridge. */
async function namespaceOf({ host, overlays }: Context, network: NetworkRecord): Promise<NamespaceReconciler> {
  if (!isOverlay(network)) return host;
  await overlays.applied([]);
  const reconciler = overlays.reconciler(network.id);
  if (reconciler === undefined) throw new AppError('notFound', `network ${network.name} not found on this host`);
  return reconciler;
}

/**
 * Updates the MTU of a container's interfaces. The container's end of a veth must change with the host's end, because a veth silently drops
 * frames that exceed its MTU.
 */
export async function updateMtus(context: Context, { path, endpoints, request }: SandboxRecord): Promise<void> {
  if (request.mode !== 'networks' || !isNamespace(path)) return;
  using inside = Netlink.open(path);
  const links = await readLinks(inside);
  const changes = endpoints.flatMap(({ endpoint, port }) => {
    const network = context.model.networks.get(endpoint.networkId);
    const link = links.find(({ name }) => name === endpoint.device);
    if (network === undefined || link === undefined || port === '') return [];
    const mtu = endpointMtu(context, network);
    // Keep a lower MTU in a container with CAP_NET_ADMIN, which may have lowered it on purpose.
    const fits = request.ownMaster === true ? link.mtu <= mtu : link.mtu === mtu;
    return fits ? [] : [changeLink(link.index, { mtu }, link.name)];
  });
  if (changes.length > 0) await inside.applyAll(changes, ['ENODEV']);
}

export async function detachEndpoint(
  context: Context,
  path: string,
  { endpoint, port }: EndpointRecord,
): Promise<void> {
  if (port === '') {
    using inside = Netlink.open(path);
    return await inside.applyAll([removeLink(endpoint.device)], ['ENODEV']);
  }
  const network = context.model.networks.get(endpoint.networkId);
  const reconciler = network?.driver === 'overlay' ? context.overlays.reconciler(network.id) : context.host;
  await reconciler?.exclusive((netlink) => netlink.applyAll([removeLink(port)], ['ENODEV']));
  await detachShaped(path, endpoint.device);
}

/**
 * Removes a container's macvlan interfaces. The kernel destroys a deleted namespace some time later, and until then their parents refuse
 * the same MAC addresses to the next container. They are found by their kind, because a container may rename them.
 */
export async function removeMacvlans(sandbox: SandboxRecord): Promise<void> {
  if (!hasMacvlan(sandbox) || !isNamespace(sandbox.path)) return;
  using inside = Netlink.open(sandbox.path);
  const macvlans = (await readLinks(inside)).filter(({ kind }) => kind === 'macvlan');
  await inside.applyAll(
    macvlans.map(({ name }) => removeLink(name)),
    ['ENODEV'],
  );
}

/**
 * Restores a container's missing interfaces, addresses and routes, and returns descriptions of what was missing. Anything that the
 * container has added is left in place.
 */
export async function repairEndpoints(context: Context, sandbox: SandboxRecord): Promise<string[]> {
  const { path, endpoints } = sandbox;
  const cut = (await shapeEndpoints(context, sandbox)).map(({ endpoint }) => `${endpoint.device} is disconnected`);
  const before = await readInside(path, endpoints);
  const lost = [...cut, ...containerNetworkDrift(endpoints, before)];
  if (lost.length === 0) return [];
  for (const record of endpoints) {
    if (before.devices.some(({ name }) => name === record.endpoint.device))
      await configureDevice(path, innerOf(record));
    else await attachEndpoint(context, sandbox, record);
  }
  await setRoutes(path, missingRoutes(endpoints, await readInside(path, endpoints)));
  if (hasMacvlan(sandbox)) await updateSourceRoutes(sandbox);
  await updateRouteMtus(context, sandbox);
  return lost;
}
