import { join } from 'node:path';
import { backoffMs } from '../../proto/base/index.ts';
import type { Assignments } from '../../proto/gen/tallship/v1/Assignments.ts';
import { isFinal, isWanted, type Task } from '../../proto/model/index.ts';
import { needsLease } from '../../proto/model/cluster/outage.ts';
import { AppError, decode, encode } from '../../proto/rpc/index.ts';
import { nextToStop } from '../../proto/model/cluster/shutdown.ts';
import type { Content } from '../content/index.ts';
import { parseRegistryAuth } from '../image/index.ts';
import { processEnd } from '../host/index.ts';
import { listenersIn } from '../network/index.ts';
import { layerOf, type ContainerConfig, type Runtime, type WriterVolumes } from '../runtime/index.ts';
import { containerConfigOf, containerNameOf, type TaskContext } from './container-config.ts';
import { LogShipper, type LogShipperPorts } from './log-shipper.ts';
import { Fence, type FenceOptions } from './lease/fence.ts';
import { stopMsMaxOf } from './hooks.ts';
import { ImageFetcher, type TaskImages } from './image-fetcher.ts';
import { interruptionRecordOf } from './interruption-record.ts';
import type { NetworkFailure, NetworkSync } from './network-sync.ts';
import { endInput, OneOffClients } from './one-off-clients.ts';
import { isLive } from './container-phase.ts';
import type { FoundPaths } from './found-paths.ts';
import { reloadContainer } from './reload.ts';
import type { NodeStorage } from './storage/node-storage.ts';
import { TaskDependencies } from './task-dependencies.ts';
import type { BackendRole, FaultListener, TaskRuntime } from './task-ports.ts';
import { TaskRunner } from './task-runner.ts';
import { TaskStore } from './task-store.ts';
import { WriterGate } from './writer-gate.ts';

export interface WorkerOptions extends FenceOptions, Omit<LogShipperPorts, 'nodeId' | 'runtime'> {
  readonly node: { readonly nodeId: string; readonly hostname: string };
  readonly runtime: TaskRuntime &
    Pick<Runtime, 'subscribe' | 'kill' | 'killAll' | 'attach' | 'rewriteFiles' | 'logSource'>;
  readonly processEnd?: typeof processEnd;
  readonly images: TaskImages;
  readonly content: Pick<Content, 'localize' | 'pullFromNodes'>;
  readonly networks: NetworkSync;
  readonly storage: NodeStorage;
  readonly foundPaths: Pick<FoundPaths, 'examine'>;
  readonly volumes: WriterVolumes;
  /** Routes a service's published ports to a container, or stops doing so if `serviceId` is undefined. */
  readonly serve: (containerId: string, serviceId: string | undefined, isFallback: boolean) => Promise<void>;
  /** Reports a status change to the leader. */
  readonly report: (task: Task) => void;
}

const restartMsMax = 20_000;

/** Runs the tasks assigned to this node, with one TaskRunner each. */
export class Worker {
  readonly oneOffs: OneOffClients;
  readonly logs: LogShipper;
  readonly #options: WorkerOptions;
  readonly #store: TaskStore;
  readonly #images: ImageFetcher;
  readonly #writers: WriterGate;
  readonly #runners = new Map<string, TaskRunner>();
  readonly #dependencies = new TaskDependencies();
  #unsubscribe: () => void = () => undefined;
  #isStopped = false;
  #startsTasks = true;

  constructor(options: WorkerOptions) {
    this.#options = options;
    this.#store = new TaskStore(join(options.directory, 'tasks'), options.log);
    this.#images = new ImageFetcher(options.images, options.clock, options.content);
    this.#writers = new WriterGate({ ...options, runnerOf: (taskId) => this.runnerOf(taskId) });
    this.oneOffs = new OneOffClients(options.clock, {
      find: (taskId) => this.#runners.get(taskId)?.task,
      stop: ({ id }) => void this.#runners.get(id)?.stop(),
      endInput: (task) =>
        void endInput(options.runtime, task).catch((error: unknown) =>
          options.log.warn({ err: error, task: task.id }, 'cannot end the input of a one-off command'),
        ),
    });
    this.logs = new LogShipper({ ...options, nodeId: options.node.nodeId });
  }

  /**
   * Resumes the stored tasks. A task that has not started yet waits for the leader, which may have replaced it and which has its secrets.
   */
  async start(): Promise<void> {
    const { runtime } = this.#options;
    this.#unsubscribe = runtime.subscribe((event) => {
      if (event.action === 'start') this.logs.reopen(event.container);
      const isPause = event.action === 'pause' || event.action === 'unpause';
      const container =
        isPause || event.action.startsWith('health_status') ? runtime.find(event.containerId) : undefined;
      const runner = this.#runners.get(container?.config.taskId ?? '');
      // The container of a pre_start hook has the same task ID. It has no health check, but it can be paused.
      if (container !== undefined && (!isPause || container.id === runner?.task.status.containerId))
        runner?.observe(container);
    });
    await this.logs.start();
    for (const task of await this.#store.load()) {
      const runner = this.#add(task);
      if ((runtime.find(containerNameOf(task))?.status ?? 'created') === 'created') continue;
      runner.start();
      this.logs.follow(task);
    }
  }

  /** The latest status of every task, to report to a new leader. */
  tasks(): readonly Task[] {
    return [...this.#runners.values()].map(({ task }) => task);
  }

  runnerOf(taskId: string): TaskRunner | undefined {
    return this.#runners.get(taskId);
  }

  apply(assignments: Assignments): void {
    this.#dependencies.apply(assignments);
    for (const task of assignments.tasks) this.#assign(task);
    const named = new Set(assignments.tasks.map(({ id }) => id));
    const gone = assignments.complete
      ? [...this.#runners.keys()].filter((id) => !named.has(id))
      : assignments.removedTaskIds;
    for (const id of gone) void this.#remove(id);
    if (assignments.complete) this.#removeOrphans();
  }

  /** Leaves containers running for the next agent to adopt. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#unsubscribe();
    this.oneOffs.close();
    for (const runner of this.#runners.values()) runner.leave();
    await this.logs.close();
  }

  /** Stops the tasks for a shutdown of the host, dependents first, and starts no further ones. */
  async stopTasks(): Promise<void> {
    this.#startsTasks = false;
    let left = this.tasks().filter(({ status }) => !isFinal(status.state));
    while (left.length > 0) {
      const next = nextToStop(left, ({ dependsOn }) => dependsOn?.names ?? []);
      await Promise.all(next.map(async ({ id }) => this.#runners.get(id)?.stop()));
      left = left.filter((task) => !next.includes(task));
    }
  }

  /** Stops the tasks that run under a lease, once the lease leaves them just enough time to stop cleanly. */
  stopExpiringTasks(): void {
    for (const task of this.tasks().filter(needsLease))
      if (new Fence(task.id, this.#options).remainingMs <= stopMsMaxOf(task)) void this.#runners.get(task.id)?.stop();
  }

  /** Does at once what the expiry of a task's lease would do. */
  endLease(taskId: string): void {
    const { runtime } = this.#options;
    const runner = this.#runners.get(taskId);
    const container = runner && runtime.find(containerNameOf(runner.task));
    // A container that is being started may have passed the check of its lease, and would miss the signal.
    if (runner?.fence === undefined || container === undefined || !isLive(container))
      throw new AppError('failedPrecondition', `task ${taskId} does not run under a lease`);
    runner.fence.expire();
    runtime.killAll(container.id);
  }

  /** Whether a running task's lease could expire during a slow restart of the agent. */
  hasShortLease(): boolean {
    return this.tasks().some(
      (task) =>
        needsLease(task) &&
        task.status.state === 'RUNNING' &&
        new Fence(task.id, this.#options).remainingMs < restartMsMax,
    );
  }

  /** Removes all tasks after the node has left the cluster. */
  async clear(): Promise<void> {
    await Promise.all([...this.#runners.keys()].map((id) => this.#remove(id)));
    await this.stop();
  }

  #assign(task: Task): void {
    const runner = this.#runners.get(task.id) ?? this.#add(task);
    runner.update(task);
    if (this.#startsTasks || !isWanted(task)) runner.start();
    void runner.reload();
    // Save the local status, which is never older than the leader's.
    this.#save(runner.task);
    // Repeat a final status that the leader lacks. A leader that was restored from a snapshot refuses reports for a task until it has
    // assigned the task to this node.
    if (isFinal(runner.task.status.state) && !isFinal(task.status.state)) this.#options.report(runner.task);
  }

  #add(task: Task): TaskRunner {
    this.oneOffs.adopt(task);
    const runner = new TaskRunner(task, containerNameOf(task), {
      runtime: this.#options.runtime,
      prepare: async (wanted, signal, onFault) => {
        // Check that the task's data exists first, because preparing may recreate a project directory that has gone missing.
        this.#options.storage.verify(wanted);
        // Do not wait for the record of the paths. After `volume forget`, the path must be attached before the leader's mark of the new copy
        // arrives, or it would count as unmounted again.
        const attach = async (): Promise<ContainerConfig> =>
          this.#options.storage.attach(wanted, await this.#prepare(wanted, signal, onFault));
        const [, config] = await Promise.all([this.#options.foundPaths.examine(wanted), attach()]);
        return config;
      },
      admit: async (wanted, container, onWaiting, signal) => {
        await this.oneOffs.admit(wanted, signal);
        await this.#waitForLayer(wanted, signal);
        await this.#writers.admit(wanted, container, onWaiting, signal);
        // Check the task's data again, because the container may have been created long before it was allowed to start.
        this.#options.storage.verify(wanted);
      },
      serve: (changed, role) => this.#serve(changed, role),
      listeners: listenersIn,
      reload: (changed) => reloadContainer(changed, this.#options.runtime, this.#taskContext()),
      processEnd: this.#options.processEnd ?? processEnd,
      pendingHooks: this.#store.pendingHooks(task.id),
      interruptionRecord: interruptionRecordOf(task.id, this.#options),
      fence: needsLease(task) ? new Fence(task.id, this.#options) : undefined,
      tasks: () => this.tasks(),
      runnerOf: (taskId) => this.runnerOf(taskId),
      onStatus: (changed) => {
        this.#save(changed);
        this.logs.follow(changed);
        this.#options.report(changed);
      },
      clock: this.#options.clock,
      log: this.#options.log,
    });
    this.#runners.set(task.id, runner);
    return runner;
  }

  /**
   * Fetches the image and project files that a container would need on this node. Its mounts count as read-only, so that no data directory
   * is created.
   */
  async prefetch(container: Task['spec']['container'], signal: AbortSignal): Promise<void> {
    const files = container.mounts.filter(({ project }) => project?.digest && project.dataRoot === '');
    const mounts = files.map((mount) => ({ ...mount, readOnly: true }));
    const wanted = decode('Task', encode('Task', { spec: { container: { ...container, mounts } } }));
    const own = (await this.#options.content.localize(wanted, signal)).spec.container;
    await this.#images.fetch(own.image, parseRegistryAuth(own.registryAuth), signal, own);
    for (const { type, source } of container.mounts)
      if (type === 'IMAGE') await this.#images.fetch(source, undefined, signal);
  }

  async #prepare(assigned: Task, signal: AbortSignal, onFault: FaultListener): Promise<ContainerConfig> {
    const task = await this.#options.content.localize(assigned, signal);
    const { image, registryAuth } = task.spec.container;
    const networkIds = task.spec.networks.map(({ network }) => network);
    const { hostname } = this.#options.node;
    const onFailure = (failure: NetworkFailure | undefined): void =>
      onFault(failure && { kind: 'network-failed', params: { ...failure, hostname } });
    await Promise.all([
      this.#images.fetch(image, parseRegistryAuth(registryAuth), signal, task.spec.container),
      this.#options.networks.ready(networkIds, onFailure, signal),
    ]);
    await this.#waitForLayer(task, signal);
    const config = containerConfigOf(task, this.#taskContext());
    // Pull mounted images without the task's registry login, which other registries must not see.
    const mounted = (config.mounts ?? []).flatMap((mount) => (mount.type === 'image' ? [mount.source] : []));
    await Promise.all(mounted.map((source) => this.#images.fetch(source, undefined, signal)));
    return config;
  }

  /**
   * Waits until no container runs on the writable layer that the task reuses. The previous container may still be stopping, and its exit
   * unmounts that layer.
   */
  async #waitForLayer({ layerId }: Task, signal: AbortSignal): Promise<void> {
    if (layerId === undefined) return;
    const { runtime } = this.#options;
    const users = runtime.list().filter((container) => container.pid !== 0 && layerOf(container).startsWith(layerId));
    await Promise.all(users.map(({ id }) => runtime.wait(id, 'not-running', signal)));
  }

  #taskContext(): TaskContext {
    const { secrets, configs, endpoints, networks } = this.#dependencies;
    return { ...this.#options.node, secrets, configs, endpoints, networks };
  }

  async #serve(task: Task, role: BackendRole): Promise<void> {
    if (task.status.containerId === '') return;
    const serviceId = role === 'none' ? undefined : task.serviceId;
    await this.#options.serve(task.status.containerId, serviceId, role === 'fallback').catch((error: unknown) => {
      this.#options.log.warn({ err: error, task: task.id }, 'cannot update the published ports of a task');
    });
  }

  #save(task: Task): void {
    this.#store.save(task).catch((error: unknown) => {
      // Only log the failure: the task keeps running, and after a restart of the agent the leader sends the assignment again.
      this.#options.log.warn({ err: error, task: task.id }, 'cannot save the task state');
    });
  }

  async #remove(taskId: string, failures = 0): Promise<void> {
    const runner = this.#runners.get(taskId);
    if (runner === undefined) return;
    try {
      await this.#options.storage.retire(taskId, runner.stop());
      await this.logs.stop(taskId);
      await runner.remove();
      this.#runners.delete(taskId);
      await this.#store.remove(taskId);
    } catch (error) {
      this.#options.log.warn({ err: error, task: taskId }, 'cannot delete the container of a removed task');
      // Retry the removal, because the container keeps its volumes in use and the leader does not ask again.
      const delayMs = backoffMs({ firstMs: 1000, maxMs: 600_000 }, failures);
      this.#options.clock.after(delayMs, () => void (this.#isStopped || this.#remove(taskId, failures + 1)));
    }
  }

  /** Removes the containers of unknown tasks, which a crash before the task was saved leaves behind. */
  #removeOrphans(): void {
    const { runtime, log } = this.#options;
    for (const container of runtime.list()) {
      const { taskId } = container.config;
      if (!taskId || this.#runners.has(taskId)) continue;
      runtime.remove(container.id, { force: true }).catch((error: unknown) => {
        log.warn({ err: error, container: container.id }, 'cannot remove an orphaned container');
      });
    }
  }
}
