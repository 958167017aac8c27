/** Waits for the services that a command has changed. It watches their tasks, and asks the rule that also ends a deployment's waits. */
import type { Clock } from '../../proto/base/clock.ts';
import { taskFaultOf } from '../../proto/model/health/recorded-faults.ts';
import { describeNextSteps, stepForTask } from '../../proto/model/health/task-advice.ts';
import { isUpToDate, isWanted, occupiesNode, type Service, type Task } from '../../proto/model/index.ts';
import {
  hasStoppedByFailure,
  judge,
  progressLine,
  progressProblem,
  reasonOf,
  restartWarning,
  type Goal,
  type Progress,
} from '../../proto/model/services/convergence.ts';
import { judgedTasks, lostTaskWarning } from '../../proto/model/services/lost-tasks.ts';
import { monitoredUntil, unchangedSince } from '../../proto/model/services/monitor-period.ts';
import { hasFailedMigration } from '../../proto/model/services/pre-start.ts';
import { crashHold, type CrashHold } from '../../proto/model/services/release-crashes.ts';
import { awaitsRequests } from '../../proto/model/services/release-watch.ts';
import { isScaledToZero, judgeStop, type StopProgress } from '../../proto/model/services/stop-rule.ts';
import { hasFailed, isActive, isServing } from '../../proto/model/services/task-status.ts';
import { isPaused, isRecovering } from '../../proto/model/services/update-state.ts';
import {
  defaultTimeoutMs,
  describeCulprits,
  judgeWait,
  ofAnyVersion,
  runsCanary,
  settleMs,
  type Awaited,
  type Verdict,
  type Wait,
} from '../../proto/model/services/wait-rule.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { note, type Io } from '../base/io.ts';
import type { Control } from '../client/control.ts';
import { watchLive, type Live } from '../client/watch-live.ts';
import { ServiceLines, type ServiceLine } from '../output/service-lines.ts';
import { fetchTaskLog, RolloutError } from './rollout-error.ts';

export interface WaitOptions {
  /** How long the tasks must stay as they are. Even a program that exits immediately is briefly running. */
  readonly settleMs: number;
  /**
   * The services that this command has just created, scaled up or started again. The wait watches their tasks for the monitor period,
   * because no rolling update does.
   */
  readonly monitored?: readonly Service[];
  /** The IDs of tasks that ended before the wait, as when they were stopped for a restore. Their exit causes no warning. */
  readonly endedTaskIds?: readonly string[];
  /** Whether the tasks were only restarted. An update that is paused then fails no wait, and tasks of any version count. */
  readonly isRestart?: boolean;
  readonly timeoutMs: number;
  /** The state that tasks must reach (default: `healthy`). */
  readonly until?: Goal;
  /** The names of the services that must complete, whatever `until` says. */
  readonly jobs?: readonly string[];
  /** Whether to hide the progress lines. */
  readonly quiet?: boolean;
  /** The progress lines of a command that waits several times. */
  readonly lines?: ServiceLines;
}

export const defaultWait: WaitOptions = { settleMs, timeoutMs: defaultTimeoutMs };

/** The nodes are watched only if a service is global or scaled to 0. */
type Present = Pick<Live, 'SERVICE' | 'NODE'>;

/** An awaited service. `before` is the service as the command has written it, and `service` is undefined once it has been removed. */
interface Watched {
  readonly before: Service;
  readonly service: Service | undefined;
  readonly tasks: readonly Task[];
  readonly goal: Goal | undefined;
  readonly progress: Progress;
}

/** Waits for the services to converge, showing progress on standard error. Throws with the failed task's reason and log. */
export async function waitForServices(
  io: Io,
  control: Control,
  services: readonly Service[],
  options: WaitOptions = defaultWait,
): Promise<void> {
  if (services.length === 0) return;
  using ownLines = new ServiceLines(io);
  using waiter = new Waiter(io.clock, options);
  const lines = options.lines ?? ownLines;
  const serviceIds = services.map(({ id }) => id);
  const signal = AbortSignal.any([waiter.ended, io.signal]);
  const kinds = [
    'SERVICE',
    'TASK',
    ...(services.some(({ spec }) => isScaledToZero(spec) || spec.mode === 'GLOBAL') ? (['NODE'] as const) : []),
  ] as const;
  let present: Present = { SERVICE: new Map(), NODE: new Map() };
  let all: readonly Watched[] = [];
  for await (const live of watchLive(control, { kinds: [...kinds], serviceIds }, signal)) {
    present = live;
    all = judgeAll(services, present, live.TASK.values(), options);
    for (const { before, tasks } of all)
      warnOfRestart(
        io,
        before,
        tasks.filter(({ id }) => !options.endedTaskIds?.includes(id)),
      );
    if (!options.quiet) lines.show(all.map(lineOf));
    waiter.see(all);
  }
  const { verdict } = waiter;
  if (verdict.type === 'waiting' || (verdict.type === 'converged' && io.signal.aborted))
    throw new AppError('cancelled', 'interrupted; the operation continues in the background, see `tsctl service ls`');
  if (verdict.type === 'converged') return warnOfLostTasks(io, all, present);
  let culprits = verdict.type === 'failed' ? verdict.culprits.slice(0, 1) : verdict.culprits;
  if (verdict.type !== 'failed' && culprits.some(({ isUnplaced }) => isUnplaced)) {
    // A watch gives only the reason why a task waits. A list adds the present ways out.
    const listed = await control.list('TASK', { serviceIds }).catch(() => undefined);
    const open = listed === undefined ? [] : openOf(judgeAll(services, present, listed, options));
    if (open.length > 0) culprits = open;
  }
  const code = verdict.type === 'late' || verdict.type === 'crashing' ? 'timeout' : 'failedPrecondition';
  const { message, task } = describeCulprits(culprits, code);
  const log = task && (await fetchTaskLog(io, control, task));
  throw new RolloutError(code, message, { log, repairs: repairsOf(task, present.SERVICE.get(task?.serviceId ?? '')) });
}

function repairsOf(task: Task | undefined, service: Service | undefined): string[] {
  return task && service ? describeNextSteps([stepForTask(taskFaultOf(task.status), service, task)]) : [];
}

/** The services that each command has warned about. One deploy can wait for a service several times. */
const warnedServices = new WeakMap<Io, Set<string>>();

/** Prints a service's restart warning, at most once per command. */
function warnOfRestart(io: Io, service: Service, tasks: readonly Task[]): void {
  const warned = warnedServices.get(io) ?? new Set<string>();
  const warning = warned.has(service.id) ? undefined : restartWarning(service, tasks);
  if (warning === undefined) return;
  warnedServices.set(io, warned.add(service.id));
  note(io, `warning: ${warning}`);
}

function judgeAll(
  services: readonly Service[],
  present: Present,
  allTasks: Iterable<Task>,
  { jobs, until, isRestart }: WaitOptions,
): Watched[] {
  const byService = Map.groupBy(allTasks, ({ serviceId }) => serviceId);
  return services.map((before) => {
    const [service, tasks] = [present.SERVICE.get(before.id), byService.get(before.id) ?? []];
    const goal = jobs?.includes(before.spec.name) ? 'completed' : until;
    const isStop = service !== undefined && isScaledToZero(before.spec) && isScaledToZero(service.spec);
    if (isStop) return { before, service, tasks, goal, progress: progressOfStop(stopOf(before, tasks, present)) };
    const judged = judgedTasks(service ?? before, tasks, (id) => present.NODE.get(id));
    const progress =
      isRestart && service ? judgeRestart(service, before, judged) : judgeIn(service, before, judged, goal);
    return { before, service, tasks, goal, progress };
  });
}

function stopOf({ spec }: Service, tasks: readonly Task[], { NODE: nodes }: Present): StopProgress {
  return judgeStop(spec.name, tasks, (id) => nodes.get(id));
}

/** A service without replicas is done once its containers have exited, because the next command may read its data. */
function progressOfStop({ stopping }: StopProgress): Progress {
  if (stopping.length === 0) return { state: 'done', running: 0, wanted: 0, detail: '' };
  return { state: 'working', running: stopping.filter(occupiesNode).length, wanted: 0, detail: 'stopping' };
}

function warnOfLostTasks(io: Io, all: readonly Watched[], present: Present): void {
  for (const { before, service = before, tasks } of all) {
    const warning = isScaledToZero(before.spec)
      ? stopOf(before, tasks, present).warning
      : lostTaskWarning(service, tasks, (id) => present.NODE.get(id));
    if (warning !== '') note(io, `warning: ${warning}`);
  }
}

function judgeRestart(service: Service, before: Service, tasks: readonly Task[]): Progress {
  const { update, specVersion } = service;
  const isStuck = isPaused(update.state) && specVersion === before.specVersion;
  const progress = judgeIn(isStuck ? ofAnyVersion(service) : service, before, tasks);
  // The restarted tasks may begin to fail before the wait does, and `judge` counts only the later failures.
  const { condition, maxAttempts } = service.spec.task.restart;
  const isLastAttempt = (task: Task): boolean =>
    condition === 'RESTART_NONE' ||
    (maxAttempts > 0 && task.attemptsAtMs.length >= maxAttempts) ||
    hasFailedMigration(task);
  const failedTask = tasks.findLast((task) => isWanted(task) && hasFailed(task) && isLastAttempt(task));
  if (progress.state === 'working' && failedTask !== undefined && hasStoppedByFailure(tasks))
    return { ...progress, state: 'failed', detail: reasonOf(failedTask), failedTask };
  // Wait for the leader to end the failure too, so that the status is right when the command returns.
  const isEnding = isRecovering(service) && tasks.filter(isActive).every((task) => isUpToDate(task, service));
  const isRunning =
    progress.state === 'done' && progress.running > 0 && tasks.filter(isServing).length >= progress.wanted;
  const startWait = 'it has failed before, so it is watched for further crashes';
  return isRunning && isEnding ? { ...progress, state: 'working', startWait } : progress;
}

function judgeIn(service: Service | undefined, before: Service, tasks: readonly Task[], goal?: Goal): Progress {
  if (service === undefined) {
    return { state: 'failed', running: 0, wanted: before.spec.replicas, detail: 'it was removed' };
  }
  const progress = judge(service, tasks, before, goal);
  const hold = progress.state === 'failed' ? undefined : holdOf(service, before, tasks);
  return hold?.isFatal ? { ...progress, state: 'failed', detail: hold.detail, failedTask: hold.task } : progress;
}

function holdOf(service: Service, { update, updatedAtMs }: Service, tasks: readonly Task[]): CrashHold | undefined {
  // The update may have started before the command read the service.
  const isUnderWay = ['UPDATING', 'ROLLING_BACK'].includes(update.state) && update.startedAtMs !== 0;
  return crashHold(service, tasks, isUnderWay ? update.startedAtMs : updatedAtMs);
}

function lineOf({ before: { spec }, progress }: Watched): ServiceLine {
  const detail = progress.state === 'working' ? progress.detail : '';
  return { name: spec.name, summary: progressLine(spec, progress), detail };
}

function openOf(all: readonly Watched[]): Awaited[] {
  return all
    .filter(({ progress }) => progress.state !== 'done')
    .map(({ before, service = before, progress }) => ({
      ...progress,
      problem: progressProblem(before.spec, progress),
      isPreparing: runsCanary(service),
      isHeld: awaitsRequests(service),
    }));
}

/** The crashes whose replacement is ready, each with the leader's time until which that must run. */
function crashesOf(all: readonly Watched[]): Wait<Awaited>['crashes'] {
  return all.flatMap(({ before, service, tasks, goal }) => {
    const hold = service === undefined || goal === 'completed' ? undefined : holdOf(service, before, tasks);
    if (hold === undefined || hold.untilMs === Infinity) return [];
    return { state: 'working', problem: hold.detail, failedTask: hold.task, untilMs: hold.untilMs } as const;
  });
}

const unseen: Awaited = { state: 'working', problem: 'the managers have not reported the tasks' };

/** Asks for a verdict whenever the services change, and at the time that the last verdict names. */
class Waiter implements Disposable {
  readonly #clock: Clock;
  readonly #options: WaitOptions;
  readonly #startedAtMs: number;
  readonly #ended = new AbortController();
  #all: readonly Watched[] | undefined;
  /** How far the leader's clock is at least ahead of this machine's, going by the times of the records that have arrived. */
  #leadMs = -Infinity;
  #cancelTimer: (() => void) | undefined;
  verdict: Verdict<Awaited>;

  constructor(clock: Clock, options: WaitOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#startedAtMs = clock.now();
    this.verdict = this.#ask(undefined);
  }

  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  see(all: readonly Watched[]): void {
    if (this.ended.aborted) return;
    const records = all.flatMap(({ before, service = before, tasks }) => [service, ...tasks]);
    const leaderMs = records.reduce((latest, { updatedAtMs }) => Math.max(latest, updatedAtMs), 0);
    this.#leadMs = Math.max(this.#leadMs, leaderMs - this.#clock.now());
    this.#all = all;
    this.verdict = this.#ask(this.verdict);
  }

  #ask(last: Verdict<Awaited> | undefined): Verdict<Awaited> {
    this.#cancelTimer?.();
    const nowMs = this.#clock.now();
    const verdict = judgeWait(this.#waitAt(nowMs), last?.stable, nowMs);
    if (verdict.type !== 'waiting') this.#ended.abort();
    else this.#cancelTimer = this.#clock.after(verdict.untilMs - nowMs, () => (this.verdict = this.#ask(verdict)));
    return verdict;
  }

  #waitAt(nowMs: number): Wait<Awaited> {
    const { timeoutMs, monitored = [] } = this.#options;
    const all = this.#all ?? [];
    const monitorEndOf = (written: Service): number => {
      const { service = written, tasks = [] } = { ...all.find(({ before }) => before.id === written.id) };
      return monitoredUntil(service, tasks, written.updatedAtMs);
    };
    return {
      open: this.#all === undefined ? [unseen] : openOf(all),
      crashes: crashesOf(all)
        .map((crash) => ({ ...crash, untilMs: crash.untilMs - this.#leadMs }))
        .filter(({ untilMs }) => untilMs > nowMs),
      timeoutMs,
      deadlineMs: this.#startedAtMs + timeoutMs,
      settleMs: this.#options.settleMs,
      unchangedSinceMs: () =>
        unchangedSince(
          all.flatMap(({ tasks }) => tasks),
          this.#startedAtMs + this.#leadMs,
        ) - this.#leadMs,
      monitoredUntilMs: () => Math.max(0, ...monitored.map(monitorEndOf)) - this.#leadMs,
    };
  }

  [Symbol.dispose](): void {
    this.#cancelTimer?.();
  }
}
