import { spawnSync } from 'node:child_process';
import { createReadStream, openSync, readSync } from 'node:fs';
import { Descriptor, type Owner } from '../../host/index.ts';
import { fsPath, toByteString } from '../tar/entry.ts';
import type { ByteString } from '../tar/entry.ts';
import { parseHeader } from '../tar/header.ts';
import { TarReader } from '../tar/reader.ts';
import { cleanPath, joinPath } from '../tree/paths.ts';
import { TreeWriter } from '../tree/writer.ts';
import type { TreeLimits } from '../tree/writer.ts';
import { chunkBytes, decompressed, decompressorOf } from '../work/compression.ts';
import { parseArchive } from '../work/errors.ts';

/**
 * Returns the path from which to unpack a file, or undefined if it is not a tar archive, compressed or not. A format that Node cannot read is
 * first decompressed into `scratch`, synchronously, because a worker thread gets no SIGCHLD.
 */
export async function findArchive(hostPath: ByteString, scratch: string): Promise<ByteString | undefined> {
  using input = new Descriptor(openSync(fsPath(hostPath), 'r'));
  const start = Buffer.alloc(8);
  readSync(input.fd, start, 0, start.length, 0);
  const program = decompressorOf(start);
  if (program !== undefined) {
    using output = new Descriptor(openSync(scratch, 'w', 0o600));
    spawnSync(program, ['-dc'], { stdio: [input.fd, output.fd, 'ignore'] });
  }
  const path = program === undefined ? hostPath : scratch;
  return (await startsWithHeader(path)) ? path : undefined;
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

/** Unpacks a local archive below a directory of the tree. `owner` replaces the owners of the archive's entries. */
export async function unpackFile(
  path: ByteString,
  directory: ByteString,
  writer: TreeWriter,
  owner?: Owner,
): Promise<void> {
  const below = (name: ByteString): ByteString => joinPath(directory, cleanPath(name, true));
  const reader = new TarReader({
    entry(entry) {
      // Skip the entry `./`, as Docker does. Otherwise the destination, which may be `/`, would get that entry's owner and mode.
      if (entry.type === 'directory' && cleanPath(entry.path, true) === '') return;
      const linkPath = entry.type === 'hardlink' ? below(entry.linkPath) : entry.linkPath;
      writer.entry({ ...entry, ...owner, path: below(entry.path), linkPath });
    },
    data: (chunk, position) => writer.data(chunk, position),
    end: () => writer.end(),
  });
  for await (const chunk of plainChunks(path)) parseArchive(() => reader.write(chunk));
  parseArchive(() => reader.finish());
}

export interface UnpackJob {
  readonly path: string;
  /** The directory to unpack into, which must exist. */
  readonly directory: string;
  readonly limits: TreeLimits;
}

export async function unpackArchive({ path, directory, limits }: UnpackJob): Promise<void> {
  const writer = new TreeWriter(toByteString(directory), limits, false);
  try {
    await unpackFile(toByteString(path), '', writer);
    writer.finish();
  } finally {
    writer.abort();
  }
}
