import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import type { ConntrackEntry } from '../../host/index.ts';
import { canonical, families, type Family } from '../ip.ts';
import { memoize } from '../../../proto/base/memoize.ts';
import type { NameServerHandle } from '../types.ts';

/**
 * PURE. Load balancing without IPVS: an nftables table in each container applies DNAT to new connections to a virtual IP. Only the
 * rules of changed services are rewritten.
 *
 * The same table applies SNAT to connections that arrive from a Compose service with one task, so that they come from its virtual IP.
 * Doing that in the receiver keeps real addresses on the wire: replies need no route to the virtual IP, and during an update the old
 * and the new task can both use it.
 */

/** A virtual IP and its backends, all of the same address family. */
export interface VirtualService {
  /** The name of the service's nftables chain, which is unique per service, network and address family. */
  readonly key: string;
  readonly family: Family;
  readonly address: string;
  readonly backends: readonly string[];
  /** The tasks whose connections appear to come from `address`. */
  readonly sources: readonly string[];
  /** The same service without the backends behind a dead link. They get no new connections, but are not retired, and keep the old ones. */
  readonly preferred?: VirtualService;
}

/** The services as the rules have them, which decide only where new connections go. */
export const asInRules: (services: readonly VirtualService[]) => readonly VirtualService[] = memoize((services) =>
  services.map((service) => service.preferred ?? service),
);

export type BalancerStep =
  /** Creates the table from scratch. This step is used when the table is missing or its content is unknown. */
  | { readonly do: 'begin'; readonly nameServer: NameServerHandle }
  | { readonly do: 'add' | 'refill' | 'remove'; readonly balance: VirtualService }
  /** Changes the SNAT map from task addresses to virtual IPs. The map and its chain exist only while the map has entries. */
  | {
      readonly do: 'translate';
      readonly family: Family;
      readonly removed: readonly string[];
      readonly added: readonly (readonly [task: string, virtual: string])[];
      readonly isFirst: boolean;
      readonly isLast: boolean;
    }
  /** Changes single slots of a large service's map. */
  | {
      readonly do: 'patch';
      readonly balance: VirtualService;
      readonly cleared: readonly number[];
      readonly filled: readonly number[];
      /** Whether the service's `slotRange` has changed, so that its rules must be rewritten. */
      readonly isResized: boolean;
    };

type FlowTest = (entry: ConntrackEntry) => boolean;

interface BalancerChange {
  readonly steps: readonly BalancerStep[];
  /** Selects the UDP flows that the change has made stale. Undefined if there can be none. */
  readonly isStale: FlowTest | undefined;
}

const roundRobinBackendsMax = 64;

/**
 * Whether a service has too many backends for round robin, whose rule is rewritten with all backends on each change. Such a large service
 * instead picks a random backend from a map, in which only the changed entries are rewritten.
 */
export const isLarge = ({ backends }: Pick<VirtualService, 'backends'>): boolean =>
  backends.length > roundRobinBackendsMax;

/**
 * The number of map slots from which a large service's rules pick at random, retrying after an empty slot. It is a power of two so that the
 * rules rarely change, because the kernel checks the whole map for each new rule.
 */
export const slotRange = ({ backends }: VirtualService): number => 2 ** Math.ceil(Math.log2(backends.length));

export function virtualServices(
  networkId: string,
  service: NetworkService,
  backendsOf: (family: Family) => string[],
  sourcesOf: (family: Family) => string[],
): VirtualService[] {
  const key = `s_${service.id}_${networkId}`.replace(/[^A-Za-z0-9_]/g, '_');
  return families.flatMap((family) => {
    const address = service[family];
    if (address === '') return [];
    const backends = backendsOf(family);
    return [
      {
        key,
        family,
        address,
        backends: isLarge({ backends }) ? backends : backends.sort(),
        sources: sourcesOf(family),
      },
    ];
  });
}

/**
 * Returns `items` without those that `other` has at the same distance from its start or its end. This is a cheap way to skip unchanged
 * items without hashing.
 */
function unshared<T>(items: readonly T[], other: readonly T[]): T[] {
  const shift = other.length - items.length;
  return items.filter((item, at) => item !== other[at] && item !== other[at + shift]);
}

/**
 * Finds the slots in which two backend lists differ. The result is cached, because all containers on a network compare the same two lists.
 */
const differingSlots = memoize((before: readonly string[]) =>
  memoize((after: readonly string[]) => {
    const slots: number[] = [];
    const count = Math.max(before.length, after.length);
    for (let slot = 0; slot < count; slot++) if (before[slot] !== after[slot]) slots.push(slot);
    return {
      cleared: slots.filter((slot) => slot < before.length),
      filled: slots.filter((slot) => slot < after.length),
    };
  }),
);

const idOf = (balance: VirtualService): string =>
  `${balance.family} ${balance.key} ${balance.address} ${isLarge(balance)}`;

/** The steps from one list of services to the next. `before` is undefined if the table's content is unknown. */
export function planBalancer(
  nameServer: NameServerHandle,
  before: readonly VirtualService[] | undefined,
  after: readonly VirtualService[],
): readonly BalancerStep[] {
  return before === undefined
    ? [{ do: 'begin', nameServer }, ...stepsBetween([], asInRules(after))]
    : changeOf(before)(after).steps;
}

/** What a change of the services requires. The result is cached, because all containers on the same networks make the same change. */
export const changeOf: (before: readonly VirtualService[]) => (after: readonly VirtualService[]) => BalancerChange =
  memoize((before) =>
    memoize((after) => ({
      steps: stepsBetween(asInRules(before), asInRules(after)),
      isStale: staleAfter(before, after),
    })),
  );

function staleAfter(before: readonly VirtualService[], after: readonly VirtualService[]): FlowTest | undefined {
  const find = (list: typeof retiredBackends): Set<string> => new Set(list(before, after).map(canonical));
  const [backends, sources, resumed] = [find(retiredBackends), find(retiredSources), find(resumedAddresses)];
  if (backends.size + sources.size + resumed.size === 0) return undefined;
  return ({ replySource, replyDestination, sourcePort, replyDestinationPort }) =>
    backends.has(replySource) ||
    sources.has(replyDestination) ||
    resumed.has(replySource) ||
    // SNAT gives a task's flow another port if a flow to its idle virtual IP has the same two ports.
    (resumed.has(replyDestination) && sourcePort !== replyDestinationPort);
}

/** Selects the UDP flows to a virtual IP that lead to none of its backends. Use it if the earlier services are unknown. */
export const staleAmong: (services: readonly VirtualService[]) => FlowTest = memoize((services) => {
  const backendsAt = new Map(
    services.map(({ address, backends }) => [canonical(address), new Set(backends.map(canonical))]),
  );
  return ({ destination, replySource }) => backendsAt.get(destination)?.has(replySource) === false;
});

/** The virtual IPs that have got their first backend. UDP flows that began without one have no DNAT, and would never get it. */
function resumedAddresses(before: readonly VirtualService[], after: readonly VirtualService[]): string[] {
  const served = (services: readonly VirtualService[]): Set<string> =>
    new Set(services.filter(({ backends }) => backends.length > 0).map(({ address }) => address));
  return [...served(unshared(after, before)).difference(served(unshared(before, after)))];
}

function stepsBetween(before: readonly VirtualService[], after: readonly VirtualService[]): BalancerStep[] {
  const [previous, next] = [unshared(before, after), unshared(after, before)];
  const known = new Map(previous.map((balance) => [idOf(balance), balance]));
  const wanted = new Set(next.map(idOf));
  const gone = previous.filter((balance) => !wanted.has(idOf(balance)));
  return [
    ...gone.map((balance): BalancerStep => ({ do: 'remove', balance })),
    ...next.flatMap((balance): BalancerStep[] => {
      const old = known.get(idOf(balance));
      if (old === undefined) return [{ do: 'add', balance }];
      const { cleared, filled } = differingSlots(old.backends)(balance.backends);
      if (cleared.length + filled.length === 0) return [];
      if (!isLarge(balance)) return [{ do: 'refill', balance }];
      return [{ do: 'patch', balance, cleared, filled, isResized: slotRange(old) !== slotRange(balance) }];
    }),
    ...families.flatMap((family): BalancerStep[] => {
      const [old, current] = [translations(previous, family), translations(next, family)];
      const removed = [...old].flatMap(([task, virtual]) => (current.get(task) === virtual ? [] : [task]));
      const added = [...current].filter(([task, virtual]) => old.get(task) !== virtual);
      if (removed.length + added.length === 0) return [];
      const isUsed = (balance: VirtualService): boolean => balance.family === family && balance.sources.length > 0;
      return [
        {
          do: 'translate',
          family,
          removed,
          added,
          isFirst: !before.some(isUsed),
          isLast: !after.some(isUsed),
        },
      ];
    }),
  ];
}

/** Maps each task address to the virtual IP that its connections appear to come from. */
export function translations(services: readonly VirtualService[], family?: Family): Map<string, string> {
  const chosen = services.filter(
    (balance) => balance.sources.length > 0 && balance.family === (family ?? balance.family),
  );
  return new Map(chosen.flatMap(({ address, sources }) => sources.map((source) => [source, address] as const)));
}

/**
 * Returns the virtual IPs that have lost a task whose connections were translated (SNAT) to come from them. Their conntrack entries must be
 * deleted, or UDP packets to such a virtual IP would keep following the lost task's flows.
 */
function retiredSources(before: readonly VirtualService[], after: readonly VirtualService[]): string[] {
  const successors = new Map(unshared(after, before).map((balance) => [balance.address, balance]));
  const hasLost = ({ address, sources, backends }: VirtualService): boolean => {
    const next = successors.get(address);
    return sources.some(
      (task) => next?.sources.includes(task) !== true || (backends.includes(task) && !next.backends.includes(task)),
    );
  };
  return unshared(before, after)
    .filter(hasLost)
    .map(({ address }) => address);
}

/** The backends that were removed. Their conntrack entries must be deleted. */
export function retiredBackends(before: readonly VirtualService[], after: readonly VirtualService[]): string[] {
  const successors = new Map(unshared(after, before).map((balance) => [balance.address, balance.backends]));
  return unshared(before, after).flatMap(({ address, backends }) => {
    const next = successors.get(address) ?? [];
    const { cleared, filled } = differingSlots(backends)(next);
    const moved = new Set(filled.map((slot) => next[slot]));
    return cleared.flatMap((slot) => backends[slot] ?? []).filter((backend) => !moved.has(backend));
  });
}
