/** Decides whether the visitors' requests fail an update, hold it, or let it go on. */
import type { ReleaseBaseline } from '../../../proto/gen/tallship/v1/ReleaseBaseline.ts';
import type { UpdateStatus } from '../../../proto/gen/tallship/v1/UpdateStatus.ts';
import { countVisits, lenientAlarms, measures, type Measure } from '../../../proto/model/health/request-measures.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { raisesDoubt } from '../../../proto/model/health/verdict.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { doubtMsMax, thorough } from '../../../proto/model/services/release-watch.ts';
import { countOfTasks, type Report, type RequestHistory } from '../../routes/index.ts';
import type { IsDirty } from '../dirty.ts';
import { isGood } from '../slot.ts';
import { latestRequests, versionsOf } from './baseline.ts';
import { compare, usualVisitsPerMs, type Period, type Standard } from './comparison.ts';
import { adviseOnLogs, warningsOf } from './warnings.ts';

export interface WatchContext {
  readonly service: Service;
  readonly baseline: ReleaseBaseline;
  readonly update: UpdateStatus;
  readonly tasks: readonly Task[];
  readonly isDirty: IsDirty;
  /** When a new task's time to start is over. */
  readonly startEndOf: (task: Task) => number;
  readonly requests: RequestHistory;
  /** See `releaseWatchMsOf`. */
  readonly watchMs: number;
  readonly nowMs: number;
}

export type Watch =
  | { readonly state: 'failed'; readonly cause: string }
  /** `doubt` has no counts, because every change of its text is stored. */
  | { readonly state: 'waiting'; readonly untilMs: number; readonly doubt?: string }
  /** `doubt` describes the requests that still looked worse when the time was up. */
  | { readonly state: 'accepted'; readonly warnings: readonly string[]; readonly doubt?: string | undefined };

/** The same requests, seen in three ways because an app may answer badly while it starts. */
interface Periods {
  /** All requests since the update began. */
  readonly whole: Period;
  /** Those that each task got after its time to start. They have to confirm a failure of the whole. */
  readonly settled: Period;
  /** Those of the later half of the time. If they pass, they lift a doubt that the start has raised. */
  readonly late: Period;
}

interface Finding {
  readonly measure: Measure;
  readonly state: 'failed' | 'passed' | 'doubtful' | 'open';
  readonly describe: () => string;
}

/** The period that stands for the present. */
const recentMs = 30_000;

export function watchRequests(context: WatchContext): Watch {
  const { service, baseline, update, requests, nowMs } = context;
  const isRetry = wasTried(context);
  const watchMs = isRetry ? thorough(context.watchMs) : context.watchMs;
  const reports = requests.reports(service.id, update.startedAtMs);
  const sinceMs = countedSinceMs(context);
  const periods = periodsOf(reports, (sinceMs + nowMs) / 2, context);
  const standard = { baseline, visitsPerMs: rateOf(reports), open: requests.openRequests(service.id) };
  const lowestOpen = Math.min(standard.open, ...requests.reports(service.id, nowMs - recentMs).map(({ open }) => open));
  const findings = Object.values(measures)
    .filter(({ isExpected }) => !isExpected(service.spec.labels))
    .map((measure) => findingOf(measure, periods, standard, lowestOpen));
  const find = (wanted: Finding['state']): Finding | undefined => findings.find(({ state }) => state === wanted);
  const [failure, doubt] = [find('failed'), find('doubtful')];
  if (failure !== undefined) return { state: 'failed', cause: causeOf(failure, context) };

  // A canary's trial is a wait of its own, and uses up none of the time, because the canary may get hardly any requests.
  const isUndecided = doubt !== undefined || (find('open') !== undefined && update.canary?.state !== 'CANARY_RUNNING');
  const untilMs = Math.max(sinceMs, trialEndMs(context)) + (doubt === undefined ? watchMs : doubtMsMax);
  const perMs = Math.max(standard.visitsPerMs, usualVisitsPerMs(baseline), failuresPerMs(context));
  if (isUndecided && perMs * (untilMs - nowMs) >= 1 && couldFail(perMs, standard)) {
    const reason = doubt && { doubt: `watching the requests, because more of them ${doubt.measure.symptom}` };
    return { state: 'waiting', untilMs, ...reason };
  }
  const standing = isRetry ? standingFailure(findings, periods.whole, standard, context) : undefined;
  if (standing !== undefined) return { state: 'failed', cause: causeOf(standing, context) };
  const text = doubt?.describe();
  return { state: 'accepted', doubt: text, warnings: warningsOf({ ...context, ...periods, reports, doubt: text }) };
}

function findingOf(measure: Measure, periods: Periods, standard: Standard, lowestOpen: number): Finding {
  const { whole, settled, late } = periods;
  const { verdict, isDoubtful, describe } = compare(measure, whole, standard);
  // Slow responses raise the number of open requests for a moment. Only requests that hang keep it up, and only those fail a release.
  const fails = (period: Period, falseAlarms?: number): boolean =>
    compare(measure, period, { ...standard, open: lowestOpen }, falseAlarms).verdict === 'fail';
  if (verdict === 'fail' && fails(whole) && fails(settled, lenientAlarms))
    return { measure, describe, state: 'failed' };
  if (verdict === 'pass' || compare(measure, late, standard).verdict === 'pass')
    return { measure, describe, state: 'passed' };
  return { measure, describe, state: isDoubtful ? 'doubtful' : 'open' };
}

/** Whether the release has tasks from an earlier update, which did not accept it. */
function wasTried({ baseline, update, tasks, isDirty }: WatchContext): boolean {
  return tasks.some(
    (task) => !isDirty(task) && task.createdAtMs < update.startedAtMs && task.specVersion >= baseline.specVersion,
  );
}

/** A failure that the release's earlier requests prove. It stands unless those of this try, which are in `fresh`, have gone better. */
function standingFailure(
  findings: readonly Finding[],
  fresh: Period,
  standard: Standard,
  { service: { id, spec, previousSpec }, tasks, requests, nowMs }: WatchContext,
): Finding | undefined {
  const of = ({ task }: Service['spec']): Period['next'] =>
    latestRequests(requests.buckets(id), versionsOf(task, tasks), nowMs);
  const known = { next: of(spec), ...(previousSpec && { old: of(previousSpec) }) };
  for (const { measure } of findings.filter(({ state }) => state !== 'passed')) {
    const { verdict, describe } = compare(measure, known, standard);
    const now = measure.count(fresh.next);
    if (verdict !== 'fail' || (now.requests > 0 && raisesDoubt(measure.count(known.next), now, measure.worseBy)))
      continue;
    const advice = 'this counts the earlier try too; if the cause is gone, deploy again while the site has visitors';
    return { measure, state: 'failed', describe: () => `${describe()}; ${advice}` };
  }
  return undefined;
}

function causeOf({ measure, describe }: Finding, { service, update }: WatchContext): string {
  const logs = measure === measures.rejections ? adviseOnLogs(service, update.startedAtMs) : undefined;
  return [describe(), logs, measure.advice].filter(Boolean).join('; ');
}

/** Whether a service has enough visitors for any verdict: a release that spoilt all requests for half of the longest watch would fail. */
function couldFail(perMs: number, standard: Standard): boolean {
  const requests = (perMs * doubtMsMax) / 2;
  const fails = (measure: Measure, bad: Partial<Period['next']>): boolean =>
    compare(measure, { next: { requests, errors: 0, ...bad } }, standard).verdict === 'fail';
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

function periodsOf(reports: readonly Report[], middleMs: number, context: WatchContext): Periods {
  const { baseline, update, tasks, isDirty, startEndOf } = context;
  // A report covers the period before it. The first one about a task that is older than the update has requests from before that.
  const firstMsOf = ({ status }: Task): number =>
    update.startedAtMs + (status.goodSinceMs < update.startedAtMs ? reportPeriodMs : 0);
  const count = (some: readonly Task[], sinceMsOf: (task: Task) => number): Period['next'] => {
    const sinceMs = new Map(some.map((task) => [task.id, Math.max(firstMsOf(task), sinceMsOf(task))]));
    return countOfTasks(reports, (id, atMs) => atMs >= (sinceMs.get(id) ?? Infinity));
  };
  const next = tasks.filter((task) => !isDirty(task) && task.status.goodSinceMs > 0);
  // The tasks of a release that has failed since the baseline was taken belong to neither side.
  const old = tasks.filter((task) => isDirty(task) && task.specVersion < baseline.specVersion);
  // Once the old tasks are gone, their last requests stand for what they would do now.
  const lastOldMs = reports.findLast((report) => old.some(({ id }) => report.tasks[id]?.requests))?.atMs ?? Infinity;
  const since = (sinceMsOf: (task: Task) => number): Period => {
    const firstMs = next.reduce((first, task) => Math.min(first, sinceMsOf(task)), lastOldMs);
    return { next: count(next, sinceMsOf), old: count(old, () => firstMs) };
  };
  return {
    whole: since(() => 0),
    settled: since((task) => startEndOf(task) + reportPeriodMs),
    late: since(() => middleMs),
  };
}

function rateOf(reports: readonly Report[]): number {
  const periodMs = (reports.at(-1)?.atMs ?? 0) - (reports[0]?.atMs ?? 0) + reportPeriodMs;
  return countVisits(countOfTasks(reports, () => true)) / periodMs;
}

/** The visitors of a service that was down are in no task's counts, because the proxies themselves answered them with errors. */
function failuresPerMs({ service, requests, nowMs }: WatchContext): number {
  return requests.reports(service.id, nowMs - recentMs).reduce((sum, { counts }) => sum + counts.errors, 0) / recentMs;
}
