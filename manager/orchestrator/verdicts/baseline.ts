/** Chooses the requests that an update is compared with. */
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import { addCounts, noRequests } from '../../../proto/model/health/request-health.ts';
import { countVisits, auxiliaryAlpha, measures, type Measure } from '../../../proto/model/health/request-measures.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { errorShare, judge } from '../../../proto/model/health/verdict.ts';
import { isEqual, isFinal, type Service, type Task } from '../../../proto/model/index.ts';
import { addLatencies } from '../../../proto/model/routes/request-stats.ts';
import { countOfRelease, pastMs, type Bucket, type Report, type RequestHistory } from '../../routes/index.ts';
import { newReleaseOf, releaseOf } from './failed-releases.ts';

export type Requests = Omit<ReleaseBaseline, 'workingRoutes' | 'answeredRoutes' | 'outage'>;
type Standard = NonNullable<Service['lastBaseline']>['releases'][number];

/** The ages at which a release's past is cut into periods, for `poolSinceChange`. */
const agesMs = [0, 15_000, 30_000, 60_000, 120_000, 300_000, 900_000, 3600_000, Infinity];
/** The length of the latest period, from which the request rate and the number of open requests are taken. */
const presentMs = 120_000;
/** A release without a working route is down if at least `share` of the requests have failed in the last `periodMs`. */
const down = { periodMs: 30_000, share: 0.5 };

/** Requests that take the place of a service's past up to `untilMs`. */
export interface KnownPast {
  readonly untilMs: number;
  readonly requests: RequestCounts;
}

/** The requests to the last accepted release. That is the one in `previousSpec`, which a spec whose update has failed never becomes. */
export function requestsOfPrevious(
  { id, previousSpec, specVersion }: Service,
  tasks: readonly Task[],
  history: RequestHistory,
  nowMs: number,
  past: KnownPast = { untilMs: -Infinity, requests: noRequests },
): Requests {
  const buckets = history.buckets(id);
  const versions = previousSpec && versionsOf(previousSpec.task, tasks);
  const requests = latestRequests(buckets, versions, nowMs, past);
  const perMs = visitsPerMs(buckets, nowMs - presentMs, nowMs);
  const others = tasks.filter(({ specVersion }) => versions?.has(specVersion) === false);
  return {
    requests,
    periodMs: periodMsOf(requests, perMs),
    openRequests: mostOpen(history.reports(id, 0), others) ?? history.openRequests(id),
    specVersion,
    latencies: buckets.reduce<number[]>((sum, { latencies }) => addLatencies(sum, latencies), []),
  };
}

const periodMsOf = (requests: RequestCounts, perMs: number): number =>
  perMs > 0 ? Math.round(countVisits(requests) / perMs) : 0;

/**
 * What the service's update is compared with. A release that was found worse after its update sets no standard for a new one: neither its
 * requests, nor its outage, nor its tasks that still serve. The standard remains what that release was compared with.
 */
export function baselineOf(service: Service, nowMs: number): ReleaseBaseline | undefined {
  const { baseline, lastBaseline } = service;
  const standard = baseline && standardBefore(service, lastBaseline?.release, nowMs);
  if (baseline === undefined || standard === undefined || newReleaseOf(service) === undefined) return baseline;
  const { outage: _, ...rest } = baseline;
  const { requests, openRequests = 0 } = standard;
  const periodMs = periodMsOf(requests, usualVisitsPerMs(baseline));
  // With a `specVersion` of 0, `isOfFailedRelease` leaves all outdated tasks out of the comparison.
  return { ...rest, requests, periodMs, openRequests, specVersion: 0 };
}

export function usualVisitsPerMs({ requests, periodMs = 0 }: Pick<ReleaseBaseline, 'requests' | 'periodMs'>): number {
  return periodMs > 0 ? countVisits(requests) / periodMs : 0;
}

/** The requests in `lastBaseline`, if `release` has been rejected and they are within the reach of the service's past. */
function standardBefore(
  { failedReleases, lastBaseline }: Service,
  release: string | undefined,
  nowMs: number,
): Standard | undefined {
  const failed = failedReleases?.releases.find((one) => one.release === release);
  if (failed === undefined || lastBaseline === undefined) return undefined;
  const ageMs = Math.abs(nowMs - Math.max(failed.atMs, lastBaseline.switchedAtMs));
  return ageMs <= pastMs ? lastBaseline.releases[0] : undefined;
}

/**
 * The most requests that a release has lately had open. They are not counted by release, so only the reports from times at which no task of
 * another release ran are used. Undefined if there are none.
 */
function mostOpen(reports: readonly Report[], others: readonly Task[]): number | undefined {
  const alone = reportsWithout(others, reports);
  const last = alone.at(-1);
  return last && Math.max(...alone.filter(({ atMs }) => atMs >= last.atMs - presentMs).map(({ open }) => open));
}

/** The reports about times at which none of the tasks served. They stand in for the measures that are not counted for single tasks. */
export function reportsWithout(tasks: readonly Task[], reports: readonly Report[]): Report[] {
  const ranAt = ({ status }: Task, atMs: number): boolean =>
    status.goodSinceMs > 0 &&
    atMs >= status.goodSinceMs &&
    (!isFinal(status.state) || atMs <= status.atMs + reportPeriodMs);
  return reports.filter(({ atMs }) => !tasks.some((task) => ranAt(task, atMs)));
}

/** The requests to a release, as far back as they show no change. */
function latestRequests(
  buckets: readonly Bucket[],
  versions: ReadonlySet<number> | undefined,
  nowMs: number,
  past: KnownPast,
): RequestCounts {
  const later = buckets.filter(({ atMs }) => atMs >= past.untilMs);
  const periods = Map.groupBy(later, ({ atMs }) => agesMs.findLastIndex((ageMs) => nowMs - atMs >= ageMs));
  return poolSinceChange(
    [...agesMs.map((_, at) => countOfRelease(periods.get(at) ?? [], versions)), past.requests],
    Object.values(measures),
  );
}

/** The values of `specVersion` under which a release has run. A rollback, for example, gives it another. */
export function versionsOf(release: TaskSpec, tasks: readonly Task[]): Set<number> {
  const identity = ({ container }: TaskSpec): unknown => ({ ...container, registryAuth: '' });
  const specs = new Map(tasks.map(({ specVersion, spec }) => [specVersion, spec]));
  return new Set(specs.keys().filter((version) => isEqual(identity(specs.get(version) ?? release), identity(release))));
}

/** A service's request rate since a time, or since its first request if that is later. */
export function visitsPerMs(buckets: readonly Bucket[], sinceMs: number, nowMs: number): number {
  const firstMs = buckets.reduce((first, { atMs }) => Math.min(first, atMs), nowMs);
  const visits = countVisits(countOfRelease(buckets.filter(({ atMs }) => atMs >= sinceMs)));
  return visits / Math.max(reportPeriodMs, nowMs - Math.max(sinceMs, firstMs));
}

/**
 * Pools successive periods, newest first. It skips a period that is worse than the newer ones, so that a past outage excuses no release.
 * It stops where the newer periods are worse than all the rest, so that a present outage is not blamed on the release. Stopping needs less
 * evidence than skipping, so that a mistake errs in the release's favour.
 */
export function poolSinceChange(periods: readonly RequestCounts[], by: readonly Measure[]): RequestCounts {
  const isWorse = (a: RequestCounts, b: RequestCounts, alpha?: number): boolean =>
    by.some(({ count, margin }) => judge(count(a), count(b), margin, alpha) === 'fail');
  let sum = noRequests;
  for (const [at, period] of periods.entries()) {
    if (isWorse(sum, addCounts(...periods.slice(at)), auxiliaryAlpha)) break;
    if (!isWorse(period, sum)) sum = addCounts(sum, period);
  }
  return sum;
}

/**
 * Returns what visitors get from a release that has no working route, if that release is down. The errors of its repair are compared with these,
 * because a rollback would bring back the outage, and not the release's better past.
 */
export function outageRequests(serviceId: string, history: RequestHistory, nowMs: number): RequestCounts | undefined {
  const requests = addCounts(...history.reports(serviceId, nowMs - down.periodMs).map(({ counts }) => counts));
  return errorShare(requests) >= down.share ? requests : undefined;
}

/**
 * Returns the service with a new update status. A completed update or rollback removes the baseline. After an update, its requests become
 * `lastBaseline`, with which the health checks go on comparing. A rejected release that is restarted or restored keeps the one that it had.
 */
export function withProgress(service: Service, update: UpdateStatus, nowMs: number, clusterVersion: number): Service {
  const { baseline: _, lastBaseline: __, ...rest } = service;
  const isOver = update.state === 'UPDATE_COMPLETED' || update.state === 'ROLLBACK_COMPLETED';
  const baseline = isOver ? baselineOf(service, nowMs) : undefined;
  if (baseline === undefined) return { ...service, update };
  const release = releaseOf(service.spec);
  const comparedWith = (standard: Standard): Service => ({
    ...rest,
    update,
    lastBaseline: { releases: [standard], switchedAtMs: nowMs, ...(clusterVersion >= 6 && { release }) },
  });
  const isNew = update.state === 'UPDATE_COMPLETED' && newReleaseOf(service) !== undefined;
  const kept = isNew ? undefined : standardBefore(service, release, nowMs);
  if (kept !== undefined) return comparedWith(kept);
  if (update.state === 'ROLLBACK_COMPLETED' || baseline.outage !== undefined) return { ...rest, update };
  const { requests, periodMs = 0, openRequests = 0 } = baseline;
  return comparedWith({ requests, periodMs, openRequests, latencies: [], taskId: '' });
}
