import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ReplicaState } from '../../../proto/model/data/replication-steps.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { fsyncPath, hasErrorCode, parseJsonIfValid, writeJsonWithSpare, type Subvolume } from '../../host/index.ts';
import type { Container, Runtime } from '../../runtime/index.ts';
import type { Pool, VolumeStore } from '../../volume/index.ts';

export interface ReplicaOptions {
  readonly stateDirectory: string;
  readonly volumes: VolumeStore;
  readonly runtime: Pick<Runtime, 'remove'> & { list(): readonly VolumeContainer[] };
  /** Whether the transfer of a checkpoint needs the snapshot at this path. */
  readonly isInUse?: (path: string) => boolean;
}

export interface VolumeContainer extends Pick<Container, 'id' | 'name' | 'status'> {
  readonly config: Pick<Container['config'], 'taskId'>;
  readonly mounts: readonly Pick<Container['mounts'][number], 'type' | 'name'>[];
}

export interface SnapshotRecord {
  readonly id: string;
  /**
   * The writable subvolume from which the snapshot was taken, or which was created from the snapshot, with its change ID at the time when
   * both had the same content.
   */
  readonly twin?: Pick<Subvolume, 'uuid' | 'changeId'>;
}

interface ReplicaRecord {
  readonly generation: number;
  /**
   * The snapshots, oldest first. A snapshot is listed once it is complete and on disk; anything else in the snapshot directory is
   * unfinished, and may be deleted.
   */
  readonly snapshots: readonly SnapshotRecord[];
  readonly activated?: { readonly generation: number; readonly uuid: string };
  /**
   * The volume whose removal deletes the snapshots. It is set from when the host leaves a cluster until a leader manages the snapshots
   * again.
   */
  readonly heldBy?: string | undefined;
}

function recordRootOf({ stateDirectory }: Pick<ReplicaOptions, 'stateDirectory'>): string {
  return join(stateDirectory, 'replicas');
}

export function replicaNames(options: Omit<ReplicaOptions, 'runtime'>): string[] {
  const { driver, pool } = options.volumes;
  const roots = [recordRootOf(options), ...(pool === undefined ? [] : [pool.snapshotRoot])];
  return [...new Set(roots.flatMap((root) => (driver.exists(root) ? driver.list(root) : [])))];
}

/** What this node has of one replicated volume: a record, snapshots, and perhaps the writable volume. */
export class Replica {
  readonly name: string;
  /** The directory of the writable volume. */
  readonly directory: string;
  readonly snapshotDirectory: string;
  readonly pool: Pool;
  readonly volumes: VolumeStore;
  readonly #options: ReplicaOptions;
  readonly #file: string;

  constructor(name: string, pool: Pool, options: ReplicaOptions) {
    this.name = name;
    this.pool = pool;
    this.volumes = options.volumes;
    this.directory = options.volumes.directoryOf(name);
    this.snapshotDirectory = join(pool.snapshotRoot, name);
    this.#options = options;
    this.#file = join(recordRootOf(options), name, 'replica.json');
  }

  /**
   * Reads the replica's record. It throws on a read error, because with an empty record every snapshot would look unfinished and be
   * deleted.
   */
  get record(): ReplicaRecord {
    let text: string | undefined;
    try {
      text = readFileSync(this.#file, 'utf8');
    } catch (error) {
      if (!hasErrorCode(error, 'ENOENT')) throw error;
    }
    return parseJsonIfValid<ReplicaRecord>(text) ?? { generation: 0, snapshots: [] };
  }

  /** The writable volume, if it is in the pool. */
  get subvolume(): Subvolume | undefined {
    return this.volumes.isPooled(this.name) ? this.pool.inspect(this.directory) : undefined;
  }

  get state(): ReplicaState {
    const { generation, snapshots } = this.record;
    const isPooled = this.subvolume !== undefined || this.volumes.isUnmounted(this.name);
    const outside = this.volumes.find(this.name) === undefined ? 'none' : 'plain';
    const basis = this.origins.at(-1);
    // Look for a standalone container only if the node has a plain volume of this name that did not come from replication, because only
    // such a volume can block a move. Regular replication rounds thus never list containers.
    const isOther = outside === 'plain' && basis === undefined;
    const standalone = isOther ? this.#runningUsers().find(({ config }) => !config.taskId) : undefined;
    return {
      ...(standalone && { containerName: standalone.name }),
      generation,
      volume: isPooled ? 'pooled' : outside,
      snapshots: snapshots.map(({ id }) => id).filter((id) => this.#exists(id)),
      basis,
    };
  }

  /**
   * The IDs of the snapshots that were taken of the writable volume, or from which it was created, oldest first. They may have been
   * deleted.
   */
  get origins(): string[] {
    const uuid = this.subvolume?.uuid;
    return this.record.snapshots.filter(({ twin }) => twin !== undefined && twin.uuid === uuid).map(({ id }) => id);
  }

  pathOf(id: string): string {
    if (!/^\w[\w-]{0,63}$/.test(id)) throw new AppError('invalid', `invalid snapshot id ${JSON.stringify(id)}`);
    return join(this.snapshotDirectory, id);
  }

  has(id: string): boolean {
    return this.record.snapshots.some((snapshot) => snapshot.id === id) && this.#exists(id);
  }

  requireSnapshot(id: string): string {
    if (!this.has(id)) throw this.refusal(`has no snapshot ${id} on this node`);
    return this.pathOf(id);
  }

  /**
   * The IDs of the snapshots with the same content as the writable volume. The comparison is as of the pool's last `sync`, unless the
   * `changeId` of a new snapshot is given.
   */
  twins(changeId = this.subvolume?.changeId): string[] {
    const uuid = this.subvolume?.uuid;
    return this.record.snapshots
      .filter(({ id, twin }) => twin && twin.uuid === uuid && twin.changeId === changeId && this.#exists(id))
      .map(({ id }) => id);
  }

  requireGeneration(generation: number): void {
    const known = this.record.generation;
    if (generation < known)
      throw this.refusal(`is at generation ${known} on this node; refusing generation ${generation}`);
  }

  requireUnused(): void {
    const [user] = this.#runningUsers();
    if (user !== undefined) throw this.refusal(`is in use by container ${user.name}; stop it first`);
  }

  /** Whether something other than a container, such as a backup, has the volume mounted. */
  get isBeingRead(): boolean {
    const containers = this.#users().map(({ id }) => id);
    return this.volumes.users(this.name).some((id) => !containers.includes(id));
  }

  runningContainers(): string[] {
    return this.#users().flatMap(({ id, status }) => (status === 'running' ? [id] : []));
  }

  /**
   * Removes the stopped task containers that use the volume. They would block its removal, and could later start on a different volume of
   * the same name.
   */
  async removeStoppedTasks(): Promise<void> {
    const stopped = this.#users().filter(
      ({ config, status }) => config.taskId && ['created', 'exited'].includes(status),
    );
    for (const { id } of stopped)
      await this.#options.runtime.remove(id).catch((error: unknown) => {
        // Ignore the error if the container is gone or being removed, because the worker may be removing it too.
        if (this.#users().some((user) => user.id === id && user.status !== 'removing')) throw error;
      });
  }

  async update(changes: Partial<ReplicaRecord>): Promise<void> {
    const { driver } = this.volumes;
    const directory = dirname(this.#file);
    const isNew = !driver.exists(directory);
    driver.create(directory, 0o700);
    await writeJsonWithSpare(this.#file, { ...this.record, ...changes });
    if (isNew) for (const path of [dirname(directory), this.#options.stateDirectory]) await fsyncPath(path);
  }

  add(snapshot: SnapshotRecord): Promise<void> {
    return this.update({ snapshots: [...this.record.snapshots.filter(({ id }) => id !== snapshot.id), snapshot] });
  }

  /**
   * Deletes unfinished snapshots, and the snapshots that are not in `keep`. One that is in use is left to a later sweep. It needs no free
   * space on the host.
   */
  async sweep(keep: readonly string[] = this.record.snapshots.map(({ id }) => id)): Promise<void> {
    const { driver } = this.volumes;
    if (!driver.exists(this.snapshotDirectory)) return;
    for (const id of driver.list(this.snapshotDirectory).filter((one) => !keep.includes(one))) {
      const path = join(this.snapshotDirectory, id);
      if (this.#options.isInUse?.(path) !== true) await this.pool.remove(path);
    }
  }

  /**
   * Prepares for a new snapshot. It first removes any record with the same ID, which would make the snapshot count as complete too early.
   */
  async prepare(id: string): Promise<void> {
    const { snapshots } = this.record;
    if (snapshots.some((one) => one.id === id))
      await this.update({ snapshots: snapshots.filter((one) => one.id !== id) });
    await this.sweep();
    await this.pool.makeDirectory(this.snapshotDirectory, 0o700);
  }

  async prune(keep: readonly string[]): Promise<void> {
    const { snapshots, heldBy } = this.record;
    const kept = snapshots.filter(({ id }) => keep.includes(id));
    await this.sweep(kept.map(({ id }) => id));
    if (kept.length < snapshots.length || heldBy !== undefined)
      await this.update({ snapshots: kept, heldBy: undefined });
  }

  async drop(): Promise<void> {
    const { driver } = this.volumes;
    const hadSnapshots = driver.exists(this.snapshotDirectory);
    await this.sweep([]);
    await driver.remove(this.snapshotDirectory, dirname(this.#file));
    // Sync the deletion, because the leader now forgets this node, and nothing would delete snapshots that a power failure brings back.
    if (hadSnapshots) await this.pool.sync();
  }

  refusal(reason: string): AppError {
    return new AppError('failedPrecondition', `volume ${this.name} ${reason}`);
  }

  #exists(id: string): boolean {
    return this.volumes.driver.exists(this.pathOf(id));
  }

  #runningUsers(): VolumeContainer[] {
    return this.#users().filter(({ status }) => ['running', 'paused', 'restarting'].includes(status));
  }

  #users(): VolumeContainer[] {
    const uses = ({ type, name }: VolumeContainer['mounts'][number]): boolean =>
      type === 'volume' && name === this.name;
    return this.#options.runtime.list().filter(({ mounts }) => mounts.some(uses));
  }
}
