import type { Flow, Health, Host, Peer, Problem, Snapshot, Task, Traffic, Tunnel } from '../api.ts';
import type { Domain } from '../tables-api.ts';
import type { Denial } from './graph.ts';
import { isFaulty, unchecked, worstFirst, worstHealth } from './health.ts';
import { aroundHost, ofFlow, ofHost, ofLink, ofServiceOrDeploy, rated, withContact } from './problems.ts';
import { byName, byteRate, latency } from './text.ts';

export interface RatedFlow extends Flow {
  readonly health: Health;
}

/** All tunnels and traffic between two hosts. */
export interface Link {
  readonly from: Host;
  readonly to: Host;
  readonly name: string;
  readonly health: Health;
  /** The tunnels between the two hosts, worst health first. */
  readonly tunnels: readonly Tunnel[];
  readonly flows: readonly RatedFlow[];
}

/** All flows from one service, or other peer, to another. */
export interface Connection {
  readonly from: Peer;
  readonly to: Peer;
  readonly health: Health;
  readonly denial: Denial | undefined;
  /** The flows, worst health first. Among flows of equal health, those that a policy denied come first. */
  readonly flows: readonly RatedFlow[];
}

/** A snapshot, sorted and indexed for display. */
export interface Model extends Snapshot {
  readonly hostsById: ReadonlyMap<string, Host>;
  /** Returns the tasks of the service or the host with this ID. */
  readonly tasksOf: (id: string) => readonly Task[];
  /** Returns the domains of the service with this ID. The list is empty while the page shows a past time. */
  readonly domainsOf: (id: string) => readonly Domain[];
  /** The leader's problems. Undefined if they are unknown, as they are for a past time. */
  readonly problems: readonly Problem[] | undefined;
  readonly links: readonly Link[];
  readonly connections: readonly Connection[];
}

/** Below this share of failed attempts, a flow counts as degraded. */
const failedShareMin = 0.1;

/** Builds the display model. If the leader's `problems` are known, they alone decide which services, hosts, links and flows are faulty. */
export function modelOf(snapshot: Snapshot, problems?: readonly Problem[], domains: readonly Domain[] = []): Model {
  const services = snapshot.services.map((one) => rated(one, problems && ofServiceOrDeploy(problems, one)));
  const hosts = snapshot.hosts
    .map((one) => rated(withContact(one, problems), problems && ofHost(problems, one)))
    .map((one) => unchecked(one, aroundHost(problems ?? [], one).length > 0));
  const domainsById = Map.groupBy(domains, ({ serviceId }) => serviceId);
  const hostsById = new Map(hosts.map((host) => [host.id, host]));
  const tasks = snapshot.tasks.toSorted(byName);
  const tasksById = new Map([
    ...Map.groupBy(tasks, (task) => task.serviceId),
    ...Map.groupBy(tasks, (task) => task.hostId),
  ]);
  const tunnels = Map.groupBy(worstFirst(snapshot.tunnels), ({ hostIds }) => pairKey(...hostIds));
  const hostPairOf = ({ from, to }: Flow): string => pairKey(from.hostId, to.hostId);
  const flows = worstFirst(
    snapshot.flows
      .toSorted((a, b) => denialRank(b) - denialRank(a))
      .map((flow) => ({ ...flow, health: flowHealth(flow, tunnels.get(hostPairOf(flow))) }))
      // A flow without failures stays healthy, whatever else is wrong with its services.
      .map((flow) => (isFaulty(flow) && problems && ofFlow(problems, flow).length === 0 ? rated(flow, []) : flow)),
  );
  const flowsByHosts = Map.groupBy(flows, hostPairOf);
  const links = [...new Set([...tunnels.keys(), ...flowsByHosts.keys()])].flatMap((key): Link[] => {
    const [from, to] = key
      .split(' ')
      .flatMap((id) => hostsById.get(id) ?? [])
      .sort(byName);
    if (from === undefined || to === undefined || from === to) return [];
    const own = { tunnels: tunnels.get(key) ?? [], flows: flowsByHosts.get(key) ?? [] };
    const link = { from, to, name: `${from.name} ↔ ${to.name}`, health: worstHealth(own.tunnels), ...own };
    const listed = problems && ofLink(problems, from.id, to.id);
    // An entry about a host leaves a link alone while its probes pass, because the host may have lost only its agent.
    return [rated(link, isFaulty(link) ? listed : listed?.filter(({ kind }) => kind.startsWith('link-')))];
  });
  return {
    ...snapshot,
    hosts: hosts.sort(byName),
    services: services.sort(byName),
    networks: snapshot.networks.toSorted(byName),
    tasks,
    hostsById,
    tasksOf: (id) => tasksById.get(id) ?? [],
    domainsOf: (id) => domainsById.get(id) ?? [],
    problems,
    links: worstFirst(links.sort(byName)),
    connections: connectionsOf(flows),
  };
}

/** Groups flows into one connection for each pair of peers. The flows must be sorted worst first. */
export function connectionsOf(flows: readonly RatedFlow[]): Connection[] {
  const connections = [...Map.groupBy(flows, ({ from, to }) => `${from.id} ${to.id}`).values()].flatMap((own) =>
    own.slice(0, 1).map(({ from, to, health }) => ({ from, to, health, denial: denialOf(own), flows: own })),
  );
  return worstFirst(connections.sort((a, b) => byName(a.from, b.from) || byName(a.to, b.to)));
}

function denialRank({ denied }: Flow): number {
  return denied === undefined ? 0 : denied.isAudit ? 1 : 2;
}

/** How network policies treated the flows. Undefined if none was denied, or if any is faulty, because the fault is shown instead. */
export function denialOf(flows: readonly RatedFlow[]): Denial | undefined {
  if (flows.some(isFaulty) || flows.every(({ denied }) => denied === undefined)) return undefined;
  return flows.some(({ denied }) => denied?.isAudit === false) ? 'denied' : 'audit';
}

export function pairKey(a: string, b: string): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

function flowHealth(flow: Flow, tunnels: readonly Tunnel[] | undefined): Health {
  // Rate the flow as failed as soon as its tunnels are down, because its failure counters lag some seconds behind.
  if (tunnels?.every(({ health }) => health === 'failed')) return 'failed';
  const failures = flow.refused + flow.stalled + flow.unanswered;
  if (failures === 0) return 'ok';
  return failures >= failedShareMin * flow.connections ? 'failed' : 'degraded';
}

export function total(flows: readonly Traffic[], counter: keyof Traffic): number {
  return flows.reduce((sum, flow) => sum + flow[counter], 0);
}

/** A label for the flows: their failure counts, or else their denial count, or else their data rate. */
export function describeFlows(flows: readonly RatedFlow[]): string {
  const failures = (['unanswered', 'refused', 'stalled'] as const).filter((counter) => total(flows, counter) > 0);
  if (failures.length > 0) return failures.map((counter) => `${total(flows, counter)} ${counter}`).join(', ');
  const denial = denialOf(flows);
  if (denial !== undefined) {
    const count = flows.reduce(
      (sum, { denied }) => sum + (denied?.isAudit === (denial === 'audit') ? denied.count : 0),
      0,
    );
    return `${count} ${denial === 'audit' ? 'would be denied' : 'denied'}`;
  }
  return worstHealth(flows) === 'failed' ? 'link down' : byteRate(total(flows, 'bytesPerSecond'));
}

export function describeTunnel(tunnel: Tunnel | undefined): string {
  switch (tunnel?.health) {
    case 'failed':
      return 'down';
    case 'degraded':
      return tunnel.blackHole
        ? 'MTU black hole'
        : tunnel.loss > 0
          ? `${Math.round(tunnel.loss * 100)}% loss`
          : 'packet loss';
    case 'ok':
      return tunnel.rttMs === undefined ? 'up' : latency(tunnel.rttMs);
    default:
      return 'not measured';
  }
}
