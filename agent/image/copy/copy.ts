import { chmodSync, lchownSync, realpathSync } from 'node:fs';
import { AppError } from '../../../proto/rpc/error.ts';
import { hostOwner, TimeSlice, type Owner } from '../../host/index.ts';
import type { IdMap } from '../../host/index.ts';
import { fsPath, toByteString } from '../tar/entry.ts';
import type { ByteString } from '../tar/entry.ts';
import { DirectoryCache } from '../tree/directory-cache.ts';
import { describeFile, readContent } from '../tree/pack.ts';
import { baseName, joinPath } from '../tree/paths.ts';
import { TreeWriter } from '../tree/writer.ts';
import type { TreeLimits } from '../tree/writer.ts';
import { chunkBytes } from '../work/compression.ts';
import type { JobContext } from '../work/layer.ts';
import { isOctalMode, parseModeChange } from './mode.ts';
import type { ModeChange } from './mode.ts';
import { checkWildcardDirectories, selectParents, selectSources } from './select.ts';
import type { SelectedFile, SelectedSource, Selection } from './select.ts';
import { findArchive, unpackFile } from './unpack.ts';

const rootOwner: Owner = { uid: 0, gid: 0 };

export interface CopyJob extends Selection {
  /** The host path of the container's root file system. */
  readonly target: string;
  /** The normalized destination path, relative to `target`. Empty for the root directory. */
  readonly to: string;
  /** Whether the destination has a trailing slash. */
  readonly toDirectory: boolean;
  /** The owner of everything that is created; the sources' owners if absent. */
  readonly owner?: Owner;
  /** Whether the entries of an unpacked archive keep their owners in spite of `owner`. */
  readonly keepsArchiveOwners?: boolean;
  /** The `--chmod` value, which applies to everything that is copied. See `parseModeChange`. */
  readonly mode?: string;
  /** Whether to unpack archives among the sources, as ADD does. */
  readonly unpack: boolean;
  /** Path for a temporary file. */
  readonly scratch: string;
  readonly parents: boolean;
  /** The ID mapping of the container's user namespace, if it has one. */
  readonly idMap?: IdMap | undefined;
  readonly limits: TreeLimits;
}

/** Executes a COPY or ADD of local files. */
export async function copyFiles(job: CopyJob, context: JobContext): Promise<void> {
  if (!job.parents) checkWildcardDirectories(job);
  const sources = selectSources(job);
  const directories = new DirectoryCache(toByteString(job.target), true);
  const to = toByteString(job.to);
  let isDirectory = directories.isDirectory(to);
  const copier = new Copier(job, context);
  try {
    // Copy the sources one at a time, as BuildKit does, because an earlier source can turn the destination into a directory.
    for (const source of sources) {
      for (const parent of selectParents(job, source)) {
        const target = joinPath(to, parent.path);
        if (!directories.isDirectory(target)) copier.copyFile(parent, target);
      }
      const destination = destinationOf(job, source, to, job.toDirectory || isDirectory);
      const madeDirectory = await copier.copy(source, destination, isDirectory);
      isDirectory ||= madeDirectory;
    }
    copier.finish();
  } finally {
    copier.close();
  }
}

/**
 * The path to copy a source to. A directory's content goes to the destination itself. A file goes inside the destination if that is a
 * directory.
 */
function destinationOf(job: CopyJob, source: SelectedSource, to: ByteString, intoDirectory: boolean): ByteString {
  if (job.parents) return joinPath(to, source.kept);
  return source.isDirectory || !intoDirectory ? to : joinPath(to, baseName(source.name));
}

class Copier {
  readonly #job: CopyJob;
  readonly #context: JobContext;
  readonly #writer: TreeWriter;
  readonly #buffer = Buffer.allocUnsafe(chunkBytes);
  readonly #links = new Map<string, ByteString>();
  readonly #changeMode: ModeChange | undefined;
  /**
   * The mode of the directories that are created on the way to the destination. As in BuildKit, an octal `--chmod` also applies to them.
   */
  readonly #directoryMode: number;
  /** The directories that were created to unpack archives, with their owners. `--chmod` does not apply to them. */
  readonly #archiveDirectories = new Map<ByteString, Owner>();
  readonly #slice = new TimeSlice();

  constructor(job: CopyJob, context: JobContext) {
    this.#job = job;
    this.#context = context;
    this.#writer = new TreeWriter(toByteString(job.target), job.limits, false, job.idMap);
    this.#changeMode = job.mode === undefined ? undefined : modeChangeOf(job.mode);
    this.#directoryMode =
      job.mode !== undefined && isOctalMode(job.mode) ? Number.parseInt(job.mode, 8) & 0o777 : 0o755;
  }

  /** Copies or unpacks one source. Returns true if it was a directory or an archive. */
  async copy(source: SelectedSource, destination: ByteString, destinationExists: boolean): Promise<boolean> {
    const [first] = source.files;
    const mayUnpack = this.#job.unpack && first?.stat.isFile() === true;
    const archive = mayUnpack ? await findArchive(first.hostPath, this.#job.scratch) : undefined;
    if (archive !== undefined) {
      await this.#unpack(archive);
      return true;
    }
    for (const file of source.files) {
      const isDestination = file.path === '' && source.isDirectory && !this.#job.parents;
      if (!isDestination) this.copyFile(file, file.path === '' ? destination : joinPath(destination, file.path));
      else if (!destinationExists) this.#createDestination(file, destination);
      await this.#slice.yieldIfOver(this.#context.signal);
    }
    return source.isDirectory;
  }

  /** As in BuildKit, a new destination belongs to the job's owner, and a directory that the archive only implies belongs to root. */
  async #unpack(archive: ByteString): Promise<void> {
    const { to, owner, keepsArchiveOwners } = this.#job;
    const earlier = new Set(this.#writer.implied);
    const assignNew = (assigned: Owner): void => {
      for (const directory of this.#writer.implied) {
        if (!earlier.has(directory)) this.#archiveDirectories.set(directory, assigned);
        earlier.add(directory);
      }
    };
    this.#writer.ensureDirectory(toByteString(to));
    assignNew(owner ?? rootOwner);
    await unpackFile(archive, toByteString(to), this.#writer, keepsArchiveOwners === true ? undefined : owner);
    assignNew(rootOwner);
  }

  /**
   * Creates the destination of a directory copy. Only the content is copied, so the destination gets neither the source directory's owner
   * nor its mode.
   */
  #createDestination({ hostPath, stat }: SelectedFile, target: ByteString): void {
    const found = describeFile(target, hostPath, stat);
    if (found !== undefined)
      this.#writer.entry({ ...found, uid: 0, gid: 0, ...this.#job.owner, mode: this.#directoryMode });
  }

  copyFile({ hostPath, stat }: SelectedFile, target: ByteString): void {
    const found = describeFile(target, hostPath, stat);
    if (found === undefined) return;
    const isLink = found.type === 'symlink';
    const mode = isLink ? found.mode : (this.#changeMode?.(found.mode, found.type === 'directory') ?? found.mode);
    const entry = { ...found, ...this.#job.owner, mode };
    const key = `${stat.dev}:${stat.ino}`;
    const linked = stat.nlink > 1 && !stat.isDirectory() ? this.#links.get(key) : undefined;
    if (stat.nlink > 1) this.#links.set(key, target);
    if (linked !== undefined && linked !== target) {
      this.#writer.entry({ ...entry, type: 'hardlink', linkPath: linked, size: 0 });
      return;
    }
    this.#writer.entry(entry);
    if (entry.type !== 'file') return;
    let position = 0;
    for (const chunk of readContent({ file: hostPath, size: entry.size }, this.#buffer)) {
      this.#writer.data(chunk, position);
      position += chunk.length;
    }
    this.#writer.end();
  }

  finish(): void {
    this.#writer.finish();
    const { owner = rootOwner, idMap, target } = this.#job;
    const root = realpathSync.native(target, 'latin1');
    for (const directory of this.#writer.implied) {
      const path = `${root}/${directory}`;
      // Skip the directory if a later source has replaced it, or one of its parents, with a symlink.
      if (directory === '' || !isRealDirectory(path)) continue;
      const { uid, gid } = hostOwner(this.#archiveDirectories.get(directory) ?? owner, idMap);
      lchownSync(fsPath(path), uid, gid);
      if (!this.#archiveDirectories.has(directory)) chmodSync(fsPath(path), this.#directoryMode);
    }
  }

  close(): void {
    this.#writer.abort();
  }
}

function isRealDirectory(path: ByteString): boolean {
  try {
    return realpathSync.native(fsPath(`${path}/.`), 'latin1') === path;
  } catch {
    return false;
  }
}

function modeChangeOf(mode: string): ModeChange {
  const change = parseModeChange(mode);
  if (change !== undefined) return change;
  throw new AppError(
    'invalid',
    `invalid chmod parameter: '${mode}'. it should be octal string and between 0 and 07777, or as u+x`,
  );
}
