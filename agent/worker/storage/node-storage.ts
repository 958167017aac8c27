import { join } from 'node:path';
import { Reconciler, type Clock, type Log } from '../../../proto/base/index.ts';
import type { StorageEntry } from '../../../proto/gen/tallship/v1/StorageEntry.ts';
import type { StorageInventory } from '../../../proto/gen/tallship/v1/StorageInventory.ts';
import type { StorageRequest } from '../../../proto/gen/tallship/v1/StorageRequest.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { boundDirectoryOf } from '../../../proto/model/data/bound-directory.ts';
import { accessLabel } from '../../../proto/model/data/data-access.ts';
import { pickVolumeLabels } from '../../../proto/model/data/replication-options.ts';
import { keptLabel } from '../../../proto/model/data/replication-steps.ts';
import { parseSetAside } from '../../../proto/model/data/set-aside.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { isWritableProjectFile } from '../../../proto/model/data/data-mounts.ts';
import {
  dataMountsOf,
  describeSource,
  defaultOptions,
  isBindSource,
  isEqual,
  isFinal,
  normalizeSource,
  sourceOnNode,
  writableMountsOf,
  type Task,
} from '../../../proto/model/index.ts';
import type { AnonymousSlots, MovedData } from '../../../proto/model/data/volume-move.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Content } from '../../content/index.ts';
import type { ImageStore } from '../../image/index.ts';
import type { Container, ContainerConfig, Runtime } from '../../runtime/index.ts';
import type { Volume, VolumeStore } from '../../volume/index.ts';
import { containerNameOf } from '../container-config.ts';
import { AnonymousVolumes } from './anonymous.ts';
import { Copies } from './copies.ts';
import { FileWrites } from './file-writes.ts';
import { StorageInspector } from './inspect.ts';
import { refuseMovedAway } from './moved-away.ts';
import { findSetAside } from './set-aside.ts';
import { StorageState } from './state.ts';

/** A host path that a task may write to, and the mount point of the local file system that holds it. */
export interface BoundPath {
  readonly path: string;
  readonly mountPoint: string;
}

export interface NodeStorageOptions {
  readonly stateDirectory: string;
  readonly node: { readonly nodeId: string; readonly hostname: string };
  readonly volumes: VolumeStore;
  readonly runtime: Pick<Runtime, 'find' | 'subscribe' | 'wait'>;
  readonly images: Pick<ImageStore, 'inspect'>;
  readonly content: { readonly files: Pick<Content['files'], 'projectsDirectory' | 'preview'> };
  readonly tasks: () => readonly Task[];
  /** Called when the storage inventory changes. The new inventory must reach the leader before any later task status. */
  readonly onChange: () => void;
  readonly log: Log;
  readonly clock: Clock;
}

/** How often storage is scanned, to notice changes that were made without the agent. */
const scanPeriodMs = 5000;
/**
 * How many removed volumes and directories are remembered. A removal that is forgotten before the leader hears of it is reported as missing data, which
 * errs on the safe side.
 */
const removedVolumesMax = 1000;

function hasData(state: StorageEntry['state']): boolean {
  return state !== 'STORAGE_ABSENT' && state !== 'STORAGE_REMOVED';
}

/** Reports this node's volumes and bind directories, and keeps tasks from starting without their data. */
export class NodeStorage {
  readonly #options: NodeStorageOptions;
  readonly #state: StorageState;
  readonly #inspector: StorageInspector;
  readonly #anonymous: AnonymousVolumes;
  readonly #copies: Copies;
  readonly #entries = new Map<string, StorageEntry>();
  readonly #writes = new FileWrites((path) => this.#setWritten(path, true));
  readonly #retired = new Set<string>();
  #anonymousSlots: string[] = [];
  #request: StorageRequest = { probePaths: [], removedServiceIds: [] };
  #cleanUps: readonly (() => void)[] = [];

  constructor(options: NodeStorageOptions) {
    this.#options = options;
    this.#state = new StorageState(join(options.stateDirectory, 'agent/storage.json'), options.log);
    this.#inspector = new StorageInspector(options.volumes.driver);
    const onDatabase = (source: string): void => this.#refresh([source]);
    this.#copies = new Copies({ ...options, state: this.#state, inspector: this.#inspector, onDatabase });
    this.#anonymous = new AnonymousVolumes(this.#state, options.volumes, this.#copies);
  }

  /** The host paths on local disks that the node's unfinished tasks may write to. */
  writtenBinds(): BoundPath[] {
    const tasks = this.#options.tasks().filter(({ status }) => !isFinal(status.state));
    return tasks.flatMap(writableMountsOf).flatMap(({ source }) => {
      if (!isBindSource(source)) return [];
      const path = sourceOnNode(source, this.#options.node);
      const mountPoint = this.#inspector.diskOf(path);
      return mountPoint === undefined ? [] : [{ path, mountPoint }];
    });
  }

  /** Starts tracking storage. It first records the data of existing containers, which an older agent may have created. */
  start(): void {
    const { runtime, volumes, tasks, node, log, clock } = this.#options;
    this.#state.nodeIds.add(node.nodeId);
    const existing = tasks().flatMap((task) => {
      const container = runtime.find(containerNameOf(task));
      return container === undefined ? [] : [{ task, container }];
    });
    for (const { task, container } of existing.toSorted((a, b) => a.task.createdAtMs - b.task.createdAtMs)) {
      this.#anonymous.record(task, container);
      for (const bind of this.#bindsOf(task)) if (!this.#state.paths.has(bind.path)) this.#track(bind);
    }
    for (const { task, container } of existing) {
      this.#observeFiles(task, container);
      const sources = this.#sourcesOf(container, task);
      if (container.status === 'running') this.#copies.started(container.id, sources);
      else for (const source of sources) this.#copies.search(source);
    }
    this.#findSetAside([...this.#state.paths.keys(), ...volumes.list().map(({ name }) => name)]);
    const onError = (error: unknown): void => log.warn({ err: error }, 'cannot scan the volumes');
    const scans = new Reconciler({ reconcile: () => this.#scan(), periodMs: scanPeriodMs, clock, onError });
    scans.markDirty();
    this.#cleanUps = [
      () => void scans.stop(),
      () => this.#writes.stop(),
      () => this.#copies.stop(),
      runtime.subscribe(({ action, container }) => this.#observeContainer(action, container)),
      volumes.subscribe((action, volume) => this.#observeVolume(action, volume)),
      volumes.checkpoints.subscribe(this.#options.onChange),
    ];
    this.#scan();
  }

  async stop(): Promise<void> {
    for (const cleanUp of this.#cleanUps) cleanUp();
    await this.#save();
  }

  inventory(): StorageInventory {
    return {
      entries: [...this.#entries.values()]
        .toSorted((a, b) => (a.source < b.source ? -1 : 1))
        .map((entry) => (this.#copies.isInUse(entry.source) ? { ...entry, isInUse: true } : entry)),
      anonymousSlots: this.#anonymousSlots,
      formerNodeIds: [...this.#state.nodeIds].filter((id) => id !== this.#options.node.nodeId),
      canMove: true,
      projectsDirectory: this.#options.content.files.projectsDirectory,
      checkpoints: this.#options.volumes.checkpoints.list(),
      unguardedCheckpoints: this.#options.volumes.checkpoints.unguarded(),
    };
  }

  anonymousOf(slots: readonly string[]): AnonymousSlots {
    return this.#anonymous.select(slots);
  }

  /** Starts tracking the volumes and paths that a volume move has put on this node. */
  async receive({ sources, anonymous }: MovedData): Promise<void> {
    for (const path of sources.filter(isBindSource)) this.#track({ path, isProjectData: true });
    for (const [slot, volumes] of Object.entries(anonymous)) this.#state.anonymous.set(slot, volumes);
    for (const source of sources) {
      this.#copies.reset(source);
      this.#copies.search(source);
      if (this.#options.volumes.find(source)?.anonymous === true) this.#copies.update(source, { wasReceived: true });
    }
    this.#refresh([...sources, ...this.#findSetAside(sources)]);
    await this.#state.save();
  }

  /** Starts a new record for a copy that an import is about to install. The inventory leads the slot in `anonymous` to that copy. */
  expectImport(source: string, anonymous: StorageEntry['anonymous']): void {
    this.#state.copies.set(source, { isImported: true, wasReceived: true, anonymous });
  }

  usedAtMsOf(source: string): number | undefined {
    return this.#copies.get(source).usedAtMs;
  }

  /** Reports a path as data that was set aside from `keptFrom`. The path need not exist yet. */
  async addSetAside(path: string, keptFrom: string): Promise<void> {
    this.#state.setAside.set(path, { keptFrom, mountPoint: this.#inspector.mountPointOf(path) });
    await this.#state.save();
  }

  /** Reports a directory, and those in it, as deleted on purpose, so that the leader neither waits for them nor offers a rollback to them. */
  async markRemoved(directory: string): Promise<void> {
    const { paths, setAside, copies } = this.#state;
    const known = [...paths.keys(), ...setAside.keys()].filter((path) => isWithin(path, directory));
    for (const path of known) {
      // No record of the leader names any other path, such as the temporary name of a directory that is being deleted.
      if (paths.has(path) || parseSetAside(path) !== undefined) this.#noteRemoved(path);
      for (const records of [paths, setAside, copies]) records.delete(path);
    }
    this.#refresh(known);
    await this.#state.save();
  }

  /** Stops reporting a directory that was deleted on purpose, and those in it. */
  async forget(directory: string): Promise<void> {
    const paths = [...this.#state.paths.keys()].filter((path) => isWithin(path, directory));
    for (const path of paths) for (const known of [this.#state.paths, this.#state.copies]) known.delete(path);
    this.#refresh(paths);
    await this.#state.save();
  }

  handle(request: StorageRequest | undefined): void {
    if (request === undefined || isEqual(request, this.#request)) return;
    this.#request = request;
    this.#inspector.invalidate();
    this.#mark(request.marks);
    this.#scan();
  }

  /** Throws `notFound` when data that the task had on this node is gone, and `failedPrecondition` when it was replaced. */
  verify(task: Task): void {
    const { node } = this.#options;
    const required = (task.storage?.required ?? []).map((source) => sourceOnNode(source, node));
    const sources = [...required, ...this.#bindsOf(task).map(({ path }) => path)];
    if (sources.length === 0) return;
    this.#refresh(sources);
    const stale = required.find((source) => this.#copies.isOlderThan(source, task.storage?.marks?.bySource[source]));
    if (stale !== undefined) {
      throw new AppError(
        'failedPrecondition',
        `${describeSource(stale)} on ${node.hostname} is stale; not starting on it`,
      );
    }
    const missing = sources.find((source) => {
      const state = this.#inspect(source);
      return state === 'STORAGE_UNMOUNTED' || (!hasData(state) && required.includes(source));
    });
    if (missing === undefined) return;
    // Add the missing path to the inventory, so that the scheduler makes the next task wait instead of fail.
    if (isBindSource(missing) && !this.#state.paths.has(missing)) this.#track({ path: missing, isProjectData: false });
    this.#refresh([missing]);
    throw new AppError('notFound', `${describeSource(missing)} is missing on ${node.hostname}; not creating it empty`);
  }

  /** The last step before a task's container is created. Returns its configuration with the slot's anonymous volumes. */
  async attach(task: Task, config: ContainerConfig): Promise<ContainerConfig> {
    this.#anonymous.assign(task);
    await this.#waitForRetired(task);
    await refuseMovedAway(task, this.#options);
    this.verify(task);
    await this.#releaseDeployedFiles(task);
    const sources = dataMountsOf(task, defaultOptions).map(({ source }) => sourceOnNode(source, this.#options.node));
    // Reset the records of the volumes and paths that have no data. The task may start without their data, so what they once held no longer
    // counts.
    for (const source of [...sources, ...this.#anonymous.namesOf(task)])
      if (!hasData(this.#inspect(source))) this.#copies.reset(source);
    const binds = this.#bindsOf(task);
    for (const bind of binds) this.#track(bind);
    this.#mark(task.storage?.marks);
    if (binds.length > 0 || task.storage?.marks !== undefined) await this.#state.save();
    const isPooled = this.#anonymous.belongsInPool(config.mounts ?? []);
    if (!isPooled && !this.#anonymous.has(task)) return config;
    const declared = Object.keys(this.#options.images.inspect(config.image).config.config?.Volumes ?? {});
    if (isPooled) {
      await this.#anonymous.createInPool(task, config.mounts ?? [], declared);
      // Save the state before the container is created. It mounts these volumes by name, so after a crash only the state shows that they
      // belong to the slot.
      await this.#state.save();
    }
    return { ...config, mounts: this.#anonymous.reuse(task, config.mounts ?? [], declared) };
  }

  /** Records that the leader has removed a task whose container may still be running, until `stopped` settles. */
  async retire(taskId: string, stopped: Promise<void>): Promise<void> {
    this.#retired.add(taskId);
    await stopped.finally(() => this.#retired.delete(taskId));
  }

  /**
   * Waits for the containers of removed tasks that use the same data to exit. The leader orders the tasks of one slot, but not those that
   * it has given up on, so after a long partition, or when a service is recreated, an old container may still be writing.
   */
  async #waitForRetired(task: Task): Promise<void> {
    const { tasks, runtime } = this.#options;
    const sources = new Set(dataMountsOf(task).map(({ source }) => source));
    if (sources.size === 0 && !this.#anonymous.has(task)) return;
    const sharesData = (other: Task): boolean =>
      (other.serviceId === task.serviceId && other.slot === task.slot) ||
      dataMountsOf(other).some(({ source }) => sources.has(source));
    const retired = tasks().filter(({ id, desiredState }) => this.#retired.has(id) || desiredState === 'REMOVE');
    for (const other of retired.filter(sharesData)) {
      const container = runtime.find(containerNameOf(other));
      if (container?.status === 'running' || container?.status === 'paused') await runtime.wait(container.id);
    }
  }

  #findSetAside(sources: readonly string[]): string[] {
    this.#inspector.invalidate();
    return sources.flatMap((keptFrom) => {
      const paths = findSetAside(keptFrom, this.#options.volumes, this.#inspector);
      for (const path of paths)
        this.#state.setAside.set(path, { keptFrom, mountPoint: this.#inspector.mountPointOf(path) });
      return paths;
    });
  }

  #noteRemoved(source: string): void {
    const { removed, copies, setAside } = this.#state;
    removed.add(source);
    const [oldest = ''] = removed;
    if (removed.size > removedVolumesMax) for (const names of [removed, copies, setAside]) names.delete(oldest);
  }

  #mark(marks: StorageRequest['marks']): void {
    for (const [source, mark] of Object.entries(marks?.bySource ?? {})) this.#copies.mark(source, mark);
  }

  /** The volumes and host paths that a container can write to, except anonymous volumes that no slot keeps. */
  #sourcesOf({ mounts }: Container, task: Task | undefined): string[] {
    const isKept = (name: string): boolean =>
      this.#options.volumes.find(name)?.anonymous === false || this.#copies.get(name).anonymous !== undefined;
    const names = mounts.filter(({ type, name }) => type === 'volume' && isKept(name)).map(({ name }) => name);
    if (task !== undefined) return [...names, ...this.#bindsOf(task).map(({ path }) => path)];
    return [...names, ...mounts.map(({ source }) => source).filter((path) => this.#state.paths.has(path))];
  }

  /** The host paths that a task mounts as data. Disposable ones are included, because that label can be removed while the task runs. */
  #bindsOf(task: Task): { path: string; isProjectData: boolean }[] {
    return dataMountsOf(task, defaultOptions)
      .filter(({ source }) => isBindSource(source))
      .map(({ source, mount }) => ({
        path: sourceOnNode(source, this.#options.node),
        isProjectData: mount.project !== undefined,
      }));
  }

  #track({ path, isProjectData }: { readonly path: string; readonly isProjectData: boolean }): void {
    const isData = isProjectData || this.#isData(path);
    this.#state.removed.delete(path);
    this.#state.paths.set(path, { mountPoint: this.#inspector.mountPointOf(path), isProjectData: isData });
  }

  #isData(path: string): boolean {
    return this.#state.paths.get(path)?.isProjectData === true;
  }

  #setWritten(path: string, isWritten: boolean): void {
    this.#state.paths.set(path, { mountPoint: this.#inspector.mountPointOf(path), isProjectData: isWritten });
    this.#refresh([path]);
  }

  #observeFiles(task: Task, container: Container): void {
    const targets = new Set(
      task.spec.container.mounts.filter(isWritableProjectFile).map(({ target }) => normalizeSource(target)),
    );
    const paths = [
      ...this.#bindsOf(task).map(({ path }) => path),
      ...container.mounts.filter(({ destination }) => targets.has(destination)).map(({ source }) => source),
    ];
    this.#writes.observe(
      container,
      paths.filter((path) => !this.#isData(path) && this.#inspector.isLocal(path)),
    );
  }

  /**
   * Stops treating a bound project file as this node's data once it matches the deployed version. A user's edit of such a file looks like a
   * container's write, but after a deploy every node can have it.
   */
  async #releaseDeployedFiles({ spec, nodeId }: Task): Promise<void> {
    for (const { source, project } of spec.container.mounts.filter(isWritableProjectFile)) {
      if (project?.nodeId !== nodeId || !this.#isData(source)) continue;
      if (!(await this.#options.content.files.preview(source, [])).isModifiedFile) this.#setWritten(source, false);
    }
  }

  #observeContainer(action: string, container: Container): void {
    const hasMounts = container.mounts.length > 0;
    // A container without mounts matters only if its slot may have anonymous volumes, which it then leaves unmounted.
    if (!hasMounts && (action !== 'start' || this.#anonymousSlots.length === 0)) return;
    if (action === 'destroy') this.#removeAnonymous();
    if (!['create', 'start', 'die'].includes(action)) return;
    const { taskId } = container.config;
    const task = taskId ? this.#options.tasks().find(({ id }) => id === taskId) : undefined;
    if (!hasMounts && (task === undefined || !this.#anonymous.has(task))) return;
    if (task !== undefined) this.#observeFiles(task, container);
    if (task !== undefined && action !== 'die') this.#anonymous.record(task, container);
    const sources = this.#sourcesOf(container, task);
    const hasFinished = container.exitCode === 0 && task?.desiredState === 'RUNNING';
    if (action === 'start') this.#copies.started(container.id, sources);
    if (action === 'die') this.#copies.stopped(container.id, sources, hasFinished);
    // Also refresh the slot's anonymous volumes, because disposable ones are not in `sources` but the inventory lists them.
    this.#refresh([...sources, ...(task === undefined ? [] : this.#anonymous.namesOf(task))]);
  }

  #observeVolume(action: 'create' | 'remove', { name, anonymous }: Volume): void {
    const { removed, copies } = this.#state;
    const { mark, database, wasFilled, isImported } = this.#copies.get(name);
    removed.delete(name);
    if (action === 'create') {
      if (mark?.isStale === true) copies.delete(name);
    } else if (anonymous && (database ?? mark ?? isImported) === undefined) copies.delete(name);
    else {
      this.#noteRemoved(name);
      // Remember that the volume had data, so that an empty volume created under the same name is not mistaken for it.
      copies.set(name, { mark, wasFilled: wasFilled === true || database !== undefined });
    }
    this.#refresh([name]);
  }

  #scan(): void {
    const { paths, removed, setAside } = this.#state;
    const names = this.#options.volumes.list().map(({ name }) => name);
    for (const name of names) removed.delete(name);
    // A user may delete a directory that was set aside on the host. An undo takes it away too, and puts it back if it fails.
    for (const path of setAside.keys()) {
      const { state, isSetAside } = { ...this.#entries.get(path) };
      if (isSetAside && state === 'STORAGE_ABSENT') this.#noteRemoved(path);
      if (state === 'STORAGE_FOUND') removed.delete(path);
    }
    const known = [...this.#entries.keys(), ...names, ...removed, ...paths.keys(), ...setAside.keys()];
    this.#refresh(new Set([...known, ...this.#request.probePaths]));
    this.#removeAnonymous();
  }

  #refresh(sources: Iterable<string>): void {
    this.#inspector.invalidate();
    const slots = this.#anonymous.slots();
    let isChanged = !isEqual(slots, this.#anonymousSlots);
    this.#anonymousSlots = slots;
    const slotMounts = this.#anonymous.mountsByName();
    for (const source of sources) {
      const slotMount = slotMounts.get(source);
      const displaced = slotMount === undefined ? this.#displaced(source) : undefined;
      const entry =
        slotMount !== undefined || displaced !== undefined || this.#isListed(source)
          ? { ...this.#entryOf(source, displaced), ...(slotMount && { slotMount }) }
          : undefined;
      isChanged ||= !isEqual(entry, this.#entries.get(source));
      if (entry === undefined) this.#entries.delete(source);
      else this.#entries.set(source, entry);
    }
    if (isChanged) this.#options.onChange();
    void this.#save();
  }

  /** The origin of an otherwise unlisted anonymous volume whose slot has taken another one, as when its task returns with a newer one. */
  #displaced(source: string): string | undefined {
    if (isBindSource(source) || this.#isListed(source) || !this.#options.volumes.find(source)) return undefined;
    const { anonymous, isDisposable } = this.#copies.get(source);
    if (anonymous === undefined || isDisposable || this.#hasLiveContainer(source)) return undefined;
    return `${anonymous.service}:${anonymous.target}`;
  }

  #isListed(source: string): boolean {
    const { paths, setAside, removed } = this.#state;
    if (isBindSource(source))
      return [paths, setAside, removed].some((known) => known.has(source)) || this.#request.probePaths.includes(source);
    const volume = this.#options.volumes.find(source);
    if (volume === undefined) return removed.has(source);
    const { database, mark, wasReceived = false } = this.#copies.get(source);
    // List an outdated or set-aside anonymous volume too. It belongs to no slot, but the user must be able to find it.
    const isLeftOver = mark?.isStale === true || keptLabel in volume.labels;
    return !volume.anonymous || database !== undefined || wasReceived || isLeftOver;
  }

  #entryOf(source: string, displacedFrom?: string): StorageEntry {
    const { mark, database, anonymous, isImported } = this.#copies.get(source);
    const { volumes } = this.#options;
    const volume = volumes.find(source);
    const own = volume?.labels ?? {};
    // Ask only for the link into the pool, which can be read while the pool is broken.
    const isPooled = volume !== undefined && volumes.pool?.holds(volumes.directoryOf(source)) === true;
    const [access, byKey] = [own[accessLabel], pickVolumeLabels(own)];
    const labels = Object.keys(byKey).length > 0 && { labels: { byKey } };
    const keptFrom = own[keptLabel] ?? this.#state.setAside.get(source)?.keptFrom ?? displacedFrom;
    const details = {
      ...(mark && { mark }),
      ...(database && { database }),
      ...(isPooled && { isPooled }),
      ...((database ?? isImported) && anonymous && { anonymous }),
      ...(stackLabel in own && { stack: own[stackLabel] }),
      ...(keptFrom !== undefined && { keptFrom }),
      ...(keptFrom !== undefined &&
        !this.#state.paths.has(source) &&
        !this.#hasLiveContainer(source) && { isSetAside: true }),
    };
    return { source, state: this.#inspect(source), ...details, ...(access && { access }), ...labels };
  }

  #hasLiveContainer(volume: string): boolean {
    const { runtime, volumes } = this.#options;
    return volumes
      .users(volume)
      .some((id) => ['running', 'paused', 'restarting'].includes(runtime.find(id)?.status ?? ''));
  }

  #inspect(source: string): StorageEntry['state'] {
    return this.#copies.stateOf(source, this.#seen(source));
  }

  #seen(source: string): StorageEntry['state'] {
    if (isBindSource(source)) return this.#pathState(source);
    const { volumes } = this.#options;
    const volume = volumes.find(source);
    if (volume === undefined) return this.#state.removed.has(source) ? 'STORAGE_REMOVED' : 'STORAGE_ABSENT';
    if (volumes.isUnmounted(source)) return 'STORAGE_UNMOUNTED';
    const isUsed = (): boolean =>
      this.#entries.get(source)?.state === 'STORAGE_USED' ||
      this.#copies.get(source).isImported === true ||
      volumes.users(source).length > 0;
    return this.#inspector.volumeState(volume, isUsed);
  }

  #pathState(path: string): StorageEntry['state'] {
    const { paths, setAside, removed } = this.#state;
    // The link is the stack's own, and the state must tell nothing about its target.
    if (this.#inspector.isLocal(path) && this.#options.volumes.data.leadsOut(path))
      return paths.has(path) ? 'STORAGE_USED' : 'STORAGE_FOUND';
    const kept = paths.has(path) ? undefined : setAside.get(path);
    if (kept !== undefined && !this.#inspector.isMounted(kept.mountPoint)) {
      if (removed.has(path)) return 'STORAGE_REMOVED';
      // A volume on a device is mounted only while it is in use, and still has the directory.
      const volume = this.#options.volumes.find(kept.keptFrom);
      return volume !== undefined && boundDirectoryOf(volume) === undefined ? 'STORAGE_FOUND' : 'STORAGE_UNMOUNTED';
    }
    const state = this.#inspector.pathState(path, paths.get(path));
    // The inspector takes an unknown file for a file of the host.
    if (kept !== undefined && state === 'STORAGE_SHARED') return 'STORAGE_FOUND';
    return state === 'STORAGE_ABSENT' && removed.has(path) ? 'STORAGE_REMOVED' : state;
  }

  #removeAnonymous(): void {
    const data = Object.entries(this.#request.removedData?.bySource ?? {});
    // Record that the volumes which the leader lists as data are not disposable. Removing a service's disposable label replaces no task, so
    // only the leader knows of that change.
    for (const [name, anonymous] of data)
      if (this.#options.volumes.find(name) !== undefined) this.#copies.update(name, { anonymous, isDisposable: false });
    const unused = data.map(([name, mount]) => this.#anonymous.removeUnused(name, mount));
    const ofSlots = this.#anonymous.remove(this.#request.removedServiceIds, () => this.#refresh([]));
    Promise.all([...unused, ofSlots]).catch((error: unknown) => {
      this.#options.log.warn({ err: error }, 'cannot delete the anonymous volumes of a removed service');
    });
  }

  async #save(): Promise<void> {
    await this.#state.save().catch((error: unknown) => {
      this.#options.log.warn({ err: error }, 'cannot save the storage state');
    });
  }
}
