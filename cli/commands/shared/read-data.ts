import { resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { AppError } from '../../../proto/rpc/error.ts';
import { isTerminal, type Io } from '../../base/io.ts';
import { readNamed } from '../../base/read-file.ts';

/** The content of a file that holds a secret or config; `-` is standard input. */
export async function readData({ cwd, stdin }: Io, file: string): Promise<Buffer> {
  if (file !== '-') return readNamed(resolve(cwd, file));
  if (isTerminal(stdin)) throw new AppError('invalid', 'specify a file, or pipe the content to standard input');
  return buffer(stdin);
}
