import type { DomainRoute } from '../../../proto/gen/tallship/v1/DomainRoute.ts';
import type { ProxyStatus } from '../../../proto/gen/tallship/v1/ProxyStatus.ts';
import { logsRemedy, traceRemedy } from '../../../proto/model/health/task-advice.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { isEqual, isGlobal, type Node, type Service } from '../../../proto/model/index.ts';
import { runsProxy } from '../../../proto/model/routes/ingress-nodes.ts';
import { ingressSettingsOf, isIngressNode } from '../../../proto/model/routes/ingress-settings.ts';
import { failingStatuses } from '../../../proto/model/routes/request-stats.ts';
import { activeRoutes, domainOf, hostsOf, ownerOf, type ActiveRoute } from '../../../proto/model/routes/routes.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import {
  isStandby,
  judgeClaim,
  judgeReports,
  judgeRetained,
  judgeTasks,
  needsTasks,
  noIngressNode,
  proxyErrorOf,
  servedRoutes,
  type RequestHistory,
  type RouteFault,
} from '../../routes/index.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import {
  covered,
  flapMs,
  listDelayMs,
  nameOf,
  need,
  suggest,
  type Check,
  type Description,
  type Remedy,
  type Verdict,
} from '../check.ts';
import type { Denials } from './denials.ts';
import { isConfined, outageMsOf, recentMs, refineFault, suspectsSince } from './failed-requests.ts';
import { memberOf } from './nodes.ts';
import { portAdvice } from './port-advice.ts';
import { restartRemedy } from './restart-advice.ts';
import { faultOf, isCrashing, routesText } from './services.ts';
import { downText } from './silent-proxies.ts';
import { scaleRemedy } from './start-advice.ts';

/** The placeholder node ID under which the problem `proxy-failed` is reported while there is no ingress node. */
const anyNode = 'any';
/**
 * The delays for a domain whose only tasks are starting, or waiting for their image or data. After them, the domain counts as down even if
 * the tasks may yet become ready.
 */
const slowStart = { listDelayMs: 20_000, delayMs: 180_000 };

/** How much later than the first proxy the others may find that a task fails. */
const proxyLagMs = 10_000;

const routedIds = (view: View): string[] => view.routedServices().map(({ id }) => id);

function hasFault({ error, refused, tasks }: ProxyStatus): boolean {
  const { faults = [], suspects = [], flaws = [], drops = [], answers } = tasks ?? {};
  if (answers?.bad.some(({ status }) => failingStatuses.has(status))) return true;
  return (
    error !== '' || Object.keys(refused).length + faults.length + suspects.length + flaws.length + drops.length > 0
  );
}

/** The last status of each proxy, by node ID. */
export class ProxyReports {
  readonly #statuses = new Map<string, ProxyStatus>();

  get(nodeId: string): ProxyStatus | undefined {
    return this.#statuses.get(nodeId);
  }

  /** Records a proxy's status, and returns whether the checks must run again. That is the case only while some proxy reports a fault. */
  observe(nodeId: string, status: ProxyStatus | undefined): boolean {
    const needsCheck = this.#statuses.values().some(hasFault) || (status !== undefined && hasFault(status));
    if (status === undefined) this.#statuses.delete(nodeId);
    else this.#statuses.set(nodeId, status);
    return needsCheck;
  }

  /**
   * Returns the statuses of the nodes that currently run a proxy. The others are filtered out, because a node that stops being an ingress
   * node does not withdraw its status.
   */
  current(view: View): Map<string, ProxyStatus> {
    const entries = this.#statuses.entries().filter(([id]) => {
      const node = view.get('NODE', id);
      return node !== undefined && runsProxy(node, ingressSettingsOf(view));
    });
    return new Map(entries);
  }
}

/** Detects ingress nodes whose proxy fails, and a cluster without an ingress node. Its subjects are nodes. */
export function proxyFailed(reports: ProxyReports): Check {
  const subjects = (view: View): string[] => [anyNode, ...view.list('NODE').map(({ id }) => id)];
  return {
    kind: 'proxy-failed',
    delayMs: () => flapMs,
    subjects,
    affected({ kind, object, previous }, view) {
      if (kind === 'NODE') return [anyNode, object.id];
      const isRouted = kind === 'SERVICE' && [object, previous].some((one) => one && domainOf(one));
      return isRouted || kind === 'INGRESS_SETTINGS' ? subjects(view) : [];
    },
    judge(view, id) {
      const settings = ingressSettingsOf(view);
      const verdict = (object: string, title: string, cause: string, remedy: Remedy): Verdict => {
        const scope = { serviceIds: routedIds(view), nodeIds: id === anyNode ? [] : [id], isCritical: true };
        const needs = [need('node', id)];
        if (scope.serviceIds.length === 0) return { state: 'removed', cause: 'no service has a domain' };
        return { state: 'failing', description: { object, title, cause, remedy, needs, ...scope } };
      };
      if (id === anyNode)
        return view.list('NODE').some((node) => isIngressNode(node, settings))
          ? { state: 'ok', cause: 'there is an ingress node again' }
          : verdict('ingress', 'no node serves the domains', noIngressNode, suggest('ingress configure'));
      const node = memberOf(view, id);
      if (node === undefined || !isIngressNode(node, settings))
        return { state: 'removed', cause: 'the node no longer serves domains' };
      if (node.status.state === 'DOWN') return covered;
      const cause = proxyErrorOf(node, reports.get(id));
      if (cause === '') return { state: 'ok', cause: 'the proxy works again' };
      return verdict(nameOf(node), `the proxy of node ${nameOf(node)} fails`, cause, suggest('doctor', nameOf(node)));
    },
  };
}

/**
 * Detects services whose domains are not served properly. It leaves out what `proxy-failed`, `tasks-failing` and `crash-loop` report.
 * `failingServiceIds` has the IDs of the services that `requests-failing` reports.
 */
export function domainFailing(
  reports: ProxyReports,
  history: RequestHistory,
  denials: Denials,
  failingServiceIds: ReadonlySet<string>,
): Check {
  return {
    kind: 'domain-failing',
    delayMs: () => flapMs,
    subjects: routedIds,
    affected: affectedServices,
    judge(view, id, { nowMs }) {
      const service = view.get('SERVICE', id);
      if (service === undefined || hostsOf(service).length === 0)
        return { state: 'removed', cause: 'the domain was removed' };
      if (service.stopped === true) return { state: 'removed', cause: 'the service was stopped' };
      const { name } = service.spec;
      const options = domainOf(service);
      const routes = options?.routes.map((route) => ({ ...route, options })) ?? [];
      const tasks = judgeTasks(view, service, nowMs);
      const forwarded = routes.filter((route) => needsTasks(view, route) && !isStandby(view, service, route));
      if (tasks?.health === 'down' && forwarded.length > 0)
        return judgeOutage(view, service, { ...tasks, routes: forwarded }, nowMs);
      const statuses = reports.current(view);
      // During a deploy, an inactive route is not a fault, because a service that is being renamed waits for its predecessor's routes.
      const isDeploying = view
        .lookup('DEPLOYMENT', 'running')
        .some(({ status }) => status.stack === ownerOf(service.spec));
      const faults = routes.flatMap((route) => {
        const fault = judgeClaim(view, service, route) ?? judgeReports(view, service, route, statuses);
        return fault === undefined || (fault.health === 'inactive' && isDeploying) ? [] : [{ route, ...fault }];
      });
      // During a deploy or update, do not judge a route that only the service's old version has by its tasks, because those tasks are
      // expected to stop.
      const isReleasing = isDeploying || service.update.state === 'UPDATING';
      for (const route of retainedRoutes(view, service)) {
        const outage = isReleasing || !needsTasks(view, route) ? undefined : judgeRetained(view, route);
        const fault = outage ?? judgeReports(view, service, route, statuses);
        if (fault !== undefined) faults.push({ route, ...fault });
      }
      const fault = faults.find(({ health }) => health !== 'degraded') ?? faults[0];
      if (fault === undefined) return { state: 'ok', cause: 'its domains no longer fail' };
      const affected = faults.filter(({ health }) => health === fault.health).map(({ route }) => route);
      const health = isStandby(view, service, fault.route) ? 'standby' : fault.health;
      if (fault.nodeIds === undefined)
        return failing(
          view,
          service,
          affected,
          { ...fault, health },
          suggest('ingress inspect', formatRoute(fault.route)),
        );
      // List a task's fault without a delay, because the proxy has already confirmed it.
      const confirmed = (error: string, remedy: Remedy, more: Partial<Description> = {}): Failing => {
        const { description } = failing(view, service, affected, { ...fault, error }, remedy);
        return { state: 'failing', description: { ...description, ...more }, listDelayMs: 0 };
      };
      const hanging = (error: string): Failing => {
        const restart = restartRemedy(view, service, fault);
        const ofLog = { logSource: id, isWaiting: true, insteadOfLog: traceRemedy(service, fault.route) };
        return restart === undefined ? confirmed(error, logsRemedy(name), ofLog) : confirmed(error, restart);
      };
      if (fault.hungNodeId !== undefined) {
        const node = view.get('NODE', fault.hungNodeId);
        const finding = `the task on ${node ? nameOf(node) : fault.hungNodeId} accepts no connection even from its own node, so it probably hangs`;
        return hanging(`${fault.error}; ${finding}`);
      }
      const port = fault.kind === 'ROUTE_FAULT_REFUSED' ? portAdvice(view, service) : undefined;
      if (port !== undefined) return confirmed(`${fault.error}; ${port.finding}`, port.remedy);
      if (fault.isUnreachable === true || fault.kind === 'ROUTE_FAULT_LABELS')
        return confirmed(fault.error, traceRemedy(service, fault.route));
      const denial = denials.get(id, nowMs);
      if (denial === undefined) {
        const isStalled = fault.kind === 'ROUTE_FAULT_STALLED';
        const isOfTask = isConfined(history, service, fault, nowMs);
        // While the whole service fails a share of its requests, chance decides which of its tasks looks worst at a given moment.
        if (!isStalled && !isOfTask && fault.health === 'degraded' && failingServiceIds.has(id))
          return { ...covered, expiresAtMs: nowMs + reportPeriodMs };
        const refined = isStalled ? undefined : refineFault(history, service, fault, nowMs);
        const { error, hangs } = refined ?? { error: fault.error, hangs: isStalled };
        // The proxies name no tasks for a route that is down by its requests.
        const suspects = suspectsSince(view, history, service, nowMs - recentMs);
        const remedy = (isOfTask ? restartRemedy(view, service, fault) : undefined) ?? logsRemedy(name);
        const { description, ...delays } = hangs ? hanging(error) : confirmed(error, remedy, { logSource: id });
        const verdict = {
          ...delays,
          description: { ...description, ...suspects, suspectTaskIds: fault.taskIds ?? suspects.suspectTaskIds },
          ...((refined !== undefined || fault.isAvoided === true) && { expiresAtMs: nowMs + reportPeriodMs }),
          // The proxies confirm an outage late, and that time counts toward the delay. What remains lets a cause be listed first.
          ...(outageMsOf(history, id) >= flapMs && { delayMs: listDelayMs }),
        };
        // If every task fails, the proxies that still count the route as served may only have yet to read their counters.
        const mayBeDown = fault.health === 'degraded' && fault.hasHealthyTasks === false;
        return mayBeDown ? { ...verdict, listDelayMs: proxyLagMs } : verdict;
      }
      const flows = suggest('network flows', '--filter', 'status=denied', '--filter', `source=${name}`);
      return { ...confirmed(`${fault.error}; ${denial.text}`, flows), expiresAtMs: denial.expiresAtMs };
    },
  };
}

/** The served routes that only the service's old version has. The first check avoids listing all routes, because few services have any. */
function retainedRoutes(view: View, service: Service): ActiveRoute[] {
  if (!activeRoutes([service]).some(({ isRetained }) => isRetained)) return [];
  return servedRoutes(view).filter((route) => route.isRetained && route.service.id === service.id);
}

function judgeOutage(
  view: View,
  service: Service,
  fault: RouteFault & { routes: DomainRoute[] },
  nowMs: number,
): Verdict {
  if (isCrashing(view, service) || faultOf(view, service, nowMs) !== undefined) return covered;
  const { name, mode, replicas } = service.spec;
  const verdict = (remedy: Remedy): Failing => failing(view, service, fault.routes, fault, remedy);
  if (!isGlobal(mode) && replicas === 0) return verdict(scaleRemedy(view, service));
  const isStarting = view.tasksOfService(service.id).some(isActive);
  return { ...verdict(suggest('service ps', '--no-trunc', name)), ...(isStarting && slowStart) };
}

type Failing = Extract<Verdict, { state: 'failing' }>;

const states = {
  inactive: 'not served',
  standby: 'served by another service',
  degraded: 'failing in part',
};

function failing(
  view: View,
  service: Service,
  routes: readonly DomainRoute[],
  {
    health,
    error,
    kind,
    isUnanswered,
    nodeIds = [],
    taskIds = [],
    links = [],
  }: Omit<RouteFault, 'health'> & { health: keyof typeof states | 'down' },
  remedy: Remedy,
): Failing {
  const { id, spec } = service;
  const title = `${routesText(routes)} ${health === 'down' ? downText(view, service) : states[health]}`;
  const description = {
    object: spec.name,
    title,
    cause: error,
    remedy,
    routeFault: kind,
    isUnanswered,
    serviceIds: [id],
    nodeIds,
    suspectTaskIds: taskIds,
    parts: routes.map(formatRoute),
    needs: links.map((link) => need('link', ...link)),
    isCritical: health === 'inactive' || health === 'down',
  };
  return { state: 'failing', description };
}

function affectedServices({ kind, action, object, previous }: ChangeEvent, view: View): string[] {
  if (kind === 'TASK') return [object.serviceId];
  if (kind === 'SERVICE') {
    const hosts = [object, previous].flatMap((one) => (one ? hostsOf(one) : []));
    return [object.id, ...hosts.flatMap((host) => view.routedServices(host).map(({ id }) => id))];
  }
  if (kind === 'DEPLOYMENT') {
    const services = object.status.state === previous?.status.state ? [] : view.routedServices();
    return services.filter(({ spec }) => ownerOf(spec) === object.status.stack).map(({ id }) => id);
  }
  const traitsOf = (node?: Node): unknown => [node?.spec, node?.status.state, node?.description.capabilities];
  const isNodeChanged = kind === 'NODE' && (action === 'removed' || !isEqual(traitsOf(object), traitsOf(previous)));
  return kind === 'INGRESS_SETTINGS' || kind === 'SECRET' || isNodeChanged ? routedIds(view) : [];
}
