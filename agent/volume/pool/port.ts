import type { ByteStreams, Subvolume } from '../../host/index.ts';

/**
 * The node's btrfs file system for replicated volumes. A volume's subvolume appears at a path in the store's directory, where it can be
 * renamed like any directory. Snapshots for replication are below `snapshotRoot`.
 */
export interface Pool {
  readonly snapshotRoot: string;
  readonly isMounted: boolean;
  /** It has almost no space left, and cannot grow. */
  readonly isFull: boolean;
  /** Mounts the pool if the node has one, and keeps trying if that fails. */
  open(): Promise<void>;
  /** Leaves it mounted, because containers outlive the agent. */
  close(): Promise<void>;
  /** Calls the listener when `isFull` becomes true. Returns the function that unsubscribes. */
  onFull(listener: () => void): () => void;
  /** Why this node cannot have a pool, or cannot mount the one that it has. */
  obstacle(): Promise<string | undefined>;
  /** Creates the pool on first use, and grows it. Throws `exhausted` unless it then has room for `bytes` more. */
  reserve(bytes: number): Promise<void>;
  /** Resolves when all writes so far are on disk, and show in `changeId`. */
  sync(): Promise<void>;

  /** Whether an entry of the store's directory is in the pool, even while that is not mounted. */
  holds(path: string): boolean;
  inspect(path: string): Subvolume | undefined;
  /** Creates a subvolume in the store's directory: an empty one, or a snapshot of `from`. */
  create(path: string, origin?: { readonly from: string; readonly isReadOnly: boolean }): Promise<void>;
  /** Takes a read-only snapshot, which is on disk when this resolves. */
  snapshot(from: string, path: string): Promise<void>;
  /** Deletes a subvolume of either kind, if it exists. */
  remove(path: string): Promise<void>;

  send(path: string, parent: string | undefined, streams: ByteStreams): Promise<void>;
  /** Creates the sender's snapshot in `directory`, under the same name. A failure may leave a part of it. */
  receive(directory: string, streams: ByteStreams): Promise<void>;
}
