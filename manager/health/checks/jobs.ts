/** Checks for scheduled jobs. They read only the stored tasks, so a new leader comes to the same verdicts. */
import { timeAfter } from '../../../proto/base/cron.ts';
import type { JobSchedule } from '../../../proto/gen/tallship/v1/JobSchedule.ts';
import { isGlobal, isWanted, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { hasFailed, isActive, slotOf } from '../../../proto/model/services/task-status.ts';
import type { View } from '../../store/index.ts';
import { commandOf, covered, durationText, flapMs, suggest, timeText, type Check, type Verdict } from '../check.ts';
import { taskStep } from '../remedies/ways.ts';
import { faultOf, ofServiceTasks, serviceOf, serviceRemoved } from './services.ts';

/** A run that is shorter than this is never late, because starting a container can take that long. */
const lateMsMin = 60_000;
/** How long a job's first run may delay the next one, unless a second scheduled time passes before that. */
const firstRunSlackMs = 600_000;
/** A run that has not delayed another one hangs after ten times its usual duration, but no sooner than this. */
const hungMsMin = 3_600_000;
/** The number of missed runs up to which they are counted. A job that has missed this many hangs, even if it has never completed. */
const missedMax = 10;
/** The number of consecutive runs that must outlast a scheduled time before the job counts as too slow for its schedule. */
const slowRunsMin = 3;
/** How long a job that fails only sometimes stays a problem after its last failure. */
const intermittentMs = 900_000;

interface Job {
  readonly service: Service;
  readonly schedule: JobSchedule;
  /** The job's tasks, oldest first. */
  readonly tasks: readonly Task[];
  readonly nowMs: number;
  readonly isOpen: boolean;
}

/** The tasks that one scheduled time or one `service run` has started, including their retries. */
interface Run {
  readonly state: 'active' | 'completed' | 'incomplete';
  readonly startMs: number;
  readonly endMs: number;
}

/** Wraps a judgement that applies only to a scheduled job that is meant to run. */
function ofScheduledJob(judge: (job: Job, view: View) => Verdict): Check['judge'] {
  return (view, id, context) => {
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    const { schedule } = optionsOf(service);
    if (schedule === undefined) return { state: 'removed', cause: 'the service has no schedule' };
    if (service.stopped === true || (!isGlobal(service.spec.mode) && service.spec.replicas === 0))
      return { state: 'removed', cause: 'the job was stopped' };
    const tasks = view.tasksOfService(id).toSorted((a, b) => a.createdAtMs - b.createdAtMs);
    return judge({ service, schedule, tasks, ...context }, view);
  };
}

/** Detects a run that hangs, and a job whose runs keep taking longer than its schedule allows. */
export const jobLate: Check = {
  ...ofServiceTasks,
  kind: 'job-late',
  delayMs: () => flapMs,
  judge: ofScheduledJob(judgeLateness),
};

function judgeLateness(job: Job, view: View): Verdict {
  const fault = faultOf(view, job.service, job.nowMs);
  if (fault?.kind === 'unplaced' || fault?.kind === 'node-down') return covered;
  const runs = runsOf(job.tasks);
  const current = runs.find(({ state }) => state === 'active');
  const completed = runs.filter(({ state }) => state === 'completed');
  const usualMs = usualMsOf(runs);
  if (current === undefined) return judgePace(job, completed);
  const hungAtMs = hungTime(job.schedule, current.startMs, usualMs);
  const previous = runs[runs.indexOf(current) - 1];
  if (job.nowMs >= hungAtMs) return describeHang(job, current, usualMs, previous);
  // A run that replaces a hung one may hang in the same way, so the problem ends only when that run does.
  const isUnproven = job.isOpen && previous?.state === 'incomplete';
  return { ...(isUnproven ? covered : judgePace(job, completed)), expiresAtMs: hungAtMs };
}

function runsOf(tasks: readonly Task[]): Run[] {
  return [...Map.groupBy(tasks, ({ specVersion }) => specVersion).values()].map((own) => {
    const newest = [...new Map(own.map((task) => [slotOf(task), task])).values()];
    const hasCompleted = newest.every(({ status }) => status.state === 'COMPLETE');
    return {
      state: own.some(isActive) ? 'active' : hasCompleted ? 'completed' : 'incomplete',
      startMs: Math.min(...own.map(({ createdAtMs }) => createdAtMs)),
      endMs: Math.max(...own.map(({ status }) => status.atMs)),
    };
  });
}

function usualMsOf(runs: readonly Run[]): number | undefined {
  const completed = runs.filter(({ state }) => state === 'completed');
  return completed.length === 0 ? undefined : Math.max(...completed.map((run) => run.endMs - run.startMs));
}

/** The time from which a run counts as hung. `usualMs` is the duration of the longest completed run, if there is one. */
function hungTime(schedule: JobSchedule, startMs: number, usualMs: number | undefined): number {
  const nextMs = timeAfter(schedule, startMs) ?? Infinity;
  if (usualMs !== undefined) {
    const blockingMs = Math.max(nextMs, startMs + Math.max(lateMsMin, 3 * usualMs));
    return Math.min(blockingMs, startMs + Math.max(hungMsMin, 10 * usualMs));
  }
  const secondMs = nextMs === Infinity ? Infinity : (timeAfter(schedule, nextMs) ?? Infinity);
  return Math.max(startMs + lateMsMin, Math.min(secondMs, nextMs + firstRunSlackMs));
}

function describeHang(job: Job, { startMs }: Run, usualMs: number | undefined, previous: Run | undefined): Verdict {
  const { service, schedule, tasks, nowMs } = job;
  const { name } = service.spec;
  const missed = countTimes(schedule, startMs, nowMs);
  const restart = suggest('service run', '--restart', '--detach', name);
  // Ending a run loses its work, so suggest that only if the run is clearly stuck, and the run before it did not need the same.
  const mayRestart = (usualMs !== undefined || missed >= missedMax) && previous?.state !== 'incomplete';
  const isStarted = tasks.some((task) => isActive(task) && ['STARTING', 'RUNNING'].includes(task.status.state));
  const inspect = isStarted ? suggest('service logs', '--tail', '50', name) : suggest('service ps', '--no-trunc', name);
  const count = missed === 1 ? '1 run was' : `${missed}${missed >= missedMax ? ' or more' : ''} runs were`;
  const facts = [
    `the run that began at ${timeText(startMs)} has not ${isStarted ? 'ended' : 'started its container'}`,
    ...(usualMs === undefined ? [] : [`earlier runs took at most ${durationText(usualMs)}`]),
    ...(missed === 0 ? [] : [`${count} missed, because runs never overlap`]),
    ...(mayRestart || !isStarted ? [] : [`if it is stuck, end it with \`${commandOf(restart)}\``]),
  ];
  const description = {
    object: name,
    title: `job ${name} hangs`,
    cause: facts.join('; '),
    remedy: mayRestart && isStarted ? restart : inspect,
    ...(isStarted && { logSource: service.id, isWaiting: true }),
    grade: 1,
    serviceIds: [service.id],
  };
  const expiresAtMs = missed >= missedMax ? undefined : timeAfter(schedule, nowMs);
  return { state: 'failing', description, listDelayMs: 0, ...(expiresAtMs !== undefined && { expiresAtMs }) };
}

/** Counts the scheduled times after `fromMs` and up to `toMs`, but no more than `missedMax`. */
function countTimes(schedule: JobSchedule, fromMs: number, toMs: number): number {
  let count = 0;
  for (let atMs = timeAfter(schedule, fromMs); atMs !== undefined && atMs <= toMs && count < missedMax; count += 1)
    atMs = timeAfter(schedule, atMs);
  return count;
}

function judgePace({ service, schedule, isOpen }: Job, completed: readonly Run[]): Verdict {
  const recent = completed.slice(-slowRunsMin);
  const slow = recent.filter(
    ({ startMs, endMs }) => endMs - startMs >= lateMsMin && (timeAfter(schedule, startMs) ?? Infinity) <= endMs,
  );
  // An open problem needs one slow run less, so that a job that takes about as long as its interval does not flap.
  if (slow.length < slowRunsMin - Number(isOpen)) return { state: 'ok', cause: 'it runs on its schedule again' };
  const { name } = service.spec;
  const longest = durationText(Math.max(...slow.map(({ startMs, endMs }) => endMs - startMs)));
  const description = {
    object: name,
    title: `job ${name} misses runs`,
    cause: `its runs take up to ${longest}, which is longer than its schedule allows; make the job faster, or run it less often`,
    remedy: suggest('service ps', name),
    serviceIds: [service.id],
  };
  return { state: 'failing', description };
}

/** The verdict of `tasks-failing` on a scheduled job's failed runs. The problem lasts through later attempts, until one of them has succeeded. */
export const judgeFailedRuns = ofScheduledJob((job, view) => {
  const slots = [...Map.groupBy(job.tasks, slotOf).values()];
  const failures = slots.flatMap((tasks) => failureOf(tasks, job) ?? []);
  const failure = failures.find(({ untilMs }) => untilMs === undefined) ?? failures[0];
  if (failure === undefined) return { state: 'ok', cause: 'its runs succeed again' };
  const { task, untilMs } = failure;
  const later = job.tasks.find((one) => isActive(one) && one.createdAtMs > task.createdAtMs);
  const hungAtMs =
    later === undefined ? Infinity : hungTime(job.schedule, later.createdAtMs, usualMsOf(runsOf(job.tasks)));
  // The job's present fault is then the attempt that hangs, which `job-late` reports.
  if (job.nowMs >= hungAtMs) return covered;
  const { id, spec, waits } = job.service;
  const run = suggest('service run', spec.name);
  const reason = `a run failed at ${timeText(task.status.atMs)}: ${task.status.error || task.status.message}`;
  const isIdle = untilMs === undefined && !job.tasks.some(isActive);
  const next = waits
    ? 'the job has been changed since'
    : `once that is corrected, repeat it with \`${commandOf(run)}\``;
  const cause = isIdle ? `${reason}; ${next}` : reason;
  const expiresAtMs = Math.min(untilMs ?? Infinity, hungAtMs);
  const description = {
    object: spec.name,
    title: `job ${spec.name} ${untilMs === undefined ? 'has failed' : 'fails in some of its runs'}`,
    ...(isIdle && waits ? { cause, remedy: run } : taskStep(cause, { view, service: job.service, task })),
    serviceIds: [id],
  };
  return { state: 'failing', description, ...(expiresAtMs < Infinity && { expiresAtMs }) };
});

/** A slot's last failure, if it still counts. `untilMs` is set if a run has succeeded since. */
function failureOf(tasks: readonly Task[], { nowMs, isOpen }: Job): { task: Task; untilMs?: number } | undefined {
  const ended = tasks.filter((task) => task.status.state === 'COMPLETE' || (hasFailed(task) && isWanted(task)));
  const task = ended.findLast(hasFailed);
  if (task === undefined) return undefined;
  const outcomes = ended.map((one) => (hasFailed(one) ? 'F' : 'C')).join('');
  if (outcomes.endsWith('F')) {
    const isRetrying = tasks.some((one) => isActive(one) && one.specVersion === task.specVersion);
    return isRetrying && !isOpen && !outcomes.endsWith('FF') ? undefined : { task };
  }
  // A failure that a retry has made up for does no harm, so only runs that ended in a failure count as intermittent.
  const results = [...new Map(ended.map((one) => [one.specVersion, hasFailed(one) ? 'F' : 'C'])).values()].join('');
  const untilMs = task.status.atMs + intermittentMs;
  return /FC+F/.test(results) && nowMs < untilMs ? { task, untilMs } : undefined;
}
