import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import { familyOf } from './ip.ts';
import type { Family } from './ip.ts';
import type { NetworkIndex } from './network-index.ts';
import { withoutPrefixLength } from './records.ts';
import type { EndpointRecord } from './records.ts';

/** PURE. Which names mean what on one network. */

/** Addresses of a name by family; both empty for a name that exists but has nobody behind it now. */
export type Answer = Readonly<Record<Family, readonly string[]>>;

type Lookup<T> = Pick<ReadonlyMap<string, T>, 'get'>;

export interface NameTable {
  readonly answers: Lookup<Answer>;
  /** Address -> its first name. */
  readonly owners: Lookup<string>;
  /** By address, the service of each task that resolves that service's aliases to itself. */
  readonly selfServed: Lookup<NetworkService>;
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
 * tasks; each endpoint by names of its own. Valid until the index changes.
 */
export function clusterNames(index: NetworkIndex): NameTable {
  const cache = new Map<string, Answer>();
  const answer = (name: string): Answer | undefined => {
    const found = cache.get(name) ?? clusterAnswer(index, name);
    if (found !== undefined) cache.set(name, found);
    return found;
  };
  const owner = (address: string): string | undefined =>
    index.servicesByAddress.get(address)[0]?.name ?? index.endpointAt(address)?.names[0];
  const selfServed = (address: string): NetworkService | undefined => {
    const { serviceId = '', ready = false } = index.endpointAt(address) ?? {};
    return !ready || index.backendsOf(serviceId).length === 1 ? index.services.get(serviceId) : undefined;
  };
  return { answers: { get: answer }, owners: { get: owner }, selfServed: { get: selfServed } };
}

function clusterAnswer(index: NetworkIndex, name: string): Answer | undefined {
  const services = index.servicesByName.get(name);
  const byTasks = name.startsWith('tasks.') ? index.servicesByName.get(name.slice('tasks.'.length)) : [];
  const named = index.byName.get(name);
  const ready = named.filter((endpoint) => endpoint.ready);
  const holders = [
    ...services.filter(({ ipv4, ipv6 }) => ipv4 + ipv6 !== ''),
    ...[...services.filter(({ ipv4, ipv6 }) => ipv4 + ipv6 === ''), ...byTasks].flatMap(({ id }) =>
      index.backendsOf(id),
    ),
    // During an update two tasks share the names of one slot.
    ...(ready.length > 0 ? ready : named),
    // A service answers for its tasks' aliases.
    ...index.readyByAlias.get(name).filter(({ serviceId }) => !index.services.has(serviceId)),
  ];
  if (services.length + byTasks.length + holders.length === 0) return undefined;
  const addresses = (family: Family): string[] => [...new Set(holders.map((holder) => holder[family]))].filter(Boolean);
  return { ipv4: addresses('ipv4'), ipv6: addresses('ipv6') };
}
