import { open, readdir, rename, rm, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { AppError } from '../../proto/rpc/index.ts';
import { ByteReader, ByteWriter } from './bytes.ts';
import { decodeSnapshot, encodeSnapshot } from './codec.ts';
import type { Snapshot, SnapshotMetadata } from './core/index.ts';
import { syncDirectory, writeAll } from './files.ts';
import { decodeRoster, encodeRoster, type Roster } from './roster.ts';

/**
 * A snapshot on disk: the state's bytes, then a description (`encodeSnapshot`), then its length u32, its crc u32 and
 * "TsSnap1\n". The description comes last because size and checksum of the state are known only then. A file has its
 * final name only once all of it is durable.
 */

const format = Buffer.from('TsSnap1\n');
const footerBytes = 16;
const snapshotChunkBytes = 256 * 1024;

/** What the core sees as a snapshot's data: enough to tell whether the bytes that come are those that were meant. */
export interface SnapshotContent {
  readonly roster: Roster;
  readonly stateBytes: number;
  readonly stateCrc: number;
}

export interface SnapshotFile {
  readonly path: string;
  /** `data` holds the encoded content. */
  readonly snapshot: Snapshot;
  readonly content: SnapshotContent;
}

export function encodeContent(content: SnapshotContent): Buffer {
  const roster = encodeRoster(content.roster);
  const writer = new ByteWriter(3, roster.length);
  writer.number(content.stateBytes);
  writer.number(content.stateCrc);
  writer.bytes(roster);
  return writer.finish();
}

/** `undefined` if the bytes are no such content. */
export function decodeContent(bytes: Uint8Array): SnapshotContent | undefined {
  const reader = new ByteReader(bytes);
  const numbers = { stateBytes: reader.number(), stateCrc: reader.number() };
  const roster = decodeRoster(reader.bytes());
  return reader.isDone && roster !== undefined ? { ...numbers, roster } : undefined;
}

function nameOf({ index, term }: SnapshotMetadata): string {
  return `snapshot-${String(index).padStart(16, '0')}-${term}`;
}

/** Writes the state that comes in `chunks`. Rejects, and leaves nothing behind, when the disk is full. */
export async function writeSnapshot(
  directory: string,
  metadata: SnapshotMetadata,
  roster: Roster,
  chunks: AsyncIterable<Uint8Array>,
): Promise<SnapshotFile> {
  const draft = join(directory, `${nameOf(metadata)}.new`);
  try {
    const file = await open(draft, 'w', 0o600);
    try {
      const state = await writeState(file, chunks);
      const content = { roster, ...state };
      await finishSnapshot(file, { metadata, data: encodeContent(content) }, content.stateBytes);
    } finally {
      await file.close();
    }
    return await adoptSnapshot(directory, draft);
  } catch (error) {
    await rm(draft, { force: true });
    throw error;
  }
}

async function writeState(
  file: FileHandle,
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ stateBytes: number; stateCrc: number }> {
  let stateBytes = 0;
  let stateCrc = 0;
  for await (const chunk of chunks) {
    await writeAll(file, [chunk], stateBytes);
    stateCrc = crc32(chunk, stateCrc);
    stateBytes += chunk.length;
  }
  return { stateBytes, stateCrc };
}

/** Adds the description behind the state and makes all of it durable. */
export async function finishSnapshot(file: FileHandle, snapshot: Snapshot, stateBytes: number): Promise<void> {
  const description = encodeSnapshot(snapshot);
  const footer = Buffer.alloc(footerBytes);
  footer.writeUInt32LE(description.length, 0);
  footer.writeUInt32LE(crc32(description), 4);
  format.copy(footer, 8);
  await writeAll(file, [description, footer], stateBytes);
  await file.sync();
}

/** Gives a finished file its final name. */
export async function adoptSnapshot(directory: string, draft: string): Promise<SnapshotFile> {
  const { snapshot } = await describeSnapshot(draft);
  const path = join(directory, nameOf(snapshot.metadata));
  await rename(draft, path);
  await syncDirectory(directory);
  // Another leader may have replaced it until now by the same state in other bytes.
  return describeSnapshot(path);
}

async function describeSnapshot(path: string): Promise<SnapshotFile> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    const footer = await readPart(file, size - footerBytes, footerBytes);
    const length = footer.readUInt32LE(0);
    const isPlausible = footer.subarray(8).equals(format) && length <= size - footerBytes;
    const description = await readPart(file, size - footerBytes - length, isPlausible ? length : 0);
    const snapshot = crc32(description) === footer.readUInt32LE(4) ? decodeSnapshot(description) : undefined;
    const content = snapshot && decodeContent(snapshot.data);
    if (snapshot === undefined || content?.stateBytes !== size - footerBytes - length) throw damaged(path);
    return { path, snapshot, content };
  } finally {
    await file.close();
  }
}

async function readPart(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const buffer = Buffer.alloc(length);
  if (position >= 0) await file.read(buffer, 0, length, position);
  return buffer;
}

/** The newest snapshot; older ones and unfinished ones are removed. Rejects if it is damaged: the log before it is gone. */
export async function findSnapshot(directory: string): Promise<SnapshotFile | undefined> {
  const names = (await readdir(directory)).filter((name) => name.startsWith('snapshot-'));
  const newest = names
    .filter((name) => !name.endsWith('.new'))
    .toSorted()
    .at(-1);
  const found = newest === undefined ? undefined : await describeSnapshot(join(directory, newest));
  for (const name of names) if (name !== newest) await rm(join(directory, name), { force: true });
  return found;
}

/** The whole state, checked: the iteration throws at its end if the bytes are damaged. */
export async function* readWholeState(snapshot: SnapshotFile): AsyncGenerator<Buffer> {
  const file = await open(snapshot.path, 'r');
  try {
    yield* readState(file, snapshot, 0);
  } finally {
    await file.close();
  }
}

/** The state's bytes from `offset` on. They are checked if that is 0. */
export async function* readState(
  file: FileHandle,
  { path, content }: Pick<SnapshotFile, 'path' | 'content'>,
  offset: number,
): AsyncGenerator<Buffer> {
  let crc = 0;
  for (let at = offset; at < content.stateBytes;) {
    const chunk = await readPart(file, at, Math.min(snapshotChunkBytes, content.stateBytes - at));
    crc = crc32(chunk, crc);
    at += chunk.length;
    yield chunk;
  }
  if (offset === 0 && crc !== content.stateCrc) throw damaged(path);
}

function damaged(path: string): AppError {
  return new AppError(
    'failedPrecondition',
    `the Raft snapshot ${path} is damaged; this manager cannot use it: check the disk, then remove the manager from the ` +
      'cluster and rejoin it, or restore a cluster snapshot if no other manager is left',
  );
}
