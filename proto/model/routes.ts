/** Which service answers for which domain, and on which port. */
import type { DomainOptions } from '../gen/tallship/v1/DomainOptions.ts';
import type { DomainRoute } from '../gen/tallship/v1/DomainRoute.ts';
import type { ServiceSpec } from '../gen/tallship/v1/ServiceSpec.ts';
import { domainPortLabel } from './domain-labels.ts';
import { coversHost, formatRoute } from './domain-name.ts';
import type { Service, Task } from './objects.ts';
import { isJob } from './service-mode.ts';
import { optionsOf } from './service-options.ts';
import { stackLabel } from './stack.ts';
import { hasSameRuntime } from './up-to-date.ts';

export interface ActiveRoute extends DomainRoute {
  readonly service: Service;
  readonly options: DomainOptions;
}

export function domainOf(service: Service): DomainOptions | undefined {
  return service.removing || isJob(service.spec.mode) ? undefined : optionsOf(service).domain;
}

/** The TCP ports of the container that `ports` and `expose` name. */
export function declaredPorts({ ports, task }: Pick<ServiceSpec, 'ports' | 'task'>): number[] {
  const published = ports.filter(({ protocol }) => protocol === 'TCP').map(({ targetPort }) => targetPort);
  return [...new Set([...published, ...tcpPortsOf(task.container.exposedPorts)])];
}

/** Of entries such as `80/tcp`. */
export function tcpPortsOf(exposed: readonly string[]): number[] {
  return exposed.flatMap((entry) => Number(/^(\d+)(\/tcp)?$/i.exec(entry)?.[1]) || []);
}

/** The label's port, or else the only one that the spec declares. */
export function portOfSpec(spec: Pick<ServiceSpec, 'labels' | 'ports' | 'task'>): number | undefined {
  const labelled = optionsOf(spec).domain?.port;
  if (labelled === undefined) return undefined;
  const declared = declaredPorts(spec);
  return labelled || (declared.length === 1 ? declared[0] : undefined);
}

/** A release may move to another port, so a task that an update has yet to replace keeps the port of its own spec. */
export function portOfTask({ spec, previousSpec }: Service, task: Task): number | undefined {
  if (hasSameRuntime(task.spec, spec.task)) return portOfSpec(spec);
  const isPrevious = previousSpec !== undefined && hasSameRuntime(task.spec, previousSpec.task);
  return (
    portOfSpec(isPrevious ? previousSpec : { labels: task.labels, ports: [], task: task.spec }) ?? portOfSpec(spec)
  );
}

/** Labels that state the port, for a task or an interim spec, which lack the published ports that it may come from. */
export function withDomainPort(labels: Task['labels'], port: number | undefined): Task['labels'] {
  return port === undefined ? labels : { ...labels, [domainPortLabel]: String(port) };
}

/** A task waits for the port that it was created with, so it must be replaced if that was a mistake. */
export function awaitsOtherPort(task: Task, { spec }: Service): boolean {
  const port = task.options?.domain?.port;
  return port !== undefined && port !== 0 && task.status.goodSinceMs === 0 && port !== portOfSpec(spec);
}

/** As the proxy chooses: an exact host before a wildcard, and then the longest prefix of whole segments. */
export function matchRoute<Route extends DomainRoute>(
  routes: readonly Route[],
  host: string,
  path: string,
): Route | undefined {
  return routes
    .filter((route) => coversHost(route.host, host) && `${path}/`.startsWith(`${route.path}/`))
    .toSorted((a, b) => Number(b.host === host) - Number(a.host === host) || b.path.length - a.path.length)[0];
}

/** Services outside of stacks count as one owner. */
export function ownerOf({ labels }: Pick<ServiceSpec, 'labels'>): string {
  return labels[stackLabel] ?? '';
}

/**
 * The routes that are served, sorted by host and path. The API refuses conflicts, but a release that ignored the labels may have stored
 * some: then the oldest service wins.
 */
export function activeRoutes(services: readonly Service[]): ActiveRoute[] {
  const owners = new Map<string, string>();
  const routes = new Map<string, ActiveRoute>();
  for (const service of services.toSorted((a, b) => a.createdAtMs - b.createdAtMs || (a.id < b.id ? -1 : 1))) {
    const options = domainOf(service);
    if (options === undefined || portOfSpec(service.spec) === undefined) continue;
    const owner = ownerOf(service.spec);
    for (const route of options.routes) {
      if ((owners.get(route.host) ?? owner) !== owner || routes.has(formatRoute(route))) continue;
      owners.set(route.host, owner);
      routes.set(formatRoute(route), { ...route, service, options });
    }
  }
  return [...routes].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, route]) => route);
}
