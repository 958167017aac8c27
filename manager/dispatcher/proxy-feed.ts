import type { IngressCertificate } from '../../proto/gen/tallship/v1/IngressCertificate.ts';
import type { IngressServer } from '../../proto/gen/tallship/v1/IngressServer.ts';
import type { IngressService } from '../../proto/gen/tallship/v1/IngressService.ts';
import { serverWeights } from '../../proto/model/canary.ts';
import { hostsByCertificate } from '../../proto/model/certificates.ts';
import { ingressNetworkOf } from '../../proto/model/ingress-nodes.ts';
import { ingressSettingsOf } from '../../proto/model/ingress-settings.ts';
import { isFinal } from '../../proto/model/index.ts';
import { activeRoutes, domainOf, ownerOf, portOfTask } from '../../proto/model/routes.ts';
import { ingressFeed } from '../../proto/rpc/feed-page.ts';
import type { ChangeEvent, View } from '../store/index.ts';
import { Feed, type Item, type List } from './feed.ts';
import { isServing } from './readiness.ts';

/** What the proxies serve. It follows from the store alone, so a new leader sends the same. */
export class ProxyFeed {
  readonly feed = new Feed(ingressFeed, 0);
  /** The items of each group: a list, or the servers of one service. */
  readonly #groups = new Map<string, ReadonlySet<string>>();
  readonly #stale = { settings: true, routes: true, certificates: true, challenges: true };
  readonly #staleServiceIds = new Set<string>();
  #isChanged = false;

  static build(view: View): ProxyFeed {
    const built = new ProxyFeed();
    built.update(view);
    built.feed.version = view.version;
    built.feed.seal();
    return built;
  }

  get hasRoutes(): boolean {
    return this.#groups.has('ingressServices');
  }

  routesTo(serviceId: string): boolean {
    return this.feed.get('ingressServices', serviceId) !== undefined;
  }

  note(event: ChangeEvent, view: View): void {
    if (event.kind === 'INGRESS_SETTINGS') this.#stale.settings = true;
    if (event.kind === 'CERTIFICATE') this.#stale.certificates = true;
    if (event.kind === 'ISSUANCE') this.#stale.challenges = true;
    if (event.kind === 'TASK') {
      this.#stale.routes ||= (event.object.canaryPercent ?? event.previous?.canaryPercent) !== undefined;
      this.#noteService(event.object.serviceId);
    }
    if (event.kind === 'SERVICE') {
      this.#stale.routes ||= this.routesTo(event.object.id) || domainOf(event.object) !== undefined;
      this.#noteService(event.object.id);
    }
    if (event.kind === 'NODE' && this.hasRoutes && event.object.status.state !== event.previous?.status.state)
      for (const { serviceId } of view.tasksOfNode(event.object.id)) this.#noteService(serviceId);
  }

  /** Returns whether the feed changed. */
  update(view: View): boolean {
    const { settings, routes, certificates, challenges } = this.#stale;
    this.#isChanged = false;
    if (settings) {
      const { trustedProxies: trustedBalancers, proxyProtocol } = ingressSettingsOf(view);
      this.#replace('proxySettings', new Map([['', { trustedBalancers, proxyProtocol }]]));
    }
    if (routes) for (const id of this.#replace('ingressServices', servicesOf(view))) this.#staleServiceIds.add(id);
    if (routes || certificates) this.#replace('certificates', certificatesOf(view));
    if (challenges) {
      const all = view.list('ISSUANCE').flatMap((issuance) => issuance.challenges);
      this.#replace('challenges', new Map(all.map(({ token, response }) => [token, { token, response }])));
    }
    for (const id of this.#staleServiceIds)
      this.#replace('ingressServers', this.routesTo(id) ? serversOf(id, view) : new Map(), id);
    this.#staleServiceIds.clear();
    Object.assign(this.#stale, { settings: false, routes: false, certificates: false, challenges: false });
    return this.#isChanged;
  }

  #noteService(id: string): void {
    if (this.routesTo(id)) this.#staleServiceIds.add(id);
  }

  /** Returns the IDs of the items that changed. */
  #replace<L extends List>(list: L, items: ReadonlyMap<string, Item<L>>, group: string = list): string[] {
    const ids = new Set(items.keys());
    const changed = [...ids.union(this.#groups.get(group) ?? ids)].filter((id) =>
      this.feed.set(list, id, items.get(id)),
    );
    if (ids.size === 0) this.#groups.delete(group);
    else this.#groups.set(group, ids);
    this.#isChanged ||= changed.length > 0;
    return changed;
  }
}

function servicesOf(view: View): Map<string, IngressService> {
  const services = new Map<string, IngressService>();
  for (const { host, path, service, options } of activeRoutes(view.routedServices())) {
    const { id, spec } = service;
    // A release that ignored the label may have stored such a service.
    if (ingressNetworkOf(spec.task, view) === undefined) continue;
    const { sticky, accessLog, stripPrefix, https } = options;
    const schemes = { https: https !== 'HTTPS_OFF', redirect: https === 'HTTPS_REDIRECT' };
    const routes = [...(services.get(id)?.routes ?? []), { host, path }];
    const canary =
      services.get(id)?.canary ??
      view.tasksOfService(id).some(({ canaryPercent, status }) => canaryPercent && !isFinal(status.state));
    services.set(id, {
      id,
      name: spec.name,
      stack: ownerOf(spec),
      routes,
      ...schemes,
      sticky,
      accessLog,
      stripPrefix,
      canary,
    });
  }
  return services;
}

function serversOf(serviceId: string, view: View): Map<string, IngressServer> {
  const service = view.get('SERVICE', serviceId);
  const tasks = view.tasksOfService(serviceId).filter((task) => isServing(task, view.get('NODE', task.nodeId)));
  const weights = serverWeights(tasks);
  const servers = new Map<string, IngressServer>();
  for (const task of tasks) {
    const { id } = task;
    const networkId = ingressNetworkOf(task.spec, view);
    const address = view.endpointsOfTask(id).find((endpoint) => endpoint.networkId === networkId)?.ipv4;
    const port = service && portOfTask(service, task);
    if (networkId && address && port)
      servers.set(id, { id, serviceId, weight: weights.get(id) ?? 1, networkId, address, port });
  }
  return servers;
}

/** A certificate that no route needs stays on the managers. */
function certificatesOf(view: View): Map<string, IngressCertificate> {
  const certificates = new Map<string, IngressCertificate>();
  for (const [id, hosts] of hostsByCertificate(view)) {
    const certificate = view.get('CERTIFICATE', id);
    if (certificate !== undefined) certificates.set(id, { id, hosts, chain: certificate.chain, key: certificate.key });
  }
  return certificates;
}
