import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path/posix';
import type { Mount } from '../../proto/gen/tallship/v1/Mount.ts';
import { volumeOptionsOf } from '../../proto/model/data/replication-options.ts';
import {
  isBlank,
  isWithin,
  managedPathOf,
  type FileChange,
  type SyncPreview,
  type TreeEntry,
} from '../../proto/model/images/content.ts';
import { isGlobal, unmetConstraints, type Node } from '../../proto/model/index.ts';
import { recordedLocations } from '../../proto/model/data/project-data.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Parsed } from '../values/parsed.ts';
import { hasSameContent, withDeployedAttributes, type Checkout } from './checkout.ts';
import type { ContentClient } from './client.ts';
import { deployedOf, nothingSent, recordedLocation, type Delivery, type History, type Location } from './history.ts';
import { fileLines } from './plan-lines.ts';
import { databasePaths, takeSnapshot, withManifest, type Snapshot } from './snapshot.ts';
import { looksLikeFile, shadowedPaths, type Source } from './sources.ts';

/** The deploy flags that concern project files. Paths are absolute or relative to the project directory. */
export interface FileFlags {
  readonly deleteFiles?: readonly string[];
  readonly relocate?: readonly string[];
  readonly forceRecreate?: boolean;
  /** The stack whose data a preview starts with. */
  readonly dataFrom?: string;
  readonly imported?: ImportedFiles | undefined;
}

/** Connects the planner to `stack import`, which fills the data directories from a Docker host. */
export interface ImportedFiles {
  /** Whether the Docker host has the source. */
  readonly has: (source: Source) => boolean;
  /** Whether the Docker host has files in the source that this machine lacks. */
  readonly hasMore: (source: Source) => boolean;
  /** Called for each path that the import must fill. Later deploys send the edits since the base, or nothing if it is undefined. */
  readonly onData: (
    path: string,
    source: Source,
    baseOf: (rereads: boolean) => readonly TreeEntry[] | undefined,
  ) => void;
  /** Called for each source that is sent from this machine, although the Docker host has it too. */
  readonly onContent: (source: Source, snapshot: Snapshot) => void;
}

export interface FilePlannerOptions {
  /** The project directory on this machine. */
  readonly directory: string;
  readonly checkout: Checkout;
  readonly sources: readonly Source[];
  readonly history: History;
  readonly flags: FileFlags;
  readonly nodes: readonly Node[];
  /** The ID of the node that has this very project directory, or empty if none has. See `ContentClient.originId`. */
  readonly originId: string;
  readonly projectsDirectory: string;
  readonly client: Pick<ContentClient, 'preview' | 'compare' | 'leftovers' | 'attributes'>;
  readonly warn: (message: string) => void;
}

export interface FilePlan {
  /** The snapshots to upload, by the key of their bind source. */
  readonly uploads: ReadonlyMap<string, Snapshot>;
  readonly lines: readonly string[];
}

type Previews = ReadonlyMap<string, SyncPreview>;

const conflictsShownMax = 10;

/**
 * Decides what is sent for each source, which is the relative host path of a bind mount such as `./html`, and where it is stored on the
 * nodes. deploy/docs/reference/project-files.md has the rules. The local files decide whether a source is read-only content or writable
 * data only if the cluster has no data for it yet.
 */
export class FilePlanner {
  readonly #options: FilePlannerOptions;
  readonly #snapshots = new Map<Source, Parsed<Snapshot>>();
  readonly #planned = new Map<Source, Delivery>();
  readonly #lines: string[] = [];

  constructor(options: FilePlannerOptions) {
    this.#options = options;
  }

  /** Plans the delivery of every bind source, and updates the mounts that use it in place. */
  async plan(): Promise<FilePlan> {
    const { sources, flags, directory } = this.#options;
    for (const name of flags.relocate ?? []) {
      if (!sources.some(({ path }) => isWithin(path, resolve(directory, name))))
        throw new AppError('invalid', `--relocate ${name}: no service mounts this path of the project`);
    }
    for (const name of flags.deleteFiles ?? []) {
      if (!sources.some(({ path }) => overlaps(path, resolve(directory, name))))
        throw new AppError('invalid', `--delete-files ${name}: no service mounts this path of the project`);
    }
    const uploads = new Map<string, Snapshot>();
    for (const source of sources) {
      await this.#markLeftovers(source);
      const delivery = await this.#decide(source);
      this.#planned.set(source, delivery);
      const { source: path, createHostPath, ...project } = delivery;
      for (const { mount } of source.uses)
        Object.assign(mount, { source: path, createHostPath, project: { key: source.key, ...project } });
      const snapshot = this.#snapshots.get(source);
      if (snapshot?.ok && snapshot.value.digest === project.digest) uploads.set(source.key, snapshot.value);
    }
    return { uploads, lines: this.#lines };
  }

  /**
   * Records in the snapshot which files containers have left in the project directory, so that only the user's later edits are sent. This
   * applies once the data has moved elsewhere, which makes the project directory both the user's checkout and a stale copy of that data.
   */
  async #markLeftovers(source: Source): Promise<void> {
    const { history, originId, client } = this.#options;
    const stale = history.stale?.find((copy) => copy.nodeId === originId && isWithin(source.path, copy.source));
    if (stale === undefined || !this.#isWritten(source)) return;
    const taken = await this.#asDeployed(source);
    if (!taken.ok) return;
    const leftovers = await client.leftovers(stale.source, taken.value);
    if (leftovers === undefined || (leftovers.length === 0 && source.type === 'file')) return;
    this.#snapshots.set(source, { ok: true, value: withManifest(taken.value, { ...taken.value.manifest, leftovers }) });
  }

  async #decide(source: Source): Promise<Delivery> {
    const { imported } = this.#options.flags;
    if (imported?.has(source)) return this.#imported(source, imported);
    if (this.#isNamed('relocate', source.path)) return this.#relocate(source);
    const data = this.#recordedData(source);
    return data === undefined ? this.#unrecorded(source) : this.#redeployData(source, data);
  }

  /** The Docker host supplies whatever containers can write, and whatever this machine lacks or cannot send. */
  async #imported(source: Source, imported: ImportedFiles): Promise<Delivery> {
    // Return the data that the cluster already has, which the import then refuses to overwrite.
    const recorded = this.#recordedData(source);
    if (recorded !== undefined) return recorded;
    const snapshot = this.#snapshot(source);
    const files = snapshot.ok && !isBlank(snapshot.value.manifest.entries) ? snapshot.value : undefined;
    if (files !== undefined && !this.#isWritten(source) && !imported.hasMore(source)) {
      imported.onContent(source, files);
      return this.#content(source, files);
    }
    const base = files === undefined || databasePaths(files).includes('') ? undefined : files.manifest.entries;
    const location = this.#dataLocation(source);
    imported.onData(location.source, source, (rereads) => {
      const now = base && rereads ? this.#take(source, source.path) : snapshot;
      return base && now.ok ? now.value.manifest.entries : undefined;
    });
    return { ...nothingSent, ...location, seedOnly: base === undefined };
  }

  async #unrecorded(source: Source): Promise<Delivery> {
    if (source.type === 'missing') return this.#missing(source);
    const snapshot = await this.#asDeployed(source);
    if (!snapshot.ok) return this.#unsent(source, snapshot.reason);
    if (!this.#startsAsData(source)) return this.#content(source, snapshot.value);
    const location = this.#dataLocation(source);
    const isEmpty = isBlank(snapshot.value.manifest.entries);
    if (location.nodeId === '' && !isEmpty) this.#report(source, '', additions(snapshot.value));
    return {
      ...nothingSent,
      ...location,
      digest: snapshot.value.digest,
      seedOnly: source.isWritable && (isEmpty || databasePaths(snapshot.value).includes('')),
      createHostPath: source.type === 'directory' && isEmpty,
    };
  }

  /** Returns how to mount the writable data that the cluster already has for a bind source, or undefined if it has none. */
  #recordedData(source: Source): Delivery | undefined {
    const { history } = this.#options;
    const { delivery, isWritable } = deployedOf(source, history);
    if (delivery !== undefined && delivery.dataRoot !== '') {
      // Ignore the recorded data if the bind source has become a file, and the data is only the directory that was created while that path
      // was missing.
      return source.type === 'file' && delivery.seedOnly && delivery.createHostPath ? undefined : delivery;
    }
    const isData = this.#startsAsData(source);
    // Do not look up a recorded data location in two cases: for a writable file, because the cluster itself finds the copies that
    // containers have written, and for files that were deployed read-only, because they have no such copies.
    if (!isData && (source.isWritable || (delivery !== undefined && !isWritable))) return undefined;
    const location = recordedLocation(source, history, isData || (source.type !== 'file' && !this.#isProject(source)));
    if (location === undefined) return undefined;
    const createHostPath = source.type !== 'file' && !looksLikeFile(source);
    return { ...nothingSent, source: location.source, dataRoot: location.dataRoot, createHostPath };
  }

  /** Handles `--relocate`: abandons the recorded data in favour of the directory that the user has moved it to, or of read-only content. */
  async #relocate(source: Source): Promise<Delivery> {
    const { history, originId, directory } = this.#options;
    const { delivery } = deployedOf(source, history);
    const recorded = recordedLocations(source.key, history.copies, true);
    const isData = this.#startsAsData(source);
    const all = [...(delivery?.dataRoot ? [delivery] : []), ...recorded];
    const old = all.filter((one) => !isData || one.source !== source.path);
    if (old.length === 0) return this.#recordedData(source) ?? this.#unrecorded(source);
    const refuse = (reason: string): never => {
      throw new AppError('failedPrecondition', `cannot relocate ${source.name}: ${reason}`);
    };
    for (const { source: path, dataRoot } of old) {
      const outer = resolve(source.path, relative(path, dataRoot));
      if (isWithin(path, dataRoot) && !this.#isNamed('relocate', outer))
        refuse(`it is part of the data in ${dataRoot}; relocate ./${relative(directory, outer)}`);
    }
    const snapshot = this.#snapshot(source);
    const isInner = old.some(({ source: path, dataRoot }) => path !== dataRoot);
    if (!isInner && (source.type === 'missing' || (snapshot.ok && isBlank(snapshot.value.manifest.entries))))
      refuse(`${source.path} is missing or empty; move the data there first`);
    if (originId === '' && (isData || !snapshot.ok)) refuse('deploy on the node that has the data at its new path');
    const replaces = [...new Set(old.map(({ dataRoot }) => dataRoot))];
    this.#lines.push(`  * files ${source.name}: relocate; ${replaces.join(', ')} is no longer used`);
    if (!isData && snapshot.ok) return { ...this.#ownContent(source, snapshot.value), replaces };
    const { seedOnly = false } = delivery ?? {};
    return { ...nothingSent, ...this.#dataLocation(source), seedOnly, replaces };
  }

  #ownContent(source: Source, { digest }: Snapshot): Delivery {
    return { ...nothingSent, ...this.#ownLocation(source), dataRoot: '', digest };
  }

  async #content(source: Source, snapshot: Snapshot): Promise<Delivery> {
    const { delivery: before, nodeIds } = deployedOf(source, this.#options.history);
    const fresh = this.#ownContent(source, snapshot);
    const isUnchanged = before?.digest === fresh.digest && before.dataRoot === '';
    const delivery =
      isUnchanged && (before.nodeId !== fresh.nodeId || this.#stillServes(source, before, snapshot)) ? before : fresh;
    if (source.isWritable) return this.#writableFile(source, snapshot, delivery);
    if (isUnchanged) return delivery;
    const [nodeId = ''] = nodeIds;
    const { client } = this.#options;
    // If the comparison fails, report the whole source as changed. The list is only for display, and the node may be down, be too old or
    // refuse this credential.
    const changes = before?.digest
      ? await client.compare(nodeId, before.digest, snapshot).catch(() => [{ path: '', action: 'change' } as const])
      : additions(snapshot);
    this.#report(source, '', changes);
    return fresh;
  }

  /**
   * Plans a single file that containers can write. Each node has its own copy, either at the mount's original host path or under the
   * agent's projects directory, so the mount's host path must never change between deploys.
   */
  async #writableFile(source: Source, snapshot: Snapshot, wanted: Delivery): Promise<Delivery> {
    const { history, originId } = this.#options;
    const { delivery: before, isWritable, nodeIds } = deployedOf(source, history);
    const managed = this.#managedPath(source);
    const copies = history.copies.filter((copy) => copy.source !== managed);
    const written = recordedLocation(source, { ...history, copies }, false);
    const path = (isWritable ? before?.source : undefined) ?? written?.source ?? wanted.source;
    const isLive = originId !== '' && path === source.path;
    const liveId = before?.nodeId ?? '';
    const previewAt = (at: string, ids: readonly string[]): Promise<Previews> => {
      const holders = history.copies.filter((copy) => copy.source === at).map(({ nodeId }) => nodeId);
      return this.#previews(source, { source: at, dataRoot: at }, snapshot, [...ids, ...holders]);
    };
    const live: Previews = isLive || path === managed ? new Map() : await previewAt(path, [liveId]);
    const others = await previewAt(
      managed,
      nodeIds.filter((id) => id !== liveId),
    );
    this.#reportPreviews(source, path, live);
    this.#reportPreviews(source, managed, others);
    if (before === undefined && written === undefined) this.#report(source, '', additions(snapshot));
    // If a container has written the file, keep it in place as data. `wasWritten` covers a file in the project directory itself: a deploy
    // from there counts the file as unmodified again, so that it stops tying the task to that node, even if a container made the change.
    const isWritten = [...live.values()].some((one) => one.isModifiedFile || one.wasWritten);
    if (before !== undefined && isWritten) return { ...before, source: path, dataRoot: path };
    if (path === wanted.source) return wanted;
    return before?.digest === wanted.digest && !isLive ? before : { ...wanted, source: path, nodeId: '' };
  }

  #missing(source: Source): Delivery {
    const { name, path, uses } = source;
    const users = [...new Set(uses.map(({ service }) => service.name))].join(', ');
    const wasSent = Boolean(deployedOf(source, this.#options.history).delivery?.digest);
    if (!wasSent && looksLikeFile(source) && this.#isSharedFile(source)) {
      this.#options.warn(`${name} does not exist; ${users} cannot start until a container creates it`);
      return { ...nothingSent, ...this.#dataLocation(source), seedOnly: true };
    }
    if (wasSent || looksLikeFile(source) || uses.some(({ mount }) => !mount.createHostPath)) {
      throw new AppError(
        'notFound',
        `bind source ${name} of ${users} does not exist: create ${path} as a file or directory, or remove the mount`,
      );
    }
    const { dataFrom } = this.#options.flags;
    const exception = dataFrom === undefined ? '' : `, unless it is cloned from stack ${dataFrom}`;
    this.#options.warn(`${name} does not exist; it is created as an empty directory for ${users}${exception}`);
    const location = this.#isWritten(source)
      ? this.#dataLocation(source)
      : { ...this.#ownLocation(source), dataRoot: '' };
    return { ...nothingSent, ...location, seedOnly: true, createHostPath: true };
  }

  #unsent(source: Source, reason: string): Delivery {
    const problem = `cannot send ${source.name}: ${reason}`;
    if (this.#options.originId === '') {
      throw new AppError(
        'invalid',
        `${problem}; put the files in an image or a volume, or deploy from the node that has them`,
      );
    }
    this.#options.warn(`${problem}; its services can run only on this node`);
    return { ...nothingSent, ...this.#dataLocation(source) };
  }

  /**
   * Plans a bind source for which the cluster already has writable data. The data stays where it is; only the digest may change, to send
   * local edits.
   */
  async #redeployData(source: Source, delivery: Delivery): Promise<Delivery> {
    const { originId, history, projectsDirectory, warn } = this.#options;
    if (source.type === 'missing') return delivery;
    const { dataRoot } = delivery;
    const location = { source: isWithin(delivery.source, dataRoot) ? delivery.source : dataRoot, dataRoot };
    const holders = history.copies.filter((copy) => overlaps(copy.source, dataRoot)).map(({ nodeId }) => nodeId);
    const nodeIds = [...new Set([...holders, ...deployedOf(source, history).nodeIds])];
    // If no node is known to hold the data, check the origin node, which has the project directory itself. Without tasks, the cluster may
    // have no record of a project directory that was moved away.
    if (nodeIds.length === 0 && originId !== '' && !isWithin(dataRoot, projectsDirectory)) nodeIds.push(originId);
    const isLive = originId !== '' && location.source === source.path;
    // Send nothing if the tasks stay on the node that has the project directory, and bind that directory itself. They already see the
    // user's edits, which cannot be told apart from the containers' writes.
    if (isLive && this.#staysOnOrigin(source, nodeIds) && !this.#mayFailOver(source))
      return { ...delivery, nodeId: originId };
    const taken = await this.#asDeployed(source);
    if (!taken.ok) {
      if (!delivery.seedOnly)
        warn(`cannot send edits of ${source.name}: ${taken.reason}; the deployed copy stays as it is`);
      return delivery;
    }
    const remote = nodeIds.filter((id) => !isLive || id !== originId);
    const { snapshot, previews } = await this.#previewMerge(source, location, taken.value, remote);
    const isEverywhere = (test: (preview: SyncPreview) => boolean): boolean =>
      previews.size === remote.length && [...previews.values()].every(test);
    const isEmpty = isBlank(snapshot.manifest.entries);
    const isMoved = !isEmpty && !isWithin(dataRoot, projectsDirectory) && previews.get(originId)?.isMissing === true;
    if (isMoved && location.source === dataRoot && (holders.length === 0 || holders.includes(originId))) {
      throw new AppError(
        'failedPrecondition',
        `the data of ${source.name} is no longer in ${dataRoot}; if you moved it to ${source.path}, deploy with --relocate ${source.name}`,
      );
    }
    const databases = databasePaths(snapshot);
    const isClosed =
      delivery.seedOnly || databases.includes('') || [...previews.values()].some((one) => one.isSeedOnly);
    // Do not send database files unless every agent reports per-file changes in its preview. An agent that does not is of an earlier
    // release, and would merge the files into an existing database.
    const isUnguarded = databases.length > 0 && !isEverywhere(({ changes }) => changes !== undefined);
    if (isClosed || isUnguarded || (delivery.digest === '' && isEmpty)) {
      if (isEmpty || snapshot.digest === delivery.digest || remote.length < nodeIds.length) return delivery;
      if (!isEverywhere((one) => one.isEmpty)) {
        const reason = databases.length > 0 ? 'database' : 'containers fill this path';
        this.#lines.push(
          `  * files ${source.name}`,
          `      held back (${reason}): all; ${location.source} stays as it is`,
        );
        return delivery;
      }
    }
    this.#reportPreviews(source, location.source, previews);
    const isEquivalent = remote.length > 0 && isEverywhere((one) => one.equivalentDigest === delivery.digest);
    if (snapshot.digest === delivery.digest || isEquivalent) return delivery;
    return { ...delivery, digest: snapshot.digest, seedOnly: databases.includes(''), nodeId: isLive ? originId : '' };
  }

  /**
   * Asks each node what merging the snapshot into its data would do, and adds the deletions that `--delete-files` selects to the snapshot.
   * They are stored as exact paths, so that a rollback to this snapshot deletes no other files.
   */
  async #previewMerge(
    source: Source,
    location: Location,
    taken: Snapshot,
    nodeIds: readonly string[],
  ): Promise<{ snapshot: Snapshot; previews: Previews }> {
    const previews = await this.#previews(source, location, taken, nodeIds);
    const sent = new Set(taken.manifest.entries.map(({ path }) => path));
    // Do not delete a file that exists locally but is left out of the snapshot, because it belongs to another mount.
    const isRemoved = (path: string): boolean => sent.has(path) || !existsSync(join(source.path, path));
    const deletions = [...previews.values()]
      .flatMap(({ changes = [] }) => changes.filter(({ action }) => action === 'keep').map(({ path }) => path))
      .filter((path) => this.#isNamed('deleteFiles', join(source.path, path)) && isRemoved(path));
    if (deletions.length === 0) return { snapshot: taken, previews };
    const snapshot = withManifest(taken, { ...taken.manifest, deletions: [...new Set(deletions)] });
    this.#snapshots.set(source, { ok: true, value: snapshot });
    return { snapshot, previews: await this.#previews(source, location, snapshot, nodeIds) };
  }

  #isNamed(flag: 'deleteFiles' | 'relocate', path: string): boolean {
    const { flags, directory } = this.#options;
    return (flags[flag] ?? []).some((name) => isWithin(path, resolve(directory, name)));
  }

  #staysOnOrigin({ uses }: Source, nodeIds: readonly string[]): boolean {
    const { nodes, originId } = this.#options;
    const origin = nodes.find(({ id }) => id === originId);
    if (origin === undefined || nodeIds.some((id) => id !== originId)) return false;
    return (
      nodes.length === 1 ||
      uses.every(
        ({
          service: {
            mode,
            replicas,
            task: { placement },
          },
        }) =>
          !isGlobal(mode) &&
          replicas <= (placement.maxReplicasPerNode || Infinity) &&
          unmetConstraints(origin, placement.constraints).length === 0,
      )
    );
  }

  /** Whether an automatic failover may fill the source on another node, which then needs the user's edits. */
  #mayFailOver(source: Source): boolean {
    const mounts = source.uses.flatMap(({ service }) => service.task.container.mounts);
    const failsOver = ({ type, source: name, volumeLabels }: Mount): boolean =>
      type === 'VOLUME' &&
      (volumeOptionsOf(volumeLabels).failover === 'auto' || this.#options.history.failingOver?.includes(name) === true);
    return mounts.some(failsOver) && !this.#holdsState(source);
  }

  #startsAsData(source: Source): boolean {
    if (source.type !== 'file' || !source.isWritable) return this.#isWritten(source);
    const { copies } = this.#options.history;
    const isInData = recordedLocations(source.key, copies, true).some(
      ({ rootKey }) => rootKey !== source.key && rootKey.includes('/'),
    );
    const isNew = deployedOf(source, this.#options.history).delivery === undefined;
    return (isInData && isNew) || this.#holdsState(source);
  }

  #isProject({ path }: Source): boolean {
    return isWithin(this.#options.directory, path);
  }

  /** Whether a container can write to the bind source, through any mount that overlaps it. */
  #isWritten(source: Source): boolean {
    if (source.isWritable || source.type === 'file') return source.isWritable || this.#isSharedFile(source);
    return this.#options.sources.some(
      ({ path, type, isWritable }) => isWritable && type !== 'file' && overlaps(path, source.path),
    );
  }

  /**
   * Whether a read-only file lies in a directory that containers write. A mount of the whole project does not count, because every
   * configuration file would then tie its service to one node. A database directory does not count either, because its initial files would
   * not be copied to a node on which this file arrived first.
   */
  #isSharedFile(file: Source): boolean {
    if (file.isWritable) return false;
    return this.#options.sources.some((outer) => {
      if (!outer.isWritable || !isWithin(file.path, outer.path) || this.#isProject(outer)) return false;
      if (file.type === 'missing') return true;
      const snapshot = this.#snapshot(outer);
      return !snapshot.ok || !databasePaths(snapshot.value).includes('');
    });
  }

  /** Whether the bind source is there for containers to fill, rather than for the user to edit. */
  #holdsState(source: Source): boolean {
    if (!source.isWritable) return false;
    if (source.type === 'missing' || deployedOf(source, this.#options.history).delivery?.seedOnly === true) return true;
    const snapshot = this.#snapshot(source);
    return !snapshot.ok || isBlank(snapshot.value.manifest.entries) || databasePaths(snapshot.value).length > 0;
  }

  /** The snapshot without the differences that only come from this checkout's owner and umask. */
  async #asDeployed(source: Source): Promise<Parsed<Snapshot>> {
    const { history, client, checkout, flags } = this.#options;
    const { delivery, nodeIds } = deployedOf(source, history);
    const taken = this.#snapshot(source);
    if (!taken.ok || !delivery?.digest || delivery.digest === taken.value.digest) return taken;
    const deployed = await client.attributes(nodeIds, delivery.digest);
    const inheritance = { checkout, deployed, isWritable: source.isWritable, isForced: flags.forceRecreate === true };
    const result = { ok: true, value: withDeployedAttributes(taken.value, inheritance) } as const;
    this.#snapshots.set(source, result);
    return result;
  }

  /**
   * Whether the deployed tasks, which mount another checkout of the project on this node, still see the same content as this snapshot. A
   * mounted file stays visible to them even after it is deleted.
   */
  #stillServes(source: Source, { source: path }: Delivery, { manifest }: Snapshot): boolean {
    if (path === source.path) return false;
    if (!existsSync(path)) return source.type === 'file';
    const other = this.#take(source, path);
    return other.ok && hasSameContent(other.value.manifest, manifest);
  }

  #snapshot(source: Source): Parsed<Snapshot> {
    const snapshot = this.#snapshots.get(source) ?? this.#take(source, source.path);
    this.#snapshots.set(source, snapshot);
    return snapshot;
  }

  #take(source: Source, root: string): Parsed<Snapshot> {
    const nestedState = this.#options.sources.filter(
      (other) => other !== source && isWithin(other.path, source.path) && this.#holdsState(other),
    );
    const omitted = nestedState.map(({ path }) => relative(source.path, path));
    // Leave `.git` out of a mount of the whole project. Git rewrites that directory even on `git status`, which would make every deploy an
    // update.
    if (this.#isProject(source)) omitted.push('.git');
    return takeSnapshot(root, { omitted, shadowed: shadowedPaths(source) });
  }

  #ownLocation(source: Source): Pick<Delivery, 'source' | 'nodeId'> {
    const { originId } = this.#options;
    return { source: originId === '' ? this.#managedPath(source) : source.path, nodeId: originId };
  }

  /**
   * Chooses where a bind source's writable data is stored on the nodes. If the source lies inside another data directory of the project,
   * its data stays inside that directory.
   */
  #dataLocation(source: Source): Location & Pick<Delivery, 'nodeId'> {
    for (const [outer, { source: path, nodeId, dataRoot }] of this.#planned) {
      if (dataRoot !== '' && isWithin(source.path, outer.path))
        return { source: join(path, relative(outer.path, source.path)), nodeId, dataRoot };
    }
    const own = this.#ownLocation(source);
    return { ...own, dataRoot: own.source };
  }

  #managedPath({ key }: Source): string {
    return managedPathOf(this.#options.projectsDirectory, key);
  }

  async #previews(
    source: Source,
    location: Location,
    snapshot: Snapshot,
    nodeIds: readonly string[],
  ): Promise<Previews> {
    const { client, warn } = this.#options;
    const previewOn = async (nodeId: string): Promise<[string, SyncPreview][]> => {
      try {
        return [[nodeId, await client.preview(nodeId, location, snapshot)]];
      } catch (error) {
        warn(
          `cannot compare ${source.name} with its copy on node ${this.#hostname(nodeId)}: ${toAppError(error).message}`,
        );
        return [];
      }
    };
    return new Map((await Promise.all([...new Set(nodeIds)].filter(Boolean).map(previewOn))).flat());
  }

  #report({ name }: Source, place: string, changes: readonly FileChange[]): void {
    this.#lines.push(...fileLines(name, place, changes));
  }

  #reportPreviews(source: Source, root: string, previews: Previews): void {
    const { name } = source;
    const { warn } = this.#options;
    for (const [nodeId, { conflicts, changes = [] }] of previews) {
      const node = `node ${this.#hostname(nodeId)}`;
      this.#report(source, ` on ${node}`, changes);
      for (const path of conflicts.slice(0, conflictsShownMax)) {
        warn(
          `conflict: ${join(name, path)} changed both here and on ${node}, or the node has another checkout; the node keeps its version, ${join(root, path)}; to use yours, copy it there`,
        );
      }
      if (conflicts.length > conflictsShownMax)
        warn(`${conflicts.length - conflictsShownMax} more conflicts in ${name} on ${node}`);
    }
  }

  #hostname(nodeId: string): string {
    return this.#options.nodes.find(({ id }) => id === nodeId)?.description.hostname ?? nodeId;
  }
}

function overlaps(a: string, b: string): boolean {
  return isWithin(a, b) || isWithin(b, a);
}

function additions({ manifest }: Snapshot): FileChange[] {
  return manifest.entries.map(({ path }) => ({ path, action: 'add' }));
}
