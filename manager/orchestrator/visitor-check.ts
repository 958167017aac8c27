/** Compares the responses that visitors get from the new tasks of an update with those of the release before them. */
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  addCounts,
  errorShare,
  failingShare,
  isClearlyWorse,
  isElevated,
  isWorse,
  mayBeWorse,
  requestsMin,
} from '../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { label, readLabel } from '../../proto/model/labels/table.ts';
import { failedRequestsMin } from '../../proto/model/routes/request-stats.ts';
import { domainOf } from '../../proto/model/routes/routes.ts';
import { compareErrors } from '../../proto/model/services/canary.ts';
import type { IsDirty } from './dirty.ts';
import type { RequestTally } from './request-tally.ts';
import { currentUpdate, type RegressionCheck } from './rollout.ts';
import { isGood, type Slot } from './slot.ts';
import { findBacklog, findSlowness, findUnanswered, type Waits } from './unanswered.ts';

interface Context {
  readonly service: Service;
  readonly isDirty: IsDirty;
  readonly requests: RequestTally | undefined;
  readonly nowMs: number;
}

export interface VisitorCheck extends RegressionCheck {
  /** Describes the requests that got no complete response, if the previous release does not explain them. */
  readonly unanswered?: string | undefined;
}

/** The new tasks are judged by their requests of this last period. */
const windowMs = 60_000;
/** The last part of the window. It shows whether errors have stopped, as they do when an app has finished starting. */
const latestMs = 2 * reportPeriodMs;
/** The update waits for `requests` requests to its new tasks, but only for the time that `sampleMsOf` returns. */
const sample = { requests: 2 * requestsMin, msMin: 3 * reportPeriodMs, quietRequests: 2 * failedRequestsMin };
/** How long an update waits at most while its new tasks seem to reject their visitors or to hang, but the requests are too few for a verdict. */
const doubtMsMax = 3 * windowMs;

/** How long to wait for requests. A quiet service gets the time for `quietRequests`, unless even a whole window would bring too few. */
function sampleMsOf(requestsPerMs: number): number {
  if (requestsPerMs * windowMs < failedRequestsMin) return sample.msMin;
  return Math.min(windowMs, Math.max(sample.msMin, sample.quietRequests / requestsPerMs));
}

const countAdmitted = ({ requests, rejected = 0 }: RequestCounts): number => requests - rejected;
/** Leaves out failed requests too, because a release that is down answers a scanner with a 5xx status as well. */
const countServed = (counts: RequestCounts): number => countAdmitted(counts) - counts.errors;

/** Whether a sample that is too small for a verdict has so many 4xx responses that more requests are worth waiting for. */
function hintsAtRejection(counts: RequestCounts, reference: RequestCounts): boolean {
  const { requests, rejected = 0 } = counts;
  return rejected > 1 && rejected / requests >= (reference.rejected ?? 0) / reference.requests + failingShare;
}

/** Why an update waits for a verdict on 4xx responses. It has no counts, because every change of the text is stored. */
const rejectionDoubt =
  'watching the requests, because more of them get a 4xx status from the new version than from the previous one';

/** The value of the label `expect-status` that allows requests to stay unanswered. It is the status Request Timeout. */
const timeoutStatus = 408;
const waitDoubt = 'watching the requests, because visitors wait longer for the new version than for the previous one';

const asErrors = ({ requests, rejected = 0 }: RequestCounts): RequestCounts => ({ requests, errors: rejected });

function compareRejections(counts: RequestCounts, reference: RequestCounts): string {
  return `${counts.rejected ?? 0} of ${counts.requests} requests got a 4xx status from the new version, and ${reference.rejected ?? 0} of ${reference.requests} from the previous one`;
}

/** Says how to find the requests that got a 4xx status since an update began. Both logs outlast a rollback. */
function adviseOnLogs(service: Service, startedAtMs: number): string {
  const range = `--since ${new Date(startedAtMs).toISOString().slice(0, 19)}Z ${service.spec.name}`;
  if (domainOf(service)?.accessLog === true)
    return `list them with \`tsctl service logs --access ${range} | grep ' 4.. bytes='\``;
  return `look for them in \`tsctl service logs ${range}\`, or set the label ${label.accessLog.key} to "true" to log every request`;
}

/** Returns a check that holds the update while the new tasks' requests look worse, and fails a task whose time to start is over. */
export function visitorCheck(
  slots: readonly Slot[],
  context: Context,
  startEndOf: (task: Task) => number,
  failsProbe: (task: Task) => boolean,
): VisitorCheck {
  const { service, isDirty, requests, nowMs } = context;
  const { requests: before, specVersion = 0, periodMs = 0 } = service.baseline ?? {};
  if (before === undefined || requests === undefined) return () => undefined;
  const { startedAtMs, canary } = currentUpdate(service, slots, isDirty, nowMs);
  const count = (tasks: readonly Task[], sinceMs = nowMs - windowMs, untilMs = Infinity): RequestCounts => {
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
  // Leave out canaries, whose errors `judgeCanary` compares with those of the old tasks.
  const fresh = updated.filter((task) => task.canaryPercent === undefined);
  const previous = slots.flatMap(({ tasks }) =>
    tasks.filter((task) => isDirty(task) && task.specVersion < specVersion),
  );
  // Earlier reports are left to the baseline. They may be those of a rolled-back release, whose errors would excuse those of the new one.
  const countOld = (tasks: readonly Task[]): RequestCounts =>
    count(tasks, Math.max(nowMs - windowMs, startedAtMs + reportPeriodMs));
  const old = countOld(previous);
  const reference = addCounts(before, old);
  if (reference.requests < requestsMin) return () => undefined;
  const isSuspect = (tasks: readonly Task[]): boolean => {
    const [earlier, latest] = [count(tasks, nowMs - windowMs, nowMs - latestMs), count(tasks, nowMs - latestMs)];
    const all = addCounts(earlier, latest);
    const hasRecovered = isWorse(earlier, latest) && !isElevated(latest, reference);
    // If the old tasks fail about as often at the same time, the cause is elsewhere, such as in a database.
    const isShared = old.requests >= requestsMin && errorShare(old) >= errorShare(all) / 2 && isElevated(old, before);
    const isNotable = all.errors > 1 || (errorShare(all) >= failingShare && mayBeWorse(all, reference));
    return isNotable && isElevated(all, reference) && !hasRecovered && !isShared;
  };
  const isStarted = (task: Task): boolean => nowMs >= startEndOf(task);
  const started = fresh.filter(isStarted);
  const counts = count(started);
  const cause = isClearlyWorse(counts, reference) && isSuspect(started) ? compareErrors(counts, reference) : undefined;
  const isInDoubt = isSuspect(fresh);
  // The tasks may be older than their counts: a new leader has none, and the proxies count for each task only during an update.
  const countedSinceMs = Math.max(requests.startedAtMs, startedAtMs);
  const firstMs = fresh.reduce((first, { status }) => Math.min(first, status.goodSinceMs), Infinity);
  const isExpected = readLabel(service.spec.labels, label.expectStatus) !== undefined;
  const usualMs = sampleMsOf(periodMs > 0 ? before.requests / periodMs : 0);
  const sampleMs = !isExpected && hintsAtRejection(count(fresh), reference) ? windowMs : usualMs;
  const isSampling = count(fresh).requests < sample.requests && nowMs < Math.max(firstMs, countedSinceMs) + sampleMs;
  const isWindowFull = nowMs >= countedSinceMs + windowMs;
  const updatedAtMs = Math.min(nowMs, ...updated.map(({ status }) => status.goodSinceMs));
  const sinceMs = Math.max(nowMs - windowMs, updatedAtMs, countedSinceMs);
  const waitsOf = (tasks: readonly Task[]): Waits => ({
    baseline: { ...service.baseline, requests: before },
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
  const [unanswered, slowness, backlog] = [findUnanswered(waits), findSlowness(waits), findBacklog(waits)];
  // A canary's trial does not use up the time, so that a request that hangs near its end is watched too.
  const trialMs = canary === undefined ? 0 : (domainOf(service)?.canary?.durationMs ?? 0);
  const backlogEndMs = Math.max(updatedAtMs, countedSinceMs) + trialMs + (backlog?.isGrowing ? doubtMsMax : windowMs);
  const awaitsBacklog = backlog !== undefined && nowMs < backlogEndMs;
  const hang = findUnanswered(waitsOf(updated.filter(isStarted)));
  const intendsWaits = readLabel(service.spec.labels, label.expectStatus) === timeoutStatus;
  const checkWaits: RegressionCheck = (task) => {
    if (intendsWaits) return undefined;
    const remedy = `if these requests are meant to stay open, set the label ${label.expectStatus.key} to ${timeoutStatus}`;
    if (hang?.isClear && isStarted(task) && isWindowFull) return { cause: `${hang.text}; ${remedy}`, isFinal: true };
    const isWatched = nowMs >= Math.max(task.status.goodSinceMs, countedSinceMs) + windowMs;
    const isOpen = awaitsBacklog || (unanswered !== undefined && !(isWatched && isStarted(task)));
    return isOpen || (slowness?.isClear === false && !isWatched) ? { doubt: waitDoubt, isFinal: false } : undefined;
  };
  const checkCounts: RegressionCheck = (task) => {
    if (!fresh.includes(task)) return undefined;
    if (cause !== undefined && isStarted(task)) return { cause, isFinal: true };
    return isSampling || (isInDoubt && !(isStarted(task) && isWindowFull)) ? { isFinal: false } : undefined;
  };
  const checkErrors: RegressionCheck = (task) => {
    const found = checkCounts(task);
    return found?.isFinal ? found : (checkWaits(task) ?? found);
  };
  const slowText = intendsWaits ? undefined : (unanswered ?? (slowness?.isClear ? slowness : backlog))?.text;
  const slowWarning =
    slowText && `${slowText}; the release was accepted; see \`tsctl service stats --since 1h ${service.spec.name}\``;
  const notes = { warning: slowWarning, unanswered: intendsWaits ? undefined : (unanswered ?? backlog)?.text };
  const admittedPerMs = Math.max(periodMs > 0 ? countServed(before) / periodMs : 0, countServed(old) / windowMs);
  const servingMs = updated.reduce(
    (sum, { status }) => sum + Math.min(windowMs, nowMs - Math.max(status.goodSinceMs, countedSinceMs)),
    0,
  );
  const usual = (admittedPerMs * Math.max(servingMs, 0)) / slots.length;
  const olds = previous.map((task) => countOld([task]));
  const rejection = isExpected ? undefined : findRejection({ updated, olds, reference, usual, count, nowMs });
  // A failed probe is reported instead, because it names the route and the status.
  if (rejection === undefined || updated.some(failsProbe)) return Object.assign(checkErrors, notes);
  const watchMs = rejection.isDisplacing && !rejection.isCertain ? doubtMsMax : windowMs;
  const isWatched = nowMs >= Math.max(updatedAtMs, countedSinceMs) + watchMs;
  const total = count(updated);
  const [finding, advice] = [compareRejections(total, reference), adviseOnLogs(service, startedAtMs)];
  const checkRejections: RegressionCheck = (task) => {
    const found = checkErrors(task);
    if (found?.isFinal) return found;
    if (!isWatched || (rejection.isDisplacing && !isStarted(task))) return { doubt: rejectionDoubt, isFinal: false };
    const remedy = `if their status is intended, name it in the label ${label.expectStatus.key}`;
    return rejection.isCertain ? { cause: `${finding}; ${advice}; ${remedy}`, isFinal: true } : found;
  };
  if (rejection.isCertain || !isWorse(asErrors(total), asErrors(reference)))
    return Object.assign(checkRejections, notes);
  const warning = `${finding}; the release was accepted, because a scanner or another client may be the cause; ${advice}`;
  return Object.assign(checkRejections, notes, { warning: slowWarning ? `${warning}; ${slowWarning}` : warning });
}

interface Comparison {
  readonly updated: readonly Task[];
  /** The requests that each task of the previous release has had in the window. */
  readonly olds: readonly RequestCounts[];
  /** The requests of the previous release. */
  readonly reference: RequestCounts;
  /** How many requests the updated tasks would have served in the window, at the previous release's rate. */
  readonly usual: number;
  readonly count: (tasks: readonly Task[], sinceMs?: number, untilMs?: number) => RequestCounts;
  readonly nowMs: number;
}

interface Rejection {
  /** Whether the rejected requests are known ones, or the rate of the others has fallen by a comparable share. A scanner causes neither. */
  readonly isDisplacing: boolean;
  /** Whether the rejected requests displace the others, and are numerous and lasting enough for a verdict. */
  readonly isCertain?: boolean;
}

/**
 * Finds new tasks that answer with a 4xx status many of the requests that the previous release served. Any client can cause such a status,
 * and the rates of a few seconds cannot tell a scanner from a broken release, so every finding holds the update for a whole window.
 */
function findRejection(comparison: Comparison): Rejection | undefined {
  const found = [judgeRejections(comparison, 'all'), judgeRejections(comparison, 'known')];
  return found.find((one) => one?.isCertain) ?? found.find((one) => one?.isDisplacing) ?? found[0];
}

/** Leaves out the rejected requests of a kind that has never worked, such as a scanner's. */
function withoutUnknown({ requests, errors, rejected = 0, rejectedKnown = 0 }: RequestCounts): RequestCounts {
  return { requests: requests - rejected + rejectedKnown, errors, rejected: rejectedKnown };
}

/**
 * Judges either all rejected requests, which count only if they displace others, or the known ones, which count at any request rate. Both
 * are compared with all 4xx responses of the previous release, because a proxy may have known fewer requests at that time.
 */
function judgeRejections(comparison: Comparison, scope: 'all' | 'known'): Rejection | undefined {
  const { updated, reference, usual, nowMs } = comparison;
  const select = (counts: RequestCounts): RequestCounts => (scope === 'known' ? withoutUnknown(counts) : counts);
  const count: Comparison['count'] = (...range) => select(comparison.count(...range));
  const olds = comparison.olds.map(select);
  if (countAdmitted(reference) < failedRequestsMin) return undefined;
  const admittedShare = (counts: RequestCounts): number =>
    counts.requests === 0 ? 1 : countAdmitted(counts) / counts.requests;
  const lostShare = (counts: RequestCounts): number => 1 - admittedShare(counts) / admittedShare(reference);
  const all = count(updated);
  const { rejected = 0 } = all;
  const lost = lostShare(all);
  if (lost < failingShare || !mayBeWorse(asErrors(all), asErrors(reference))) return undefined;
  // If an old task rejects about as many requests at the same time, and more than it did before, the clients are the cause.
  if (olds.some((one) => (one.rejected ?? 0) >= rejected / updated.length / 2 && lostShare(one) >= lost / 2))
    return undefined;
  // A scanner leaves `usual` other responses, and a broken release `usual * (1 - lost)`. Their geometric mean divides the two cases.
  if (scope === 'all' && countAdmitted(all) > usual * Math.sqrt(1 - lost)) return { isDisplacing: false };
  // The number of requests in a window varies by about its square root.
  const hasFallen = usual - countAdmitted(all) >= 2 * Math.sqrt(usual);
  const thirdMs = windowMs / 3;
  const isLasting = [1, 2, 3].every((nth) => {
    const part = count(updated, nowMs - nth * thirdMs, nth === 1 ? Infinity : nowMs - (nth - 1) * thirdMs);
    // Without the evidence of the rates, a quiet third is not excused, or one client's few bad requests could fail a release.
    const isTooQuiet = scope === 'all' && rejected < requestsMin && part.requests < failedRequestsMin;
    return isTooQuiet || lostShare(part) >= lost / 3;
  });
  const isCertain = (scope === 'known' || hasFallen) && isLasting && isWorse(asErrors(all), asErrors(reference));
  return { isDisplacing: true, isCertain };
}
