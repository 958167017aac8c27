import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import { familyOf, type Family } from '../ip.ts';
import { staticAddressOf, type NetworkIndex } from '../network-index.ts';
import { addressesOf, type EndpointRecord } from '../records.ts';

/** PURE. The DNS records of one network. */

/** A name's addresses by family. Both lists are empty if the name exists but has no backend. */
export type Answer = Readonly<Record<Family, readonly string[]>>;

type Lookup<T> = Pick<ReadonlyMap<string, T>, 'get'>;

export interface NameTable {
  readonly answers: Lookup<Answer>;
  /** Maps an address to its first name, for reverse lookups. */
  readonly owners: Lookup<string>;
  /** Maps a task's address to its service, for the tasks that resolve their service's aliases to their own address. */
  readonly selfServed: Lookup<NetworkService>;
}

/** The names of this host's containers on a network. They are case-insensitive (RFC 4343). */
export function localNames(endpoints: readonly EndpointRecord[]): NameTable {
  const answers = new Map<string, Record<Family, string[]>>();
  const owners = new Map<string, string>();
  for (const { endpoint } of endpoints) {
    const addresses = addressesOf(endpoint);
    for (const address of addresses) owners.set(address, endpoint.dnsNames[0] ?? '');
    for (const name of new Set(endpoint.dnsNames.map((each) => each.toLowerCase()))) {
      const answer = answers.get(name) ?? { ipv4: [], ipv6: [] };
      for (const address of addresses) answer[familyOf(address)].push(address);
      answers.set(name, answer);
    }
  }
  return { answers, owners, selfServed: new Map() };
}

/**
 * Looks up a name for the container whose addresses are `own`. In Docker Compose, a service's name resolves to the container's own address,
 * which programs bind to and health checks probe. Tallship does the same for a task that is not ready or is its service's only backend.
 */
export function resolveName(table: NameTable, name: string, own: Readonly<Record<Family, string>>): Answer | undefined {
  const answer = table.answers.get(name);
  const service = table.selfServed.get(own.ipv4);
  if (answer === undefined || service === undefined || name === service.name.toLowerCase()) return answer;
  // On macvlan, the backends stand for the service in place of a virtual IP.
  const isDirect =
    service.mode === 'VIP' &&
    service.ipv4 + service.ipv6 === '' &&
    service.aliases.some((alias) => alias.toLowerCase() === name);
  const backends = isDirect ? table.answers.get(`tasks.${service.name.toLowerCase()}`) : undefined;
  const replace = (family: Family): string[] =>
    backends === undefined
      ? answer[family].map((address) => (address === service[family] ? own[family] : address))
      : [...new Set([own[family], ...answer[family].filter((one) => !backends[family].includes(one))])].filter(Boolean);
  return { ipv4: replace('ipv4'), ipv6: replace('ipv6') };
}

/**
 * The names of a cluster network, valid until the index changes. A service resolves to its virtual IP, or to its ready tasks if it
 * has none; `tasks.NAME` always resolves to the tasks. Tasks behind a dead link are left out while there are others. With `stack`, the
 * table has only that stack's services and their tasks.
 */
export function clusterNames(index: NetworkIndex, stack?: string): NameTable {
  const cache = new Map<string, Answer>();
  const answer = (name: string): Answer | undefined => {
    const found = cache.get(name) ?? clusterAnswer(index, name, stack);
    if (found !== undefined) cache.set(name, found);
    return found;
  };
  const owner = (address: string): string | undefined =>
    index.servicesByAddress.get(address)[0]?.name ?? index.endpointAt(address)?.names[0];
  const selfServed = (address: string): NetworkService | undefined => {
    const { serviceId = '', ready = false } = index.endpointAt(address) ?? {};
    const service = index.services.get(serviceId);
    return service && (!ready || index.backendsOf(serviceId).length === 1 || index.isSingle(service))
      ? service
      : undefined;
  };
  return { answers: { get: answer }, owners: { get: owner }, selfServed: { get: selfServed } };
}

/** Returns the name of the Compose container that connects from an address. A forward lookup of that name gives the same address. */
export function composeContainerAt(index: NetworkIndex, address: string): string | undefined {
  const endpoint = index.endpointAt(address);
  const service = index.servicesByAddress.get(address)[0] ?? index.services.get(endpoint?.serviceId ?? '');
  if (service?.compose === undefined) return undefined;
  if (!index.isSingle(service)) return endpoint?.names.find((name) => name.startsWith(`${service.stack}-`));
  const family = familyOf(address);
  return [address, ''].includes(addressOf(service, family)) ? service.compose.containerName : undefined;
}

/** The address that a service's name resolves to: its static address, or else its virtual IP. It is empty in `dnsrr` mode. */
const addressOf = (service: NetworkService, family: Family): string =>
  service.mode === 'DNSRR' ? '' : staticAddressOf(service, family) || service[family];

function clusterAnswer(index: NetworkIndex, name: string, stack: string | undefined): Answer | undefined {
  const isListed = (service: NetworkService | undefined): boolean => stack === undefined || service?.stack === stack;
  const servicesNamed = (wanted: string): NetworkService[] => index.servicesByName.get(wanted).filter(isListed);
  const services = servicesNamed(name);
  const byTasks = name.startsWith('tasks.') ? servicesNamed(name.slice('tasks.'.length)) : [];
  // Find the tasks with this name, except those whose service also has the name. A service with one container answers for that container's
  // name.
  const named = index.byName
    .get(name)
    .filter(({ serviceId }) => isListed(index.services.get(serviceId)) && !services.some(({ id }) => id === serviceId));
  const ready = named.filter((endpoint) => endpoint.ready);
  const starting = named.filter((endpoint) => endpoint.starting === true);
  const holders = [
    ...services.map((service) => ({ ipv4: addressOf(service, 'ipv4'), ipv6: addressOf(service, 'ipv6') })),
    ...[...services.filter(({ ipv4, ipv6 }) => ipv4 + ipv6 === ''), ...byTasks].flatMap(({ id }) =>
      index.preferred(index.backendsOf(id)),
    ),
    // Prefer ready tasks, then starting tasks, because two tasks share the names of one slot during an update.
    ...([ready, starting].find(({ length }) => length > 0) ?? named),
    // Resolve a task's alias directly only if the task has no service here, because a service answers for its tasks' aliases.
    ...index.preferred(
      index.readyByAlias.get(name).filter(({ serviceId }) => stack === undefined && !index.services.has(serviceId)),
    ),
  ];
  if (services.length + byTasks.length + holders.length === 0) return undefined;
  const addresses = (family: Family): string[] => [...new Set(holders.map((holder) => holder[family]))].filter(Boolean);
  return { ipv4: addresses('ipv4'), ipv6: addresses('ipv6') };
}
