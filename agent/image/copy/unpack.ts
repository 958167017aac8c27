import { spawnSync } from 'node:child_process';
import { closeSync, createReadStream, openSync, readSync, rmSync } from 'node:fs';
import { fsPath, toByteString } from '../tar/entry.ts';
import type { ByteString, TarEntry } from '../tar/entry.ts';
import { parseHeader } from '../tar/header.ts';
import { TarReader } from '../tar/reader.ts';
import type { TarSink } from '../tar/reader.ts';
import { cleanPath, joinPath } from '../tree/paths.ts';
import { TreeWriter } from '../tree/writer.ts';
import type { TreeLimits } from '../tree/writer.ts';
import { chunkBytes, decompressed } from '../work/compression.ts';
import { parseArchive } from '../work/faults.ts';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

const programs = [
  { name: 'xz', magic: Buffer.from([0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00]) },
  { name: 'bzip2', magic: Buffer.from('BZh') },
];

export interface FoundArchive {
  readonly path: ByteString;
  discard(): void;
}

/**
 * The tar archive that a file holds, compressed or not; undefined for every other file, as ADD copies those. Formats that Node
 * cannot read are first turned into a plain file, `scratch`, by a program that this thread can wait for.
 */
export async function findArchive(place: ByteString, scratch: string): Promise<FoundArchive | undefined> {
  const program = programOf(startOf(place));
  const archive = program === undefined ? { path: place, discard: () => undefined } : expand(place, program, scratch);
  if (await startsWithHeader(archive.path)) return archive;
  archive.discard();
  return undefined;
}

function startOf(place: ByteString): Buffer {
  const start = Buffer.alloc(8);
  const descriptor = openSync(fsPath(place), 'r');
  try {
    return start.subarray(0, readSync(descriptor, start, 0, start.length, 0));
  } finally {
    closeSync(descriptor);
  }
}

function programOf(start: Buffer): string | undefined {
  return programs.find(({ magic }) => start.subarray(0, magic.length).equals(magic))?.name;
}

function expand(place: ByteString, program: string, scratch: string): FoundArchive {
  const [input, output] = [openSync(fsPath(place), 'r'), openSync(scratch, 'wx', 0o600)];
  try {
    spawnSync(program, ['-dc'], { stdio: [input, output, 'ignore'] });
  } finally {
    closeSync(input);
    closeSync(output);
  }
  return { path: scratch, discard: () => rmSync(scratch, { force: true }) };
}

async function startsWithHeader(path: ByteString): Promise<boolean> {
  const chunks = plainChunks(path);
  try {
    const first = await chunks.next();
    return first.done !== true && parseHeader(first.value.subarray(0, 512)).name !== '';
  } catch {
    return false;
  } finally {
    await chunks.return(undefined);
  }
}

async function* plainChunks(path: ByteString): AsyncGenerator<Buffer> {
  const file = createReadStream(fsPath(path), { highWaterMark: chunkBytes });
  try {
    const chunks: AsyncIterable<Buffer> = file;
    yield* decompressed(chunks[Symbol.asyncIterator](), true);
  } finally {
    file.destroy();
  }
}

/** Puts every entry below a directory, and gives it an owner. */
class Below implements TarSink {
  readonly #writer: TreeWriter;
  readonly #folder: ByteString;
  readonly #owner: Owner | undefined;

  constructor(writer: TreeWriter, folder: ByteString, owner: Owner | undefined) {
    this.#writer = writer;
    this.#folder = folder;
    this.#owner = owner;
  }

  entry(entry: TarEntry): void {
    const place = (path: ByteString): ByteString => joinPath(this.#folder, cleanPath(path, true));
    const linkPath = entry.type === 'hardlink' ? place(entry.linkPath) : entry.linkPath;
    this.#writer.entry({ ...entry, ...this.#owner, path: place(entry.path), linkPath });
  }

  data(chunk: Buffer, position: number): void {
    this.#writer.data(chunk, position);
  }

  end(): void {
    this.#writer.end();
  }
}

/** Unpacks an archive of this host below a directory of the tree. */
export async function unpackFile(
  path: ByteString,
  folder: ByteString,
  writer: TreeWriter,
  owner?: Owner,
): Promise<void> {
  const reader = new TarReader(new Below(writer, folder, owner));
  for await (const chunk of plainChunks(path)) parseArchive(() => reader.write(chunk));
  parseArchive(() => reader.finish());
}

export interface UnpackJob {
  readonly path: string;
  /** An existing directory. */
  readonly folder: string;
  readonly limits: TreeLimits;
}

/** Unpacks a build context. */
export async function unpackArchive({ path, folder, limits }: UnpackJob): Promise<void> {
  const writer = new TreeWriter(toByteString(folder), limits, false);
  try {
    await unpackFile(toByteString(path), '', writer);
    writer.finish();
  } finally {
    writer.abort();
  }
}
