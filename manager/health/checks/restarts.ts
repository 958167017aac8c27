import { isJob, isUpToDate, isWanted, type Service, type Task } from '../../../proto/model/index.ts';
import { stableRunMs } from '../../../proto/model/services/crash-loop.ts';
import { crashesSinceRelease } from '../../../proto/model/services/release-crashes.ts';
import { hasFailed, isActive, slotOf } from '../../../proto/model/services/task-status.ts';
import { covered, durationText, flapMs, timeText, type Check } from '../check.ts';
import { taskStep } from '../remedies/ways.ts';
import { isCrashing, ofServiceTasks, serviceOf, serviceRemoved } from './services.ts';

/** A replica restarts too often if this many of its tasks end within `windowMs`. Any repetition counts in a release that has never worked. */
const restartsMin = { working: 3, crashing: 2 };
const windowMs = 2 * 3_600_000;
/** The problem ends after twice the longest time between those restarts has passed without another, but no sooner than this. */
const quietMsMin = 120_000;
/** Exits with code 0 count only if an earlier task ran this many times as long, because some workers exit regularly by design. */
const shorteningMin = 10;

interface Series {
  readonly last: Task;
  readonly spanMs: number;
  readonly quietAtMs: number;
}

/**
 * Detects replicas that keep restarting without being in a crash loop, because each task runs for too long or exits with code 0. It reads
 * only the stored tasks, so a new leader comes to the same verdict.
 */
export const restarting: Check = {
  ...ofServiceTasks,
  kind: 'restarting',
  hasHysteresis: true,
  delayMs: (_, state) => (state === 'ok' ? flapMs : 0),
  judge(view, id, { nowMs, isOpen }) {
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    if (service.stopped === true || isJob(service.spec.mode))
      return { state: 'removed', cause: 'the service was stopped' };
    if (isCrashing(view, service)) return covered;
    const tasks = view.tasksOfService(id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
    const count = crashesSinceRelease(service, tasks, nowMs) ? restartsMin.crashing : restartsMin.working;
    const [series] = [...Map.groupBy(tasks, slotOf).values()]
      .flatMap((own) => seriesOf(service, own, isOpen, count) ?? [])
      .toSorted((a, b) => b.quietAtMs - a.quietAtMs);
    if (series === undefined || nowMs >= series.quietAtMs) return { state: 'ok', cause: 'its tasks keep running' };
    const { last, spanMs, quietAtMs } = series;
    const { name } = service.spec;
    const reason = last.status.error || `it exited with code ${last.status.exitCode ?? 0}`;
    const cause = `a replica ended ${count} times in ${durationText(spanMs)}, last at ${timeText(last.status.atMs)}: ${reason}`;
    const description = {
      object: name,
      title: `service ${name} keeps restarting`,
      ...taskStep(cause, { view, service, task: last }),
      serviceIds: [id],
    };
    return { state: 'failing', description, expiresAtMs: quietAtMs };
  },
};

const lifetimeOf = ({ status }: Task): number => (status.goodSinceMs === 0 ? 0 : status.atMs - status.goodSinceMs);

/** A slot's last `count` restarts under the current spec, if they were close together. `tasks` are the slot's tasks, oldest first. */
function seriesOf(service: Service, tasks: readonly Task[], isOpen: boolean, count: number): Series | undefined {
  const newest = tasks.at(-1);
  // Skip a slot that was scaled away, or whose task is not going to be restarted.
  if (newest === undefined || !isWanted(newest)) return undefined;
  if (!isActive(newest) && service.spec.task.restart.condition !== 'RESTART_ANY' && !hasFailed(newest))
    return undefined;
  const ended = tasks.filter((task) => !isActive(task));
  const longestMs = Math.max(...ended.map(lifetimeOf));
  // The history is short, so the long-lived task is soon gone from it. An open problem therefore needs no such evidence.
  const isKnown = isOpen && !ended.some(hasFailed);
  const exited = ended.filter(
    (task) => isWanted(task) && task.status.exitCode !== undefined && isUpToDate(task, service),
  );
  const restarts = exited
    .filter((task, at) => {
      const [lifetimeMs, isComplete] = [lifetimeOf(task), task.status.state === 'COMPLETE'];
      if (lifetimeMs >= stableRunMs)
        return hasFailed(task) || (isComplete && (isKnown || longestMs >= shorteningMin * lifetimeMs));
      // An early failure belongs to a crash loop. An early exit with code 0 is compared only with stable tasks that exited by themselves,
      // because short lifetimes vary widely, and a task that was lost with its node only seems to have run for long.
      const longMs = Math.max(stableRunMs, shorteningMin * lifetimeMs);
      return isComplete && (isKnown || exited.slice(0, at).some((earlier) => lifetimeOf(earlier) >= longMs));
    })
    .slice(-count);
  const times = restarts.map(({ status }) => status.atMs);
  const [last, spanMs] = [restarts.at(-1), Math.max(...times) - Math.min(...times)];
  if (last === undefined || restarts.length < count || spanMs > windowMs) return undefined;
  const gapMs = Math.max(...times.map((atMs, at) => atMs - (times[at - 1] ?? atMs)));
  return { last, spanMs, quietAtMs: last.status.atMs + Math.max(quietMsMin, 2 * gapMs) };
}
