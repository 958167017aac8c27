/** Gives the leader access to a backup repository, by running actions on the agents. */
import { keysFor } from '../../proto/rpc/backups/backup-keys.ts';
import type { BackupReply, BackupStep, RepositoryAction } from '../../proto/model/backups/backup-steps.ts';
import { backupConfigId, isRestorable, type BackupRun, type Repository } from '../../proto/model/backups/backups.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { View } from '../store/index.ts';
import { runStep, untilStored, whenConnected, type StepPorts } from '../store/jobs.ts';
import { currentNodes } from '../volumes/inventory/node-inventory.ts';
import { withDirectoryNode } from './directory-error.ts';

export type BackupPorts = StepPorts<BackupStep, BackupReply>;

interface Listing {
  /** The backup runs that the repository holds: those of this cluster, and those of other clusters that the store already lists. */
  readonly runs: readonly BackupRun[];
  /** How many other runs the repository holds besides `runs`. */
  readonly unlistedRuns: number;
}

const hourMs = 3_600_000;
/**
 * The time limit for each repository action, so that a server that accepts a connection and never answers does not block all later runs.
 */
const limitsMs: Readonly<Record<RepositoryAction['action'], number>> = {
  init: hourMs / 12,
  check: hourMs / 12,
  prepare: hourMs / 12,
  repair: 6 * hourMs,
  commit: hourMs / 2,
  list: hourMs,
  save: 72 * hourMs,
  forget: 24 * hourMs,
  verify: 72 * hourMs,
};
export const nodesAtOnce = 4;
const nodesTriedMax = 3;
/** The actions that must run on a manager. Workers cannot read or write manifests, and may be too old for `repair`. */
const managerActions = new Set<RepositoryAction['action']>(['commit', 'list', 'verify', 'repair']);

/** The nodes that are ready, with managers first. */
export function readyNodes(view: View): Node[] {
  const rank = (node: Node): number => (node.manager === undefined ? 1 : 0);
  return currentNodes(view)
    .filter(({ status }) => status.state === 'READY')
    .toSorted((a, b) => rank(a) - rank(b) || a.description.hostname.localeCompare(b.description.hostname));
}

export class RepositoryClient {
  readonly #ports: BackupPorts;
  readonly #repository: Repository;
  readonly #repositoryId: string;
  readonly #signal: AbortSignal;
  /** The ID of the last node on which an action succeeded. `onAny` tries it first. */
  #preferredId = '';

  constructor(ports: BackupPorts, repository: Repository, repositoryId: string, signal: AbortSignal) {
    this.#ports = ports;
    this.#repository = repository;
    this.#repositoryId = repositoryId;
    this.#signal = signal;
  }

  get clusterId(): string {
    return this.#ports.store.view().cluster()?.id ?? '';
  }

  on(nodeId: string, action: RepositoryAction): Promise<BackupReply> {
    return whenConnected(() => this.#send(nodeId, action), this.#ports.clock, this.#signal);
  }

  /**
   * Runs an action on any suitable node, and tries the next node after a failure, so the action must be safe to repeat. If all attempts
   * fail, throws the first error.
   */
  async onAny(action: RepositoryAction): Promise<BackupReply> {
    const view = this.#ports.store.view();
    const isAble = (node: Node | undefined): boolean =>
      !managerActions.has(action.action) || node?.manager !== undefined;
    const server = this.#repository.target.directory?.nodeId;
    const ready = readyNodes(view)
      .filter(isAble)
      .map(({ id }) => id);
    const ids =
      server && isAble(view.get('NODE', server))
        ? [server]
        : [...new Set([...ready.filter((id) => id === this.#preferredId), ...ready])];
    const errors: unknown[] = [];
    for (const id of ids.slice(0, nodesTriedMax)) {
      try {
        const reply = await this.on(id, action);
        this.#preferredId = id;
        return reply;
      } catch (error) {
        this.#signal.throwIfAborted();
        errors.push(error);
      }
    }
    throw errors[0] ?? new AppError('unavailable', 'no manager is ready');
  }

  async list(): Promise<Listing> {
    const known = this.#ports.store.view().list('BACKUP_RUN').filter(isRestorable);
    const knownManifestIds = known.map(({ manifestId }) => manifestId);
    const { manifestIds = [], runs = [] } = await this.onAny({ action: 'list', knownManifestIds });
    const listed = [...runs, ...known.filter(({ manifestId }) => manifestIds.includes(manifestId))];
    return { runs: listed, unlistedRuns: manifestIds.length - listed.length };
  }

  /** Updates the run records in the store to match the runs in the repository. */
  async sync(listing?: Listing): Promise<void> {
    const { store } = this.#ports;
    const { runs, unlistedRuns } = listing ?? (await this.list());
    if (store.view().get('BACKUP_CONFIG', backupConfigId)?.unlistedRuns !== unlistedRuns)
      await store.update((tx) => tx.patch('BACKUP_CONFIG', backupConfigId, { unlistedRuns }));
    const present = new Map(runs.map((run) => [run.id, run]));
    const stored = store
      .view()
      .list('BACKUP_RUN')
      .filter(({ id }) => !present.has(id));
    await store.updateMany(stored.filter(isRestorable), (tx, { id }) => void tx.remove('BACKUP_RUN', id));
    for (const run of present.values()) {
      if (store.view().get('BACKUP_RUN', run.id)?.manifestId !== run.manifestId)
        await store.update((tx) => tx.put('BACKUP_RUN', run));
    }
  }

  async #send(nodeId: string, action: RepositoryAction): Promise<BackupReply> {
    const { store, clock } = this.#ports;
    const { nodeId: serverId = '', path = '' } = this.#repository.target.directory ?? {};
    const isLinked = serverId !== '' && serverId !== nodeId;
    const node = store.view().get('NODE', nodeId);
    const repository = keysFor(node, this.#repository);
    const access = { repository, repositoryId: this.#repositoryId, clusterId: this.clusterId };
    const call = { nodeId, step: { ...action, ...access, isLinked } };
    const problemOf = (): string => this.#problemOf(nodeId) || (isLinked ? this.#problemOf(serverId) : '');
    this.#signal.throwIfAborted();
    if (problemOf() !== '') throw new AppError('failedPrecondition', problemOf());
    const stop = new AbortController();
    untilStored(() => problemOf() !== '', { store, clock, signal: stop.signal }).then(
      (isLost) => isLost && stop.abort(new AppError('failedPrecondition', problemOf())),
      () => undefined,
    );
    const server = isLinked ? { nodeId: serverId, step: { action: 'serve', path } as const } : undefined;
    const signal = AbortSignal.any([this.#signal, stop.signal]);
    return runStep(this.#ports, [call, server], limitsMs[action.action], signal)
      .catch((error: unknown) => {
        const isOpening = action.action === 'prepare' && !signal.aborted;
        throw isLinked ? withDirectoryNode(error, store.view(), serverId, isOpening) : error;
      })
      .finally(() => stop.abort());
  }

  #problemOf(nodeId: string): string {
    const node = this.#ports.store.view().get('NODE', nodeId);
    const role = nodeId === this.#repository.target.directory?.nodeId ? ', which has the backup directory,' : '';
    if (node === undefined)
      return `node ${nodeId}${role} was removed${role && '; add its host again, or configure another repository'}`;
    return node.status.state === 'DOWN' ? `node ${node.description.hostname}${role} is down` : '';
  }
}
