/** Compares the responses that visitors get from the new tasks of an update with those of the release before them. */
import type { RequestCounts } from '../../proto/gen/tallship/v1/RequestCounts.ts';
import {
  addCounts,
  errorShare,
  isClearlyWorse,
  isElevated,
  isWorse,
  requestsMin,
} from '../../proto/model/health/request-health.ts';
import { reportPeriodMs } from '../../proto/model/health/telemetry.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { label, readLabel } from '../../proto/model/labels/table.ts';
import { failedRequestsMin } from '../../proto/model/routes/request-stats.ts';
import { compareErrors } from '../../proto/model/services/canary.ts';
import type { IsDirty } from './dirty.ts';
import type { RequestTally } from './request-tally.ts';
import { currentUpdate, type RegressionCheck } from './rollout.ts';
import { isGood, type Slot } from './slot.ts';

interface Context {
  readonly service: Service;
  readonly isDirty: IsDirty;
  readonly requests: RequestTally | undefined;
  readonly nowMs: number;
}

/** The new tasks are judged by their requests of this last period. */
const windowMs = 60_000;
/** The last part of the window. It shows whether errors have stopped, as they do when an app has finished starting. */
const latestMs = 2 * reportPeriodMs;
/** If the service has visitors, the update waits for this many requests to its new tasks, but for no longer than `msMax`. */
const sample = { requests: 2 * requestsMin, msMax: 3 * reportPeriodMs };
/** A release is clearly worse if it rejects this share of the requests that its predecessor would have served. */
const lostShareMin = 0.4;
/** Traffic varies, so a measurement confirms a share if it reaches this fraction of that share. */
const tolerance = 0.75;

const countServed = ({ requests, errors, rejected = 0 }: RequestCounts): number => requests - errors - rejected;

/** Returns a check that holds the update while the new tasks' requests look worse, and fails a task whose time to start is over. */
export function visitorCheck(
  slots: readonly Slot[],
  context: Context,
  startEndOf: (task: Task) => number,
  failsProbe: (task: Task) => boolean,
): RegressionCheck {
  const { service, isDirty, requests, nowMs } = context;
  const { requests: before, specVersion = 0, periodMs = 0 } = service.baseline ?? {};
  if (before === undefined || requests === undefined) return () => undefined;
  const { startedAtMs } = currentUpdate(service, slots, isDirty, nowMs);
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
    return all.errors > 1 && isElevated(all, reference) && !hasRecovered && !isShared;
  };
  const isStarted = (task: Task): boolean => nowMs >= startEndOf(task);
  const started = fresh.filter(isStarted);
  const counts = count(started);
  const cause = isClearlyWorse(counts, reference) && isSuspect(started) ? compareErrors(counts, reference) : undefined;
  const isInDoubt = isSuspect(fresh);
  // The tasks may be older than their counts: a new leader has none, and the proxies count for each task only during an update.
  const countedSinceMs = Math.max(requests.startedAtMs, startedAtMs);
  const firstMs = fresh.reduce((first, { status }) => Math.min(first, status.goodSinceMs), Infinity);
  const isSampling =
    count(fresh).requests < sample.requests && nowMs < Math.max(firstMs, countedSinceMs) + sample.msMax;
  const isWindowFull = nowMs >= countedSinceMs + windowMs;
  const checkErrors: RegressionCheck = (task) => {
    if (!fresh.includes(task)) return undefined;
    if (cause !== undefined && isStarted(task)) return { cause, isFinal: true };
    return isSampling || (isInDoubt && !(isStarted(task) && isWindowFull)) ? { isFinal: false } : undefined;
  };
  const isExpected = readLabel(service.spec.labels, label.expectStatus) !== undefined;
  const servedPerMs = Math.max(periodMs > 0 ? countServed(before) / periodMs : 0, countServed(old) / windowMs);
  const servingMs = updated.reduce(
    (sum, { status }) => sum + Math.min(windowMs, nowMs - Math.max(status.goodSinceMs, countedSinceMs)),
    0,
  );
  const usual = (servedPerMs * Math.max(servingMs, 0)) / slots.length;
  const oldRejected = previous.reduce((most, task) => Math.max(most, countOld([task]).rejected ?? 0), 0);
  const rejection = isExpected ? undefined : findRejection({ updated, oldRejected, reference, usual, count, nowMs });
  // A failed probe is reported instead, because it names the route and the status.
  if (rejection === undefined || updated.some(failsProbe)) return checkErrors;
  const updatedAtMs = Math.min(...updated.map(({ status }) => status.goodSinceMs));
  const isWatched = nowMs >= Math.max(updatedAtMs, countedSinceMs) + windowMs;
  return (task) => {
    const found = checkErrors(task);
    if (found?.isFinal) return found;
    if (!isWatched || (rejection.isDisplacing && !isStarted(task))) return { isFinal: false };
    return rejection.cause === undefined ? found : { cause: rejection.cause, isFinal: true };
  };
}

interface Comparison {
  readonly updated: readonly Task[];
  /** The highest number of requests that one task of the previous release has rejected in the window. */
  readonly oldRejected: number;
  /** The requests of the previous release. */
  readonly reference: RequestCounts;
  /** How many requests the updated tasks would have served in the window, at the previous release's rate. */
  readonly usual: number;
  readonly count: (tasks: readonly Task[], sinceMs?: number, untilMs?: number) => RequestCounts;
  readonly nowMs: number;
}

interface Rejection {
  /** Whether the rate of the other responses has fallen by a comparable share, which a scanner does not bring about. */
  readonly isDisplacing: boolean;
  /** Absent unless the rejected requests displace the others, and are numerous and lasting enough for a verdict. */
  readonly cause?: string;
}

/**
 * Finds new tasks that answer with a 4xx status many of the requests that the previous release served. Any client can cause such a status,
 * and the rates of a few seconds cannot tell a scanner from a broken release, so every finding holds the update for a whole window.
 */
function findRejection({ updated, oldRejected, reference, usual, count, nowMs }: Comparison): Rejection | undefined {
  const served = countServed(reference);
  if (served < requestsMin || served < (2 / 3) * reference.requests) return undefined;
  const acceptedShare = ({ requests, rejected = 0 }: RequestCounts): number =>
    requests === 0 ? 1 : 1 - rejected / requests;
  const lostShare = (counts: RequestCounts): number => 1 - acceptedShare(counts) / acceptedShare(reference);
  const all = count(updated);
  const { requests, rejected = 0 } = all;
  if (rejected < failedRequestsMin || lostShare(all) < lostShareMin) return undefined;
  // If an old task rejects about as many requests at the same time, the clients are the cause.
  if (oldRejected >= rejected / updated.length / 2) return undefined;
  if (requests - rejected > usual * (1 - tolerance * lostShare(all))) return { isDisplacing: false };
  const thirdMs = windowMs / 3;
  const isLasting = [1, 2, 3].every((nth) => {
    const part = count(updated, nowMs - nth * thirdMs, nth === 1 ? Infinity : nowMs - (nth - 1) * thirdMs);
    return lostShare(part) >= tolerance * lostShareMin;
  });
  if (rejected < requestsMin || !isLasting) return { isDisplacing: true };
  const counts = `${rejected} of ${requests} requests got a 4xx status from the new version, and ${reference.rejected ?? 0} of ${reference.requests} from the previous one`;
  return {
    isDisplacing: true,
    cause: `${counts}; if that is intended, set the label ${label.expectStatus.key} to the status, such as 404`,
  };
}
