/** The leader reads a repository through agents, which have restic. */
import type { Clock } from '../../../proto/base/index.ts';
import { keysFor } from '../../../proto/rpc/backup-keys.ts';
import type { BackupRun, Repository } from '../../../proto/model/backups.ts';
import { describeTarget, isSaved } from '../../../proto/model/backups.ts';
import type { StoredObject } from '../../../proto/model/index.ts';
import type { ReadAction, RestoreReply, RestoreStep } from '../../../proto/model/restore.ts';
import type { StepCall, Steps } from '../../../proto/model/steps.ts';
import { AppError, decode } from '../../../proto/rpc/index.ts';
import type { Store } from '../../store/index.ts';
import { stepDeadline, stepLimitsMs, withDeadline } from '../../store/jobs.ts';

export type RestoreSteps = Steps<RestoreStep, RestoreReply>;

/** The objects of the cluster at the time of a backup. */
export class SavedState {
  readonly #objects: readonly StoredObject[];

  constructor(objects: readonly StoredObject[] = []) {
    this.#objects = objects;
  }

  list<Field extends keyof StoredObject>(field: Field): NonNullable<StoredObject[Field]>[] {
    return this.#objects.map((object) => object[field]).filter((object) => object !== undefined);
  }
}

export interface ReaderPorts {
  readonly store: Pick<Store, 'view'>;
  readonly clock: Clock;
  readonly steps: RestoreSteps;
}

const dataSteps = new Set<RestoreStep['type']>(['content', 'download', 'load']);

/** `server` is the step of the node that has the repository's directory. */
export function runStep(
  { store, clock, steps }: ReaderPorts,
  { server, ...call }: StepCall<RestoreStep> & { readonly server?: StepCall<RestoreStep> },
  signal: AbortSignal,
): Promise<RestoreReply> {
  const { type } = call.step;
  const deadline = stepDeadline(store.view(), call.nodeId, type, stepLimitsMs[dataSteps.has(type) ? 'data' : 'other']);
  return withDeadline({ clock, signal }, deadline, async (limited) =>
    server === undefined ? steps.run(call, limited) : (await steps.pair(call, server, limited))[0],
  );
}

export class RepositoryReader {
  readonly #ports: ReaderPorts;
  readonly #repository: Repository;
  readonly #signal: AbortSignal;

  constructor(ports: ReaderPorts, repository: Repository, signal: AbortSignal) {
    this.#ports = ports;
    this.#repository = repository;
    this.#signal = signal;
  }

  async run(nodeId: string, action: ReadAction): Promise<RestoreReply> {
    const { store } = this.#ports;
    const { directory } = this.#repository.target;
    const isLinked = directory !== undefined && ![nodeId, ''].includes(directory.nodeId);
    const repository = keysFor(store.view().get('NODE', nodeId), this.#repository);
    const call = { nodeId, step: { ...action, repository, isLinked } };
    if (!isLinked) return runStep(this.#ports, call, this.#signal);
    const server = { nodeId: directory.nodeId, step: { type: 'serve', path: directory.path } as const };
    return runStep(this.#ports, { ...call, server }, this.#signal);
  }

  async runs(nodeId: string, prefix: string, known: readonly BackupRun[] = []): Promise<readonly BackupRun[]> {
    const { runs } = await this.run(nodeId, { type: 'runs', prefix, knownIds: known.map(({ id }) => id) });
    if (runs !== undefined) return runs;
    throw new AppError('notFound', `there is no repository at ${describeTarget(this.#repository.target)}`);
  }

  async state(nodeId: string, run: BackupRun): Promise<SavedState> {
    const item = run.items.find(({ kind }) => kind === 'BACKUP_STATE');
    if (item === undefined || !isSaved(item))
      throw new AppError('failedPrecondition', `backup ${run.id} lacks the cluster's state; choose another one`);
    const { state = '' } = await this.run(nodeId, { type: 'state', snapshotId: item.snapshotId });
    return new SavedState(decode('SnapshotRecord', Buffer.from(state, 'base64')).objects);
  }
}
