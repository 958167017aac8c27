/** Turns a capture into data of its own, at a staging path. Previews, checkpoints and the restores that read no backup all copy this way. */
import { dirname, join } from 'node:path';
import { runOrThrow, writeBackInRanges } from '../host/index.ts';
import { tryRename } from '../volume/index.ts';
import { minimumOf } from '../worker/disk/space.ts';
import type { Captured, CaptureParts } from './capture.ts';

type Parts = Pick<CaptureParts, 'volumes' | 'clock' | 'disk'>;

/** The content of a volume or directory at one instant. */
export interface Origin {
  readonly path: string;
  /** Whether `path` is the `_data` of a subvolume in the pool that nothing writes to. */
  readonly isSnapshot: boolean;
  /** Whether `path` is the capture's own copy and nothing else needs it, so that it can be renamed instead of copied. */
  readonly isSpare: boolean;
}

/** The origin of the capture's source at `index`. `isOnlyUse` says that the caller stages that source once. */
export function originOf({ volumes }: Parts, { paths, method }: Captured, index: number, isOnlyUse = true): Origin {
  const path = paths[index] ?? '';
  const isSnapshot = method !== 'unchanged' && volumes.pool?.inspect(dirname(path)) !== undefined;
  return { path, isSnapshot, isSpare: method === 'freeze' && !isSnapshot && isOnlyUse };
}

/**
 * Makes `staging`, which must be an unused entry of the volume store's directory, hold the origin in its `_data`. The entry is a writable
 * snapshot if the origin is in the pool. The data is on disk when this resolves.
 */
export async function stageVolume(parts: Parts, from: Origin, staging: string, signal: AbortSignal): Promise<void> {
  const { driver, pool } = parts.volumes;
  if (!from.isSnapshot || pool === undefined) {
    driver.create(staging, 0o701);
    return stageCopy(parts, from, join(staging, '_data'), signal);
  }
  // Check that the pool has room. A snapshot takes no space at first, but the next writes must not fill the pool.
  await pool.reserve(0);
  await pool.create(staging, { from: dirname(from.path), isReadOnly: false });
  await pool.sync();
}

/** Puts the origin at the path `to`, which must not exist. The data is on disk when this resolves. */
export async function stageCopy(parts: Parts, from: Origin, to: string, signal: AbortSignal): Promise<void> {
  if (!from.isSpare || !tryRename(parts.volumes.driver, from.path, to)) await copy(parts, from.path, to, signal);
  await writeBackInRanges(to, signal);
  await runOrThrow('sync', ['--file-system', to], { signal });
}

/** Copies a tree, and fails if the copy would bring the node under disk pressure. */
async function copy({ volumes, clock, disk }: Parts, from: string, to: string, signal: AbortSignal): Promise<void> {
  const { driver } = volumes;
  const space = driver.spaceOf(to);
  const guard = volumes.room.guard(dirname(to), space && minimumOf(space, disk?.minFree));
  await guard.secure(await driver.measure(from, { signal }));
  await guard.watch({ signal }, clock, (guarded) =>
    runOrThrow('cp', ['-aT', '--preserve=xattr', '--reflink=auto', '--remove-destination', from, to], {
      signal: guarded.signal,
      background: true,
    }),
  );
}
