import { hash } from 'node:crypto';
import { chmodSync, chownSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { noUsage } from '../../../proto/base/free-space.ts';
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import { isWithin } from '../../../proto/model/images/content.ts';
import { emptyKeptName, parseEmptyKept } from '../../../proto/model/data/set-aside.ts';
import { isBindSource } from '../../../proto/model/index.ts';
import { loaderPrefix, readsLiveData } from '../../../proto/model/backups/restore.ts';
import type {
  CommandAction,
  ItemAction,
  ItemReference,
  RestoreReply,
  RestoreStep,
} from '../../../proto/model/backups/restore.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Content } from '../../content/index.ts';
import { fsyncPath, runOrThrow, writeFileAtomic, type ByteStreams } from '../../host/index.ts';
import type { Runtime } from '../../runtime/index.ts';
import { LeadsOutError, type StorageDriver } from '../../volume/index.ts';
import type { NodeStorage } from '../../worker/index.ts';
import type { CaptureParts } from '../capture.ts';
import { serveDirectory } from '../directory-server.ts';
import { dumpOf, type DumpRuntime } from '../dump.ts';
import { listRunsToRestore } from '../repository.ts';
import { withRestic, type Restic } from '../restic.ts';
import { exportRecords, readRecords, recordsName, type RecordFiles } from '../sync-records.ts';
import { copyOrigin, dropRestoreEntries, oldDataOf } from './local-copy.ts';
import { isFromKept, keyOf, refusal, withPlace, type JournalFile, type Place, type RestoreState } from './place.ts';
import {
  extract,
  lastLogLines,
  loadDump,
  readContent,
  readState,
  savedDump,
  spaceToExtract,
  type LoadRuntime,
} from './read.ts';
import { StagingRoom } from './room.ts';

export interface RestoreStepsOptions extends CaptureParts {
  readonly runDirectory: string;
  readonly runtime: CaptureParts['runtime'] & LoadRuntime & DumpRuntime & Pick<Runtime, 'logs'>;
  readonly content: Pick<Content, 'store'> & { readonly files: RecordFiles };
  readonly storage: Pick<NodeStorage, 'inventory' | 'receive'>;
}

const probeCharactersMax = 1 << 20;

type ReadStep = Extract<RestoreStep, { repository: unknown }>;

/** Runs this node's steps of a restore, as the leader directs. No step deletes data that a container has written. */
export class RestoreSteps {
  readonly #options: RestoreStepsOptions;
  readonly #driver: StorageDriver;
  readonly #room: StagingRoom;
  readonly #lock = new KeyedLock();
  readonly #running = new Map<string, AbortController>();

  constructor(options: RestoreStepsOptions) {
    this.#options = options;
    this.#driver = options.volumes.driver;
    this.#room = new StagingRoom(options);
  }

  /**
   * Runs a restore step. It first cancels the item's previous step, because the leader that sent that step may have died without closing
   * its connection.
   */
  async run(step: RestoreStep, streams: ByteStreams): Promise<RestoreReply> {
    if (step.type === 'serve') return serveDirectory(step.path, streams).then(() => ({}));
    if (step.type === 'log') return { output: await lastLogLines(this.#options.runtime, step.taskId) };
    if (step.type === 'probe' || step.type === 'pipe') return this.#runCommand(step, streams.signal);
    if (step.type === 'runs' || step.type === 'state' || step.type === 'load') return this.#read(step, streams);
    const key = step.type === 'content' ? 'content' : keyOf(step);
    const superseded = new AbortController();
    const own = { ...streams, signal: AbortSignal.any([streams.signal, superseded.signal]) };
    this.#running.get(key)?.abort();
    this.#running.set(key, superseded);
    try {
      return await this.#lock.run(key, () =>
        'repository' in step ? this.#read(step, own) : this.#change(step, own.signal),
      );
    } finally {
      if (this.#running.get(key) === superseded) this.#running.delete(key);
    }
  }

  #read(step: ReadStep, streams: ByteStreams): Promise<RestoreReply> {
    const { runDirectory, runtime, volumes } = this.#options;
    const { signal } = streams;
    const link = step.isLinked ? streams : undefined;
    return withRestic(
      { repository: step.repository, runDirectory: join(runDirectory, 'backup'), link, signal },
      async (restic) => {
        if (step.type === 'state') return { state: await readState(restic, step.snapshotId) };
        if (step.type === 'runs') {
          // Read the repository's ID first, because that restic call, unlike the others, times out if the server is down.
          const id = await restic.repositoryId().catch((error: unknown) => {
            if (toAppError(error).code !== 'notFound') throw error;
          });
          if (id === undefined) return {};
          return { runs: await listRunsToRestore(restic, step) };
        }
        if (step.type === 'load') await loadDump(savedDump(restic, step.snapshotId), step, { runtime, signal });
        else if (step.type === 'content') await this.#addContent(restic, step, signal);
        else await withPlace(step, volumes, (place) => this.#download(restic, step, place, signal));
        return {};
      },
    );
  }

  async #runCommand(step: CommandAction, signal: AbortSignal): Promise<RestoreReply> {
    const source = async (write: (data: Buffer) => Promise<void>): Promise<void> => {
      for await (const data of dumpOf(this.#options, step.dump, signal)) await write(data);
    };
    if (step.type === 'pipe')
      return loadDump(source, step, { runtime: this.#options.runtime, signal }).then(() => ({}));
    let output = '';
    await source(async (data) => void (output = (output + data.toString()).slice(0, probeCharactersMax)));
    return { output };
  }

  async #addContent(restic: Restic, step: ReadStep & { type: 'content' }, signal: AbortSignal): Promise<void> {
    const { stateDirectory, content, clock, volumes } = this.#options;
    // Download into the content store's scratch directory, which is emptied at each start of the agent.
    const scratch = join(stateDirectory, 'content/scratch/restore');
    try {
      await volumes.room
        .guard(stateDirectory)
        .watch({ signal }, clock, (guarded) =>
          readContent(restic, step, { store: content.store, scratch, signal: guarded.signal }),
        );
    } finally {
      await this.#driver.remove(scratch);
    }
  }

  async #download(restic: Restic, step: ItemReference, place: Place, signal: AbortSignal): Promise<void> {
    if (existsSync(this.#journalPath(step))) return;
    await this.#clear(step, place);
    const guard = this.#options.volumes.room.guard(place.staging);
    await guard.secure({ ...noUsage, bytes: await spaceToExtract(restic, step.item.from, step.item.bytes) });
    const entry = await guard.watch({ signal }, this.#options.clock, (guarded) =>
      extract(restic, step.item.from, join(place.staging, 'download'), guarded),
    );
    this.#driver.rename(entry, place.incoming);
    await this.#seal(step, place);
  }

  async #clear(step: ItemReference, place: Place): Promise<void> {
    const { storage, stateDirectory } = this.#options;
    const { source } = step.item.data;
    // Refuse to restore below a mount point whose file system is not mounted, because the later mount would hide the files.
    if (storage.inventory().entries.some((one) => one.state === 'STORAGE_UNMOUNTED' && isWithin(source, one.source)))
      throw refusal(step, 'is on a file system that is not mounted; mount it first');
    if (isWithin(stateDirectory, place.hostPath)) throw refusal(step, "contains the agent's own state");
    await this.#removeLoaderVolumes(step);
    await this.#endLoan(step, place.incoming);
    await this.#driver.remove(this.#journalPath(step), place.staging);
    if (place.entry !== undefined) await this.#options.volumes.discard(place.entry);
    this.#driver.create(dirname(place.staging), 0o755);
    this.#driver.create(place.staging, 0o700);
    this.#driver.create(dirname(place.incoming), 0o701);
  }

  /** For the undo of a restore that has replaced an empty volume or directory, stages such a directory. */
  async #stageEmpty(step: ItemReference, place: Place): Promise<void> {
    const empty = step.item.origin === 'ORIGIN_KEPT' ? parseEmptyKept(step.item.from) : undefined;
    if (empty === undefined || existsSync(this.#journalPath(step))) return;
    await this.#clear(step, place);
    this.#driver.create(place.incoming, 0o700);
    chownSync(place.incoming, empty.uid, empty.gid);
    chmodSync(place.incoming, empty.mode);
  }

  async #seal(step: ItemReference, place: Place): Promise<void> {
    await this.#stageEmpty(step, place);
    if (!existsSync(place.incoming)) throw refusal(step, `cannot be restored, because ${place.incoming} is gone`);
    if (
      step.item.origin === 'ORIGIN_DUMP' &&
      !this.#hasContent(place.incoming, step) &&
      this.#hasContent(place.path, step)
    )
      throw refusal(
        step,
        'would be emptied, because the dump wrote nothing to it; restore the volume that the dump belongs in, with --load',
      );
    if (step.item.origin === 'ORIGIN_UPGRADE' && existsSync(this.#oldDataOf(step, place)))
      await this.#finishUpgrade(step, place);
    await runOrThrow('sync', ['--file-system', place.incoming]);
    this.#driver.create(dirname(this.#journalPath(step)), 0o700);
    if (!existsSync(this.#journalPath(step))) await this.#journal(step).write({});
  }

  /** Checks that the new version has written its database where it is to be kept, and deletes the copy of the old data. */
  async #finishUpgrade(step: ItemReference, place: Place): Promise<void> {
    const isServer = (path: string): boolean => this.#options.volumes.databaseIn(path) === 'DATABASE_SERVER';
    const old = this.#oldDataOf(step, place);
    const isMissed = isServer(old)
      ? !isServer(place.incoming)
      : this.#hasContent(old, step) && !this.#hasContent(place.incoming, step);
    if (isMissed)
      throw refusal(
        step,
        'would have no database, because the new version keeps its data at another path; mount it there',
      );
    await this.#driver.remove(old);
  }

  #oldDataOf(step: ItemReference, place: Place): string {
    return oldDataOf(this.#options.stateDirectory, step, place);
  }

  /** Throws if the item is to fill a new mount that has data. The leader knows only the directories that tasks have mounted. */
  #requireVacant(step: ItemReference, place: Place): void {
    const isNew = readsLiveData(step.item) && step.item.from !== step.item.data.source;
    if (isNew && !existsSync(this.#journalPath(step)) && this.#hasContent(place.path, step))
      throw refusal(step, 'already has data');
  }

  async #prepare(step: ItemReference, place: Place, signal: AbortSignal): Promise<void> {
    this.#room.hold(step);
    if (step.item.origin === 'ORIGIN_CHECKPOINT') return;
    await this.#clear(step, place);
    if (step.item.data.isFile) writeFileSync(place.incoming, '');
    else this.#driver.create(place.incoming, 0o755);
    if (!readsLiveData(step.item)) return;
    this.#requireVacant(step, place);
    await this.#driver.remove(this.#oldDataOf(step, place));
    await this.#room.claim(step, place, signal);
  }

  async #clone(step: ItemReference, place: Place, signal: AbortSignal): Promise<RestoreReply> {
    this.#requireVacant(step, place);
    this.#room.endClaim(step);
    if (step.item.origin === 'ORIGIN_UPGRADE')
      return this.#reported(await copyOrigin(this.#options, step, place, signal));
    if (existsSync(this.#journalPath(step))) return {};
    await this.#clear(step, place);
    await copyOrigin(this.#options, step, place, signal).catch((error: unknown) => this.#borrow(step, place, error));
    await this.#seal(step, place);
    return {};
  }

  /** Stages a checkpoint's own data, which takes no room, if its copy has failed for lack of room. Otherwise rethrows the copy's error. */
  async #borrow(step: ItemReference, place: Place, error: unknown): Promise<void> {
    if (step.item.origin !== 'ORIGIN_CHECKPOINT' || toAppError(error).reason !== 'noSpace') throw error;
    await this.#clear(step, place);
    if (!this.#options.volumes.checkpoints.lend(step.item.from, place.incoming)) throw error;
    await dropRestoreEntries(this.#driver, place.incoming);
  }

  /** Gives a checkpoint the data back that the item has borrowed. Without `from`, the checkpoint is used up. */
  async #endLoan({ item }: ItemReference, from?: string): Promise<void> {
    if (item.origin === 'ORIGIN_CHECKPOINT') await this.#options.volumes.checkpoints.endLoan(item.from, from);
  }

  /** Whether the path holds any data. Staging directories, which a mount point has inside it, and lost+found do not count. */
  #hasContent(path: string, { item }: ItemReference): boolean {
    if (!existsSync(path)) return false;
    if (item.data.isFile || this.#driver.contentOf(path) === 'file') return statSync(path).size > 0;
    return this.#driver.list(path).some((name) => !name.startsWith('.tallship-') && name !== 'lost+found');
  }

  async #change(step: ItemReference & { readonly type: ItemAction }, signal: AbortSignal): Promise<RestoreReply> {
    if (step.type === 'finish' || step.type === 'revert') this.#room.release(step);
    let isPlaced = false;
    const work = async (place: Place): Promise<RestoreReply> => {
      isPlaced = true;
      if (step.type === 'swap') return { kept: await this.#swap(step, place) };
      if (step.type === 'clone') return this.#clone(step, place, signal);
      if (step.type === 'seal') await this.#seal(step, place);
      else if (step.type === 'clear') await this.#prepare(step, place, signal);
      else await this.#cleanUp(step, place);
      return this.#reported(place.incoming);
    };
    return withPlace(step, this.#options.volumes, work).catch(async (error: unknown) => {
      // A container has replaced the way to the place with a link. What the restore has left there is out of reach, and belongs to the
      // stack. Only a swap that must be reverted keeps the restore from ending.
      const isEnd = step.type === 'finish' || (step.type === 'revert' && !this.#hasSwapped(step));
      if (isEnd && !isPlaced && error instanceof LeadsOutError) {
        await this.#driver.remove(this.#journalPath(step));
        await this.#endLoan(step);
        return this.#removeLoaderVolumes(step).then(() => ({}));
      }
      // If the volume or directory could not be opened and no journal exists, the download never started, so the revert succeeds with
      // nothing to do.
      if (step.type === 'revert' && !isPlaced && !existsSync(this.#journalPath(step))) return {};
      throw error;
    });
  }

  #reported(path: string): RestoreReply {
    return { path: this.#options.volumes.data.hostPathOf(path) };
  }

  async #swap(step: ItemReference, place: Place): Promise<string> {
    this.#requireUnused(step, place);
    await this.#swapRecords(step, place);
    const kept = await place.swap(this.#journal(step));
    await this.#options.storage.receive({ id: '', sources: [step.item.data.source], anonymous: {}, replaceable: [] });
    return this.#isEmpty(place.kept.path) ? emptyKeptName(statSync(place.kept.path), step.suffix) : kept;
  }

  /**
   * Imports the project file records of the restored data. The previous records are kept, like the previous data, for a revert or an undo.
   */
  async #swapRecords(step: ItemReference, place: Place): Promise<void> {
    const { files } = this.#options.content;
    const { data, origin, from } = step.item;
    const file =
      origin === 'ORIGIN_KEPT'
        ? this.#keptRecordsPath(data.source, from.slice(from.lastIndexOf('before-restore-')))
        : join(place.staging, 'download', recordsName);
    const records = existsSync(this.#journalPath(step)) ? readRecords(file, data.source) : {};
    const [paths, kept] = [Object.keys(records), this.#keptRecordsPath(data.source, step.suffix)];
    if (paths.length === 0) return;
    if (!existsSync(kept)) await writeFileAtomic(kept, await exportRecords(files, data.source, paths));
    await files.importRecords(records);
  }

  #keptRecordsPath(source: string, suffix: string): string {
    return join(this.#options.stateDirectory, 'restores', `${hash('sha256', `${source} ${suffix}`)}.${recordsName}`);
  }

  async #cleanUp(step: ItemReference & { readonly type: ItemAction }, place: Place): Promise<void> {
    const journal = this.#journalPath(step);
    if (step.type === 'revert' && this.#hasSwapped(step)) {
      this.#requireUnused(step, place);
      await place.revert(this.#journal(step));
    }
    if (step.type === 'revert' && existsSync(journal)) {
      const { source } = step.item.data;
      await this.#options.content.files.importRecords(readRecords(this.#keptRecordsPath(source, step.suffix), source));
    }
    // Remove the journal first, so that a step that arrives late can neither swap nor revert the item.
    await this.#driver.remove(journal);
    if (existsSync(dirname(journal))) await fsyncPath(dirname(journal));
    await this.#endLoan(step, step.type === 'revert' ? place.incoming : undefined);
    if (step.type === 'finish') await this.#removeEmptyCopies(step, place);
    await this.#removeLoaderVolumes(step);
    if (place.entry !== undefined) await this.#options.volumes.discard(place.entry);
    await this.#driver.remove(place.staging, this.#oldDataOf(step, place));
    // Sync the removal, because nothing would delete a download that reappears after a power failure.
    if (existsSync(dirname(place.staging))) await fsyncPath(dirname(place.staging));
  }

  /** Whether the swap has begun. */
  #hasSwapped(step: ItemReference): boolean {
    return existsSync(this.#journalPath(step)) && Object.keys(this.#journal(step).read()).length > 0;
  }

  #isEmpty(path: string): boolean {
    return this.#driver.contentOf(path) === 'empty';
  }

  /** Removes the previous data if it is empty. That waits for the end of the restore, because a revert needs the directory itself. */
  async #removeEmptyCopies(step: ItemReference, { kept, incoming }: Place): Promise<void> {
    const { volumes } = this.#options;
    // An undo into a mount point moves the entries out of the directory that kept them, which stays behind.
    if (isFromKept(step) && this.#isEmpty(incoming)) await this.#driver.remove(incoming);
    if (!this.#isEmpty(kept.path)) return;
    if (isBindSource(kept.name)) await this.#driver.remove(kept.path);
    else if (volumes.users(kept.name).length === 0) await volumes.remove(kept.name);
  }

  /** Removes the volumes that were created to load a dump. They only bind the staging directory, so no data is deleted. */
  async #removeLoaderVolumes({ id }: ItemReference): Promise<void> {
    const { volumes } = this.#options;
    for (const { name } of volumes.list()) if (name.startsWith(loaderPrefix(id))) await volumes.remove(name);
  }

  /** Throws if a container still uses the data. The leader has stopped the tasks, but other containers may mount the data too. */
  #requireUnused(step: ItemReference, { hostPath }: Place): void {
    const { data, origin, from } = step.item;
    const names = [data.source, ...(origin === 'ORIGIN_KEPT' ? [from] : [])];
    const user = this.#options.runtime
      .list()
      .filter(({ status }) => ['running', 'paused', 'restarting'].includes(status))
      .find(({ mounts }) =>
        mounts.some(({ type, name, source }) =>
          type === 'volume' ? names.includes(name) : [hostPath, ...names].some((one) => isWithin(source, one)),
        ),
      );
    if (user !== undefined) throw refusal(step, `is in use by container ${user.name}; stop it first`);
  }

  #journalPath(step: ItemReference): string {
    return join(this.#options.stateDirectory, 'restores', `${keyOf(step)}.json`);
  }

  #journal(step: ItemReference): JournalFile {
    const path = this.#journalPath(step);
    return {
      read() {
        if (!existsSync(path)) throw refusal(step, 'has no complete download to restore from');
        return JSON.parse(readFileSync(path, 'utf8')) as RestoreState;
      },
      write: (journal) => writeFileAtomic(path, JSON.stringify(journal)),
    };
  }
}
