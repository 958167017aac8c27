import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { isEqual } from '../../proto/model/index.ts';
import { virtualServices, type VirtualService } from './balancer/balancer-plan.ts';
import { canonical, families, isAddress, type Family } from './ip.ts';
import { MultiIndex } from './multi-index.ts';
import { preferReachable } from './paths/dead-links.ts';

/** An address that a container has added to its interface. */
export interface AddedAddress {
  readonly address: string;
  readonly endpointId: string;
}

const addressesOf = ({ ipv4, ipv6 }: Readonly<Record<Family, string>>): string[] => [ipv4, ipv6];
const lowerCase = (names: readonly string[]): string[] => names.map((name) => name.toLowerCase());
const rankOf = ({ ready, starting, nodeId, id }: NetworkEndpoint): string =>
  [ready, starting === true, nodeId !== '', id].join();

/**
 * Returns a Compose service's static address, or empty if it has none. A static address outlasts updates, so the service is known by it
 * instead of by its virtual IP.
 */
export const staticAddressOf = ({ compose }: NetworkService, family: Family): string =>
  compose?.[family === 'ipv4' ? 'staticIpv4' : 'staticIpv6'] ?? '';

const readyAddressIndex = (family: Family): MultiIndex<NetworkEndpoint, string> =>
  new MultiIndex(
    (endpoint) => (endpoint.ready && endpoint[family] !== '' ? [endpoint.serviceId] : []),
    (endpoint) => endpoint[family],
  );

/** PURE. The endpoints and services of one cluster network, indexed so that a change touches only what it concerns. */
export class NetworkIndex {
  readonly endpoints = new Map<string, NetworkEndpoint>();
  readonly services = new Map<string, NetworkService>();
  readonly byNode = new MultiIndex<NetworkEndpoint>(({ nodeId }) => [nodeId]);
  readonly byName = new MultiIndex<NetworkEndpoint>(({ names }) => lowerCase(names));
  readonly readyByAlias = new MultiIndex<NetworkEndpoint>(({ aliases, ready }) => (ready ? lowerCase(aliases) : []));
  readonly servicesByName = new MultiIndex<NetworkService>(({ name, aliases }) => lowerCase([name, ...aliases]));
  readonly servicesByAddress = new MultiIndex<NetworkService>(addressesOf);
  readonly servicesByStaticAddress = new MultiIndex<NetworkService>((service) =>
    families
      .map((family) => staticAddressOf(service, family))
      .filter(isAddress)
      .map(canonical),
  );
  readonly #byAddress = new MultiIndex<NetworkEndpoint>(addressesOf);
  readonly #byService = new MultiIndex<NetworkEndpoint>(({ serviceId }) => [serviceId]);
  readonly #ready = new MultiIndex<NetworkEndpoint>(({ ready, serviceId }) => (ready ? [serviceId] : []));
  readonly #starting = new MultiIndex<NetworkEndpoint>(({ starting, serviceId }) =>
    starting === true ? [serviceId] : [],
  );
  /**
   * The addresses of ready endpoints, by service ID. Copying such a list is far cheaper than collecting it from a large service's
   * endpoints.
   */
  readonly #readyAddresses = { ipv4: readyAddressIndex('ipv4'), ipv6: readyAddressIndex('ipv6') };
  /** The addresses that containers have added to their interfaces, each with the ID of the endpoint that gets its traffic. */
  readonly #added = new Map<string, AddedAddress>();
  readonly addedByEndpoint = new MultiIndex<AddedAddress>(({ endpointId }) => [endpointId]);
  readonly #idsWithPolicy = new Set<string>();
  readonly #balances = new Map<string, VirtualService>();
  #balanceList: readonly VirtualService[] = [];
  readonly #staleServiceIds = new Set<string>();
  readonly #networkId: string;
  #unreachableNodeIds: ReadonlySet<string> = new Set();
  /**
   * The last endpoint of each IP address. An entry stays while the address is free, because containers' neighbour caches and flow counters
   * keep it too.
   */
  readonly lastEndpoints = new Map<string, NetworkEndpoint>();
  /** The addresses that the last `apply` gave another MAC address. */
  movedAddresses = new Set<string>();
  /** The addresses of the endpoints that the last `apply` added, changed or removed. */
  changedAddresses = new Set<string>();
  /** An object that is replaced after every change, so that caches can use it as a key. */
  revision = { index: this as NetworkIndex, version: 0 };

  constructor(networkId: string, ...states: readonly NetworkState[]) {
    this.#networkId = networkId;
    for (const state of states) this.apply(state);
  }

  /** Updates the index from a complete or an incremental network state. */
  apply(state: NetworkState): void {
    const { incremental, endpoints, services, version } = state;
    this.movedAddresses = new Set();
    this.changedAddresses = new Set();
    for (const id of incremental ? state.removedEndpointIds : missing(this.endpoints, endpoints)) this.#setEndpoint(id);
    for (const id of incremental ? state.removedServiceIds : missing(this.services, services)) this.#setService(id);
    for (const endpoint of endpoints) this.#setEndpoint(endpoint.id, endpoint);
    for (const service of services) this.#setService(service.id, service);
    this.revision = { index: this, version };
  }

  /** The IDs of the endpoints that an incremental state is about to change, and of those that share an address with them. */
  affectedBy({ endpoints, removedEndpointIds }: NetworkState): string[] {
    const ids = [...removedEndpointIds, ...endpoints.map(({ id }) => id)];
    const sharing = [...this.select(ids), ...endpoints]
      .flatMap(addressesOf)
      .flatMap((address) => this.#byAddress.get(address));
    return [...new Set([...ids, ...sharing.map(({ id }) => id)])];
  }

  select(ids: readonly string[]): NetworkEndpoint[] {
    return ids.flatMap((id) => this.endpoints.get(id) ?? []);
  }

  /** Finds the endpoint that has an address. If a task and its replacement share a static address, the running task is returned. */
  endpointAt(address: string): NetworkEndpoint | undefined {
    return this.#byAddress.get(address).toSorted((one, other) => (rankOf(one) > rankOf(other) ? -1 : 1))[0];
  }

  /** Finds the endpoint that gets an address's traffic. One to which it is allocated comes before one that has added it. */
  holderOf(address: string): NetworkEndpoint | undefined {
    return this.endpointAt(address) ?? this.endpoints.get(this.#added.get(address)?.endpointId ?? '');
  }

  /** Sets or clears the endpoint that gets the traffic for an added address. Returns whether that is a change. */
  setAdded(address: string, endpointId: string | undefined): boolean {
    const before = this.#added.get(address);
    if (before?.endpointId === endpointId) return false;
    const after = endpointId === undefined ? undefined : { address, endpointId };
    store(this.#added, address, after);
    this.addedByEndpoint.replace(before, after);
    return true;
  }

  /** The endpoints that get a service's traffic: the ready ones, or while there are none, those whose health check is starting. */
  backendsOf(serviceId: string): readonly NetworkEndpoint[] {
    return (this.#ready.has(serviceId) ? this.#ready : this.#starting).get(serviceId);
  }

  /** Sets the nodes that are behind a dead link. Returns whether that has changed for any endpoint. */
  setUnreachable(nodeIds: readonly string[]): boolean {
    const before = this.#unreachableNodeIds;
    this.#unreachableNodeIds = new Set(nodeIds);
    const changed = [...before.symmetricDifference(this.#unreachableNodeIds)].flatMap((id) => this.byNode.get(id));
    for (const { serviceId } of changed) this.#staleServiceIds.add(serviceId);
    if (changed.length > 0) this.revision = { ...this.revision };
    return changed.length > 0;
  }

  isReachable({ nodeId }: NetworkEndpoint): boolean {
    return !this.#unreachableNodeIds.has(nodeId);
  }

  /** A service's endpoints behind a dead link, whether or not they are ready. */
  unreachableOf(serviceId: string): NetworkEndpoint[] {
    return this.#byService.get(serviceId).filter((endpoint) => !this.isReachable(endpoint));
  }

  /** Of endpoints that can stand in for each other, those that get new connections. */
  preferred(endpoints: readonly NetworkEndpoint[]): readonly NetworkEndpoint[] {
    return this.#unreachableNodeIds.size === 0 ? endpoints : preferReachable(endpoints, (one) => this.isReachable(one));
  }

  hasPolicies(): boolean {
    return this.#idsWithPolicy.size > 0;
  }

  enforcesPolicies(): boolean {
    return this.#idsWithPolicy.values().some((id) => this.endpoints.get(id)?.policy?.audit === false);
  }

  /** Whether the service is a Compose service with a single container. Such a service still has two tasks during an update. */
  isSingle({ id, compose }: NetworkService): boolean {
    if (compose === undefined || compose.containerName === '') return false;
    return !compose.global || this.#byService.get(id).every(({ nodeId }, _, [first]) => nodeId === first?.nodeId);
  }

  /** Returns the network's virtual IPs with their backends. Unchanged services keep their objects and their order. */
  balances(): readonly VirtualService[] {
    if (this.#staleServiceIds.size === 0) return this.#balanceList;
    for (const id of this.#staleServiceIds) {
      const service = this.services.get(id);
      const current =
        service === undefined
          ? []
          : virtualServices(
              this.#networkId,
              service,
              (family) => this.#backendAddresses(id, family),
              (family) => this.#sourceAddresses(service, family),
            ).map((balance) => this.#withPreferred(id, balance));
      for (const family of families)
        store(
          this.#balances,
          `${family} ${id}`,
          current.find((each) => each.family === family),
        );
    }
    this.#staleServiceIds.clear();
    return (this.#balanceList = [...this.#balances.values()]);
  }

  toState(): NetworkState {
    return {
      networkId: this.#networkId,
      version: this.revision.version,
      endpoints: [...this.endpoints.values()],
      services: [...this.services.values()],
      incremental: false,
      baseVersion: 0,
      removedEndpointIds: [],
      removedServiceIds: [],
    };
  }

  #withPreferred(serviceId: string, balance: VirtualService): VirtualService {
    const all = this.backendsOf(serviceId);
    const preferred = this.preferred(all);
    if (preferred === all) return balance;
    const backends = preferred.flatMap((endpoint) => endpoint[balance.family] || []).toSorted();
    return { ...balance, preferred: { ...balance, backends } };
  }

  #backendAddresses(serviceId: string, family: Family): string[] {
    if (this.#ready.has(serviceId)) return this.#readyAddresses[family].get(serviceId).slice();
    return this.#starting.get(serviceId).flatMap((endpoint) => endpoint[family] || []);
  }

  /**
   * The task addresses whose connections appear to come from the service's virtual IP. Tasks that are not ready are included, because they
   * also connect to other services.
   */
  #sourceAddresses(service: NetworkService, family: Family): string[] {
    if (!this.isSingle(service) || staticAddressOf(service, family) !== '') return [];
    return this.#byService.get(service.id).flatMap((endpoint) => endpoint[family] || []);
  }

  #setEndpoint(id: string, after?: NetworkEndpoint): void {
    const before = this.endpoints.get(id);
    if (isEqual(before, after)) return;
    store(this.endpoints, id, after);
    for (const address of [before, after].flatMap((one) => (one ? addressesOf(one) : [])))
      if (address !== '') this.changedAddresses.add(address);
    if (after?.policy === undefined) this.#idsWithPolicy.delete(id);
    else this.#idsWithPolicy.add(id);
    for (const index of [
      this.byNode,
      this.byName,
      this.readyByAlias,
      this.#byAddress,
      this.#byService,
      this.#ready,
      this.#starting,
    ])
      index.replace(before, after);
    for (const family of families) this.#readyAddresses[family].replace(before, after);
    for (const endpoint of [before, after]) if (endpoint !== undefined) this.#staleServiceIds.add(endpoint.serviceId);
    if (after === undefined) return;
    for (const address of addressesOf(after).filter(Boolean)) {
      if ((this.lastEndpoints.get(address) ?? after).mac !== after.mac) this.movedAddresses.add(address);
      this.lastEndpoints.set(address, after);
    }
  }

  #setService(id: string, after?: NetworkService): void {
    const before = this.services.get(id);
    if (isEqual(before, after)) return;
    store(this.services, id, after);
    for (const index of [this.servicesByName, this.servicesByAddress, this.servicesByStaticAddress])
      index.replace(before, after);
    this.#staleServiceIds.add(id);
  }
}

function store<T>(map: Map<string, T>, key: string, value: T | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}

function missing(known: ReadonlyMap<string, unknown>, present: readonly { readonly id: string }[]): Set<string> {
  return new Set(known.keys()).difference(new Set(present.map(({ id }) => id)));
}
