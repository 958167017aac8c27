import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

/** In the builder's directory, with files that clients have sent. */
export const keptFilesDirectory = 'files';

/**
 * Deletes files of clients that no build has used since `limitMs`. A build links those that it uses, which changes the time of the file's entry
 * (`ctime`) and nothing that the build sees. Returns a time before which no remaining file was last used.
 */
export async function pruneKeptFiles(folder: string, limitMs: number, nowMs: number): Promise<number> {
  let oldestMs = nowMs;
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => []);
  for (const entry of entries.filter((one) => one.isFile())) {
    const path = join(entry.parentPath, entry.name);
    const { ctimeMs } = await stat(path);
    if (ctimeMs <= limitMs) await rm(path, { force: true });
    else oldestMs = Math.min(oldestMs, ctimeMs);
  }
  return oldestMs;
}
