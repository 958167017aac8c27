import { formatCidr, type ObservedDevice } from '../../../proto/model/index.ts';
import { Netlink, mainTable, parseRoute, routeDump } from '../../host/index.ts';
import { innerOf } from '../gateway/addresses.ts';
import { parseSubnets } from '../ip.ts';
import { readAddresses, readLinks } from '../namespaces/kernel.ts';
import { byGatewayPriority, type EndpointRecord } from '../records.ts';

export interface ContainerNetworkState {
  readonly devices: readonly ObservedDevice[];
  /** The destinations in the main routing table, including those that the container added. */
  readonly destinations: readonly string[];
}

export interface ContainerRoute {
  readonly device: string;
  readonly destination: string;
  /** The next hop's address, or empty for a directly connected subnet. */
  readonly gateway: string;
}

export async function readInside(path: string, endpoints: readonly EndpointRecord[]): Promise<ContainerNetworkState> {
  using netlink = Netlink.open(path);
  const links = await readLinks(netlink);
  const addresses = await readAddresses(netlink);
  const routes = (await netlink.dump(routeDump.type, routeDump.body)).map(parseRoute);
  const devices = endpoints.flatMap(({ endpoint }) => {
    const link = links.find((each) => each.name === endpoint.device);
    if (link === undefined) return [];
    const own = addresses.filter(({ index, address }) => index === link.index && !address.startsWith('fe80:'));
    const { name, mac, up } = link;
    return [{ name, networkId: endpoint.networkId, mac, up, addresses: own.map(({ address }) => address) }];
  });
  const main = routes.filter(({ table }) => table === mainTable);
  return { devices, destinations: main.map(({ destination }) => destination) };
}

/**
 * Chooses one default route per address family, through the network with the highest gateway priority. In a tie, the first network wins.
 */
export function defaultRoutes(endpoints: readonly EndpointRecord[]): ContainerRoute[] {
  const inOrder = byGatewayPriority(endpoints).map(innerOf);
  return (['gatewayIpv4', 'gatewayIpv6'] as const).flatMap((family) => {
    const first = inOrder.find((endpoint) => endpoint[family] !== '');
    const destination = family === 'gatewayIpv4' ? '0.0.0.0/0' : '::/0';
    return first === undefined ? [] : [{ device: first.device, destination, gateway: first[family] }];
  });
}

/**
 * The routes to the container's connected subnets. The agent must restore a lost one itself, because the kernel adds it only when the
 * address is added.
 */
function subnetRoutes(endpoints: readonly EndpointRecord[]): ContainerRoute[] {
  return endpoints.flatMap(({ endpoint: { device, ipv4, ipv6 } }) =>
    parseSubnets([ipv4, ipv6]).map((subnet) => ({ device, destination: formatCidr(subnet), gateway: '' })),
  );
}

export function missingRoutes(
  endpoints: readonly EndpointRecord[],
  { destinations }: ContainerNetworkState,
): ContainerRoute[] {
  const wanted = [...subnetRoutes(endpoints), ...defaultRoutes(endpoints)];
  return wanted.filter(({ destination }) => !destinations.includes(destination));
}

/** Describes each interface, address or route that the container should have but lacks. */
export function containerNetworkDrift(endpoints: readonly EndpointRecord[], inside: ContainerNetworkState): string[] {
  const routes = missingRoutes(endpoints, inside).map(({ destination }) => `no route to ${destination}`);
  const devices = endpoints.map(innerOf).flatMap((endpoint) => {
    const device = inside.devices.find((each) => each.name === endpoint.device);
    if (device === undefined) return [`interface ${endpoint.device} is missing`];
    const missing = [endpoint.ipv4, endpoint.ipv6].filter((each) => each !== '' && !device.addresses.includes(each));
    const down = device.up ? [] : [`${endpoint.device} is down`];
    return [...missing.map((address) => `${endpoint.device} is missing address ${address}`), ...down];
  });
  return [...devices, ...routes];
}
