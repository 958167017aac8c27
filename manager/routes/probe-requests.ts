/**
 * A proxy probes a task when the task is new, but the answer of a project's own nginx depends on the services behind it. A deployment that
 * has changed those therefore asks the proxies to probe again.
 */
import type { Deployment } from '../../proto/model/index.ts';
import type { IngressNodeState } from '../../proto/model/routes/ingress-nodes.ts';
import type { View } from '../store/index.ts';

function requestIdOf({ id, probeRequestedAtMs }: Deployment): string | undefined {
  return probeRequestedAtMs === undefined ? undefined : `${id}/${probeRequestedAtMs}`;
}

/** The ID of the stack's latest request. */
export function probeRequestIdOf(view: View, stack: string): string | undefined {
  return view.lookup('DEPLOYMENT', 'stack', stack).map(requestIdOf).findLast(Boolean);
}

/** Whether a proxy that reports on its tasks has yet to get the deployment's request. */
export function lacksProbeRequest(deployment: Deployment, { status: { tasks, error } }: IngressNodeState): boolean {
  const id = requestIdOf(deployment);
  return id !== undefined && error === '' && tasks !== undefined && !tasks.probeRequestIds.includes(id);
}
