/** Pure functions that find what keeps a route from working. The health checks and `ingress ls` both use them. */
import type { DomainRoute } from '../../proto/gen/tallship/v1/DomainRoute.ts';
import type { ProxyStatus } from '../../proto/gen/tallship/v1/ProxyStatus.ts';
import type { RouteFaultKind } from '../../proto/gen/tallship/v1/RouteFaultKind.ts';
import type { RouteStatus } from '../../proto/gen/tallship/v1/RouteStatus.ts';
import type { TaskFault } from '../../proto/gen/tallship/v1/TaskFault.ts';
import { taskFaultOf } from '../../proto/model/health/recorded-faults.ts';
import { routeFaultKindOf } from '../../proto/model/legacy/error-kinds.ts';
import { servedCertificate } from '../../proto/model/routes/certificates.ts';
import { formatRoute, matchRoute, wildcardOf } from '../../proto/model/routes/domain-name.ts';
import { isOlderThan } from '../../proto/model/cluster/format-version.ts';
import type { Node, Service, Task } from '../../proto/model/index.ts';
import { desiredCount } from '../../proto/model/services/task-counts.ts';
import { ingressNetworkOf, runsProxy } from '../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf } from '../../proto/model/routes/ingress-settings.ts';
import { maintenanceOf } from '../../proto/model/routes/maintenance.ts';
import { failedRequestsMin } from '../../proto/model/routes/request-stats.ts';
import { isProtected } from '../../proto/model/routes/route-protections.ts';
import {
  activeRoutes,
  domainOf,
  hasRouteOptions,
  hostsOf,
  releaseOf,
  type ActiveRoute,
} from '../../proto/model/routes/routes.ts';
import { slotFaults } from '../../proto/model/health/slot-fault.ts';
import { isActive, isServing } from '../../proto/model/services/task-status.ts';
import type { View } from '../store/index.ts';
import { serverErrorOf } from './answers.ts';
import { passwordProblem } from './passwords.ts';
import { duplicateRoutes, foreignDomains, problemsOfDomain } from './problems.ts';

export interface RouteFault {
  readonly health: 'inactive' | 'down' | 'degraded';
  readonly error: string;
  /** The category of the fault that `error` describes. */
  readonly kind?: RouteFaultKind;
  /** The ingress nodes that report the fault. If failed client requests show it, the nodes without traffic are included too. */
  readonly nodeIds?: readonly string[];
  /** The tasks that have the fault. */
  readonly taskIds?: readonly string[];
  /** Set if only failed requests show the fault, and no probe. `prefix` is the part of `error` that names the tasks. */
  readonly ofRequests?: { readonly prefix: string };
  /** Whether a proxy cannot connect to the task. */
  readonly isUnreachable?: boolean;
  /** Whether the proxies connect to the tasks, but get no response. */
  readonly isUnanswered?: boolean;
  /** Whether some of the route's ready tasks do not have the fault. */
  readonly hasHealthyTasks?: boolean;
  /** Whether the proxies avoid each of these tasks, because it fails their probe or far more requests than its peers. */
  readonly isAvoided?: boolean;
  /** The node of a task to which every proxy's connections time out, while that is not so for all tasks. */
  readonly hungNodeId?: string;
  /** For each connection that fails, the nodes of the proxy and of the task. */
  readonly links?: readonly (readonly [string, string])[];
}

/** The status of each proxy, by node ID. Nodes with nothing to report may be left out. */
export type ProxyStatuses = ReadonlyMap<string, ProxyStatus>;

export const noIngressNode = 'no node meets the constraints of `tsctl ingress configure`';

/** Why an ingress node that is up does not serve the newest routes; empty if it does. */
export function proxyErrorOf(node: Node, status: ProxyStatus | undefined): string {
  return runsProxy(node, { constraints: [] }) ? (status?.error ?? '') : 'its agent must be upgraded to serve domains';
}

export function countTasks(
  view: View,
  { id, spec, stopped }: Service,
): Pick<RouteStatus, 'readyTasks' | 'desiredTasks'> {
  const tasks = view.tasksOfService(id);
  return { readyTasks: tasks.filter(isServing).length, desiredTasks: stopped ? 0 : desiredCount({ spec }, tasks) };
}

/** Whether a route needs running tasks. A redirect and a maintenance page do not, because the proxies answer those themselves. */
export function needsTasks(view: View, route: DomainRoute): boolean {
  return route.redirectTo === undefined && maintenanceOf(view, route) === undefined;
}

export function judgeClaim(
  view: View,
  { id, spec, awaitedRoutes }: Service,
  route: DomainRoute,
): RouteFault | undefined {
  const claimants = view.routedServices(route.host);
  const owner = activeRoutes(claimants).find((one) => formatRoute(one) === formatRoute(route))?.service;
  if (owner?.id === id && ingressNetworkOf(spec.task, view) !== undefined) return undefined;
  if (owner !== undefined && owner.id !== id && awaitedRoutes?.names.includes(formatRoute(route)))
    return { health: 'inactive', error: `service ${owner.spec.name} keeps serving it until a deploy succeeds` };
  const rivals = claimants.filter((other) => other.id !== id);
  const drivers = spec.task.networks.map(({ network }) => view.get('NETWORK', network)?.spec.driver ?? '');
  const [error = ''] = [
    ...foreignDomains(spec, rivals),
    ...duplicateRoutes(spec, rivals),
    ...problemsOfDomain(spec, drivers),
  ];
  return { health: 'inactive', error };
}

/** Returns a fault if the service has fewer ready tasks than desired. Tasks that are still starting count as missing. */
export function judgeTasks(view: View, service: Service, nowMs: number): RouteFault | undefined {
  const { readyTasks, desiredTasks } = countTasks(view, service);
  if (readyTasks >= Math.max(1, desiredTasks)) return undefined;
  const health = readyTasks === 0 ? 'down' : 'degraded';
  if (desiredTasks === 0)
    return { health, error: service.stopped ? 'the service is stopped' : 'the service has no tasks' };
  const tasks = view.tasksOfService(service.id);
  const [fault] = slotFaults(tasks, { nodeOf: (id) => view.get('NODE', id), nowMs });
  const task = fault?.task ?? tasks.find((one) => isActive(one) && !isServing(one));
  const cause = fault?.cause ?? task?.status.message;
  // Prefer the slot's fault to the one in the task's status, because a task may keep its last fault when its node goes down or it is
  // fenced.
  const isPortWrong = fault ? fault.isPortWrong : task && taskFaultOf(task.status)?.kind === 'port-wrong';
  const error = `${readyTasks} of ${desiredTasks} tasks are ready${cause ? `: ${cause}` : ''}`;
  return { health, error, ...(isPortWrong && { kind: 'ROUTE_FAULT_LABELS' }) };
}

/**
 * Returns a fault if a route that only the old version has is left without ready tasks of that version, as can happen when a deploy fails.
 */
export function judgeRetained(view: View, { service, host, path, isRetained }: ActiveRoute): RouteFault | undefined {
  if (!isRetained || matchRoute(domainOf(service)?.routes ?? [], host, path) !== undefined) return undefined;
  const isOld = (task: Task): boolean => isServing(task) && releaseOf(service, task) !== service.spec;
  if (view.tasksOfService(service.id).some(isOld)) return undefined;
  return { health: 'down', error: 'no task of the old version is ready; the next successful deploy removes the route' };
}

/**
 * Returns a route's fault according to the proxies' reports. By default, task faults are ignored for a route in maintenance, whose visitors
 * do not see them.
 */
export function judgeReports(
  view: View,
  service: Service,
  route: DomainRoute,
  reported: ProxyStatuses,
  { includesTasks = needsTasks(view, route) } = {},
): RouteFault | undefined {
  // Where the proxies differ, the first one gives the cause. Sort them, because each caller has them in an order of its own.
  const statuses = new Map([...reported].toSorted(([a], [b]) => (a < b ? -1 : 1)));
  const refusalOf = (id = ''): string | undefined =>
    statuses
      .values()
      .map(({ refused }) => refused[id])
      .find(Boolean);
  const [own, certificate] = [refusalOf(service.id), refusalOf(servedCertificate(view, route.host)?.id)];
  const password = passwordProblem(view, route);
  if (password !== undefined) return { health: 'down', error: password };
  if (own !== undefined) return { health: 'down', error: `the proxy refused the service: ${own}` };
  const fault =
    judgeVersions(view, service) ?? (includesTasks ? judgeAnswers(view, service, route, statuses) : undefined);
  if (fault !== undefined || certificate === undefined) return fault;
  return { health: 'degraded', error: `the proxy refused the certificate: ${certificate}` };
}

/** Rewords a proxy's reason, which is about one task, for a service that has several. */
function ofTasks(reason: string, failing: number, ready: number): string {
  return ready > 1 ? reason.replace(/^the task /, failing < ready ? 'a task ' : 'every task ') : reason;
}

/** Returns the worse of two faults: that of the route's tasks, and a server error that only this route answers. */
function judgeAnswers(
  view: View,
  service: Service,
  route: DomainRoute,
  statuses: ProxyStatuses,
): RouteFault | undefined {
  const fault = judgeRequests(view, service, route, statuses);
  if (fault?.health === 'down') return fault;
  const tasks = view.tasksOfService(service.id).filter(isServing);
  const serverError = serverErrorOf(service, tasks, formatRoute(route), statuses);
  return serverError === undefined ? fault : { health: 'down', ...serverError };
}

function proxiesOf(view: View): Node[] {
  const settings = ingressSettingsOf(view);
  return view.list('NODE').filter((node) => node.status.state !== 'DOWN' && runsProxy(node, settings));
}

/** Returns a fault if a proxy is too old to enforce the service's route options, in which case it answers 503 for the whole service. */
function judgeVersions(view: View, service: Service): RouteFault | undefined {
  const proxies = proxiesOf(view);
  const old = proxies.filter((node) => isOlderThan(node, 4)).map(({ description }) => description.hostname);
  if (old.length === 0) return undefined;
  // Include the other services on the same domains, because a route may inherit a password or address list from one of them.
  const hosts = hostsOf(service).flatMap((host) => [host, wildcardOf(host)]);
  const near = activeRoutes([...new Set(hosts.flatMap((host) => view.routedServices(host)))]);
  const own = near.filter((route) => route.service.id === service.id);
  if (!own.some((route) => hasRouteOptions(route.options) || isProtected(route))) return undefined;
  const error = `the agent of ${old.join(', ')} must be upgraded to serve this service's route options`;
  return { health: old.length === proxies.length ? 'down' : 'degraded', error };
}

type Report = TaskFault & { readonly nodeId: string; readonly task: Task; readonly isDropped?: true };

function isTimeout({ kind, reason }: Report): boolean {
  return routeFaultKindOf(kind, reason) === 'ROUTE_FAULT_TIMEOUT';
}

/**
 * Returns what the proxies report about the route's ready tasks. Other tasks are filtered out, because a report outlasts its task for a
 * moment.
 */
function reportsOf(
  view: View,
  { id }: Service,
  route: DomainRoute,
  statuses: ProxyStatuses,
  list: 'faults' | 'suspects' | 'flaws' | 'drops',
): Report[] {
  return [...statuses].flatMap(([nodeId, { tasks }]) =>
    (tasks?.[list] ?? []).flatMap((fault) => {
      const task = view.get('TASK', fault.taskId);
      const isCurrent = task?.serviceId === id && isServing(task);
      return isCurrent && fault.routes.includes(formatRoute(route)) ? [{ ...fault, nodeId, task }] : [];
    }),
  );
}

/**
 * Returns the dropped requests and failed probes that show a real fault. A probe that fails for all tasks while clients are served does
 * not, because the probed path may never have worked.
 */
function evidentFlaws(view: View, service: Service, route: DomainRoute, statuses: ProxyStatuses): Report[] {
  const drops = reportsOf(view, service, route, statuses, 'drops');
  if (drops.reduce((sum, { failedRequests }) => sum + failedRequests, 0) >= failedRequestsMin)
    return drops.map((drop) => ({ ...drop, isDropped: true }));
  const flaws = reportsOf(view, service, route, statuses, 'flaws');
  const flawed = new Set(flaws.map(({ task }) => task.id));
  return view.tasksOfService(service.id).some((task) => isServing(task) && !flawed.has(task.id)) ? flaws : [];
}

/**
 * Returns a route's fault according to client requests and probes. Failed requests are added up over all tasks and proxies, because there
 * may be few clients, spread over all of them or using only one.
 */
function judgeRequests(
  view: View,
  service: Service,
  route: DomainRoute,
  statuses: ProxyStatuses,
): RouteFault | undefined {
  const isServed = statuses.values().some(({ tasks }) => tasks?.servedRoutes.includes(formatRoute(route)));
  // Visitors who are served overrule a failed probe, whichever proxy serves them.
  const confirmed = reportsOf(view, service, route, statuses, 'faults').filter(
    ({ isUnreachable, failedRequests }) => !isServed || isUnreachable || failedRequests > 0,
  );
  const reports = [...confirmed, ...reportsOf(view, service, route, statuses, 'suspects')];
  const failed = reports.reduce((sum, { failedRequests }) => sum + failedRequests, 0);
  const flaws = evidentFlaws(view, service, route, statuses);
  const ready = view.tasksOfService(service.id).filter(isServing).length;
  // Failed requests say nothing about the other tasks if those that got them are known to differ from their peers.
  const flawed = new Set(flaws.map(({ task }) => task.id));
  const isConfined = flawed.size < ready && reports.every(({ task }) => flawed.has(task.id));
  const probed = reportsOf(view, service, route, statuses, 'flaws');
  const isOfRequests = (report: Report): boolean =>
    reports.includes(report) &&
    !report.isUnreachable &&
    (!confirmed.includes(report) ||
      !probed.some(({ nodeId, task }) => nodeId === report.nodeId && task.id === report.task.id));
  const [worst] = reports;
  if (worst !== undefined && worst.failedRequests > 0 && failed >= failedRequestsMin && !isServed && !isConfined)
    return {
      health: 'down',
      error: ofTasks(worst.reason, new Set(reports.map(({ task }) => task.id)).size, ready),
      kind: routeFaultKindOf(worst.kind, worst.reason),
      nodeIds: [...statuses.keys()],
      ...(isOfRequests(worst) && { ofRequests: { prefix: '' } }),
    };
  // While clients are served, a task that hangs stands out more surely than one with many errors, which may be due to chance.
  const hung = flaws.filter(({ kind }) => kind === 'ROUTE_FAULT_STALLED');
  const isHang = isServed && hung.length > 0 && !confirmed.some(({ isUnreachable }) => isUnreachable);
  const faults = isHang ? hung : confirmed.length > 0 ? confirmed : flaws;
  const [first] = faults;
  if (first === undefined) return undefined;
  const nameOf = (nodeId: string): string => view.get('NODE', nodeId)?.description.hostname ?? nodeId;
  const nodeIds = [...new Set(faults.map(({ nodeId }) => nodeId))];
  const taskIds = [...new Set(faults.map(({ task }) => task.id))];
  const failing = taskIds.length;
  // Attribute the fault to particular proxies only if they cannot connect. Failed requests do not show that, because a proxy without
  // clients sees none fail. When a link between nodes is down, every proxy may miss some tasks and still reach others.
  const proxies = proxiesOf(view).length;
  const isLocal = Map.groupBy(faults, ({ task }) => task.id)
    .values()
    .some((own) => own.length < proxies && own.every(({ isUnreachable }) => isUnreachable));
  // Failed requests make the route only degraded if some clients are served, because one client that repeats a failing request can
  // outnumber all the others.
  const isPartial = confirmed.length === 0 || (isServed && first.failedRequests > 0);
  const { slot, nodeId: taskNodeId } = first.task;
  const replica = `${service.spec.name}${slot === 0 ? '' : `.${slot}`} on ${nameOf(taskNodeId)}`;
  const which = failing < ready ? `${failing} of ${ready} tasks fail, such as ${replica}: ` : '';
  const where = isLocal ? ` (seen from ${nodeIds.map(nameOf).join(', ')})` : '';
  // A process that hangs accepts connections until its listen queue is full. No link explains a timeout on the task's own node.
  const silent = [...Map.groupBy(faults.filter(isTimeout), ({ task }) => task.id).values()].filter(
    (own) => own.length >= proxies && own.some(({ nodeId, task }) => nodeId === task.nodeId),
  );
  const hungNodeId = silent.length < ready ? silent[0]?.[0]?.task.nodeId : undefined;
  const unreached = hungNodeId === undefined ? faults.filter(({ isUnreachable }) => isUnreachable) : [];
  return {
    health: failing < ready || isLocal || isPartial ? 'degraded' : 'down',
    error: `${which}${which === '' ? ofTasks(first.reason, failing, ready) : first.reason}${where}`,
    kind: routeFaultKindOf(first.kind, first.reason),
    nodeIds,
    taskIds,
    isUnreachable: first.isUnreachable,
    ...((first.isDropped === true || first.kind === 'ROUTE_FAULT_STALLED') && { isUnanswered: true }),
    hasHealthyTasks: failing < ready,
    isAvoided: failing < ready && taskIds.every((id) => probed.some(({ task }) => task.id === id)),
    ...(isOfRequests(first) && { ofRequests: { prefix: which } }),
    ...(hungNodeId !== undefined && { hungNodeId }),
    links: unreached.map(({ nodeId, task }) => [nodeId, task.nodeId] as const),
  };
}
