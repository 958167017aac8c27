/** Finds the services that a user has stopped or scaled to 0. A failure for lack of one is no evidence against a revision or its data. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { Deployment, Service } from '../../../proto/model/index.ts';
import { isScaledToZero } from '../../../proto/model/services/stop-rule.ts';
import { graphOf, reachedBy, type View } from '../../store/index.ts';
import { lastWorkingOf } from './stored-stack.ts';

const isStopped = ({ stopped, spec }: Service): boolean => stopped === true || isScaledToZero(spec);

/** The services that were stopped after the revision was judged. It has worked without any that were stopped before. */
export function stoppedSince(view: View, { services, version }: Revision): Service[] {
  return services
    .flatMap((spec) => (isScaledToZero(spec) ? [] : (view.byName('SERVICE', spec.name) ?? [])))
    .filter((service) => isStopped(service) && service.version > version);
}

/** Those of `stoppedSince` that a running service uses. */
export function stoppedDependenciesOf(view: View, revision: Revision): Service[] {
  const stopped = stoppedSince(view, revision);
  if (stopped.length === 0) return [];
  const graph = graphOf(view, revision.stack);
  const used = graph.services.flatMap((one) => (isStopped(one) ? [] : reachedBy(one.spec, graph)));
  return stopped.filter(({ id }) => used.some((one) => one.id === id));
}

/** The name of a stopped service that the running services of a rollback lack. Undefined for a deploy. */
export function lackedByRollback(view: View, { status, targetRevision, pausedIds }: Deployment): string | undefined {
  const working = targetRevision === 0 ? undefined : lastWorkingOf(view.lookup('REVISION', 'stack', status.stack));
  return working && stoppedDependenciesOf(view, working).find(({ id }) => !pausedIds.includes(id))?.spec.name;
}
