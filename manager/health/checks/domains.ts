/** The check `domain-failing`. It finds a route's fault here, its cause in `domain-diagnosis.ts`, and its entry in `domain-verdict.ts`. */
import { isEqual, type Node, type Service } from '../../../proto/model/index.ts';
import { activeRoutes, domainOf, hostsOf, ownerOf, type ActiveRoute } from '../../../proto/model/routes/routes.ts';
import {
  isStandby,
  judgeClaim,
  judgeReports,
  judgeRetained,
  judgeTasks,
  needsTasks,
  servedRoutes,
} from '../../routes/index.ts';
import type { ChangeEvent, View } from '../../store/index.ts';
import { flapMs, type Check } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import type { ProxyReports } from '../facts/proxy-reports.ts';
import { diagnose, type DomainFault } from './domain-diagnosis.ts';
import { verdictOf } from './domain-verdict.ts';
import { relapseMs } from './outages.ts';
import { routedIds } from './proxies.ts';

/** Detects services whose domains are not served properly. It leaves out what `proxy-failed`, `tasks-failing` and `crash-loop` report. */
export function domainFailing(facts: Facts): Check {
  return {
    kind: 'domain-failing',
    delayMs: () => flapMs,
    historyMs: relapseMs,
    subjects: routedIds,
    affected: affectedServices,
    affectedByFlows: (_, { deniedServiceIds }) => deniedServiceIds,
    affectedByProxy: routedIds,
    judge(view, id, { nowMs }) {
      const service = view.get('SERVICE', id);
      if (service === undefined || hostsOf(service).length === 0)
        return { state: 'removed', cause: 'the domain was removed' };
      if (service.stopped === true) return { state: 'removed', cause: 'the service was stopped' };
      const fault = findFault(view, service, facts.proxies, nowMs);
      if (fault === undefined) return { state: 'ok', cause: 'its domains no longer fail' };
      const failure = { view, service, fault, nowMs };
      return verdictOf(failure, diagnose(failure, facts));
    },
  };
}

/** Returns the worst fault of a service's routes. */
function findFault(view: View, service: Service, reports: ProxyReports, nowMs: number): DomainFault | undefined {
  const options = domainOf(service);
  const routes = options?.routes.map((route) => ({ ...route, options })) ?? [];
  const tasks = judgeTasks(view, service, nowMs);
  const forwarded = routes.filter((route) => needsTasks(view, route) && !isStandby(view, service, route));
  const [first] = forwarded;
  if (tasks?.health === 'down' && first !== undefined)
    return { ...tasks, route: first, routes: forwarded, hasNoReadyTask: true };
  const statuses = reports.current(view);
  // During a deploy, an inactive route is not a fault, because a service that is being renamed waits for its predecessor's routes.
  const isDeploying = view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === ownerOf(service.spec));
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
  return (
    fault && { ...fault, routes: faults.filter(({ health }) => health === fault.health).map(({ route }) => route) }
  );
}

/** The served routes that only the service's old version has. The first check avoids listing all routes, because few services have any. */
function retainedRoutes(view: View, service: Service): ActiveRoute[] {
  if (!activeRoutes([service]).some(({ isRetained }) => isRetained)) return [];
  return servedRoutes(view).filter((route) => route.isRetained && route.service.id === service.id);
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
