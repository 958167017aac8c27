import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { families } from './ip.ts';
import type { Family } from './ip.ts';
import { backendsByService } from './names.ts';
import type { NameServerHandle } from './types.ts';

/**
 * PURE. Balancing over a service's tasks without IPVS: in each container's own namespace an nftables table rewrites the destination of
 * new connections to a virtual address. Only rules of services that changed are sent again.
 */

/** A virtual address and the ready tasks behind it, all of one family. */
export interface VirtualService {
  /** Chain name: unique per service, network and family. */
  readonly key: string;
  readonly family: Family;
  readonly address: string;
  readonly backends: readonly string[];
}

export type BalancerStep =
  /** Everything anew, for a namespace that has no rules or unknown ones. */
  | { readonly do: 'begin'; readonly nameServer: NameServerHandle }
  | { readonly do: 'add' | 'refill' | 'remove'; readonly balance: VirtualService };

export function balancesOf(state: NetworkState): VirtualService[] {
  const readyOf = backendsByService(state);
  return state.services.flatMap((service) => {
    const ready = readyOf.get(service.id) ?? [];
    return families.flatMap((family) => {
      const address = service[family];
      if (address === '') return [];
      const backends = ready.map((endpoint) => endpoint[family]).filter((each) => each !== '');
      const key = `s_${service.id}_${state.networkId}`.replace(/[^A-Za-z0-9_]/g, '_');
      return [{ key, family, address, backends: backends.sort() }];
    });
  });
}

/** From one set of balances to the next; `before` is undefined when nobody knows what is there. None when they agree. */
export function planBalancer(
  nameServer: NameServerHandle,
  before: readonly VirtualService[] | undefined,
  after: readonly VirtualService[],
): BalancerStep[] {
  const idOf = (balance: VirtualService): string => `${balance.family} ${balance.key} ${balance.address}`;
  const known = new Map(before?.map((balance) => [idOf(balance), balance]));
  const wanted = new Set(after.map(idOf));
  const gone = (before ?? []).filter((balance) => !wanted.has(idOf(balance)));
  return [
    ...(before === undefined ? [{ do: 'begin', nameServer } as const] : []),
    ...gone.map((balance): BalancerStep => ({ do: 'remove', balance })),
    ...after.flatMap((balance): BalancerStep[] => {
      const old = known.get(idOf(balance));
      if (old === undefined) return [{ do: 'add', balance }];
      return old.backends.join() === balance.backends.join() ? [] : [{ do: 'refill', balance }];
    }),
  ];
}

/** Tasks that were behind a virtual address and are behind none now: connections to them must be forgotten. */
export function retiredBackends(before: readonly VirtualService[], after: readonly VirtualService[]): string[] {
  const left = new Set(after.flatMap((balance) => balance.backends));
  return [...new Set(before.flatMap((balance) => balance.backends))].filter((address) => !left.has(address));
}
