/** Finds the failed update, deploy or rollback under which the fault of a service stands. */
import type { Service } from '../../../proto/model/index.ts';
import { isRollback, outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import { lastRelease, writerOf } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { flapMs, need, type Need } from '../check.ts';
import { soonMs } from '../needs.ts';

/**
 * The update, deploy or rollback which gave the service its current spec, if it has failed. A deploy does not explain a fault that has begun
 * since the service returned to its previous spec. `sinceMs` is when the fault began.
 */
export function failedReleases(view: View, { id, spec, specVersion, update }: Service, sinceMs: number): Need[] {
  const stack = stackOf(spec) ?? '';
  const last = lastRelease(view, stack);
  const wasBack = update.state === 'ROLLBACK_COMPLETED' && sinceMs > update.completedAtMs + flapMs;
  const isWritten =
    last !== undefined &&
    specVersion > last.startVersion &&
    specVersion <= last.version &&
    (!wasBack || isRollback(last));
  return [
    ...(isWritten && last.status.state === 'DEPLOYMENT_FAILED' ? [need('release', stack)] : []),
    ...(update.state === 'UPDATE_PAUSED' ? [need('update', id)] : []),
  ];
}

/** When the deploy or the update began that gave a service its spec. */
export function releaseStartMsOf(view: View, service: Service): number {
  return writerOf(view, service)?.createdAtMs ?? (service.update.startedAtMs || service.createdAtMs);
}

/** The failed releases of services that are only suspects. One that failed long before the fault does not explain it. */
export function recentFailedReleases(view: View, suspects: readonly Service[], sinceMs: number): Need[] {
  const isRecent = ({ spec, update }: Service): boolean => {
    const atMs =
      update.state === 'UPDATE_PAUSED' ? update.startedAtMs : lastRelease(view, stackOf(spec) ?? '')?.updatedAtMs;
    return (atMs ?? 0) >= sinceMs - soonMs;
  };
  return suspects.filter(isRecent).flatMap((one) => failedReleases(view, one, sinceMs));
}

/** The services that the stack's last deploy has written, if it has failed on this service's domains. A site need not call them to suffer. */
export function rejectedByDomains(view: View, { spec, failedReleases: rejections }: Service): Service[] {
  const stack = stackOf(spec) ?? '';
  const last = lastRelease(view, stack);
  const outcome = last && outcomeOf(last);
  if (last === undefined || outcome === undefined) return [];
  const { kind } = outcome.fault;
  const isOwn =
    kind === 'route-down' ? outcome.service === spec.name : kind === 'requests-failed' && rejections !== undefined;
  if (!isOwn) return [];
  return view.lookup('SERVICE', 'stack', stack).filter(({ specVersion }) => specVersion > last.startVersion);
}
