import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  countSlow,
  earlierRelease,
  errorMargin,
  expectsUnanswered,
  noRequests,
  requestsMin,
  slowMsMin,
  withoutUnanswered,
} from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { errorShare, raisesDoubt } from '../../../proto/model/health/verdict.ts';
import { isFinal, isUpToDate, type Service, type Task } from '../../../proto/model/index.ts';
import { maintenanceOf } from '../../../proto/model/routes/maintenance.ts';
import { countRequests, type RequestStats } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { recordOf } from '../../orchestrator/index.ts';
import { countOfTasks, type Bucket, type RequestHistory } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { PostOutageRequests, postOutageWindowMs } from '../post-outage-requests.ts';
import { covered, durationText, flapMs, need, suggest, unknown, type Check, type Description } from '../check.ts';
import type { ProblemKind } from '../kinds.ts';
import { Repairs, stateAfterRepair } from '../repairs.ts';
import {
  countSince,
  errors,
  expectedErrorsMin,
  findIncident,
  hasStopped,
  isOver,
  isSuspected,
  slowResponses,
  type Incident,
  type Measure,
  type Symptom,
} from '../request-incident.ts';
import { areMostlyUnanswered, suspectsSince } from './failed-requests.ts';
import { isCrashing, routesText } from './services.ts';

interface Kind {
  readonly kind: ProblemKind;
  readonly symptom: Symptom;
  /** Whether a report has requests that may show the symptom. */
  readonly isShownBy: (stats: RequestStats) => boolean;
  readonly state: string;
  readonly recovery: string;
}

const kinds: readonly Kind[] = [
  {
    kind: 'requests-failing',
    symptom: errors,
    isShownBy: (stats) => countRequests(stats).errors > 0,
    state: 'failing many requests',
    recovery: 'its requests no longer fail',
  },
  {
    kind: 'requests-slow',
    symptom: slowResponses,
    isShownBy: ({ latencies }) => countSlow(latencies, slowMsMin).errors > 0,
    state: 'slow',
    recovery: 'it responds as fast as usual',
  },
];

/** An entry's cause gives the counts of at most this last period. */
const shownMs = 5 * 60_000;
/** An entry's cause mentions an update that was under way, or had ended at most this long before the incident began. */
const afterUpdateMs = 60_000;
/** A new leader without stored reports needs this long to tell whether an open incident continues. */
const listenMs = 60_000;

/** For this long after an outage has interrupted an incident, a domain that still fails in part is the only entry. */
const relapseMs = 120_000;
/** An open or suspected incident lasts through this long without a ready task, because no other entry reports so short a restart. */
const restartMs = 20_000;

/** For this long after the proxies' connections to a service have timed out, the timeouts explain its failed requests. */
const timedOutMs = 60_000;

/** Holds back the message about an incident until the requests after a repair have been judged. */
const undecidedDelayMs = 120_000;

/** An incident is ending if this last period has no errors, although its rate would have brought at least `expectedErrorsMin`. */
const errorFreeMs = 25_000;

/**
 * Detects services whose visitors get errors or slow responses. It leaves out a domain that is down or whose connections time out,
 * which `ofDomains` reports. It keeps the IDs of the services with failing requests in `failingServiceIds`.
 */
export function requestChecks(ofDomains: Check, history: RequestHistory, failingServiceIds: Set<string>): Check[] {
  /** When the proxies' connections to a service were last found to time out. */
  const timeouts = new Map<string, number>();
  const postOutage = new PostOutageRequests();
  const repairs = new Repairs();
  let startedAtMs: number | undefined;
  const bucketsOf = (view: View, id: string): Bucket[] =>
    expectsUnanswered(view.get('SERVICE', id)?.spec.labels ?? {})
      ? history.buckets(id).map((bucket) => ({ ...bucket, counts: withoutUnanswered(bucket.counts) }))
      : history.buckets(id);
  const isExcused = (view: View, service: Service, nowMs: number): boolean => {
    const verdict = ofDomains.judge(view, service.id, { nowMs, isOpen: false });
    if (verdict.state === 'failing' && verdict.description.routeFault === 'ROUTE_FAULT_TIMEOUT')
      timeouts.set(service.id, nowMs);
    // If tasks fail in other ways too, the domain's entry names the timeouts only part of the time.
    const isTimingOut = verdict.state === 'failing' && nowMs - (timeouts.get(service.id) ?? -Infinity) < timedOutMs;
    return (
      isTimingOut ||
      (verdict.state === 'failing' && verdict.description.isCritical === true) ||
      !view.tasksOfService(service.id).some(isServing) ||
      isInMaintenance(view, service)
    );
  };
  return kinds.map((kind): Check => {
    const incidents = new Map<string, Incident>();
    /** When a service's last incident ended. The requests before that must not start another one. */
    const endedAt = new Map<string, number>();
    /** When an outage that interrupted a service's incident was last seen. */
    const interruptedAt = new Map<string, number>();
    /** Since when a service with an open or suspected incident has had no ready task. */
    const idleSince = new Map<string, number>();
    /** Whether each service had an open entry when this leader first judged it. */
    const wasOpen = new Map<string, boolean>();
    /** Judges an incident that began in an outage. The time before this leader's term counts as one, unless the entry was open then. */
    const afterRepair = (
      view: View,
      id: string,
      incident: Incident,
      nowMs: number,
    ): ReturnType<typeof stateAfterRepair> => {
      const isBeforeTerm = wasOpen.get(id) === false && incident.startMs < (startedAtMs ?? 0);
      const repairedAtMs = repairs.repairedAtMs(incident) ?? (isBeforeTerm ? startedAtMs : undefined);
      if (repairedAtMs === undefined) return 'continues';
      return stateAfterRepair(bucketsOf(view, id), incident, { repairedAtMs, nowMs });
    };
    /** Whether requests showed the symptom before the last reports, which may have the errors of a restart that has just begun. */
    const wasFailing = (view: View, id: string, nowMs: number): boolean =>
      isSuspected(bucketsOf(view, id), kind.symptom, endedAt.get(id) ?? 0, nowMs - 2 * reportPeriodMs);
    return {
      kind: kind.kind,
      delayMs: () => flapMs,
      listDelayMs: 0,
      subjects: ofDomains.subjects,
      affected: ({ kind: changed, object }) => (changed === 'SERVICE' ? [object.id] : []),
      observeFlows(_, report, nowMs) {
        if (kind === kinds[0]) repairs.observeLinks(report, nowMs);
        return [];
      },
      observeStats(view, { requests: reported }, nowMs) {
        // A service's last requests are reported after its removal, when nothing would forget them again.
        const requests = reported.filter(({ serviceId }) => view.get('SERVICE', serviceId) !== undefined);
        repairs.observeNodes(view, nowMs);
        if (kind === kinds[0]) postOutage.add(requests, nowMs);
        return requests.filter(kind.isShownBy).map(({ serviceId }) => serviceId);
      },
      judge(view, id, { nowMs, isOpen }) {
        startedAtMs ??= nowMs;
        const wasFailingRequests = kind.symptom === errors && failingServiceIds.delete(id);
        const service = view.get('SERVICE', id);
        if (service === undefined || domainOf(service) === undefined || service.stopped === true) {
          for (const map of [incidents, endedAt, interruptedAt, idleSince, wasOpen, timeouts]) map.delete(id);
          postOutage.forget(id);
          if (service === undefined) history.forget(id);
          return { state: 'removed', cause: service?.stopped ? 'the service was stopped' : 'the domain was removed' };
        }
        if (!wasOpen.has(id)) wasOpen.set(id, isOpen);
        const expiresAtMs = nowMs + reportPeriodMs;
        if (Math.abs(nowMs - (interruptedAt.get(id) ?? nowMs)) > relapseMs) interruptedAt.delete(id);
        const isIdle =
          !view.tasksOfService(id).some(isServing) &&
          !isCrashing(view, service) &&
          (incidents.has(id) || idleSince.has(id) || wasFailing(view, id, nowMs));
        if (isIdle) idleSince.set(id, Math.min(idleSince.get(id) ?? nowMs, nowMs));
        else idleSince.delete(id);
        const isRestarting = nowMs - (idleSince.get(id) ?? -Infinity) < restartMs;
        if (!isRestarting && isExcused(view, service, nowMs)) {
          if (incidents.delete(id) || interruptedAt.has(id)) interruptedAt.set(id, nowMs);
          endedAt.set(id, nowMs);
          if (isInMaintenance(view, service)) postOutage.forget(id);
          else postOutage.noteOutage(id, nowMs);
          history.excuse(id);
          return { ...covered, ...(isOpen && { expiresAtMs }) };
        }
        // A domain may alternate between down and failing in part, which must not start and end this entry each time.
        if (
          interruptedAt.has(id) &&
          !incidents.has(id) &&
          !wasFailingRequests &&
          ofDomains.judge(view, id, { nowMs, isOpen: false }).state === 'failing'
        )
          return { ...covered, expiresAtMs };
        const buckets = bucketsOf(view, id);
        const sinceMs = Math.min(endedAt.get(id) ?? 0, nowMs);
        const incident = incidents.get(id) ?? findIncident(buckets, kind.symptom, sinceMs, nowMs);
        const afterRepairState = incident && afterRepair(view, id, incident, nowMs);
        if (afterRepairState === 'undecided' && !incidents.has(id)) return { ...unknown, expiresAtMs };
        if (
          incident !== undefined &&
          afterRepairState !== 'over' &&
          !isOver(buckets, kind.symptom, incident, nowMs, replacedAtMs(view, id))
        ) {
          incidents.set(id, incident);
          if (kind.symptom === errors) failingServiceIds.add(id);
          const releasedMs = releasedAtMs(view, service, incident.startMs);
          const fromMs = Math.max(incident.startMs, nowMs - shownMs, releasedMs);
          const isCleanSince = releasedMs > 0 && countSince(buckets, incident.measure, releasedMs).errors === 0;
          const isPast =
            isCleanSince && (kind.symptom !== errors || !haveNewTasksFailed(view, history, id, incident.startMs));
          const earlierMs = isCleanSince ? incident.startMs : Math.max(incident.startMs, releasedMs);
          const recent = countSince(buckets, incident.measure, fromMs);
          const counts = recent.errors > 0 ? recent : countSince(buckets, incident.measure, earlierMs);
          const durationMs = nowMs - (recent.errors > 0 ? fromMs : earlierMs);
          const isRecent = Math.abs(nowMs - (timeouts.get(id) ?? -Infinity)) < timedOutMs;
          // Slow responses are not counted by task, and an update's failing tasks cannot explain those that began before it.
          const { state, startedAtMs: updatedAtMs } = service.update;
          const isOlder =
            kind.symptom !== errors && state === 'UPDATING' && incident.startMs + reportPeriodMs < updatedAtMs;
          const described = {
            ...describe(service, kind, incident, counts, durationMs, isRecent),
            ...(!isOlder && suspectsSince(view, history, service, nowMs - durationMs)),
          };
          const description = { ...described, ...(isRecent && recoveringAdvice(service, 'the timeouts have stopped')) };
          if (afterRepairState === 'undecided') {
            const waiting = { ...described, ...recoveringAdvice(service, 'a node or a link has come back') };
            return { state: 'failing', description: waiting, delayMs: undecidedDelayMs, expiresAtMs };
          }
          // A release that has failed before may be the very one that got those requests.
          if (isPast && recordOf(service) === undefined)
            return {
              state: 'failing',
              description: { ...described, ...recoveringAdvice(service, earlierRelease) },
              hasStopped: true,
              expiresAtMs,
            };
          const latest = countSince(buckets, incident.measure, nowMs - errorFreeMs);
          const isErrorFree = latest.errors === 0 && latest.requests * errorShare(counts) >= expectedErrorsMin;
          return {
            state: 'failing',
            description: { ...description, ...(isErrorFree && recoveringAdvice(service)) },
            hasStopped: isErrorFree || hasStopped(buckets, incident),
            expiresAtMs,
          };
        }
        incidents.delete(id);
        if (incident !== undefined) endedAt.set(id, nowMs);
        // A crash loop is one entry, although its tasks serve for a moment after each start.
        const counts =
          kind.symptom === errors && !isCrashing(view, service) ? postOutage.failingCounts(id, nowMs) : undefined;
        if (counts !== undefined) {
          failingServiceIds.add(id);
          const since = { startMs: 0, measure: { past: noRequests } };
          return {
            state: 'failing',
            description: {
              ...describe(service, kind, since, counts, postOutageWindowMs),
              ...suspectsSince(view, history, service, nowMs - postOutageWindowMs),
            },
            expiresAtMs,
          };
        }
        if (history.isLoading) return { ...unknown, expiresAtMs: nowMs + 1000 };
        const isEarly = isOpen && incident === undefined && !endedAt.has(id) && nowMs < startedAtMs + listenMs;
        return isEarly ? { ...unknown, expiresAtMs } : { state: 'ok', cause: kind.recovery };
      },
    };
  });
}

function isInMaintenance(view: View, service: Service): boolean {
  return (domainOf(service)?.routes ?? []).some((route) => maintenanceOf(view, route) !== undefined);
}

/** Whether a serving task that has started since a time has failed a request, which may have been while older tasks still served. */
function haveNewTasksFailed(view: View, history: RequestHistory, serviceId: string, sinceMs: number): boolean {
  const tasks = view.tasksOfService(serviceId).filter((task) => isServing(task) && task.status.goodSinceMs > sinceMs);
  return countOfTasks(history.reports(serviceId, sinceMs), (id) => tasks.some((task) => task.id === id)).errors > 0;
}

/** The time from which the reports hold only requests to the service's present tasks. */
function replacedAtMs(view: View, serviceId: string): number {
  const serving = view.tasksOfService(serviceId).filter(isServing);
  return serving.reduce((first, { status }) => Math.min(first, status.goodSinceMs), Infinity) + reportPeriodMs;
}

/**
 * The time from which the reports hold only requests to the present release, or 0 if no other release can have caused an incident that began
 * at `startMs`. The present release has either taken over since then, or was kept or restored when a release that served at that time
 * was rolled back.
 */
function releasedAtMs(view: View, service: Service, startMs: number): number {
  const tasks = view.tasksOfService(service.id);
  const serving = tasks.filter(isServing);
  if (serving.length === 0) return 0;
  const version = serving.reduce((first, { specVersion }) => Math.min(first, specVersion), Infinity);
  const replacedMs = replacedAtMs(view, service.id);
  const marginMs = 2 * reportPeriodMs;
  // A task that is still stopping ended, as far as requests go, when it was told to stop.
  const endMsOf = ({ status, updatedAtMs }: Task): number => (isFinal(status.state) ? status.atMs : updatedAtMs);
  // Count the present release's ended tasks too, because a release that is rolled back may have replaced all of them.
  const firstVersion = Math.min(
    version,
    ...tasks.flatMap((task) => (isUpToDate(task, service) ? task.specVersion : [])),
  );
  const withdrawn = tasks.filter((task) => task.specVersion > firstVersion && !isUpToDate(task, service));
  const servedAtStart = (task: Task): boolean =>
    task.status.goodSinceMs > 0 && task.status.goodSinceMs <= startMs + marginMs && endMsOf(task) >= startMs;
  const isRolledBack = withdrawn.some(servedAtStart) && serving.every((task) => isUpToDate(task, service));
  const earlier = replacedMs > startMs + marginMs ? tasks.filter(({ specVersion }) => specVersion < version) : [];
  const others = isRolledBack ? withdrawn : earlier;
  // Allow for two more reports after a task's end, because the proxies need a moment to drop the task and to finish its open requests.
  return others.length === 0 ? 0 : others.reduce((last, task) => Math.max(last, endMsOf(task) + marginMs), replacedMs);
}

function recoveringAdvice(
  { spec }: Service,
  finding = 'the latest requests were answered as usual',
): Pick<Description, 'remedy' | 'wait'> {
  const wait = `${finding}; the entry ends unless the fault returns`;
  return { remedy: suggest('service stats', '--since', '1h', spec.name), wait };
}

function describe(
  service: Service,
  { state }: Kind,
  {
    startMs,
    measure: { past, slowMs },
  }: { readonly startMs: number; readonly measure: Pick<Measure, 'past' | 'slowMs'> },
  counts: RequestCounts,
  durationMs: number,
  hasTimeouts = false,
): Description {
  const { id, spec, update } = service;
  const percent = (one: RequestCounts): string => `${Number((100 * errorShare(one)).toPrecision(2))}%`;
  const hangs = areMostlyUnanswered(counts);
  const failed = hangs ? 'failed, mostly by waiting for an answer in vain' : 'got a 5xx status or no response';
  const stats = suggest('service stats', '--since', '1h', spec.name);
  const what = slowMs === undefined ? failed : `took longer than ${slowMs / 1000}s`;
  // A past that was about as bad, or worse, is no evidence of a fault.
  const usual =
    past.requests >= requestsMin && raisesDoubt(counts, past, errorMargin)
      ? `, compared with ${percent(past)} before`
      : '';
  const endMs = update.state === 'UPDATING' ? Infinity : Math.max(update.startedAtMs, update.completedAtMs);
  const afterUpdate =
    startMs > 0 && startMs + reportPeriodMs >= update.startedAtMs && startMs < endMs + afterUpdateMs
      ? '; that began after the last update'
      : '';
  const hint = hasTimeouts ? '; connections from the proxies to its tasks have timed out' : afterUpdate;
  const routes = domainOf(service)?.routes.filter(({ redirectTo }) => redirectTo === undefined) ?? [];
  return {
    object: spec.name,
    title: `${routesText(routes)} ${state}`,
    cause: `${counts.errors} of ${counts.requests} requests (${percent(counts)}) in the last ${durationText(durationMs)} ${what}${usual}${hint}`,
    remedy: slowMs === undefined ? suggest('service logs', '--tail', '50', spec.name) : stats,
    ...(hangs && { insteadOfLog: stats }),
    serviceIds: [id],
    grade: errorShare(counts) >= 0.5 ? 1 : 0,
    logSource: id,
    isWaiting: hangs || slowMs !== undefined,
    needs: [need('tasks', id), need('domains', id), need('version', id)],
  };
}
