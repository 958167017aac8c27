import { join, relative } from 'node:path/posix';
import { isWithin, managedPathOf, type SyncPreview } from '../../proto/model/content.ts';
import { isGlobal, unmetConstraints, type Node } from '../../proto/model/index.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Parsed } from '../values/parsed.ts';
import { previousOf, type Delivery, type History, type Previous } from './history.ts';
import { isBlank, isDatabase, takeSnapshot, type Snapshot } from './snapshot.ts';
import { looksLikeFile, shadowedPaths, type Source } from './sources.ts';

export interface FilePlannerOptions {
  /** The project directory on this machine. */
  readonly directory: string;
  readonly sources: readonly Source[];
  readonly history: History;
  readonly nodes: readonly Node[];
  /** See `ContentClient`. */
  readonly originId: string;
  readonly projectsDirectory: string;
  readonly preview: (nodeId: string, path: string, snapshot: Snapshot) => Promise<SyncPreview>;
  readonly warn: (message: string) => void;
}

type Location = Pick<Delivery, 'source' | 'nodeId' | 'dataRoot'>;

const conflictsShownMax = 10;

/** Decides what is sent for each relative bind source, and where it lives on the nodes. deploy/docs/project-files.md has the rules. */
export class FilePlanner {
  readonly #options: FilePlannerOptions;
  readonly #previous: ReadonlyMap<Source, Previous | undefined>;
  readonly #snapshots = new Map<Source, Parsed<Snapshot>>();
  readonly #planned = new Map<Source, Delivery>();

  constructor(options: FilePlannerOptions) {
    this.#options = options;
    this.#previous = new Map(options.sources.map((source) => [source, previousOf(source, options.history)]));
  }

  /** Completes the sources' mounts in place, and returns the snapshots to upload by key. */
  async plan(): Promise<Map<string, Snapshot>> {
    const uploads = new Map<string, Snapshot>();
    for (const source of this.#options.sources) {
      const delivery = await this.#decide(source);
      this.#planned.set(source, delivery);
      const { source: path, createHostPath, ...project } = delivery;
      for (const { mount } of source.uses)
        Object.assign(mount, { source: path, createHostPath, project: { key: source.key, ...project } });
      const snapshot = this.#snapshots.get(source);
      if (snapshot?.ok && snapshot.value.digest === project.digest) uploads.set(source.key, snapshot.value);
    }
    return uploads;
  }

  async #decide(source: Source): Promise<Delivery> {
    const data = this.#previousData(source);
    if (data !== undefined) return this.#redeployData(source, data);
    if (source.type === 'missing') return this.#missing(source);
    const snapshot = this.#snapshot(source);
    if (!snapshot.ok) return this.#unsent(source, snapshot.reason);
    const isData = source.type === 'file' && source.isWritable ? this.#holdsState(source) : this.#isWritten(source);
    return isData ? this.#seed(source, snapshot.value) : this.#content(source, snapshot.value);
  }

  async #content(source: Source, snapshot: Snapshot): Promise<Delivery> {
    const previous = this.#previous.get(source);
    const fresh = {
      ...this.#ownLocation(source),
      dataRoot: '',
      digest: snapshot.digest,
      seedOnly: false,
      createHostPath: false,
    };
    if (previous === undefined) return fresh;
    const before = previous.delivery;
    const delivery =
      before.digest === fresh.digest && before.dataRoot === '' && before.nodeId !== fresh.nodeId ? before : fresh;
    return source.isWritable ? this.#pinIfWritten(source, snapshot, previous, delivery) : delivery;
  }

  /** A file that a container has written to is data from now on. */
  async #pinIfWritten(
    source: Source,
    snapshot: Snapshot,
    { delivery: before, nodeIds }: Previous,
    delivery: Delivery,
  ): Promise<Delivery> {
    const findWriter = async (ids: readonly string[], path: string): Promise<string | undefined> => {
      const previews = await this.#previews(source, ids, path, snapshot);
      this.#reportConflicts(source, path, previews);
      return ids.find((id) => previews.get(id)?.isModifiedFile);
    };
    const liveElsewhere = nodeIds.filter((id) => id === before.nodeId && id !== this.#options.originId);
    if ((await findWriter(liveElsewhere, before.source)) !== undefined) return { ...before, dataRoot: before.source };
    const dataRoot = this.#managedPath(source);
    // The written copy may have been moved, or its node may be down. A new path would lose track of it.
    const { history, originId, warn } = this.#options;
    const written = history.copies.find((copy) => copy.source === before.source && copy.nodeId !== originId);
    if (written !== undefined && ![dataRoot, delivery.source].includes(written.source)) {
      warn(`${source.name} was written on node ${this.#hostname(written.nodeId)}; the local copy is not sent`);
      return { ...before, dataRoot: before.source };
    }
    const nodeId = await findWriter(nodeIds, dataRoot);
    return nodeId === undefined ? delivery : { ...delivery, dataRoot, nodeId };
  }

  #seed(source: Source, snapshot: Snapshot): Delivery {
    const createHostPath = source.type === 'directory' && isBlank(snapshot);
    return {
      ...this.#dataLocation(source),
      digest: snapshot.digest,
      seedOnly: this.#holdsState(source),
      createHostPath,
    };
  }

  #missing(source: Source): Delivery {
    const { name, path, uses } = source;
    const users = [...new Set(uses.map(({ service }) => service.name))].join(', ');
    const wasSent = (this.#previous.get(source)?.delivery.digest ?? '') !== '';
    if (!wasSent && looksLikeFile(source) && this.#isSharedFile(source)) {
      this.#options.warn(`${name} does not exist; ${users} cannot start until a container creates it`);
      return { ...this.#dataLocation(source), digest: '', seedOnly: true, createHostPath: false };
    }
    if (wasSent || looksLikeFile(source) || uses.some(({ mount }) => !mount.createHostPath)) {
      throw new AppError(
        'notFound',
        `bind source ${name} of ${users} does not exist: create ${path} as a file or directory, or remove the mount`,
      );
    }
    this.#options.warn(`${name} does not exist; it is created as an empty directory for ${users}`);
    const location = this.#isWritten(source)
      ? this.#dataLocation(source)
      : { ...this.#ownLocation(source), dataRoot: '' };
    return { ...location, digest: '', seedOnly: true, createHostPath: true };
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
    return { ...this.#dataLocation(source), digest: '', seedOnly: false, createHostPath: false };
  }

  /** Data stays where it is. Only the digest may change, and only to send local edits. */
  async #redeployData(source: Source, { delivery, nodeIds }: Previous): Promise<Delivery> {
    const { originId, warn } = this.#options;
    if (source.type === 'missing') return delivery;
    const path = delivery.dataRoot === this.#managedPath(source) ? delivery.dataRoot : delivery.source;
    const isLive = originId !== '' && path === source.path;
    // Edits and the containers' writes look alike in a live bind, and its tasks see both already.
    if (isLive && this.#staysOnOrigin(source, nodeIds)) return { ...delivery, nodeId: originId };
    if (this.#hasMoved(source, path, nodeIds)) {
      warn(`${source.name} is now ${source.path}; whatever containers wrote to ${path} stays there`);
      return { ...delivery, ...this.#dataLocation(source) };
    }
    const snapshot = this.#snapshot(source);
    if (!snapshot.ok) {
      if (!delivery.seedOnly)
        warn(`cannot send edits of ${source.name}: ${snapshot.reason}; the deployed copy stays as it is`);
      return delivery;
    }
    const remote = nodeIds.filter((id) => !isLive || id !== originId);
    const next = {
      ...delivery,
      digest: snapshot.value.digest,
      seedOnly: this.#isDatabase(snapshot.value),
      nodeId: isLive ? originId : '',
    };
    const isUnchanged = next.digest === delivery.digest;
    if (delivery.seedOnly || next.seedOnly || (delivery.digest === '' && isBlank(snapshot.value))) {
      const isWrittenHere = remote.length < nodeIds.length;
      if (isUnchanged || isWrittenHere || isBlank(snapshot.value)) return delivery;
      return (await this.#isEmptyOn(source, remote, path, snapshot.value)) ? next : delivery;
    }
    this.#reportConflicts(source, path, await this.#previews(source, remote, path, snapshot.value));
    return isUnchanged ? delivery : next;
  }

  async #isEmptyOn(source: Source, nodeIds: readonly string[], path: string, snapshot: Snapshot): Promise<boolean> {
    const previews = await this.#previews(source, nodeIds, path, snapshot);
    const nodeId = nodeIds.find((id) => previews.get(id)?.isEmpty !== true);
    if (nodeId === undefined) return true;
    this.#options.warn(
      `${source.name} holds data on node ${this.#hostname(nodeId)} (${path}); the local copy is not sent`,
    );
    return false;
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

  /** Whether the project, with its files, now has another path on the node that holds the data. */
  #hasMoved(source: Source, path: string, nodeIds: readonly string[]): boolean {
    if (
      path === source.path ||
      isWithin(path, this.#options.projectsDirectory) ||
      !this.#staysOnOrigin(source, nodeIds)
    )
      return false;
    const snapshot = this.#snapshot(source);
    return !snapshot.ok || !isBlank(snapshot.value);
  }

  #previousData(source: Source): Previous | undefined {
    const previous = this.#previous.get(source);
    if (previous === undefined || previous.delivery.dataRoot === '') return undefined;
    // A file has replaced the directory that was created while the source was missing.
    if (source.type === 'file' && previous.delivery.seedOnly && previous.delivery.createHostPath) return undefined;
    return previous.delivery.seedOnly || source.type === 'missing' || this.#isWritten(source) ? previous : undefined;
  }

  /** Whether a container can write to the source, through any mount that overlaps it. */
  #isWritten(source: Source): boolean {
    if (source.isWritable || source.type === 'file') return source.isWritable || this.#isSharedFile(source);
    return this.#options.sources.some(
      ({ path, type, isWritable }) =>
        isWritable && type !== 'file' && (isWithin(path, source.path) || isWithin(source.path, path)),
    );
  }

  /**
   * Whether a read-only file lies in a directory that containers write. A mount of the whole project does not count, as it
   * would pin every configuration file. Nor does a database, which would not be seeded if the file arrived first.
   */
  #isSharedFile(file: Source): boolean {
    const { sources, directory } = this.#options;
    if (file.isWritable) return false;
    return sources.some((outer) => {
      if (!outer.isWritable || !isWithin(file.path, outer.path) || isWithin(directory, outer.path)) return false;
      if (file.type === 'missing') return true;
      const snapshot = this.#snapshot(outer);
      return !snapshot.ok || !this.#isDatabase(snapshot.value);
    });
  }

  /** Whether the source is there for containers to fill, rather than for the user to edit. */
  #holdsState(source: Source): boolean {
    if (!source.isWritable) return false;
    if (source.type === 'missing' || this.#previousData(source)?.delivery.seedOnly === true) return true;
    const snapshot = this.#snapshot(source);
    if (!snapshot.ok) return true;
    return isBlank(snapshot.value) || this.#isDatabase(snapshot.value);
  }

  #isDatabase(snapshot: Snapshot): boolean {
    return isDatabase(snapshot) && !isWithin(this.#options.directory, snapshot.root);
  }

  #snapshot(source: Source): Parsed<Snapshot> {
    const known = this.#snapshots.get(source);
    if (known !== undefined) return known;
    const { sources, directory } = this.#options;
    const nestedState = sources.filter(
      (other) => other !== source && isWithin(other.path, source.path) && this.#holdsState(other),
    );
    const omitted = nestedState.map(({ path }) => relative(source.path, path));
    // Git rewrites its directory even on `git status`, which would make every deploy an update.
    if (isWithin(directory, source.path)) omitted.push('.git');
    const snapshot = takeSnapshot(source.path, { omitted, shadowed: shadowedPaths(source) });
    this.#snapshots.set(source, snapshot);
    return snapshot;
  }

  #ownLocation(source: Source): Omit<Location, 'dataRoot'> {
    const { originId } = this.#options;
    return { source: originId === '' ? this.#managedPath(source) : source.path, nodeId: originId };
  }

  /** A directory inside another data directory stays inside it. */
  #dataLocation(source: Source): Location {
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
    nodeIds: readonly string[],
    path: string,
    snapshot: Snapshot,
  ): Promise<Map<string, SyncPreview>> {
    const { preview, warn } = this.#options;
    const previewOn = async (nodeId: string): Promise<[string, SyncPreview][]> => {
      try {
        return [[nodeId, await preview(nodeId, path, snapshot)]];
      } catch (error) {
        warn(
          `cannot compare ${source.name} with its copy on node ${this.#hostname(nodeId)}: ${toAppError(error).message}`,
        );
        return [];
      }
    };
    return new Map((await Promise.all(nodeIds.map(previewOn))).flat());
  }

  #reportConflicts({ name }: Source, root: string, previews: ReadonlyMap<string, SyncPreview>): void {
    const { warn } = this.#options;
    for (const [nodeId, { conflicts }] of previews) {
      const node = `node ${this.#hostname(nodeId)}`;
      for (const path of conflicts.slice(0, conflictsShownMax)) {
        warn(
          `conflict: ${join(name, path)} changed both here and on ${node}; the node keeps its version, ${join(root, path)}`,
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
