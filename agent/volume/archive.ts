/** Backs up and restores a volume or a host directory as a tar stream. */
import { randomUUID } from 'node:crypto';
import { dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { describeSource, isBindSource } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { fsyncPath, type ByteStreams } from '../host/index.ts';
import { isMounted } from './device.ts';
import type { StorageDriver } from './driver.ts';
import { temporaryPrefix } from './store.ts';
import type { VolumeStore } from './types.ts';

export interface RestoreRequest {
  readonly input: Readable;
  readonly signal: AbortSignal;
  /** Replace existing content. */
  readonly force: boolean;
  /** Throws while a running container has the source. */
  readonly requireUnused: () => void;
}

const stagingPrefix = `${temporaryPrefix}restore-`;

export async function backUp(volumes: VolumeStore, source: string, streams: ByteStreams): Promise<void> {
  if (!isBindSource(source)) volumes.inspect(source);
  await withPath(volumes, source, async (path) => {
    if (!volumes.driver.exists(path)) throw new AppError('notFound', `${describeSource(source)} does not exist`);
    await volumes.driver.exportArchive(path, streams);
  });
}

/** Nothing changes until the whole archive is on disk. */
export async function restore(volumes: VolumeStore, source: string, request: RestoreRequest): Promise<void> {
  const { driver } = volumes;
  await withPath(volumes, source, async (path) => {
    requireRestorable(driver, source, path, request);
    // The volume store clears its own directory of what a crash leaves behind.
    const parent = isMounted(path) ? path : dirname(isBindSource(source) ? path : dirname(path));
    const staging = join(parent, `${stagingPrefix}${randomUUID()}`);
    const content = join(staging, 'data');
    driver.create(parent, 0o755);
    try {
      driver.create(staging, 0o700);
      driver.create(content, 0o755);
      await driver.importArchive(content, request);
      requireRestorable(driver, source, path, request);
      if (driver.exists(dirname(path))) driver.swap(content, path);
      else await volumes.ensure({ name: source, driver: 'local', driverOptions: {}, labels: {}, content });
      for (const directory of [parent, dirname(path)]) await fsyncPath(directory);
    } finally {
      await driver.remove(staging);
    }
  });
}

function requireRestorable(driver: StorageDriver, source: string, path: string, request: RestoreRequest): void {
  request.requireUnused();
  const isOwn = (name: string): boolean => (name === 'lost+found' || name.startsWith(stagingPrefix)) && isMounted(path);
  const isReplaceable = !isBindSource(source) && !isMounted(path);
  if (!driver.exists(path) || driver.list(path).every(isOwn) || (request.force && isReplaceable)) return;
  const advice = isReplaceable
    ? 'use --force to replace its content'
    : 'empty it first (--force replaces only plain volumes)';
  throw new AppError('conflict', `${describeSource(source)} is not empty; ${advice}`);
}

async function withPath(volumes: VolumeStore, source: string, work: (path: string) => Promise<void>): Promise<void> {
  const { driver } = volumes;
  if (isBindSource(source)) {
    if (driver.contentOf(source) === 'file') throw new AppError('invalid', `${source} is not a directory`);
    return work(driver.resolve(source));
  }
  const volume = volumes.find(source);
  if (volume === undefined) return work(join(volumes.directoryOf(source), '_data'));
  // Being a user also keeps the volume from being removed.
  const user = `archive-${randomUUID()}`;
  try {
    await work(driver.resolve(await volumes.mount(source, user)));
  } finally {
    await volumes.release(user);
  }
}
