import { memoize } from '../../../proto/base/memoize.ts';
import type { NetworkModel } from '../model.ts';
import { endpointsOf } from '../records.ts';
import { clusterNames, composeContainerAt, localNames, resolveName, type Answer, type NameTable } from './names.ts';
import type { NetworkIndex } from '../network-index.ts';
import { withoutPrefixLength, type EndpointRecord } from '../records.ts';
import type { NameSource } from '../types.ts';

interface NameModel extends Pick<NetworkModel, 'sandboxes' | 'states' | 'revision'> {
  readonly usedServices: Pick<NetworkModel['usedServices'], 'note'>;
}

/**
 * Answers containers' DNS lookups from the state that the kernel is programmed with, so that a name never resolves to an unreachable
 * address.
 */
export class NameTables {
  readonly #model: NameModel;
  readonly #clusterTable = memoize(({ index }: NetworkIndex['revision']) => clusterNames(index));
  readonly #stackTables = memoize<NetworkIndex['revision'], Map<string, NameTable>>(() => new Map());
  readonly #local = new Map<string, NameTable>();
  #localRevision: number | undefined;

  constructor(model: NameModel) {
    this.#model = model;
  }

  /**
   * Returns the DNS names on all of a container's networks, searched in the order of attachment. `web.shop_default` means `web` on the
   * network `shop_default`. For a Compose task, a name in its own stack hides the same name elsewhere, even while it has no address.
   */
  sourceFor(containerId: string): NameSource {
    const endpoints = () => this.#model.sandboxes.get(containerId)?.endpoints ?? [];
    const linked = (name: string): string | undefined =>
      endpoints()
        .flatMap(({ attachment }) => Object.entries(attachment.links ?? {}))
        .find(([alias]) => alias.toLowerCase() === name.toLowerCase())?.[1];
    return {
      lookup: (name) => {
        const answer = this.#answer((linked(name) ?? name).toLowerCase(), endpoints());
        const address = answer?.ipv4[0] ?? answer?.ipv6[0];
        if (address !== undefined) this.#noteUse(containerId, endpoints(), address);
        return answer;
      },
      reverse: (address) =>
        endpoints().flatMap(({ endpoint: { networkId, networkName } }) => {
          const state = this.#model.states.get(networkId);
          const container = state && composeContainerAt(state, address);
          if (container !== undefined) return [`${container}.${networkName}`];
          return this.#tablesOf(networkId).flatMap((table) => table.owners.get(address) ?? []);
        })[0],
    };
  }

  #answer(wanted: string, endpoints: readonly EndpointRecord[]): Answer | undefined {
    const stack = this.#composeStackOf(endpoints);
    if (stack === undefined) return lookUp(wanted, endpoints, (id) => this.#tablesOf(id));
    // Search the networks in name order, so that two services which share several networks choose the same network. Otherwise a service
    // would not connect from the address that its name resolves to.
    const inOrder = endpoints.toSorted((a, b) => a.endpoint.networkName.localeCompare(b.endpoint.networkName, 'en'));
    return (
      lookUp(wanted, inOrder, (id) => this.#stackTablesOf(id, stack)) ??
      lookUp(wanted, inOrder, (id) => this.#tablesOf(id))
    );
  }

  /** Records that the container uses the service which has `address`. */
  #noteUse(containerId: string, endpoints: readonly EndpointRecord[], address: string): void {
    for (const { networkId } of endpoints.map(({ endpoint }) => endpoint)) {
      const state = this.#model.states.get(networkId);
      const serviceId = state?.servicesByAddress.get(address)[0]?.id ?? state?.endpointAt(address)?.serviceId ?? '';
      if (serviceId !== '') this.#model.usedServices.note(containerId, { networkId, serviceId });
    }
  }

  /**
   * Returns the container's stack if the container is a task that uses Compose name resolution, and otherwise undefined. A service can
   * change that setting without replacing its tasks.
   */
  #composeStackOf(endpoints: readonly EndpointRecord[]): string | undefined {
    const [service] = endpoints.flatMap(({ endpoint: { networkId, endpointId } }) => {
      const state = this.#model.states.get(networkId);
      return state?.services.get(state.endpoints.get(endpointId)?.serviceId ?? '') ?? [];
    });
    // Use the stack of the attachment if no service is found, because the network is node-local or its state does not list the task yet.
    if (service === undefined) return endpoints[0]?.attachment.stack;
    return service.compose && service.stack;
  }

  #stackTablesOf(networkId: string, stack: string): NameTable[] {
    const state = this.#model.states.get(networkId);
    if (state === undefined) return [this.#localTable(networkId, stack)];
    const tables = this.#stackTables(state.revision);
    const table = tables.get(stack) ?? clusterNames(state, stack);
    tables.set(stack, table);
    return [table, this.#localTable(networkId, stack)];
  }

  #tablesOf(networkId: string): NameTable[] {
    const state = this.#model.states.get(networkId);
    const local = this.#localTable(networkId);
    return state === undefined ? [local] : [this.#clusterTable(state.revision), local];
  }

  #localTable(networkId: string, stack?: string): NameTable {
    const { revision, sandboxes } = this.#model;
    const key = `${networkId} ${stack ?? ''}`;
    // Drop all outdated tables, because those of a removed network are never asked for again.
    if (revision !== this.#localRevision) this.#local.clear();
    this.#localRevision = revision;
    const known = this.#local.get(key);
    if (known !== undefined) return known;
    const endpoints = endpointsOf(networkId, [...sandboxes.values()]);
    const table = localNames(endpoints.filter(({ attachment }) => stack === undefined || attachment.stack === stack));
    this.#local.set(key, table);
    return table;
  }
}

/**
 * Looks a name up on each network, and returns the first answer that has an address. The answer is empty if the name exists without
 * addresses, and undefined if it does not exist.
 */
function lookUp(
  wanted: string,
  endpoints: readonly EndpointRecord[],
  tablesOf: (networkId: string) => NameTable[],
): Answer | undefined {
  const answers = endpoints.flatMap(({ endpoint: { networkId, networkName, ipv4, ipv6 } }) => {
    const own = { ipv4: withoutPrefixLength(ipv4), ipv6: withoutPrefixLength(ipv6) };
    const end = `.${networkName.toLowerCase()}`;
    const short = wanted.endsWith(end) ? wanted.slice(0, -end.length) : wanted;
    return tablesOf(networkId).flatMap(
      (table) => resolveName(table, wanted, own) ?? resolveName(table, short, own) ?? [],
    );
  });
  return answers.find(({ ipv4, ipv6 }) => ipv4.length + ipv6.length > 0) ?? answers[0];
}
