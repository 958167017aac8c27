import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { concernsService } from '../../../proto/model/health/problem-scope.ts';
import type { Observation, Service } from '../../../proto/model/index.ts';
import { observedLayout } from '../../../proto/model/network/layout.ts';
import { ingressNetworkOf } from '../../../proto/model/routes/ingress-nodes.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import {
  byNumber,
  encryptsAll,
  networksOf,
  nodeIdOf,
  observationOf,
  withoutPrefix,
  type Host,
  type NetworkFacts,
  type Topology,
} from '../model.ts';
import { pathsOf } from '../paths.ts';
import { hostProblemsOf, pathProblemsOf, type Problem } from '../problems.ts';
import { networkOwnerOf } from '../sidecars.ts';
import type { TrafficFilter } from '../traffic.ts';
import { describeIdle } from '../verdict.ts';
import { encryptsNetwork, type Workloads } from '../workloads.ts';
import { membersOf, type Member } from './members.ts';
import type { Subject } from './subject.ts';
import { tunnelKey, tunnelsOf, type MeasuredTunnel, type TunnelQuery } from './tunnels.ts';

/** The part of the topology that belongs to one host, service, stack or network. */
export interface Part {
  readonly subject: Subject;
  /** The names of the hosts that run the members, or of the named host. */
  readonly hosts: readonly string[];
  readonly members: readonly Member[];
  readonly services: readonly Service[];
  readonly networks: readonly NetworkFacts[];
  /** Empty for a past time. */
  readonly tunnels: readonly MeasuredTunnel[];
  /** The measured faults of the hosts and tunnels, and the unreachable hosts to which those tunnels lead. */
  readonly faults: readonly Problem[];
  /** Lines that say which of the services are stopped or have no healthy task. */
  readonly idle: readonly string[];
}

export function selectPart(topology: Topology, workloads: Workloads, subject: Subject): Part {
  const { kind, name } = subject;
  const all = membersOf(topology, workloads);
  const { members, services } = selectWorkloads(subject, all, workloads.services);
  const hosts = kind === 'host' ? [name] : hostsOf(members);
  const selected = { subject, hosts, members, services };
  const networks = selectNetworks(topology, workloads, selected);
  const queries = [
    ...tunnelQueries(topology, all, { ...selected, networks }),
    ...proxyQueries(topology, workloads, selected),
  ];
  const tunnels = topology.atMs === undefined ? tunnelsOf(topology, queries) : [];
  const keys = new Set(tunnels.map(tunnelKey));
  const judged = new Set(judgedHosts(topology, { hosts, tunnels }).map((host) => host.name));
  const paths = pathsOf(topology).filter((path) => keys.has(tunnelKey(path)));
  const faults = [
    ...pathProblemsOf(topology, paths),
    ...hostProblemsOf(topology).filter(({ host }) => judged.has(host)),
  ];
  return { ...selected, networks, tunnels, faults, idle: describeIdle(topology, workloads, services) };
}

export function hostsOf(members: readonly Member[]): string[] {
  return [...new Set(members.flatMap(({ host }) => host || []))].sort(byNumber);
}

/** The containers whose network namespaces the members use, each as `HOST NAME`. */
function namespacesOf(members: readonly Member[]): Set<string> {
  return new Set(members.map(({ host, name, networkOwner = name }) => `${host} ${networkOwner}`));
}

function membersOn(network: string, members: readonly Member[]): Member[] {
  return members.filter(({ addresses }) => Object.hasOwn(addresses, network));
}

function isAttached({ spec }: Service, networkId: string | undefined): boolean {
  return spec.task.networks.some(({ network }) => network === networkId);
}

function selectWorkloads(
  { kind, name, id }: Subject,
  all: readonly Member[],
  known: readonly Service[],
): Pick<Part, 'members' | 'services'> {
  if (kind === 'service') {
    // A sidecar's virtual IP, published ports and flows are those of the service whose network it uses, so the part includes that service.
    const names = [name, networkOwnerOf(known, name)];
    return {
      members: all.filter(({ service }) => names.includes(service)),
      services: known.filter(({ spec }) => names.includes(spec.name)),
    };
  }
  if (kind === 'stack') {
    const services = known.filter(({ spec }) => stackOf(spec) === name);
    return { services, members: all.filter(({ service }) => services.some(({ spec }) => spec.name === service)) };
  }
  const members = kind === 'host' ? all.filter(({ host }) => host === name) : membersOn(name, all);
  const running = new Set(members.map(({ service }) => service));
  return { members, services: known.filter((one) => running.has(one.spec.name) || isAttached(one, id)) };
}

/** The part's networks as the hosts report them. If no host reports a network, the managers' record is used. */
function selectNetworks(
  topology: Topology,
  workloads: Workloads,
  { subject, members, services }: Pick<Part, 'subject' | 'members' | 'services'>,
): NetworkFacts[] {
  const recorded = workloads.networks.map(
    ({ id, spec: { name, driver, internal }, vni, subnets, singleInterface }) => ({
      id,
      name,
      driver,
      vni,
      subnets: subnets.map(({ cidr }) => cidr),
      ...observedLayout({ singleInterface, internal, subnets }),
      encrypted: encryptsNetwork(topology, workloads, id),
      attachments: [],
    }),
  );
  const observed = networksOf(topology).map((network) => ({
    ...network,
    encrypted: encryptsNetwork(topology, workloads, network.id),
  }));
  const own = namespacesOf(members);
  const isUsed = ({ id, attachments }: NetworkFacts): boolean =>
    services.some((one) => isAttached(one, id)) ||
    attachments.some(({ host, container }) => own.has(`${host} ${container}`));
  return [...observed, ...recorded.filter(({ id }) => !observed.some((one) => one.id === id))]
    .filter((one) => (subject.kind === 'network' ? one.name === subject.name : isUsed(one)))
    .sort((a, b) => byNumber(a.name, b.name));
}

/** Tasks need a tunnel to every host on their overlay networks. A port of the routing mesh needs one from every host of the cluster. */
function tunnelQueries(
  topology: Topology,
  all: readonly Member[],
  { subject, hosts, members, services, networks }: Omit<Part, 'tunnels' | 'faults' | 'idle'>,
): TunnelQuery[] {
  const visible = topology.hosts.map(({ name }) => name);
  // A worker knows its peers only from its paths, and not what they run, so all of its tunnels count.
  const everyHost = [...new Set([...visible, ...pathsOf(topology).map(({ to }) => to)])];
  if (subject.kind === 'host' || everyHost.length > visible.length) return [{ from: hosts, to: everyHost }];
  const overlays = networks
    .filter(({ vni }) => vni > 0)
    .map(({ name, encrypted }) => ({
      from: hostsOf(membersOn(name, members)),
      to: hostsOf(membersOn(name, all)),
      encrypted,
    }));
  if (subject.kind === 'network') return overlays;
  const published = services.filter(({ ports }) => ports.some(({ mode }) => mode === 'INGRESS'));
  const from = hostsOf(members.filter(({ service }) => published.some(({ spec }) => spec.name === service)));
  return [...overlays, { from, to: everyHost, encrypted: encryptsAll(topology) }];
}

/**
 * The tasks of a service with a domain need a tunnel from each ingress proxy. A host does not report its proxy as a container, but it does
 * report the overlay network that the proxy has joined.
 */
function proxyQueries(
  topology: Topology,
  workloads: Workloads,
  { subject, members, services }: Pick<Part, 'subject' | 'members' | 'services'>,
): TunnelQuery[] {
  return services.filter(domainOf).flatMap(({ spec }) => {
    const id = ingressNetworkOf(spec.task, {
      get: (_kind, wanted) => workloads.networks.find((one) => one.id === wanted),
    });
    if (id === undefined || (subject.kind === 'network' && subject.id !== id)) return [];
    const joined = topology.hosts.filter((host) => observationOf(host)?.networks.some((one) => one.id === id));
    const from = hostsOf(members.filter(({ service }) => service === spec.name));
    return [{ from, to: joined.map(({ name }) => name), encrypted: encryptsNetwork(topology, workloads, id) }];
  });
}

/** The hosts whose problems count for the part: its own, and the unreachable ones to which its tunnels lead. */
function judgedHosts(topology: Topology, { hosts, tunnels }: Pick<Part, 'hosts' | 'tunnels'>): Host[] {
  const peers = new Set(tunnels.map(({ to }) => to));
  return topology.hosts.filter((host) => hosts.includes(host.name) || (peers.has(host.name) && !observationOf(host)));
}

/** Selects the entries of the leader's list that are about the part's services, hosts or tunnels. */
export function entryTest(topology: Topology, part: Part): (entry: OpenProblem) => boolean {
  const judged = new Set(judgedHosts(topology, part).map(nodeIdOf));
  return (entry) => {
    const { kind, nodeIds, serviceIds } = entry;
    if (kind.startsWith('link-') && nodeIds.length > 0) {
      // An entry does not say whether VXLAN or WireGuard has failed, so it counts for both tunnels between its nodes.
      const ends = topology.hosts.filter(({ nodeId = '' }) => nodeIds.includes(nodeId)).map(({ name }) => name);
      return part.tunnels.some(({ from, to }) => ends.includes(from) && ends.includes(to));
    }
    const isOfHost = nodeIds.some((id) => judged.has(id));
    if (part.subject.kind === 'host' && nodeIds.length > 0) return isOfHost;
    if (serviceIds.length === 0 && (isOfHost || nodeIds.length === 0)) return true;
    return part.services.some(({ id, spec }) => concernsService(entry, { id, stack: stackOf(spec), isPaused: false }));
  };
}

/** Selects the flows that start or end in the part, and the requests that its proxy sent or its services received. */
export function trafficFilter({ subject: { kind, id, name }, services }: Part): TrafficFilter {
  if (kind === 'network') return { hasFlow: ({ network }) => network === name, hasRequests: () => false };
  if (kind === 'host')
    return {
      hasFlow: ({ source, destination }) => source.nodeId === id || destination.nodeId === id,
      hasRequests: ({ nodeId }) => nodeId === id,
    };
  const names = new Set(services.map(({ spec }) => spec.name));
  return {
    hasFlow: ({ source, destination }) => names.has(source.service) || names.has(destination.service),
    hasRequests: ({ service }) => names.has(service),
  };
}

/** The topology with only the part's hosts, and on them only its containers, networks, virtual IPs and published ports. */
export function narrowTopology(topology: Topology, part: Part): Topology {
  const hosts = topology.hosts.filter(({ name }) => part.hosts.includes(name));
  if (part.subject.kind === 'host') return { ...topology, hosts };
  const names = new Set(part.services.map(({ spec }) => spec.name));
  const services = Object.fromEntries(Object.entries(topology.services).filter(([, name]) => names.has(name)));
  const members = namespacesOf(part.members);
  const ports = new Set(
    part.services
      .flatMap((one) => expandPorts(one.ports))
      .map((one) => `${one.publishedPort}/${one.protocol.toLowerCase()}`),
  );
  const narrow = (host: string, seen: Observation): Observation => ({
    ...seen,
    containers: seen.containers.filter(({ name }) => members.has(`${host} ${name}`)),
    networks: seen.networks
      .filter(({ id }) => part.networks.some((one) => one.id === id))
      .map((one) => ({
        ...one,
        virtualAddresses: one.virtualAddresses.filter(({ address }) => withoutPrefix(address) in services),
      })),
    publishedPorts: seen.publishedPorts.filter(({ port, protocol }) => ports.has(`${port}/${protocol}`)),
  });
  return {
    ...topology,
    services,
    hosts: hosts.map((host) => ('error' in host.seen ? host : { ...host, seen: narrow(host.name, host.seen) })),
  };
}
