import type { IngressCertificate } from '../../../proto/gen/tallship/v1/IngressCertificate.ts';
import type { ProxyPool } from '../../../proto/gen/tallship/v1/ProxyPool.ts';
import { isBarred, shouldEvacuate } from '../../../proto/model/health/conditions.ts';
import { isEqual, type Node } from '../../../proto/model/index.ts';
import { runsProxy } from '../../../proto/model/routes/ingress-nodes.ts';
import { hostsByCertificate } from '../../../proto/model/routes/certificates.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { ingressPortsOf, ingressSettingsOf } from '../../../proto/model/routes/ingress-settings.ts';
import { isProtected } from '../../../proto/model/routes/route-protections.ts';
import { hasRouteOptions, hostsOf, type ActiveRoute } from '../../../proto/model/routes/routes.ts';
import { ingressFeed, serverItemId } from '../../../proto/rpc/feed-page.ts';
import { servedRoutes, standbyRoutes } from '../../routes/index.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import { Feed, type Item, type List } from '../network/feed.ts';
import { backendsOf, type Backend } from './proxy-backends.ts';

/** Builds the feed that configures the ingress proxies. The feed is derived only from the store, so a new leader produces the same feed. */
export class ProxyFeed {
  readonly feed = new Feed(ingressFeed, 0);
  /** The IDs of the feed's items, by group. A group is a whole list of the feed, or one service's part of a list. */
  readonly #groups = new Map<string, ReadonlySet<string>>();
  readonly #stale = { settings: true, pool: true, routes: true, certificates: true, challenges: true };
  readonly #staleServiceIds = new Set<string>();
  /** The routes that each service serves or is waiting to take over from another service, by service ID. */
  #routes = new Map<string, ActiveRoute[]>();
  #isChanged = false;

  static build(view: View): ProxyFeed {
    const built = new ProxyFeed();
    built.update(view);
    built.feed.version = view.version;
    built.feed.seal();
    return built;
  }

  get hasRoutes(): boolean {
    return this.#routes.size > 0;
  }

  routesTo(serviceId: string): boolean {
    return this.#routes.has(serviceId);
  }

  note(event: ChangeEvent, view: View): void {
    if (event.kind === 'INGRESS_SETTINGS') this.#stale.settings = true;
    if (event.kind === 'CERTIFICATE') this.#stale.certificates = true;
    if (event.kind === 'ISSUANCE') this.#stale.challenges = true;
    if (event.kind === 'TASK') this.#noteService(event.object.serviceId);
    if (event.kind === 'SERVICE') {
      this.#stale.routes ||=
        this.routesTo(event.object.id) || hostsOf(event.object).length + ingressPortsOf(event.object.spec).length > 0;
      this.#noteService(event.object.id);
    }
    if (event.kind === 'DEPLOYMENT' && event.object.probeRequestId !== event.previous?.probeRequestId)
      for (const { id } of view.lookup('SERVICE', 'stack', event.object.status.stack)) this.#noteService(id);
    if (event.kind === 'SECRET')
      for (const [id, routes] of this.#routes)
        if (routes.some(({ passwordSecret }) => passwordSecret === event.object.spec.name)) this.#noteService(id);
    if (event.kind === 'NODE') {
      const poolInputsOf = (node?: Node): unknown =>
        node && [node.status.state, isBarred(node), runsProxy(node, ingressSettingsOf(view))];
      this.#stale.pool ||=
        event.action !== 'updated' || !isEqual(poolInputsOf(event.object), poolInputsOf(event.previous));
    }
    if (event.kind === 'NODE' && this.hasRoutes && event.object.status.state !== event.previous?.status.state)
      for (const { serviceId } of view.tasksOfNode(event.object.id)) this.#noteService(serviceId);
  }

  /** Recomputes the stale parts of the feed. Returns whether the feed changed. */
  update(view: View): boolean {
    const { settings, routes, certificates, challenges } = this.#stale;
    this.#isChanged = false;
    // Recompute every routed service, because the ingress settings include the domains that are in maintenance mode.
    if (settings) for (const id of this.#routes.keys()) this.#staleServiceIds.add(id);
    if (routes) this.#updateRoutes(view);
    if (settings || (this.#stale.pool && this.hasRoutes)) {
      const { trustedProxies: trustedBalancers, proxyProtocol } = ingressSettingsOf(view);
      const pool = poolOf(view);
      this.#replace('proxySettings', new Map([['', { trustedBalancers, proxyProtocol, ...(pool && { pool }) }]]));
      this.#stale.pool = false;
    }
    if (routes || certificates) this.#replace('certificates', certificatesOf(view));
    if (challenges) {
      const all = view.list('ISSUANCE').flatMap((issuance) => issuance.challenges);
      this.#replace('challenges', new Map(all.map(({ token, response }) => [token, { token, response }])));
    }
    for (const id of this.#staleServiceIds) this.#updateService(id, view);
    this.#staleServiceIds.clear();
    Object.assign(this.#stale, { settings: false, routes: false, certificates: false, challenges: false });
    return this.#isChanged;
  }

  #noteService(id: string): void {
    if (this.routesTo(id)) this.#staleServiceIds.add(id);
  }

  /**
   * Recomputes the routes of all services, because a change to one service can add or remove a route or an access restriction of another.
   */
  #updateRoutes(view: View): void {
    const served = servedRoutes(view);
    const before = this.#routes;
    const now = Map.groupBy([...served, ...standbyRoutes(view, served)], ({ service }) => service.id);
    const textOf = (routes: readonly ActiveRoute[] = []): string =>
      JSON.stringify(routes.map((route) => [formatRoute(route), route.inherited, route.isStandby]));
    for (const id of new Set([...before.keys(), ...now.keys()]))
      if (textOf(before.get(id)) !== textOf(now.get(id))) this.#staleServiceIds.add(id);
    this.#routes = now;
  }

  #updateService(id: string, view: View): void {
    const routes = this.#routes.get(id) ?? [];
    const backends = routes[0] === undefined ? [] : backendsOf(view, routes[0].service, routes);
    // If any route has options or access restrictions, list all of the service's servers under `serversWithOptions`. A proxy of format
    // version 3 would otherwise let a different spelling of a protected path through the service's other routes.
    const hasOptions = routes.some((route) => hasRouteOptions(route.options) || isProtected(route));
    const isPlain = ({ service }: Backend): boolean =>
      !hasOptions && service.id === id && (service.rules ?? service.protocol) === undefined;
    const plain = backends.filter(isPlain).flatMap(({ servers }) => servers);
    const others = backends.filter((one) => !isPlain(one)).flatMap(({ servers }) => servers);
    this.#replace('ingressServices', new Map(backends.map(({ service }) => [service.id, service])), id);
    this.#replace('ingressServers', new Map(plain.map((server) => [server.id, server])), id);
    this.#replace('serversWithOptions', new Map(others.map((server) => [serverItemId(server), server])), id);
  }

  #replace<L extends List>(list: L, items: ReadonlyMap<string, Item<L>>, serviceId = ''): void {
    const group = `${list} ${serviceId}`;
    const ids = new Set(items.keys());
    const changed = [...ids.union(this.#groups.get(group) ?? ids)].filter((id) =>
      this.feed.set(list, id, items.get(id)),
    );
    if (ids.size === 0) this.#groups.delete(group);
    else this.#groups.set(group, ids);
    this.#isChanged ||= changed.length > 0;
  }
}

/** Only agents of format version 6 read the pool. */
function poolOf(view: View): ProxyPool | undefined {
  const settings = ingressSettingsOf(view);
  const nodes = view.list('NODE').filter((node) => runsProxy(node, settings));
  const sickNodeIds = nodes.flatMap((node) => (shouldEvacuate(node, nodes) ? node.id : [])).toSorted();
  const hasSpare = nodes.filter((node) => node.status.state === 'READY' && !isBarred(node)).length > 1;
  return hasSpare || sickNodeIds.length > 0 ? { sickNodeIds, hasSpare } : undefined;
}

/** Returns the certificates that routes use. Other certificates are never sent to the proxies. */
function certificatesOf(view: View): Map<string, IngressCertificate> {
  const certificates = new Map<string, IngressCertificate>();
  for (const [id, hosts] of hostsByCertificate(view)) {
    const certificate = view.get('CERTIFICATE', id);
    if (certificate !== undefined) certificates.set(id, { id, hosts, chain: certificate.chain, key: certificate.key });
  }
  return certificates;
}
