import { endpointsOf } from './host-plan.ts';
import { memoize } from './memoize.ts';
import type { NetworkModel } from './model.ts';
import { clusterNames, localNames, resolveName, type NameTable } from './names.ts';
import type { NetworkIndex } from './network-index.ts';
import { withoutPrefixLength } from './records.ts';
import type { NameSource } from './types.ts';

/** Answers from the state that the kernel is programmed with, so a name never resolves to an unreachable address. */
export class NameTables {
  readonly #model: NetworkModel;
  readonly #clusterTable = memoize(({ index }: NetworkIndex['revision']) => clusterNames(index));
  readonly #local = new Map<string, { readonly revision: number; readonly table: NameTable }>();

  constructor(model: NetworkModel) {
    this.#model = model;
  }

  /** The names on all of a container's networks, in the order of attachment. `web.shop_default` is `web` on `shop_default`. */
  sourceFor(containerId: string): NameSource {
    const endpoints = () => this.#model.sandboxes.get(containerId)?.endpoints ?? [];
    const linked = (name: string): string | undefined =>
      endpoints()
        .flatMap(({ attachment }) => Object.entries(attachment.links ?? {}))
        .find(([alias]) => alias.toLowerCase() === name.toLowerCase())?.[1];
    return {
      lookup: (name) => {
        const wanted = (linked(name) ?? name).toLowerCase();
        const answers = endpoints().flatMap(({ endpoint: { networkId, networkName, ipv4, ipv6 } }) => {
          const own = { ipv4: withoutPrefixLength(ipv4), ipv6: withoutPrefixLength(ipv6) };
          const end = `.${networkName.toLowerCase()}`;
          const short = wanted.endsWith(end) ? wanted.slice(0, -end.length) : wanted;
          return this.#tablesOf(networkId).flatMap(
            (table) => resolveName(table, wanted, own) ?? resolveName(table, short, own) ?? [],
          );
        });
        return answers.find(({ ipv4, ipv6 }) => ipv4.length + ipv6.length > 0) ?? answers[0];
      },
      reverse: (address) =>
        endpoints().flatMap(({ endpoint }) =>
          this.#tablesOf(endpoint.networkId).flatMap((table) => table.owners.get(address) ?? []),
        )[0],
    };
  }

  #tablesOf(networkId: string): NameTable[] {
    const state = this.#model.states.get(networkId);
    const local = this.#localTable(networkId);
    return state === undefined ? [local] : [this.#clusterTable(state.revision), local];
  }

  #localTable(networkId: string): NameTable {
    const { revision, sandboxes } = this.#model;
    const known = this.#local.get(networkId);
    if (known?.revision === revision) return known.table;
    const table = localNames(endpointsOf(networkId, [...sandboxes.values()]));
    this.#local.set(networkId, { revision, table });
    return table;
  }
}
