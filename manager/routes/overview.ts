/** Pure. The state of every route and ingress node, as users see it. */
import type { DomainRoute } from '../../proto/gen/tallship/v1/DomainRoute.ts';
import type { IngressNodeStatus } from '../../proto/gen/tallship/v1/IngressNodeStatus.ts';
import type { IngressOverview } from '../../proto/gen/tallship/v1/IngressOverview.ts';
import type { RouteStatus } from '../../proto/gen/tallship/v1/RouteStatus.ts';
import { certificateStatus, servedCertificate } from '../../proto/model/certificates.ts';
import { formatRoute } from '../../proto/model/domain-name.ts';
import { isGlobal, optionsOf, type Node, type Service } from '../../proto/model/index.ts';
import { ingressNetworkOf, runsProxy, type IngressNodeState } from '../../proto/model/ingress-nodes.ts';
import { ingressSettingsOf, isIngressNode } from '../../proto/model/ingress-settings.ts';
import { activeRoutes, ownerOf, portOfSpec } from '../../proto/model/routes.ts';
import { isActive, isServing } from '../../proto/model/task-status.ts';
import type { View } from '../store/index.ts';
import { duplicateRoutes, foreignDomains, problemsOfDomain } from './problems.ts';

type Verdict = Pick<RouteStatus, 'health' | 'error'>;
type Counts = Pick<RouteStatus, 'readyTasks' | 'desiredTasks'>;

const httpsNames = { HTTPS_REDIRECT: 'redirect', HTTPS_OPTIONAL: 'optional', HTTPS_OFF: 'off' } as const;

export function ingressOverview(view: View, proxies: readonly IngressNodeState[], nowMs: number): IngressOverview {
  const settings = ingressSettingsOf(view);
  const services = view.routedServices();
  const served = new Map(activeRoutes(services).map((route) => [formatRoute(route), route.service.id]));
  const byNode = new Map(proxies.map((proxy) => [proxy.nodeId, proxy]));
  const nodes = view
    .list('NODE')
    .filter((node) => isIngressNode(node, settings))
    .map((node) => nodeStatus(node, byNode.get(node.id), served.size > 0))
    .toSorted((a, b) => a.hostname.localeCompare(b.hostname));
  const routes = services.flatMap((service): RouteStatus[] => {
    const { id, spec } = service;
    const options = optionsOf(service).domain;
    if (options === undefined) return [];
    const { sticky, accessLog, stripPrefix } = options;
    const counts = countTasks(view, service);
    const common = { serviceId: id, service: spec.name, stack: ownerOf(spec), port: portOfSpec(spec) ?? 0, ...counts };
    return options.routes.map((route) => {
      const isServed = served.get(formatRoute(route)) === id && ingressNetworkOf(spec.task, view) !== undefined;
      const verdict = isServed
        ? (judgeTasks(view, service, counts, 'down') ??
          judgeNodes(nodes, refusalOf(view, proxies, id, route)) ??
          judgeTasks(view, service, counts, 'degraded') ?? { health: 'healthy', error: '' })
        : { health: 'inactive', error: whyInactive(view, service, route) };
      const certificate = isServed && options.https !== 'HTTPS_OFF' && certificateStatus(view, route.host, nowMs);
      const https = httpsNames[options.https];
      return {
        ...route,
        ...common,
        https,
        sticky,
        accessLog,
        stripPrefix,
        ...verdict,
        ...(certificate && { certificate }),
      };
    });
  });
  routes.sort((a, b) => (formatRoute(a) < formatRoute(b) ? -1 : 1));
  return { settings: { ...settings, acmeEabKey: '' }, routes, nodes };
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
  if (!runsProxy(node, { constraints: [] }))
    return status('unsupported', 'its agent must be upgraded to serve domains');
  if (!hasRoutes) return status('idle');
  if (proxy?.status.error) return status('failed', proxy.status.error);
  return status(proxy?.current && proxy.status.serving ? 'serving' : 'updating');
}

function countTasks(view: View, { id, spec, stopped }: Service): Counts {
  const tasks = view.tasksOfService(id);
  const replicas = isGlobal(spec.mode)
    ? new Set(tasks.filter(isActive).map(({ nodeId }) => nodeId)).size
    : spec.replicas;
  return { readyTasks: tasks.filter(isServing).length, desiredTasks: stopped ? 0 : replicas };
}

function judgeTasks(view: View, service: Service, counts: Counts, health: 'down' | 'degraded'): Verdict | undefined {
  const { readyTasks, desiredTasks } = counts;
  if (readyTasks >= (health === 'down' ? 1 : desiredTasks)) return undefined;
  if (desiredTasks === 0)
    return { health, error: service.stopped ? 'the service is stopped' : 'the service has no tasks' };
  const others = view
    .tasksOfService(service.id)
    .filter((task) => !isServing(task))
    .toSorted((a, b) => b.createdAtMs - a.createdAtMs);
  const waiting = others.find(isActive);
  const failed = others.find(({ specVersion, status }) => specVersion === service.specVersion && status.error !== '');
  const cause = waiting?.status.error || failed?.status.error || waiting?.status.message;
  return { health, error: `${readyTasks} of ${desiredTasks} tasks are ready${cause ? `: ${cause}` : ''}` };
}

function refusalOf(
  view: View,
  proxies: readonly IngressNodeState[],
  id: string,
  { host }: DomainRoute,
): Verdict | undefined {
  const reasonFor = (key = ''): string | undefined => proxies.map(({ status }) => status.refused[key]).find(Boolean);
  const [route, certificate] = [reasonFor(id), reasonFor(servedCertificate(view, host)?.id)];
  if (route !== undefined) return { health: 'down', error: `the proxy refused the service: ${route}` };
  return certificate ? { health: 'degraded', error: `the proxy refused the certificate: ${certificate}` } : undefined;
}

function judgeNodes(nodes: readonly IngressNodeStatus[], refusal: Verdict | undefined): Verdict | undefined {
  if (nodes.length === 0)
    return { health: 'down', error: 'no node meets the constraints of `tsctl ingress configure`' };
  const broken = nodes.filter(({ error }) => error !== '');
  const [first] = broken;
  if (first === undefined) return refusal;
  const others = broken.length > 1 ? ` (and ${broken.length - 1} more; see \`tsctl ingress nodes\`)` : '';
  const health = broken.length === nodes.length ? 'down' : 'degraded';
  return refusal ?? { health, error: `${first.hostname}: ${first.error}${others}` };
}

function whyInactive(view: View, { id, spec }: Service, route: DomainRoute): string {
  const rivals = view.routedServices(route.host).filter((other) => other.id !== id);
  const drivers = spec.task.networks.map(({ network }) => view.get('NETWORK', network)?.spec.driver ?? '');
  return (
    [...foreignDomains(spec, rivals), ...duplicateRoutes(spec, rivals), ...problemsOfDomain(spec, drivers)][0] ?? ''
  );
}
