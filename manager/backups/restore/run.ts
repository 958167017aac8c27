import type { Log } from '../../../proto/base/index.ts';
import type { DataUpgrade } from '../../../proto/gen/tallship/v1/DataUpgrade.ts';
import type { RestoreDump } from '../../../proto/gen/tallship/v1/RestoreDump.ts';
import type { SubmitDeploymentRequest } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { isFinal, isWanted, sourceOnNode, type Task } from '../../../proto/model/index.ts';
import {
  isCloned,
  readsLiveData,
  type ItemAction,
  type ItemReference,
  type Restore,
  type RestoreItem,
  type RestoreReply,
} from '../../../proto/model/backups/restore.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import { restoreScopeOf } from '../../../proto/model/legacy/restore-scope.ts';
import type { View } from '../../store/index.ts';
import { describeTask, retrySteps, runStep, stepLimitsMs, untilStopped, untilStored } from '../../store/jobs.ts';
import type { Replacement, Replacements } from '../../volumes/index.ts';
import { stateOn } from '../../volumes/inventory/node-inventory.ts';
import { isDown } from '../../volumes/move/state.ts';
import { changeOf, createServices, deploymentsOf, type Writer } from './create.ts';
import { completeReplacement } from './for-deployments.ts';
import { loadersOf, loaderSpec, loaderTask, type LoaderRequest, type LoaderRole, type Staged } from './loader.ts';
import { RepositoryReader, type ReaderPorts } from './repository.ts';
import { jobBlockingSwap, suffixOf, usersOf } from './state.ts';
import { beginSwap, endRestore, switchCopies, underway } from './transitions.ts';
import { dumpAndLoad } from './upgrade.ts';

export interface RestorerOptions extends ReaderPorts {
  readonly log: Log;
  readonly writer: Writer;
  readonly replacements: Replacements;
  /** Submits a deployment. It must be idempotent, because a restore may repeat the call. */
  readonly deploy: (request: SubmitDeploymentRequest) => Promise<unknown>;
}

const inventoryTimeoutMs = 30_000;
/** How often a waiting restore adds its images and project files again, which the cluster deletes after an hour without use. */
const contentRenewalMs = 20 * 60_000;
/** How long to wait for the service that loads a dump to start or stop. The time includes pulling its image. */
const loaderTimeoutMs = 30 * 60_000;
/** How long after a command has failed its node may take to report that the command's task has ended. */
const endReportMs = 3000;

/** The failure of a temporary service itself, as opposed to that of a command in it. */
class LoaderError extends AppError {}

function referenceOf(restore: Restore, item: RestoreItem): ItemReference {
  const { origin, bytes, fromSubpath } = item;
  const from = ['ORIGIN_COPY', 'ORIGIN_KEPT_COPY', 'ORIGIN_UPGRADE'].includes(origin)
    ? sourceOnNode(item.from, item)
    : item.from;
  const data = { ...item.data, source: sourceOnNode(item.data.source, item) };
  return {
    id: restore.id,
    suffix: suffixOf(restore),
    item: { data, origin, from, bytes, ...(fromSubpath && { fromSubpath }) },
  };
}

export function runItemStep(
  ports: ReaderPorts,
  type: ItemAction,
  restore: Restore,
  item: RestoreItem,
  signal: AbortSignal,
  evictedLast: readonly string[] = [],
): Promise<RestoreReply> {
  const step = { type, ...referenceOf(restore, item), ...(evictedLast.length > 0 && { evictedLast }) };
  return runStep(ports, [{ nodeId: item.nodeId, step }], stepLimitsMs[type === 'clone' ? 'data' : 'other'], signal);
}

/** Takes one restore from any phase to its end, or throws. Every phase can be repeated, so a new leader simply continues. */
export class RestoreRun {
  readonly #id: string;
  readonly #options: RestorerOptions;
  readonly #signal: AbortSignal;

  constructor(id: string, options: RestorerOptions, signal: AbortSignal) {
    this.#id = id;
    this.#options = options;
    this.#signal = signal;
  }

  get #restore(): Restore {
    this.#signal.throwIfAborted();
    return underway(this.#options.store.view(), this.#id);
  }

  get #reader(): RepositoryReader {
    const { repository } = this.#restore;
    if (repository === undefined) throw new AppError('internal', 'the restore has no repository');
    return new RepositoryReader(this.#options, repository, this.#signal);
  }

  async run(): Promise<void> {
    if (this.#restore.status.phase === 'RESTORE_STAGING') {
      if (this.#restore.deploymentId !== undefined) await this.#prepare();
      await this.#stage();
      await this.#stopUsers();
    }
    if (this.#restore.status.phase === 'RESTORE_STOPPED') await this.#swap();
    await this.#create();
  }

  /**
   * Does all that is possible while a deployment's services still run, and then waits until the deployment has stopped them. Data that does
   * not change is staged. For live data, the nodes make room in the space that is then left.
   */
  async #prepare(): Promise<void> {
    const { store, clock, replacements } = this.#options;
    const requestIn = (view: View): Replacement | undefined =>
      replacements.list(view).find(({ id }) => id === this.#id);
    const request = requestIn(store.view());
    if (request?.stage === 'preparing') {
      const { items } = this.#restore.status;
      const checkpoints = items.filter(({ origin }) => origin === 'ORIGIN_CHECKPOINT');
      const clear = (item: RestoreItem): Promise<RestoreReply> => this.#call('clear', item, request.evictedLast);
      await this.#onEachNode(checkpoints, clear);
      await this.#onEachNode(
        items.filter((item) => !readsLiveData(item)),
        (item) => this.#stageItem(item),
      );
      await this.#onEachNode(items.filter(readsLiveData), clear);
      await store.update((tx) => replacements.proceed(tx, underway(tx, this.#id).id), request.actor);
    }
    await untilStored((view) => requestIn(view)?.stage === 'stopped', { store, clock, signal: this.#signal });
  }

  /** Begins the swap once no job is in its way. */
  async #stopUsers(): Promise<void> {
    const { store, clock } = this.#options;
    const isFree = (view: View): boolean => jobBlockingSwap(this.#restore, view) === undefined;
    while (this.#restore.status.phase === 'RESTORE_STAGING') {
      if (await untilStored(isFree, { store, clock, signal: this.#signal, timeoutMs: contentRenewalMs }))
        await store.update((tx) => beginSwap(tx, this.#id));
      else await this.#addContent();
    }
  }

  async #addContent(): Promise<void> {
    for (const { nodeId, snapshotId, digests } of this.#restore.work?.content ?? [])
      await this.#retrying(() => this.#reader.run(nodeId, { type: 'content', snapshotId, digests }));
  }

  async #stage(): Promise<void> {
    const { status, work } = this.#restore;
    await this.#onEachNode(status.items, (item) => this.#stageItem(item));
    for (const upgrade of work?.upgrades ?? []) await this.#retrying(() => this.#upgrade(upgrade));
    // Add the images and project files as late as possible, because the cluster deletes content that no service has used for an hour.
    for (const dump of work?.dumps ?? []) {
      await this.#addContent();
      await this.#retrying(() => this.#load(dump)).catch((error: unknown) => this.#failOn(dump.spec.name, error));
    }
    await this.#addContent();
  }

  async #stageItem(item: RestoreItem): Promise<void> {
    if (item.origin === 'ORIGIN_KEPT') await this.#call('seal', item);
    if (isCloned(item)) await this.#call('clone', item);
    if (item.origin !== 'ORIGIN_FILES') return;
    await this.#retrying(() =>
      this.#reader.run(item.nodeId, { type: 'download', ...referenceOf(this.#restore, item) }),
    ).catch((error: unknown) => this.#failOn(item.data.source, error));
  }

  /**
   * Rethrows the error of one item. For a restore of the whole cluster, the message suggests `--skip`, so that one item does not keep the
   * cluster down.
   */
  #failOn(name: string, error: unknown): never {
    if (!restoreScopeOf(this.#restore).cluster) throw error;
    const { code, message } = toAppError(error);
    throw new AppError(code, `${name}: ${message}; to restore the rest, add --skip ${name}`, error);
  }

  /**
   * Loads a dump into the staging directories. Each attempt empties them first, because it would otherwise find the partial result of an
   * earlier attempt.
   */
  async #load(dump: RestoreDump): Promise<void> {
    await this.#removeLoaders();
    const { snapshotId, command, nodeId } = dump;
    const items = this.#restore.status.items.filter(({ from }) => from === snapshotId);
    const taskId = await this.#startLoader(dump, await this.#staged('clear', items), 'dump');
    await this.#reader.run(nodeId, { type: 'load', snapshotId, taskId, command }).catch(async (error: unknown) => {
      await this.#blameEndedLoader(dump.spec.name, error);
      const { code, message } = toAppError(error);
      const advice = `if the command is at fault, give another with --load '${dump.spec.name}=COMMAND'`;
      throw code === 'failedPrecondition' ? new AppError(code, `${message}; ${advice}`, error) : error;
    });
    await this.#removeLoaders();
    for (const item of items) await this.#call('seal', item);
  }

  /** Dumps a copy of the old data into the staging directories. Like a load, each attempt starts anew. */
  async #upgrade(upgrade: DataUpgrade): Promise<void> {
    await this.#removeLoaders();
    const { nodeId } = upgrade;
    const items = this.#restore.status.items.filter(({ data }) =>
      upgrade.to.mounts.some(({ source }) => source === data.source),
    );
    const staged = { to: await this.#staged('clear', items), from: await this.#staged('clone', items) };
    await dumpAndLoad(upgrade, {
      start: (end) => this.#startLoader({ ...upgrade[end], nodeId }, staged[end], end === 'to' ? 'dump' : 'old'),
      run: (step) => runStep(this.#options, [{ nodeId, step }], stepLimitsMs.data, this.#signal),
    }).catch(async (error: unknown) => {
      await this.#blameEndedLoader(upgrade.to.spec.name, error);
      throw error;
    });
    await this.#removeLoaders();
    for (const item of items) await this.#call('seal', item);
  }

  /** Runs a step that prepares a staging path for each item. */
  async #staged(type: 'clear' | 'clone', items: readonly RestoreItem[]): Promise<Map<string, Staged>> {
    const staged = new Map<string, Staged>();
    for (const item of items)
      staged.set(item.data.source, { path: (await this.#call(type, item)).path ?? '', isFile: item.data.isFile });
    return staged;
  }

  /** Starts a temporary service, and returns the ID of its task once that is healthy. */
  async #startLoader(request: LoaderRequest, staged: ReadonlyMap<string, Staged>, role: LoaderRole): Promise<string> {
    const { store, writer } = this.#options;
    const spec = loaderSpec(this.#id, request, staged, role);
    await store.update((tx) => {
      tx.touch('RESTORE', underway(tx, this.#id).id);
      writer.change(tx, [changeOf('CREATE', { service: { spec } })]);
    });
    const isReady = (task: Task | undefined): boolean => task?.status.state === 'RUNNING' && task.status.healthy;
    await this.#until((view) => {
      const task = loaderTask(view, this.#id, role);
      return isReady(task) || isFinal(task?.status.state ?? 'NEW');
    }, loaderTimeoutMs);
    const task = loaderTask(store.view(), this.#id, role);
    if (task === undefined || !isReady(task)) throw await this.#loaderError(request.spec.name, role, 'did not start');
    return task.id;
  }

  /**
   * Throws the error of a temporary service that has ended, if there is one, because that is why a command in it failed. A service without
   * a health check counts as started before its entrypoint fails.
   */
  async #blameEndedLoader(name: string, error: unknown): Promise<void> {
    if (toAppError(error).code !== 'failedPrecondition' || error instanceof LoaderError) return;
    const ended = (view: View): LoaderRole | undefined =>
      (['old', 'dump'] as const).find((role) => isFinal(loaderTask(view, this.#id, role)?.status.state ?? 'NEW'));
    await this.#until((view) => ended(view) !== undefined, endReportMs);
    const role = ended(this.#options.store.view());
    if (role !== undefined) throw await this.#loaderError(name, role, 'has stopped');
  }

  /** The error includes the end of the task's log, because the service is removed at once. */
  async #loaderError(name: string, role: LoaderRole, event: string): Promise<LoaderError> {
    const { id: taskId = '', nodeId = '', status } = { ...loaderTask(this.#options.store.view(), this.#id, role) };
    const call = { nodeId, step: { type: 'log', taskId } } as const;
    // The task may have no node, and an older node does not know this step.
    const log = await runStep(this.#options, [call], stepLimitsMs.other, this.#signal).then(
      ({ output }) => output,
      () => '',
    );
    const subject = `the copy of ${name} that ${role === 'dump' ? 'loads' : 'writes'} the dump`;
    const reason = status?.error || status?.message || 'it has no task';
    return new LoaderError(
      'failedPrecondition',
      `${subject} ${event}: ${reason}${log ? `; its log ends with "${log}"` : ''}`,
    );
  }

  async #removeLoaders(): Promise<void> {
    await removeLoaders(this.#id, this.#options);
    if (!(await this.#until((view) => loadersOf(view, this.#id).length === 0, loaderTimeoutMs)))
      throw new AppError('timeout', 'the service that loaded the dump does not stop');
  }

  async #swap(): Promise<void> {
    const { store } = this.#options;
    // Whether a task may still be running. Tasks on nodes that were already down when the restore was requested do not count, because the
    // request checked those nodes for writers. A node that has gone down since may still run its tasks.
    const mayRun = ({ nodeId }: Task, view: View): boolean =>
      !isDown(nodeId, view) || (this.#restore.readyNodeIds.includes(nodeId) && view.get('NODE', nodeId) !== undefined);
    const running = (view: View): Task[] => usersOf(this.#restore, view).filter((task) => mayRun(task, view));
    const stopping = (view: View): Task[] => running(view).filter((task) => !isWanted(task));
    await untilStopped(stopping, { ...this.#options, signal: this.#signal });
    // Fail if a task still uses the data. The restore's stop of the data's users missed that task, so nothing will stop it, and swapping
    // the data would lose its writes.
    const [user] = running(store.view());
    if (user !== undefined)
      throw new AppError('failedPrecondition', `${describeTask(user)} uses the data; stop that service and try again`);
    await store.update((tx) => tx.update('RESTORE', { ...underway(tx, this.#id), mayHaveSwapped: true }));
    const { items } = this.#restore.status;
    const kept = new Map<RestoreItem, string>();
    await this.#onEachNode(items, async (item) => {
      if (item.origin !== 'ORIGIN_STALE') kept.set(item, (await this.#call('swap', item)).kept ?? '');
    });
    // Wait until the nodes' inventories list the restored data, or the new copies would count as missing.
    if (!(await this.#until((view) => items.every((item) => isReported(item, view)), inventoryTimeoutMs)))
      throw new AppError('timeout', 'a node does not report the restored data');
    const swapped = items.map((item) => ({ ...item, kept: kept.get(item) ?? '' }));
    await store.update((tx) => {
      switchCopies(tx, this.#id, swapped);
      completeReplacement(tx, this.#id, this.#options.replacements);
      // Restore the saved volume settings. They replace the labels that the volumes were created with, which the nodes have just reported.
      for (const { id, labels, declared } of this.#restore.work?.volumeSettings ?? [])
        tx.put('VOLUME_SETTINGS', { id, labels, declared });
    });
  }

  /** Creates the restored services and ends the restore. If one stack is refused, the others still start. */
  async #create(): Promise<void> {
    const { store, writer, deploy } = this.#options;
    const { work, status } = this.#restore;
    const errors: string[] = [];
    const note = (error: unknown): void => {
      const { code, message } = toAppError(error);
      if (['unavailable', 'notLeader', 'timeout'].includes(code)) throw error;
      errors.push(message);
    };
    if (work !== undefined) {
      await this.#retrying(() => store.update((tx) => createServices(tx, work, writer)).catch(note));
      for (const request of deploymentsOf(work, this.#id, `restored from backup ${status.backupId}`)) {
        // Deploy with the stack's stored inputs, which the restore has already brought back and which belong to these specs.
        const { inputs } = { ...store.view().get('STACK', request.stack) };
        if (inputs && request.desired) request.desired.inputs = inputs;
        await this.#retrying(() => deploy(request).catch(note));
      }
    }
    await store.update((tx) => endRestore(tx, this.#id, errors.join('; ')));
  }

  /**
   * Processes the items of each node in sequence, and different nodes in parallel. The first failure ends the restore, which cancels the
   * remaining work.
   */
  async #onEachNode(items: readonly RestoreItem[], work: (item: RestoreItem) => Promise<unknown>): Promise<void> {
    const byNode = [...Map.groupBy(items, ({ nodeId }) => nodeId).values()];
    await Promise.all(
      byNode.map(async (own) => {
        for (const item of own) await work(item);
      }),
    );
  }

  #call(type: ItemAction, item: RestoreItem, evictedLast?: readonly string[]): Promise<RestoreReply> {
    return this.#retrying(() => runItemStep(this.#options, type, this.#restore, item, this.#signal, evictedLast));
  }

  #retrying<T>(work: () => Promise<T>): Promise<T> {
    return retrySteps(work, this.#options.clock, this.#signal);
  }

  #until(holds: (view: View) => boolean, timeoutMs: number): Promise<boolean> {
    return untilStored(holds, { ...this.#options, signal: this.#signal, timeoutMs });
  }
}

function isReported({ nodeId, data }: RestoreItem, view: View): boolean {
  const node = view.get('NODE', nodeId);
  const state = (node && stateOn(view, node, data.source)) ?? 'STORAGE_ABSENT';
  return !['STORAGE_ABSENT', 'STORAGE_REMOVED', 'STORAGE_UNMOUNTED'].includes(state);
}

export async function removeLoaders(restoreId: string, { store, writer }: RestorerOptions): Promise<void> {
  await store.update((tx) => {
    const loaders = loadersOf(tx.view, restoreId).filter(({ removing }) => !removing);
    for (const { id } of loaders) writer.change(tx, [changeOf('DELETE', { service: { id } })]);
  });
}
