/**
 * Decides whether the visitors' requests fail an update, hold it, or let it go on.
 *
 * 1. Each measure (server errors, 4xx responses, unanswered requests) compares the new release with the previous one. If one fails, and the
 *    requests after the tasks' warm-up confirm that, so does the update. See `Periods`.
 * 2. Until all have passed, the update waits: for the cluster's watch, longer in a doubt, and not at all if too few visitors come.
 * 3. When the time is up, and every proxy that still answers has reported the requests of that time, the release is accepted.
 *
 * A release that has failed before is the exception. It waits even without visitors, and fails again unless it has clearly done better.
 */
import { tsctl } from '../../../proto/base/text/command-line.ts';
import type { FailedRelease } from '../../../proto/gen/tallship/v1/FailedRelease.ts';
import type { RequestEvidence } from '../../../proto/gen/tallship/v1/RequestEvidence.ts';
import {
  countVisits,
  describeEvidence,
  auxiliaryAlpha,
  measures,
  type Measure,
} from '../../../proto/model/health/request-measures.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import type { Service } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { doubtMsMax, extendWatch } from '../../../proto/model/services/release-watch.ts';
import { countOfTasks, type Report, type RequestHistory } from '../../routes/index.ts';
import { isGood } from '../slot.ts';
import { usualVisitsPerMs } from './baseline.ts';
import { compare, type Period, type ComparisonBasis } from './comparison.ts';
import { periodsOf, type Periods, type Releases } from './periods.ts';
import { goesBetter } from './failed-releases.ts';
import { adviseOnLogs, warningsOf } from './warnings.ts';

export interface WatchContext extends Releases {
  /** The service that has the domain. */
  readonly service: Service;
  readonly requests: RequestHistory;
  /** See `earlierEvidence`. */
  readonly earlier: RequestEvidence | undefined;
  /** The nodes that run a proxy. */
  readonly proxyIds: readonly string[];
  /** See `releaseWatchMsOf`. */
  readonly watchMs: number;
  readonly isDeploying: boolean | undefined;
  readonly nowMs: number;
}

/**
 * The caller stores `evidence` for the release's next try. It is set before a failure is confirmed, because a timeout can end the update
 * first. A failure with `isRepeated` is final at once, although the tasks may still be starting.
 */
export type Watch = { readonly evidence?: RequestEvidence | undefined } & (
  | { readonly state: 'failed'; readonly cause: string; readonly isRepeated?: true }
  | {
      readonly state: 'waiting';
      /** The end of the watched time. If it has passed, only the reports about that time are awaited. */
      readonly untilMs: number;
      readonly reason?: string | undefined;
      readonly doubt?: RequestEvidence | undefined;
    }
  /** `doubt` describes the requests that still looked worse when the time was up. */
  | { readonly state: 'accepted'; readonly warnings: readonly string[]; readonly doubt?: string | undefined }
);

interface Finding {
  readonly measure: Measure;
  readonly state: 'failed' | 'passed' | 'doubtful' | 'undecided';
  /** Whether all requests together fail, whatever those after the start say. */
  readonly isWorse: boolean;
  readonly evidence: RequestEvidence;
}

/** The period that stands for the present. */
const recentMs = 30_000;

/**
 * The significance level for `afterWarmUp`. A bad warm-up fails `whole` by itself, so only this test protects such a release. It is
 * therefore divided among the measures (Bonferroni's correction).
 */
const confirmationAlpha = auxiliaryAlpha / Object.keys(measures).length;

export function watchRequests(context: WatchContext): Watch {
  const { service, baseline, update, requests, earlier, nowMs } = context;
  const reports = requests.reports(service.id, update.startedAtMs);
  const sinceMs = countedSinceMs(context);
  const periods = periodsOf(reports, (sinceMs + nowMs) / 2, context);
  const basis = { baseline, visitsPerMs: rateOf(reports), open: requests.openRequests(service.id) };
  const lowestOpen = Math.min(basis.open, ...requests.reports(service.id, nowMs - recentMs).map(({ open }) => open));
  const unpassed = Object.values(measures)
    .filter(({ isExpected }) => !isExpected(service.spec.labels))
    .map((measure) => findingOf(measure, periods, basis, lowestOpen))
    .filter(({ state }) => state !== 'passed');
  const failure = unpassed.find(({ state }) => state === 'failed');
  if (failure !== undefined) return { state: 'failed', cause: causeOf(failure, context), evidence: failure.evidence };

  const doubt = unpassed.find(({ state }) => state === 'doubtful');
  const repeated = earlier && unrefutedFinding(earlier, unpassed, periods, basis);
  const watchMs = earlier === undefined ? context.watchMs : extendWatch(context.watchMs);
  // A canary's trial is a wait of its own, and uses up none of the time, because the canary may get hardly any requests.
  const untilMs = Math.max(sinceMs, trialEndMs(context)) + (doubt === undefined ? watchMs : doubtMsMax);
  const isUndecided = doubt !== undefined || (unpassed.length > 0 && update.canary?.state !== 'CANARY_RUNNING');
  const perMs = Math.max(basis.visitsPerMs, usualVisitsPerMs(baseline), unservedVisitsPerMs(context));
  // The part of the watched time whose requests are still unknown. It runs out with the reports, and not with the clock.
  const unseenMs = untilMs - Math.max(sinceMs, requests.reportedUntilMs(context.proxyIds));
  const expectsRequests = perMs * unseenMs >= 1 && couldFail(perMs, basis);
  // Even a service without known visitors waits for the reports once the time is up, because they take only a moment.
  const expectsVerdict = isUndecided && (expectsRequests || nowMs >= untilMs);
  if (unseenMs > 0 && (expectsVerdict || repeated !== undefined)) {
    const reason = doubt
      ? `watching the requests, because more of them ${doubt.measure.symptom}`
      : repeated && 'waiting for requests, because those of an earlier try rejected this release';
    // Only a confirmed failure replaces the evidence of an earlier try.
    const evidence = earlier === undefined ? unpassed.find(({ isWorse }) => isWorse)?.evidence : undefined;
    return { state: 'waiting', untilMs, reason, doubt: (doubt ?? repeated)?.evidence, evidence };
  }

  if (repeated !== undefined)
    return { state: 'failed', cause: `${causeOf(repeated, context)}; ${adviseOnRetry(context)}`, isRepeated: true };
  const text = doubt && describeEvidence(doubt.evidence);
  return { state: 'accepted', doubt: text, warnings: warningsOf({ ...context, ...periods, reports, doubt: text }) };
}

function findingOf(
  measure: Measure,
  { whole, afterWarmUp, secondHalf }: Periods,
  basis: ComparisonBasis,
  lowestOpen: number,
): Finding {
  const { verdict, isDoubtful, candidate, reference } = compare(measure, whole, basis);
  // Slow responses raise the number of open requests for a moment. Only requests that hang keep it up, and only those fail a release.
  const fails = (period: Period, alpha?: number): boolean =>
    compare(measure, period, { ...basis, open: lowestOpen }, alpha).verdict === 'fail';
  const isWorse = verdict === 'fail' && fails(whole);
  const found = { measure, isWorse, evidence: { measure: measure.name, candidate, reference } };
  if (isWorse && fails(afterWarmUp, confirmationAlpha)) return { ...found, state: 'failed' };
  if (verdict === 'pass' || compare(measure, secondHalf, basis).verdict === 'pass')
    return { ...found, state: 'passed' };
  return { ...found, state: isDoubtful ? 'doubtful' : 'undecided' };
}

/** The requests that have failed the release, if they are not among those that are counted now: they are from another update or another leader. */
export function earlierEvidence(
  failed: FailedRelease | undefined,
  startedAtMs: number,
  requests: RequestHistory,
): RequestEvidence | undefined {
  return failed && failed.atMs < Math.max(startedAtMs, requests.startedAtMs) ? failed.evidence : undefined;
}

/** An earlier failure stands until its measure passes, or the rule finds the requests that caused it worse than the new ones. */
function unrefutedFinding(
  evidence: RequestEvidence,
  unpassed: readonly Finding[],
  { whole, secondHalf }: Periods,
  basis: ComparisonBasis,
): Finding | undefined {
  const finding = unpassed.find(({ measure }) => measure.name === evidence.measure);
  if (finding === undefined) return undefined;
  const refutes = (period: Period): boolean =>
    goesBetter(evidence, compare(finding.measure, period, basis).candidate, finding.measure);
  return refutes(whole) || refutes(secondHalf) ? undefined : { ...finding, evidence };
}

function causeOf(finding: Finding, { service, update }: WatchContext): string {
  const logs = finding.measure === measures.rejections ? adviseOnLogs(service, update.startedAtMs) : undefined;
  return [describeEvidence(finding.evidence), logs, finding.measure.advice].filter(Boolean).join('; ');
}

/** A deploy tries a paused update again, whereas `service update` does nothing unless it changes the spec. */
function adviseOnRetry({ service: { spec }, update, isDeploying }: WatchContext): string {
  const rollsBack = spec.update.failureAction === 'FAILURE_ROLLBACK' || update.canary?.state === 'CANARY_RUNNING';
  const updating = rollsBack ? 'repeat the update' : `run \`${tsctl('service', 'update', '--force', spec.name)}\``;
  const retry = isDeploying ? 'deploy again' : updating;
  return `these requests are from an earlier try of the same release; if the cause is gone, ${retry} and use the site while it waits`;
}

/** Whether a service has enough visitors for any verdict: a release that spoilt all requests for half of the longest watch would fail. */
function couldFail(perMs: number, basis: ComparisonBasis): boolean {
  const requests = (perMs * doubtMsMax) / 2;
  const fails = (measure: Measure, bad: Partial<Period['next']>): boolean =>
    compare(measure, { next: { requests, errors: 0, ...bad } }, basis).verdict === 'fail';
  return (
    fails(measures.errors, { errors: requests }) ||
    fails(measures.rejections, { rejected: requests, rejectedKnown: requests })
  );
}

/** When the first new task began to serve. If that was before the update or this leader's term, its earlier requests are not counted. */
function countedSinceMs({ update, tasks, isDirty, requests, nowMs }: WatchContext): number {
  const serving = tasks.filter((task) => isGood(task) && !isDirty(task));
  const firstMs = serving.reduce((first, { status }) => Math.min(first, status.goodSinceMs), nowMs);
  return Math.max(firstMs, update.startedAtMs, requests.startedAtMs);
}

function trialEndMs({ service, update: { canary } }: WatchContext): number {
  return canary?.startedAtMs ? canary.startedAtMs + (domainOf(service)?.canary?.durationMs ?? 0) : 0;
}

function rateOf(reports: readonly Report[]): number {
  const periodMs = (reports.at(-1)?.atMs ?? 0) - (reports[0]?.atMs ?? 0) + reportPeriodMs;
  return countVisits(countOfTasks(reports, () => true)) / periodMs;
}

/** The visitors of a service that was down are in no task's counts, because the proxies themselves answered them with errors. */
function unservedVisitsPerMs({ service, requests, nowMs }: WatchContext): number {
  return requests.reports(service.id, nowMs - recentMs).reduce((sum, { counts }) => sum + counts.errors, 0) / recentMs;
}
