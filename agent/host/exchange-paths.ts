import { constants } from 'node:os';
import { checked, lastErrno, libc } from './libc.ts';

const renameat2: (fromDirectory: number, from: string, toDirectory: number, to: string, flags: number) => number =
  libc.func('int renameat2(int fromDirectory, const char *from, int toDirectory, const char *to, uint flags)');

const currentDirectory = -100;
const renameExchange = 2;

/** Atomically swaps two existing paths of one file system. Returns false if the file system does not support that. */
export function exchangePaths(first: string, second: string): boolean {
  const result = renameat2(currentDirectory, first, currentDirectory, second, renameExchange);
  if (result < 0 && lastErrno() === constants.errno.EINVAL) return false;
  checked(result, `replace ${second}`);
  return true;
}
