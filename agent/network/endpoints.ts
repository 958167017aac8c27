import { AppError } from '../../proto/rpc/error.ts';
import { Netlink, changeLink, changePort, isNamespace, removeLink } from '../host/index.ts';
import type { PortChange } from '../host/index.ts';
import type { BaseContext, Context } from './context.ts';
import { mtuOf } from './host-plan.ts';
import { containerNetworkDrift, missingRoutes, readInside } from './container-state.ts';
import type { NamespaceReconciler } from './namespace-reconciler.ts';
import { readLinks } from './kernel.ts';
import { overlayBridge, overlayMtu } from './overlay-plan.ts';
import { configureDevice, limitDevice, attachMacvlan, attachVeth, setRoutes, detachMacvlan } from './attach.ts';
import { rateOf } from './rate.ts';
import { isIccEnabled, isOverlay } from './records.ts';
import type { EndpointRecord, NetworkRecord, SandboxRecord } from './records.ts';
import { bridgeCallsIptables } from './sysctl.ts';

/** Makes the endpoints of a container's record real in the kernel, and takes them away. */

export async function attachEndpoint(context: Context, path: string, record: EndpointRecord): Promise<void> {
  const network = context.model.network(record.endpoint.networkId);
  const rate = rateOf(record.attachment);
  if (network.driver === 'macvlan') await attachToParent(context, path, network, record);
  else await attachToBridge(context, path, network, record);
  await configureDevice(path, record.endpoint);
  if (rate !== undefined) await limitEndpoint(context, path, network, { ...record, rate });
}

async function limitEndpoint(
  context: Context,
  path: string,
  network: NetworkRecord,
  { endpoint, port, rate }: EndpointRecord & { readonly rate: number },
): Promise<void> {
  if (port === '') {
    throw new AppError(
      'unsupported',
      `network ${network.name}: the ${network.driver} driver does not support rate limits`,
    );
  }
  using inside = Netlink.open(path);
  await limitDevice(inside, endpoint.device, rate);
  const reconciler = await namespaceOf(context, network);
  await reconciler.exclusive((netlink) => limitDevice(netlink, port, rate));
}

async function attachToParent(
  { hostNetlink }: Context,
  path: string,
  network: NetworkRecord,
  { endpoint }: EndpointRecord,
): Promise<void> {
  const modes = ['private', 'vepa', 'bridge', 'passthru'] as const;
  const wanted = network.options['macvlan_mode'] ?? 'bridge';
  const mode = modes.find((each) => each === wanted);
  if (mode === undefined) throw new AppError('invalid', `network ${network.name}: unknown macvlan mode ${wanted}`);
  const { device, mac } = endpoint;
  await attachMacvlan(hostNetlink, { parent: network.device, mode, mtu: network.mtu, namespace: path, device, mac });
}

async function attachToBridge(
  context: Context,
  path: string,
  network: NetworkRecord,
  { endpoint, port }: EndpointRecord,
): Promise<void> {
  const reconciler = await namespaceOf(context, network);
  const [bridge, mtu] = [isOverlay(network) ? overlayBridge : network.device, endpointMtu(context, network)];
  const { device, mac } = endpoint;
  const interfaceConfig = { port, bridge, mtu, namespace: path, device, mac };
  const treatment = network.driver === 'overlay' ? {} : { treatment: portTreatment(network) };
  await reconciler.exclusive((netlink) => attachVeth(netlink, { ...interfaceConfig, ...treatment }));
}

/**
 * Where iptables sees bridged frames, a connection to a published port never leaves the bridge: it must be allowed back to its own port,
 * and the rules part those who may not talk. Elsewhere the bridge parts them, and published ports lead through the host.
 */
function portTreatment(network: NetworkRecord): PortChange {
  return { hairpin: true, isolated: !isIccEnabled(network) && !bridgeCallsIptables() };
}

/** Treats all ports anew, after somebody has changed whether iptables sees bridged frames. */
export async function configureBridgePorts({ model, hostNetlink }: BaseContext): Promise<void> {
  const indexes = new Map((await readLinks(hostNetlink)).map(({ name, index }) => [name, index]));
  const endpoints = [...model.sandboxes.values()].flatMap((sandbox) => sandbox.endpoints);
  const changes = endpoints.flatMap(({ endpoint, port }) => {
    const [network, index] = [model.networks.get(endpoint.networkId), indexes.get(port)];
    return network === undefined || index === undefined ? [] : [changePort(index, portTreatment(network), port)];
  });
  await hostNetlink.applyAll(changes, ['ENODEV']);
}

function endpointMtu({ model }: BaseContext, network: NetworkRecord): number {
  return isOverlay(network) ? overlayMtu(network, model.cluster()) : mtuOf(network, model.uplinks.mtu);
}

/** The namespace of the network's bridge. */
async function namespaceOf({ host, overlays }: Context, network: NetworkRecord): Promise<NamespaceReconciler> {
  if (!isOverlay(network)) return host;
  await overlays.applied([]);
  const reconciler = overlays.reconciler(network.id);
  if (reconciler === undefined) throw new AppError('notFound', `network ${network.name} not found on this host`);
  return reconciler;
}

/** A veth silently drops frames that exceed its MTU, so the container's end must change with the host's. */
export async function updateMtus(context: Context, { path, endpoints, request }: SandboxRecord): Promise<void> {
  if (request.mode !== 'networks' || !isNamespace(path)) return;
  using inside = Netlink.open(path);
  const links = await readLinks(inside);
  const changes = endpoints.flatMap(({ endpoint, port }) => {
    const network = context.model.networks.get(endpoint.networkId);
    const link = links.find(({ name }) => name === endpoint.device);
    if (network === undefined || link === undefined || port === '') return [];
    const mtu = endpointMtu(context, network);
    // A container with CAP_NET_ADMIN may have lowered it on purpose.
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
  if (port === '') return detachMacvlan(path, endpoint.device);
  const network = context.model.networks.get(endpoint.networkId);
  const reconciler = network?.driver === 'overlay' ? context.overlays.reconciler(network.id) : context.host;
  await reconciler?.exclusive((netlink) => netlink.applyAll([removeLink(port)], ['ENODEV']));
}

/**
 * Gives a running container back what it lacks of devices, addresses and ways out; what it has beyond or instead of them stays. Tells what
 * was missing.
 */
export async function repairEndpoints(context: Context, { path, endpoints }: SandboxRecord): Promise<string[]> {
  const before = await readInside(path, endpoints);
  const lost = containerNetworkDrift(endpoints, before);
  if (lost.length === 0) return [];
  for (const record of endpoints) {
    if (before.devices.some(({ name }) => name === record.endpoint.device))
      await configureDevice(path, record.endpoint);
    else await attachEndpoint(context, path, record);
  }
  await setRoutes(path, missingRoutes(endpoints, await readInside(path, endpoints)));
  return lost;
}
