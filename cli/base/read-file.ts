import { accessSync, constants, createReadStream, readFileSync, statSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { AppError } from '../../proto/rpc/error.ts';
import { bad, good, type Parsed } from '../values/parsed.ts';

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
};

/** A file's content, or the reason why it cannot be read. */
export function readBytes(path: string): Parsed<Buffer> {
  try {
    return good(readFileSync(path));
  } catch (error) {
    return bad(reasonFor(error));
  }
}

function reasonFor(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return reasons[code] ?? String(error);
}

/** Reads a file named on the command line. Throws `invalid` if the file cannot be read. */
export function readNamed(path: string): Buffer {
  const file = readBytes(path);
  if (file.ok) return file.value;
  throw new AppError('invalid', `cannot read ${path}: ${file.reason}`);
}

/** Like `readNamed`, for a file that may be too large for memory. */
export function streamNamed(path: string): Readable {
  try {
    accessSync(path, constants.R_OK);
  } catch (error) {
    throw new AppError('invalid', `cannot read ${path}: ${reasonFor(error)}`);
  }
  if (statSync(path).isDirectory()) throw new AppError('invalid', `cannot read ${path}: ${reasons['EISDIR']}`);
  return createReadStream(path);
}
