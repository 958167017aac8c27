import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { familyOf } from './ip.ts';
import type { Family } from './ip.ts';
import { withoutPrefixLength } from './records.ts';
import type { EndpointRecord } from './records.ts';

/** PURE. Which names mean what on one network. */

/** Addresses of a name by family; both empty for a name that exists but has nobody behind it now. */
export type Answer = Readonly<Record<Family, readonly string[]>>;

export interface NameTable {
  readonly answers: ReadonlyMap<string, Answer>;
  /** Address -> its first name. */
  readonly owners: ReadonlyMap<string, string>;
  /** By address, the service of each task that resolves that service's aliases to itself. */
  readonly selfServed: ReadonlyMap<string, NetworkService>;
}

class TableBuilder {
  readonly answers = new Map<string, { ipv4: string[]; ipv6: string[] }>();
  readonly owners = new Map<string, string>();
  readonly selfServed = new Map<string, NetworkService>();

  /** Names are compared without case (RFC 4343). A name without addresses still exists. */
  add(name: string, addresses: readonly string[]): void {
    const key = name.toLowerCase();
    if (key === '') return;
    const answer = this.answers.get(key) ?? { ipv4: [], ipv6: [] };
    this.answers.set(key, answer);
    for (const address of addresses) {
      if (address === '') continue;
      const list = answer[familyOf(address)];
      if (!list.includes(address)) list.push(address);
    }
  }

  own(name: string, addresses: readonly string[]): void {
    for (const address of addresses) if (address !== '' && !this.owners.has(address)) this.owners.set(address, name);
  }
}

/** Names of the containers that this host has on a network of its own. */
export function localNames(endpoints: readonly EndpointRecord[]): NameTable {
  const table = new TableBuilder();
  for (const { endpoint } of endpoints) {
    const addresses = [withoutPrefixLength(endpoint.ipv4), withoutPrefixLength(endpoint.ipv6)];
    for (const name of endpoint.dnsNames) table.add(name, addresses);
    table.own(endpoint.dnsNames[0] ?? '', addresses);
  }
  return table;
}

/** The endpoints that get each service's traffic: the ready ones, or while there are none, those whose health check is starting. */
export function backendsByService({ endpoints }: NetworkState): ReadonlyMap<string, readonly NetworkEndpoint[]> {
  const served = new Set(endpoints.filter(({ ready }) => ready).map(({ serviceId }) => serviceId));
  return Map.groupBy(
    endpoints.filter(({ ready, starting, serviceId }) => ready || (starting === true && !served.has(serviceId))),
    ({ serviceId }) => serviceId,
  );
}

/**
 * Looks up a name for the container at `own`. Under Compose a service's name is the container's own address, which programs bind
 * to and health checks probe. That holds here for a task that is not ready, or is its service's only backend.
 */
export function resolveName(table: NameTable, name: string, own: Readonly<Record<Family, string>>): Answer | undefined {
  const answer = table.answers.get(name);
  const service = table.selfServed.get(own.ipv4);
  if (answer === undefined || service === undefined || name === service.name.toLowerCase()) return answer;
  const replace = (family: Family): string[] =>
    answer[family].map((address) => (address === service[family] ? own[family] : address));
  return { ipv4: replace('ipv4'), ipv6: replace('ipv6') };
}

/**
 * Names of a cluster network: a service by its virtual address, or by all its ready tasks in `dnsrr` mode; `tasks.NAME` always by its
 * tasks; each endpoint by names of its own.
 */
export function clusterNames(state: NetworkState): NameTable {
  const table = new TableBuilder();
  const backends = backendsByService(state);
  const services = new Map(state.services.map((service) => [service.id, service]));
  const readyNames = new Set(state.endpoints.flatMap(({ ready, names }) => (ready ? names : [])));
  for (const service of state.services) {
    const tasks = (backends.get(service.id) ?? []).flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6]);
    const own = [service.ipv4, service.ipv6].filter((address) => address !== '');
    for (const name of [service.name, ...service.aliases]) {
      table.add(name, own.length > 0 ? own : tasks);
      table.add(`tasks.${name}`, tasks);
    }
    table.own(service.name, own);
  }
  for (const { names, aliases, serviceId, ipv4, ipv6, ready } of state.endpoints) {
    // During an update two tasks share the names of one slot.
    for (const name of names) if (ready || !readyNames.has(name)) table.add(name, [ipv4, ipv6]);
    const service = services.get(serviceId);
    if (service && (!ready || backends.get(serviceId)?.length === 1)) table.selfServed.set(ipv4, service);
    // A service answers for its tasks' shared names; where there is none, they must not lead to who takes no traffic.
    if (ready && !services.has(serviceId)) for (const name of aliases) table.add(name, [ipv4, ipv6]);
    table.own(names[0] ?? '', [ipv4, ipv6]);
  }
  return table;
}
