import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { isEqual, type Endpoint, type Service, type Task } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { isServing, isStarting } from './readiness.ts';

const stackLabel = 'com.docker.stack.namespace';
const shortIdLength = 12;

interface Entry {
  version: number;
  readonly endpoints: Map<string, NetworkEndpoint>;
  readonly services: Map<string, NetworkService>;
  /** What changed since `version`. */
  readonly dirty: { readonly endpoints: Set<string>; readonly services: Set<string> };
}

/**
 * What every host must know of each network, kept by looking again at single endpoints and services. Versions are the store's, so they
 * grow across leaders: a new one begins with the version of its first view, which is above all that were given out before.
 */
export class NetworkStateCache {
  readonly #networks = new Map<string, Entry>();
  /** Where an endpoint or service stands now, to take it out when its object is gone. */
  readonly #places = new Map<string, Set<string>>();

  static of(view: View): NetworkStateCache {
    const cache = new NetworkStateCache();
    for (const network of view.list('NETWORK')) cache.addNetwork(network.id, view.version);
    for (const service of view.list('SERVICE')) cache.lookAtService(service.id, view);
    for (const endpoint of view.list('ENDPOINT')) cache.lookAtEndpoint(endpoint.id, view);
    for (const entry of cache.#networks.values()) {
      entry.version = view.version;
      entry.dirty.endpoints.clear();
      entry.dirty.services.clear();
    }
    return cache;
  }

  /** Undefined for networks that do not exist. */
  state(networkId: string): NetworkState | undefined {
    const entry = this.#networks.get(networkId);
    if (entry === undefined) return undefined;
    const lists = { endpoints: [...entry.endpoints.values()], services: [...entry.services.values()] };
    return { ...emptyState, ...lists, networkId, version: entry.version };
  }

  versionOf(networkId: string): number {
    return this.#networks.get(networkId)?.version ?? 0;
  }

  lookAtEndpoint(id: string, view: View): void {
    const endpoint = view.get('ENDPOINT', id);
    const isKnown = endpoint !== undefined && !endpoint.released && endpoint.nodeId !== '';
    const described = isKnown ? { [endpoint.networkId]: describeEndpoint(endpoint, view) } : {};
    this.#put('endpoints', id, described);
  }

  lookAtService(id: string, view: View): void {
    const service = view.get('SERVICE', id);
    const networks = service === undefined || service.removing ? [] : service.spec.task.networks;
    const described = networks.flatMap(({ network }) =>
      service === undefined ? [] : [[network, describeService(service, network)] as const],
    );
    this.#put('services', id, Object.fromEntries(described));
  }

  /**
   * Makes a new version though nothing may look different, because somebody gave addresses back and waits until hosts have acknowledged
   * a version from then on.
   */
  touch(networkId: string, kind: 'endpoints' | 'services', id: string): void {
    this.#networks.get(networkId)?.dirty[kind].add(id);
  }

  addNetwork(id: string, version: number): void {
    if (this.#networks.has(id)) return;
    const dirty = { endpoints: new Set<string>(), services: new Set<string>() };
    this.#networks.set(id, { version, endpoints: new Map(), services: new Map(), dirty });
  }

  forgetNetwork(id: string): void {
    this.#networks.delete(id);
  }

  /** Closes a version: gives each changed network's difference to the last one. */
  flush(version: number): NetworkState[] {
    const changes: NetworkState[] = [];
    for (const [networkId, entry] of this.#networks) {
      const { dirty } = entry;
      if (dirty.endpoints.size + dirty.services.size === 0) continue;
      changes.push({
        ...emptyState,
        networkId,
        version,
        incremental: true,
        baseVersion: entry.version,
        endpoints: present(dirty.endpoints, entry.endpoints),
        services: present(dirty.services, entry.services),
        removedEndpointIds: [...dirty.endpoints].filter((id) => !entry.endpoints.has(id)),
        removedServiceIds: [...dirty.services].filter((id) => !entry.services.has(id)),
      });
      entry.version = version;
      dirty.endpoints.clear();
      dirty.services.clear();
    }
    return changes;
  }

  #put<Kind extends 'endpoints' | 'services'>(
    kind: Kind,
    id: string,
    described: Readonly<Record<string, NetworkEndpoint | NetworkService>>,
  ): void {
    const places = new Set([...(this.#places.get(id) ?? []), ...Object.keys(described)]);
    for (const networkId of places) {
      const entry = this.#networks.get(networkId);
      if (entry === undefined) continue;
      const known = entry[kind] as Map<string, unknown>;
      const next = described[networkId];
      if (isEqual(known.get(id), next)) continue;
      if (next === undefined) known.delete(id);
      else known.set(id, next);
      entry.dirty[kind].add(id);
    }
    const now = new Set(Object.keys(described));
    if (now.size === 0) this.#places.delete(id);
    else this.#places.set(id, now);
  }
}

const emptyState: NetworkState = {
  networkId: '',
  version: 0,
  endpoints: [],
  services: [],
  incremental: false,
  baseVersion: 0,
  removedEndpointIds: [],
  removedServiceIds: [],
};

function present<T>(ids: ReadonlySet<string>, known: ReadonlyMap<string, T>): T[] {
  return [...ids].flatMap((id) => known.get(id) ?? []);
}

function describeEndpoint(endpoint: Endpoint, view: View): NetworkEndpoint {
  const task = view.get('TASK', endpoint.taskId);
  const { id, ipv4, ipv6, mac, nodeId, serviceId, aliases } = endpoint;
  const names = task === undefined ? [endpoint.containerName].filter((name) => name !== '') : namesOf(task);
  // A container outside of services is there for as long as its endpoint is.
  const ready = endpoint.taskId === '' || isServing(task, view.get('NODE', nodeId));
  const starting = isStarting(task, view.get('NODE', nodeId));
  return { id, ipv4, ipv6, mac, nodeId, serviceId, names, ready, aliases, ...(starting ? { starting } : {}) };
}

/** The container's name, and the slot's, which stays when the task is replaced. */
function namesOf(task: Task): string[] {
  const slot = `${task.serviceName}.${task.slot === 0 ? task.nodeId : task.slot}`;
  return [`${slot}.${task.id}`, slot, ...composeNamesOf(task)];
}

/** The names that a Compose container has: `<project>-<service>-<n>`, and its short ID, which is its default hostname. */
function composeNamesOf({ serviceName, slot, spec, status }: Task): string[] {
  const { labels } = spec.container;
  const stack = labels[stackLabel];
  if (stack === undefined) return [];
  const service = labels['com.docker.compose.service'] ?? serviceName.slice(stack.length + 1);
  return [
    `${stack}-${service}-${slot || 1}`,
    ...(status.pid === 0 ? [] : [status.containerId.slice(0, shortIdLength)]),
  ];
}

/** In a stack, a fixed hostname is one more name of the service. */
function hostnamesOf({ spec }: Service): string[] {
  const { hostname, domainname, labels } = spec.task.container;
  if (labels[stackLabel] === undefined || hostname === '' || hostname.includes('{{')) return [];
  return domainname === '' ? [hostname] : [hostname, `${hostname}.${domainname}`];
}

function describeService(service: Service, networkId: string): NetworkService {
  const { name, endpointMode: mode, task } = service.spec;
  const requests = task.networks.filter((attachment) => attachment.network === networkId);
  const aliases = [...new Set([...requests.flatMap((attachment) => attachment.aliases), ...hostnamesOf(service)])];
  const address = service.virtualAddresses.find((one) => one.networkId === networkId);
  const isVirtual = mode === 'VIP' && address !== undefined;
  return {
    id: service.id,
    name,
    aliases,
    mode,
    ipv4: isVirtual ? address.ipv4 : '',
    ipv6: isVirtual ? address.ipv6 : '',
  };
}
