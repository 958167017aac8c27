import { AppError } from '../../proto/rpc/error.ts';
import { Netlink, changePort, removeLink } from '../host/index.ts';
import type { PortChange } from '../host/index.ts';
import type { Context } from './context.ts';
import { mtuOf } from './host-plan.ts';
import { insideDifferences, missingRoutes, readInside, waysOut } from './inside.ts';
import type { NamespaceKeeper } from './keeper.ts';
import { readLinks } from './kernel.ts';
import { overlayBridge, overlayMtu } from './overlay-plan.ts';
import { configureDevice, limitDevice, plugBranch, plugCable, setRoutes, unplugBranch } from './plug.ts';
import { rateOf } from './rate.ts';
import { peersTalk } from './records.ts';
import type { EndpointRecord, NetworkRecord, SandboxRecord } from './records.ts';
import { bridgeCallsIptables } from './sysctl.ts';

/** Makes the endpoints of a container's record real in the kernel, and takes them away. */

export async function plugEndpoint(context: Context, path: string, record: EndpointRecord): Promise<void> {
  const network = context.places.network(record.endpoint.networkId);
  const rate = rateOf(record.attachment);
  if (network.driver === 'macvlan') await plugOntoParent(context, path, network, record);
  else await plugIntoBridge(context, path, network, record);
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
  const { keeper } = await bridgeOf(context, network);
  await keeper.alone((netlink) => limitDevice(netlink, port, rate));
}

async function plugOntoParent(
  { home }: Context,
  path: string,
  network: NetworkRecord,
  { endpoint }: EndpointRecord,
): Promise<void> {
  const modes = ['private', 'vepa', 'bridge', 'passthru'] as const;
  const wanted = network.options['macvlan_mode'] ?? 'bridge';
  const mode = modes.find((each) => each === wanted);
  if (mode === undefined) throw new AppError('invalid', `network ${network.name}: unknown macvlan mode ${wanted}`);
  const { device, mac } = endpoint;
  await plugBranch(home, { parent: network.device, mode, mtu: network.mtu, namespace: path, device, mac });
}

async function plugIntoBridge(
  context: Context,
  path: string,
  network: NetworkRecord,
  { endpoint, port }: EndpointRecord,
): Promise<void> {
  const { keeper, bridge, mtu } = await bridgeOf(context, network);
  const { device, mac } = endpoint;
  const cable = { port, bridge, mtu, namespace: path, device, mac };
  const treatment = network.driver === 'overlay' ? {} : { treatment: portTreatment(network) };
  await keeper.alone((netlink) => plugCable(netlink, { ...cable, ...treatment }));
}

/**
 * Where iptables sees bridged frames, a connection to a published port never leaves the bridge: it must be allowed back to its own port,
 * and the rules part those who may not talk. Elsewhere the bridge parts them, and published ports lead through the host.
 */
function portTreatment(network: NetworkRecord): PortChange {
  return { hairpin: true, isolated: !peersTalk(network) && !bridgeCallsIptables() };
}

/** Treats all ports anew, after somebody has changed whether iptables sees bridged frames. */
export async function treatPorts({ model, home }: Context): Promise<void> {
  const indexes = new Map((await readLinks(home)).map(({ name, index }) => [name, index]));
  const endpoints = [...model.sandboxes.values()].flatMap((sandbox) => sandbox.endpoints);
  const changes = endpoints.flatMap(({ endpoint, port }) => {
    const [network, index] = [model.networks.get(endpoint.networkId), indexes.get(port)];
    return network === undefined || index === undefined ? [] : [changePort(index, portTreatment(network), port)];
  });
  await home.applyAll(changes, ['ENODEV']);
}

interface BridgePlace {
  readonly keeper: NamespaceKeeper;
  readonly bridge: string;
  readonly mtu: number;
}

async function bridgeOf(context: Context, network: NetworkRecord): Promise<BridgePlace> {
  if (network.driver !== 'overlay')
    return { keeper: context.host, bridge: network.device, mtu: mtuOf(network, context.model.uplinks.mtu) };
  const keeper = context.overlays.keeper(network.id) ?? (await context.overlays.ensure(network));
  return { keeper, bridge: overlayBridge, mtu: overlayMtu(network, context.model.cluster()) };
}

export async function unplugEndpoint(
  context: Context,
  path: string,
  { endpoint, port }: EndpointRecord,
): Promise<void> {
  if (port === '') return unplugBranch(path, endpoint.device);
  const network = context.model.networks.get(endpoint.networkId);
  const keeper = network?.driver === 'overlay' ? context.overlays.keeper(network.id) : context.host;
  await keeper?.alone((netlink) => netlink.applyAll([removeLink(port)], ['ENODEV']));
}

/**
 * Gives a running container back what it lacks of devices, addresses and ways out; what it has beyond or instead of them stays. Tells what
 * was missing.
 */
export async function mendEndpoints(context: Context, { path, endpoints }: SandboxRecord): Promise<string[]> {
  const before = await readInside(path, endpoints);
  const lost = insideDifferences(endpoints, before);
  if (lost.length === 0) return [];
  for (const record of endpoints) {
    if (before.devices.some(({ name }) => name === record.endpoint.device))
      await configureDevice(path, record.endpoint);
    else await plugEndpoint(context, path, record);
  }
  await setRoutes(path, missingRoutes(endpoints, await readInside(path, endpoints)));
  return lost;
}

export async function routeOut({ path, endpoints }: Pick<SandboxRecord, 'path' | 'endpoints'>): Promise<void> {
  await setRoutes(path, waysOut(endpoints));
}
