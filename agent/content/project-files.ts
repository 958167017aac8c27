import { existsSync, lstatSync, opendirSync, realpathSync, statSync } from 'node:fs';
import { chmod, chown, mkdir, readFile, rename, rm } from 'node:fs/promises';
import { basename, dirname, join, normalize, relative } from 'node:path';
import type { Clock, Log } from '../../proto/base/index.ts';
import { KeyedLock } from '../../proto/base/keyed-lock.ts';
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import type { ProjectSource } from '../../proto/gen/tallship/v1/ProjectSource.ts';
import {
  blobsOf,
  isBlank,
  isPlaceholder,
  isWithin,
  managedPathOf,
  type FileChange,
  type SyncPreview,
  type TreeEntry,
  type TreeManifest,
} from '../../proto/model/images/content.ts';
import { isWritableProjectFile } from '../../proto/model/data/data-mounts.ts';
import { isEqual } from '../../proto/model/index.ts';
import type { SyncRecords } from '../../proto/model/data/volume-move.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { digestOf, writeFileAtomic } from '../host/index.ts';
import type { Container, Runtime } from '../runtime/index.ts';
import { databasesIn } from './databases.ts';
import { flush, isDatabaseFile } from './disk.ts';
import { fileNameOf, requireTree } from './manifest.ts';
import { compareTrees, mergeTree, type MergeRequest, type TreeLocation } from './merge.ts';
import type { ContentStore } from './store.ts';
import { contentOf, isExact, isSeedOnly, mergeBase, stateFor, type SyncState } from './sync-state.ts';
import { UnchangedPaths } from './unchanged-paths.ts';

export interface ProjectFilesOptions {
  readonly stateDirectory: string;
  readonly store: ContentStore;
  /** See `DataPaths.projectRootOf`. */
  readonly projectRootOf: (path: string) => string | undefined;
  /** The host GID of the containers' root group. Under user namespace remapping, this group needs access to the mount sources. */
  readonly containerGid?: number | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

export interface ResolveContext {
  readonly nodeId: string;
  /** Fetches the content with this digest into the local store. */
  readonly fetch: (digest: string) => Promise<void>;
}

export interface PreviewOptions extends Pick<TreeManifest, 'deletions' | 'leftovers' | 'databaseFiles'> {
  readonly root?: string;
}

type RecordKind = 'sync' | 'origins' | 'live' | 'used';

const noState: SyncState = { digest: '', base: [] };

/** Turns the project sources of mounts into paths on this node. */
export class ProjectFiles {
  /** The directory for writable copies of project files. The copies may hold data that containers wrote, so they are never deleted. */
  readonly projectsDirectory: string;
  readonly unchanged: UnchangedPaths;
  readonly #root: string;
  readonly #options: ProjectFilesOptions;
  readonly #lock = new KeyedLock();

  private constructor(options: ProjectFilesOptions) {
    this.#options = options;
    this.#root = join(options.stateDirectory, 'content');
    this.projectsDirectory = join(options.stateDirectory, 'projects');
    this.unchanged = new UnchangedPaths({
      exclusively: (path, work) => this.#lock.run(path, work),
      locationOf: (path) => this.#locate(path, path),
      stateOf: (path) =>
        this.#state(path).then((state) => (state === noState ? undefined : this.#withExactness(state))),
      clock: options.clock,
      log: options.log,
    });
  }

  static async open(options: ProjectFilesOptions): Promise<ProjectFiles> {
    const files = new ProjectFiles(options);
    await rm(join(files.#root, 'scratch'), { recursive: true, force: true });
    const own = ['', 'trees', 'scratch', 'sync', 'origins', 'live', 'used'].map((name) => join(files.#root, name));
    for (const path of [...own, files.projectsDirectory]) await files.#makePrivate(path);
    return files;
  }

  /** Records the digest of the snapshot that was last deployed from the project's original path on this node. */
  async recordOrigin(key: string, digest: string): Promise<void> {
    if ((await this.#read('origins', key)) !== digest) await writeFileAtomic(this.#recordPath('origins', key), digest);
    const { store } = this.#options;
    const path = await this.#read('live', key);
    if (path === undefined || !store.has(digest) || requireTree(store.manifest(digest)).leftovers?.length !== 0) return;
    // The path is a stale copy in which containers have left nothing. It differs from its base only by the edits that are now deployed, so a
    // failover may return to it.
    await this.#lock.run(path, () => this.#recordBase(path, { digest, seedOnly: false }));
    await this.unchanged.examine(path);
  }

  /**
   * Records when a task last used each writable host path. If the service's data later moves elsewhere, only the changes to this path after
   * that time count as the user's edits.
   */
  followTasks(runtime: Pick<Runtime, 'list' | 'subscribe'>): void {
    const record = ({ config, mounts, finishedAt }: Container): void => {
      if (!config.taskId || finishedAt === '') return;
      for (const { source } of mounts.filter(({ type, readOnly }) => type === 'bind' && !readOnly)) {
        const update = async (): Promise<void> => {
          if (finishedAt > ((await this.#read('used', source)) ?? ''))
            await writeFileAtomic(this.#recordPath('used', source), finishedAt);
        };
        this.#lock
          .run(source, update)
          .catch((err: unknown) =>
            this.#options.log.warn({ err, source }, 'cannot record that a task has used a path'),
          );
      }
    };
    for (const container of runtime.list()) record(container);
    runtime.subscribe(({ action, container }) => {
      if (action === 'die') record(container);
      if (action === 'start' || action === 'die')
        for (const { source } of container.mounts) this.unchanged.noteContainer(source, action);
    });
  }

  /**
   * Lists the paths in a snapshot of `path` that containers left behind: they differ from what was deployed, and have not changed since a
   * task last used `path`. Returns undefined if no task is known to have used it. The check uses ctime, because `mv` and `rsync` preserve
   * mtime.
   */
  async leftovers(path: string, wanted: readonly TreeEntry[], root = path): Promise<string[] | undefined> {
    const times = await Promise.all([path, root].map((one) => this.#lock.run(one, () => this.#read('used', one))));
    const usedAtMs = Math.max(...times.map((time) => (time === undefined ? 0 : Date.parse(time))));
    if (usedAtMs === 0) return undefined;
    const changedAtMs = (name: string): number =>
      Math.floor(lstatSync(join(path, name), { throwIfNoEntry: false })?.ctimeMs ?? Infinity);
    // Never list the root directory among the paths that containers left behind, because a mount needs it.
    const entries = wanted[0]?.type === 'directory' ? wanted.slice(1) : wanted;
    // Leave out owners and modes, which entrypoints change. Such a file is still the project's, and a node that lacks it needs it.
    const { base } = await this.#state(path);
    return compareTrees(base.map(contentOf), entries.map(contentOf)).flatMap(({ action, path: name }) =>
      action !== 'delete' && changedAtMs(name) <= usedAtMs ? name : [],
    );
  }

  /**
   * Exports the sync state of these paths. The state must move with the data, or the next deploy could not tell a container's changes from
   * the project's.
   */
  async exportRecords(paths: readonly string[], purpose: 'move' | 'backup' = 'move'): Promise<SyncRecords> {
    const records: Record<string, string> = {};
    // Clear `isLive` when the data moves to another node. The project directory stays behind with the original files, and the user's edits
    // there must still reach the moved copy.
    const changes = purpose === 'move' && { isLive: false };
    for (const path of paths) records[path] = JSON.stringify({ ...(await this.#state(path)), ...changes });
    return records;
  }

  async importRecords(records: SyncRecords): Promise<void> {
    for (const [path, text] of Object.entries(records)) {
      await this.#lock.run(path, () => writeFileAtomic(this.#recordPath('sync', path), text));
      this.unchanged.forget(path);
    }
  }

  /** Points the mount of a writable project file at the existing copy that the task was scheduled to use. See `TaskStorage.required`. */
  withWrittenCopy(mount: Mount, required: readonly string[] = []): Mount {
    const { project, source } = mount;
    if (project === undefined || !isWritableProjectFile(mount)) return mount;
    const dataRoot = [source, managedPathOf(this.projectsDirectory, project.key)].find((path) =>
      required.includes(path),
    );
    return dataRoot === undefined ? mount : { ...mount, project: { ...project, dataRoot } };
  }

  /** Delivers a mount's project files to this node, and returns the host path to bind-mount. */
  async resolve(mount: Mount, context: ResolveContext): Promise<string> {
    const path = await this.#deliver(mount, context);
    if (path === mount.project?.dataRoot || isWritableProjectFile(mount)) await this.unchanged.examine(path);
    return path;
  }

  async #deliver(mount: Mount, context: ResolveContext): Promise<string> {
    const { project, source } = mount;
    if (project === undefined || project.key === '') return source;
    if (project.digest === '') {
      if (project.seedOnly && project.dataRoot !== '' && (await this.#state(source)) === noState)
        await this.#save(source, { ...noState, isSeedOnly: true });
      if (mount.createHostPath || existsSync(source)) return source;
      throw new AppError(
        'notFound',
        `${source} does not exist on this node and was not sent with the stack; deploy the stack again`,
      );
    }
    const managed = managedPathOf(this.projectsDirectory, project.key);
    const isOrigin = project.nodeId === context.nodeId && project.dataRoot !== managed && existsSync(source);
    const isData = project.dataRoot !== '';
    // Mount the project's original path only if it is a data directory or still holds the files that were deployed with this task. After a
    // rollback, the path holds newer content than the task should see.
    if (isOrigin && (isData || (await this.#read('origins', project.key)) === project.digest)) {
      if (isData || !mount.readOnly) await this.#lock.run(source, () => this.#recordBase(source, project));
      const isNew =
        source === project.dataRoot && !project.seedOnly && (await this.#read('live', project.key)) !== source;
      if (isNew) await writeFileAtomic(this.#recordPath('live', project.key), source);
      return source;
    }
    if (!isData && mount.readOnly) return this.#unpack(project.digest, context);
    const path = !isData || project.dataRoot === managed ? managed : source;
    await this.#sync(path, project, context);
    return path;
  }

  /** Previews a merge into `path`, which lies in the data directory `root`, without changing any files. */
  async preview(path: string, wanted: readonly TreeEntry[], options: PreviewOptions = {}): Promise<SyncPreview> {
    const { root = path, deletions, leftovers, databaseFiles } = options;
    const nothing = { isEmpty: false, isModifiedFile: false, conflicts: [], changes: [] };
    if (isEmpty(path)) {
      const held = new Set(leftovers);
      const changes = wanted.map(({ path: name }): FileChange => ({
        path: name,
        action: held.has(name) ? 'stale' : 'add',
      }));
      return { ...nothing, isEmpty: true, isMissing: !existsSync(path), changes };
    }
    const state = stateFor(await this.#state(path), leftovers);
    if (isSeedOnly(state)) return { ...nothing, isSeedOnly: true };
    const headers = new Set(databaseFiles);
    const request = this.#mergeRequest(path, root, state, wanted, (entry) => headers.has(entry.path));
    const { base, changes } = await mergeTree({ ...request, deletions, leftovers });
    const conflicts = conflictsOf(changes);
    const removal = { ...this.#locate(path, root), base: state.base, wanted: [], deletions: [''] };
    const isModifiedFile = state.base[0]?.type === 'file' && conflictsOf((await mergeTree(removal)).changes).length > 0;
    // A snapshot that has the files which the last one lacked changes nothing here, but lets another node be filled with the same.
    const becomesExact = state.isExact === false && isExact(base, { entries: wanted, leftovers });
    const isEquivalent = conflicts.length === 0 && state.isLive !== true && isEqual(base, state.base) && !becomesExact;
    const details = {
      ...(isEquivalent && { equivalentDigest: state.digest }),
      ...(state.wasWritten && { wasWritten: true }),
    };
    return { isEmpty: false, isModifiedFile, conflicts, changes, ...details };
  }

  /** Lists the differences between the stored snapshot `digest` and `wanted`. */
  compare(digest: string, wanted: readonly TreeEntry[]): FileChange[] {
    return compareTrees(requireTree(this.#options.store.manifest(digest)).entries, wanted);
  }

  /** Deletes the read-only copy of a snapshot. */
  async drop(digest: string): Promise<void> {
    await this.#withTree(digest, async (tree, scratch) => {
      if (existsSync(tree)) await rename(tree, scratch);
    });
  }

  async #unpack(digest: string, { fetch }: ResolveContext): Promise<string> {
    const { store } = this.#options;
    await fetch(digest);
    return this.#withTree(digest, async (tree, scratch) => {
      if (existsSync(tree)) return tree;
      const { entries: wanted } = requireTree(store.manifest(digest));
      await mergeTree({
        anchor: dirname(scratch),
        path: basename(scratch),
        base: [],
        wanted,
        write: { blobPath: (blob) => store.blobPath(blob), isScratch: true },
      });
      await flush(wanted.filter(({ type }) => type !== 'symlink').map(({ path }) => join(scratch, path)));
      await rename(scratch, tree);
      return tree;
    });
  }

  /**
   * Runs `work` under a lock, with a snapshot's final path and a scratch path. Trees are created and deleted at the scratch path, so a tree
   * at its final path is always complete.
   */
  #withTree<T>(digest: string, work: (tree: string, scratch: string) => Promise<T>): Promise<T> {
    const scratch = join(this.#root, 'scratch', fileNameOf(digest));
    return this.#lock.run(digest, async () => {
      try {
        return await work(join(this.#root, 'trees', fileNameOf(digest)), scratch);
      } finally {
        await rm(scratch, { recursive: true, force: true });
      }
    });
  }

  async #sync(path: string, { digest, dataRoot, seedOnly }: ProjectSource, { fetch }: ResolveContext): Promise<void> {
    const { store, log } = this.#options;
    const root = isWithin(path, dataRoot) ? dataRoot : path;
    await this.#lock.run(root, async () => {
      const state = await this.#state(path);
      const isSeeding = state.isSeeding === true || isEmpty(path);
      if (state.digest === digest) return;
      if ((seedOnly || isSeedOnly(state)) && !isSeeding)
        return state.isExact ? this.#save(path, { ...state, isExact: false }) : undefined;
      await fetch(digest);
      const location = this.#locate(path, root);
      if (!existsSync(location.anchor)) await this.#makePrivate(location.anchor);
      if (isSeeding) await this.#save(path, { ...noState, isSeeding });
      const { entries: wanted, deletions, leftovers } = requireTree(store.manifest(digest));
      const hasHeader = (entry: TreeEntry): boolean =>
        entry.type === 'file' && isDatabaseFile(store.blobPath(entry.digest));
      const { base, changes } = await mergeTree({
        ...(isSeeding
          ? { ...location, base: [], wanted }
          : this.#mergeRequest(path, root, stateFor(state, leftovers), wanted, hasHeader)),
        deletions,
        // When a single file is written for the first time, write it even if it is listed in `leftovers`, because the task would otherwise
        // have nothing to mount.
        leftovers: isSeeding && wanted[0]?.type === 'file' ? [] : leftovers,
        write: { blobPath: (blob) => store.blobPath(blob) },
      });
      const conflicts = conflictsOf(changes);
      const isForContainers = isSeeding && wanted[0]?.type === 'directory' && (seedOnly || isBlank(wanted));
      await this.#save(path, {
        digest: conflicts.length === 0 ? digest : '',
        base,
        isSeedOnly: isForContainers,
        isExact: isExact(base, { entries: wanted, leftovers }),
      });
      if (conflicts.length > 0) log.warn({ path, conflicts }, 'kept files that changed both here and in the project');
    });
  }

  /** Builds the merge request for a path that already has files, so that any database files there are left unchanged. */
  #mergeRequest(
    path: string,
    root: string,
    state: SyncState,
    wanted: readonly TreeEntry[],
    hasHeader: (entry: TreeEntry) => boolean,
  ): MergeRequest {
    const isDatabase = databasesIn(this.#locate(root, root), relative(root, path), wanted, hasHeader);
    return { ...this.#locate(path, root), base: mergeBase(state, wanted), wanted, isDatabase };
  }

  /**
   * Records the deployed snapshot as the merge base of a path that is mounted directly from the project. A later deploy from another
   * machine can then tell which files are unchanged.
   */
  async #recordBase(path: string, { digest, seedOnly }: Pick<ProjectSource, 'digest' | 'seedOnly'>): Promise<void> {
    const { store } = this.#options;
    const state = await this.#state(path);
    if (!store.has(digest) || state.digest === digest) return;
    const manifest = requireTree(store.manifest(digest));
    const base = manifest.entries;
    const live = { digest, base, isLive: true, isExact: isExact(base, manifest) };
    if (base[0]?.type !== 'file') return this.#save(path, { ...live, isSeedOnly: seedOnly });
    const inode = statSync(path).ino;
    const isChanged = !isEqual(blobsOf(manifest), blobsOf({ kind: 'tree', entries: state.base }));
    const wasWritten = state.wasWritten === true || (state.inode === inode && isChanged);
    await this.#save(path, { ...live, inode, wasWritten });
  }

  /**
   * Splits a path into a trusted directory (`anchor`) and the rest. Symlinks down to the outermost mount are trusted, because only the
   * administrator can have created them, but a container may have created those below it. A deployer chooses its own mounts, so its
   * links are trusted only down to the stack's directory.
   */
  #locate(path: string, root: string): TreeLocation {
    const { projectsDirectory } = this;
    if (isWithin(normalize(path), projectsDirectory))
      return { anchor: projectsDirectory, path: relative(projectsDirectory, path) };
    const top = this.#options.projectRootOf(path) ?? root;
    const real = existsSync(top) ? realpathSync(top) : top;
    return { anchor: dirname(real), path: join(basename(real), relative(top, path)) };
  }

  async #state(path: string): Promise<SyncState> {
    const text = existsSync(path) ? await this.#read('sync', path) : undefined;
    return text === undefined ? noState : (JSON.parse(text) as SyncState);
  }

  /** Completes a state that lacks `isExact`: that of an earlier release, or of a path for which nothing was sent. */
  #withExactness(state: SyncState): SyncState {
    const { store } = this.#options;
    if (state.isExact !== undefined) return state;
    const snapshot = store.has(state.digest) ? requireTree(store.manifest(state.digest)) : { entries: [] };
    return { ...state, isExact: isExact(state.base, snapshot) };
  }

  #save(path: string, state: SyncState): Promise<void> {
    return writeFileAtomic(this.#recordPath('sync', path), JSON.stringify(state));
  }

  async #read(kind: RecordKind, key: string): Promise<string | undefined> {
    const path = this.#recordPath(kind, key);
    return existsSync(path) ? readFile(path, 'utf8') : undefined;
  }

  #recordPath(kind: RecordKind, key: string): string {
    return join(this.#root, kind, fileNameOf(digestOf(key)));
  }

  async #makePrivate(path: string): Promise<void> {
    const { containerGid } = this.#options;
    await mkdir(path, { recursive: true });
    await chmod(path, containerGid === undefined ? 0o700 : 0o710);
    if (containerGid !== undefined) await chown(path, 0, containerGid);
  }
}

function conflictsOf(changes: readonly FileChange[]): string[] {
  return changes.filter(({ action }) => action === 'conflict').map(({ path }) => path);
}

/** Whether the path is missing, or is a directory that holds only placeholder files. */
function isEmpty(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats?.isDirectory() !== true) return stats === undefined;
  using directory = opendirSync(path);
  for (let entry = directory.readSync(); entry !== null; entry = directory.readSync())
    if (!isPlaceholder(entry.name)) return false;
  return true;
}
