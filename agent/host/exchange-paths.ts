import { checked, libc } from './libc.ts';

const renameat2: (fromDirectory: number, from: string, toDirectory: number, to: string, flags: number) => number =
  libc.func('int renameat2(int fromDirectory, const char *from, int toDirectory, const char *to, uint flags)');

const currentDirectory = -100;
const renameExchange = 2;

/** Atomically swaps two existing paths of one file system. */
export function exchangePaths(first: string, second: string): void {
  checked(renameat2(currentDirectory, first, currentDirectory, second, renameExchange), `replace ${second}`);
}
