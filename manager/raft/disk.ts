import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Cipher } from '../../proto/base/cipher.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { emptySnapshot, type HardState, type Message, type Snapshot, type SnapshotMetadata } from './core/index.ts';
import { syncDirectory } from './files.ts';
import { LogCache } from './log-cache.ts';
import { openLog, type OpenedLog } from './log/open-log.ts';
import type { LogFile } from './log/log-file.ts';
import type { LogContents, LogRecord, Position } from './log/record.ts';
import type { LogKept, MemberDisk } from './ports.ts';
import { reencryptRetained, retainSnapshot } from './snapshots/old-snapshots.ts';
import { Pausable } from './pausable.ts';
import type { Roster } from './membership/roster.ts';
import {
  adoptSnapshot,
  findSnapshot,
  readWholeState,
  reencryptSnapshot,
  writeSnapshot,
  type SnapshotFile,
} from './snapshots/snapshot-file.ts';

export interface DiskOptions {
  readonly directory: string;
  readonly segmentBytes: number;
  /** How many bytes at the end of the log are cached in memory. */
  readonly cacheBytes: number;
  readonly cipher?: Cipher | undefined;
  readonly onFull: (full: boolean) => void;
}

/** Log and snapshot of one member: on disk, and in memory for the core to read. */
export class Disk implements MemberDisk {
  /** The durable state of the log, as the Raft core reads it. */
  readonly memory: LogCache;
  readonly #directory: string;
  readonly #file: LogFile;
  readonly #cipher: Cipher | undefined;
  readonly #writes = new Pausable();
  readonly #snapshots = new Pausable();
  #latest: SnapshotFile | undefined;

  private constructor(
    { directory, cipher }: DiskOptions,
    memory: LogCache,
    file: LogFile,
    latest: SnapshotFile | undefined,
  ) {
    this.#directory = directory;
    this.#cipher = cipher;
    this.memory = memory;
    this.#file = file;
    this.#latest = latest;
  }

  /**
   * Reads the snapshot and the log, and prepares the directory for writing. Rejects with `failedPrecondition` on a missing key, or on
   * corruption that a crash cannot explain. Files that do not use the current key are re-encrypted one at a time, and any mix of old and
   * new files can be opened.
   */
  static async open(options: DiskOptions): Promise<{ readonly disk: Disk; readonly tornBytes: number }> {
    const { latest, log, memory, restart } = await readDisk(options);
    const file = await log.start();
    const hardState = memory.initialState().hardState;
    if (restart !== undefined) await file.write([{ restart, entries: [], hardState }]);
    const { tornBytes } = log;
    const disk = new Disk(options, memory, file, latest);
    const hasChanged = await disk.#reencrypt().catch(async (error: unknown) => {
      await file.close();
      throw error;
    });
    if (!hasChanged) return { disk, tornBytes };
    // Reopen the log, because re-encryption has changed the offsets of its frames.
    await file.close();
    return { ...(await Disk.open(options)), tornBytes };
  }

  async useKey(key: string): Promise<void> {
    const cipher = this.#cipher;
    if (cipher === undefined) throw new AppError('failedPrecondition', 'this manager was started without a data key');
    await this.#writes.pause(async () => {
      await this.#file.finishSegment();
      cipher.use(key);
    });
    await this.#reencrypt();
  }

  /** Re-encrypts the log and the snapshots with the current key. Returns whether the log or the latest snapshot was rewritten. */
  async #reencrypt(): Promise<boolean> {
    const cipher = this.#cipher;
    if (cipher === undefined) return false;
    let hasChanged = await this.#file.reencrypt(cipher);
    await this.#snapshots.pause(async () => {
      if (this.#latest !== undefined && (await reencryptSnapshot(this.#latest.path, cipher))) hasChanged = true;
      await reencryptRetained(this.#directory, cipher);
    });
    // Sync the directory, so that a power failure cannot bring back a deleted file whose key has been discarded.
    await syncDirectory(this.#directory);
    return hasChanged;
  }

  get latest(): SnapshotFile | undefined {
    return this.#latest;
  }

  /** Where a leader's snapshot is kept until the core accepts it. */
  receivedPath(snapshot: Snapshot): string {
    const { index, term } = snapshot.metadata;
    return join(this.#directory, `received-${index}-${term}`);
  }

  /**
   * Writes these `storageAppend` messages with a single sync, and then makes their contents visible to the Raft core. A change of only the
   * commit index is deferred to the next write, because a member that loses it learns it again. Returns whether the disk was synced.
   */
  write(messages: readonly Message[]): Promise<boolean> {
    const received = messages.findLast((message) => message.snapshot !== undefined)?.snapshot;
    const write = (): Promise<boolean> => this.#writes.run(() => this.#write(messages, received));
    return received === undefined ? write() : this.#snapshots.run(write);
  }

  async #adopt(received: Snapshot): Promise<SnapshotFile> {
    if (this.#cipher === undefined) return adoptSnapshot(this.#directory, this.receivedPath(received));
    // Re-encrypt the received snapshot, because the key may have changed since the transfer began. Rename it first, so that another
    // transfer cannot replace the file meanwhile.
    const draft = join(this.#directory, 'snapshot-received.new');
    await rename(this.receivedPath(received), draft);
    await reencryptSnapshot(draft, this.#cipher);
    return adoptSnapshot(this.#directory, draft, this.#cipher);
  }

  async #write(messages: readonly Message[], received: Snapshot | undefined): Promise<boolean> {
    // Store the snapshot before the log, so that a crash cannot leave a log that continues from a missing snapshot.
    const adopted = received && (await this.#adopt(received));
    const mustSync = messages.some((message) => this.#mustSync(message));
    if (mustSync) await this.#file.write(this.#recordsOf(messages));
    for (const message of messages) show(this.memory, message);
    this.memory.trim();
    if (adopted !== undefined) await this.#replaceSnapshot(adopted);
    return mustSync;
  }

  /**
   * Writes a `storageAppend` message synchronously if blocking costs little: either another member is waiting for this write, or it is a
   * single entry, which means that the leader is idle. Returns false if the caller must use `write` instead.
   */
  tryWriteSync(message: Message): boolean {
    if (message.snapshot !== undefined || this.#writes.isPaused) return false;
    const mustSync = this.#mustSync(message);
    const mayBlock = isAwaited(message) || message.entries.length === 1;
    if (mustSync && !(mayBlock && this.#file.tryWriteSync(this.#recordsOf([message])))) return false;
    show(this.memory, message);
    this.memory.trim();
    return true;
  }

  probe(): Promise<void> {
    return this.#writes.run(() => this.#file.probe());
  }

  #mustSync({ entries, snapshot, term, vote }: Message): boolean {
    const known = this.memory.initialState().hardState;
    return entries.length > 0 || snapshot !== undefined || (term !== 0 && (term !== known.term || vote !== known.vote));
  }

  #recordsOf(messages: readonly Message[]): readonly LogRecord[] {
    const late = { entries: [], hardState: this.memory.initialState().hardState };
    return [late, ...messages.map(recordOf)];
  }

  takeSnapshot(...request: Parameters<MemberDisk['takeSnapshot']>): Promise<void> {
    return this.#snapshots.run(() => this.#takeSnapshot(...request));
  }

  async #takeSnapshot(
    metadata: SnapshotMetadata,
    roster: Roster,
    state: AsyncIterable<Uint8Array>,
    kept: LogKept,
  ): Promise<void> {
    if (this.#latest !== undefined) await retainSnapshot(this.#latest.path, kept.snapshots ?? 0);
    const taken = await writeSnapshot(this.#directory, metadata, roster, state, this.#cipher);
    // Discard this snapshot if a newer one has arrived from the leader in the meantime.
    if (metadata.index <= (this.#latest?.snapshot.metadata.index ?? 0)) {
      await rm(taken.path, { force: true });
      return;
    }
    this.memory.setSnapshot(taken.snapshot);
    const firstKept = Math.max(metadata.index + 1 - kept.entries, this.#file.logIndex.firstWithin(kept.bytes));
    this.memory.compact(Math.min(metadata.index, firstKept - 1));
    await this.#replaceSnapshot(taken);
  }

  readState(): AsyncIterable<Uint8Array> {
    if (this.#latest === undefined) throw new Error('no snapshot exists');
    return readWholeState(this.#latest);
  }

  async #replaceSnapshot(latest: SnapshotFile): Promise<void> {
    const before = this.#latest;
    this.#latest = latest;
    if (before !== undefined && before.path !== latest.path) await rm(before.path, { force: true });
    await this.#removeIgnored(latest.snapshot.metadata.index);
    await this.#file.compact(this.memory.firstIndex() - 1);
  }

  /** Removes received snapshots that the core ignored because it has a newer one. */
  async #removeIgnored(index: number): Promise<void> {
    for (const name of await readdir(this.#directory)) {
      const received = /^received-(\d+)-/.exec(name)?.[1];
      if (received !== undefined && Number(received) <= index) await rm(join(this.#directory, name), { force: true });
    }
  }

  stopWaiting(): void {
    this.#file.stopWaiting();
  }

  async close(): Promise<void> {
    // Write the deferred commit index, which saves the next start a little work. The write is optional, so errors from a full or broken
    // disk are ignored.
    await this.#writes.run(() => this.#file.write(this.#recordsOf([]))).catch(() => undefined);
    await this.#file.close();
  }
}

/** Whether another member waits for a response to this write. */
function isAwaited({ responses, from }: Message): boolean {
  return responses.some(({ to }) => to !== from);
}

function hardStateOf({ term, vote, commit }: Message): HardState | undefined {
  return term === 0 && vote === 0 && commit === 0 ? undefined : { term, vote, commit };
}

function recordOf(message: Message): LogRecord {
  return { restart: message.snapshot?.metadata, entries: message.entries, hardState: hardStateOf(message) };
}

function show(memory: LogCache, message: Message): void {
  const hardState = hardStateOf(message);
  if (message.snapshot !== undefined) memory.applySnapshot(message.snapshot);
  memory.append(message.entries);
  if (hardState !== undefined) memory.setHardState(hardState);
}

interface ReadDisk {
  readonly latest: SnapshotFile | undefined;
  readonly log: OpenedLog;
  readonly memory: LogCache;
  /**
   * The snapshot position at which the log must be restarted. It is set if a crash came after a received snapshot was stored but before the
   * log recorded that.
   */
  readonly restart: Position | undefined;
}

/** Loads the snapshot and the log, and combines them. The only change on disk is the cleanup of leftover files. */
async function readDisk(options: DiskOptions): Promise<ReadDisk> {
  const latest = await findSnapshot(options.directory, options.cipher);
  const log = await openLog(options);
  const snapshot = latest?.snapshot ?? emptySnapshot;
  const { index, term } = snapshot.metadata;
  const place = findPlace(log.contents, snapshot.metadata);
  if (place === 'gap') {
    throw new AppError(
      'failedPrecondition',
      `the Raft log in ${options.directory} starts at entry ${log.contents.entries[0]?.index ?? log.contents.start?.index}, but its snapshot ends at ${index}: the entries in between are ` +
        'missing; remove this manager from the cluster and rejoin it',
    );
  }
  const memory = new LogCache(snapshot, log.logIndex, options.cacheBytes);
  if (place === 'inLog') memory.append(log.contents.entries.filter((entry) => entry.index > index));
  const { hardState } = log.contents;
  const commit = place === 'inLog' ? Math.max(hardState.commit, index) : index;
  // If the snapshot has a newer term than the hard state, adopt that term and clear the vote, because a vote is valid only in its own term.
  memory.setHardState(hardState.term < term ? { term, vote: 0, commit } : { ...hardState, commit });
  return { latest, log, memory, restart: place === 'behindLog' ? { index, term } : undefined };
}

/**
 * Relates the log to the snapshot. `inLog`: the log continues from the snapshot. `behindLog`: the log is older than the snapshot or
 * conflicts with it, and is superseded. `gap`: entries between the two are missing.
 */
function findPlace({ start, entries }: LogContents, { index, term }: Position): 'inLog' | 'behindLog' | 'gap' {
  const first = entries[0]?.index ?? (start === undefined ? index + 1 : start.index + 1);
  if (first > index + 1) return 'gap';
  if (first === index + 1) return start === undefined || start.term === term ? 'inLog' : 'behindLog';
  return entries[index - first]?.term === term ? 'inLog' : 'behindLog';
}
