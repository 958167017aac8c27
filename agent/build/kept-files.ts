import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** The builder's subdirectory for files that clients have uploaded. */
export const keptFilesDirectory = 'files';

/**
 * Deletes uploaded files that no build has used since `limitMs`. A build hard-links the files that it uses, which updates their
 * ctime. Returns a lower bound for the last use of the remaining files.
 */
export async function pruneKeptFiles(directory: string, limitMs: number, nowMs: number): Promise<number> {
  let oldestMs = nowMs;
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => []);
  for (const entry of entries.filter((one) => one.isFile())) {
    const path = join(entry.parentPath, entry.name);
    const { ctimeMs } = await stat(path);
    if (ctimeMs <= limitMs) await rm(path, { force: true });
    else oldestMs = Math.min(oldestMs, ctimeMs);
  }
  return oldestMs;
}
