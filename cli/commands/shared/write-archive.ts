import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { AppError } from '../../../proto/rpc/error.ts';
import { isTerminal, type Io } from '../../base/io.ts';

/** Writes a stream to `--output`, or to standard output unless that is a terminal. */
export async function writeArchive(io: Io, archive: NodeJS.ReadableStream, output: string | undefined): Promise<void> {
  if (output !== undefined) return pipeline(archive, createWriteStream(resolve(io.cwd, output)));
  if (isTerminal(io.stdout))
    throw new AppError('invalid', 'refusing to write an archive to a terminal: use -o or redirect the output');
  for await (const chunk of archive) if (!io.stdout.write(chunk)) await once(io.stdout, 'drain');
}
