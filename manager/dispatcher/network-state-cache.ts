import type { Steps } from '../../proto/base/steps.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import type { Endpoint, Service, Task } from '../../proto/model/index.ts';
import type { View } from '../store/index.ts';
import { Feed } from './feed.ts';
import { isServing, isStarting } from './readiness.ts';

const stackLabel = 'com.docker.stack.namespace';
const shortIdLength = 12;

/**
 * What hosts must program for each network, updated one endpoint or service at a time. Versions come from the store, so they increase
 * across leaders: a new leader starts at the version of its first view.
 */
export class NetworkStateCache {
  readonly #networks = new Map<string, Feed>();
  readonly #changed = new Set<Feed>();
  /** The networks that list each service. */
  readonly #serviceNetworks = new Map<string, readonly string[]>();

  static *build(view: View): Steps<NetworkStateCache> {
    const cache = new NetworkStateCache();
    for (const network of view.list('NETWORK')) cache.addNetwork(network.id, view.version);
    for (const service of view.list('SERVICE')) cache.updateService(service.id, view);
    for (const endpoint of view.list('ENDPOINT')) yield cache.updateEndpoint(endpoint.id, view);
    cache.#changed.clear();
    for (const feed of cache.#networks.values()) yield feed.seal();
    return cache;
  }

  feed(networkId: string): Feed | undefined {
    return this.#networks.get(networkId);
  }

  updateEndpoint(id: string, view: View): void {
    const endpoint = view.get('ENDPOINT', id);
    if (endpoint === undefined) return;
    const described = endpoint.released || endpoint.nodeId === '' ? undefined : describeEndpoint(endpoint, view);
    if (this.feed(endpoint.networkId)?.set('endpoints', id, described) === true) this.#touch(endpoint.networkId);
  }

  /** Always gives the network a new version, which hosts must acknowledge before the address is reused. */
  removeEndpoint({ id, networkId }: Endpoint): void {
    this.feed(networkId)?.set('endpoints', id, undefined);
    this.#touch(networkId);
  }

  updateService(id: string, view: View): void {
    const service = view.get('SERVICE', id);
    const attached = service?.removing === false ? service.spec.task.networks.map(({ network }) => network) : [];
    for (const networkId of new Set([...(this.#serviceNetworks.get(id) ?? []), ...attached])) {
      const described = service && attached.includes(networkId) ? describeService(service, networkId) : undefined;
      if (this.feed(networkId)?.set('services', id, described) === true) this.#touch(networkId);
    }
    if (attached.length === 0) this.#serviceNetworks.delete(id);
    else this.#serviceNetworks.set(id, attached);
  }

  #touch(networkId: string): void {
    const feed = this.feed(networkId);
    if (feed !== undefined) this.#changed.add(feed);
  }

  addNetwork(id: string, version: number): void {
    if (!this.#networks.has(id)) this.#networks.set(id, new Feed(id, version));
  }

  forgetNetwork(id: string): void {
    this.#networks.delete(id);
  }

  /** Returns the feeds that have changed since the last call. */
  takeChanged(): Feed[] {
    const changed = [...this.#changed];
    this.#changed.clear();
    return changed;
  }
}

function describeEndpoint(endpoint: Endpoint, view: View): NetworkEndpoint {
  const task = view.get('TASK', endpoint.taskId);
  const { id, ipv4, ipv6, mac, nodeId, serviceId, aliases } = endpoint;
  const names = task === undefined ? [endpoint.containerName].filter((name) => name !== '') : namesOf(task);
  // A standalone container is ready as long as its endpoint exists.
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
