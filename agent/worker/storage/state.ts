import { existsSync, readFileSync } from 'node:fs';
import * as z from 'zod';
import { SerialQueue, type Log } from '../../../proto/base/index.ts';
import { writeFileAtomic } from '../../host/index.ts';

const trackedPath = z.object({
  /** The mount point of the file system that held the path when a task last used it. */
  mountPoint: z.string(),
  /** Whether the path counts as data even if it is a file, because a project declared it so or a container has written to it. */
  isProjectData: z.boolean(),
});

const copyRecord = z.object({
  mark: z.object({ sinceMs: z.number(), slot: z.number().exactOptional(), isStale: z.boolean() }).optional(),
  database: z.enum(['DATABASE_EMBEDDED', 'DATABASE_SERVER']).optional(),
  /** Set if a move, a promotion or a restore has put the copy here, so that the leader expects it in the inventory. */
  wasReceived: z.boolean().optional(),
  /** Set from `stack import` until a container first uses the copy. */
  isImported: z.boolean().optional(),
  /** Set if the copy had content when its last container stopped. */
  wasFilled: z.boolean().optional(),
  /** Set for an anonymous volume that is not kept when its service is removed. */
  isDisposable: z.boolean().optional(),
  /** When the last container that used the copy stopped. */
  usedAtMs: z.number().optional(),
  /** The mount point of the file system that has the directory which this volume binds. */
  mountPoint: z.string().optional(),
  anonymous: z.object({ service: z.string(), slot: z.number(), target: z.string() }).optional(),
  /** See `SlotMount.unmountedByImage`. */
  unmountedByImage: z.string().optional(),
});

const setAsidePath = z.object({ keptFrom: z.string(), mountPoint: z.string() });

const schema = z.object({
  version: z.literal(1),
  nodeIds: z.array(z.string()),
  paths: z.array(z.tuple([z.string(), trackedPath])),
  removed: z.array(z.string()),
  anonymous: z.array(z.tuple([z.string(), z.record(z.string(), z.string())])),
  copies: z.array(z.tuple([z.string(), copyRecord])).optional(),
  setAside: z.array(z.tuple([z.string(), setAsidePath])).optional(),
});

export type CopyRecord = z.infer<typeof copyRecord>;
export type TrackedPath = z.infer<typeof trackedPath>;

/** What the host remembers about its data. It is kept when the host leaves a cluster, so that it can rejoin. */
export class StorageState {
  /** Every id that this host has had as a node. */
  readonly nodeIds: Set<string>;
  /** Host paths that tasks have mounted writable. */
  readonly paths: Map<string, TrackedPath>;
  /** Volumes and directories that a user deleted, oldest first. */
  readonly removed: Set<string>;
  /** `<service id>.<slot>` -> mount target -> volume name. */
  readonly anonymous: Map<string, Record<string, string>>;
  /** The record of each copy on this node, by volume name or host path. */
  readonly copies: Map<string, CopyRecord>;
  /** The directories that were set aside, each with the volume or path that it came from, and the mount point of its file system. */
  readonly setAside: Map<string, z.infer<typeof setAsidePath>>;
  readonly #file: string;
  readonly #writes = new SerialQueue();
  #saved = '';

  constructor(file: string, log: Log) {
    const stored = read(file, log);
    this.#file = file;
    this.nodeIds = new Set(stored?.nodeIds);
    this.paths = new Map(stored?.paths);
    this.removed = new Set(stored?.removed);
    this.anonymous = new Map(stored?.anonymous);
    this.copies = new Map(stored?.copies);
    this.setAside = new Map(stored?.setAside);
  }

  /** Resolves once the current state is on disk. Concurrent calls share writes. */
  save(): Promise<void> {
    return this.#writes.run(() => this.#write());
  }

  async #write(): Promise<void> {
    const text = JSON.stringify({
      version: 1,
      nodeIds: [...this.nodeIds],
      paths: [...this.paths],
      removed: [...this.removed],
      anonymous: [...this.anonymous],
      copies: [...this.copies],
      setAside: [...this.setAside],
    } satisfies z.infer<typeof schema>);
    if (text === this.#saved) return;
    await writeFileAtomic(this.#file, text);
    this.#saved = text;
  }
}

function read(file: string, log: Log): z.infer<typeof schema> | undefined {
  try {
    return existsSync(file) ? schema.parse(JSON.parse(readFileSync(file, 'utf8'))) : undefined;
  } catch (error) {
    log.warn({ err: error, file }, 'cannot read the storage state; rebuilding it from the containers');
    return undefined;
  }
}
