/** The commands that bring back a service that a user has stopped or scaled to 0. */
import { isGlobal, type Service } from '../../../proto/model/index.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { lastRelease } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { suggest, type Remedy } from '../check.ts';

/** The number of replicas that a service should have: that of its stack's last deploy, or else the one before it was last changed. */
export function intendedReplicas(view: View, { spec, previousSpec }: Service): number {
  const stack = stackOf(spec);
  if (stack === undefined) return previousSpec?.replicas ?? 0;
  const last = lastRelease(view, stack);
  const revision = view.get('REVISION', `${stack}/${last?.status.rollback?.revision ?? last?.status.revision}`);
  return revision?.services.find(({ name }) => name === spec.name)?.replicas ?? 0;
}

/** The command that brings back the replicas of a service that was scaled to 0. */
export function scaleRemedy(view: View, service: Service): Remedy {
  return suggest('service scale', `${service.spec.name}=${Math.max(1, intendedReplicas(view, service))}`);
}

/** The command that starts a service which a user has stopped or scaled to 0. There is none during a deployment, which would refuse it. */
export function startRemedy(view: View, service: Service): Remedy | undefined {
  const { spec, stopped, awaitedDeployment } = service;
  const stack = stackOf(spec) ?? '';
  if (view.lookup('DEPLOYMENT', 'running').some(({ status }) => status.stack === stack)) return undefined;
  if (stopped === true)
    return awaitedDeployment === undefined ? suggest('stack start', '-p', stack, spec.name) : undefined;
  return !isGlobal(spec.mode) && spec.replicas === 0 ? scaleRemedy(view, service) : undefined;
}
