import type { ByteStreams, Subvolume } from '../../host/index.ts';
import type { Room } from '../space.ts';

/**
 * The node's btrfs file system for replicated volumes. A volume's subvolume appears at a path in the store's directory, where it can be
 * renamed like any directory. Snapshots for replication are below `snapshotRoot`.
 */
export interface Pool {
  readonly snapshotRoot: string;
  readonly isMounted: boolean;
  /** Whether the pool has almost no space left and cannot grow. */
  readonly isFull: boolean;
  /** The pool's size and free space in bytes, with what it can still grow by. Undefined unless the pool is a file system of its own. */
  capacity?(): { readonly total: number; readonly free: number } | undefined;
  /** Mounts the pool if the node has one, and keeps trying if that fails. From then on, the pool evicts checkpoints for space. */
  open(room: Room): Promise<void>;
  /** Stops maintaining the pool. It stays mounted, because containers outlive the agent. */
  close(): Promise<void>;
  /** Calls the listener when `isFull` becomes true. Returns the function that unsubscribes. */
  onFull(listener: () => void): () => void;
  /** Why this node cannot have a pool, or cannot mount the one that it has. */
  obstacle(): Promise<string | undefined>;
  /** Creates the pool on first use, and grows it, at the cost of checkpoints if need be. Throws `exhausted` unless it then has room for `bytes` more. */
  reserve(bytes: number): Promise<void>;
  /** Resolves when all writes so far are on disk, and are reflected in each subvolume's `changeId`. */
  sync(): Promise<void>;

  /** Whether an entry of the store's directory links into the pool, even while the pool is not mounted. */
  holds(path: string): boolean;
  inspect(path: string): Subvolume | undefined;
  /** Creates a subvolume in the store's directory: an empty one, or a snapshot of `from`. */
  create(path: string, origin?: { readonly from: string; readonly isReadOnly: boolean }): Promise<void>;
  /** Creates a directory in the pool and its parents, unless it exists. Unlike the driver's call, it does not block the agent on a frozen pool. */
  makeDirectory(path: string, mode: number): Promise<void>;
  /** Takes a read-only snapshot, which is on disk when this resolves. */
  snapshot(from: string, path: string): Promise<void>;
  /** Deletes a volume's subvolume or a snapshot, if it exists. */
  remove(path: string): Promise<void>;
  /**
   * If the pool is short of space, or `isForced` is set, waits until that of deleted subvolumes is free. btrfs otherwise frees it up to 30
   * seconds later.
   */
  reclaim(signal: AbortSignal, options?: { readonly isForced: boolean }): Promise<void>;

  send(path: string, parent: string | undefined, streams: ByteStreams): Promise<void>;
  /** Receives a `btrfs send` stream into `directory`, under the sender's snapshot name. A failure may leave a partial snapshot. */
  receive(directory: string, streams: ByteStreams): Promise<void>;
}
