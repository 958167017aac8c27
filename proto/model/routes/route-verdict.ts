import type { OpenProblem } from '../../gen/tallship/v1/OpenProblem.ts';
import type { RouteStatus } from '../../gen/tallship/v1/RouteStatus.ts';
import type { RouteVerdict } from '../../gen/tallship/v1/RouteVerdict.ts';

/** Whether an entry says that visitors cannot use a domain, because it is down or has no valid certificate. */
export function isDomainDown({ kind, severity }: OpenProblem): boolean {
  return severity === 'critical' && /^(domain-failing|certificate-)/.test(kind);
}

/**
 * Gives each route the verdict that agrees with `tsctl status`. A healthy route is degraded if the list has a problem for it, and a route
 * without a valid certificate is down.
 */
export function withVerdicts(routes: readonly RouteStatus[], problems: readonly OpenProblem[]): RouteStatus[] {
  const titles = new Map<RouteStatus, string>();
  for (const problem of problems.toReversed())
    for (const route of routesOf(problem, routes)) titles.set(route, problem.title);
  const invalid = problems.filter((problem) => isDomainDown(problem) && problem.kind.startsWith('certificate-'));
  const verdictOf = (route: RouteStatus): RouteVerdict => {
    const outage = invalid.find((problem) => routesOf(problem, routes).includes(route));
    const isValid = route.certificate === undefined || route.certificate.state === 'expiring';
    if (outage !== undefined && !isValid && ['healthy', 'degraded'].includes(route.health))
      return { health: 'down', error: `${outage.title}; see \`tsctl status\`` };
    const title = titles.get(route);
    if (title === undefined || route.health !== 'healthy') return { health: route.health, error: route.error };
    return { health: 'degraded', error: `${title}; see \`tsctl status\`` };
  };
  return routes.map((route) => ({ ...route, verdict: verdictOf(route) }));
}

/** The route as people see it, with the verdict in place of the health that released programs read. */
export function asJudged(route: RouteStatus): RouteStatus {
  return { ...route, ...route.verdict };
}

/** The routes that a problem is about. An entry names only services, but a certificate or a route can fail while their others work. */
function routesOf({ kind, object, serviceIds }: OpenProblem, routes: readonly RouteStatus[]): RouteStatus[] {
  const own = routes.filter(({ serviceId }) => serviceIds.includes(serviceId));
  const narrowed = own.filter(({ host, health, certificate }) => {
    if (kind === 'certificate-failed') return host === object;
    if (kind === 'certificate-expiring') return certificate?.state === 'expiring' || certificate?.state === 'expired';
    return kind === 'domain-failing' && health !== 'healthy' && health !== 'maintenance';
  });
  return narrowed.length > 0 ? narrowed : own;
}
