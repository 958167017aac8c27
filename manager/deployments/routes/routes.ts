/**
 * Compares a stack's routes before and after a deploy or rollback, without side effects. Routes are matched by name, whichever service has
 * them.
 */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { RouteNames } from '../../../proto/gen/tallship/v1/RouteNames.ts';
import { formatRoute, matchRoute } from '../../../proto/model/routes/domain-name.ts';
import { optionsOf, type Deployment, type Service } from '../../../proto/model/index.ts';
import type { IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { hadRouteDown } from '../../../proto/model/legacy/error-kinds.ts';
import { isVerified } from '../../../proto/model/stacks/revisions.ts';
import { activeRoutes, claimedRoutes, domainOf, ownerOf } from '../../../proto/model/routes/routes.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { isFailedRollback, isRelease, isRollback, outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { slowStartDeadline } from '../../orchestrator/index.ts';
import {
  checkRoutes,
  isOverdue,
  requestsOf,
  startMsOf,
  type PastRequests,
  type RouteCheck,
} from '../../routes/index.ts';
import { clusterVersion, mayUse, type View } from '../../store/index.ts';
import { stoppedSince } from '../stored/stopped.ts';
import type { Assessment } from '../waits/progress.ts';

type LiveProxies = () => readonly IngressNodeState[];

/** How long after a deploy a route failure is blamed on its revision. A later failure likely has another cause. */
export const probationMs = 600_000;

export interface RouteDown {
  readonly assessment: Assessment;
  /** Whether the deployment is blamed for the route: it worked before, and is now down for every proxy or has a new partial failure. */
  readonly isBlamed: boolean;
  /** See `RouteCheck.isInService`. */
  readonly isInService: boolean;
  /** The time by which the tasks that the deployment started should have finished starting. Infinity if that is unknown. */
  readonly startedAtMs: number;
}

/**
 * The routes that work before the deployment changes anything. Undefined if the deployment has already recorded them, or the stack has no
 * routes to compare.
 */
export function routesBefore(
  view: View,
  deployment: Deployment,
  { proxies, requests }: { readonly proxies: LiveProxies; readonly requests?: PastRequests },
): RouteNames | undefined {
  const { workingRoutes, recorded, startVersion, status } = deployment;
  if (workingRoutes !== undefined || recorded !== '' || clusterVersion(view) < 4) return undefined;
  const services = view
    .lookup('SERVICE', 'stack', status.stack)
    .filter((service) => service.specVersion <= startVersion && domainOf(service) !== undefined);
  if (services.length === 0) return undefined;
  const earlier = routesBeforeFailure(view, deployment);
  if (changesNothing(deployment)) return earlier;
  const { names = [], flawed = [], answered = [], visited = [] } = earlier ?? {};
  const live = proxies();
  const checks = services.flatMap((one) => checkRoutes(view, one, live));
  const working = checks.flatMap(({ route, works }) => (works ? route : []));
  const answering = checks.flatMap(({ route, isAnswered }) => (isAnswered ? route : []));
  const wasFlawless = (route: string): boolean => names.includes(route) && !flawed.includes(route);
  const asked = activeRoutes(services).filter((route) => requests !== undefined && requestsOf(requests, route) > 0);
  return {
    names: [...new Set([...working, ...splitRoutes(view, deployment, services, working), ...names])],
    flawed: checks.flatMap(({ route, flaw }) => (flaw === undefined || wasFlawless(route) ? [] : route)),
    answered: clusterVersion(view) >= 5 ? [...new Set([...answering, ...answered])] : [],
    visited: clusterVersion(view) >= 7 ? [...new Set([...asked.map(formatRoute), ...visited])] : [],
  };
}

/**
 * The routes that worked before the previous attempt, if a deploy follows a failed deploy, or a rollback a failed rollback. A failure is
 * not the standard for its retry, so a retry that leaves those routes broken fails too. A stop, start or restart in between is skipped.
 */
function routesBeforeFailure(view: View, deployment: Deployment): RouteNames | undefined {
  const { status } = deployment;
  const last = view
    .lookup('DEPLOYMENT', 'stack', status.stack)
    .findLast((one) => one.status.number < status.number && isRelease(one));
  if (last === undefined) return undefined;
  const isRetry = isRollback(deployment) ? isFailedRollback(last) : outcomeOf(last) !== undefined && !isRollback(last);
  return isRetry ? last.workingRoutes : undefined;
}

/**
 * The deployment's new routes whose requests another working route has answered so far, such as a new `shop.test/api` under an existing
 * `shop.test`.
 */
function splitRoutes(
  view: View,
  { status, steps, targetRevision }: Deployment,
  services: readonly Service[],
  working: readonly string[],
): string[] {
  const target = view
    .lookup('REVISION', 'stack', status.stack)
    .find(({ summary }) => summary.revision === targetRevision);
  const served = activeRoutes(services);
  return (target?.services ?? steps.flatMap((step) => step.services))
    .flatMap((spec) => optionsOf(spec).domain?.routes ?? [])
    .filter(({ host, path }) => {
      const match = matchRoute(served, host, path);
      return match !== undefined && working.includes(formatRoute(match));
    })
    .map(formatRoute);
}

/** The routes of a newly written service that still belong to another service in `view`. */
export function heldRoutes(view: View, { id, spec }: Service): string[] {
  return (optionsOf(spec).domain?.routes ?? [])
    .filter((route) =>
      claimedRoutes(view.routedServices(route.host)).some(
        (held) => held.service.id !== id && formatRoute(held) === formatRoute(route),
      ),
    )
    .map(formatRoute);
}

/**
 * The ID of the stack's newest revision, if it is recorded as healthy but one of its routes went down or began to fail in part soon after
 * its deploy. A rollback's revision stays healthy, because the next rollback would otherwise return to the release that it has undone.
 */
export function disprovedRevision(view: View, stack: string, proxies: LiveProxies, nowMs: number): string | undefined {
  const last = view.lookup('REVISION', 'stack', stack).at(-1);
  if (last?.summary.status !== 'healthy' || nowMs - last.createdAtMs > probationMs) return undefined;
  const before = deploymentOf(view, last);
  if (before !== undefined && isRollback(before)) return undefined;
  // Any stopped service counts here, because a project's own proxy may name its upstream only in a file.
  if (stoppedSince(view, last).length > 0) return undefined;
  const live = proxies();
  const routes = view.lookup('SERVICE', 'stack', stack).flatMap((service) => checkRoutes(view, service, live));
  return routes.some((one) => one.cause !== undefined || newFlawOf(one, before) !== undefined) ? last.id : undefined;
}

/** Whether the proxies find that every route of the named services works, and no worse than before the revision's deploy. */
export function areRoutesProven(
  view: View,
  revision: Revision,
  names: readonly string[],
  proxies: readonly IngressNodeState[],
): boolean {
  const before = deploymentOf(view, revision);
  const checks = names
    .flatMap((name) => view.byName('SERVICE', name) ?? [])
    .flatMap((service) => checkRoutes(view, service, proxies));
  const isProven = (one: RouteCheck): boolean => one.works && !one.isDoubtful && newFlawOf(one, before) === undefined;
  return proxies.length > 0 && checks.every(isProven);
}

function deploymentOf(view: View, { stack, summary }: Revision): Deployment | undefined {
  return view.lookup('DEPLOYMENT', 'stack', stack).findLast(({ status }) => status.revision === summary.revision);
}

/** Describes how a route works worse than before the deployment, as the predicate of a sentence. Undefined if it does not. */
function newFlawOf({ route, flaw, badAnswer }: RouteCheck, deployment: Deployment | undefined): string | undefined {
  const { names = [], flawed = [], answered = [] } = deployment?.workingRoutes ?? {};
  if (flaw !== undefined && names.includes(route) && !flawed.includes(route)) return `fails in part: ${flaw}`;
  // A rollback is not compared, because the release that it restores may never have had the page.
  const isCompared = answered.includes(route) && deployment !== undefined && !isRollback(deployment);
  return badAnswer !== undefined && isCompared ? `fails: ${badAnswer}` : undefined;
}

function changesNothing(deployment: Deployment): boolean {
  return deployment.status.changes.length === 0 && !isRollback(deployment);
}

/** The routes of the assessed services that are down, in doubt or newly failing in part. Undefined if no service has a domain. */
export function routesDown(
  view: View,
  deployment: Deployment,
  assessments: readonly Assessment[],
  proxies: LiveProxies,
): RouteDown[] | undefined {
  const routed = assessments.flatMap((one) => {
    const service = view.byName('SERVICE', one.condition.name);
    return service !== undefined && domainOf(service) !== undefined ? [{ one, service }] : [];
  });
  if (routed.length === 0 || clusterVersion(view) < 4) return undefined;
  const live = proxies();
  return routed.flatMap(({ one, service }) => {
    const condition = { ...one.condition, id: service.id };
    const faults = checkRoutes(view, service, live).flatMap((check) => {
      const { route, cause } = check;
      const newFlaw = newFlawOf(check, deployment);
      const state = cause === undefined ? (newFlaw ?? describeDoubt(check)) : `is down: ${cause}`;
      if (state === undefined) return [];
      const startEndMs = (): number => startEndOf(view, deployment, suspectsOf(view, service, check, live), live);
      return {
        route,
        state,
        isBlamed:
          newFlaw !== undefined || (cause !== undefined && deployment.workingRoutes?.names.includes(route) === true),
        isInService: check.isInService,
        startedAtMs: condition.unchanged ? Infinity : startEndMs(),
      };
    });
    // Routes that fail in the same way are one fault, so that its explanation is given once.
    const groups = Map.groupBy(faults, (fault) => JSON.stringify({ ...fault, route: '' }));
    return [...groups.values()].flatMap(([first, ...others]) => {
      if (first === undefined) return [];
      const { route, state, ...verdict } = first;
      const more = others.length === 0 ? '' : `; the same applies to ${others.map((other) => other.route).join(', ')}`;
      return { assessment: { ...one, condition, problem: `${condition.name}: ${route} ${state}${more}` }, ...verdict };
    });
  });
}

/** Describes why a route is not known to serve its visitors, as the predicate of a sentence. Undefined if it is. */
function describeDoubt({ isDoubtful, doubt }: RouteCheck): string | undefined {
  return isDoubtful ? `is not known to work: ${doubt}` : undefined;
}

/**
 * Whether the stack has been deployed with a route down since its last verified revision. A rollback for that route would then undo more
 * than the current deploy.
 */
export function hasOldRouteDown(view: View, stack: string): boolean {
  const revisions = view.lookup('REVISION', 'stack', stack).map(({ summary }) => summary);
  return revisions.slice(revisions.findLastIndex(isVerified) + 1).some(hadRouteDown);
}

/**
 * The services whose start may explain a route's fault. That is usually the whole stack, because an application may answer with errors while
 * a service that it needs is starting. For an overdue task, only the services that it may be using count.
 */
function suspectsOf(
  view: View,
  service: Service,
  { isUnreachable }: RouteCheck,
  proxies: readonly IngressNodeState[],
): readonly Service[] {
  if (isUnreachable) return [service];
  const stack = view.lookup('SERVICE', 'stack', ownerOf(service.spec));
  const overdue = view.tasksOfService(service.id).find((task) => isActive(task) && isOverdue(task, proxies));
  return overdue === undefined ? stack : [service, ...stack.filter((other) => mayUse(view, overdue, other))];
}

/** When the startup time of the services' tasks ends. */
function startEndOf(
  view: View,
  deployment: Deployment,
  services: readonly Service[],
  proxies: readonly IngressNodeState[],
): number {
  return services
    .flatMap(({ id }) => view.tasksOfService(id).filter(isActive))
    .map((task) => {
      const { goodSinceMs } = task.status;
      const mayHaveReloaded = task.reload !== undefined && task.version > deployment.startVersion;
      if (goodSinceMs === 0 || mayHaveReloaded) return Infinity;
      return goodSinceMs < deployment.createdAtMs ? 0 : goodSinceMs + startMsOf(task, proxies);
    })
    .reduce((latest, atMs) => Math.max(latest, atMs), 0);
}

/**
 * When the deployment stops waiting for a new service that is to take over a working route, but stays unhealthy. A new service has no
 * update that would time out, so it gets the time that an update would give it. Infinity for any other service.
 */
export function successorDeadline(view: View, deployment: Deployment, { condition }: Assessment): number {
  const service = condition.until === 'UNTIL_HEALTHY' ? view.byName('SERVICE', condition.name) : undefined;
  const names = deployment.workingRoutes?.names ?? [];
  if (!service || !domainOf(service)?.routes.some((route) => names.includes(formatRoute(route)))) return Infinity;
  const tasks = view.tasksOfService(service.id);
  if (tasks.some(({ status }) => status.goodSinceMs !== 0)) return Infinity;
  return tasks
    .map((task) => slowStartDeadline(task, service, deployment.stepStartedAtMs))
    .reduce((earliest, atMs) => Math.min(earliest, atMs), Infinity);
}
