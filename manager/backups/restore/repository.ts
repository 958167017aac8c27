/** Reads a backup repository for the leader. The reads go through agents, because they run restic. */
import { keysFor } from '../../../proto/rpc/backups/backup-keys.ts';
import type { BackupRun, Repository } from '../../../proto/model/backups/backups.ts';
import { describeTarget, isSaved } from '../../../proto/model/backups/backups.ts';
import type { StoredObject } from '../../../proto/model/index.ts';
import type { ReadAction, RestoreReply, RestoreStep } from '../../../proto/model/backups/restore.ts';
import { AppError, decode } from '../../../proto/rpc/index.ts';
import { runStep, stepLimitsMs, type StepPorts } from '../../store/jobs.ts';
import { withDirectoryNode } from '../directory-error.ts';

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

export type ReaderPorts = StepPorts<RestoreStep, RestoreReply>;

const dataSteps = new Set<RestoreStep['type']>(['content', 'download', 'load']);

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
    const server = isLinked
      ? { nodeId: directory.nodeId, step: { type: 'serve', path: directory.path } as const }
      : undefined;
    return runStep(
      this.#ports,
      [call, server],
      stepLimitsMs[dataSteps.has(action.type) ? 'data' : 'other'],
      this.#signal,
    ).catch((error: unknown) => {
      throw isLinked ? withDirectoryNode(error, store.view(), directory.nodeId) : error;
    });
  }

  async runs(
    nodeId: string,
    prefix: string,
    known: readonly BackupRun[] = [],
    options: { readonly skipsLost?: boolean } = {},
  ): Promise<readonly BackupRun[]> {
    const { runs } = await this.run(nodeId, { type: 'runs', prefix, knownIds: known.map(({ id }) => id), ...options });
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
