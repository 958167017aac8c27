import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { AppError } from '../../proto/rpc/error.ts';
import { tarDialect } from './tar-dialect.ts';

/**
 * The files to put into an archive. The system's tar is used, because it handles every file type and refuses names that escape the
 * directory.
 */

export interface Pack {
  readonly directory: string;
  /** The paths to pack, relative to `directory`. */
  readonly names: readonly string[];
  /** Do not recurse into directories. */
  readonly exact?: boolean;
  /** Replaces the first path component of each name in the archive. */
  readonly renameTo?: string;
  readonly followLinks?: boolean;
  /** One more file to add to the archive, from outside `directory`. */
  readonly extra?: { readonly directory: string; readonly name: string };
}

/**
 * Packs files into a tar stream, which fails if tar does. tar starts with the first read, because Node.js discards the output of a process
 * that exits before then.
 */
export function packFiles(pack: Pack): Readable {
  return Readable.from(packedChunks(pack), { objectMode: false });
}

async function* packedChunks({
  directory,
  names,
  exact = false,
  renameTo,
  followLinks = false,
  extra,
}: Pack): AsyncGenerator<Buffer> {
  const dialect = tarDialect();
  const rename = renameTo === undefined ? [] : dialect.rename(renameTo);
  const options = [...(exact ? ['--no-recursion'] : []), ...(followLinks ? ['--dereference'] : []), ...rename];
  const args = ['--create', '--file=-', '--null', ...dialect.create, '--files-from=-'];
  const more = extra === undefined ? [] : dialect.add(extra.directory, extra.name);
  const tar = spawn('tar', [`--directory=${directory}`, ...options, ...args, ...more], {
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  tar.stdin.on('error', () => undefined);
  tar.stdin.end(names.map((name) => `${name}\0`).join(''));
  const ended = endOf(tar, dialect.changedCode);
  // A reader that leaves early never awaits the end.
  ended.catch(() => undefined);
  yield* tar.stdout;
  await ended;
}

/** Unpacks below a directory. `renameTo` replaces the first part of each name. */
export async function unpackFiles(archive: Readable, directory: string, renameTo?: string): Promise<void> {
  const rename = renameTo === undefined ? [] : tarDialect().rename(renameTo);
  // Without --ignore-zeros, tar may exit at the end marker while the stream is still open, which fails the pipeline.
  const args = [`--directory=${directory}`, '--extract', '--ignore-zeros', '--file=-', ...rename];
  const tar = spawn('tar', args, { stdio: ['pipe', 'ignore', 'pipe'] });
  const ended = endOf(tar);
  const written = pipeline(archive, tar.stdin).catch(async (error: NodeJS.ErrnoException) => {
    // If tar closed the pipe, throw tar's own error, which says more than "broken pipe".
    if (['EPIPE', 'ECONNRESET', 'ERR_STREAM_PREMATURE_CLOSE'].includes(error.code ?? '')) await ended;
    throw error;
  });
  await Promise.all([ended, written]);
}

/** `silentCode` counts as a success if tar has printed no message. */
async function endOf(tar: ChildProcess, silentCode = 0): Promise<void> {
  let output = '';
  tar.stderr?.on('data', (chunk: Buffer) => (output = (output + chunk.toString()).slice(0, 4096)));
  const [code] = (await once(tar, 'close')) as [number | null];
  if (code !== 0 && (code !== silentCode || output !== ''))
    throw new AppError('failedPrecondition', `tar failed: ${output.trim().split('\n')[0] || `exit code ${code}`}`);
}
