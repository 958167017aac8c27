/** Reads a backup repository for the leader. The reads go through agents, because they run restic. */
import { keysFor } from '../../../proto/rpc/backups/backup-keys.ts';
import { describeRepository } from '../../../proto/rpc/backups/describe-repository.ts';
import type { BackupRun, Repository } from '../../../proto/model/backups/backups.ts';
import { isSaved } from '../../../proto/model/backups/backups.ts';
import { isOlderThan } from '../../../proto/model/cluster/format-version.ts';
import type { Node, StoredObject } from '../../../proto/model/index.ts';
import type { ReadAction, RestoreReply, RestoreStep } from '../../../proto/model/backups/restore.ts';
import { AppError, decode } from '../../../proto/rpc/index.ts';
import { runStep, stepLimitsMs, type StepPorts } from '../../store/jobs.ts';
import { withDirectoryNode } from '../directory-error.ts';
import { historyAdvice, withHistoryAdvice } from '../history-advice.ts';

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

/** Throws if the node would ignore the repository's earlier time, and read the present files. */
export function requireReadableOn(node: Node | undefined, { asOfMs }: Repository): void {
  if (asOfMs !== undefined && node !== undefined && isOlderThan(node, 6))
    throw new AppError('unsupported', `node ${node.description.hostname} is too old for --as-of; upgrade it`);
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
    const node = store.view().get('NODE', nodeId);
    requireReadableOn(node, this.#repository);
    const repository = keysFor(node, this.#repository);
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
    const { runs } = await this.#open(nodeId, {
      type: 'runs',
      prefix,
      knownIds: known.map(({ id }) => id),
      ...options,
    });
    if (runs !== undefined) return runs;
    const place = describeRepository(this.#repository);
    throw new AppError('notFound', `there is no repository at ${place}${historyAdvice(this.#repository)}`);
  }

  async state(nodeId: string, run: BackupRun): Promise<SavedState> {
    const item = run.items.find(({ kind }) => kind === 'BACKUP_STATE');
    if (item === undefined || !isSaved(item))
      throw new AppError('failedPrecondition', `backup ${run.id} lacks the cluster's state; choose another one`);
    const { state = '' } = await this.#open(nodeId, { type: 'state', snapshotId: item.snapshotId });
    return new SavedState(decode('SnapshotRecord', Buffer.from(state, 'base64')).objects);
  }

  /** Runs one of the reads that a restore begins with. */
  #open(nodeId: string, action: ReadAction): Promise<RestoreReply> {
    return withHistoryAdvice(this.run(nodeId, action), this.#repository);
  }
}
