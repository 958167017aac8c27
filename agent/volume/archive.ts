/** Backs up, restores and merges a volume, a host directory or a single file as a tar stream. */
import { randomUUID } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import type { Clock } from '../../proto/base/index.ts';
import { describeSource, isBindSource } from '../../proto/model/index.ts';
import type { MergedFiles } from '../../proto/model/data/volume-move.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { fsyncPath, type ByteStreams } from '../host/index.ts';
import { addMissingFiles } from './add-missing-files.ts';
import type { DataUse, OpenData } from './data-paths.ts';
import { isMounted } from './device.ts';
import type { Measurement, StorageDriver } from './driver.ts';
import { deviceOf } from './options.ts';
import { temporaryPrefix } from './staging.ts';
import type { VolumeStore } from './types.ts';

interface UnpackRequest {
  readonly input: Readable;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** The minimum space that the unpacked content needs, if the client knows it. */
  readonly sizeBytes?: number | undefined;
  /** Throws if a running container uses the volume or path. */
  readonly requireUnused: () => void;
}

export interface RestoreRequest extends UnpackRequest {
  /** Replace existing content. */
  readonly force: boolean;
}

export interface BackupRequest extends ByteStreams {
  /** Receives the size of the data before the first byte of the archive is written. */
  readonly onMeasured?: (measurement: Measurement) => void;
}

const stagingPrefix = `${temporaryPrefix}restore-`;

export async function backUp(volumes: VolumeStore, source: string, request: BackupRequest): Promise<void> {
  if (!isBindSource(source)) volumes.inspect(source);
  await withData(volumes, source, 'content', async ({ path }) => {
    if (!volumes.driver.exists(path)) throw new AppError('notFound', `${describeSource(source)} does not exist`);
    const measurement = await measureData(volumes.driver, path, request);
    request.onMeasured?.(measurement);
    await volumes.driver.exportArchive(path, request);
  });
}

/** Restores a volume, directory or file from a tar stream. Nothing changes until the whole archive is on disk. */
export async function restore(volumes: VolumeStore, source: string, request: RestoreRequest): Promise<void> {
  const { driver } = volumes;
  await withData(volumes, source, 'place', async ({ path }) => {
    await requireRestorable(driver, source, path, request);
    await withUnpacked(volumes, { source, path }, request, async (content, kind) => {
      const existing = driver.contentOf(path);
      const isFile = existing === 'file' || (existing === 'missing' && kind === 'file' && isBindSource(source));
      const staged = isFile ? onlyFileOf(driver, content, source) : content;
      const { isEmpty } = await measureData(driver, staged, request);
      if (
        isEmpty &&
        !isMounted(path) &&
        existing !== 'missing' &&
        !(await measureData(driver, path, request)).isEmpty
      ) {
        throw new AppError('invalid', `the archive is empty; not replacing the content of ${source} with it`);
      }
      await requireRestorable(driver, source, path, request);
      const paths = { incoming: staged, live: path, kept: join(dirname(content), 'replaced') };
      if (driver.exists(dirname(path))) await volumes.swap(paths, request.requireUnused);
      else await volumes.ensure({ name: source, driver: 'local', driverOptions: {}, labels: {}, content });
      await fsyncPath(dirname(dirname(content)));
    });
  });
}

/** Adds the files that only the archive has. Nothing changes until the whole archive is on disk. */
export function merge(
  volumes: VolumeStore,
  source: string,
  request: UnpackRequest,
  isDryRun: boolean,
): Promise<MergedFiles> {
  const refuse = (reason: string): AppError => new AppError('failedPrecondition', `cannot merge ${source}: ${reason}`);
  return withData(volumes, source, 'place', async ({ path }) => {
    request.requireUnused();
    if (['missing', 'file'].includes(volumes.driver.contentOf(path))) throw refuse('it is not a directory');
    return withUnpacked(volumes, { source, path }, request, async (content, kind) => {
      if (kind === 'file') throw refuse('the other copy is not a directory');
      // Check both the existing data and the archive's content for a database here, because the managers know only of databases that a
      // container has used.
      if (volumes.databaseIn(path) ?? volumes.databaseIn(content)) throw refuse('it holds a database');
      // Remove the staging directories that a crashed restore may have left in the archived data.
      const leftovers = volumes.driver.list(content).filter((name) => name.startsWith(stagingPrefix));
      for (const name of leftovers) await volumes.driver.remove(join(content, name));
      request.requireUnused();
      return addMissingFiles({ from: content, to: path, isDryRun, signal: request.signal });
    });
  });
}

/** Unpacks the archive into a temporary directory on the file system of `path`. */
async function withUnpacked<Result>(
  volumes: VolumeStore,
  { source, path }: { readonly source: string; readonly path: string },
  request: UnpackRequest,
  use: (content: string, kind: 'file' | 'directory') => Promise<Result>,
): Promise<Result> {
  const { driver } = volumes;
  // Stage the archive where the volume store cleans up after a crash. A volume in the btrfs pool is staged inside its subvolume, because a
  // rename cannot cross into one.
  const isPooled = !isBindSource(source) && volumes.pool?.holds(volumes.directoryOf(source)) === true;
  const parent = isMounted(path) ? path : dirname(isBindSource(source) || isPooled ? path : dirname(path));
  if (isPooled) await volumes.pool?.reserve(request.sizeBytes ?? 0);
  const staging = join(parent, `${stagingPrefix}${randomUUID()}`);
  const content = join(staging, 'data');
  const guard = volumes.room.guard(parent);
  await guard.secure({ bytes: request.sizeBytes ?? 0, inodes: 0 });
  driver.create(parent, 0o755);
  try {
    driver.create(staging, 0o700);
    driver.create(content, 0o755);
    return await use(
      content,
      await guard.watch(request, request.clock, (streams) => driver.importArchive(content, streams)),
    );
  } finally {
    await driver.remove(staging);
  }
}

async function measureData(driver: StorageDriver, path: string, { signal }: ByteStreams): Promise<Measurement> {
  const measurement = await driver.measure(path, { signal });
  if (measurement.isSpecial) throw new AppError('invalid', `${basename(path)} is not a directory or a regular file`);
  return measurement;
}

function onlyFileOf(driver: StorageDriver, content: string, source: string): string {
  const [name, other] = driver.list(content);
  const path = join(content, name ?? '');
  if (other === undefined && driver.contentOf(path) === 'file') return path;
  throw new AppError('invalid', `${source} is a single file, so the archive must hold exactly one file`);
}

async function requireRestorable(
  driver: StorageDriver,
  source: string,
  path: string,
  request: RestoreRequest,
): Promise<void> {
  const isFile = driver.contentOf(path) === 'file';
  const isEmptyFile = isFile && (await measureData(driver, path, request)).isEmpty;
  request.requireUnused();
  const isOwn = (name: string): boolean => (name === 'lost+found' || name.startsWith(stagingPrefix)) && isMounted(path);
  const isReplaceable = (isFile || !isBindSource(source)) && !isMounted(path);
  const isVacant = isFile ? isEmptyFile : !driver.exists(path) || driver.list(path).every(isOwn);
  if (isVacant || (request.force && isReplaceable)) return;
  const advice = isReplaceable
    ? 'use --force to replace its content'
    : 'empty it first (--force replaces only plain volumes and single files)';
  throw new AppError('conflict', `${isFile ? `file ${source}` : describeSource(source)} is not empty; ${advice}`);
}

/** Opens a volume or directory for `work`, and keeps the volume that has the data mounted meanwhile. */
export async function withData<Result>(
  volumes: VolumeStore,
  source: string,
  use: DataUse,
  work: (data: OpenData) => Promise<Result>,
): Promise<Result> {
  const { data } = volumes;
  // A restore of a volume on a device sets the previous data aside inside that volume.
  const holders = isBindSource(source)
    ? volumes.list().filter((one) => deviceOf(one) && data.locate(one.path) === dirname(source))
    : [volumes.find(source) ?? []].flat();
  await using _held = await volumes.hold(holders.map(({ name }) => name));
  using opened = data.open(isBindSource(source) ? source : join(volumes.directoryOf(source), '_data'), use);
  return await work(opened);
}
