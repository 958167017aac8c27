/** Which service answers for which domain, and on which port. */
import type { DomainOptions } from '../../gen/tallship/v1/DomainOptions.ts';
import type { DomainRoute } from '../../gen/tallship/v1/DomainRoute.ts';
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { passwordSecretsOf, withRouteOptions } from './domain-labels.ts';
import { formatRoute, matchRoute } from './domain-name.ts';
import type { Service, Task } from '../objects.ts';
import { isProtected, withInheritedProtection, type Inheriting } from './route-protections.ts';
import { isJob } from '../services/service-mode.ts';
import { optionsOf } from '../services/service-options.ts';
import { stackLabel } from '../stacks/stack.ts';
import { hasSameRuntime } from '../services/up-to-date.ts';
import { numbersOf } from '../network/port-range.ts';

export { withDomainPort } from './domain-labels.ts';
export { matchRoute } from './domain-name.ts';

type Release = Pick<ServiceSpec, 'labels' | 'ports' | 'task'>;

export interface ActiveRoute extends Inheriting {
  readonly service: Service;
  readonly options: DomainOptions;
  /** True if the service's spec no longer has the route, but the route stays in force until the update that removes it has succeeded. */
  readonly isRetained?: boolean;
  /** True if another service of the stack still serves the route. Only `standbyRoutes` returns such routes. */
  readonly isStandby?: boolean;
}

export function domainOf(service: Service): DomainOptions | undefined {
  return service.removing || isJob(service.spec.mode) ? undefined : optionsOf(service).domain;
}

/** The TCP ports of the container that `ports` and `expose` name. */
export function declaredPorts({ ports, task }: Pick<ServiceSpec, 'ports' | 'task'>): number[] {
  const published = ports.filter(({ protocol }) => protocol === 'TCP').flatMap((port) => numbersOf(port, 'targetPort'));
  return [...new Set([...published, ...tcpPortsOf(task.container.exposedPorts)])];
}

/** The TCP port numbers among exposed ports such as `80/tcp`. */
export function tcpPortsOf(exposed: readonly string[]): number[] {
  return exposed.flatMap((entry) => Number(/^(\d+)(\/tcp)?$/i.exec(entry)?.[1]) || []);
}

/** The container port to which a spec's domain is routed: the port in the label, or else the only port that the spec declares. */
export function portOfSpec(spec: Release): number | undefined {
  const labelled = optionsOf(spec).domain?.port;
  if (labelled === undefined) return undefined;
  const declared = declaredPorts(spec);
  return labelled || (declared.length === 1 ? declared[0] : undefined);
}

/** The service spec that a task follows. A task that an update has yet to replace keeps the routes, ports and protocols of its own spec. */
export function releaseOf({ spec, previousSpec }: Service, task: Task): Release {
  if (hasSameRuntime(task.spec, spec.task)) return spec;
  const isPrevious = previousSpec !== undefined && hasSameRuntime(task.spec, previousSpec.task);
  return isPrevious ? previousSpec : { labels: task.labels, ports: [], task: task.spec };
}

export function portOfTask(service: Service, task: Task): number | undefined {
  return portOfSpec(releaseOf(service, task)) ?? portOfSpec(service.spec);
}

/** The domain options of the service's earlier specs that stay in force until the update that replaces them has succeeded, newest first. */
function retainedDomains({ retained, removing }: Service): DomainOptions[] {
  return removing ? [] : retained.flatMap(({ domain }) => domain ?? []).toReversed();
}

/** The hosts of the routes in a service's spec, and of its old routes that stay in force during an update. */
export function hostsOf(service: Service): string[] {
  if (domainOf(service) === undefined && service.retained.length === 0) return [];
  const routes = [domainOf(service), ...retainedDomains(service)].flatMap((options) => options?.routes ?? []);
  return [...new Set(routes.map(({ host }) => host))];
}

/** The names of the password secrets of a service's routes, including its old routes that stay in force during an update. */
export function passwordsInForce(service: Service): string[] {
  if (service.removing) return [];
  const routes = retainedDomains(service).flatMap((options) => options.routes);
  const retained = routes.flatMap(({ passwordSecret }) => passwordSecret ?? []);
  return [...new Set([...passwordSecretsOf(service.spec.labels), ...retained])];
}

/**
 * Copies of the old wildcard routes for each exact host that the service's new spec adds. Without them, that host would take the requests
 * for the wildcard's protected paths.
 */
function shadowedRoutes(old: readonly DomainRoute[], current: readonly DomainRoute[]): DomainRoute[] {
  if (!old.some(isProtected)) return [];
  return [...new Set(current.map(({ host }) => host))].flatMap((host) =>
    old
      .filter((route) => route.host !== host && matchRoute(old, host, route.path) === route)
      .filter(({ path }) => matchRoute(current, host, path)?.host === host)
      .map((route) => ({ ...route, host })),
  );
}

/**
 * The routes of the service's earlier specs that stay in force during an update. An address filter or password that the new spec adds also
 * applies to these routes.
 */
function retainedRoutes(service: Service): ActiveRoute[] {
  return retainedDomains(service).flatMap((options) => {
    const forwarded = options.routes.filter(({ redirectTo }) => redirectTo === undefined);
    const kept = [...forwarded, ...shadowedRoutes(forwarded, domainOf(service)?.routes ?? [])];
    const guarded = withRouteOptions(kept, service.spec.labels).map(
      ({ port: _port, protocol: _protocol, ...route }) => ({
        ...matchRoute(forwarded, route.host, route.path),
        ...route,
      }),
    );
    const redirects = options.routes.filter((route) => !forwarded.includes(route));
    return [...guarded, ...redirects].map((route) => ({ ...route, service, options, isRetained: true }));
  });
}

/**
 * During an update, adds the address filters and passwords of the service's earlier specs to a route, because old tasks may rely on a
 * protection that the new spec removes.
 */
function withRetainedProtection(route: ActiveRoute): ActiveRoute {
  if (route.redirectTo !== undefined) return route;
  const earlier = retainedDomains(route.service).flatMap(
    ({ routes }) => matchRoute(routes, route.host, route.path) ?? [],
  );
  const allowFrom = [route, ...earlier].find((one) => one.allowFrom)?.allowFrom;
  const passwordSecret = [route, ...earlier].find((one) => one.passwordSecret)?.passwordSecret;
  return { ...route, ...(allowFrom && { allowFrom }), ...(passwordSecret && { passwordSecret }) };
}

/**
 * Whether a task that has never been ready waits for another port than the service's current one. A task waits for the port that it was
 * created with, so it must be replaced if that port was a mistake.
 */
export function awaitsOtherPort(task: Task, { spec }: Service): boolean {
  const port = task.options?.domain?.port;
  return port !== undefined && port !== 0 && task.status.goodSinceMs === 0 && port !== portOfSpec(spec);
}

/** The owner of a service's routes, which is its stack. All services outside of stacks count as one owner. */
export function ownerOf({ labels }: Pick<ServiceSpec, 'labels'>): string {
  return labels[stackLabel] ?? '';
}

/**
 * The routes that are served, sorted by host and path. The API refuses conflicting routes, but a Tallship release that ignored the labels
 * may have stored some; then the oldest service wins. A route that a deployment is moving to another service stays with the service that
 * has it.
 */
export function activeRoutes(services: readonly Service[]): ActiveRoute[] {
  const sorted = services.toSorted((a, b) => a.createdAtMs - b.createdAtMs || (a.id < b.id ? -1 : 1));
  const claimed = sorted.flatMap((service): ActiveRoute[] => {
    const options = domainOf(service);
    if (options === undefined || portOfSpec(service.spec) === undefined) return [];
    return options.routes.map((route) => ({ ...route, service, options }));
  });
  const isAwaited = (route: ActiveRoute): boolean =>
    route.service.awaitedRoutes?.names.includes(formatRoute(route)) === true;
  claimed.sort((a, b) => Number(isAwaited(a)) - Number(isAwaited(b)));
  const owners = new Map<string, string>();
  const routes = new Map<string, ActiveRoute>();
  for (const route of [...claimed, ...sorted.flatMap(retainedRoutes)]) {
    const owner = ownerOf(route.service.spec);
    if ((owners.get(route.host) ?? owner) !== owner || routes.has(formatRoute(route))) continue;
    owners.set(route.host, owner);
    routes.set(formatRoute(route), withRetainedProtection(route));
  }
  const active = [...routes].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, route]) => route);
  return withInheritedProtection(active, ({ service }) => service.spec.labels);
}

/**
 * The active routes that no other service may take. Old routes that are only kept in force during an update are left out, because another
 * service may take them.
 */
export function claimedRoutes(services: readonly Service[]): ActiveRoute[] {
  return activeRoutes(services).filter(({ isRetained }) => isRetained !== true);
}

/** Whether the routes use options that a proxy of format version 3 lacks. Such a proxy answers 503 for all routes of the service. */
export function hasRouteOptions({ routes, headers }: DomainOptions): boolean {
  const isSpecial = (route: DomainRoute): boolean =>
    (route.port ?? route.protocol ?? route.allowFrom ?? route.passwordSecret ?? route.redirectTo) !== undefined;
  return headers.length > 0 || routes.some(isSpecial);
}

/** The options of a route for display, without its port. */
export function describeRoute({ protocol, allowFrom, passwordSecret, redirectTo, inherited }: Inheriting): string[] {
  const origin = (value: unknown): string => (value === undefined ? '' : ' (inherited)');
  return [
    ...(protocol === undefined ? [] : [protocol.replace('TASK_PROTOCOL_', '').toLowerCase()]),
    ...(allowFrom === undefined
      ? []
      : [`allow-from ${allowFrom.subnets.join(' ') || 'nobody'}${origin(inherited?.allowFrom)}`]),
    ...(passwordSecret === undefined ? [] : [`password${origin(inherited?.passwordSecret)}`]),
    ...(redirectTo === undefined ? [] : [`redirect to ${redirectTo}`]),
  ];
}
