import type { DnsFailure, Flow, NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Service } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { FailureStreak, silenceMs } from './failure-streak.ts';
import { FrozenTasks } from './frozen-tasks.ts';

/** When the tasks of each `specVersion` last did something. A container that is not a known task counts under 0. */
export type Users = Map<number, number>;

/** A service's connections to one port of a service, node or external address. */
export interface Connection {
  readonly streak: FailureStreak;
  /** The destination's service name, or else its address. */
  readonly host: string;
  readonly isService: boolean;
  readonly port: number;
  readonly protocol: string;
  readonly users: Users;
  hasWorked: boolean;
  seenAtMs: number;
  /** The latest flow that failed. */
  failed?: Flow;
  /** The latest denial by a network policy. */
  denial?: { readonly rule: string; readonly atMs: number };
}

/** A service's failed lookups of one name. Successful lookups are not reported. */
export interface Lookup {
  readonly streak: FailureStreak;
  readonly name: string;
  /** Whether the service had been running without this failure before. */
  readonly isNew: boolean;
  /** Whether the name first failed just after the service was changed. */
  readonly followsUpdate: boolean;
  readonly users: Users;
  code: string;
  /** The name of the container whose lookup failed last. */
  container: string;
  seenAtMs: number;
}

/** What one service has been seen to do. The maps are keyed by the subjects of the checks, which start with the service's ID. */
export interface Client {
  readonly firstSeenMs: number;
  readonly connections: Map<string, Connection>;
  readonly lookups: Map<string, Lookup>;
  /** When the service last had more destinations than are tracked, as a scanner or crawler has. */
  crowdedAtMs: number;
  prunedAtMs: number;
}

/** How long a service must have been watched for its past to count. */
const pastMsMin = 5 * 60_000;
/** The most destinations and names that are tracked for a service. Connections to services that work are tracked beyond that. */
const trackedMax = 64;
const usersMax = 8;
const prunePeriodMs = 10 * 60_000;
const keptMs = 24 * 3600_000;
/** How long an unused external address is kept. Those of cloud services change all the time. */
export const addressKeptMs = 3600_000;
/** A TCP reset or an ICMP error is smaller than this. */
const answerBytesMin = 100;

/** The recent past of each service's outbound connections and failed lookups. It is kept only in the leader's memory. */
export class Traffic {
  readonly frozen = new FrozenTasks();
  readonly #clients = new Map<string, Client>();

  /** The traffic of the service to which a subject belongs. */
  clientOf(subject: string): Client | undefined {
    return this.#clients.get(serviceIdOf(subject));
  }

  forget(serviceId: string): void {
    this.#clients.delete(serviceId);
  }

  /** Records a report's flows, and returns the subjects that have failed lately. */
  addFlows(view: View, { flows }: Pick<NodeReport, 'flows'>, nowMs: number): string[] {
    this.frozen.addFlows({ flows }, nowMs);
    return flows.flatMap((flow) => {
      // Without a denial, only TCP shows whether an attempt failed. Many UDP protocols never reply.
      const counts = flow.denial === undefined ? flow.protocol === 'tcp' : !flow.denial.audit;
      const service = counts ? view.byName('SERVICE', flow.source.service) : undefined;
      return service === undefined ? [] : this.#addFlow(view, service, flow, nowMs);
    });
  }

  addLookups(view: View, { dnsFailures }: Pick<NodeReport, 'dnsFailures'>, nowMs: number): string[] {
    return dnsFailures.flatMap((failure) => {
      const service = view.byName('SERVICE', failure.source.service);
      return service === undefined ? [] : this.#addLookup(view, service, failure, nowMs);
    });
  }

  #addFlow(view: View, service: Service, flow: Flow, nowMs: number): string[] {
    const { destination, port, protocol, denial, connections: attempts } = flow;
    const client = this.#client(service, nowMs);
    const isService = destination.service !== '';
    const host = isService ? destination.service : destination.address;
    const subject = `${service.id}/${host}/${port}/${protocol}`;
    // A denied TCP attempt is also in an ordinary flow, where it counts as refused or unanswered.
    const failures = protocol === 'tcp' ? flow.refused + flow.unanswered : (denial?.attempts ?? 0);
    const works = failures === 0 && flow.bytesReceived >= answerBytesMin;
    let connection = client.connections.get(subject);
    if (connection === undefined) {
      if (client.connections.size >= trackedMax && !(isService && works)) {
        client.crowdedAtMs = nowMs;
        return [];
      }
      connection = {
        streak: new FailureStreak(),
        host,
        isService,
        port,
        protocol,
        users: new Map(),
        hasWorked: false,
        seenAtMs: nowMs,
      };
      client.connections.set(subject, connection);
    }
    connection.seenAtMs = nowMs;
    addUser(view, connection.users, flow.source, nowMs);
    connection.hasWorked ||= works;
    if (failures > 0) connection.failed = flow;
    if (denial !== undefined) connection.denial = { rule: denial.rule, atMs: nowMs };
    const wasActive = connection.streak.isActive(nowMs);
    connection.streak.add({ attempts, failures, successes: works ? Math.max(1, attempts) : 0 }, nowMs);
    return wasActive || connection.streak.isActive(nowMs) ? [subject] : [];
  }

  #addLookup(view: View, service: Service, { source, name: given, code, count }: DnsFailure, nowMs: number): string[] {
    const client = this.#client(service, nowMs);
    const name = given.toLowerCase().replace(/\.$/, '');
    // A container can put any bytes into a name, and the name ends up in a command.
    if (!/^\w[\w.-]{0,252}$/.test(name) || name.endsWith('.arpa')) return [];
    const subject = `${service.id}/${name}`;
    let lookup = client.lookups.get(subject);
    if (lookup === undefined) {
      if (client.lookups.size >= trackedMax) return [];
      const isNew = nowMs - client.firstSeenMs >= pastMsMin;
      const followsUpdate = nowMs - service.updatedAtMs < pastMsMin;
      lookup = {
        streak: new FailureStreak(),
        name,
        isNew,
        followsUpdate,
        users: new Map(),
        code,
        container: '',
        seenAtMs: nowMs,
      };
      client.lookups.set(subject, lookup);
    }
    [lookup.code, lookup.container, lookup.seenAtMs] = [code, source.name, nowMs];
    addUser(view, lookup.users, source, nowMs);
    lookup.streak.add({ attempts: count, failures: count, successes: 0 }, nowMs);
    return [subject];
  }

  #client({ id }: Service, nowMs: number): Client {
    let client = this.#clients.get(id);
    if (client === undefined) {
      client = {
        firstSeenMs: nowMs,
        connections: new Map(),
        lookups: new Map(),
        crowdedAtMs: -Infinity,
        prunedAtMs: nowMs,
      };
      this.#clients.set(id, client);
    }
    if (nowMs - client.prunedAtMs < prunePeriodMs) return client;
    client.prunedAtMs = nowMs;
    for (const [subject, { seenAtMs, isService, hasWorked }] of client.connections)
      if (nowMs - seenAtMs > (isService && hasWorked ? keptMs : addressKeptMs)) client.connections.delete(subject);
    const lookupKeptMs = client.lookups.size >= trackedMax ? prunePeriodMs : keptMs;
    for (const [subject, { seenAtMs }] of client.lookups)
      if (nowMs - seenAtMs > lookupKeptMs) client.lookups.delete(subject);
    return client;
  }
}

function addUser(view: View, users: Users, { name }: Flow['source'], nowMs: number): void {
  users.set(view.get('TASK', name.slice(name.lastIndexOf('.') + 1))?.specVersion ?? 0, nowMs);
  if (users.size > usersMax) users.delete(Math.min(...users.keys()));
}

export function serviceIdOf(subject: string): string {
  return subject.split('/', 1)[0] ?? '';
}

/** The policy's rule list that denied a connection during its current streak. */
export function ruleOf({ denial, streak }: Connection): string | undefined {
  return denial !== undefined && denial.atMs >= streak.endsAtMs - 2 * silenceMs ? denial.rule : undefined;
}
