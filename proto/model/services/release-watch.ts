/** How long an update waits for the requests to its new tasks. `ClusterSpec.releaseWatchMs` sets that. */
import type { ClusterSpec } from '../../gen/tallship/v1/ClusterSpec.ts';
import type { Service } from '../objects.ts';

/** The setting of a new cluster. It overlaps the default monitor period. */
export const releaseWatchMsDefault = 5000;
/** The setting of a cluster from an earlier release, and the least for a deploy with `--rollback-on-failure` and for a retry. */
export const extendedWatchMs = 60_000;
/** The limit while the requests raise a doubt, which is also the highest setting. */
export const doubtMsMax = 180_000;

/** How long an update may wait while its requests raise no doubt. With 0, they are not judged at all. */
export function releaseWatchMsOf(cluster: ClusterSpec | undefined, rollsBackOnFailure = false): number {
  const watchMs = cluster?.releaseWatchMs ?? extendedWatchMs;
  return rollsBackOnFailure ? extendWatch(watchMs) : watchMs;
}

/** Extends a brief watch. One that is turned off stays off. */
export function extendWatch(watchMs: number): number {
  return watchMs > 0 ? Math.max(watchMs, extendedWatchMs) : 0;
}

/** Whether a service's update waits only for more requests. The timeout of whoever waits for that update starts anew afterwards. */
export function awaitsRequests({ update }: Service): boolean {
  return update.state === 'UPDATING' && update.awaitsRequests === true;
}

export function problemsOfReleaseWatch({ releaseWatchMs = 0 }: ClusterSpec): string[] {
  return releaseWatchMs > doubtMsMax ? [`a release watch of ${releaseWatchMs / 1000}s is longer than 3m`] : [];
}
