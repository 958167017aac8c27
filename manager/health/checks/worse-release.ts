/** Goes on comparing the requests to a domain after a release was accepted: that of its own service, or that of its stack. */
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
import { phaseOf } from '../../../proto/model/stacks/deployment.ts';
import { writerOf } from '../../deployments/index.ts';
import {
  compare,
  findRecord,
  goesBetter,
  outgrowsRecord,
  releaseOf,
  stackChangeOf,
  versionsOf,
  visitsPerMs,
  withFailedRelease,
  type Comparison,
  type ComparisonBasis,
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

interface Release {
  /** See `FailedRelease.release`. */
  readonly release: string;
  readonly changed: readonly Service[];
  readonly baseline: ComparisonBasis['baseline'];
  readonly switchedAtMs: number;
  /** Earlier requests met another release, or the restarts of other services. */
  readonly countsFromMs: number;
}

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
        releasesOf(view, view.get('SERVICE', serviceId), nowMs, comparedMs).length > 0 ? serviceId : [],
      ),
    judge(view, id, { nowMs, isOpen }) {
      const service = view.get('SERVICE', id);
      if (service === undefined) return serviceRemoved;
      if (service.update.state === 'UPDATING' || service.update.state === 'ROLLING_BACK') return unknown;
      const releases = releasesOf(view, service, nowMs, isOpen ? pastMs : comparedMs);
      if (releases.length === 0) return { state: 'ok', cause: 'that release is no longer compared' };
      const expiresAtMs = nowMs + reportPeriodMs;
      const judged = releases.map((one) => {
        const [requests, failed] = [requestsOf(view, service, one, history, nowMs), findRecord(service, one.release)];
        // Of two releases, an open entry is about the one that has a record.
        const isListed = isOpen && (releases.length === 1 || failed !== undefined);
        return { ...one, requests, failed, found: findWorse(service, requests, { nowMs, isOpen: isListed }) };
      });
      for (const { found, failed, release, changed } of judged) {
        if (found === undefined) continue;
        const isUnrecorded = outgrowsRecord(failed, found.evidence) && clusterVersion(view) >= 6;
        const record = isUnrecorded && { record: (tx: Transaction) => setRecord(tx, id, release, found.evidence) };
        return { state: 'failing', description: describe(view, service, changed, found.cause), expiresAtMs, ...record };
      }
      if (history.isLoading) return { ...unknown, expiresAtMs };
      // The entry also ends when the visitors leave, which says nothing in the release's favour.
      const refuted = judged.find(({ failed, requests }) => failed && hasRecovered(failed, requests, nowMs));
      const record = refuted && { record: (tx: Transaction) => setRecord(tx, id, refuted.release, undefined) };
      return { state: 'ok', cause: 'its requests go as well as before', ...record };
    },
  };
}

/** The releases that a service's requests judge, if they began to serve within `ageMsMax`. The likelier cause comes first. */
function releasesOf(view: View, service: Service | undefined, nowMs: number, ageMsMax: number): Release[] {
  if (service === undefined || service.stopped || domainOf(service) === undefined) return [];
  const [own, ofStack] = [ownReleaseOf(view, service, nowMs), stackReleaseOf(view, service, nowMs)];
  const isOwnLatest = ofStack?.changed.some(({ id }) => id === service.id) === true;
  return (isOwnLatest ? [own, ofStack] : [ofStack, own]).flatMap((one) =>
    one !== undefined && Math.abs(nowMs - one.switchedAtMs) < ageMsMax ? one : [],
  );
}

function ownReleaseOf(view: View, service: Service, nowMs: number): Release | undefined {
  const { releases: [baseline] = [], switchedAtMs = 0 } = { ...service.lastBaseline };
  // A change that replaces no task, such as one of labels, resets the update's state and leaves the release as it is.
  if (baseline === undefined || !['UPDATE_COMPLETED', 'UPDATE_NONE'].includes(service.update.state)) return undefined;
  const { changed = [] } = { ...stackChangeOf(view, service, nowMs) };
  // The restarts of the same deploy do not count. A service that is updated afterwards does not restart this comparison.
  const writer = writerOf(view, service);
  const isCompanion = (one: Service): boolean =>
    one.id === service.id || (writer !== undefined && writerOf(view, one)?.id === writer.id);
  const companions = changed.some(({ id }) => id === service.id) ? changed.filter(isCompanion) : [];
  const startedAtMs = service.update.state === 'UPDATE_COMPLETED' ? service.update.startedAtMs : switchedAtMs;
  const countsFromMs = Math.max(startedAtMs, ...companions.map((one) => acceptedAtMsOf(view, one)));
  return { release: releaseOf(service.spec), changed: [service], baseline, switchedAtMs, countsFromMs };
}

function stackReleaseOf(view: View, service: Service, nowMs: number): Release | undefined {
  const change = stackChangeOf(view, service, nowMs);
  if (change === undefined || change.baseline.outage !== undefined) return undefined;
  const switchedAtMs = Math.max(...change.changed.map((one) => acceptedAtMsOf(view, one)));
  return switchedAtMs <= nowMs ? { ...change, switchedAtMs, countsFromMs: switchedAtMs } : undefined;
}

/** When a service's release was accepted, and its restarts were over. Infinity if it has failed, which has an entry of its own, or is under way. */
function acceptedAtMsOf(view: View, service: Service): number {
  const { update, createdAtMs } = service;
  const writer = writerOf(view, service);
  if (writer !== undefined) return phaseOf(writer) === 'PHASE_SUCCEEDED' ? writer.updatedAtMs : Infinity;
  if (update.state !== 'UPDATE_COMPLETED' && update.state !== 'UPDATE_NONE') return Infinity;
  // Unlike a deploy, an update does not wait until the stack's domains work, so the service may still be starting.
  return Math.max(createdAtMs, update.completedAtMs) + recoveryMs;
}

function requestsOf(
  view: View,
  { id, spec }: Service,
  { baseline, switchedAtMs, countsFromMs }: Release,
  history: RequestHistory,
  nowMs: number,
): Requests {
  const [buckets, versions] = [
    history.buckets(id).filter(({ atMs }) => atMs >= countsFromMs),
    versionsOf(spec.task, view.tasksOfService(id)),
  ];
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
function setRecord(tx: Transaction, id: string, release: string, evidence: RequestEvidence | undefined): void {
  const service = tx.get('SERVICE', id);
  if (service === undefined) return;
  const atMs = findRecord(service, release)?.atMs ?? tx.nowMs;
  tx.update('SERVICE', withFailedRelease(service, release, evidence && { release, atMs, evidence }));
}

function describe(view: View, front: Service, changed: readonly Service[], finding: string): Description {
  // The remedy needs a service that the release has updated, and not one that it has created or run as a job.
  const service = changed.find(({ update }) => update.state === 'UPDATE_COMPLETED') ?? changed[0] ?? front;
  const { id, spec } = service;
  const names = changed.map((one) => one.spec.name).join(', ');
  const cause = changed.length === 1 && id === front.id ? finding : `at ${front.spec.name}, ${finding}`;
  const serviceIds = [...new Set([id, front.id, ...changed.map((one) => one.id)])];
  const entry = {
    object: spec.name,
    title: `the new release of ${changed.length === 1 ? 'service' : 'services'} ${names} is worse`,
    cause,
    remedy: logsRemedy(spec.name),
    serviceIds,
    logSource: id,
    needs: serviceIds.map((one) => need('tasks', one)),
  };
  return withStep(entry, { kind: 'requests-failed', params: { detail: cause } }, { view, service });
}
