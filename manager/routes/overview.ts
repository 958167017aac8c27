/** Pure functions that compute the state of every route and ingress node, as users see it. */
import { command } from '../../proto/base/text/command-line.ts';
import { listSome } from '../../proto/base/text/list-some.ts';
import type { DomainRoute } from '../../proto/gen/tallship/v1/DomainRoute.ts';
import type { IngressNodeStatus } from '../../proto/gen/tallship/v1/IngressNodeStatus.ts';
import type { IngressOverview } from '../../proto/gen/tallship/v1/IngressOverview.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { RouteStatus } from '../../proto/gen/tallship/v1/RouteStatus.ts';
import { certificateStatus } from '../../proto/model/routes/certificates.ts';
import { formatRoute } from '../../proto/model/routes/domain-name.ts';
import { optionsOf, type Node, type Service } from '../../proto/model/index.ts';
import { runsProxy, type IngressNodeState } from '../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf, isIngressNode } from '../../proto/model/routes/ingress-settings.ts';
import { maintenanceOf } from '../../proto/model/routes/maintenance.ts';
import { describeRoute, ownerOf, portOfSpec, type ActiveRoute } from '../../proto/model/routes/routes.ts';
import type { View } from '../store/index.ts';
import { awaitsVerdict } from './failures.ts';
import {
  countTasks,
  judgeClaim,
  judgeReports,
  judgeRetained,
  judgeTasks,
  needsTasks,
  noIngressNode,
  proxyErrorOf,
  type RouteFault,
} from './health.ts';
import { servedRoutes } from './served.ts';

const httpsNames = { HTTPS_REDIRECT: 'redirect', HTTPS_OPTIONAL: 'optional', HTTPS_OFF: 'off' } as const;

/** `problems` are the entries of the health list, whose verdicts on a service's requests degrade its routes. */
export function ingressOverview(
  view: View,
  proxies: readonly IngressNodeState[],
  nowMs: number,
  problems: readonly OpenProblem[] = [],
): IngressOverview {
  const settings = ingressSettingsOf(view);
  const services = view.routedServices();
  const served = Map.groupBy(servedRoutes(view), ({ service }) => service.id);
  const statuses = new Map(proxies.map(({ nodeId, status }) => [nodeId, status]));
  const byNode = new Map(proxies.map((proxy) => [proxy.nodeId, proxy]));
  const nodes = view
    .list('NODE')
    .filter((node) => isIngressNode(node, settings))
    .map((node) => withHostUp(nodeStatus(node, byNode.get(node.id), served.size > 0), problems))
    .toSorted((a, b) => a.hostname.localeCompare(b.hostname));
  const ofNodes = withBlockedProxies(judgeNodes(nodes), problems);
  const routes = services.flatMap((service): RouteStatus[] => {
    const { id, spec } = service;
    const counts = countTasks(view, service);
    const tasks = judgeTasks(view, service, nowMs);
    const entry = problems.find((one) => one.serviceIds.includes(id) && harmsRequests(one));
    const ofRequests: RouteFault | undefined = entry && { health: 'degraded', error: entry.cause };
    const probing = awaitsVerdict(view.tasksOfService(id), proxies);
    const common = { serviceId: id, service: spec.name, stack: ownerOf(spec), ...counts };
    const active = new Map(served.get(id)?.map((route) => [formatRoute(route), route]));
    return [...declaredRoutes(service), ...active.values().filter(({ isRetained }) => isRetained)].map((declared) => {
      const route = active.get(formatRoute(declared)) ?? declared;
      const { options } = route;
      const { sticky, accessLog, stripPrefix } = options;
      const unclaimed = judgeClaim(view, service, route);
      const faults: (RouteFault | undefined)[] = [
        needsTasks(view, route) ? ofRequests : undefined,
        needsTasks(view, route) ? (judgeRetained(view, route) ?? tasks) : undefined,
        judgeReports(view, service, route, statuses),
        ofNodes,
      ];
      const worst = unclaimed ?? faults.find((fault) => fault?.health === 'down') ?? faults.findLast(Boolean);
      const { health = 'healthy', error: first = '' } = worst ?? judgeMaintenance(view, route) ?? {};
      // A failed proxy degrades every route, and must not hide the fault of one route's own tasks.
      const own = worst === ofNodes && health === 'degraded' ? faults.slice(0, -1).findLast(Boolean) : undefined;
      const error = own === undefined ? first : `${first}; ${own.error}`;
      const { kind = 'ROUTE_FAULT_OTHER' } = worst ?? {};
      const isServed = unclaimed === undefined;
      const certificate = isServed && options.https !== 'HTTPS_OFF' && certificateStatus(view, route.host, nowMs);
      const https = httpsNames[options.https];
      return {
        host: route.host,
        path: route.path,
        options: describeRoute(route).map((one) =>
          describeRoute({ ...declared, ...route.inherited, inherited: route.inherited ?? {} }).includes(one)
            ? one
            : `${one} (old version)`,
        ),
        ...common,
        port: route.port ?? (options.port || portOfSpec(spec)) ?? 0,
        https,
        sticky,
        accessLog,
        stripPrefix,
        health,
        error,
        ...(kind !== 'ROUTE_FAULT_OTHER' && { errorKind: kind }),
        ...(certificate && { certificate }),
        ...(route.isRetained && { retained: true }),
        ...(probing && { probing }),
      };
    });
  });
  routes.sort((a, b) => (formatRoute(a) < formatRoute(b) ? -1 : 1));
  // `judgeNodes` must not see these errors, because it would call every route down if all proxies were blocked.
  const shown = nodes.map((node) => withBlockedPorts(node, problems));
  return { settings: { ...settings, acmeEabKey: '' }, routes, nodes: shown };
}

/** Whether an entry says that requests fail or are slow now. One that only says to watch the statistics is about earlier requests. */
function harmsRequests({ kind, wait, remedy }: OpenProblem): boolean {
  const isOver = wait !== undefined && remedy?.kind === 'service stats';
  return (kind === 'requests-failing' || kind === 'requests-slow') && !isOver;
}

/** All routes that a service's labels declare, including those that are not served. */
function declaredRoutes(service: Service): ActiveRoute[] {
  const options = optionsOf(service).domain;
  return options?.routes.map((route) => ({ ...route, service, options })) ?? [];
}

function nodeStatus(node: Node, proxy: IngressNodeState | undefined, hasRoutes: boolean): IngressNodeStatus {
  const status = (state: string, error = ''): IngressNodeStatus => ({
    id: node.id,
    hostname: node.description.hostname,
    address: node.status.address,
    state,
    error,
  });
  if (node.status.state === 'DOWN') return status('down', 'the node is down');
  if (!runsProxy(node, { constraints: [] })) return status('unsupported', proxyErrorOf(node, undefined));
  if (!hasRoutes) return status('idle');
  if (proxy?.status.error) return status('failed', proxy.status.error);
  return status(proxy?.current && proxy.status.serving ? 'serving' : 'updating');
}

/** Adds that the host of a node that is down still answers, which only the health list knows. The proxy outlives its agent. */
function withHostUp(node: IngressNodeStatus, problems: readonly OpenProblem[]): IngressNodeStatus {
  const isHostUp = problems.some((problem) => problem.isHostUp === true && problem.nodeIds.includes(node.id));
  return node.state === 'down' && isHostUp ? { ...node, error: `${node.error}, but its proxy may still serve` } : node;
}

/** Adds that a proxy which is serving cannot be reached, which only the health list knows. */
function withBlockedPorts(node: IngressNodeStatus, problems: readonly OpenProblem[]): IngressNodeStatus {
  const isBlocked = problems.some(({ kind, nodeIds }) => kind === 'proxy-blocked' && nodeIds.includes(node.id));
  return node.state === 'serving' && isBlocked ? { ...node, error: 'the proxy cannot be reached' } : node;
}

function judgeNodes(nodes: readonly IngressNodeStatus[]): RouteFault | undefined {
  if (nodes.length === 0) return { health: 'down', error: noIngressNode };
  const broken = nodes.filter(({ error }) => error !== '');
  const [first] = broken;
  if (first === undefined) return undefined;
  const others = broken.length > 1 ? ` (and ${broken.length - 1} more; see \`tsctl ingress nodes\`)` : '';
  const health = broken.length === nodes.length ? 'down' : 'degraded';
  return { health, error: `${first.hostname}: ${first.error}${others}` };
}

/** Adds the proxies that run but cannot be reached, which only the health list knows of. */
function withBlockedProxies(fault: RouteFault | undefined, problems: readonly OpenProblem[]): RouteFault | undefined {
  const names = problems.filter(({ kind }) => kind === 'proxy-blocked').map(({ object }) => object);
  if (names.length === 0) return fault;
  const error = `${listSome(names, 3)}: the proxy cannot be reached`;
  return fault === undefined ? { health: 'degraded', error } : { ...fault, error: `${fault.error}; ${error}` };
}

function judgeMaintenance(view: View, route: DomainRoute): Pick<RouteStatus, 'health' | 'error'> | undefined {
  const scope = maintenanceOf(view, route);
  const error =
    scope && `it is in maintenance; end that with ${command('ingress', 'maintenance', 'off', formatRoute(scope))}`;
  return error === undefined ? undefined : { health: 'maintenance', error };
}
