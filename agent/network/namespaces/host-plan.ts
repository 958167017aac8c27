import type { NodeAddress } from '../../../proto/gen/tallship/v1/NodeAddress.ts';
import type { NodeNetwork } from '../../../proto/gen/tallship/v1/NodeNetwork.ts';
import type { PortGroup } from '../../../proto/gen/tallship/v1/PortGroup.ts';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import { defaultDataPathPort } from '../../../proto/model/network/address-plan.ts';
import { isTurnedOff, masqueradeOption } from '../../../proto/model/network/network-options.ts';
import { mainTable } from '../../host/index.ts';
import { detourDevice, type Detour } from '../detours/addressing.ts';
import type { BridgeRules, FirewallState, PortRule, ServiceRule } from '../firewall/firewall-plan.ts';
import { isUplinkPort } from '../gateway/addresses.ts';
import { ingressMark, ingressMask, type IngressPeer } from '../firewall/peer-rules.ts';
import { canonical, isAddress, parseSubnet } from '../ip.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import { PortIndex } from '../../../proto/model/network/port-index.ts';
import { compactPorts } from '../../../proto/model/network/port-range.ts';
import { bindingRanges } from '../ports/binding-ranges.ts';
import { meshPorts } from '../ports/mesh-ports.ts';
import type { NetworkIndex } from '../network-index.ts';
import { noDeadLinks, unreachableNodes, type DeadLinks } from '../paths/dead-links.ts';
import { emptyNamespace, type AddressState, type LinkState, type NamespaceState } from './plan.ts';
import { withoutPrefixLength, isGatewayName, providesGateway, isBridge, isIccEnabled } from '../records.ts';
import { byGatewayPriority, endpointsOf, isRouted, outerOf } from '../records.ts';
import type { EndpointRecord, NetworkRecord, SandboxRecord, SubnetRecord } from '../records.ts';
import { tunnelAddressOf, wireguardMtu } from '../wireguard/addressing.ts';

/** PURE. The desired state of the host's namespace: bridges, the ingress interface, return routes to other nodes, and iptables rules. */

export interface Cluster {
  /** This host's own entry in the node list; absent outside a cluster. */
  readonly self?: NodeAddress;
  readonly peers: readonly NodeAddress[];
  readonly published: readonly PublishedService[];
  /**
   * Whether a port has been published through the routing mesh since the host booted. Until then the host has none of the mesh's routing
   * rules and netfilter hooks, which slow down all of its packets. Once installed they stay, because connections outlive their published
   * port.
   */
  readonly usesMesh?: boolean;
  readonly states: ReadonlyMap<string, NetworkIndex>;
  /** The MTU for which all nodes size their tunnels; see `sharedMtu` in underlay.ts. */
  readonly underlayMtu: number;
  /** The source address of VXLAN packets. Behind 1:1 NAT, it differs from the node's advertised address. */
  readonly localVtep: string;
  /** Whether the kernel has turned out to lack a module that multicast between hosts needs. */
  readonly cannotFlood?: boolean;
  readonly deadLinks?: DeadLinks;
  /** The detours around dead links that have passed their last test. */
  readonly detours?: readonly Detour[];
}

export interface HostModel {
  readonly networks: readonly NetworkRecord[];
  readonly sandboxes: readonly SandboxRecord[];
  readonly cluster: Cluster;
  readonly uplinkMtu: number;
  /** Whether the kernel supports IPv6. */
  readonly hasIpv6: boolean;
  readonly adoptedMacs: ReadonlyMap<string, string>;
}

export const ingressDevice = 'ts-ingress';
/** The VNI of the routing mesh. It is the highest possible VNI, because the allocator assigns networks' VNIs from the low end. */
export const ingressVni = 0xffffff;
export const vxlanPortOf = (self: NodeAddress | undefined): number => self?.network.vtepPort || defaultDataPathPort;
const localVtepOf = ({ self, localVtep }: Cluster): string =>
  self === undefined ? '' : localVtep || self.network.vtepAddress;
export const defaultMtu = 1500;

/** The agent's first routing table holds the routes to other nodes. One table per node number follows. */
export const firstTable = 0x54530000;
const lastTable = firstTable + 0xffff;
/**
 * The priorities of the agent's policy routing rules. Both are evaluated before the main table, and the routes to nodes come before the
 * return routes.
 */
const rulePriorities = { nodes: 110, back: 111 };

/** Whether a routing table ID belongs to the agent. The agent's routes in the main table are marked with a metric from the same range. */
export const ownsTable = (table: number): boolean => firstTable <= table && table <= lastTable;

/** Whether an interface name in the host's namespace is one of the agent's. Bridges with user-defined names are not recognized. */
export const ownsHostLink = (name: string): boolean =>
  name === ingressDevice ||
  name === detourDevice ||
  isGatewayName(name) ||
  isUplinkPort(name) ||
  /^ts(0$|-[0-9a-f]{11}$|v[0-9a-f]{11}$)/.test(name);

/** The size of the IP, UDP, VXLAN and Ethernet headers that a tunnel adds. */
export const tunnelHeaderBytes = (vtep: string): number => (vtep.includes(':') ? 70 : 50);
const tunnelMtu = (underlayMtu: number, vtep: string): number => underlayMtu - tunnelHeaderBytes(vtep);

export const peersById = memoize((peers: Cluster['peers']) => new Map(peers.map((peer) => [peer.nodeId, peer])));

export const encryptsAll = ({ self }: Cluster): boolean => self?.encryption?.all === true;

export const isEncrypted = (network: NetworkRecord, cluster: Cluster): boolean =>
  network.driver === 'overlay' && (network.encrypted === true || encryptsAll(cluster));

/** What carries VXLAN packets: the host's network or the WireGuard tunnel. */
export interface Transport {
  /** The source address of VXLAN packets; empty outside a cluster. */
  readonly local: string;
  /** The MTU of the VXLAN interface. */
  readonly mtu: number;
  readonly vtepOf: (node: NodeNetwork) => string;
}

export function transportOf(cluster: Cluster, encrypted: boolean): Transport {
  const { self, underlayMtu } = cluster;
  const vtep = self?.network.vtepAddress ?? '';
  if (!encrypted)
    return { local: localVtepOf(cluster), mtu: tunnelMtu(underlayMtu, vtep), vtepOf: (node) => node.vtepAddress };
  const local = self === undefined ? '' : tunnelAddressOf(self.network);
  return { local, mtu: tunnelMtu(wireguardMtu(underlayMtu, vtep), local), vtepOf: tunnelAddressOf };
}

/** The size of the largest packet between the containers of an overlay network. */
export function overlayPathMtu(network: NetworkRecord, cluster: Cluster): number {
  const encrypted = isEncrypted(network, cluster);
  const { mtu } = transportOf(cluster, encrypted);
  // Cap an explicit MTU on an encrypted network, because it may have been set before encryption was turned on.
  return encrypted ? Math.min(mtu, network.mtu || mtu) : network.mtu || mtu;
}

/**
 * The MTU of an overlay network's interfaces. With a gateway they also carry outside traffic, which takes no tunnel, so it is the
 * containers' routes that have the path MTU.
 */
export function overlayMtu(network: NetworkRecord, cluster: Cluster): number {
  const mtu = overlayPathMtu(network, cluster);
  return isRouted(network) ? network.mtu || Math.max(defaultMtu, mtu) : mtu;
}

export function hostState(model: HostModel): NamespaceState {
  const bridges = model.networks.filter(isBridge);
  const ingress = ingressState(model.cluster);
  return {
    ...ingress,
    links: [...bridges.flatMap((network) => bridgeLinks(network, model)), ...ingress.links],
    addresses: [...bridges.flatMap(({ device, subnets }) => gatewayAddresses(device, subnets)), ...ingress.addresses],
    routes: [...(ingress.rules.length === 0 ? [] : bridges.flatMap(bridgeRoutes)), ...ingress.routes],
  };
}

/**
 * The routes to a bridge's IPv6 subnets in the agent's first table. IPv6 packets that arrive from the mesh carry the return mark (see
 * `returnRules`), and these routes deliver them before the mark would route them back.
 */
function bridgeRoutes({ device, subnets }: NetworkRecord): NamespaceState['routes'] {
  return subnets
    .filter(({ cidr }) => cidr.includes(':'))
    .map(({ cidr }) => ({ device, destination: cidr, gateway: '', table: firstTable }));
}

export const mtuOf = (network: NetworkRecord, uplinkMtu: number): number => network.mtu || uplinkMtu;

/**
 * Derives a bridge's MAC address from its network ID, so that the address survives re-creation of the bridge. Without an explicit address,
 * a bridge takes the lowest MAC address of its ports, and containers lose their gateway when that port leaves.
 */
function bridgeMac({ id }: NetworkRecord): string {
  const hash = Array.from(id).reduce((sum, character) => (sum * 257 + character.charCodeAt(0)) % 2 ** 40, 0);
  return `02${hash.toString(16).padStart(10, '0').replaceAll(/../g, ':$&')}`;
}

function bridgeLinks(network: NetworkRecord, { sandboxes, uplinkMtu, adoptedMacs }: HostModel): LinkState[] {
  const common = { mtu: mtuOf(network, uplinkMtu), up: true, mac: '' };
  const mac = adoptedMacs.get(network.device) ?? bridgeMac(network);
  const ports = endpointsOf(network.id, sandboxes).filter(({ port }) => port !== '');
  return [
    { ...common, name: network.device, kind: 'bridge', master: '', mac },
    ...ports.map(({ port }) => ({ ...common, name: port, kind: 'port', master: network.device }) as const),
  ];
}

export function gatewayAddresses(
  device: string,
  subnets: readonly Pick<SubnetRecord, 'cidr' | 'gateway'>[],
): AddressState[] {
  return subnets.flatMap(({ cidr, gateway }) => {
    const length = parseSubnet(cidr)?.prefix;
    return length === undefined || gateway === '' ? [] : [{ device, address: `${canonical(gateway)}/${length}` }];
  });
}

/**
 * The desired state of the routing mesh. One VXLAN interface connects all nodes, with static neighbour and FDB entries. Replies to
 * forwarded connections are routed back by their mark.
 */
export function ingressState(cluster: Cluster): NamespaceState {
  const { self, peers } = cluster;
  const own = self?.network;
  if (own === undefined || own.vtepAddress === '') return emptyNamespace;
  const device = ingressDevice;
  const known = peers.flatMap(({ network }) => (network.vtepAddress === '' ? [] : [network]));
  const returnPaths = known.flatMap((node) =>
    ingressAddresses(node).map((address) => ({
      number: node.number,
      address,
      mac: node.ingressMac,
      ...familyParts(address),
    })),
  );
  const owned = ingressAddresses(own);
  const inFamilies = owned.map((address) => familyParts(address).family);
  const { local, mtu, vtepOf } = transportOf(cluster, encryptsAll(cluster));
  const vxlan = { vni: ingressVni, local, port: vxlanPortOf(self), proxy: false };
  const link = {
    links: [{ name: device, kind: 'vxlan', mtu, up: true, master: '', mac: own.ingressMac, vxlan }],
    addresses: owned.map((address) => ({ device, address: `${address}${familyParts(address).host}` })),
    neighbours: returnPaths.map(({ address, mac }) => ({ device, address, mac })),
    tunnels: known.map((node) => ({ device, mac: node.ingressMac, vtep: vtepOf(node) })),
  } as const;
  if (cluster.usesMesh !== true) {
    // While the mesh is unused, put the routes for probes to other nodes in the main table. Once any policy routing rule has been added,
    // the kernel never uses its fast route lookup again.
    const inMain = { device, gateway: '', table: mainTable, metric: firstTable };
    return {
      ...link,
      routes: returnPaths.map(({ address, host }) => ({ ...inMain, destination: address + host })),
      rules: [],
    };
  }
  return {
    ...link,
    routes: returnPaths.flatMap(({ number, address, host, all }) => [
      { device, destination: `${address}${host}`, gateway: '', table: firstTable },
      { device, destination: all, gateway: address, table: firstTable + number },
    ]),
    rules: [
      ...inFamilies.map((family) => ({ family, priority: rulePriorities.nodes, mark: 0, mask: 0, table: firstTable })),
      ...returnPaths.map(({ family, number }) => ({
        family,
        priority: rulePriorities.back,
        mark: ingressMark(number),
        mask: ingressMask,
        table: firstTable + number,
      })),
    ],
  };
}

export function ingressAddresses({ ingressIpv4, ingressIpv6 }: NodeNetwork): string[] {
  return [ingressIpv4, ingressIpv6].filter((address) => address !== '');
}

function familyParts(address: string) {
  return address.includes(':')
    ? ({ family: 'ipv6', host: '/128', all: '::/0' } as const)
    : ({ family: 'ipv4', host: '/32', all: '0.0.0.0/0' } as const);
}

export function firewallState(model: HostModel): FirewallState {
  const { self, peers } = model.cluster;
  const bridges = model.networks.filter(isBridge);
  const gatewayNetworks = new Set(bridges.filter(providesGateway).map(({ id }) => id));
  const unreachable = unreachableNodes(model.cluster.deadLinks ?? noDeadLinks, encryptsAll(model.cluster))
    .flatMap((id) => peersById(peers).get(id) ?? [])
    .flatMap(({ network }) => ingressAddresses(network));
  return {
    ...(unreachable.length > 0 && { unreachable }),
    usesMesh: model.cluster.usesMesh ?? false,
    bridges: bridges.map(bridgeRules),
    ports: model.sandboxes.flatMap((sandbox) => portRules(sandbox, gatewayNetworks)),
    services: model.cluster.published.flatMap((service) => serviceRules(service, model, gatewayNetworks)),
    ...(self === undefined || self.network.vtepAddress === ''
      ? {}
      : {
          ingress: {
            device: ingressDevice,
            ...(self.detours === true && { detourDevice }),
            encryptedMtu: transportOf(model.cluster, true).mtu,
            tunnelPort: vxlanPortOf(self),
            addresses: ingressAddresses(self.network),
            tunnelSources: encryptsAll(model.cluster) ? [] : allTunnelSources(peers),
            peers: ingressPeers(peers),
          },
        }),
  };
}

/**
 * The addresses from which a peer's VXLAN packets may come. A node behind 1:1 NAT reaches peers in its own private network without
 * translation, so its interface addresses count too.
 */
const tunnelSources = memoize(({ network: { vtepAddress }, addresses }: NodeAddress) =>
  [vtepAddress, ...(addresses.includes(vtepAddress) ? [] : addresses)].filter(isAddress),
);
const allTunnelSources = memoize((peers: Cluster['peers']) => [...new Set(peers.flatMap(tunnelSources))]);

const ingressPeer = memoize(({ network, addresses }: NodeAddress): IngressPeer => ({
  number: network.number,
  mac: network.ingressMac,
  // Validate the addresses, because nodes report them themselves and they are written into iptables rules.
  hostAddresses: addresses.filter(isAddress),
  ingressAddresses: ingressAddresses(network),
}));
const ingressPeers = memoize((peers: Cluster['peers']) => peers.map(ingressPeer));

function bridgeRules(network: NetworkRecord): BridgeRules {
  const { device, subnets, internal, options } = network;
  return {
    device,
    subnets: subnets.map(({ cidr }) => cidr),
    internal,
    isIccEnabled: isIccEnabled(network),
    masquerade: !isTurnedOff(options[masqueradeOption]),
  };
}

/** The addresses at which the host reaches a container. They belong to the network that replies take, which has its default route. */
export function gatewayEndpointOf(
  endpoints: readonly EndpointRecord[],
  isGateway: (networkId: string) => boolean,
): { ipv4: string; ipv6: string } {
  const reachable = byGatewayPriority(endpoints)
    .map(outerOf)
    .filter(({ endpoint }) => isGateway(endpoint.networkId));
  const first = (family: 'ipv4' | 'ipv6'): string =>
    withoutPrefixLength(reachable.find(({ endpoint }) => endpoint[family] !== '')?.endpoint[family] ?? '');
  return { ipv4: first('ipv4'), ipv6: first('ipv6') };
}

function portRules(sandbox: SandboxRecord, gatewayNetworks: ReadonlySet<string>): PortRule[] {
  const addresses = gatewayEndpointOf(sandbox.endpoints, (id) => gatewayNetworks.has(id));
  return compactPorts(bindingRanges(sandbox.ports)).map(({ publishedPort, targetPort, ...rest }) => ({
    ...rest,
    hostPort: publishedPort,
    containerPort: targetPort,
    ...addresses,
  }));
}

/**
 * The local containers that get a service's connections. Unhealthy containers count only if the leader lists this node for the service,
 * which it does for such a node only while the service has no healthy task anywhere.
 */
function localBackends({ serviceId, nodeIds }: PublishedService, model: HostModel): SandboxRecord[] {
  const serving = model.sandboxes.filter((sandbox) => sandbox.serving === serviceId);
  const healthy = serving.filter(({ isFallback }) => isFallback !== true);
  return healthy.length === 0 && nodeIds.includes(model.cluster.self?.nodeId ?? '') ? serving : healthy;
}

function serviceRules(
  service: PublishedService,
  model: HostModel,
  gatewayNetworks: ReadonlySet<string>,
): ServiceRule[] {
  const backends = localBackends(service, model);
  const addressesOf = (sandbox: SandboxRecord): string[] =>
    Object.values(gatewayEndpointOf(sandbox.endpoints, (id) => gatewayNetworks.has(id))).filter((each) => each !== '');
  const { aliased, meshPortOf } = meshPorts(model.cluster.published);
  const spread = spreadOf(service, model.cluster);
  const { current, retained } = alignedPorts(service, aliased);
  const ports = [...current, ...retained.flatMap((group) => group.ports)].filter(
    (port, at, all) => at < current.length || all.findIndex((other) => isSameListener(port, other)) === at,
  );
  return ports.map((port, at) => {
    const isRetained = at >= current.length;
    const groups = retained.filter((group) => group.ports.some((other) => isSameListener(port, other)));
    const otherTargetPorts = new Map(
      backends.flatMap((sandbox) => {
        const group = groups.find(({ containerIds }) => containerIds.includes(sandbox.request.containerId));
        const own = group?.ports.find((other) => isSameListener(port, other));
        return own === undefined ? [] : addressesOf(sandbox).map((address) => [address, own.targetPort] as const);
      }),
    );
    const nodeIds = isRetained ? [...new Set(groups.flatMap((group) => group.nodeIds))] : service.nodeIds;
    return {
      protocol: port.protocol === 'UDP' ? 'udp' : 'tcp',
      publishedPort: port.publishedPort,
      targetPort: port.targetPort,
      ...(port.count !== undefined && { count: port.count }),
      meshPort: meshPortOf(service.serviceId, port),
      // Match the local address in place of the advertised one, because traffic to a 1:1 NAT address arrives already translated.
      hostIp: port.hostIp === model.cluster.self?.network.vtepAddress ? localVtepOf(model.cluster) : port.hostIp,
      local: (isRetained ? [...otherTargetPorts.keys()] : backends.flatMap(addressesOf)).sort(),
      ...(otherTargetPorts.size > 0 && { otherTargetPorts }),
      remote: nodeIds
        .flatMap((id) => peersById(model.cluster.peers).get(id) ?? [])
        .flatMap(({ network }) => ingressAddresses(network))
        .sort(),
      ...(spread && { spread }),
    };
  });
}

/** A service's current and retained ports, cut so that any two ranges are either the same on the host or disjoint. */
function alignedPorts(
  { ports, retained }: PublishedService,
  aliased: Pick<PortIndex<PublishedPort>, 'cut'>,
): { current: PublishedPort[]; retained: PortGroup[] } {
  const current = compactPorts(ports);
  const groups = (retained?.groups ?? []).map((group) => ({ ...group, ports: compactPorts(group.ports) }));
  const all = new PortIndex([...current, ...groups.flatMap((group) => group.ports)]);
  const cut = (ranges: readonly PublishedPort[]): PublishedPort[] => aliased.cut(all.cut(ranges));
  return { current: cut(current), retained: groups.map((group) => ({ ...group, ports: cut(group.ports) })) };
}

function isSameListener(a: PublishedPort, b: PublishedPort): boolean {
  return a.protocol === b.protocol && a.publishedPort === b.publishedPort && a.hostIp === b.hostIp;
}

function spreadOf({ nodeIds, spread }: PublishedService, { peers }: Cluster): ServiceRule['spread'] {
  if (spread === undefined) return undefined;
  const counts = nodeIds.flatMap((id, at) => {
    const peer = peersById(peers).get(id);
    const addresses = peer === undefined ? [] : ingressAddresses(peer.network);
    return addresses.map((address) => [address, spread.taskCounts[at] ?? 1] as const);
  });
  return { taskCounts: new Map(counts), keepsSources: spread.keepsSources };
}
