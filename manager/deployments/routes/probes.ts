/**
 * A proxy probes a task when the task is new, but the answer of a project's own nginx depends on the services behind it. A deployment that
 * changes those therefore asks the proxies to probe again, both before its first step and before it judges the routes.
 */
import type { DeploymentStep } from '../../../proto/gen/tallship/v1/DeploymentStep.ts';
import { isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import type { Deployment, Service } from '../../../proto/model/index.ts';
import type { IngressNodeState } from '../../../proto/model/routes/ingress-nodes.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { clusterVersion, type View } from '../../store/index.ts';

/** The services with a domain that may depend on another service, which the wait step verifies as changed. */
export function frontServicesOf(view: View, { conditions }: DeploymentStep): Service[] {
  if (clusterVersion(view) < 7) return [];
  const changed = conditions.flatMap(({ name, unchanged }) => (unchanged ? [] : name));
  return conditions
    .flatMap(({ name }) => view.byName('SERVICE', name) ?? [])
    .filter((service) => domainOf(service) !== undefined && changed.some((name) => name !== service.spec.name));
}

/** The ID of the request that the deployment needs for these services at its present step, unless it has made that request. */
export function nextProbeRequestId(deployment: Deployment, fronts: readonly Service[]): string | undefined {
  if (fronts.length === 0) return undefined;
  const { id, steps, stepStartedAtMs, workingRoutes, probeRequestId } = deployment;
  const needed = [id, stepStartedAtMs, steps.length, workingRoutes === undefined ? 'before' : 'after'].join('/');
  return needed === probeRequestId ? undefined : needed;
}

/** Whether a proxy that reports on its tasks has yet to confirm the deployment's request. */
export function awaitsProbeRequest(
  view: View,
  { probeRequestId }: Deployment,
  proxies: readonly IngressNodeState[],
): boolean {
  if (probeRequestId === undefined) return false;
  return proxies.some(({ nodeId, status: { tasks, error } }) => {
    const node = view.get('NODE', nodeId);
    const canConfirm = error === '' && tasks !== undefined && node !== undefined && !isOlderThan(node, 7);
    return canConfirm && !tasks.probeRequestIds.includes(probeRequestId);
  });
}
