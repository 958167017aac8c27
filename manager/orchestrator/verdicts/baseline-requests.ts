/** Chooses the requests that an update is compared with, and keeps them for later updates. */
import type { ReleaseRequests } from '../../../proto/gen/tallship/v1/ReleaseRequests.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import {
  addCounts,
  countSlow,
  errorShare,
  isClearlyWorse,
  isElevated,
  requestsMin,
} from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { isEqual, type Service, type Task } from '../../../proto/model/index.ts';
import { failedRequestsMin } from '../../../proto/model/routes/request-stats.ts';
import { asErrors } from './rejections.ts';
import { isClearlyBetter, sampleRequests, type RequestSample, type RequestTally } from './request-tally.ts';

/** How many releases a service keeps the counts of. */
const releasesMax = 5;
/** For this long after a rollback, worse responses of the restored release are put down to its start. */
const warmUpMs = 120_000;
/** How long the clients with long requests take to reconnect after a switch of releases or an election. */
const reconnectMs = 30_000;

/** A release without a working route is down if at least `share` of the requests have failed in the last `periodMs`. */
const outage = { periodMs: 30_000, share: 0.5 };

export function isSameRelease(a: TaskSpec, b: TaskSpec): boolean {
  return isEqual({ ...a.container, registryAuth: '' }, { ...b.container, registryAuth: '' });
}

interface Tasks {
  /** The running tasks that the update is about to replace. */
  readonly old: readonly Task[];
  /** All tasks of the service, including finished tasks. */
  readonly all: readonly Task[];
}

/**
 * Returns the requests to the last accepted release, and the service's new `LastBaseline.releases`. That release is the one in
 * `previousSpec`, which a spec that has failed never becomes. Stored counts make up for requests that this leader has not seen, as after a
 * rollback or an election.
 */
export function baselineRequests(
  { id, spec, previousSpec = spec, lastBaseline }: Service,
  { old, all }: Tasks,
  tally: RequestTally,
  nowMs: number,
): { sample: Omit<ReleaseRequests, 'taskId'>; releases: ReleaseRequests[] } {
  const { releases = [], switchedAtMs = 0 } = lastBaseline ?? {};
  const isAccepted = (task: Task): boolean => isSameRelease(task.spec, previousSpec.task);
  const acceptedIds = new Set(all.filter(isAccepted).map((task) => task.id));
  const same = releases.find(({ taskId }) => acceptedIds.has(taskId));
  const stored = same ?? releases[0];
  // The time may be in the future, because it can come from the clock of another leader.
  const sinceMs = switchedAtMs > nowMs ? 0 : switchedAtMs + reportPeriodMs;
  const isAlone = stored === undefined || (old.length > 0 && old.every(isAccepted));
  // Before the present tasks served, as during a first deploy or a restart, the proxies themselves answered with errors.
  const firstGoodMs = Math.min(nowMs, ...old.flatMap(({ status }) => status.goodSinceMs || []));
  const servingSinceMs = old.length > 0 ? firstGoodMs + 2 * reportPeriodMs : 0;
  const own = tally.recent(
    id,
    old.filter(isAccepted).map((task) => task.id),
    isAlone ? Math.max(sinceMs, servingSinceMs) : Infinity,
  );
  // The counts of another release give way sooner than the earlier counts of the same release.
  const supplemented = stored === undefined ? own : supplement(own, stored, same ? sampleRequests : requestsMin);
  const isWarmingUp = same !== undefined && nowMs < sinceMs + warmUpMs && isClearlyBetter(same.requests, own.requests);
  const counts = orAnyRelease(
    isWarmingUp ? { requests: same.requests, periodMs: same.periodMs } : supplemented,
    tally.recent(id, [], 0),
  );
  const latencies = isAlone ? tally.latencies(id, sinceMs) : [];
  const open = isAlone ? tally.open.peak(id, Math.max(sinceMs, nowMs - warmUpMs)) : 0;
  // Soon after a switch or an election, not all clients have reconnected, and the requests of a rolled-back release may still be open.
  const isEarly = !isAlone || nowMs < Math.max(sinceMs, tally.startedAtMs) + reconnectMs;
  const isRestored = same !== undefined && nowMs < sinceMs + warmUpMs;
  const sample = {
    ...counts,
    openRequests: Math.max(isRestored ? 0 : open, isEarly || isRestored ? (stored?.openRequests ?? 0) : 0),
    latencies:
      isRestored || countSlow(latencies, 0).requests < requestsMin ? (stored?.latencies ?? latencies) : latencies,
  };
  const [taskId = ''] = acceptedIds;
  const others = releases.filter((one) => one !== same && all.some((task) => task.id === one.taskId));
  return { sample, releases: [{ ...sample, taskId }, ...others].slice(0, releasesMax) };
}

/**
 * Returns what visitors get from a release that has no working route, if that release is down. The errors of its repair are compared with these,
 * because a rollback would bring back the outage, and not the release's better past.
 */
export function outageRequests(serviceId: string, tally: RequestTally, nowMs: number): RequestCounts | undefined {
  const requests = tally.countSince(serviceId, nowMs - outage.periodMs);
  return errorShare(requests) >= outage.share ? requests : undefined;
}

/**
 * Adds `stored` to `own`, unless `own` has `enough` requests or suggests that the stored ones are too low a standard. A few requests suffice
 * for that, because the sum is stored again, and would hand the errors of a broken release down to all of its successors.
 */
function supplement(own: RequestSample, stored: RequestSample, enough: number): RequestSample {
  const hasFewerErrors = own.requests.requests >= failedRequestsMin && isElevated(stored.requests, own.requests);
  if (own.requests.requests >= enough || hasFewerErrors || isClearlyBetter(own.requests, stored.requests)) return own;
  return { requests: addCounts(own.requests, stored.requests), periodMs: own.periodMs + stored.periodMs };
}

/**
 * Replaces a small sample with the service's recent requests to any release, unless those would change the standard for the worse. The
 * requests to a task that has since restarted, for example, are in no present task's counts.
 */
function orAnyRelease(own: RequestSample, any: RequestSample): RequestSample {
  const isLarger = own.requests.requests < 2 * requestsMin && any.requests.requests > own.requests.requests;
  const [ownRejected, anyRejected] = [asErrors(own.requests), asErrors(any.requests)];
  const rejectsAlike = !isElevated(anyRejected, ownRejected) && !isClearlyWorse(ownRejected, anyRejected);
  return isLarger && rejectsAlike && !isElevated(any.requests, own.requests) ? any : own;
}

/** Returns the service with a new update status. A completed update or rollback removes the baseline. */
export function withProgress(service: Service, update: UpdateStatus, nowMs: number): Service {
  const isOver = update.state === 'UPDATE_COMPLETED' || update.state === 'ROLLBACK_COMPLETED';
  const { baseline, ...rest } = service;
  // An unfinished rollback counts as a switch too, because the next update need not wait for its end.
  if ((baseline ?? service.lastBaseline) === undefined || !(isOver || update.state === 'ROLLING_BACK'))
    return { ...service, update };
  const releases = service.lastBaseline?.releases ?? [];
  return { ...(isOver ? rest : service), update, lastBaseline: { releases, switchedAtMs: nowMs } };
}
