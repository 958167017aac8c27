/** Finds the pack files whose content no longer matches their name, and takes them out of use. Rebuilding the index does not notice them. */
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import type { Restic } from './restic.ts';

const alteredPack = /(?:Pack ID does not match, want |pack (?=\w+ contains \d+ errors))([\da-f]{8,64})/;
const resizedPack = /pack ([\da-f]{8,64}): unexpected file size/;
const alteredBlob = /ciphertext verification failed|invalid data returned/;

/** Runs `restic check`, and returns the packs that it suspects. Old restic versions abbreviate their IDs. */
export async function checkPacks(
  restic: Restic,
  readPercent: number,
  onError: (error: unknown) => void,
): Promise<string[]> {
  const subset = readPercent === 100 ? ['--read-data'] : readPercent > 0 ? [`--read-data-subset=${readPercent}%`] : [];
  const [altered, resized] = [new Set<string>(), new Set<string>()];
  let hasAlteredBlob = false;
  let unfinished = '';
  const onStderr = (text: string): void => {
    const lines = (unfinished + text).split('\n');
    unfinished = lines.pop() ?? '';
    for (const line of lines) {
      const [alteredId, resizedId] = [alteredPack.exec(line)?.[1], resizedPack.exec(line)?.[1]];
      if (alteredId !== undefined) altered.add(alteredId);
      if (resizedId !== undefined) resized.add(resizedId);
      hasAlteredBlob ||= alteredBlob.test(line);
    }
  };
  await restic.run(['check', '--no-lock', ...subset], { onStderr }).catch(onError);
  // Every check notices an altered directory listing, but only reading its pack names that pack.
  if (hasAlteredBlob && altered.size === 0 && readPercent < 100) return checkPacks(restic, 100, () => undefined);
  // Rebuilding the index takes a pack of the wrong size out of use.
  return [...altered].filter((id) => !resized.has(id));
}

/** Reads the suspects again, and returns the full IDs of those that still exist and are altered. */
export async function confirmAltered(restic: Restic, suspects: readonly string[]): Promise<string[]> {
  if (suspects.length === 0) return [];
  const stored = (await restic.text(['list', 'packs', '--no-lock'])).match(/^[\da-f]{64}$/gm) ?? [];
  const altered: string[] = [];
  for (const id of stored.filter((one) => suspects.some((suspect) => one.startsWith(suspect)))) {
    const hash = createHash('sha256');
    await restic.run(['cat', 'pack', id, '--no-lock', '--no-cache'], { write: async (data) => void hash.update(data) });
    if (hash.digest('hex') !== id) altered.push(id);
  }
  return altered;
}

export function packPath(id: string): string {
  return join('data', id.slice(0, 2), id);
}

/**
 * Moves altered packs to a directory `damaged`, so that their content counts as lost and is uploaded again. Returns whether there were any.
 * The index must be repaired afterwards. `repositoryPath` is empty unless the repository is a directory on this host.
 */
export async function setAsideAltered(
  restic: Restic,
  suspects: readonly string[],
  { repositoryPath, stateDirectory }: { readonly repositoryPath: string; readonly stateDirectory: string },
): Promise<boolean> {
  const ids = await confirmAltered(restic, suspects);
  if (ids.length === 0) return false;
  const canSalvage = !/^restic 0\.1[2-6]\./.test(await restic.text(['version']));
  if (!canSalvage && repositoryPath === '')
    throw new AppError(
      'failedPrecondition',
      `a new backup could depend on altered files; install restic 0.17 or later on the managers, or move these files out of the repository: ${ids.map(packPath).join(', ')}`,
    );
  const parent = join(repositoryPath || join(stateDirectory, 'backup'), 'damaged');
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const kept = await mkdtemp(join(parent, 'packs-'));
  // restic copies the packs to its working directory, and stores their intact blobs again before it removes them.
  if (canSalvage) await restic.run(['repair', 'packs', ...ids], { cwd: kept });
  else for (const id of ids) await rename(join(repositoryPath, packPath(id)), join(kept, `pack-${id}`));
  return true;
}
