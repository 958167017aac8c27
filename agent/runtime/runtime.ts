import type { FSWatcher } from 'node:fs';
import type { Readable } from 'node:stream';
import type { Reconciler } from '../../proto/base/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { StepRunner } from '../build/types.ts';
import type { LogQuery, LogRecord, LogSource } from '../logs/types.ts';
import type { AttachmentRequest } from '../network/types.ts';
import { adoptAll } from './lifecycle/adopt.ts';
import { whileFrozen, type FreezeOptions } from './data/brief-freeze.ts';
import { etcDirectory } from './bundle.ts';
import type { ContainerConfig, FileSpec } from './config.ts';
import { resolveContainerPath, shownPath, statResolvedPath, viewFiles } from './files/container-files.ts';
import type { Container } from './container.ts';
import type { Context } from './context.ts';
import { killAll } from './processes/kill-all.ts';
import { resizeTerminal } from './processes/resize-terminal.ts';
import { copyIn } from './files/copy-in.ts';
import { copyOut } from './files/copy-out.ts';
import { createContainer } from './lifecycle/create.ts';
import { Execs, type CollectedOutput, type CollectOptions } from './processes/execs.ts';
import { watchExits } from './processes/exits.ts';
import { setFrozen } from './lifecycle/freeze.ts';
import { Lifecycle, withContainerLock } from './lifecycle/lifecycle.ts';
import { followResolvConf } from './files/resolv-conf.ts';
import type {
  ContainerUpdate,
  CopyInOptions,
  Exec,
  ExecConfig,
  PathStat,
  ProcessStreams,
  Runtime,
  RuntimeEvent,
  TerminalSize,
  Usage,
  WaitCondition,
} from './runtime-port.ts';
import { saveDesiredState, saveRecord } from './records.ts';
import { rewriteFiles } from './files/rewrite-files.ts';
import { sampleUsage, type UsageSample } from './resources/usage-sample.ts';
import { cgroupPathOf } from './spec-context.ts';
import { logTarget } from './lifecycle/start.ts';
import { processIds, readUsage } from './resources/stats.ts';
import { stepRunner } from './processes/build-step.ts';
import { signalNumber } from './lifecycle/stop.ts';
import type { StopOptions } from './lifecycle/stop.ts';
import { PendingStreams, connectStreams } from './processes/streams.ts';
import { listProcesses } from './processes/top.ts';
import type { ContainerEntry } from './container-entry.ts';
import { updateContainer } from './resources/update-limits.ts';
import { waitForContainer } from './lifecycle/wait.ts';

/** Looks containers up, checks their state with Docker's error messages, and delegates to the other modules. */
export class ContainerRuntime implements Runtime {
  readonly #context: Context;
  readonly #execs: Execs;
  readonly #lifecycle: Lifecycle;
  readonly runStep: StepRunner;
  readonly programs: readonly string[];
  #watcher: FSWatcher | undefined;
  #resolvConf: Reconciler | undefined;

  constructor(context: Context) {
    this.#context = context;
    this.#execs = new Execs(context);
    this.runStep = stepRunner(context);
    this.programs = [context.tools.runtime, context.tools.conmon];
    this.#lifecycle = new Lifecycle(context, this.#execs);
  }

  /** Adopts the containers of an earlier agent, and starts watching for exits. */
  async open(): Promise<void> {
    this.#watcher = watchExits(this.#context.paths.exits, (id) => {
      const entry = this.#context.containers.find(id);
      if (entry !== undefined) this.#lifecycle.onExit(entry);
    });
    await adoptAll(this.#context, this.#lifecycle);
    this.#resolvConf = followResolvConf(this.#context, (id) => etcDirectory(this.#context.paths.bundle(id)));
  }

  #entry(ref: string): ContainerEntry {
    return this.#context.containers.get(ref);
  }

  /** Throws `conflict` unless the container is running. */
  #running(ref: string): ContainerEntry {
    const entry = this.#entry(ref);
    if (!entry.alive) throw new AppError('conflict', `container ${entry.id} is not running`);
    return entry;
  }

  async create(config: ContainerConfig): Promise<Container> {
    return (await createContainer(this.#context, config)).container;
  }

  async start(ref: string): Promise<Container> {
    const entry = this.#entry(ref);
    await this.#lifecycle.start(entry);
    return entry.container;
  }

  async stop(ref: string, options: StopOptions = {}): Promise<void> {
    await this.#lifecycle.stop(this.#entry(ref), options);
  }

  overrideStopTimeout(ref: string, timeoutMs: number, validMs: number): void {
    this.#entry(ref).stopTimeout = { timeoutMs, untilMs: this.#context.clock.now() + validMs };
  }

  async kill(ref: string, signal = 'SIGKILL'): Promise<void> {
    const number = signalNumber(signal);
    const entry = this.#entry(ref);
    if (!entry.alive && entry.container.status !== 'restarting') {
      throw new AppError('conflict', `cannot kill container: ${ref}: container ${entry.id} is not running`);
    }
    await this.#lifecycle.kill(entry, number);
  }

  killAll(ref: string): void {
    killAll(this.#context, this.#entry(ref));
  }

  async restart(ref: string, options: StopOptions = {}): Promise<void> {
    const entry = this.#entry(ref);
    await this.#lifecycle.restart(entry, options);
    this.#context.events.emit(entry.container, 'restart');
  }

  async pause(ref: string): Promise<void> {
    const entry = this.#running(ref);
    await this.#locked(entry, () => setFrozen(this.#context, entry, true));
  }

  async unpause(ref: string): Promise<void> {
    const entry = this.#entry(ref);
    await this.#locked(entry, () => setFrozen(this.#context, entry, false));
  }

  async whileFrozen<T>(
    refs: readonly string[],
    options: FreezeOptions,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    return whileFrozen(
      this.#context,
      refs.flatMap((ref) => this.#context.containers.find(ref) ?? []),
      options,
      work,
    );
  }

  async rename(ref: string, name: string): Promise<void> {
    const entry = this.#entry(ref);
    if (name === '') throw new AppError('invalid', 'Neither old nor new names may be empty');
    const wanted = name.replace(/^\//, '');
    await this.#locked(entry, async () => {
      const old = entry.container.name;
      if (old === wanted) {
        throw new AppError('invalid', 'Renaming a container with the same name as its current name');
      }
      this.#context.containers.claimName(wanted, entry.id);
      entry.change({ name: wanted });
      await saveRecord(this.#context.paths, entry);
      this.#context.containers.freeName(old, entry.id);
      await this.#context.network.rename(entry.id, wanted);
      this.#context.events.emit(entry.container, 'rename', { oldName: `/${old}` });
    });
  }

  async rewriteFiles(ref: string, files: readonly FileSpec[]): Promise<void> {
    const entry = this.#entry(ref);
    const bundle = this.#context.paths.bundle(entry.id);
    await this.#locked(entry, async () => rewriteFiles(bundle, entry.container.config.files ?? [], files));
  }

  async update(ref: string, change: ContainerUpdate): Promise<void> {
    const entry = this.#entry(ref);
    await this.#locked(entry, () => updateContainer(this.#context, entry, change));
  }

  wait(ref: string, condition: WaitCondition = 'not-running', signal?: AbortSignal) {
    return waitForContainer(this.#entry(ref), condition, signal);
  }

  async remove(ref: string, options: { readonly force?: boolean; readonly volumes?: boolean } = {}): Promise<void> {
    await this.#lifecycle.remove(this.#entry(ref), options);
  }

  get(ref: string): Container {
    return this.#entry(ref).container;
  }

  find(ref: string): Container | undefined {
    return this.#context.containers.find(ref)?.container;
  }

  list(): readonly Container[] {
    return this.#context.containers.all().map(({ container }) => container);
  }

  async top(ref: string, psArgs = '-ef'): Promise<{ titles: string[]; processes: string[][] }> {
    return listProcesses(await processIds(this.#context, this.#running(ref)), psArgs);
  }

  sample(ref: string): UsageSample {
    return sampleUsage(this.#context.facts, cgroupPathOf(this.#context, this.#running(ref)));
  }

  stats(ref: string): Promise<Usage> {
    return readUsage(this.#context, this.#running(ref));
  }

  createExec(ref: string, config: ExecConfig): Exec {
    return this.#execs.create(this.#entry(ref), config).snapshot;
  }

  startExec(execId: string): Promise<ProcessStreams> {
    return this.#execs.start(execId);
  }

  startExecDetached(execId: string): Promise<void> {
    return this.#execs.startDetached(execId);
  }

  getExec(execId: string): Exec {
    return this.#execs.get(execId).snapshot;
  }

  waitExec(execId: string): Promise<number> {
    return this.#execs.get(execId).ended;
  }

  killExec(execId: string): void {
    this.#execs.kill(execId);
  }

  async resizeExec(execId: string, size: TerminalSize): Promise<void> {
    this.#execs.resize(execId, size);
  }

  execCollect(ref: string, config: ExecConfig, options?: CollectOptions): Promise<CollectedOutput> {
    return this.#execs.collect(this.#entry(ref), config, options);
  }

  async attach(ref: string): Promise<ProcessStreams> {
    const entry = this.#entry(ref);
    this.#context.events.emit(entry.container, 'attach');
    if (entry.alive) return connectStreams(`${this.#context.paths.bundle(entry.id)}/attach`);
    const streams = new PendingStreams();
    entry.pendingStreams.add(streams);
    return streams;
  }

  async resize(ref: string, size: TerminalSize): Promise<void> {
    resizeTerminal(this.#context.paths.bundle(this.#running(ref).id), size);
  }

  logs(ref: string, query: LogQuery = {}): AsyncIterable<LogRecord> {
    return this.#context.logs.read(logTarget(this.#context, this.#entry(ref)), query);
  }

  logSource(ref: string): LogSource | undefined {
    if ((this.find(ref)?.status ?? 'created') === 'created') return undefined;
    return this.#context.logs.source(logTarget(this.#context, this.#entry(ref)));
  }

  copyOut(ref: string, path: string): Promise<{ stat: PathStat; archive: Readable }> {
    return copyOut(this.#context, this.#entry(ref), path);
  }

  async copyIn(ref: string, path: string, archive: Readable, options: CopyInOptions = {}): Promise<void> {
    await copyIn(this.#context, this.#entry(ref), path, archive, options);
  }

  async statPath(ref: string, path: string): Promise<PathStat> {
    const entry = this.#entry(ref);
    await using view = await viewFiles(this.#context, entry);
    return statResolvedPath(resolveContainerPath(entry, view, path), shownPath(entry, path));
  }

  async connect(ref: string, attachment: AttachmentRequest): Promise<void> {
    const entry = this.#entry(ref);
    await this.#locked(entry, async () => {
      const { name, config } = entry.container;
      if (config.network?.attachments?.some(({ network }) => network === attachment.network) === true) {
        const text = `endpoint with name ${name} already exists in network ${attachment.network}`;
        throw new AppError('forbidden', text);
      }
      if (entry.alive) {
        const endpoint = await this.#context.network.connect(entry.id, attachment);
        entry.change({ endpoints: [...entry.container.endpoints, endpoint] });
        entry.rememberAddresses(this.#context.network.sandbox(entry.id));
      }
      await this.#changeAttachments(entry, (all) => [...all, attachment]);
    });
  }

  async disconnect(ref: string, network: string): Promise<void> {
    const entry = this.#entry(ref);
    await this.#locked(entry, async () => {
      if (entry.alive) await this.#context.network.disconnect(entry.id, network);
      const gone = entry.container.endpoints.find((one) => one.networkName === network || one.networkId === network);
      entry.change({ endpoints: entry.container.endpoints.filter((one) => one !== gone) });
      const names = new Set([network, gone?.networkName, gone?.networkId]);
      await this.#changeAttachments(entry, (all) => all.filter((one) => !names.has(one.network)));
    });
  }

  async saveAddresses(id: string): Promise<void> {
    const entry = this.#context.containers.find(id);
    if (entry?.rememberAddresses(this.#context.network.sandbox(id)))
      await this.#locked(entry, () => saveDesiredState(this.#context, entry));
  }

  async #changeAttachments(
    entry: ContainerEntry,
    change: (all: readonly AttachmentRequest[]) => readonly AttachmentRequest[],
  ): Promise<void> {
    const { config } = entry.container;
    const request = config.network ?? { mode: 'networks' };
    entry.change({ config: { ...config, network: { ...request, attachments: change(request.attachments ?? []) } } });
    await saveRecord(this.#context.paths, entry);
  }

  subscribe(listener: (event: RuntimeEvent) => void): () => void {
    return this.#context.events.subscribe(listener);
  }

  async close(): Promise<void> {
    this.#watcher?.close();
    await this.#resolvConf?.stop();
    this.#lifecycle.close();
    await this.#context.logs.close();
  }

  #locked<T>(entry: ContainerEntry, task: () => Promise<T>): Promise<T> {
    return withContainerLock(this.#context, entry, task);
  }
}
