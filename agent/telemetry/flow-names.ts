import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { groupKindOf, type Flow, type FlowCounts, type FlowPeer } from '../../proto/model/health/telemetry.ts';
import { memoize } from '../../proto/base/memoize.ts';
import { formatAddress, sizeOf } from '../../proto/model/network/cidr.ts';
import { hasTarget, publishes } from '../../proto/model/network/port-range.ts';
import { bindingRanges } from '../network/ports/binding-ranges.ts';
import { innerAddress, innerOf, substitutedBy } from '../network/gateway/addresses.ts';
import { familyOf, parseSubnets, subnetHas } from '../network/ip.ts';
import type { NetworkModel } from '../network/model.ts';
import type { NetworkIndex } from '../network/network-index.ts';
import type { Denial } from '../network/policy/denials.ts';
import { endpointUsing, isLinkLocal, linkLocalOf } from '../network/policy/endpoint-addresses.ts';
import {
  addressesOf,
  outerOf,
  withoutPrefixLength,
  type EndpointRecord,
  type SandboxRecord,
} from '../network/records.ts';
import type { Endpoint } from '../network/types.ts';
import { protocolName, type FlowKey, type Side } from './flow-rules.ts';

export type NetworkView = Pick<NetworkModel, 'nodeId' | 'nodes' | 'networks' | 'states' | 'sandboxes' | 'published'>;
export type NamedFlow = Omit<Flow, keyof FlowCounts>;

export interface LocalContainer {
  readonly sandbox: SandboxRecord;
  readonly service: string;
}

type PeerIndex = ReadonlyMap<string, FlowPeer>;

const igmp = protocolName(2);

/**
 * Resolves the addresses in flows to containers, services and nodes, using the state at one moment. Indexes are built on first use, so an
 * idle node builds none.
 */
export class FlowNames {
  readonly #view: NetworkView;
  readonly #containers: readonly LocalContainer[];
  #local: PeerIndex | undefined;

  constructor(view: NetworkView, containers: readonly LocalContainer[]) {
    this.#view = view;
    this.#containers = containers;
  }

  /**
   * Names the two ends of a flow as a network policy sees them. Returns undefined for a flow that its other end reports, and for IGMP,
   * which only manages groups. Conntrack itself leaves out the IPv6 equivalents.
   */
  name(container: LocalContainer, side: Side, key: FlowKey, { keepsSource = false } = {}): NamedFlow | undefined {
    if (key.protocol === igmp) return undefined;
    const { endpoints } = container.sandbox;
    const subnet = endpoints.find((record) => broadcastAddresses(record).includes(key.target));
    const via = subnet === undefined ? groupKindOf(key.target) : 'broadcast';
    // On an overlay, a datagram for a group is one connection for each copy, which only its receiver knows of.
    if (side === 'inbound')
      return (via ? this.#copy(container, key, via) : this.#routedIn(container, key)) ?? this.#inbound(container, key);
    if (via !== undefined && this.#areOverlays(subnet === undefined ? endpoints : [subnet])) return undefined;
    const flow = this.#outbound(container, key);
    return keepsSource ? this.#routedOut(container, flow) : flow;
  }

  /**
   * Names a denied connection like the ordinary flow of the same attempts. The exception is a virtual IP, which cannot be seen outside the
   * container.
   */
  denied(denial: Denial): NamedFlow {
    const { port, family, rule, audit, attempts } = denial;
    const common = { protocol: protocolName(denial.protocolNumber), port, denial: { rule, audit, attempts } };
    if (denial.kind === 'overlay') {
      const { networks, states } = this.#view;
      const peer = (one: NetworkEndpoint): FlowPeer => peerOf(states.get(denial.networkId), one, one[family]);
      const network = networks.get(denial.networkId)?.name ?? '';
      return { ...common, source: peer(denial.from), destination: peer(denial.to), network, via: '' };
    }
    const container = { sandbox: denial.sandbox, service: peerOf(undefined, denial.task, '').service };
    // The host has counted the attempts under the addresses that it sees, and a flow has those that the container sees.
    const inside = (address: string): string => innerAddress(denial.sandbox.endpoints, address);
    const [source, destination] = [inside(denial.source), inside(denial.destination)];
    const flow =
      denial.direction === 'allow-to'
        ? this.#outbound(container, { ...common, peer: destination, target: destination })
        : this.#arrival(container, { ...common, peer: source, target: destination });
    return { ...flow, ...common, source: this.#suspects(flow.source) };
  }

  /**
   * If a connection's source is another node's routing mesh address, names it as "that node or this node". The routing mesh also uses that
   * address for this node's own connections when it forwards them back here.
   */
  #suspects(peer: FlowPeer): FlowPeer {
    const { nodes, nodeId } = this.#view;
    const isMesh = nodes.some(({ network }) => [network.ingressIpv4, network.ingressIpv6].includes(peer.address));
    if (peer.kind !== 'node' || !isMesh || peer.nodeId === nodeId) return peer;
    return { ...peer, name: `${peer.name} or ${nodes.find((node) => node.nodeId === nodeId)?.hostname}` };
  }

  container({ sandbox, service }: LocalContainer, address: string = ''): FlowPeer {
    return { kind: 'container', address, name: sandbox.request.containerName, service, nodeId: this.#view.nodeId };
  }

  /** Names an address as a cluster node, or else as an external host. */
  host(address: string): FlowPeer {
    return nodeIndex(this.#view.nodes).get(address) ?? { kind: 'external', address, name: '', service: '', nodeId: '' };
  }

  publishedService(address: string, protocol: string, port: number): FlowPeer | undefined {
    const found = this.#view.published.find(({ ports }) =>
      ports.some((one) => publishes(one, port) && one.protocol.toLowerCase() === protocol),
    );
    return found && { kind: 'service', address, name: found.name, service: found.name, nodeId: '' };
  }

  #isOverlay({ networkId }: Endpoint): boolean {
    return this.#view.networks.get(networkId)?.driver === 'overlay';
  }

  /** Counters do not name the interface, so a group or link-local address is known to be on an overlay only if there is nothing else. */
  #areOverlays(records: readonly EndpointRecord[]): boolean {
    return records.every(({ endpoint }) => this.#isOverlay(endpoint));
  }

  /** Names a copy that another container on an overlay has sent. */
  #copy(container: LocalContainer, { peer, protocol, port }: FlowKey, via: string): NamedFlow | undefined {
    const { endpoints } = container.sandbox;
    if (ownAddresses(endpoints).includes(peer)) return undefined;
    const overlays = endpoints.map(({ endpoint }) => endpoint).filter((one) => this.#isOverlay(one));
    const endpoint =
      overlays.find((one) => this.#member(one, peer)) ??
      overlays.find((one) =>
        isLinkLocal(peer) ? this.#areOverlays(endpoints) : isInSubnet(one, substitutedBy(peer) ?? peer),
      );
    if (endpoint === undefined) return undefined;
    const unknown = { kind: 'container', address: peer, name: '', service: '', nodeId: '' };
    const source = this.#member(endpoint, peer) ?? this.#formerMember(endpoint, peer) ?? unknown;
    const destination = this.container(container, withoutPrefixLength(endpoint[familyOf(peer)]));
    return { source, destination, protocol, port, network: endpoint.networkName, via };
  }

  /** Names a neighbour's connection to an address that the container does not have on their overlay. The replies come from that address. */
  #routedIn(container: LocalContainer, { peer, target, protocol, port }: FlowKey): NamedFlow | undefined {
    const { endpoints } = container.sandbox;
    if (isLinkLocal(target) || ownAddresses(endpoints).includes(peer)) return undefined;
    for (const record of endpoints) {
      const { endpoint } = record;
      if (!this.#isOverlay(endpoint) || interfaceAddresses(record).includes(target)) continue;
      const source = this.#member(endpoint, peer) ?? this.#formerMember(endpoint, peer);
      if (source === undefined) continue;
      const destination = this.container(container, sourceAddress(innerOf(record), peer));
      const network = endpoint.networkName;
      return { source, destination, protocol, port, network, via: 'routed', routedNetwork: network };
    }
    return undefined;
  }

  /** Marks a flow that the container forwards without SNAT, if it is known to enter an overlay. */
  #routedOut({ sandbox: { endpoints } }: LocalContainer, flow: NamedFlow): NamedFlow {
    const { endpoint } =
      endpoints.find((one) => endpoints.length === 1 || one.endpoint.networkName === flow.network) ?? {};
    return endpoint && this.#isOverlay(endpoint) ? { ...flow, routedNetwork: endpoint.networkName } : flow;
  }

  #outbound(container: LocalContainer, key: FlowKey): NamedFlow {
    const { peer, protocol, port } = key;
    const own = ownAddresses(container.sandbox.endpoints);
    // If the container forwards one of its own ports, the client's target says nothing about the destination.
    const target = own.includes(key.target) ? peer : key.target;
    const endpoints = container.sandbox.endpoints.map(({ endpoint }) => endpoint);
    const sourceOn = (endpoint: Endpoint | undefined): FlowPeer =>
      this.container(container, own.includes(peer) ? peer : endpoint && sourceAddress(endpoint, peer));
    for (const endpoint of endpoints) {
      // If the task has gone, fall back to the virtual IP, which still identifies the service.
      const destination =
        this.#member(endpoint, peer) ??
        this.#member(endpoint, target) ??
        (protocol === 'udp' ? this.#formerMember(endpoint, peer) : undefined);
      if (destination === undefined) continue;
      const via = peer !== target || destination.kind === 'service' ? 'vip' : '';
      return { source: sourceOn(endpoint), destination, protocol, port, network: endpoint.networkName, via };
    }
    const host = this.#hostSeenFrom(container, peer);
    const service = host.kind === 'node' ? this.publishedService(peer, protocol, port) : undefined;
    const destination = service === undefined ? host : { ...service, nodeId: host.nodeId };
    return {
      source: sourceOn(endpoints[0]),
      destination,
      protocol,
      port,
      network: '',
      via: service ? 'published' : '',
    };
  }

  #inbound(container: LocalContainer, key: FlowKey): NamedFlow | undefined {
    const { peer, target } = key;
    const endpoints = container.sandbox.endpoints.map(({ endpoint }) => endpoint);
    const arrival = endpoints.find((endpoint) => addressesOf(endpoint).includes(target));
    if (
      (arrival !== undefined && this.#isOverlay(arrival) && !passesGateway(arrival, peer)) ||
      endpoints.some((endpoint) => this.#member(endpoint, peer) !== undefined)
    )
      return undefined;
    return this.#arrival(container, key);
  }

  /** Names an inbound connection that reached the container through the host. */
  #arrival(container: LocalContainer, { peer, target, protocol, port }: FlowKey): NamedFlow {
    const isPublished =
      bindingRanges(container.sandbox.ports).some((one) => hasTarget(one, port)) ||
      this.#publishesTarget(container.service, port);
    const [source, destination] = [this.#hostSeenFrom(container, peer), this.container(container, target)];
    return { source, destination, protocol, port, network: '', via: isPublished ? 'published' : '' };
  }

  #publishesTarget(service: string, port: number): boolean {
    return this.#view.published.some(
      ({ name, ports }) => name === service && ports.some((one) => hasTarget(one, port)),
    );
  }

  /** Names a host address as a container sees it. A gateway address means this node, except on a LAN. */
  #hostSeenFrom({ sandbox }: LocalContainer, address: string): FlowPeer {
    const { networks, nodes, nodeId } = this.#view;
    const isGateway = sandbox.endpoints
      .flatMap((record) => [innerOf(record), outerOf(record).endpoint])
      .some(
        ({ networkId, gatewayIpv4, gatewayIpv6 }) =>
          [gatewayIpv4, gatewayIpv6].includes(address) && networks.get(networkId)?.driver !== 'macvlan',
      );
    if (!isGateway) return this.host(address);
    const name = nodes.find((node) => node.nodeId === nodeId)?.hostname ?? '';
    return { kind: 'node', address, name, service: '', nodeId };
  }

  /** The container that last had an address. A job can send to a group, get its answers and end between two reads of the counters. */
  #formerMember({ networkId }: Endpoint, address: string): FlowPeer | undefined {
    const state = this.#view.states.get(networkId);
    const endpoint = state?.lastEndpoints.get(substitutedBy(address) ?? address);
    return endpoint && peerOf(state, endpoint, address);
  }

  #member({ networkId }: Endpoint, address: string): FlowPeer | undefined {
    this.#local ??= new Map(
      this.#containers.flatMap((container) =>
        container.sandbox.endpoints.flatMap((record) =>
          interfaceAddresses(record).map(
            (own) => [`${record.endpoint.networkId} ${own}`, this.container(container, own)] as const,
          ),
        ),
      ),
    );
    const state = this.#view.states.get(networkId);
    return (state && peerAt(state, address)) ?? this.#local.get(`${networkId} ${address}`);
  }
}

const interfaceAddresses = memoize((record: EndpointRecord): readonly string[] => [
  ...addressesOf(innerOf(record)),
  linkLocalOf(record.endpoint),
]);

const ownAddresses = memoize((records: readonly EndpointRecord[]) => records.flatMap((one) => interfaceAddresses(one)));

const broadcastAddresses = memoize(({ endpoint }: EndpointRecord) =>
  parseSubnets([endpoint.ipv4])
    .filter((subnet) => sizeOf(subnet) > 2n)
    .map((subnet) => formatAddress({ family: 4, value: subnet.base + sizeOf(subnet) - 1n })),
);

const sourceAddress = (endpoint: Endpoint, peer: string): string =>
  isLinkLocal(peer) ? linkLocalOf(endpoint) : withoutPrefixLength(endpoint[familyOf(peer)]);

const isInSubnet = ({ ipv4, ipv6 }: Endpoint, address: string): boolean =>
  parseSubnets([ipv4, ipv6]).some((subnet) => subnetHas(subnet, address));

/** Whether packets between an endpoint and an address leave the endpoint's network. */
function passesGateway(endpoint: Endpoint, address: string): boolean {
  const { gatewayIpv4, gatewayIpv6 } = endpoint;
  return gatewayIpv4 !== '' && (!isInSubnet(endpoint, address) || [gatewayIpv4, gatewayIpv6].includes(address));
}

function peerAt(state: NetworkIndex, address: string): FlowPeer | undefined {
  const [vip] = state.servicesByAddress.get(address);
  const endpoint = endpointUsing(state, address);
  if (endpoint === undefined) return vip && { kind: 'service', address, name: vip.name, service: vip.name, nodeId: '' };
  return peerOf(state, endpoint, address);
}

function peerOf(state: NetworkIndex | undefined, endpoint: NetworkEndpoint, address: string): FlowPeer {
  const {
    names: [name = ''],
    serviceId,
    nodeId,
  } = endpoint;
  // Derive the service's name from the task's name if necessary, because a removed service leaves the network state before its tasks do.
  const service = serviceId && (state?.services.get(serviceId)?.name ?? name.split('.').slice(0, -2).join('.'));
  return { kind: 'container', address, name, service, nodeId };
}

/** Indexes the nodes by address. The result can be cached per list, because the model replaces a node list instead of changing it. */
const nodeIndex = memoize((nodes: NetworkView['nodes']): PeerIndex => {
  const peers = nodes.flatMap(({ nodeId, hostname: name, addresses, network }) => {
    const own = [...addresses, network.vtepAddress, network.ingressIpv4, network.ingressIpv6];
    return own.map((address): FlowPeer => ({ kind: 'node', address, name, service: '', nodeId }));
  });
  return new Map(peers.map((peer) => [peer.address, peer]));
});
