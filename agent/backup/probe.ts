import { existsSync, statSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BackupReply, BackupStep } from '../../proto/model/backup-steps.ts';
import { isWithin } from '../../proto/model/content.ts';
import { normalizeSource } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { readTextIfReadable } from '../host/index.ts';
import type { StorageDriver } from '../volume/index.ts';

const markPrefix = '.tallship-probe-';

/** Says whether this node has a directory, and whether it is the one that another node has marked. */
export async function probeDirectory(
  { path, token, mode }: Extract<BackupStep, { action: 'probe' }>,
  driver: StorageDriver,
  stateDirectory: string,
): Promise<BackupReply> {
  const mark = join(path, markPrefix + token);
  if (mode === 'remove') await rm(mark, { force: true });
  if (mode === 'remove' || !['empty', 'filled'].includes(driver.contentOf(path))) return { directory: 'missing' };
  if (mode === 'write') {
    requireMounted(driver.resolve(path), readTextIfReadable('/etc/fstab') ?? '', driver);
    const others = driver.list(path).filter((name) => name !== 'lost+found' && !name.startsWith(markPrefix));
    if (others.length > 0 && !others.includes('config'))
      throw new AppError('failedPrecondition', `${path} holds other files; use an empty directory`);
    await writeFile(mark, '');
  }
  const isOnStateDisk = statSync(path).dev === statSync(stateDirectory).dev;
  return { directory: existsSync(mark) ? 'marked' : 'separate', isOnStateDisk };
}

/** What is written below a bare mount point fills the root disk, and disappears behind the mount. */
export function requireMounted(path: string, fstab: string, driver: Pick<StorageDriver, 'mounts'>): void {
  const mounted = new Set(driver.mounts().map(({ mountPoint }) => mountPoint));
  const unmounted = [...fstab.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S+)/gm)]
    .map(([, mountPoint = '']) => normalizeSource(mountPoint.replaceAll('\\040', ' ')))
    .find((mountPoint) => isWithin(path, mountPoint) && !mounted.has(mountPoint));
  if (unmounted !== undefined)
    throw new AppError('failedPrecondition', `${unmounted} is in /etc/fstab, but is not mounted; mount it first`);
}
