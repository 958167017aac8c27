/** Goes on comparing a service's release with the previous one after the update has completed. */
import type { FailedRelease } from '../../../proto/gen/tallship/v1/FailedRelease.ts';
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import type { RequestEvidence } from '../../../proto/gen/tallship/v1/RequestEvidence.ts';
import { withPrior } from '../../../proto/model/health/request-health.ts';
import { measures, type Measure } from '../../../proto/model/health/request-measures.ts';
import { logsRemedy } from '../../../proto/model/health/task-advice.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { judge, raisesDoubt, type Sample } from '../../../proto/model/health/verdict.ts';
import type { Service } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import {
  compare,
  goesBetter,
  outgrowsRecord,
  recordOf,
  releaseOf,
  versionsOf,
  visitsPerMs,
  withFailedRelease,
  type Comparison,
} from '../../orchestrator/index.ts';
import { countOfRelease, detailMs, pastMs, recoveryMs, type RequestHistory } from '../../routes/index.ts';
import { clusterVersion, type Transaction, type View } from '../../store/index.ts';
import { flapMs, need, unknown, type Check, type Description } from '../check.ts';
import { withStep } from '../remedies/ways.ts';
import { allServices, serviceRemoved } from './services.ts';

/** How long after its update a release can be found worse. An entry that has begun may last for `pastMs`. */
const comparedMs = detailMs;
/** An entry ends as soon as the requests of this last period pass. */
const latestMs = 60_000;

/** The requests to a release since its update, beside those to its predecessor. */
interface Requests {
  readonly switchedAtMs: number;
  /** The end of the release's first requests. They may come long after its update. */
  readonly firstUntilMs: number;
  readonly count: (fromMs: number, untilMs?: number) => RequestCounts;
  readonly of: (measure: Measure, next: RequestCounts) => Comparison;
}

export function releaseWorse(history: RequestHistory): Check {
  return {
    kind: 'release-worse',
    delayMs: () => flapMs,
    listDelayMs: 0,
    hasHysteresis: true,
    subjects: allServices,
    affected: ({ kind, object }) => (kind === 'SERVICE' ? [object.id] : []),
    affectedByStats: (view, { report: { requests } }, nowMs) =>
      requests.flatMap(({ serviceId }) =>
        ageMsOf(view.get('SERVICE', serviceId), nowMs) < comparedMs ? serviceId : [],
      ),
    judge(view, id, { nowMs, isOpen }) {
      const service = view.get('SERVICE', id);
      if (service === undefined) return serviceRemoved;
      if (service.update.state === 'UPDATING' || service.update.state === 'ROLLING_BACK') return unknown;
      if (ageMsOf(service, nowMs) >= (isOpen ? pastMs : comparedMs))
        return { state: 'ok', cause: 'that release is no longer compared' };
      const requests = requestsOf(view, service, history, nowMs);
      const found = requests && findWorse(service, requests, { nowMs, isOpen });
      const failed = recordOf(service);
      const expiresAtMs = nowMs + reportPeriodMs;
      if (found !== undefined) {
        const isUnrecorded = outgrowsRecord(service, found.evidence) && clusterVersion(view) >= 6;
        const record = isUnrecorded && { record: (tx: Transaction) => setRecord(tx, service, found.evidence) };
        return { state: 'failing', description: describe(view, service, found.cause), expiresAtMs, ...record };
      }
      if (history.isLoading) return { ...unknown, expiresAtMs };
      // The entry also ends when the visitors leave, which says nothing in the release's favour.
      const isRefuted = failed !== undefined && requests !== undefined && hasRecovered(failed, requests, nowMs);
      const record = isRefuted && { record: (tx: Transaction) => setRecord(tx, service, undefined) };
      return { state: 'ok', cause: 'its requests go as well as before', ...record };
    },
  };
}

/** How long ago the service's update completed, or Infinity if its release has no predecessor to compare with. */
function ageMsOf(service: Service | undefined, nowMs: number): number {
  if (service?.lastBaseline === undefined || service.stopped || domainOf(service) === undefined) return Infinity;
  const { update, lastBaseline } = service;
  // A change that replaces no task, such as one of labels, resets the update's state and leaves the release as it is.
  const isCompared = update.state === 'UPDATE_COMPLETED' || update.state === 'UPDATE_NONE';
  return isCompared ? Math.abs(nowMs - lastBaseline.switchedAtMs) : Infinity;
}

function requestsOf(
  view: View,
  { id, spec, lastBaseline }: Service,
  history: RequestHistory,
  nowMs: number,
): Requests | undefined {
  const { releases: [baseline] = [], switchedAtMs = 0 } = { ...lastBaseline };
  if (baseline === undefined) return undefined;
  const [buckets, versions] = [history.buckets(id), versionsOf(spec.task, view.tasksOfService(id))];
  const count = (fromMs: number, untilMs = Infinity): RequestCounts =>
    countOfRelease(
      buckets.filter(({ atMs }) => atMs >= fromMs && atMs < untilMs),
      versions,
    );
  const rate = visitsPerMs(buckets, Math.max(switchedAtMs, nowMs - comparedMs), nowMs);
  const basis = { baseline, visitsPerMs: rate, open: history.openRequests(id) };
  const visited = buckets.filter((one) => countOfRelease([one], versions).requests > 0);
  const firstMs = Math.min(nowMs, ...visited.map(({ atMs }) => atMs));
  // The first report may cover only a moment, so the next one counts too.
  const firstUntilMs = Math.max(switchedAtMs, firstMs + reportPeriodMs) + reportPeriodMs;
  return { switchedAtMs, firstUntilMs, count, of: (measure, next) => compare(measure, { next }, basis) };
}

function findWorse(
  { spec }: Service,
  { switchedAtMs, firstUntilMs, count, of }: Requests,
  { nowMs, isOpen }: { readonly nowMs: number; readonly isOpen: boolean },
): { readonly cause: string; readonly evidence: RequestEvidence } | undefined {
  const warmUpEndMs = switchedAtMs + recoveryMs;
  const [start, afterWarmUp] = [count(0, warmUpEndMs), count(warmUpEndMs)];
  const [secondHalf, latest] = [count((switchedAtMs + nowMs) / 2), count(nowMs - latestMs)];
  // Until there are enough requests from after its start, a release is judged by its first ones.
  const isDoubtfulAtFirst = (measure: Measure): boolean =>
    nowMs < warmUpEndMs + latestMs && of(measure, count(0, firstUntilMs)).isDoubtful;
  // A release that served well at first is an unlikely cause of later errors. `requests-failing` reports those.
  const failsAfterWarmUp = (measure: Measure): boolean =>
    of(measure, afterWarmUp).verdict === 'fail' &&
    judge(measure.count(afterWarmUp), measure.count(start), measure.margin) !== 'fail';
  const begins = (measure: Measure): boolean =>
    of(measure, count(0)).verdict === 'fail' && (isDoubtfulAtFirst(measure) || failsAfterWarmUp(measure));
  const lasts = (measure: Measure): boolean =>
    of(measure, secondHalf).isDoubtful && of(measure, latest).verdict !== 'pass';
  const worse = Object.values(measures).find(
    (measure) => !measure.isExpected(spec.labels) && lasts(measure) && (isOpen || begins(measure)),
  );
  if (worse === undefined) return undefined;
  const { candidate, reference } = of(worse, failsAfterWarmUp(worse) ? afterWarmUp : count(0));
  const cause = [worse.describe(candidate, reference), worse.advice].filter(Boolean).join('; ');
  return { cause, evidence: { measure: worse.name, candidate, reference } };
}

/** Compares with the record's own counts, because the record can be older than the baseline. */
function hasRecovered(
  { evidence, atMs }: FailedRelease,
  { switchedAtMs, count, of }: Requests,
  nowMs: number,
): boolean {
  const measure = Object.values(measures).find(({ name }) => name === evidence.measure);
  if (measure === undefined) return false;
  const since = (fromMs: number): Sample => of(measure, count(Math.max(fromMs, atMs))).candidate;
  const [secondHalf, latest] = [since((switchedAtMs + nowMs) / 2), since(nowMs - latestMs)];
  const reference = withPrior(evidence.reference);
  return (
    judge(latest, reference, measure.margin) === 'pass' ||
    (goesBetter(evidence, secondHalf, measure) && !raisesDoubt(secondHalf, reference, measure.margin))
  );
}

/** Stores the evidence against the release that was judged, even if it has been replaced since. Without evidence, removes its record. */
function setRecord(tx: Transaction, { id, spec }: Service, evidence: RequestEvidence | undefined): void {
  const [service, release] = [tx.get('SERVICE', id), releaseOf(spec)];
  if (service === undefined) return;
  const atMs = recordOf({ ...service, spec })?.atMs ?? tx.nowMs;
  tx.update('SERVICE', withFailedRelease(service, release, evidence && { release, atMs, evidence }));
}

function describe(view: View, service: Service, cause: string): Description {
  const { id, spec } = service;
  const entry = {
    object: spec.name,
    title: `the new release of service ${spec.name} is worse`,
    cause,
    remedy: logsRemedy(spec.name),
    serviceIds: [id],
    logSource: id,
    needs: [need('tasks', id)],
  };
  return withStep(entry, { kind: 'requests-failed', params: { detail: cause } }, { view, service });
}
