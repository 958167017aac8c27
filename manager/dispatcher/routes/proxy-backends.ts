/**
 * Groups the routes of one service into proxy backends, and finds the tasks that serve each backend. The functions have no side effects.
 */
import { hash } from 'node:crypto';
import type { DomainOptions } from '../../../proto/gen/tallship/v1/DomainOptions.ts';
import type { DomainRoute } from '../../../proto/gen/tallship/v1/DomainRoute.ts';
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import type { IngressService } from '../../../proto/gen/tallship/v1/IngressService.ts';
import type { RouteRules } from '../../../proto/gen/tallship/v1/RouteRules.ts';
import { serverWeights } from '../../../proto/model/services/canary.ts';
import { formatRoute, matchRoute } from '../../../proto/model/routes/domain-name.ts';
import { isFinal, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { ingressNetworkOf } from '../../../proto/model/routes/ingress-nodes.ts';
import { maintenanceOf } from '../../../proto/model/routes/maintenance.ts';
import { ownerOf, portOfTask, releaseOf, type ActiveRoute } from '../../../proto/model/routes/routes.ts';
import { loginsOf } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { isServing } from './readiness.ts';

const importPage = '<!doctype html><title>Starting</title><p>This site is starting. Try again in a moment.';

export interface Backend {
  readonly service: IngressService;
  readonly servers: readonly IngressServer[];
}

/** A serving task, with the domain options of the service spec that the task runs. */
interface Member {
  readonly task: Task;
  readonly isCurrent: boolean;
  readonly domain: DomainOptions | undefined;
  readonly port: number;
  readonly networkId: string;
  readonly address: string;
}

/**
 * The protocol and path prefix handling with which a task expects a route's requests. All servers of a backend must have the same format.
 */
interface Format {
  readonly protocol: DomainRoute['protocol'];
  readonly stripPrefix: boolean;
  readonly prefix: string;
}

interface Target extends Member {
  readonly format: Format;
}

/** One route, with the settings and tasks of one version of the service. */
interface Described {
  /** A key for the route that is unique within its service. */
  readonly key: string;
  readonly route: IngressService['routes'][number];
  readonly shared: Omit<IngressService, 'id' | 'name' | 'stack' | 'routes' | 'canary' | 'probeRequestId'>;
  readonly targets: readonly Target[];
  readonly isPlain: boolean;
  readonly isStandby: boolean;
}

/**
 * Builds the proxy backends of a service from `routes`, which are its served routes and those that it stands by to take over. The first
 * backend has the service's own ID.
 */
export function backendsOf(view: View, service: Service, routes: readonly ActiveRoute[]): Backend[] {
  const tasks = view.tasksOfService(service.id);
  const members = membersOf(view, service, tasks);
  const isCompared = service.baseline !== undefined && service.update.state === 'UPDATING';
  const canary = isCompared || tasks.some(({ canaryPercent, status }) => canaryPercent && !isFinal(status.state));
  const described = routes.flatMap((route) => {
    const [served = [], ...others] = versionsOf(route, members);
    return [
      describe(view, route, served),
      ...others.map((targets) => describe(view, { ...route, isStandby: true }, targets)),
    ];
  });
  const groups = Map.groupBy(
    described.toSorted((a, b) => Number(a.isStandby) - Number(b.isStandby) || Number(b.isPlain) - Number(a.isPlain)),
    ({ shared, isStandby, targets }) =>
      JSON.stringify([shared, isStandby, targets.map(({ task, port }) => [task.id, port])]),
  );
  const stack = ownerOf(service.spec);
  const probeRequestId = view
    .lookup('DEPLOYMENT', 'stack', stack)
    .map((one) => one.probeRequestId)
    .findLast(Boolean);
  const common = { name: service.spec.name, stack, canary, ...(probeRequestId !== undefined && { probeRequestId }) };
  return [...groups.values()].flatMap(([first, ...others], index) => {
    if (first === undefined) return [];
    const id = index === 0 ? service.id : `${service.id}.${hash('sha256', first.key).slice(0, 10)}`;
    const own = [first, ...others].map(({ route }) => route);
    const routing = first.isStandby ? { routes: [], standby: { routes: own } } : { routes: own };
    return {
      service: { id, ...common, ...routing, ...first.shared },
      servers: serversOf(id, first.targets),
    };
  });
}

function describe(view: View, route: ActiveRoute, targets: readonly Target[]): Described {
  const { host, path, port, options, isStandby = false } = route;
  const { protocol, stripPrefix, prefix } = targets[0]?.format ?? formatOf(route, options);
  const rules = rulesOf(view, route);
  return {
    key: isStandby ? `${formatRoute(route)} ${protocol} ${prefix}` : formatRoute(route),
    route: { host, path, ...(stripPrefix && prefix !== path && { prefix }) },
    shared: {
      https: options.https !== 'HTTPS_OFF',
      redirect: options.https === 'HTTPS_REDIRECT',
      sticky: options.sticky,
      accessLog: options.accessLog,
      stripPrefix,
      ...(protocol && { protocol }),
      ...(port && { port }),
      ...(rules && { rules }),
    },
    targets,
    isPlain: !route.isRetained && rules === undefined,
    isStandby,
  };
}

function membersOf(view: View, service: Service, tasks: readonly Task[]): Member[] {
  return tasks.flatMap((task) => {
    if (!isServing(task, view.get('NODE', task.nodeId))) return [];
    const networkId = ingressNetworkOf(task.spec, view);
    const address = view.endpointsOfTask(task.id).find((endpoint) => endpoint.networkId === networkId)?.ipv4;
    const [release, port] = [releaseOf(service, task), portOfTask(service, task)];
    const isCurrent = release === service.spec;
    const { domain } = optionsOf(isCurrent ? service : release);
    return networkId && address && port ? { task, isCurrent, domain, port, networkId, address } : [];
  });
}

function formatOf({ protocol, path, prefix = path }: DomainRoute, { stripPrefix }: DomainOptions): Format {
  return { protocol, stripPrefix, prefix: stripPrefix ? prefix : '' };
}

/**
 * Groups the tasks that can serve a route by their request format. The first group, which has the most non-canary tasks, gets the requests.
 * The other groups only get health checks.
 */
function versionsOf(route: ActiveRoute, members: readonly Member[]): Target[][] {
  if (route.redirectTo !== undefined) return [];
  const targets = members.flatMap((member) => targetOf(route, member) ?? []);
  const versions = [...Map.groupBy(targets, ({ format }) => `${format.protocol} ${format.prefix}`).values()];
  const votesOf = (version: readonly Target[]): number =>
    2 * version.filter(({ task }) => task.canaryPercent === undefined).length +
    Number(version.some(({ isCurrent }) => isCurrent));
  return versions.toSorted((a, b) => votesOf(b) - votesOf(a));
}

function targetOf(route: ActiveRoute, member: Member): Target | undefined {
  const { domain, port } = member;
  const own = domain && matchRoute(domain.routes, route.host, route.path);
  if (domain !== undefined && own !== undefined && own.redirectTo === undefined)
    return { ...member, port: own.port ?? port, format: formatOf(own, domain) };
  const fits = !route.isRetained && isDefault(route) && (domain?.routes ?? []).every((old) => canReplace(route, old));
  return fits ? { ...member, format: formatOf(route, route.options) } : undefined;
}

function isDefault({ port, protocol }: DomainRoute): boolean {
  return (port ?? protocol) === undefined;
}

/**
 * Whether a task that was started with the route `old` may serve a route that the new release adds. It may not if the new route lacks an IP
 * allowlist or password that `old` has.
 */
function canReplace(added: DomainRoute, old: DomainRoute): boolean {
  const protections = ['allowFrom', 'passwordSecret'] as const;
  return isDefault(old) && protections.every((one) => old[one] === undefined || added[one] !== undefined);
}

function rulesOf(view: View, route: ActiveRoute): RouteRules | undefined {
  const { allowFrom, passwordSecret, redirectTo, options } = route;
  const maintenancePage = maintenanceOf(view, route)?.page ?? (route.service.importing && importPage);
  const rules = {
    ...(allowFrom && { allowFrom }),
    ...(passwordSecret !== undefined && { logins: loginsOf(view, passwordSecret) }),
    ...(redirectTo !== undefined && { redirectTo }),
    ...(maintenancePage !== undefined && { maintenancePage }),
  };
  const { headers } = options;
  return Object.keys(rules).length + headers.length === 0 ? undefined : { ...rules, headers };
}

function serversOf(serviceId: string, targets: readonly Target[]): IngressServer[] {
  const weights = serverWeights(targets.map(({ task }) => task));
  return targets.map(({ task: { id }, networkId, address, port }) => {
    return { id, serviceId, weight: weights.get(id) ?? 1, networkId, address, port };
  });
}
