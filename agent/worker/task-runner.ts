import { Backoff, SerialQueue, sleep, untilAborted } from '../../proto/base/index.ts';
import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import { describeFault, type Fault } from '../../proto/model/health/faults/fault.ts';
import { faultFields, withoutFault } from '../../proto/model/health/recorded-faults.ts';
import { compareTaskStates, isFinal, type Task } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Container, ContainerConfig, Runtime, StopOptions } from '../runtime/index.ts';
import { isLive, type ContainerPhase } from './container-phase.ts';
import { cannotRun, summarizeProbe, unhealthyFault } from './failure-cause.ts';
import { discardInitContainer, execHooks, initContainersOf, runInitContainers } from './hooks.ts';
import type { Goal } from './interruption-record.ts';
import { Interruption } from './interruption.ts';
import { judgePort } from './port-wait.ts';
import { needsReload } from './reload.ts';
import { errorStatus, exitStatus, faultStatus, isLastAttempt, startedStatus, thrownFault } from './run-status.ts';
import { areOwnersReady, joinSiblings, namespaceOwners, waitForOwners } from './siblings.ts';
import type { FaultListener, TaskPorts } from './task-ports.ts';

/** How often a task that has not been healthy yet reports its check's output. Each change is a write to the Raft log. */
const checkReports = { firstMs: 2000, maxMs: 600_000 };
const portChecks = { firstMs: 50, maxMs: 1000 };
/** How long a missing health check program is tolerated after the start, because an entrypoint may still be installing it. */
const installMs = 10_000;
const restartingError = 'its container is restarting';

/**
 * Runs one task once, from ACCEPTED to a final state, and is the only one to start its container. A restarted agent finds the container by
 * its name and resumes.
 */
export class TaskRunner {
  readonly interruption: Interruption;
  readonly #ports: TaskPorts;
  readonly #shutdown = new AbortController();
  readonly #detached = new AbortController();
  readonly #name: string;
  readonly #reloads = new SerialQueue();
  #task: Task;
  #mayStart = Promise.withResolvers<void>();
  #done: Promise<void> | undefined;
  /** Why this runner stopped the container although the task was meant to run. */
  #failure: Partial<TaskStatus> | undefined;
  #wasHealthy: boolean;
  /** True from an interruption until the container has become ready again. The task's state stays RUNNING meanwhile. */
  #isRecovering = false;
  /** Resolves when the leader has granted the lease of a fenced task to this agent. */
  #lease: Promise<void> | undefined;
  /** The containers whose namespaces the current run has joined, as they were at its start. */
  #owners: ReadonlyMap<string, Container | undefined> = new Map();

  constructor(task: Task, name: string, ports: TaskPorts) {
    this.#task = task;
    this.#name = name;
    this.#ports = ports;
    this.#wasHealthy = task.status.state === 'RUNNING' && task.status.checkFailure === undefined;
    this.interruption = new Interruption({
      record: ports.interruptionRecord,
      stop: (id, options) => this.#interrupt(id, options),
      report: (container, goal, waitReason) => this.#reportInterruption(container, goal, waitReason),
      clock: ports.clock,
      log: ports.log,
    });
  }

  get task(): Task {
    return this.#task;
  }

  get fence(): TaskPorts['fence'] {
    return this.#ports.fence;
  }

  start(): void {
    this.#done ??= this.#run();
  }

  phaseOf({ name, status }: Container): ContainerPhase {
    const { goal } = this.interruption;
    const isOver = this.#shutdown.signal.aborted || this.#detached.signal.aborted || isFinal(this.#task.status.state);
    if (isOver || goal === 'end') return 'ended';
    // A container with another name belongs to a `pre_start` hook.
    if (name !== this.#name || status === 'created') return 'starting';
    if (goal !== undefined) return goal === 'hold' && !isLive({ status }) ? 'held' : 'restarting';
    if (!isLive({ status })) return 'ended';
    return this.#hasPendingHooks() ? 'starting' : 'running';
  }

  /** Applies the leader's desired state and keeps the local status. */
  update(task: Task): void {
    this.interruption.confirm();
    this.#apply(task);
  }

  #apply(task: Task): void {
    if (compareTaskStates(task.desiredState, this.#task.desiredState) < 0) return;
    this.#task = { ...task, status: this.#task.status };
    // Trust the leader's record that the task was healthy, because the previous agent may have reported that and crashed before saving it.
    this.#wasHealthy ||= task.status.goodSinceMs !== 0;
    if (compareTaskStates(task.desiredState, 'RUNNING') > 0) {
      this.#shutdown.abort(new AppError('cancelled', 'the task was shut down'));
    }
    if (compareTaskStates(task.desiredState, 'RUNNING') >= 0) this.#mayStart.resolve();
  }

  /** Applies a pending reload of secrets and configs. Never rejects: the outcome becomes part of the task's status. */
  reload(): Promise<void> {
    return this.#reloads.run(async () => {
      const task = this.#task;
      const isOver = (): boolean => this.#shutdown.signal.aborted || this.#detached.signal.aborted;
      if (!needsReload(task) || isOver() || isFinal(task.status.state) || task.status.containerId === '') return;
      const error = await this.#ports.reload(task).then(
        () => '',
        (reason: unknown) => (reason instanceof Error ? reason.message : String(reason)),
      );
      if (isOver()) return;
      const reload = { sequence: task.reload?.sequence ?? 0, error };
      this.#task = { ...this.#task, status: { ...this.#task.status, reload } };
      this.#ports.onStatus(this.#task);
    });
  }

  /** Handles a change of the container's health, and the start or end of a pause. */
  observe(container: Container): void {
    // Ignore health changes during a stop. The container may fail its check then, and a second signal would interrupt its shutdown.
    if (this.#isStopping()) return;
    if (container.status === 'paused') return this.#reportPause(container);
    const wasPaused = this.#task.status.obstacle === 'OBSTACLE_PAUSED';
    if (wasPaused && this.#task.status.state === 'STARTING') this.#set('STARTING', {});
    else if (wasPaused && this.#isRecovering) this.#setUnready({ error: restartingError });
    const health = container.health?.status ?? (wasPaused ? 'healthy' : undefined);
    if (health === 'unhealthy' && !this.#isSpared()) {
      if (!isFinal(this.#task.status.state)) this.#failUnhealthy(container);
    } else if ((health === 'unhealthy' || this.#awaitsHealth()) && !this.#hasPendingHooks()) {
      if (health === 'healthy') void this.#markRunning(container);
      else this.#reportCheck(container);
    }
  }

  #isStopping(): boolean {
    return this.#shutdown.signal.aborted || this.interruption.stopped !== undefined;
  }

  /** Reports a paused container as unhealthy, as Docker does. The task is not replaced, because a user has asked for the pause. */
  #reportPause(container: Container): void {
    const { state, obstacle } = this.#task.status;
    if (isFinal(state)) return;
    if (this.#wasHealthy) void this.#ports.serve(this.#task, 'fallback');
    if (obstacle !== 'OBSTACLE_PAUSED') this.#setPaused(container, 'paused');
  }

  #setPaused(container: Container, kind: 'paused' | 'held'): void {
    const isRunning = this.#task.status.state === 'RUNNING';
    const pause = faultStatus({ kind, params: {} }, { failsCheck: isRunning });
    if (!isRunning) this.#set('STARTING', pause);
    else this.#set('RUNNING', { ...(isLive(container) && startedStatus(this.#task, container)), ...pause });
  }

  #reportInterruption(container: Container, goal: Goal, waitReason: string): void {
    this.#isRecovering = true;
    if (goal === 'hold') this.#setPaused(container, 'held');
    else this.#setUnready({ error: goal === 'run' ? waitReason || restartingError : '' });
  }

  /** Reports that the task is not ready, without a verdict on its health. */
  #setUnready(change: Partial<TaskStatus>): void {
    this.#set(this.#task.status.state === 'RUNNING' ? 'RUNNING' : 'STARTING', { ...change, healthy: false });
  }

  /**
   * Whether the task keeps running although its health check fails. As in Compose, it does if it has never passed the check or nothing
   * would replace it. This depends on `options.compose` and not on labels, because an older leader would wait for such a task forever.
   */
  #isSpared(): boolean {
    return (
      this.#task.options?.compose === true && (!this.#wasHealthy || isLastAttempt(this.#task, this.#ports.clock.now()))
    );
  }

  #awaitsHealth(): boolean {
    const { state, checkFailure } = this.#task.status;
    return state === 'STARTING' || checkFailure !== undefined || this.#isRecovering;
  }

  /**
   * Reports the last output of a failing health check. A task that is left running despite the check is reported as running once the check
   * has definitely failed.
   */
  #reportCheck(container: Container): void {
    const probe = container.health?.log.at(-1);
    if (probe === undefined || (this.#wasHealthy && container.health?.status !== 'unhealthy')) return;
    const { status } = this.#task;
    if (status.healthy) void this.#ports.serve(this.#task, 'fallback');
    const ranMs = Date.parse(probe.start) - Date.parse(container.startedAt);
    const isDue = ranMs >= Math.max(installMs, container.config.healthcheck?.startPeriodMs ?? 0);
    const hasVerdict =
      container.health?.status === 'unhealthy' || status.state === 'RUNNING' || (isDue && cannotRun(probe));
    if (this.#isSpared() && hasVerdict) {
      const failure = faultStatus(unhealthyFault(this.#task, probe, container.oomKilled), { failsCheck: true });
      if (failure.error !== status.error) this.#set('RUNNING', { ...startedStatus(this.#task, container), ...failure });
    } else {
      const message = `waiting for the health check: ${summarizeProbe(probe)}`;
      if (message !== status.message) this.#set('STARTING', { message });
    }
  }

  /** Polls a task that is not healthy yet, because the runtime has no event for a probe that does not change the health status. */
  async #followCheck(id: string, ended: AbortSignal): Promise<void> {
    const signal = AbortSignal.any([ended, this.#detached.signal]);
    const backoff = new Backoff(checkReports);
    while (this.#awaitsHealth()) {
      await sleep(this.#ports.clock, backoff.next(), signal).catch(() => undefined);
      const container = this.#ports.runtime.find(id);
      if (signal.aborted || container === undefined || !isLive(container)) return;
      this.observe(container);
    }
  }

  /** The domain port on which the task must listen to become ready. It is 0 without a domain, and once this run has been ready. */
  #awaitedPort(): number {
    return this.#wasHealthy && !this.#isRecovering ? 0 : (this.#task.options?.domain?.port ?? 0);
  }

  /** Whether the task listens on its domain's port. If not, the reason is put in the task's status. */
  #isListening(container: Container): boolean {
    const port = this.#awaitedPort();
    if (port === 0 || container.sandboxPath === '') return true;
    let listeners: ReturnType<TaskPorts['listeners']>;
    try {
      listeners = this.#ports.listeners(container.sandboxPath);
    } catch {
      // Ignore the error, which means that the network namespace is gone because the container has just exited.
      return false;
    }
    const wait = judgePort(port, listeners, this.#ports.clock.now() - Date.parse(container.startedAt));
    if (wait === undefined) return true;
    const { status } = this.#task;
    const { id: containerId, pid } = container;
    const message = describeFault(wait.fault);
    const error = wait.isSuspect || status.state === 'RUNNING' ? message : '';
    if (wait.isOverdue || (status.state === 'RUNNING' && !this.#isRecovering)) {
      const failure = faultStatus(wait.fault, { failsCheck: true });
      if (message !== status.error || status.checkFailure === undefined)
        this.#set('RUNNING', { ...startedStatus(this.#task, container), ...failure });
    } else if (message !== status.message || error !== status.error)
      this.#setUnready({ containerId, pid, message, error, ...faultFields(wait.fault) });
    return false;
  }

  /** Polls until the task listens on its domain's port, because the kernel has no event for a new listener. */
  async #followPort(id: string, ended: AbortSignal): Promise<void> {
    if (this.#awaitedPort() === 0) return;
    const signal = AbortSignal.any([ended, this.#detached.signal, this.#shutdown.signal]);
    const backoff = new Backoff(portChecks);
    // Serve the task's published ports meanwhile, because they need not wait for the domain's port.
    if (!signal.aborted && !this.#isStopping()) await this.#ports.serve(this.#task, 'fallback');
    while (this.#awaitedPort() !== 0) {
      await sleep(this.#ports.clock, backoff.next(), signal).catch(() => undefined);
      const container = this.#ports.runtime.find(id);
      if (signal.aborted || this.#isStopping() || container === undefined || !isLive(container)) return;
      if (container.status === 'paused') this.#reportPause(container);
      else if ((container.health?.status ?? 'healthy') === 'healthy') await this.#markRunning(container);
    }
  }

  /** Stops the task in any state, and resolves when its container has exited. */
  async stop(): Promise<void> {
    this.#shutdown.abort(new AppError('cancelled', 'the task was removed'));
    this.#mayStart.resolve();
    await this.#done;
  }

  /** Leaves the task to the next agent: this runner starts and reports nothing more. */
  leave(): void {
    this.#detached.abort(new AppError('cancelled', 'the task is owned by another runner'));
    this.#ports.fence?.leave();
  }

  /** Removes the container of a stopped task. */
  async remove(): Promise<void> {
    const { runtime } = this.#ports;
    for (const { id } of initContainersOf(this.#task, this.#name, runtime)) await runtime.remove(id, { force: true });
    if (runtime.find(this.#name) !== undefined) await runtime.remove(this.#name, { force: true });
    this.#ports.interruptionRecord.remove();
  }

  async #run(): Promise<void> {
    if (isFinal(this.#task.status.state)) return this.#stopLeftover();
    this.#set('ACCEPTED', { message: 'accepted by the node' });
    this.#apply(this.#task);
    try {
      const container = this.#ports.runtime.find(this.#name) ?? (await this.#create());
      await this.#resume(container);
    } catch (error) {
      if (this.#ports.fence !== undefined && !this.#detached.signal.aborted) await this.#stopLeftover();
      this.#fail(error);
    }
    if (!this.#detached.signal.aborted) this.#ports.fence?.release();
  }

  /**
   * Stops a container that still runs although its task has ended, as when the previous agent crashed between reporting a failure and
   * stopping it.
   */
  async #stopLeftover(): Promise<void> {
    const container = this.#ports.runtime.find(this.#name);
    if (container !== undefined && isLive(container)) await this.#stopContainer(container.id);
  }

  async #create(): Promise<Container> {
    const signal = AbortSignal.any([this.#shutdown.signal, this.#detached.signal]);
    if (compareTaskStates(this.#task.status.state, 'TASK_READY') >= 0) {
      throw new AppError('notFound', 'the container no longer exists on this node');
    }
    signal.throwIfAborted();
    this.#set('PREPARING', { message: 'preparing image and networks' });
    const config = await this.#prepare(this.#task, signal);
    signal.throwIfAborted();
    return this.#ports.runtime.create(config);
  }

  async #prepare(task: Task, signal: AbortSignal): Promise<ContainerConfig> {
    const onWaiting = (message: string): void => this.#set(this.#task.status.state, { message });
    const onFault: FaultListener = (fault) => this.#set(this.#task.status.state, fault ? faultStatus(fault) : {});
    const siblings = { ...this.#ports, onWaiting, signal };
    const joined = await joinSiblings(await this.#ports.prepare(task, signal, onFault), task, siblings);
    const config = task.options?.compose === true ? { ...joined, probesEarly: true } : joined;
    return this.#ports.fence === undefined ? config : { ...config, leaseFile: this.#ports.fence.leaseFile };
  }

  #holdLease(): Promise<void> | undefined {
    return (this.#lease ??= this.#ports.fence?.hold((reason) => {
      const error = `waiting for a lease: ${reason}`;
      if (this.#task.status.error !== error) this.#set('TASK_READY', { error });
    }));
  }

  /** Resolves when the container may use its data, and the task holds its lease. */
  async #admit(container: Container, onWaiting: (reason: string) => void, signal: AbortSignal): Promise<void> {
    await this.#ports.admit(this.#task, container, onWaiting, signal);
    const lease = this.#holdLease();
    if (lease !== undefined) await untilAborted(lease, signal);
    signal.throwIfAborted();
  }

  /** Recreates the task's container until every container whose namespace it joins is ready. They may have changed while the task waited. */
  async #withReadyOwners(prepared: Container, signal: AbortSignal): Promise<Container> {
    const { runtime } = this.#ports;
    let container = prepared;
    while (!areOwnersReady(container, this.#task, this.#ports)) {
      const config = await this.#prepare(this.#task, signal);
      await runtime.remove(container.id);
      container = await runtime.create(config);
      this.#set(this.#task.status.state, { containerId: container.id });
      signal.throwIfAborted();
    }
    return container;
  }

  async #startContainer(prepared: Container): Promise<Container> {
    const signal = AbortSignal.any([this.#shutdown.signal, this.#detached.signal]);
    await this.#admit(prepared, (error) => this.#set('TASK_READY', { error }), signal);
    const container = await this.#withReadyOwners(prepared, signal);
    this.#set('STARTING', { containerId: container.id, message: 'starting' });
    // Apply a pending reload, because the secrets or configs may have changed while the container was being created.
    if (needsReload(this.#task)) await this.reload();
    const prepare = (task: Task): Promise<ContainerConfig> => this.#prepare(task, signal);
    const onSharedPassed = (): void => this.#set('STARTING', { sharedHooksPassed: true });
    await runInitContainers(this.#task, container, { ...this.#ports, signal, prepare, onSharedPassed });
    return this.#runPostStart(await this.#launch(await this.#withReadyOwners(container, signal)), signal);
  }

  /** Starts the container again if its run was interrupted. Returns undefined if the task ends instead. */
  async #startAgain(container: Container): Promise<Container | undefined> {
    if (this.interruption.stopped === undefined) return undefined;
    const ended = AbortSignal.any([this.#shutdown.signal, this.#detached.signal]);
    const admit = async (onWaiting: (reason: string) => void, signal: AbortSignal): Promise<void> => {
      if (this.#ports.fence !== undefined) onWaiting('waiting for a lease');
      await this.#admit(container, onWaiting, signal);
      await waitForOwners(container, this.#task, { ...this.#ports, onWaiting, signal });
    };
    const launch = (): Promise<Container> => this.#launch(container);
    return this.interruption
      .resume({ admit, launch, finish: (started) => this.#runPostStart(started, ended) }, ended)
      .catch((error: unknown) => {
        this.#abandon(thrownFault(error, 'aborted'));
        return undefined;
      });
  }

  async #launch(container: Container): Promise<Container> {
    this.#noteOwners(container);
    if (this.#task.spec.container.postStart.length > 0) await this.#ports.pendingHooks.set(true);
    return this.#ports.runtime.start(container.id);
  }

  #noteOwners({ config }: Container): void {
    this.#owners = new Map(namespaceOwners(config).map((id) => [id, this.#ports.runtime.find(id)]));
  }

  async #runPostStart(started: Container, signal: AbortSignal): Promise<Container> {
    const { runtime, pendingHooks } = this.#ports;
    if (this.#task.spec.container.postStart.length === 0 || signal.aborted) return started;
    this.#set('STARTING', { pid: started.pid, message: 'running post_start hooks' });
    try {
      await untilAborted(execHooks(runtime, this.#task, started.id, 'post_start'), signal);
      await pendingHooks.set(false);
    } catch (error) {
      this.#abandon(thrownFault(error, 'aborted'));
    }
    return runtime.find(started.id) ?? started;
  }

  #hasPendingHooks(): boolean {
    return this.#task.spec.container.postStart.length > 0 && this.#ports.pendingHooks.get();
  }

  /** Stops the container and then reports the task as failed. */
  #abandon(reason: Fault | string, failsCheck = false): void {
    if (this.#shutdown.signal.aborted || this.#detached.signal.aborted) return;
    const fault = typeof reason === 'string' ? thrownFault(reason, 'aborted') : reason;
    this.#failure = faultStatus(fault, { failsCheck });
    // Report the fault at once, because the stop may take its whole grace period.
    if (this.#task.status.state === 'RUNNING') this.#setUnready(faultStatus(fault));
    this.#shutdown.abort(new AppError('cancelled', describeFault(fault)));
  }

  /** Fails the task when the run whose namespace it has joined ends. An owner that stops within its task interrupts this task first. */
  async #followOwner(id: string, owner: Container | undefined, ended: AbortSignal): Promise<void> {
    const { runtime } = this.#ports;
    if (owner !== undefined && runtime.find(id)?.pid === owner.pid)
      await runtime.wait(id, 'not-running', ended).catch(() => undefined);
    if (ended.aborted || this.#isStopping()) return;
    this.#abandon(`${owner?.name ?? id}, whose namespace this task shares, has stopped`);
  }

  /** Stops the container until the owner of its namespace runs again. A one-off command fails instead, because it must not run twice. */
  async stopWithOwner(ownerId: string): Promise<void> {
    if (!this.#owners.has(ownerId)) return;
    while (this.interruption.launch !== undefined) await this.interruption.launch;
    const container = this.#ports.runtime.find(this.#name);
    const canRestart = container !== undefined && this.phaseOf(container) === 'running' && !this.#task.options?.oneOff;
    await (canRestart ? this.interruption.suspend(container) : this.interruption.stopped);
  }

  /** Stops the container within the task. The containers in its namespaces stop first, so that they never run without it. */
  async #interrupt(id: string, options: StopOptions): Promise<void> {
    const { runtime, tasks, runnerOf } = this.#ports;
    await Promise.all(tasks().map(async (task) => runnerOf(task.id)?.stopWithOwner(id)));
    const isRunning = (): boolean => isLive(runtime.find(id) ?? { status: 'dead' });
    if (isRunning() && !this.#detached.signal.aborted) await this.#stopContainer(id, options);
    if (!isRunning()) return;
    this.#abandon('its container could not be stopped');
    throw new AppError('failedPrecondition', `cannot stop container ${this.#name}`);
  }

  async #stopContainer(id: string, options: StopOptions = {}): Promise<void> {
    const { runtime, log } = this.#ports;
    await this.#ports.serve(this.#task, 'none');
    await execHooks(runtime, this.#task, id, 'pre_stop').catch((error: unknown) => {
      log.warn({ err: error, task: this.#task.id }, 'pre_stop hook failed; stopping the container anyway');
    });
    await runtime
      .stop(id, options)
      .catch((error: unknown) => log.warn({ err: error, task: this.#task.id }, 'stop failed'));
  }

  async #resume(container: Container): Promise<void> {
    let current = container;
    if (container.status === 'created') {
      this.#set('TASK_READY', { containerId: container.id, message: 'ready to start' });
      for (const { id } of initContainersOf(this.#task, this.#name, this.#ports.runtime))
        await discardInitContainer(id, this.#ports);
      await this.#mayStart.promise;
      this.#shutdown.signal.throwIfAborted();
      this.#detached.signal.throwIfAborted();
      current = await this.#startContainer(container);
    } else this.#adopt(container);
    for (;;) {
      if (isLive(current)) await this.#markStarted(current);
      const exit = await this.#waitForExit(current);
      const next = await this.#startAgain(current);
      if (next === undefined) return this.#reportExit(current, exit);
      current = next;
    }
  }

  /** Takes over a container that the previous agent has started. */
  #adopt(container: Container): void {
    const { state, pid, healthy, checkFailure } = this.#task.status;
    this.#isRecovering = state === 'RUNNING' && (pid !== container.pid || (!healthy && checkFailure === undefined));
    this.#noteOwners(container);
    this.interruption.adopt(container);
    const isInterrupted = this.interruption.goal !== undefined;
    if (isLive(container) || isInterrupted) void this.#holdLease();
    // Fail the task, because the interrupted hook's result is unknown and it may not be safe to repeat. The task's replacement runs all
    // hooks.
    if (this.#hasPendingHooks() && !isInterrupted)
      this.#abandon('the agent restarted before the post_start hooks had finished');
  }

  async #markStarted(current: Container): Promise<void> {
    if (this.interruption.stopped !== undefined) return;
    if (this.#isRecovering) this.#setUnready({ ...startedStatus(this.#task, current), error: restartingError });
    if (current.health === undefined || current.health.status === 'healthy') await this.#markRunning(current);
    else await this.#markStarting(current);
    // Handle an unhealthy container now, because the previous agent may have crashed before it acted on the health event.
    if (current.health?.status === 'unhealthy') this.observe(current);
  }

  async #waitForExit(container: Container): ReturnType<Runtime['wait']> {
    const { runtime } = this.#ports;
    const { signal } = this.#shutdown;
    const stopNow = (): Promise<void> => this.#stopContainer(container.id);
    // Leave a stop that is under way to finish, because a second signal would interrupt the container's shutdown.
    const stop = (): void => void (this.interruption.stopped?.catch(stopNow) ?? stopNow());
    signal.addEventListener('abort', stop, { once: true });
    if (signal.aborted && isLive(container)) stop();
    void this.#ports.processEnd(container.pid).then(() => this.#markUnhealthy());
    const ended = new AbortController();
    for (const [id, owner] of this.#owners) void this.#followOwner(id, owner, ended.signal);
    void this.#followCheck(container.id, ended.signal);
    void this.#followPort(container.id, ended.signal);
    const exit = await runtime.wait(container.id);
    ended.abort();
    signal.removeEventListener('abort', stop);
    return exit;
  }

  #reportExit({ id }: Container, exit: Awaited<ReturnType<Runtime['wait']>>): void {
    const { exitCode } = exit;
    const isWanted = compareTaskStates(this.#task.desiredState, 'RUNNING') > 0 || this.#shutdown.signal.aborted;
    if (this.#ports.fence?.explains(exitCode) === true) this.#failure ??= faultStatus({ kind: 'fenced', params: {} });
    const exited = { ...this.#ports.runtime.find(id), ...exit };
    if (this.#failure === undefined) this.#set(...exitStatus(this.#task, exited, { isWanted }));
    else this.#set('FAILED', { exitCode, message: 'failed', ...this.#failure });
  }

  async #markStarting({ id, pid }: Container): Promise<void> {
    if (this.#isSpared() && !this.#shutdown.signal.aborted) await this.#ports.serve(this.#task, 'fallback');
    if (this.interruption.stopped !== undefined) return;
    this.#set('STARTING', { containerId: id, pid, message: 'waiting for the health check' });
  }

  /**
   * Routes traffic to the container and then reports it as running, so that this host routes to it before other nodes learn that it is
   * ready.
   */
  async #markRunning(container: Container): Promise<void> {
    if (this.#isStopping() || !this.#isListening(container)) return;
    this.#wasHealthy = true;
    this.#isRecovering = false;
    await this.#ports.serve(this.#task, 'ready');
    if (this.#isStopping()) return;
    if (this.#ports.runtime.find(container.id)?.status === 'paused') this.#reportPause(container);
    else this.#set('RUNNING', startedStatus(this.#task, container));
  }

  /** Takes the task out of load balancing without waiting for the runtime's cleanup. */
  #markUnhealthy(): void {
    if (this.#task.status.state !== 'RUNNING' || this.#shutdown.signal.aborted || this.#detached.signal.aborted) return;
    this.#task = { ...this.#task, status: { ...this.#task.status, healthy: false } };
    this.#ports.onStatus(this.#task);
  }

  #failUnhealthy(container: Container): void {
    const fault = unhealthyFault(this.#task, container.health?.log.at(-1), container.oomKilled);
    // The verdict tells the leader to start the task's replacement in a new container from the image.
    const failsCheck = this.#task.options?.compose === true;
    if (this.#ports.fence !== undefined) return this.#abandon(fault, failsCheck);
    this.#set('FAILED', { message: 'failed', ...faultStatus(fault, { failsCheck }) });
    // Stop the container through the shutdown signal. The leader shuts the task down too, and the shared signal stops the container only
    // once.
    this.#shutdown.abort(new AppError('cancelled', 'the task is unhealthy'));
  }

  #fail(error: unknown): void {
    if (this.#shutdown.signal.aborted) return this.#set('SHUTDOWN', { message: 'shut down before it ran' });
    if (!(error instanceof AppError))
      this.#ports.log.error({ err: error, task: this.#task.id }, 'task failed with an internal error');
    this.#set(...errorStatus(error));
  }

  #set(state: TaskStatus['state'], change: Partial<TaskStatus>): void {
    if (this.#detached.signal.aborted) return;
    if (isFinal(this.#task.status.state) || compareTaskStates(state, this.#task.status.state) < 0) return;
    const healthy = change.healthy ?? (state === 'RUNNING' && change.checkFailure === undefined);
    const atMs = this.#ports.clock.now();
    const status: TaskStatus = { ...withoutFault(this.#task.status), error: '', ...change, healthy, state, atMs };
    this.#task = { ...this.#task, status };
    this.#ports.onStatus(this.#task);
  }
}
