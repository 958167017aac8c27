/** Compares the responses that visitors get from the new tasks of an update with those of the release before them. */
import type { RequestCounts } from '../../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  addCounts,
  countSlow,
  errorShare,
  expectsUnanswered,
  failingShare,
  isClearlyWorse,
  isFailing,
  isUsuallyUnanswered,
  requestsMin,
  timeoutStatus,
  withoutUnanswered,
} from '../../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { isFinal, type Service, type Task } from '../../../proto/model/index.ts';
import { label, readLabel } from '../../../proto/model/labels/table.ts';
import { failedRequestsMin } from '../../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../../proto/model/routes/routes.ts';
import { compareErrors } from '../../../proto/model/services/canary.ts';
import { isSameRelease } from './baseline-requests.ts';
import type { IsDirty } from '../dirty.ts';
import {
  adviseOnLogs,
  compareRejections,
  countServed,
  findRejection,
  hasNotableRejections,
  hintsAtRejection,
} from './rejections.ts';
import { windowMs, type RequestTally } from './request-tally.ts';
import { currentUpdate, type RegressionCheck } from '../rollout.ts';
import { findErrors, type Errors } from './server-errors.ts';
import { isGood, type Slot } from '../slot.ts';
import { findBacklog, findSlowness, findIncomplete, type Waits } from './unanswered.ts';

interface Context {
  readonly service: Service;
  readonly isDirty: IsDirty;
  readonly requests: RequestTally | undefined;
  readonly nowMs: number;
}

export interface VisitorCheck extends RegressionCheck {
  /** Describes the requests that got no complete response, if the previous release does not explain them. */
  readonly unanswered?: string | undefined;
  /** Whether the unanswered requests count against the new tasks, because the previous release does not explain them. */
  readonly countsUnanswered?: boolean;
}

/** The last part of the window. It shows whether errors have stopped, as they do when an app has finished starting. */
const latestMs = 2 * reportPeriodMs;
/** The update waits for `requests` requests to its new tasks, but only for the time that `sampleMsOf` returns. */
const sample = { requests: 2 * requestsMin, msMin: 3 * reportPeriodMs, idleRequests: 2 * failedRequestsMin };
/** How long an update waits at most while its new tasks seem to serve their visitors worse, but the requests are too few for a verdict. */
export const doubtMsMax = 3 * windowMs;
/** A release that takes this long for some responses has long polls or the like, beside which a request that hangs does not stand out. */
const longRequestMs = 10_000;

/** How long to wait for the whole sample, or for its first requests. The wait is short if the service is too quiet for a verdict. */
function sampleMsOf(requestsPerMs: number, wantsWhole: boolean): number {
  if (requestsPerMs * windowMs < failedRequestsMin) return sample.msMin;
  return wantsWhole ? windowMs : Math.min(windowMs, Math.max(sample.msMin, sample.idleRequests / requestsPerMs));
}

const errorDoubt = 'watching the requests, because more of them fail on the new version than on the previous one';
/** Why an update waits for a verdict on 4xx responses. It has no counts, because every change of the text is stored. */
const rejectionDoubt =
  'watching the requests, because more of them get a 4xx status from the new version than from the previous one';

const waitRemedy = `if these requests are meant to stay open, set the label ${label.expectStatus.key} to ${timeoutStatus}`;
const waitDoubt = 'watching the requests, because visitors wait longer for the new version than for the previous one';

/** Returns a check that holds the update while the new tasks' requests look worse, and fails a task whose time to start is over. */
export function visitorCheck(
  slots: readonly Slot[],
  context: Context,
  startEndOf: (task: Task) => number,
  failsProbe: (task: Task) => boolean,
): VisitorCheck {
  const { service, isDirty, requests, nowMs } = context;
  const {
    requests: past,
    outage: pastOutage,
    specVersion = 0,
    periodMs = 0,
    openRequests = 0,
  } = service.baseline ?? {};
  if (past === undefined || requests === undefined) return () => undefined;
  const { startedAtMs, canary } = currentUpdate(service, slots, isDirty, nowMs);
  const countAll = (tasks: readonly Task[], sinceMs = nowMs - windowMs, untilMs = Infinity): RequestCounts => {
    const ids = new Set(tasks.map(({ id }) => id));
    // A task that the update keeps has served other labels before, and its first report may still include those requests.
    const isKept = tasks.some((task) => !isDirty(task) && task.status.goodSinceMs < startedAtMs);
    const reported = requests.between(
      service.id,
      Math.max(sinceMs, isKept ? startedAtMs + reportPeriodMs : 0),
      untilMs,
    );
    return reported.reduce((sum, [id, counts]) => (ids.has(id) ? addCounts(sum, counts) : sum), addCounts());
  };
  const updated = slots.flatMap(({ runners }) => runners).filter((task) => isGood(task) && !isDirty(task));
  const countsUnanswered =
    !expectsUnanswered(service.spec.labels) &&
    !isUsuallyUnanswered(
      { requests: countAll(updated), periodMs: windowMs },
      { requests: past, periodMs, openRequests },
    );
  const judged = (counts: RequestCounts): RequestCounts => (countsUnanswered ? counts : withoutUnanswered(counts));
  const count: typeof countAll = (...range) => judged(countAll(...range));
  const [baseline, outage] = [judged(past), pastOutage && judged(pastOutage)];
  // The sample is awaited only after a canary's trial. A task stays marked as a canary for a moment longer.
  const fresh = updated.filter((task) => task.canaryPercent === undefined || canary?.state !== 'CANARY_RUNNING');
  const previous = slots.flatMap(({ tasks }) =>
    tasks.filter((task) => isDirty(task) && task.specVersion < specVersion),
  );
  // Earlier reports are left to the baseline. They may be those of a rolled-back release, whose errors would excuse those of the new one.
  const countOld = (tasks: readonly Task[]): RequestCounts =>
    count(tasks, Math.max(nowMs - windowMs, startedAtMs + reportPeriodMs));
  const old = countOld(previous);
  const oldPast = count(previous, startedAtMs + reportPeriodMs, nowMs - windowMs);
  // A small baseline keeps the old tasks' requests that have left the window, or the comparison would lose its basis midway.
  const kept = baseline.requests < sample.requests ? addCounts(baseline, oldPast) : baseline;
  // The baseline of a fix that had yet to serve a request is that of the broken release before it, which the old tasks now disprove.
  const before = isClearlyWorse(baseline, addCounts(oldPast, old)) ? oldPast : kept;
  const reference = addCounts(before, old);
  const errorsOf = (tasks: readonly Task[]): Errors | undefined =>
    findErrors({
      past: count(tasks, nowMs - doubtMsMax, nowMs - windowMs),
      earlier: count(tasks, nowMs - windowMs, nowMs - latestMs),
      latest: count(tasks, nowMs - latestMs),
      before: outage ?? before,
      old,
    });
  const [errors, total] = [errorsOf(updated), count(updated, 0)];
  const warn = (finding: string | false | undefined): string[] =>
    finding
      ? [`${finding}; the release was accepted; see \`tsctl service stats --since 1h ${service.spec.name}\``]
      : [];
  // Errors that the previous release excuses still deserve a warning if they harm many visitors.
  const recent = count(updated, nowMs - windowMs / 2);
  const isHarmful =
    recent.errors > 1 && errorShare(recent) >= failingShare && count(updated, nowMs - latestMs).errors > 0;
  const errorText = errors?.text ?? (isHarmful ? compareErrors(total, outage ?? reference) : undefined);
  const isVisited = total.requests + old.requests > 0;
  const isThin = isVisited && Math.min(total.requests, reference.requests) < requestsMin;
  const thinness = `the requests were too few to compare the versions: ${total.requests} to the new one and ${reference.requests} to the previous one, but each needs ${requestsMin}`;
  // The first report about the new tasks may arrive after a short update would have ended, so earlier visitors are a reason to wait for it.
  const wasVisited = requests.countSince(service.id, startedAtMs - windowMs / 2).requests >= failedRequestsMin;
  if (!isVisited && !wasVisited && reference.requests < requestsMin) return () => undefined;
  const isStarted = (task: Task): boolean => nowMs >= startEndOf(task);
  // The tasks may be older than their counts: a new leader has none, and those from before the update are not used.
  const countedSinceMs = Math.max(requests.startedAtMs, startedAtMs);
  const firstMs = fresh.reduce((first, { status }) => Math.min(first, status.goodSinceMs), Infinity);
  const isExpected = readLabel(service.spec.labels, label.expectStatus) !== undefined;
  const perMs = Math.max(
    periodMs > 0 ? baseline.requests / periodMs : 0,
    (old.requests + count(updated).requests) / windowMs,
  );
  // A short sample is enough for the repair of a failing release, whose tasks would otherwise keep failing visitors meanwhile.
  const usualMs = sampleMsOf(perMs, isVisited && !isFailing(outage ?? reference));
  const sampleMs = !isExpected && hintsAtRejection(count(fresh), reference) ? windowMs : usualMs;
  // Without earlier requests, long polls cannot be told from requests that hang.
  const ignoresWaits = expectsUnanswered(service.spec.labels) || reference.requests < failedRequestsMin;
  const hasLongRequests =
    isVisited && !ignoresWaits && countSlow(service.baseline?.latencies ?? [], longRequestMs).errors > 1;
  // A canary's trial uses up neither the time for the sample nor that for a doubt, because the canary may have had hardly any requests.
  const durationMs = domainOf(service)?.canary?.durationMs ?? 0;
  const trialMs = canary?.state === 'CANARY_RUNNING' ? durationMs : 0;
  const hasTrialEnded = canary !== undefined && canary.startedAtMs > 0 && canary.state !== 'CANARY_RUNNING';
  const trialEndMs = hasTrialEnded ? Math.min(nowMs, Math.max(canary.startedAtMs + durationMs, canary.countedAtMs)) : 0;
  const sampledMs = nowMs - Math.max(firstMs, countedSinceMs, trialEndMs);
  const isSampling = hasLongRequests
    ? sampledMs < windowMs
    : count(fresh).requests < sample.requests && sampledMs < sampleMs;
  const isWindowFull = nowMs >= countedSinceMs + windowMs;
  const updatedAtMs = Math.min(nowMs, ...updated.map(({ status }) => status.goodSinceMs));
  // Latencies are not counted for single tasks, and the requests that hang on a withdrawn release end only with its tasks.
  const withdrawnMs = slots
    .flatMap(({ stopping, ended }) => [...stopping, ...ended])
    .filter((task) => !isSameRelease(task.spec, (service.previousSpec ?? service.spec).task) && isDirty(task))
    .map(({ status }) => Math.min(nowMs, isFinal(status.state) ? status.atMs + reportPeriodMs : nowMs));
  const sinceMs = Math.max(nowMs - windowMs, updatedAtMs, countedSinceMs, ...withdrawnMs);
  const waitsOf = (tasks: readonly Task[]): Waits => ({
    baseline: { ...service.baseline, requests: baseline },
    window: count(tasks),
    latest: count(tasks, nowMs - windowMs / 2),
    opened: count(tasks, 0).opened ?? 0,
    openedBefore: count(tasks, 0, nowMs - reportPeriodMs + 1).opened ?? 0,
    old,
    open: requests.open.current(service.id, nowMs),
    latencies: requests.latencies(service.id, sinceMs, new Set([...updated, ...previous].map(({ id }) => id))),
    periodMs: nowMs - sinceMs,
  });
  const waits = waitsOf(updated);
  const [unanswered, slowness, backlog] = [findIncomplete(waits), findSlowness(waits), findBacklog(waits)];
  const watchedMs = nowMs - Math.max(updatedAtMs, countedSinceMs, trialEndMs);
  const awaitsBacklog = backlog !== undefined && watchedMs < trialMs + (backlog.isGrowing ? doubtMsMax : windowMs);
  const hang = findIncomplete(waitsOf(updated.filter(isStarted)));
  const checkWaits: RegressionCheck = (task) => {
    if (ignoresWaits) return undefined;
    if (hang?.isClear && isStarted(task) && isWindowFull)
      return { cause: `${hang.text}; ${waitRemedy}`, isFinal: true };
    const isWatched = nowMs >= Math.max(task.status.goodSinceMs, countedSinceMs) + windowMs;
    const isOpen = awaitsBacklog || (unanswered !== undefined && !(isWatched && isStarted(task)));
    return isOpen || (slowness?.isClear === false && !isWatched) ? { doubt: waitDoubt, isFinal: false } : undefined;
  };
  const startedErrors = errorsOf(updated.filter(isStarted));
  const checkCounts: RegressionCheck = (task) => {
    if (startedErrors?.isClear && isStarted(task)) {
      const waited = total.unanswered === undefined ? '' : `; some waited for an answer in vain; ${waitRemedy}`;
      return { cause: `${startedErrors.text}${waited}`, isFinal: true };
    }
    if (errors?.isCurrent && (!isStarted(task) || watchedMs < trialMs + doubtMsMax))
      return { doubt: errorDoubt, isFinal: false };
    return isSampling && fresh.includes(task) ? { isFinal: false } : undefined;
  };
  const checkErrors: RegressionCheck = (task) => {
    const found = checkCounts(task);
    return found?.isFinal ? found : (checkWaits(task) ?? found);
  };
  const slowText = ignoresWaits ? undefined : (unanswered ?? (slowness?.isClear ? slowness : backlog))?.text;
  const admittedPerMs = Math.max(periodMs > 0 ? countServed(baseline) / periodMs : 0, countServed(old) / windowMs);
  const servingMs = updated.reduce(
    (sum, { status }) => sum + Math.min(windowMs, nowMs - Math.max(status.goodSinceMs, countedSinceMs)),
    0,
  );
  const usual = (admittedPerMs * Math.max(servingMs, 0)) / slots.length;
  const olds = previous.map((task) => countOld([task]));
  const rejection = isExpected ? undefined : findRejection({ updated, olds, reference, usual, count, nowMs });
  const advice = adviseOnLogs(service, startedAtMs);
  const warnings = [
    ...(!isExpected && hasNotableRejections(total, reference, rejection)
      ? [
          `${compareRejections(total, reference)}; the release was accepted, because a scanner or another client may be the cause; ${advice}`,
        ]
      : []),
    ...warn(errorText),
    ...warn(slowText),
    ...warn(isThin && thinness),
  ];
  const notes = {
    countsUnanswered,
    warning: warnings.length > 0 ? warnings.join('; ') : undefined,
    unanswered: ignoresWaits ? undefined : (unanswered ?? backlog)?.text,
  };
  // A failed probe is reported instead, because it names the route and the status.
  if (rejection === undefined || updated.some(failsProbe)) return Object.assign(checkErrors, notes);
  const isWatched = watchedMs >= (rejection.isDisplacing && !rejection.isCertain ? doubtMsMax : windowMs);
  const checkRejections: RegressionCheck = (task) => {
    const found = checkErrors(task);
    if (found?.isFinal) return found;
    if (!isWatched || (rejection.isDisplacing && !isStarted(task))) return { doubt: rejectionDoubt, isFinal: false };
    const remedy = `if their status is intended, name it in the label ${label.expectStatus.key}`;
    const finding = compareRejections(count(updated), reference);
    return rejection.isCertain ? { cause: `${finding}; ${advice}; ${remedy}`, isFinal: true } : found;
  };
  return Object.assign(checkRejections, notes);
}
