/** Carries out STEP_CLONE_DATA and STEP_DELETE_FILES, and discards the clones of deployments that ended without completing them. */
import type { Running } from '../../../proto/base/index.ts';
import type { StepAction } from '../../../proto/gen/tallship/v1/StepAction.ts';
import type { UnfinishedClone } from '../../../proto/gen/tallship/v1/UnfinishedClone.ts';
import { backupLabelsOf, defaultFreezeTimeoutMs } from '../../../proto/model/backups/backup-labels.ts';
import type { CloneItem, CloneStep } from '../../../proto/model/data/clone-steps.ts';
import { isWithin, managedPathOf } from '../../../proto/model/images/content.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import { describeSource, isEqual, type Deployment } from '../../../proto/model/index.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import { projectsDirectories, type Transaction, type View } from '../../store/index.ts';
import {
  retrySteps,
  runStep,
  startJobs,
  stepLimitsMs,
  untilStored,
  whenConnected,
  type Job,
} from '../../store/jobs.ts';
import { explainBlocked, holdOn } from '../../volumes/hold.ts';
import { localSource, reportsAll } from '../../volumes/inventory/node-inventory.ts';
import { recordStale } from '../../volumes/kept/stale.ts';
import { copyOn, currentCopies, emptyVolume, newCopy, Volumes, withCopy } from '../../volumes/volumes.ts';
import { applyDecision } from '../apply.ts';
import { DeploymentDraft } from '../draft.ts';
import { cloneRequestOf, planClones, type Clone, type ClonePlan } from './clone-plan.ts';
import { explainJobHold, unfinishedJobWarnings } from '../waits/job-wait.ts';
import type { DeployerOptions } from '../loop.ts';
import { deadlineOf, errorOf } from '../plan.ts';
import { builtImagesOf } from '../removal/preview-removal.ts';
import { updateStack } from '../stored/stack.ts';

export interface ClonerOptions extends Omit<DeployerOptions, 'requests'> {
  readonly steps: Steps<CloneStep, unknown>;
}

interface Intent extends ClonePlan {
  readonly error?: AppError;
  /** Why the data to be cloned cannot be read at the moment, if it cannot. The job waits until it can. */
  readonly hold?: string | undefined;
  /**
   * Identifies the attempt. The key changes when the data to be cloned becomes unreadable, is replaced or is moved, which cancels the
   * attempt and starts a new one.
   */
  readonly key: string;
}

const inventoryTimeoutMs = 30_000;

/** Starts the cloner, which runs on the leader for one term. A new leader discards unfinished clones and starts them again. */
export function startCloner(options: ClonerOptions): Running {
  return startJobs({
    ...options,
    onError: (error) => options.log.warn({ err: error }, "cannot clone a stack's data; retrying"),
    jobsOf: (view) => {
      const at = (action: StepAction): Deployment[] =>
        view.lookup('DEPLOYMENT', 'running').filter(({ steps }) => steps[0]?.action === action);
      const cloning = at('STEP_CLONE_DATA');
      const abandoned = view
        .lookup('STACK', 'unfinished-clones')
        .filter(({ id }) => !cloning.some(({ status }) => status.stack === id))
        .flatMap(({ id, unfinishedClones }) => unfinishedClones.map(({ nodeId }) => ({ stack: id, nodeId })))
        .filter(({ nodeId }) => view.get('NODE', nodeId)?.status.state !== 'DOWN');
      return new Map([
        ...cloning.map((deployment): [string, Job] => {
          const intent = intentOf(view, deployment);
          const job: Job = (signal) => new CloneJob(options, deployment.status.stack, signal).run(deployment, intent);
          return [`${deployment.id} ${deployment.requestId} ${intent.key}`, job];
        }),
        ...at('STEP_DELETE_FILES').map((deployment): [string, Job] => [
          `${deployment.id} ${deployment.requestId}`,
          (signal) => new CloneJob(options, deployment.status.stack, signal).deleteFiles(deployment),
        ]),
        ...abandoned.map(({ stack, nodeId }): [string, Job] => [
          `discard ${stack} ${nodeId}`,
          (signal) => new CloneJob(options, stack, signal).discardOn(nodeId),
        ]),
      ]);
    },
  });
}

function unfinishedOf(view: View, stack: string): readonly UnfinishedClone[] {
  return view.get('STACK', stack)?.unfinishedClones ?? [];
}

function notesOf(view: View, { requestId }: Deployment, clones: readonly Clone[]): UnfinishedClone[] {
  const epoch = view.cluster()?.epoch ?? 0;
  return clones.map(({ node, source }) => ({ source: localSource(node, source), nodeId: node.id, requestId, epoch }));
}

function intentOf(view: View, deployment: Deployment): Intent {
  const request = cloneRequestOf(deployment);
  if (request === undefined) return { clones: [], warnings: [], key: '' };
  try {
    const plan = planClones(view, request);
    const hold = plan.clones
      .map(({ original, node }) => holdOn(original, view)?.reason ?? explainBlocked(original, node.id, view))
      .concat(plan.clones.length === 0 ? [] : explainJobHold(view, request.from))
      .find(Boolean);
    const warnings = [...plan.warnings, ...(plan.clones.length === 0 ? [] : unfinishedJobWarnings(view, request.from))];
    const copies = plan.clones.map(({ original, source, node }) => {
      const { generation = 0 } = { ...view.get('VOLUME', original) };
      return [original, source, node.id, generation];
    });
    return { ...plan, warnings, hold, key: JSON.stringify([hold, copies]) };
  } catch (cause) {
    const error = toAppError(cause);
    return { clones: [], warnings: [], error, key: error.message };
  }
}

class CloneJob {
  readonly #options: ClonerOptions;
  readonly #stack: string;
  readonly #signal: AbortSignal;

  constructor(options: ClonerOptions, stack: string, signal: AbortSignal) {
    this.#options = options;
    this.#stack = stack;
    this.#signal = signal;
  }

  async run(deployment: Deployment, intent: Intent): Promise<void> {
    const { clock, writer } = this.#options;
    const { clones, hold, warnings } = intent;
    if (hold !== undefined && clock.now() < deadlineOf(deployment, 0)) return;
    const error = await this.#attempt(deployment, intent).catch(toAppError);
    await this.#write(deployment, (tx) => {
      for (const { original } of clones) tx.touch('VOLUME', original);
      if (intentOf(tx.view, deployment).key !== intent.key) return;
      const draft = new DeploymentDraft(tx, writer, deployment);
      if (error !== undefined)
        return applyDecision(draft, {
          type: 'report',
          results: [],
          warnings: [],
          error: errorOf(error.code, error.message),
        });
      record(tx, clones);
      this.#forget(tx, notesOf(tx.view, deployment, clones));
      const results = [...clones.map(describe), ...this.#recordSource(tx, deployment)];
      applyDecision(draft, { type: 'report', results, warnings, error });
    });
  }

  /** Records in the preview which stack its data came from. Returns a message for the user if an earlier deploy already cloned the data. */
  #recordSource(tx: Transaction, { steps }: Deployment): string[] {
    const stack = this.#stack;
    const dataFrom = steps[0]?.dataFrom;
    const preview = tx.get('STACK', stack)?.preview;
    if (dataFrom === undefined || preview === undefined) return [];
    updateStack(tx, stack, () => ({ preview: { ...preview, dataFrom } }));
    if (preview.dataFrom === undefined) return [];
    return [`kept the existing data of ${stack}; for a fresh clone, run \`tsctl stack rm ${stack}\` and deploy again`];
  }

  /**
   * Deletes the stack's unfinished clones on one node. A clone that was recorded as unfinished before the cluster was restored loses only
   * that record and keeps its data, because it may have been completed since.
   */
  async discardOn(nodeId: string): Promise<void> {
    const { store } = this.#options;
    const view = store.view();
    const node = view.get('NODE', nodeId);
    const unfinished = unfinishedOf(view, this.#stack).filter((one) => one.nodeId === nodeId);
    const isCurrent = (source: string): boolean =>
      currentCopies(view.get('VOLUME', source) ?? { copies: [] }).some((copy) => copy.nodeId === nodeId);
    const sources = unfinished
      .filter(({ epoch, source }) => epoch === view.cluster()?.epoch && !isCurrent(source))
      .map(({ source }) => source);
    if (node !== undefined && sources.length > 0) {
      await this.#step(nodeId, { type: 'discard', stack: this.#stack, sources }, 'discard an unfinished clone');
      // Wait until the node's inventory drops the discarded clones, or an old report could be mistaken for that of the next clone.
      await this.#untilReported((next) => !sources.some((source) => reportsAll(next, nodeId, [source])));
    }
    await store.update((tx) => {
      this.#signal.throwIfAborted();
      this.#forget(tx, unfinished);
    });
  }

  /**
   * Deletes the stack's project files and built images. Every node that is up is asked, because no record lists all of them. A node that is
   * down fails the removal only if it has data.
   */
  async deleteFiles(deployment: Deployment): Promise<void> {
    const { store, writer } = this.#options;
    const view = store.view();
    const roots = projectsDirectories(view).map((directory) => managedPathOf(directory, this.#stack));
    const isOwn = (path: string): boolean => roots.some((root) => isWithin(path, root));
    const recorded = view.list('VOLUME').filter(({ id }) => isOwn(id));
    const serviceIds = view.get('STACK', this.#stack)?.preview?.removedServiceIds ?? deployment.steps[0]?.ids ?? [];
    const images = builtImagesOf(view, this.#stack);
    const deleteAll = async (): Promise<undefined> => {
      if (view.cluster()?.epoch !== deployment.steps[0]?.epoch)
        throw new AppError('conflict', 'the cluster was restored during the removal, so its files are kept');
      const user = view
        .list('SERVICE')
        .find(({ spec }) => spec.task.container.mounts.some(({ source }) => isOwn(source)));
      if (user !== undefined)
        throw new AppError('conflict', `service ${user.spec.name} uses the files of stack ${this.#stack}`);
      await this.#discardUnfinished();
      for (const node of view.list('NODE')) {
        const hasData = recorded.some((volume) => copyOn(volume, node.id) !== undefined);
        const directory = node.description.storage?.projectsDirectory;
        if (!directory || (!hasData && (node.status.state !== 'READY' || versionOf(node) < 4))) continue;
        const sources = [managedPathOf(directory, this.#stack)];
        await this.#step(
          node.id,
          { type: 'discard', stack: this.#stack, sources, serviceIds, images },
          'delete the project files',
        );
      }
      return undefined;
    };
    const failure = await deleteAll().catch(toAppError);
    await this.#write(deployment, (tx) => {
      const deleted = failure ? [] : recorded;
      for (const { id } of deleted) {
        recordStale(tx, emptyVolume(id));
        tx.remove('VOLUME', id);
      }
      const results = deleted.flatMap(({ id, copies }) =>
        copies.map(({ hostname }) => `removed directory ${id} on ${hostname}`),
      );
      const error = failure && errorOf(failure.code, failure.message);
      applyDecision(new DeploymentDraft(tx, writer, deployment), { type: 'report', results, warnings: [], error });
    });
  }

  async #discardUnfinished({ skipsDown = false } = {}): Promise<void> {
    const view = this.#options.store.view();
    for (const nodeId of new Set(unfinishedOf(view, this.#stack).map((one) => one.nodeId)))
      if (!skipsDown || view.get('NODE', nodeId)?.status.state !== 'DOWN') await this.discardOn(nodeId);
  }

  #forget(tx: Transaction, notes: readonly UnfinishedClone[]): void {
    updateStack(tx, this.#stack, ({ unfinishedClones }) => ({
      unfinishedClones: unfinishedClones.filter((one) => !notes.some((note) => isEqual(note, one))),
    }));
  }

  async #attempt(deployment: Deployment, { clones, hold, error }: Intent): Promise<undefined> {
    const { store } = this.#options;
    if (error !== undefined) throw error;
    if (hold !== undefined) throw new AppError('timeout', `cannot clone the data yet: ${hold}`);
    // When cloning, do not wait for nodes that are down. After a failover, the records of the new clones keep tasks away from the leftovers
    // on the lost node.
    await this.#discardUnfinished({ skipsDown: deployment.steps[0]?.dataFrom !== undefined });
    if (clones.length === 0) return undefined;
    await this.#write(deployment, (tx) => this.#begin(tx, deployment, clones));
    // Stop if the deployment was superseded. The write above then did nothing, and no clone may be created unless the store records it as
    // unfinished.
    if (store.view().get('DEPLOYMENT', deployment.id)?.version !== deployment.version)
      throw new AppError('conflict', 'the deploy was superseded');
    const byNode = [...Map.groupBy(clones, ({ node }) => node.id)];
    await Promise.all(byNode.map(([nodeId, own]) => this.#cloneOn(nodeId, own)));
    return undefined;
  }

  #begin(tx: Transaction, deployment: Deployment, clones: readonly Clone[]): void {
    const taken = clones.find(({ node, source }) => reportsAll(tx.view, node.id, [source]));
    if (taken !== undefined) {
      const place = `${describeSource(taken.source)} already exists on ${taken.node.description.hostname}`;
      throw new AppError('alreadyExists', `cannot clone ${describeSource(taken.original)}: ${place}; remove it first`);
    }
    updateStack(tx, this.#stack, ({ unfinishedClones }) => ({
      unfinishedClones: [...unfinishedClones, ...notesOf(tx.view, deployment, clones)],
    }));
  }

  async #cloneOn(nodeId: string, clones: readonly Clone[]): Promise<void> {
    const limitsMs = clones
      .flatMap(({ users }) => users)
      .map(({ spec }) => backupLabelsOf(spec.labels).freezeTimeoutMs ?? defaultFreezeTimeoutMs);
    const items = clones.map(itemOf);
    const step = { type: 'clone', stack: this.#stack, items, freezeTimeoutMs: Math.max(...limitsMs) } as const;
    await this.#step(nodeId, step, 'clone the data');
    // Wait until the node's inventory lists the clones, or they would count as missing.
    const sources = items.map(({ source }) => source);
    await this.#untilReported((view) => reportsAll(view, nodeId, sources));
  }

  async #step(nodeId: string, step: CloneStep, purpose: string): Promise<void> {
    const { store, clock } = this.#options;
    const run = (): Promise<unknown> => runStep(this.#options, [{ nodeId, step }], stepLimitsMs.data, this.#signal);
    const whileUp = async (): Promise<unknown> => {
      const node = store.view().get('NODE', nodeId);
      if (node?.status.state !== 'DOWN') return run();
      throw new AppError('failedPrecondition', `${node.description.hostname} is down`);
    };
    await retrySteps(() => whenConnected(whileUp, clock, this.#signal), clock, this.#signal).catch((cause: unknown) => {
      const { code, message } = toAppError(cause);
      throw new AppError(code, `cannot ${purpose}: ${message}`, cause);
    });
  }

  async #untilReported(holds: (view: View) => boolean): Promise<void> {
    if (!(await untilStored(holds, { ...this.#options, signal: this.#signal, timeoutMs: inventoryTimeoutMs })))
      throw new AppError('timeout', `a node does not report the clones of stack ${this.#stack}`);
  }

  async #write({ id, version, status }: Deployment, change: (tx: Transaction) => void): Promise<void> {
    await this.#options.store.update((tx) => {
      this.#signal.throwIfAborted();
      if (tx.get('DEPLOYMENT', id)?.version === version) change(tx);
    }, status.actor);
  }
}

function itemOf({ node, original, source, labels, anonymous, users }: Clone): CloneItem {
  const mounts = users.flatMap(({ spec }) => spec.task.container.mounts).filter(({ project }) => project);
  const inner = mounts.map((mount) => mount.source).filter((path) => isWithin(path, original));
  return {
    original: localSource(node, original),
    source: localSource(node, source),
    labels,
    isAnonymous: anonymous !== undefined,
    services: users.map(({ spec }) => spec.name),
    projectPaths: inner.length === 0 ? [] : [...new Set([original, ...inner])],
  };
}

/**
 * Adds the clones to the volume records. The records' `claims` tie the slots of the new services to the clones, so that no service can
 * start without its data.
 */
function record(tx: Transaction, clones: readonly Clone[]): void {
  const volumes = new Volumes(tx.view);
  for (const { node, source, isOwner, isGlobal, claims, anonymous, projectKey } of clones) {
    const volume = volumes.get(source);
    volumes.set({
      ...withCopy(volume, { ...newCopy(tx.view, node, source), state: 'COPY_PRESENT', isGlobal }),
      ...(anonymous && { anonymous }),
      ...(isOwner && { ownerNodeId: node.id }),
      claims: [
        ...volume.claims.filter(({ nodeId }) => nodeId !== ''),
        ...claims.map((claim) => ({ ...claim, nodeId: node.id })),
      ],
      projectKey,
      wasReset: false,
    });
  }
  for (const volume of volumes.changes()) volumes.write(tx, volume);
}

function describe({ original, source, anonymous, node }: Clone): string {
  const what = anonymous ? describeSource(source, anonymous) : `${describeSource(original)} as ${source}`;
  return `cloned ${what} on ${node.description.hostname}`;
}
