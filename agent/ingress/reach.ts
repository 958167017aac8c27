/** PURE. What this node's dead links mean for the sites that its proxy serves. */
import type { IngressConfig } from '../../proto/gen/tallship/v1/IngressConfig.ts';
import type { IngressServer } from '../../proto/gen/tallship/v1/IngressServer.ts';
import type { IngressService } from '../../proto/gen/tallship/v1/IngressService.ts';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { serviceIdOfBackend } from '../../proto/model/routes/ingress-nodes.ts';
import { isBypassed, type NetworkModel, type UsedService } from '../network/index.ts';
import type { Standing } from './proxy/index.ts';

export interface ReachModel extends Pick<NetworkModel, 'deadLinks' | 'detours' | 'states' | 'sandboxes'> {
  readonly usedServices: Pick<NetworkModel['usedServices'], 'of'>;
}

export interface OwnTask {
  readonly containerId: string;
  /** Whether the task will be killed unless the agent reaches a leader again. */
  readonly isExpiring: boolean;
  /** The names of the services in its `depends_on`. */
  readonly dependsOn: readonly string[];
}

/** A task's place on one network. */
interface Target {
  readonly networkId: string;
  readonly endpoint: NetworkEndpoint;
}

/** `lost` if none of a backend's tasks can be used, and `lacking` if they need a service of which that is true. */
type Reach = 'whole' | 'lacking' | 'lost';

/**
 * A site that only lacks a service may still work. So it counts as not served only on a node that is cut off, whose peers probably have
 * the whole site.
 */
export function reachOf(
  { services, servers }: Pick<IngressConfig, 'services' | 'servers'>,
  model: ReachModel,
  ownTasks: () => readonly OwnTask[],
): Omit<Standing, 'isSick'> {
  const { clear, encrypted, isCutOff } = model.deadLinks;
  if (clear.length + encrypted.length === 0) return { lacksService: false, servesNoSite: false };
  const judge = new Judge(model, ownTasks());
  const serversOf = Map.groupBy(servers, ({ serviceId }) => serviceId);
  const routes = services.flatMap((backend) => {
    const reach = judge.reachOf(backend, serversOf.get(backend.id) ?? []);
    return reach === undefined ? [] : backend.routes.map(({ host }) => ({ host, reach }));
  });
  const sites = [...Map.groupBy(routes, ({ host }) => host).values()];
  const isServed = (site: typeof routes): boolean =>
    isCutOff ? site.every(({ reach }) => reach === 'whole') : site.some(({ reach }) => reach !== 'lost');
  return {
    lacksService: routes.some(({ reach }) => reach !== 'whole'),
    servesNoSite: sites.length > 0 && !sites.some(isServed),
  };
}

class Judge {
  readonly #model: ReachModel;
  /** This node's tasks, by container ID. */
  readonly #tasks: ReadonlyMap<string, OwnTask>;
  /** The IDs of this node's containers, by endpoint ID. */
  readonly #containerIds = new Map<string, string>();

  constructor(model: ReachModel, tasks: readonly OwnTask[]) {
    this.#model = model;
    this.#tasks = new Map(tasks.map((task) => [task.containerId, task]));
    for (const [id, { endpoints }] of model.sandboxes)
      for (const { endpoint } of endpoints) this.#containerIds.set(endpoint.endpointId, id);
  }

  /** Returns undefined for a backend that says nothing about this node: a redirect, or a service that is down for all nodes. */
  reachOf({ id, rules }: IngressService, servers: readonly IngressServer[]): Reach | undefined {
    if (rules?.maintenancePage !== undefined) return 'whole';
    if (rules?.redirectTo !== undefined) return undefined;
    const { states } = this.#model;
    const listed = servers.flatMap(({ networkId, address }) => {
      const endpoint = states.get(networkId)?.endpointAt(address);
      return endpoint === undefined ? [] : { networkId, endpoint };
    });
    const tasks =
      listed.length > 0 ? listed : [...states.keys()].flatMap((one) => this.#givenUp(one, serviceIdOfBackend(id)));
    if (tasks.length === 0) return undefined;
    if (this.#areLost(tasks)) return 'lost';
    return this.#lackService(tasks, new Set()) ? 'lacking' : 'whole';
  }

  /** Follows the services that the tasks use. Only the needs of this node's own containers are known. */
  #lackService(tasks: readonly Target[], visitedIds: Set<string>): boolean {
    return tasks.some(({ endpoint }) => {
      const containerId = this.#containerIds.get(endpoint.id);
      if (containerId === undefined || visitedIds.has(containerId)) return false;
      visitedIds.add(containerId);
      return this.#needsOf(containerId).some(({ networkId, serviceId }) => {
        const listed = this.#model.states.get(networkId)?.backendsOf(serviceId) ?? [];
        const used = listed.length > 0 ? targetsOn(networkId, listed) : this.#givenUp(networkId, serviceId);
        return this.#areLost(used) || this.#lackService(used, visitedIds);
      });
    });
  }

  /** The services that a container has looked up, and those in its `depends_on`, which it may not look up until its first visitor comes. */
  #needsOf(containerId: string): UsedService[] {
    const { states, sandboxes, usedServices } = this.#model;
    const names = this.#tasks.get(containerId)?.dependsOn ?? [];
    const declared = (sandboxes.get(containerId)?.endpoints ?? []).flatMap(({ endpoint: { networkId } }) =>
      names
        .flatMap((name) => states.get(networkId)?.servicesByName.get(name.toLowerCase()) ?? [])
        .map(({ id }) => ({ networkId, serviceId: id })),
    );
    return [...usedServices.of(containerId), ...declared];
  }

  /** The tasks that may still serve the other nodes, although this node's leader, which is cut off with it, has declared them down. */
  #givenUp(networkId: string, serviceId: string): Target[] {
    const { states, deadLinks } = this.#model;
    return deadLinks.isCutOff ? targetsOn(networkId, states.get(networkId)?.unreachableOf(serviceId) ?? []) : [];
  }

  #areLost(tasks: readonly Target[]): boolean {
    return tasks.length > 0 && !tasks.some((task) => this.#isUsable(task));
  }

  #isUsable({ networkId, endpoint }: Target): boolean {
    const { states, deadLinks, detours } = this.#model;
    if (!deadLinks.isCutOff)
      return states.get(networkId)?.isReachable(endpoint) !== false || isBypassed(endpoint.nodeId, deadLinks, detours);
    // A node that is cut off has only the containers that still run on it. One whose lease is running out does not count, because a
    // failover will discard what it writes from now on.
    const containerId = this.#containerIds.get(endpoint.id);
    return containerId !== undefined && this.#tasks.get(containerId)?.isExpiring !== true;
  }
}

function targetsOn(networkId: string, endpoints: readonly NetworkEndpoint[]): Target[] {
  return endpoints.map((endpoint) => ({ networkId, endpoint }));
}
