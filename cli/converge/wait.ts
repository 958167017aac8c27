import type { Clock } from '../../proto/base/clock.ts';
import { taskFaultOf } from '../../proto/model/health/recorded-faults.ts';
import { describeNextSteps, stepForTask } from '../../proto/model/health/task-advice.ts';
import { parseCanary } from '../../proto/model/services/canary.ts';
import { isUpToDate, isWanted, type Service, type Task } from '../../proto/model/index.ts';
import { monitoredUntil, monitorMsDefault, unchangedSince } from '../../proto/model/services/monitor-period.ts';
import { crashHold, type CrashHold } from '../../proto/model/services/release-crashes.ts';
import { hasFailed, isActive, isServing } from '../../proto/model/services/task-status.ts';
import { isPaused, isRecovering } from '../../proto/model/services/update-state.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Control } from '../client/control.ts';
import { watchLive, type Live } from '../client/watch-live.ts';
import { note, type Io } from '../base/io.ts';
import { ServiceLines, type ServiceLine } from '../output/service-lines.ts';
import {
  hasStoppedByFailure,
  judge,
  progressLine,
  progressProblem,
  reasonOf,
  restartWarning,
  stuckMs,
  type Goal,
  type Progress,
} from '../../proto/model/services/convergence.ts';
import { hasFailedMigration } from '../../proto/model/services/pre-start.ts';
import { fetchTaskLog, withEnding, type Ending } from './rollout-error.ts';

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

export const defaultWait: WaitOptions = { settleMs: 2000, timeoutMs: 600_000 };

/** Waits for the services to converge, showing progress on standard error. Throws with the failed task's reason and log. */
export async function waitForServices(
  io: Io,
  control: Control,
  services: readonly Service[],
  options: WaitOptions = defaultWait,
): Promise<void> {
  if (services.length === 0) return;
  const canaryMs = Math.max(...services.map(({ spec }) => parseCanary(spec.labels)?.durationMs ?? 0));
  const isDefault = options.timeoutMs === defaultWait.timeoutMs;
  const outcome = new Outcome(io, options.timeoutMs + (isDefault ? canaryMs : 0));
  using ownLines = new ServiceLines(io);
  const lines = options.lines ?? ownLines;
  const serviceIds = services.map(({ id }) => id);
  const goalOf = ({ spec }: Service): Goal | undefined =>
    options.jobs?.includes(spec.name) ? 'completed' : options.until;
  const progressOf = (live: Live, tasks: ReadonlyMap<string, Task[]>): Progress[] =>
    services.map((service) => {
      const [own, now] = [tasks.get(service.id) ?? [], live.SERVICE.get(service.id)];
      return options.isRestart && now ? judgeRestart(now, service, own) : judgeIn(now, service, own, goalOf(service));
    });
  try {
    let last: Live | undefined;
    for await (const live of watchLive(control, { kinds: ['SERVICE', 'TASK'], serviceIds }, outcome.signal)) {
      last = live;
      const tasks = Map.groupBy(live.TASK.values(), ({ serviceId }) => serviceId);
      const progress = progressOf(live, tasks);
      for (const service of services) {
        const recent = (tasks.get(service.id) ?? []).filter(({ id }) => !options.endedTaskIds?.includes(id));
        warnOfRestart(io, service, recent);
      }
      if (!options.quiet) lines.show(services.map((service, index) => lineOf(service, progress[index])));
      const watched = services.filter((service) => goalOf(service) !== 'completed');
      outcome.watchCrashes(
        watched.flatMap((service) => crashWatchOf(live, service, tasks.get(service.id) ?? []) ?? []),
      );
      const settleMs = options.settleMs - settledMsOf(live, services);
      outcome.consider(services, progress, settleMs, monitorWindowOf(live, options.monitored ?? [], tasks));
    }
    if (last !== undefined && outcome.hasStalled) {
      const watched = [...last.TASK.values()];
      // A watch gives only the reason why a task waits. A list adds the present ways out.
      const listed = await control.list('TASK', { serviceIds }).catch(() => watched);
      outcome.restate(
        services,
        progressOf(
          last,
          Map.groupBy(listed, ({ serviceId }) => serviceId),
        ),
      );
    }
    const { failedTask } = outcome;
    const log = failedTask && (await fetchTaskLog(io, control, failedTask));
    outcome.throwIfFailed({ log, repairs: repairsOf(failedTask, last) });
  } finally {
    outcome.end();
  }
}

function repairsOf(task: Task | undefined, live: Live | undefined): string[] {
  const service = live?.SERVICE.get(task?.serviceId ?? '');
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

function judgeRestart(service: Service, before: Service, tasks: readonly Task[]): Progress {
  const { update, specVersion } = service;
  const isStuck = isPaused(update.state) && specVersion === before.specVersion;
  // Every task is up to date for the spec version 0.
  const ofAnyVersion: Service = { ...service, specVersion: 0, update: { ...update, state: 'UPDATE_NONE' } };
  const progress = judgeIn(isStuck ? ofAnyVersion : service, before, tasks);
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

/** A crash whose replacement is ready, and for how long the replacement must still run, going by the leader's times. */
interface CrashWatch extends CrashHold {
  readonly remainingMs: number;
}

function crashWatchOf(live: Live, before: Service, tasks: readonly Task[]): CrashWatch | undefined {
  const service = live.SERVICE.get(before.id);
  const hold = service && holdOf(service, before, tasks);
  if (service === undefined || hold === undefined || hold.untilMs === Infinity) return undefined;
  const leaderMs = tasks.reduce((latest, task) => Math.max(latest, task.updatedAtMs), service.updatedAtMs);
  return hold.untilMs > leaderMs ? { ...hold, remainingMs: hold.untilMs - leaderMs } : undefined;
}

/**
 * The period for which new tasks must still be watched for failures: from the latest time that the leader has recorded to the end of the
 * last task's monitor period (`update_config.monitor`). Both are the leader's times, because this machine's clock may differ.
 */
interface MonitorWindow {
  readonly fromMs: number;
  readonly untilMs: number;
}

function monitorWindowOf(
  live: Live,
  monitored: readonly Service[],
  tasks: ReadonlyMap<string, readonly Task[]>,
): MonitorWindow {
  let [fromMs, untilMs] = [0, 0];
  for (const before of monitored) {
    const own = tasks.get(before.id) ?? [];
    fromMs = own.reduce((latest, { status }) => Math.max(latest, status.atMs), Math.max(fromMs, before.updatedAtMs));
    untilMs = Math.max(untilMs, monitoredUntil(live.SERVICE.get(before.id) ?? before, own, before.updatedAtMs));
  }
  return { fromMs, untilMs };
}

/** For how long the leader has already seen the tasks unchanged since the command wrote the services, as in an update's monitor period. */
function settledMsOf(live: Live, written: readonly Service[]): number {
  const writtenMs = Math.max(...written.map(({ updatedAtMs }) => updatedAtMs));
  const leaderMs = Math.max(...[...live.SERVICE.values()].map(({ update }) => update.completedAtMs));
  return Math.max(0, leaderMs - unchangedSince([...live.TASK.values()], writtenMs));
}

function lineOf({ spec }: Service, progress: Progress | undefined): ServiceLine {
  const summary = progress === undefined ? spec.name : progressLine(spec, progress);
  return { name: spec.name, summary, detail: progress?.state === 'working' ? progress.detail : '' };
}

/** The services that have not converged, each with the text that says why. */
function openOf(services: readonly Service[], progress: readonly Progress[]): (Progress & { text: string })[] {
  return services.flatMap(({ spec }, index) => {
    const own = progress[index];
    return own === undefined || own.state === 'done' ? [] : [{ ...own, text: progressProblem(spec, own) }];
  });
}

/** Ends the wait when the services have settled, one has failed, progress has stalled or the timeout expires. */
class Outcome {
  readonly #clock: Clock;
  readonly #finished = new AbortController();
  readonly #interrupted: AbortSignal;
  #cancelTimeout: () => void;
  #cancelTimer: (() => void) | undefined;
  #summary = '';
  #monitoredUntilMs = 0;
  #isConverged = false;
  #isSettling = false;
  #isUnplaced = false;
  #stalled: { readonly code: 'timeout' | 'failedPrecondition'; readonly prefix: string } | undefined;
  /** The crash whose watch ends last, and when that is on this machine's clock. */
  #crash: (CrashWatch & { readonly endMs: number }) | undefined;
  #failure: AppError | undefined;
  /** The task whose failure ended the wait, or was holding it up when it ended. */
  failedTask: Task | undefined;

  constructor({ clock, signal: interrupted }: Io, timeoutMs: number) {
    this.#clock = clock;
    this.#interrupted = interrupted;
    this.#cancelTimeout = this.#clock.after(timeoutMs, () => {
      if (!this.#isConverged) return this.#timeOut();
      // The services converged before the timeout, so do not fail. Watch them for one more default monitor period instead. As in a deploy,
      // the timeout then only cuts a long monitor period short.
      this.#cancelTimeout = this.#clock.after(monitorMsDefault, () => {
        if (!this.#isConverged) return this.#timeOut();
        if (this.#crash === undefined || this.#crashWatchMs() <= 0) return this.#finished.abort();
        this.failedTask = this.#crash.task;
        this.#fail('timeout', `not converged: ${this.#crash.detail}`);
      });
    });
  }

  get signal(): AbortSignal {
    return AbortSignal.any([this.#finished.signal, this.#interrupted]);
  }

  watchCrashes(watches: readonly CrashWatch[]): void {
    const [last] = watches.toSorted((a, b) => b.untilMs - a.untilMs);
    if (last?.untilMs !== this.#crash?.untilMs)
      this.#crash = last && { ...last, endMs: this.#clock.now() + last.remainingMs };
  }

  #crashWatchMs(): number {
    return (this.#crash?.endMs ?? 0) - this.#clock.now();
  }

  /** Ends the wait with success, once no crash is being watched. */
  #succeed(): void {
    if (this.#crashWatchMs() <= 0) this.#finished.abort();
    else this.#cancelTimer = this.#clock.after(Math.min(this.#crashWatchMs(), 1000), () => this.#succeed());
  }

  consider(
    services: readonly Service[],
    progress: readonly Progress[],
    settleMs: number,
    monitor: MonitorWindow,
  ): void {
    const open = openOf(services, progress);
    this.#isUnplaced = open.some(({ isUnplaced }) => isUnplaced);
    const failed = open.find(({ state }) => state === 'failed');
    this.failedTask = (failed ?? open.find(({ failedTask }) => failedTask !== undefined))?.failedTask;
    if (failed !== undefined) {
      this.#fail('failedPrecondition', failed.text);
      return;
    }
    const summary = open.map(({ text }) => text).join('; ');
    const isExtended = open.length === 0 && monitor.untilMs > this.#monitoredUntilMs;
    const hasJustSettled = open.length === 0 && settleMs <= 0 && this.#isSettling;
    this.#isSettling = settleMs > 0;
    // Keep the running timer if the state has not changed since it was set.
    if (summary === this.#summary && !isExtended && !hasJustSettled && this.#cancelTimer !== undefined) return;
    this.#summary = summary;
    this.#isConverged = open.length === 0;
    this.#monitoredUntilMs = monitor.untilMs;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const watchMs = Math.max(0, settleMs, monitor.untilMs - monitor.fromMs);
    if (this.#isConverged) this.#cancelTimer = this.#clock.after(watchMs, () => this.#succeed());
    else if (open.every(({ isUnplaced }) => isUnplaced))
      this.#cancelTimer = this.#clock.after(stuckMs, () => this.#stall('failedPrecondition', ''));
  }

  #timeOut(): void {
    this.#stall('timeout', 'not converged: ');
  }

  #stall(code: 'timeout' | 'failedPrecondition', prefix: string): void {
    if (this.#isUnplaced) this.#stalled = { code, prefix };
    this.#fail(code, prefix + this.#summary);
  }

  /** Whether the wait has ended while a task had no node. */
  get hasStalled(): boolean {
    return this.#stalled !== undefined;
  }

  /** Words the failure of a wait that has stalled from newer tasks. */
  restate(services: readonly Service[], progress: readonly Progress[]): void {
    const texts = openOf(services, progress).map(({ text }) => text);
    if (this.#stalled !== undefined && texts.length > 0)
      this.#fail(this.#stalled.code, this.#stalled.prefix + texts.join('; '));
  }

  #fail(code: 'timeout' | 'failedPrecondition', text: string): void {
    this.#failure = new AppError(code, text);
    this.#finished.abort();
  }

  throwIfFailed(ending: Ending): void {
    if (this.#failure !== undefined) throw withEnding(this.#failure, ending);
    if (this.#interrupted.aborted) {
      throw new AppError('cancelled', 'interrupted; the operation continues in the background, see `tsctl service ls`');
    }
  }

  end(): void {
    this.#cancelTimer?.();
    this.#cancelTimeout();
  }
}
