/** PURE. Adds up recorded flows into the connections that network policies are checked against. */
import { judgeConnection, partyOfService } from '../../../proto/model/network/policy.ts';
import type { PolicyParty, PolicyVerdict } from '../../../proto/model/network/policy.ts';
import type { Network } from '../../../proto/gen/tallship/v1/Network.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { optionsOf, type Node } from '../../../proto/model/index.ts';
import { isCopy, type Flow, type FlowPeer, type NodeReport } from '../../../proto/model/health/telemetry.ts';

type PortRange = readonly [first: number, last: number];
/** Service specs by name. */
export type Specs = ReadonlyMap<string, ServiceSpec>;

/** The flows between two addresses to one port, added up over time. A peer's `service` is the name by which rules match it. */
export interface Connection extends Pick<
  Flow,
  'source' | 'destination' | 'protocol' | 'port' | 'network' | 'via' | 'routedNetwork'
> {
  readonly isOverlay: boolean;
  /** If the source is a routing mesh address, the addresses of the nodes from which the connection may really have come. */
  readonly sharedBy?: PolicyParty['sharedBy'];
  /** If the destination's kernel chose `port`, the range from which it will choose the next one. */
  readonly ephemeralPorts?: PortRange;
  connections: number;
  lastSeenMs: number;
  wasAnswered: boolean;
  wasRefused: boolean;
}

/**
 * Limits the number of tracked connections, to bound memory on a busy published port. Beyond the limit, external clients are counted
 * together, without their addresses.
 */
const connectionsMax = 100_000;
/**
 * The most bytes that one refusal adds to a flow's received bytes. An ICMPv6 error quotes the whole SYN, or a datagram up to the minimum
 * MTU.
 */
const refusalBytesMax = { tcp: 128, other: 1280 };
const igmp = '2';
/** The value of `net.ipv4.ip_local_port_range` in a new network namespace, for both address families. */
const defaultEphemeralPorts: PortRange = [32_768, 60_999];

export class RecordedTraffic {
  /** The services that `stack run` jobs were made from, which need not be deployed. */
  readonly jobSources = new Set<string>();
  /** The start and end of the period that the added reports cover. */
  startMs = Infinity;
  endMs = 0;
  readonly #connections = new Map<string, Connection>();
  readonly #wanted: ReadonlySet<string>;
  readonly #services: ReadonlySet<string>;

  /**
   * `wanted` names the services whose inbound and outbound flows are kept. All copies and routed flows are kept too, because a third
   * service's policy can stop them. `services` names all existing services, except one-off jobs.
   */
  constructor(wanted: ReadonlySet<string>, services: ReadonlySet<string>) {
    this.#wanted = wanted;
    this.#services = services;
  }

  add({ flows, startMs, endMs }: NodeReport): void {
    this.startMs = Math.min(this.startMs, startMs);
    this.endMs = Math.max(this.endMs, endMs);
    for (const flow of flows) if (flow.denial?.audit !== true) this.#addFlow(flow, endMs);
  }

  /**
   * Lists the connections. An answer to a multicast or broadcast datagram is a connection to the port that the datagram came from, which
   * is ephemeral unless the sender has bound it.
   */
  list(specs: Specs): Connection[] {
    const connections = [...this.#connections.values()];
    const nameOf = ({ service, address }: FlowPeer): string => service || address;
    const pairOf = (from: FlowPeer, to: FlowPeer): string => `${nameOf(from)} ${nameOf(to)}`;
    const datagrams = connections.filter(({ protocol }) => protocol === 'udp');
    const byPair = Map.groupBy(datagrams.filter(isCopy), ({ source, destination }) => pairOf(source, destination));
    // An answer goes to the address that the copy came from, so a port that was reached in any other way is one that its service has bound.
    const bound = new Set(
      datagrams.flatMap((one) => (isToSourceAddress(one, specs) ? [] : `${nameOf(one.destination)} ${one.port}`)),
    );
    return connections.map((one) => {
      const { source, destination, port } = one;
      const mayAnswer = one.isOverlay && one.protocol === 'udp' && !bound.has(`${nameOf(destination)} ${port}`);
      const questions = mayAnswer ? byPair.get(pairOf(destination, source)) : undefined;
      // The group's own port is fixed, wherever it lies.
      if (questions === undefined || questions.some((question) => question.port === port)) return one;
      const [first, last] = ephemeralPortsOf(specs.get(destination.service));
      return first <= port && port <= last ? { ...one, ephemeralPorts: [first, last] } : one;
    });
  }

  #addFlow(flow: Flow, endMs: number): void {
    const { protocol, port, network, via, routedNetwork, connections, refused } = flow;
    // Older agents report IGMP. No connection depends on it, and only a rule for every protocol would allow it.
    if (protocol === igmp) return;
    const isOverlay = network !== '';
    // Treat a container's connection to a published port as going to a host. The part from that host to the task is recorded as a separate
    // flow.
    const isToHost = !isOverlay && flow.destination.kind === 'service' && flow.source.kind === 'container';
    const source = this.#peerOf(flow.source);
    const destination = this.#peerOf(
      isToHost ? { ...flow.destination, kind: 'node', name: '', service: '' } : flow.destination,
    );
    if (!involves({ source, destination }, this.#wanted) && !isCopy(flow) && routedNetwork === undefined) return;
    const key = [
      source.service,
      source.address,
      destination.service,
      destination.address,
      destination.nodeId,
      protocol,
      port,
      isOverlay,
      via,
    ].join(' ');
    const counts = { connections: 0, lastSeenMs: 0, wasAnswered: false, wasRefused: false };
    const total = this.#connections.get(key) ?? {
      source,
      destination,
      protocol,
      port,
      network,
      via,
      isOverlay,
      ...counts,
    };
    this.#connections.set(key, total);
    if (routedNetwork !== undefined) total.routedNetwork = routedNetwork;
    total.connections += connections;
    total.lastSeenMs = Math.max(total.lastSeenMs, endMs);
    // A flow was answered if it received more bytes than its refusals account for. Comparing counts of connections and refusals is less
    // reliable, because an attempt and its refusal may be in different reports.
    total.wasAnswered ||=
      flow.bytesReceived > refused * (protocol === 'tcp' ? refusalBytesMax.tcp : refusalBytesMax.other);
    total.wasRefused ||= refused > 0 || flow.denial !== undefined;
  }

  #peerOf(peer: FlowPeer): FlowPeer {
    if (peer.kind === 'external' && this.#connections.size >= connectionsMax) return { ...peer, address: '' };
    // Attribute a `stack run` job to the service that it was made from, using its name, `SERVICE-run-N`. Nothing else remains of a finished
    // job.
    const source = this.#services.has(peer.service) ? undefined : /^(.+)-run-\d+$/.exec(peer.service)?.[1];
    if (source === undefined) return peer;
    this.jobSources.add(source);
    return { ...peer, service: source };
  }
}

/**
 * Whether a connection went to an address from which its destination's own packets may have come. A Compose service sends from its virtual
 * IP while it has one task, which it may have had at any time in the history.
 */
function isToSourceAddress({ destination, via }: Connection, specs: Specs): boolean {
  const spec = specs.get(destination.service);
  return via === '' || (via === 'vip' && spec !== undefined && optionsOf(spec).compose === true);
}

function ephemeralPortsOf(spec: ServiceSpec | undefined): PortRange {
  const [first, last] = spec?.task.container.sysctls['net.ipv4.ip_local_port_range']?.match(/\d+/g) ?? [];
  return first === undefined || last === undefined ? defaultEphemeralPorts : [Number(first), Number(last)];
}

/** The ports to judge a connection by: the recorded one, and each later one at which a verdict of one of the `versions` may change. */
export function portsToJudge(
  { source, destination, port, ephemeralPorts }: Connection,
  versions: readonly Specs[],
): number[] {
  if (ephemeralPorts === undefined) return [port];
  const [first, last] = ephemeralPorts;
  const edges = versions
    .flatMap((specs) => [source, destination].flatMap(({ service }) => specs.get(service) ?? []))
    .map((spec) => optionsOf(spec).policy)
    .flatMap((policy) => [...(policy?.allowFrom?.rules ?? []), ...(policy?.allowTo?.rules ?? [])])
    .flatMap(({ firstPort, lastPort }) => [firstPort, lastPort + 1]);
  return [port, first, ...edges.filter((edge) => first < edge && edge <= last)];
}

/**
 * Whether a connection succeeded. TCP must have been answered; for other protocols it is enough that it was not refused, because datagrams
 * need no answer.
 */
export function hasWorked({ protocol, wasAnswered, wasRefused }: Connection): boolean {
  return wasAnswered || (protocol !== 'tcp' && !wasRefused);
}

/**
 * Attributes a connection from a routing mesh address to both nodes that it may have come from: the node with that address, and the
 * destination's own node.
 */
export function withMeshClients(connection: Connection, nodes: ReadonlyMap<string, Node>): Connection {
  const { source, destination } = connection;
  const [entry, own] = [nodes.get(source.nodeId), nodes.get(destination.nodeId)];
  if (!entry || !own || ![entry.network.ingressIpv4, entry.network.ingressIpv6].includes(source.address))
    return connection;
  const name = `${entry.description.hostname} or ${own.description.hostname}`;
  return {
    ...connection,
    source: { ...source, name },
    sharedBy: [entry, own].map(({ network }) => network.vtepAddress),
  };
}

export function judgeRecorded(connection: Connection, specs: Specs): PolicyVerdict {
  const partyOf = ({ service, address }: FlowPeer): PolicyParty => {
    const spec = specs.get(service);
    return spec === undefined ? { service, address } : partyOfService({ spec }, address);
  };
  const { source, destination, sharedBy } = connection;
  return judgeConnection({
    ...connection,
    source: { ...partyOf(source), sharedBy },
    destination: partyOf(destination),
  });
}

/** Names the cause if a connection stops as soon as any service on the given network enforces a policy, whatever the rules are. */
export function sideEffectOn(connection: Connection, { spec: { name }, singleInterface }: Network): string | undefined {
  if (connection.routedNetwork === name)
    return `any policy on network ${name}, where no container may then act as a router`;
  if (isCopy(connection) && connection.network === name && singleInterface !== true)
    return `any policy on network ${name}, whose layout is swarm`;
  return undefined;
}

export function involves(
  { source, destination }: Pick<Flow, 'source' | 'destination'>,
  services: ReadonlySet<string>,
): boolean {
  return services.has(source.service) || services.has(destination.service);
}

/** Formats a connection, such as `shop_web -> shop_db:5432/tcp`. */
export function describeConnection({ source, destination, protocol, port, ephemeralPorts }: Connection): string {
  const from = source.kind === 'external' ? 'external' : source.service || source.name || source.address;
  const name = destination.service || destination.name || destination.address || 'external';
  if (port === 0) return `${from} -> ${name} (${/^\d/.test(protocol) ? 'protocol ' : ''}${protocol})`;
  return `${from} -> ${name.includes(':') ? `[${name}]` : name}:${ephemeralPorts?.join('-') ?? port}/${protocol}`;
}
