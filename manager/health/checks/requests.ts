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
import type { Service } from '../../../proto/model/index.ts';
import { countRequests, type RequestStats } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { recordOf } from '../../orchestrator/index.ts';
import { detailMs, type Bucket } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { isCovered, lastMsOf, type VerdictTest } from '../alert-history.ts';
import { covered, durationText, flapMs, need, suggest, unknown } from '../check.ts';
import type { Check, Context, Description, Verdict } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { stateAfterRepair } from '../facts/repairs.ts';
import type { ProblemKind } from '../kinds.ts';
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
import { failuresAfterOutage, idleSinceMsOf, isInOutage, latestMs } from './outages.ts';
import { routedIds } from './proxies.ts';
import { haveNewTasksFailed, releasedAtMs, replacedAtMs } from './release-times.ts';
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
/** Without stored reports, it takes this long to tell that an incident is over. */
const listenMs = 60_000;
/** An open or suspected incident lasts through this long without a ready task, because no other entry reports so short a restart. */
const restartMs = 20_000;
/** Holds back the message about an incident until the requests after a repair have been judged. */
const undecidedDelayMs = 120_000;
/** An incident is ending if this last period has no errors, although its rate would have brought at least `expectedErrorsMin`. */
const errorFreeMs = 25_000;

/** What a verdict on a service's requests is made from. */
interface Evidence extends Context {
  readonly view: View;
  readonly facts: Facts;
  readonly kind: Kind;
  readonly service: Service;
  readonly buckets: readonly Bucket[];
}

/** Detects services whose visitors get errors or slow responses. It leaves out the outages that other entries report. */
export function requestChecks(facts: Facts): Check[] {
  return kinds.map((kind) => ({
    kind: kind.kind,
    delayMs: () => flapMs,
    listDelayMs: 0,
    follows: 'domain-failing',
    historyMs: detailMs,
    subjects: routedIds,
    affected: ({ kind: changed, object }) => (changed === 'SERVICE' ? [object.id] : []),
    affectedByStats: (_, { report: { requests } }) =>
      requests.flatMap((stats) =>
        kind.isShownBy(stats) || facts.verdicts.isWatched(kind.kind, stats.serviceId) ? stats.serviceId : [],
      ),
    judge(view, id, context) {
      const service = view.get('SERVICE', id);
      if (service === undefined || domainOf(service) === undefined || service.stopped === true)
        return { state: 'removed', cause: service?.stopped ? 'the service was stopped' : 'the domain was removed' };
      const all = facts.sources.requests.buckets(id);
      const buckets = expectsUnanswered(service.spec.labels)
        ? all.map((bucket) => ({ ...bucket, counts: withoutUnanswered(bucket.counts) }))
        : all;
      return judgeRequests({ ...context, view, facts, kind, service, buckets });
    },
  }));
}

function incidentOf(verdict: Verdict | undefined): Incident | undefined {
  return verdict?.state === 'failing' ? verdict.incident : undefined;
}

/** The requests of an earlier incident, or of an outage, must not start another incident. */
const isAccountedFor: VerdictTest = (verdict) => isCovered(verdict) || incidentOf(verdict) !== undefined;

function judgeRequests(evidence: Evidence): Verdict {
  const { view, facts, kind, service, buckets, nowMs, isOpen } = evidence;
  const periods = facts.verdicts.periodsOf(kind.kind, service.id);
  const known = incidentOf(periods.at(-1)?.verdict);
  const sinceMs = lastMsOf(periods, isAccountedFor, nowMs);
  const expiresAtMs = nowMs + reportPeriodMs;
  if (isInOutage(view, facts, service, nowMs) && !isRestarting(evidence, known, sinceMs))
    return { ...covered, ...(isOpen && { expiresAtMs }) };
  const incident = known ?? findIncident(buckets, kind.symptom, sinceMs, nowMs);
  if (incident !== undefined) {
    const repairedAtMs = isOpen ? facts.repairs.repairedAtMs(incident) : facts.repairs.possiblyRepairedAtMs(incident);
    const state =
      repairedAtMs === undefined ? 'continues' : stateAfterRepair(buckets, incident, { repairedAtMs, nowMs });
    if (state === 'undecided' && known === undefined) return { ...unknown, expiresAtMs };
    if (state !== 'over' && !isOver(buckets, kind.symptom, incident, nowMs, replacedAtMs(view, service.id)))
      return { ...verdictOn(evidence, incident, state), state: 'failing', incident, expiresAtMs };
    if (known === undefined) return { ...covered, expiresAtMs };
  }
  // A crash loop is one entry, although its tasks serve for a moment after each start.
  const isJudged = kind.symptom === errors && !isCrashing(view, service);
  const counts = isJudged ? failuresAfterOutage(facts, service.id, periods, nowMs) : undefined;
  if (counts !== undefined) {
    const description = {
      ...describe(service, kind, { startMs: 0, measure: { past: noRequests } }, counts, latestMs),
      ...suspectsSince(view, facts.sources.requests, service, nowMs - latestMs),
    };
    return { state: 'failing', description, expiresAtMs };
  }
  if (facts.sources.requests.isLoading) return { ...unknown, expiresAtMs: nowMs + 1000 };
  return { state: 'ok', cause: kind.recovery, ...(sinceMs === -Infinity && { windowMs: listenMs }) };
}

/** Whether a service has only just lost its last ready task, and its requests showed the symptom before that. */
function isRestarting(
  { view, facts, kind, service, buckets, nowMs }: Evidence,
  known: Incident | undefined,
  sinceMs: number,
): boolean {
  const idleSinceMs = idleSinceMsOf(view, facts, service) ?? -Infinity;
  if (nowMs - idleSinceMs >= restartMs || isCrashing(view, service)) return false;
  // The last reports may already have the errors of the restart.
  return known !== undefined || isSuspected(buckets, kind.symptom, sinceMs, idleSinceMs - latestMs);
}

/** Describes an incident that is not over, and says whether its symptom still shows. */
function verdictOn(
  { view, facts, kind, service, buckets, nowMs }: Evidence,
  incident: Incident,
  afterRepair: 'continues' | 'undecided',
): { readonly description: Description; readonly delayMs?: number; readonly hasStopped?: boolean } {
  const [{ startMs, measure }, { requests }] = [incident, facts.sources];
  const releasedMs = releasedAtMs(view, service, startMs);
  const isCleanSince = releasedMs > 0 && countSince(buckets, measure, releasedMs).errors === 0;
  const recentMs = Math.max(startMs, nowMs - shownMs, releasedMs);
  const earlierMs = isCleanSince ? startMs : Math.max(startMs, releasedMs);
  const fromMs = countSince(buckets, measure, recentMs).errors > 0 ? recentMs : earlierMs;
  const counts = countSince(buckets, measure, fromMs);
  // Slow responses are not counted by task, and an update's failing tasks cannot explain those that began before it.
  const { state, startedAtMs: updatedAtMs } = service.update;
  const isOlder = kind.symptom !== errors && state === 'UPDATING' && startMs + reportPeriodMs < updatedAtMs;
  const description = {
    ...describe(service, kind, incident, counts, nowMs - fromMs),
    ...(!isOlder && suspectsSince(view, requests, service, fromMs)),
  };
  const waiting = (finding: string): Description => ({ ...description, ...recoveringAdvice(service, finding) });
  if (afterRepair === 'undecided')
    return { description: waiting('a node or a link has come back'), delayMs: undecidedDelayMs };
  const isPast = isCleanSince && (kind.symptom !== errors || !haveNewTasksFailed(view, requests, service.id, startMs));
  // A release that has failed before may be the very one that got those requests.
  if (isPast && recordOf(service) === undefined) return { description: waiting(earlierRelease), hasStopped: true };
  const latest = countSince(buckets, measure, nowMs - errorFreeMs);
  if (latest.errors === 0 && latest.requests * errorShare(counts) >= expectedErrorsMin)
    return { description: waiting('the latest requests were answered as usual'), hasStopped: true };
  return { description, hasStopped: hasStopped(buckets, incident) };
}

function recoveringAdvice({ spec }: Service, finding: string): Pick<Description, 'remedy' | 'wait'> {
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
  const routes = domainOf(service)?.routes.filter(({ redirectTo }) => redirectTo === undefined) ?? [];
  return {
    object: spec.name,
    title: `${routesText(routes)} ${state}`,
    cause: `${counts.errors} of ${counts.requests} requests (${percent(counts)}) in the last ${durationText(durationMs)} ${what}${usual}${afterUpdate}`,
    remedy: slowMs === undefined ? suggest('service logs', '--tail', '50', spec.name) : stats,
    ...(hangs && { insteadOfLog: stats }),
    serviceIds: [id],
    grade: errorShare(counts) >= 0.5 ? 1 : 0,
    logSource: id,
    isWaiting: hangs || slowMs !== undefined,
    needs: [
      need('tasks', id),
      need('domains', id),
      need('version', id),
      ...(slowMs === undefined ? [] : [need('responses', id)]),
    ],
  };
}
