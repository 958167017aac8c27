/** Backs up and restores a volume or a host directory as a tar stream. */
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, realpathSync, renameSync, statSync } from 'node:fs';
import { chmod, chown, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Transform, type Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { describeSource, isBindSource } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { exchangePaths, fsyncDirectory, runOrThrow, runStreaming, type ByteStreams } from '../host/index.ts';
import { isMounted } from './device.ts';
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

const metadataFlags = ['--numeric-owner', '--acls', '--xattrs', '--xattrs-include=*'];
const endOfArchive = Buffer.alloc(1024);
const stagingPrefix = `${temporaryPrefix}restore-`;

export async function backUp(volumes: VolumeStore, source: string, streams: ByteStreams): Promise<void> {
  if (!isBindSource(source)) volumes.inspect(source);
  await withPath(volumes, source, async (cwd) => {
    if (!existsSync(cwd)) throw new AppError('notFound', `${describeSource(source)} does not exist`);
    const args = ['-cf', '-', '--format=posix', '--sparse', ...metadataFlags, '.'];
    const { code, stderr } = await runStreaming('tar', args, { ...streams, cwd });
    // 1 means that files changed while they were read, which is to be expected of a running service.
    if (code !== 0 && code !== 1) throw new AppError('failedPrecondition', `cannot back up ${source}: ${stderr}`);
  });
}

/** Nothing changes until the whole archive is on disk. */
export async function restore(volumes: VolumeStore, source: string, request: RestoreRequest): Promise<void> {
  await withPath(volumes, source, async (path) => {
    const isMountPoint = isMounted(path);
    const check = (): void => requireRestorable(source, path, request);
    check();
    // The volume store clears its own directory of what a crash leaves behind.
    const parent = isMountPoint ? path : dirname(isBindSource(source) ? path : dirname(path));
    await mkdir(parent, { recursive: true });
    const staging = await mkdtemp(join(parent, stagingPrefix));
    const content = join(staging, 'data');
    try {
      await extract(content, request);
      check();
      if (isMountPoint) await moveEntries(content, path);
      else if (!existsSync(dirname(path)))
        await volumes.ensure({ name: source, driver: 'local', driverOptions: {}, labels: {}, content });
      else if (hasContent(path)) exchangePaths(content, path);
      else renameSync(content, path);
      for (const directory of [parent, dirname(path)]) await fsyncDirectory(directory);
    } finally {
      await rm(staging, { recursive: true, force: true });
    }
  });
}

function requireRestorable(source: string, path: string, { force, requireUnused }: RestoreRequest): void {
  requireUnused();
  const isReplaceable = !isBindSource(source) && !isMounted(path);
  if (!hasContent(path) || (force && isReplaceable)) return;
  const advice = isReplaceable
    ? 'use --force to replace its content'
    : 'empty it first (--force replaces only plain volumes)';
  throw new AppError('conflict', `${describeSource(source)} is not empty; ${advice}`);
}

function hasContent(path: string): boolean {
  const isOwn = (name: string): boolean => (name === 'lost+found' || name.startsWith(stagingPrefix)) && isMounted(path);
  return existsSync(path) && !readdirSync(path).every(isOwn);
}

async function withPath(volumes: VolumeStore, source: string, work: (path: string) => Promise<void>): Promise<void> {
  if (isBindSource(source)) {
    if (!existsSync(source)) return work(source);
    if (!statSync(source).isDirectory()) throw new AppError('invalid', `${source} is not a directory`);
    return work(realpathSync(source));
  }
  const volume = volumes.find(source);
  if (volume === undefined) return work(join(volumes.directoryOf(source), '_data'));
  // Being a user also keeps the volume from being removed.
  const user = `archive-${randomUUID()}`;
  try {
    const path = await volumes.mount(source, user);
    await work(existsSync(path) ? realpathSync(path) : path);
  } finally {
    await volumes.release(user);
  }
}

async function extract(cwd: string, { input, signal }: RestoreRequest): Promise<void> {
  let tail = Buffer.alloc(0);
  const observed = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      tail = Buffer.concat([tail, chunk.subarray(-endOfArchive.length)]).subarray(-endOfArchive.length);
      done(null, chunk);
    },
  });
  await mkdir(cwd);
  await chmod(cwd, 0o755);
  const { code, stderr } = await runStreaming('tar', ['-xpf', '-', ...metadataFlags], {
    input: input.pipe(observed),
    signal,
    cwd,
  });
  observed.resume();
  // An attribute that cannot be set is only a warning to tar.
  if (code !== 0 || stderr.includes('Cannot ')) throw new AppError('invalid', `cannot extract the archive: ${stderr}`);
  await finished(observed, { signal });
  // tar accepts an archive that is cut off between two files.
  if (!tail.equals(endOfArchive)) throw new AppError('invalid', 'the archive is truncated, or is not a tar archive');
  await runOrThrow('sync', ['-f', cwd]);
}

/** A mount point cannot be replaced by a rename. */
async function moveEntries(content: string, path: string): Promise<void> {
  const { uid, gid, mode } = statSync(content);
  for (const name of readdirSync(content)) renameSync(join(content, name), join(path, name));
  await chown(path, uid, gid);
  await chmod(path, mode);
}
