import type { FSWatcher } from 'node:fs';
import type { Readable } from 'node:stream';
import { AppError } from '../../proto/rpc/error.ts';
import type { StepRunner } from '../build/types.ts';
import type { LogQuery, LogRecord, LogSource } from '../logs/types.ts';
import type { AttachmentRequest } from '../network/types.ts';
import { adoptAll } from './adopt.ts';
import type { ContainerConfig, FileSpec } from './config.ts';
import { resolveContainerPath, shownPath, statResolvedPath, viewFiles } from './container-files.ts';
import type { Container } from './container.ts';
import type { Context } from './context.ts';
import { resizeTerminal } from './control.ts';
import { copyIn } from './copy-in.ts';
import { copyOut } from './copy-out.ts';
import { createUnit } from './create.ts';
import { Execs, type CollectedOutput, type CollectOptions } from './execs.ts';
import { watchExits } from './exits.ts';
import { setFrozen } from './freeze.ts';
import { Lifecycle, withContainerLock } from './lifecycle.ts';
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
} from './port.ts';
import { saveUnit } from './records.ts';
import { rewriteFiles } from './rewrite-files.ts';
import { sampleUsage, type UsageSample } from './sample.ts';
import { cgroupPathOf } from './spec-context.ts';
import { logTarget } from './start.ts';
import { processIds, readUsage } from './stats.ts';
import { stepRunner } from './step.ts';
import { signalNumber } from './stop.ts';
import type { StopOptions } from './stop.ts';
import { AwaitedStreams, connectStreams } from './streams.ts';
import { listProcesses } from './top.ts';
import type { Unit } from './unit.ts';
import { updateUnit } from './update.ts';
import { waitForUnit } from './wait.ts';

/** Looks containers up, checks their state with Docker's error messages, and delegates to the other modules. */
export class ContainerRuntime implements Runtime {
  readonly #context: Context;
  readonly #execs: Execs;
  readonly #lifecycle: Lifecycle;
  readonly runStep: StepRunner;
  #watcher: FSWatcher | undefined;

  constructor(context: Context) {
    this.#context = context;
    this.#execs = new Execs(context);
    this.runStep = stepRunner(context);
    this.#lifecycle = new Lifecycle(context, this.#execs);
  }

  /** Adopts the containers of an earlier agent, and starts watching for exits. */
  async open(): Promise<void> {
    this.#watcher = watchExits(this.#context.paths.exits, (id) => {
      const unit = this.#context.units.find(id);
      if (unit !== undefined) this.#lifecycle.onExit(unit);
    });
    await adoptAll(this.#context, this.#lifecycle);
  }

  #unit(ref: string): Unit {
    return this.#context.units.get(ref);
  }

  /** Throws `conflict` unless the container is running. */
  #running(ref: string): Unit {
    const unit = this.#unit(ref);
    if (!unit.alive) throw new AppError('conflict', `container ${unit.id} is not running`);
    return unit;
  }

  async create(config: ContainerConfig): Promise<Container> {
    return (await createUnit(this.#context, config)).container;
  }

  async start(ref: string): Promise<Container> {
    const unit = this.#unit(ref);
    await this.#lifecycle.start(unit);
    return unit.container;
  }

  async stop(ref: string, options: StopOptions = {}): Promise<void> {
    await this.#lifecycle.stop(this.#unit(ref), options);
  }

  async kill(ref: string, signal = 'SIGKILL'): Promise<void> {
    const number = signalNumber(signal);
    const unit = this.#unit(ref);
    if (!unit.alive && unit.container.status !== 'restarting') {
      throw new AppError('conflict', `cannot kill container: ${ref}: container ${unit.id} is not running`);
    }
    await this.#lifecycle.kill(unit, number);
  }

  async restart(ref: string, options: StopOptions = {}): Promise<void> {
    const unit = this.#unit(ref);
    await this.#lifecycle.restart(unit, options);
    this.#context.events.emit(unit.container, 'restart');
  }

  async pause(ref: string): Promise<void> {
    const unit = this.#running(ref);
    await this.#locked(unit, () => setFrozen(this.#context, unit, true));
  }

  async unpause(ref: string): Promise<void> {
    const unit = this.#unit(ref);
    await this.#locked(unit, () => setFrozen(this.#context, unit, false));
  }

  async rename(ref: string, name: string): Promise<void> {
    const unit = this.#unit(ref);
    if (name === '') throw new AppError('invalid', 'Neither old nor new names may be empty');
    const wanted = name.replace(/^\//, '');
    await this.#locked(unit, async () => {
      const old = unit.container.name;
      if (old === wanted) {
        throw new AppError('invalid', 'Renaming a container with the same name as its current name');
      }
      this.#context.units.claimName(wanted, unit.id);
      unit.change({ name: wanted });
      await saveUnit(this.#context.paths, unit);
      this.#context.units.freeName(old, unit.id);
      await this.#context.network.rename(unit.id, wanted);
      this.#context.events.emit(unit.container, 'rename', { oldName: `/${old}` });
    });
  }

  async rewriteFiles(ref: string, files: readonly FileSpec[]): Promise<void> {
    const unit = this.#unit(ref);
    const bundle = this.#context.paths.bundle(unit.id);
    await this.#locked(unit, async () => rewriteFiles(bundle, unit.container.config.files ?? [], files));
  }

  async update(ref: string, change: ContainerUpdate): Promise<void> {
    const unit = this.#unit(ref);
    await this.#locked(unit, () => updateUnit(this.#context, unit, change));
  }

  wait(ref: string, condition: WaitCondition = 'not-running', signal?: AbortSignal) {
    return waitForUnit(this.#unit(ref), condition, signal);
  }

  async remove(ref: string, options: { readonly force?: boolean; readonly volumes?: boolean } = {}): Promise<void> {
    await this.#lifecycle.remove(this.#unit(ref), options);
  }

  get(ref: string): Container {
    return this.#unit(ref).container;
  }

  find(ref: string): Container | undefined {
    return this.#context.units.find(ref)?.container;
  }

  list(): readonly Container[] {
    return this.#context.units.all().map(({ container }) => container);
  }

  async top(ref: string, psArgs = '-ef'): Promise<{ titles: string[]; processes: string[][] }> {
    return listProcesses(await processIds(this.#context, this.#running(ref)), psArgs);
  }

  sample(ref: string): UsageSample {
    return sampleUsage(this.#context.facts.cgroupMode, cgroupPathOf(this.#context, this.#running(ref)));
  }

  stats(ref: string): Promise<Usage> {
    return readUsage(this.#context, this.#running(ref));
  }

  createExec(ref: string, config: ExecConfig): Exec {
    return this.#execs.create(this.#unit(ref), config).snapshot;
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

  async resizeExec(execId: string, size: TerminalSize): Promise<void> {
    this.#execs.resize(execId, size);
  }

  execCollect(ref: string, config: ExecConfig, options?: CollectOptions): Promise<CollectedOutput> {
    return this.#execs.collect(this.#unit(ref), config, options);
  }

  async attach(ref: string): Promise<ProcessStreams> {
    const unit = this.#unit(ref);
    this.#context.events.emit(unit.container, 'attach');
    if (unit.alive) return connectStreams(`${this.#context.paths.bundle(unit.id)}/attach`);
    const streams = new AwaitedStreams();
    unit.awaited.add(streams);
    return streams;
  }

  async resize(ref: string, size: TerminalSize): Promise<void> {
    resizeTerminal(this.#context.paths.bundle(this.#running(ref).id), size);
  }

  logs(ref: string, query: LogQuery = {}): AsyncIterable<LogRecord> {
    return this.#context.logs.read(logTarget(this.#context, this.#unit(ref)), query);
  }

  logSource(ref: string): LogSource | undefined {
    if ((this.find(ref)?.status ?? 'created') === 'created') return undefined;
    return this.#context.logs.source(logTarget(this.#context, this.#unit(ref)));
  }

  copyOut(ref: string, path: string): Promise<{ stat: PathStat; archive: Readable }> {
    return copyOut(this.#context, this.#unit(ref), path);
  }

  async copyIn(ref: string, path: string, archive: Readable, options: CopyInOptions = {}): Promise<void> {
    await copyIn(this.#context, this.#unit(ref), path, archive, options);
  }

  async statPath(ref: string, path: string): Promise<PathStat> {
    const unit = this.#unit(ref);
    await using view = await viewFiles(this.#context, unit);
    return statResolvedPath(resolveContainerPath(unit, view, path), shownPath(unit, path));
  }

  async connect(ref: string, attachment: AttachmentRequest): Promise<void> {
    const unit = this.#unit(ref);
    await this.#locked(unit, async () => {
      const { name, config } = unit.container;
      if (config.network?.attachments?.some(({ network }) => network === attachment.network) === true) {
        const text = `endpoint with name ${name} already exists in network ${attachment.network}`;
        throw new AppError('forbidden', text);
      }
      if (unit.alive) {
        const endpoint = await this.#context.network.connect(unit.id, attachment);
        unit.change({ endpoints: [...unit.container.endpoints, endpoint] });
      }
      await this.#changeAttachments(unit, (all) => [...all, attachment]);
    });
  }

  async disconnect(ref: string, network: string): Promise<void> {
    const unit = this.#unit(ref);
    await this.#locked(unit, async () => {
      if (unit.alive) await this.#context.network.disconnect(unit.id, network);
      const gone = unit.container.endpoints.find((one) => one.networkName === network || one.networkId === network);
      unit.change({ endpoints: unit.container.endpoints.filter((one) => one !== gone) });
      const names = new Set([network, gone?.networkName, gone?.networkId]);
      await this.#changeAttachments(unit, (all) => all.filter((one) => !names.has(one.network)));
    });
  }

  async #changeAttachments(
    unit: Unit,
    change: (all: readonly AttachmentRequest[]) => readonly AttachmentRequest[],
  ): Promise<void> {
    const { config } = unit.container;
    const request = config.network ?? { mode: 'networks' };
    unit.change({ config: { ...config, network: { ...request, attachments: change(request.attachments ?? []) } } });
    await saveUnit(this.#context.paths, unit);
  }

  subscribe(listener: (event: RuntimeEvent) => void): () => void {
    return this.#context.events.subscribe(listener);
  }

  async close(): Promise<void> {
    this.#watcher?.close();
    this.#lifecycle.close();
    await this.#context.logs.close();
  }

  #locked<T>(unit: Unit, task: () => Promise<T>): Promise<T> {
    return withContainerLock(this.#context, unit, task);
  }
}
