import { Backoff, SerialQueue, sleep, untilAborted, type Clock, type Log } from '../../proto/base/index.ts';
import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import { compareTaskStates, isFinal, type Listener, type Task } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Container, ContainerConfig, Runtime } from '../runtime/index.ts';
import { cannotRun, outOfMemoryCause, summarizeProbe, unhealthyCause } from './failure-cause.ts';
import type { Fence } from './fence.ts';
import { execHooks, removeInitContainer, runInitContainers, type HookRuntime } from './hooks.ts';
import { judgePort } from './port-wait.ts';
import { needsReload } from './reload.ts';
import { joinSiblings, namespaceOwners } from './siblings.ts';
import type { PendingHooks } from './task-store.ts';

export type TaskRuntime = HookRuntime & Pick<Runtime, 'stop'>;

/** A task's role behind published ports. A `fallback` task gets traffic only while its service has no healthy task. */
export type BackendRole = 'ready' | 'fallback' | 'none';

/** How often a task that has not been healthy yet reports its check's output. Each change is a write to the Raft log. */
const checkReports = { firstMs: 2000, maxMs: 600_000 };
const portChecks = { firstMs: 50, maxMs: 1000 };
/** How long a missing health check program is tolerated after the start, because an entrypoint may still be installing it. */
const installMs = 10_000;

export interface TaskPorts {
  readonly runtime: TaskRuntime;
  /** Every task on this node, for sharing namespaces and volumes. */
  readonly tasks: () => readonly Task[];
  /** Pulls the image, waits for the networks and returns the container's configuration. */
  readonly prepare: (task: Task, signal: AbortSignal) => Promise<ContainerConfig>;
  /** Resolves when no other container's use of the same data forbids the start. */
  readonly admit: (
    task: Task,
    container: Container,
    onWaiting: (reason: string) => void,
    signal: AbortSignal,
  ) => Promise<void>;
  /** Adds the container to the backends of its published ports, or removes it. */
  readonly serve: (task: Task, role: BackendRole) => Promise<void>;
  /** The TCP ports that are open in a network namespace. Throws if it is gone. */
  readonly listeners: (namespace: string) => readonly Listener[];
  /** Rewrites a task's secrets and configs and signals its container; see `reloadContainer`. */
  readonly reload: (task: Task) => Promise<void>;
  /** Resolves when the process has ended, long before the runtime has cleaned up after it. */
  readonly processEnd: (pid: number) => Promise<void>;
  readonly pendingHooks: PendingHooks;
  /** Saves and reports a new status. */
  readonly onStatus: (task: Task) => void;
  /**
   * The lease of a task that may run only while the leader renews it. The task's final status frees the lease, so that status must not be
   * reported while the container runs.
   */
  readonly fence?: Pick<Fence, 'leaseFile' | 'explains' | 'hold' | 'leave' | 'release'> | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** Runs one task once, from ACCEPTED to a final state. A restarted agent finds the container by its name and resumes. */
export class TaskRunner {
  readonly #ports: TaskPorts;
  readonly #shutdown = new AbortController();
  readonly #detached = new AbortController();
  readonly #name: string;
  readonly #reloads = new SerialQueue();
  #task: Task;
  #mayStart = Promise.withResolvers<void>();
  #done: Promise<void> | undefined;
  /** Why this runner stopped the container although the task was meant to run. */
  #failure: string | undefined;
  /**
   * The part of the task's status which tells the leader that the task failed its health check, so that its replacement starts afresh from
   * the image.
   */
  #verdict: Pick<TaskStatus, 'checkFailure'> = {};
  #wasHealthy: boolean;

  constructor(task: Task, name: string, ports: TaskPorts) {
    this.#task = task;
    this.#name = name;
    this.#ports = ports;
    this.#wasHealthy = task.status.state === 'RUNNING' && task.status.checkFailure === undefined;
  }

  get task(): Task {
    return this.#task;
  }

  start(): void {
    this.#done ??= this.#run();
  }

  /** Applies the leader's desired state and keeps the local status. */
  update(task: Task): void {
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
    if (this.#shutdown.signal.aborted) return;
    if (container.status === 'paused') return this.#reportPause(container);
    const wasPaused = this.#task.status.obstacle === 'OBSTACLE_PAUSED';
    if (wasPaused && this.#task.status.state === 'STARTING') this.#set('STARTING', {});
    const health = container.health?.status ?? (wasPaused ? 'healthy' : undefined);
    if (health === 'unhealthy' && !this.#isSpared()) {
      if (!isFinal(this.#task.status.state)) this.#failUnhealthy(container);
    } else if ((health === 'unhealthy' || this.#awaitsHealth()) && !this.#hasPendingHooks()) {
      if (health === 'healthy') void this.#markRunning(container);
      else this.#reportCheck(container);
    }
  }

  /** Reports a paused container as unhealthy, as Docker does. The task is not replaced, because a user has asked for the pause. */
  #reportPause(container: Container): void {
    const { state, obstacle } = this.#task.status;
    if (isFinal(state)) return;
    if (this.#wasHealthy) void this.#ports.serve(this.#task, 'fallback');
    if (obstacle === 'OBSTACLE_PAUSED') return;
    const pause = { error: 'its container is paused', obstacle: 'OBSTACLE_PAUSED' } as const;
    if (state !== 'RUNNING') this.#set('STARTING', pause);
    else this.#set('RUNNING', { ...this.#started(container), ...pause, checkFailure: 'CHECK_FAILS' });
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
    return state === 'STARTING' || checkFailure !== undefined;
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
      const error = unhealthyCause(this.#task, probe, container.oomKilled);
      const checkFailure = cannotRun(probe) ? 'CHECK_CANNOT_RUN' : 'CHECK_FAILS';
      if (error !== status.error) this.#set('RUNNING', { ...this.#started(container), error, checkFailure });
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

  /** The domain port on which the task must listen to become ready. It is 0 without a domain, and once the task has been ready. */
  #awaitedPort(): number {
    return this.#wasHealthy ? 0 : (this.#task.options?.domain?.port ?? 0);
  }

  /** Whether the task listens on its domain's port. If not, the reason is put in the task's status. */
  #isListening(container: Container): boolean {
    const port = this.#awaitedPort();
    if (port === 0 || container.sandboxPath === '') return true;
    let listeners: readonly Listener[];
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
    const error = wait.isSuspect ? wait.reason : '';
    const kind = wait.obstacle && { obstacle: wait.obstacle };
    if (wait.isOverdue || status.state === 'RUNNING') {
      if (wait.reason !== status.error)
        this.#set('RUNNING', { ...this.#started(container), error: wait.reason, checkFailure: 'CHECK_FAILS', ...kind });
    } else if (wait.reason !== status.message || error !== status.error)
      this.#set('STARTING', { containerId, pid, message: wait.reason, error, ...kind });
    return false;
  }

  /** Polls until the task listens on its domain's port, because the kernel has no event for a new listener. */
  async #followPort(id: string, ended: AbortSignal): Promise<void> {
    if (this.#awaitedPort() === 0) return;
    const signal = AbortSignal.any([ended, this.#detached.signal, this.#shutdown.signal]);
    const backoff = new Backoff(portChecks);
    // Serve the task's published ports meanwhile, because they need not wait for the domain's port.
    if (!signal.aborted) await this.#ports.serve(this.#task, 'fallback');
    while (this.#awaitedPort() !== 0) {
      await sleep(this.#ports.clock, backoff.next(), signal).catch(() => undefined);
      const container = this.#ports.runtime.find(id);
      if (signal.aborted || container === undefined || !isLive(container)) return;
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
    await removeInitContainer(this.#task, this.#name, runtime);
    if (runtime.find(this.#name) !== undefined) await runtime.remove(this.#name, { force: true });
  }

  async #run(): Promise<void> {
    if (isFinal(this.#task.status.state)) return this.#stopLeftover();
    this.#set('ACCEPTED', { message: 'accepted by the node' });
    this.update(this.#task);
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
    const onWaiting = (service: string): void => this.#set('PREPARING', { message: `waiting for ${service} to start` });
    const joined = await joinSiblings(await this.#ports.prepare(task, signal), task, {
      ...this.#ports,
      onWaiting,
      signal,
    });
    const config = task.options?.compose === true ? { ...joined, probesEarly: true } : joined;
    return this.#ports.fence === undefined ? config : { ...config, leaseFile: this.#ports.fence.leaseFile };
  }

  async #holdLease(): Promise<void> {
    await this.#ports.fence?.hold((reason) => {
      const error = `waiting for a lease: ${reason}`;
      if (this.#task.status.error !== error) this.#set('TASK_READY', { error });
    });
  }

  /**
   * Recreates the task's container if it joins the namespace of another container, and that container was replaced while the task waited to
   * start.
   */
  async #withLiveOwners(container: Container, signal: AbortSignal): Promise<Container> {
    const { runtime } = this.#ports;
    if (namespaceOwners(container.config).every((id) => runtime.find(id)?.status === 'running')) return container;
    const config = await this.#prepare(this.#task, signal);
    await runtime.remove(container.id);
    const created = await runtime.create(config);
    this.#set('TASK_READY', { containerId: created.id });
    signal.throwIfAborted();
    return created;
  }

  async #startContainer(prepared: Container): Promise<Container> {
    const { runtime, pendingHooks } = this.#ports;
    const signal = AbortSignal.any([this.#shutdown.signal, this.#detached.signal]);
    await this.#ports.admit(this.#task, prepared, (error) => this.#set('TASK_READY', { error }), signal);
    if (this.#ports.fence !== undefined) await untilAborted(this.#holdLease(), signal);
    signal.throwIfAborted();
    const container = await this.#withLiveOwners(prepared, signal);
    this.#set('STARTING', { containerId: container.id, message: 'starting' });
    // Apply a pending reload, because the secrets or configs may have changed while the container was being created.
    if (needsReload(this.#task)) await this.reload();
    await runInitContainers(this.#task, container, { runtime, signal, prepare: (task) => this.#prepare(task, signal) });
    if (this.#task.spec.container.postStart.length === 0) return runtime.start(container.id);
    await pendingHooks.set(true);
    const started = await runtime.start(container.id);
    if (signal.aborted) return started;
    this.#set('STARTING', { pid: started.pid, message: 'running post_start hooks' });
    try {
      await untilAborted(execHooks(runtime, this.#task, container.id, 'post_start'), signal);
      await pendingHooks.set(false);
    } catch (error) {
      this.#abandon(error instanceof Error ? error.message : String(error));
    }
    return runtime.find(container.id) ?? started;
  }

  #hasPendingHooks(): boolean {
    return this.#task.spec.container.postStart.length > 0 && this.#ports.pendingHooks.get();
  }

  /** Stops the container and then reports the task as failed. */
  #abandon(reason: string): void {
    if (this.#shutdown.signal.aborted || this.#detached.signal.aborted) return;
    this.#failure = reason;
    this.#shutdown.abort(new AppError('cancelled', reason));
  }

  /**
   * Fails the task when the container whose namespace it has joined stops. The task's replacement then joins that container's replacement.
   */
  async #followOwner(id: string, ended: AbortSignal): Promise<void> {
    const { runtime } = this.#ports;
    const owner = runtime.find(id);
    if (owner !== undefined) await runtime.wait(id, 'not-running', ended).catch(() => undefined);
    if (!ended.aborted) this.#abandon(`${owner?.name ?? id}, whose namespace this task shares, has stopped`);
  }

  async #stopContainer(id: string): Promise<void> {
    const { runtime, log } = this.#ports;
    await this.#ports.serve(this.#task, 'none');
    await execHooks(runtime, this.#task, id, 'pre_stop').catch((error: unknown) => {
      log.warn({ err: error, task: this.#task.id }, 'pre_stop hook failed; stopping the container anyway');
    });
    await runtime.stop(id).catch((error: unknown) => log.warn({ err: error, task: this.#task.id }, 'stop failed'));
  }

  async #resume(container: Container): Promise<void> {
    let current = container;
    if (container.status === 'created') {
      this.#set('TASK_READY', { containerId: container.id, message: 'ready to start' });
      await removeInitContainer(this.#task, this.#name, this.#ports.runtime);
      await this.#mayStart.promise;
      this.#shutdown.signal.throwIfAborted();
      this.#detached.signal.throwIfAborted();
      current = await this.#startContainer(container);
    } else {
      if (isLive(container)) void this.#holdLease();
      // Fail the task, because the interrupted hook's result is unknown and it may not be safe to repeat. The task's replacement runs all
      // hooks.
      if (this.#hasPendingHooks()) this.#abandon('the agent restarted before the post_start hooks had finished');
    }
    if (isLive(current) && (current.health === undefined || current.health.status === 'healthy'))
      await this.#markRunning(current);
    else if (isLive(current)) await this.#markStarting(current);
    // Handle an unhealthy container now, because the previous agent may have crashed before it acted on the health event.
    if (isLive(current) && current.health?.status === 'unhealthy') this.observe(current);
    await this.#waitForExit(current);
  }

  async #waitForExit(container: Container): Promise<void> {
    const { runtime } = this.#ports;
    const { signal } = this.#shutdown;
    const stop = (): void => void this.#stopContainer(container.id);
    signal.addEventListener('abort', stop, { once: true });
    if (signal.aborted && isLive(container)) stop();
    void this.#ports.processEnd(container.pid).then(() => this.#markUnhealthy());
    const ended = new AbortController();
    for (const id of namespaceOwners(container.config)) void this.#followOwner(id, ended.signal);
    void this.#followCheck(container.id, ended.signal);
    void this.#followPort(container.id, ended.signal);
    const { exitCode, error } = await runtime.wait(container.id);
    ended.abort();
    signal.removeEventListener('abort', stop);
    const wanted = compareTaskStates(this.#task.desiredState, 'RUNNING') > 0 || signal.aborted;
    if (this.#ports.fence?.explains(exitCode) === true) this.#failure ??= 'fenced: its lease expired';
    const { status } = this.#task;
    const exit = error || (exitCode === 0 ? '' : `task: non-zero exit (${exitCode})`);
    const isOutOfMemory = runtime.find(container.id)?.oomKilled === true;
    const cause = isOutOfMemory ? outOfMemoryCause(this.#task, exit || 'a child process was killed') : exit;
    if (this.#failure !== undefined)
      this.#set('FAILED', { exitCode, message: 'failed', error: this.#failure, ...this.#verdict });
    // Keep the health check's error, so that the task history still shows why a failed update gave up on the task.
    else if (wanted)
      this.#set('SHUTDOWN', { exitCode, message: 'shut down', error: status.checkFailure ? status.error : '' });
    else if (exit === '') this.#set('COMPLETE', { exitCode, message: 'finished', error: cause });
    else this.#set('FAILED', { exitCode, message: 'failed', error: cause });
  }

  async #markStarting({ id, pid }: Container): Promise<void> {
    if (this.#isSpared() && !this.#shutdown.signal.aborted) await this.#ports.serve(this.#task, 'fallback');
    this.#set('STARTING', { containerId: id, pid, message: 'waiting for the health check' });
  }

  /**
   * Routes traffic to the container and then reports it as running, so that this host routes to it before other nodes learn that it is
   * ready.
   */
  async #markRunning(container: Container): Promise<void> {
    if (this.#shutdown.signal.aborted || !this.#isListening(container)) return;
    this.#wasHealthy = true;
    await this.#ports.serve(this.#task, 'ready');
    if (this.#shutdown.signal.aborted) return;
    if (this.#ports.runtime.find(container.id)?.status === 'paused') this.#reportPause(container);
    else this.#set('RUNNING', this.#started(container));
  }

  #started(container: Container): Partial<TaskStatus> {
    const ports = this.#task.hostPorts.map((port) => {
      if (port.publishedPort !== 0) return port;
      const protocol = port.protocol === 'UDP' ? 'udp' : 'tcp';
      const bound = container.ports.filter((own) => own.protocol === protocol && own.containerPort === port.targetPort);
      const chosen = bound.find((own) => own.hostIp === port.hostIp) ?? bound[0];
      return { ...port, publishedPort: chosen?.hostPort ?? 0 };
    });
    return { containerId: container.id, pid: container.pid, message: 'started', ports };
  }

  /** Takes the task out of load balancing without waiting for the runtime's cleanup. */
  #markUnhealthy(): void {
    if (this.#task.status.state !== 'RUNNING' || this.#shutdown.signal.aborted || this.#detached.signal.aborted) return;
    this.#task = { ...this.#task, status: { ...this.#task.status, healthy: false } };
    this.#ports.onStatus(this.#task);
  }

  #failUnhealthy(container: Container): void {
    const error = unhealthyCause(this.#task, container.health?.log.at(-1), container.oomKilled);
    if (this.#task.options?.compose === true) this.#verdict = { checkFailure: 'CHECK_FAILS' };
    if (this.#ports.fence !== undefined) {
      this.#markUnhealthy();
      this.#abandon(error);
      return;
    }
    this.#set('FAILED', { message: 'failed', error, ...this.#verdict });
    // Stop the container through the shutdown signal. The leader shuts the task down too, and the shared signal stops the container only
    // once.
    this.#shutdown.abort(new AppError('cancelled', 'the task is unhealthy'));
  }

  #fail(error: unknown): void {
    if (this.#shutdown.signal.aborted) {
      this.#set('SHUTDOWN', { message: 'shut down before it ran' });
      return;
    }
    const known = error instanceof AppError;
    if (!known) this.#ports.log.error({ err: error, task: this.#task.id }, 'task failed with an internal error');
    const message = error instanceof Error ? error.message : String(error);
    // As in Swarm, report the task as REJECTED instead of FAILED if the error is permanent on this node.
    const state = known && ['invalid', 'notFound', 'unsupported'].includes(error.code) ? 'REJECTED' : 'FAILED';
    this.#set(state, { message: state === 'REJECTED' ? 'preparing' : 'starting', error: message });
  }

  #set(state: TaskStatus['state'], change: Partial<TaskStatus>): void {
    if (this.#detached.signal.aborted) return;
    if (isFinal(this.#task.status.state) || compareTaskStates(state, this.#task.status.state) < 0) return;
    const healthy = state === 'RUNNING' && change.checkFailure === undefined;
    const atMs = this.#ports.clock.now();
    const { checkFailure: _checkFailure, obstacle: _obstacle, ...kept } = this.#task.status;
    const status: TaskStatus = { ...kept, error: '', ...change, healthy, state, atMs };
    this.#task = { ...this.#task, status };
    this.#ports.onStatus(this.#task);
  }
}

/** Whether the restart policy would give the slot up if the task failed now. The leader's `restartTime` counts in the same way. */
function isLastAttempt({ spec, attemptsAtMs }: Task, nowMs: number): boolean {
  const { condition, maxAttempts, windowMs } = spec.restart;
  const counted = attemptsAtMs.filter((atMs) => windowMs === 0 || atMs >= nowMs - windowMs);
  return condition === 'RESTART_NONE' || (maxAttempts > 0 && counted.length >= maxAttempts);
}

function isLive({ status }: Container): boolean {
  return status === 'running' || status === 'paused';
}
