/** Compares the error rate that visitors get from the new tasks of an update with the error rate of the release before them. */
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

/** Returns a check that holds the update while the new tasks' requests look worse, and fails a task whose time to start is over. */
export function visitorCheck(
  slots: readonly Slot[],
  context: Context,
  startEndOf: (task: Task) => number,
): RegressionCheck {
  const { service, isDirty, requests, nowMs } = context;
  const { requests: before, specVersion = 0 } = service.baseline ?? {};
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
  // Leave out canaries, which `judgeCanary` compares with the old tasks.
  const fresh = slots
    .flatMap(({ runners }) => runners)
    .filter((task) => isGood(task) && !isDirty(task) && task.canaryPercent === undefined);
  // Leave out the tasks of a failed release, whose errors would excuse those of the new one.
  const old = count(
    slots.flatMap(({ tasks }) => tasks.filter((task) => isDirty(task) && task.specVersion < specVersion)),
  );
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
  return (task) => {
    if (!fresh.includes(task)) return undefined;
    if (cause !== undefined && isStarted(task)) return { cause, isFinal: true };
    return isSampling || (isInDoubt && !(isStarted(task) && isWindowFull)) ? { isFinal: false } : undefined;
  };
}
