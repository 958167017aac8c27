import type { Steps } from '../../../proto/base/sliced-work.ts';
import type { ComposeIdentity } from '../../../proto/gen/tallship/v1/ComposeIdentity.ts';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import type { NetworkService } from '../../../proto/gen/tallship/v1/NetworkService.ts';
import { isGlobal, optionsOf, type Endpoint, type Node, type Service, type Task } from '../../../proto/model/index.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { expandText, templateValues } from '../../../proto/model/services/placeholders.ts';
import { isReplica } from '../../../proto/model/services/replica-identity.ts';
import { networksInForce, policyInForce } from '../../../proto/model/services/retained-settings.ts';
import { hostnamesOf, qualified } from '../../../proto/model/services/service-names.ts';
import { stackLabel, stackOf } from '../../../proto/model/stacks/stack.ts';
import type { View } from '../../store/index.ts';
import { Feed } from './feed.ts';
import { isServing, isStarting, isWrittenOff } from '../routes/readiness.ts';

const shortIdLength = 12;

/**
 * Holds one feed per network with the state that hosts must apply, and updates it one endpoint or service at a time. Feed versions are
 * store versions, so they keep increasing across leader changes: a new leader starts at the version of its first view.
 */
export class NetworkStateCache {
  readonly #networks = new Map<string, Feed>();
  readonly #changed = new Set<Feed>();
  /** For each service ID, the IDs of the networks whose feeds list that service. */
  readonly #serviceNetworks = new Map<string, readonly string[]>();
  /**
   * For each deployment ID, the placeholder entries for services that the deployment has not created yet. Each inner map goes from a
   * placeholder's key to its network ID.
   */
  readonly #reserved = new Map<string, ReadonlyMap<string, string>>();
  /** For each network ID, the endpoints that have a network policy. A network without such endpoints has no entry. */
  readonly #policyEndpoints = new Map<string, Set<string>>();

  /** The IDs of the services that keep settings of an earlier spec in force for their old tasks. */
  readonly retainingServiceIds = new Set<string>();

  static *build(view: View): Steps<NetworkStateCache> {
    const cache = new NetworkStateCache();
    for (const network of view.list('NETWORK')) cache.addNetwork(network.id, view.version);
    for (const service of view.list('SERVICE')) cache.updateService(service.id, view);
    for (const { id } of view.lookup('DEPLOYMENT', 'running')) cache.updateDeployment(id, view);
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
    this.#notePolicy(endpoint, described?.policy !== undefined);
  }

  hasPolicies(networkId: string): boolean {
    return this.#policyEndpoints.has(networkId);
  }

  #notePolicy({ id, networkId }: Endpoint, hasPolicy: boolean): void {
    const ids = this.#policyEndpoints.get(networkId);
    if (hasPolicy) this.#policyEndpoints.set(networkId, (ids ?? new Set<string>()).add(id));
    else if (ids?.delete(id) && ids.size === 0) this.#policyEndpoints.delete(networkId);
  }

  /**
   * Removes an endpoint from its network's feed. The network always gets a new version, which hosts must acknowledge before the address is
   * reused.
   */
  removeEndpoint(endpoint: Endpoint): void {
    this.feed(endpoint.networkId)?.set('endpoints', endpoint.id, undefined);
    this.#touch(endpoint.networkId);
    this.#notePolicy(endpoint, false);
  }

  updateService(id: string, view: View): void {
    const service = view.get('SERVICE', id);
    if (service?.retained.length) this.retainingServiceIds.add(id);
    else this.retainingServiceIds.delete(id);
    const attached = service?.removing === false ? networksInForce(service).map(({ network }) => network) : [];
    for (const networkId of new Set([...(this.#serviceNetworks.get(id) ?? []), ...attached])) {
      const described = service && attached.includes(networkId) ? describeService(service, networkId, view) : undefined;
      this.#setService(networkId, id, described);
    }
    if (attached.length === 0) this.#serviceNetworks.delete(id);
    else this.#serviceNetworks.set(id, attached);
  }

  /**
   * Reserves the DNS names of services that a deployment has not created yet. A deploy creates services in dependency order, and without
   * these address-less placeholders, the stack's earlier services could resolve the names to another stack's services.
   */
  updateDeployment(id: string, view: View): void {
    const reserved = new Map<string, string>();
    for (const spec of view.get('DEPLOYMENT', id)?.steps.flatMap(({ services }) => services) ?? []) {
      const stack = stackOf(spec.task.container);
      if (stack === undefined || view.byName('SERVICE', spec.name)?.removing === false) continue;
      for (const { network, aliases } of spec.task.networks) {
        const found = view.get('NETWORK', network) ?? view.byName('NETWORK', network);
        if (found === undefined) continue;
        const key = `${id}-${spec.name}-${found.id}`;
        const names = { name: spec.name, aliases: [...aliases, ...hostnamesOf(spec)] };
        reserved.set(key, found.id);
        this.#setService(found.id, key, { id: key, ...names, mode: 'DNSRR', ipv4: '', ipv6: '', stack });
      }
    }
    for (const [key, networkId] of this.#reserved.get(id) ?? [])
      if (!reserved.has(key)) this.#setService(networkId, key, undefined);
    if (reserved.size === 0) this.#reserved.delete(id);
    else this.#reserved.set(id, reserved);
  }

  #setService(networkId: string, id: string, service: NetworkService | undefined): void {
    if (this.feed(networkId)?.set('services', id, service) === true) this.#touch(networkId);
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
  const node = view.get('NODE', nodeId);
  const names = task === undefined ? [endpoint.containerName].filter((name) => name !== '') : namesOf(task, node);
  // A standalone container is ready as long as its endpoint exists.
  const ready = endpoint.taskId === '' || isServing(task, node);
  const starting = isStarting(task, node);
  const service = view.get('SERVICE', serviceId);
  const policy = service ? policyInForce(service, task) : task?.options?.policy;
  const oneOffService = (service ?? task)?.options?.oneOffService;
  const optional = {
    ...(starting && { starting }),
    ...(policy && { policy }),
    ...(oneOffService && { oneOffService }),
    ...(isWrittenOff(task, node) && { writtenOff: true }),
  };
  return { id, ipv4, ipv6, mac, nodeId, serviceId, names, ready, aliases, ...optional };
}

/** Returns a task's DNS names. They include the container's name, and the slot's name, which stays the same when the task is replaced. */
function namesOf(task: Task, node: Node | undefined): string[] {
  const slot = `${task.serviceName}.${task.slot === 0 ? task.nodeId : task.slot}`;
  const name = `${slot}.${task.id}`;
  const hostnames = node && isReplica(task) ? ownHostnamesOf(task, name, node) : [];
  return [...new Set([name, slot, ...composeNamesOf(task), ...hostnames])];
}

/**
 * Returns a replica's own hostnames, if its hostname is the default or a template. A fixed hostname is registered for the whole service
 * instead.
 */
function ownHostnamesOf(task: Task, name: string, { description }: Node): string[] {
  const { hostname, domainname } = task.spec.container;
  if (!hostname.includes('{{')) return qualified(hostname === '' ? (task.defaultHostname ?? '') : '', domainname);
  const values = templateValues(task, name, description.hostname, description.platform.architecture);
  return qualified(expandText(hostname, values), domainname);
}

/** The names that a Compose container has: `<project>-<service>-<n>`, and its short ID. */
function composeNamesOf({ serviceName, slot, spec, status }: Task): string[] {
  const { labels } = spec.container;
  if (labels[stackLabel] === undefined) return [];
  return [
    numberedNameOf(serviceName, labels, slot || 1),
    ...(status.pid === 0 ? [] : [status.containerId.slice(0, shortIdLength)]),
  ];
}

function numberedNameOf(serviceName: string, labels: Readonly<Record<string, string>>, number: number): string {
  const stack = labels[stackLabel] ?? '';
  return `${stack}-${labels['com.docker.compose.service'] ?? serviceName.slice(stack.length + 1)}-${number}`;
}

/**
 * Returns the network aliases that only a service's earlier specs have. An alias that has moved to another service of the stack is omitted.
 */
function retainedAliasesOf({ retained, spec }: Service, networkId: string, view: View): string[] {
  const aliasesIn = (networks: Service['spec']['task']['networks']): string[] =>
    networks.flatMap(({ network, aliases }) => (network === networkId ? aliases : []));
  const own = aliasesIn(spec.task.networks);
  const lost = aliasesIn(retained.flatMap(({ networks }) => networks)).filter((alias) => !own.includes(alias));
  if (lost.length === 0) return [];
  const taken = view
    .servicesUsing(networkId)
    .flatMap((other) => (stackOf(other.spec) === stackOf(spec) ? other.spec : []))
    .flatMap((other) => [...aliasesIn(other.task.networks), ...hostnamesOf(other)]);
  return lost.filter((alias) => !taken.includes(alias));
}

function describeService(service: Service, networkId: string, view: View): NetworkService {
  const { name, endpointMode: mode, task } = service.spec;
  const requests = task.networks.filter((attachment) => attachment.network === networkId);
  const { labels } = task.container;
  const stack = labels[stackLabel];
  const compose = stack === undefined ? undefined : composeIdentityOf(service, networkId);
  const isSingle = compose !== undefined && compose.containerName !== '';
  const names = [
    ...requests.flatMap((attachment) => attachment.aliases),
    ...(optionsOf(service).oneOff ? [] : hostnamesOf(service.spec)),
    ...retainedAliasesOf(service, networkId, view),
    ...(isSingle && mode === 'VIP' ? [numberedNameOf(name, labels, 1)] : []),
  ];
  const address = service.virtualAddresses.find((one) => one.networkId === networkId);
  const isVirtual = mode === 'VIP' && address !== undefined;
  return {
    id: service.id,
    name,
    aliases: [...new Set(names)],
    mode,
    ipv4: isVirtual ? address.ipv4 : '',
    ipv6: isVirtual ? address.ipv6 : '',
    ...(stack === undefined ? {} : { stack }),
    ...(compose === undefined ? {} : { compose }),
  };
}

function composeIdentityOf({ spec, options }: Service, networkId: string): ComposeIdentity | undefined {
  if (options?.compose !== true) return undefined;
  const { labels } = spec.task.container;
  const attachment = spec.task.networks.find(({ network }) => network === networkId);
  const global = isGlobal(spec.mode);
  const isSingle = (global || spec.replicas <= 1) && !options.oneOff;
  return {
    containerName: isSingle ? (labels[label.containerName.key] ?? numberedNameOf(spec.name, labels, 1)) : '',
    global,
    staticIpv4: attachment?.ipv4 ?? '',
    staticIpv6: attachment?.ipv6 ?? '',
  };
}
