import { statSync } from 'node:fs';
import { runOrThrow } from '../../host/index.ts';

/**
 * Creates a directory and its parents in a child process. A write to a frozen file system waits for the thaw, and would block the event loop
 * or one of its few threads. Reads do not wait.
 */
export async function makeDirectory(path: string, mode: number): Promise<void> {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return;
  await runOrThrow('mkdir', ['-p', '-m', mode.toString(8), '--', path]);
}
